resource "wheelhouse_destination" "siem" {
  name     = "siem"
  send     = ["audit"]
  clusters = ["prod-*"]
  webhook  = { url = "https://siem.example.com/kubernetes" }
}
