list "wheelhouse_member" "all" {
  provider = wheelhouse
}
