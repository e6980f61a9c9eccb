list "wheelhouse_destination" "all" {
  provider = wheelhouse
}
