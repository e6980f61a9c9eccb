# terraform apply -var restore_to=2026-12-25T14:05:00+01:00
variable "restore_to" {
  type    = string
  default = null
}

resource "wheelhouse_cluster_restore" "shop" {
  count = var.restore_to == null ? 0 : 1

  cluster = wheelhouse_cluster.shop.name
  at      = var.restore_to
}
