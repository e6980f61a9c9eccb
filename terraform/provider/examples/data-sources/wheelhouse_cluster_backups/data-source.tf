data "wheelhouse_cluster_backups" "shop" {
  cluster = "shop"
}
