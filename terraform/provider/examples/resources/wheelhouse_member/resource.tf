resource "wheelhouse_member" "pull_requests" {
  user     = "${wheelhouse_identity_provider.github.prefix}repo:acme/shop:pull_request"
  role     = "admin"
  clusters = ["pr-*"]
}
