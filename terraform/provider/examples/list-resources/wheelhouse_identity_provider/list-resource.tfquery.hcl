list "wheelhouse_identity_provider" "all" {
  provider = wheelhouse
}
