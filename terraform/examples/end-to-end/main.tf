# From nothing to running pods in one apply: a cluster, nodes on AWS that join it, and what runs there, by the kubernetes provider that is configured from
# the cluster.

terraform {
  required_version = ">= 1.10"

  required_providers {
    aws = {
      source  = "hashicorp/aws"
      version = ">= 5.40, < 7"
    }
    kubernetes = {
      source  = "hashicorp/kubernetes"
      version = ">= 2.35"
    }
    wheelhouse = {
      source  = "wheelhouse/wheelhouse"
      version = ">= 0.5.0"
    }
  }
}

variable "region" {
  description = "AWS region of the nodes."
  type        = string
  default     = "eu-central-1"
}

variable "vpc_id" {
  description = "ID of the nodes' VPC."
  type        = string
}

variable "subnet_ids" {
  description = "IDs of the nodes' subnets."
  type        = list(string)
}

variable "node_release" {
  description = "S3 location and SHA-256 of the wheelhouse-node binary."
  type = object({
    bucket = string
    key    = string
    sha256 = string
  })
}

provider "aws" {
  region = var.region
}

provider "wheelhouse" {}

resource "wheelhouse_cluster" "prod" {
  name     = "prod"
  replicas = 3

  timeouts = {
    create = "10m"
  }
}

# A credential for this run alone: it is in no state, and revoked when the run ends. By the cluster's id, which is not known before the cluster is made, so
# that a first plan does not ask for it.
ephemeral "wheelhouse_kubeconfig" "run" {
  cluster = wheelhouse_cluster.prod.id
}

provider "kubernetes" {
  host                   = ephemeral.wheelhouse_kubeconfig.run.endpoint
  tls_server_name        = ephemeral.wheelhouse_kubeconfig.run.tls_server_name
  cluster_ca_certificate = ephemeral.wheelhouse_kubeconfig.run.cluster_ca_certificate
  client_certificate     = ephemeral.wheelhouse_kubeconfig.run.client_certificate
  client_key             = ephemeral.wheelhouse_kubeconfig.run.client_key
}

module "workers" {
  source = "../../modules/node-group"

  cluster    = wheelhouse_cluster.prod.name
  name       = "workers"
  vpc_id     = var.vpc_id
  subnet_ids = var.subnet_ids
  size       = { min = 2, desired = 2, max = 6 }
  labels     = { tier = "web" }
  release    = var.node_release
}

resource "kubernetes_namespace_v1" "web" {
  metadata {
    name = "web"
  }
}

resource "kubernetes_deployment_v1" "web" {
  metadata {
    name      = "web"
    namespace = kubernetes_namespace_v1.web.metadata[0].name
  }

  spec {
    replicas = 2

    selector {
      match_labels = { app = "web" }
    }

    template {
      metadata {
        labels = { app = "web" }
      }

      spec {
        node_selector = { tier = "web" }

        container {
          name  = "web"
          image = "registry.k8s.io/e2e-test-images/agnhost:2.53"
          args  = ["netexec", "--http-port=8080"]

          port {
            container_port = 8080
          }
        }
      }
    }
  }

  depends_on = [module.workers]
}

output "endpoint" {
  description = "URL of the cluster's API server."
  value       = wheelhouse_cluster.prod.endpoint
}
