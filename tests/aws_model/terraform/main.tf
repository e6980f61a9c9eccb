terraform {
  required_providers {
    aws        = { source = "hashicorp/aws" }
    wheelhouse = { source = "wheelhouse/wheelhouse" }
  }
}

variable "metadata_url" {}
variable "secret_arn" {}
variable "recovery_public_key" {}
variable "service_key" {}
variable "service_sha256" {}
variable "node_key" {}
variable "node_sha256" {}

module "service" {
  source = "./modules/service"

  zones                      = ["eu-central-1a", "eu-central-1b", "eu-central-1c"]
  endpoint_name              = "k8s.example.test"
  allowed_cidrs              = ["198.51.100.0/24"]
  release                    = { bucket = "releases", key = var.service_key, sha256 = var.service_sha256 }
  api_certificate_secret_arn = var.secret_arn
  recovery_public_key        = var.recovery_public_key
  metadata_url               = var.metadata_url
}

module "nodes" {
  source = "./modules/node-group"

  cluster      = "shop"
  vpc_id       = "vpc-1"
  subnet_ids   = ["subnet-1"]
  labels       = { tier = "web" }
  taints       = ["dedicated=web:NoSchedule"]
  release      = { bucket = "releases", key = var.node_key, sha256 = var.node_sha256 }
  metadata_url = var.metadata_url
}
