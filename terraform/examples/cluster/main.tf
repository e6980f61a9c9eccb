# From nothing to nodes in one apply: a cluster, two nodes that the service makes for it, a token that further machines join it with, and a kubeconfig. The
# provider block is empty: the tenant API and its key come from the environment, or from the profile that `wheelhouse signup` saved.

terraform {
  required_version = ">= 1.5"

  required_providers {
    wheelhouse = {
      source  = "wheelhouse/wheelhouse"
      version = ">= 0.5.0"
    }
  }
}

provider "wheelhouse" {}

resource "wheelhouse_cluster" "shop" {
  name           = "shop"
  replicas       = 3
  kubeconfig_ttl = "30d" # stores an admin's private key in the state
}

resource "wheelhouse_node_group" "workers" {
  cluster  = wheelhouse_cluster.shop.name
  name     = "workers"
  machines = "local" # on the service's own machine; "ec2" and instance_types make instances on Amazon
  desired  = 2
}

resource "wheelhouse_node_token" "machines" {
  cluster     = wheelhouse_cluster.shop.name
  ttl         = "24h"
  description = "machines of our own"
}

output "kubeconfig" {
  description = "Admin kubeconfig. Save it with `(umask 077; terraform output -raw kubeconfig > kubeconfig)`."
  value       = wheelhouse_cluster.shop.kubeconfig
  sensitive   = true
}

output "join_command" {
  description = "Command that joins a machine to the cluster."
  value       = wheelhouse_node_token.machines.join_command
  sensitive   = true
}
