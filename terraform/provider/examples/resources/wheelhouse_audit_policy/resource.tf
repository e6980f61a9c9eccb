resource "wheelhouse_audit_policy" "shop" {
  cluster = wheelhouse_cluster.shop.id
  policy = yamlencode({
    apiVersion = "audit.k8s.io/v1"
    kind       = "Policy"
    omitStages = ["RequestReceived"]
    rules      = [{ level = "Request", verbs = ["create", "update", "patch", "delete"] }]
  })
}
