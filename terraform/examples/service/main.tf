# The service itself, for operators: three hosts in three zones behind one address.

terraform {
  required_version = ">= 1.5"

  required_providers {
    aws = {
      source  = "hashicorp/aws"
      version = ">= 5.40, < 7"
    }
  }
}

variable "release" {
  description = "S3 location and SHA-256 of the release archive."
  type = object({
    bucket = string
    key    = string
    sha256 = string
  })
}

variable "api_certificate_secret_arn" {
  description = "Secret with the tenant API's certificate."
  type        = string
}

variable "recovery_public_key" {
  description = "The line that `wheelhouse-host recovery-key --out FILE` prints."
  type        = string
}

variable "hosted_zone_id" {
  description = "ID of the Route 53 zone for the service's DNS name."
  type        = string
}

provider "aws" {
  region = "eu-central-1"
}

module "service" {
  source = "../../modules/service"

  name                       = "wheelhouse"
  zones                      = ["eu-central-1a", "eu-central-1b", "eu-central-1c"]
  endpoint_name              = "k8s.example.org"
  release                    = var.release
  api_certificate_secret_arn = var.api_certificate_secret_arn
  recovery_public_key        = var.recovery_public_key
  tags                       = { team = "platform" }
}

resource "aws_route53_record" "service" {
  zone_id = var.hosted_zone_id
  name    = "k8s.example.org"
  type    = "A"

  alias {
    name                   = module.service.load_balancer
    zone_id                = module.service.load_balancer_zone_id
    evaluate_target_health = true
  }
}

output "api_endpoint" {
  description = "URL of the tenant API, for `wheelhouse signup --endpoint` and the provider's `endpoint`."
  value       = module.service.api_endpoint
}

output "invitation_command" {
  description = "Command that prints the code for `wheelhouse signup --invitation`."
  value       = module.service.invitation_command
}
