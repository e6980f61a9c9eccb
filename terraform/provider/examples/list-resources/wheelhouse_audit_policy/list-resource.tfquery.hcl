list "wheelhouse_audit_policy" "all" {
  provider = wheelhouse
}
