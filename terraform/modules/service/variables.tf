variable "name" {
  description = "Prefix for resource names."
  type        = string
  default     = "wheelhouse"

  validation {
    condition     = can(regex("^[a-z][a-z0-9-]{0,19}$", var.name))
    error_message = "The name must have at most 20 lower-case letters, digits and dashes, and begin with a letter."
  }
}

variable "zones" {
  description = "Three availability zones. Each cluster's replicas are spread over them, so it keeps its quorum if one zone fails."
  type        = list(string)

  validation {
    condition     = length(var.zones) == 3 && length(distinct(var.zones)) == 3
    error_message = "Specify three different availability zones."
  }
}

variable "cidr" {
  description = "CIDR of the service's VPC, from /16 to /24. Each subnet gets an eighth."
  type        = string
  default     = "10.40.0.0/20"

  validation {
    condition     = can(cidrhost(var.cidr, 0)) && tonumber(split("/", var.cidr)[1]) >= 16 && tonumber(split("/", var.cidr)[1]) <= 24
    error_message = "The CIDR must have a prefix length from 16 to 24."
  }
}

variable "instance_type" {
  description = "EC2 instance type of the hosts. It must have an NVMe instance store, which holds the data."
  type        = string
  default     = "i4i.large"
}

variable "ami_id" {
  description = "Debian 12 AMI for the hosts. Defaults to the latest official one."
  type        = string
  default     = ""
}

variable "release" {
  description = "S3 location and SHA-256 of a tar.gz archive with wheelhouse, wheelhouse-host, wheelhouse-endpoint and wheelhouse-api."
  type = object({
    bucket = string
    key    = string
    sha256 = string
  })

  validation {
    condition     = can(regex("^[0-9a-f]{64}$", var.release.sha256))
    error_message = "The SHA-256 must have 64 lower-case hexadecimal digits."
  }
}

variable "endpoint_name" {
  description = "DNS name of the service. Clusters use port 443 and the tenant API uses 7443. Point it at the output `load_balancer`."
  type        = string
}

variable "issuer_name" {
  description = "Turns the clusters' public issuer on, under this DNS name on port 443. Point it at the output `load_balancer`, and add it to the tenant API's certificate. `allowed_cidrs` must admit the verifiers."
  type        = string
  default     = ""
  nullable    = false

  validation {
    condition     = can(regex("^([a-z0-9-]+(\\.[a-z0-9-]+)+)?$", var.issuer_name))
    error_message = "The name must be a DNS name in lower case, without a scheme or a port."
  }
}

variable "api_certificate_secret_arn" {
  description = "ARN of the Secrets Manager secret with the tenant API's certificate: JSON with the PEM strings `certificate` (the chain) and `private_key`. Hosts fetch it every five minutes."
  type        = string
}

variable "allowed_cidrs" {
  description = "CIDRs that may connect to the service. Include those of the tenants' nodes. The hosts are always allowed."
  type        = list(string)
  default     = ["0.0.0.0/0"]
}

variable "open_sign_up" {
  description = "Lets every client in `allowed_cidrs` sign up without the invitation code."
  type        = bool
  default     = false
  nullable    = false
}

variable "recovery_public_key" {
  description = "The key for the backups: the line that `wheelhouse-host recovery-key --out FILE` prints. Keep FILE outside this account: a recovery needs it."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^wheelhouse-recovery-public-1:[A-Za-z0-9_=-]+$", trimspace(var.recovery_public_key)))
    error_message = "The key must be the public one, which starts with wheelhouse-recovery-public-1. Never give Terraform the key file."
  }
}

variable "backup_days" {
  description = "Days that the bucket keeps an object after the service has deleted or replaced it."
  type        = number
  default     = 30
}

variable "tags" {
  description = "Tags for all resources."
  type        = map(string)
  default     = {}
}

variable "deletion_protection" {
  description = "Makes `terraform destroy` fail before it terminates the hosts. To destroy the service, apply `false` first."
  type        = bool
  default     = true
  nullable    = false
}

variable "metadata_url" {
  description = "URL of the instance metadata service that the boot scripts use. Only tests need to change it."
  type        = string
  default     = "http://169.254.169.254"
  nullable    = false
}
