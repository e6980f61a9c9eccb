resource "wheelhouse_api_key" "ci" {
  description = "CI pipeline"
  role        = "admin"
  clusters    = ["pr-*"]
  ttl         = "30d"
}
