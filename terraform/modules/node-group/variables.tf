variable "cluster" {
  description = "Name of the cluster that the nodes join: the `name` of a wheelhouse_cluster."
  type        = string
}

variable "name" {
  description = "Name of the group, unique within the cluster."
  type        = string
  default     = "workers"

  validation {
    condition     = can(regex("^[a-z][a-z0-9-]{0,29}$", var.name))
    error_message = "The name must have at most 30 lower-case letters, digits and dashes, and begin with a letter."
  }
}

variable "vpc_id" {
  description = "ID of the nodes' VPC."
  type        = string
}

variable "subnet_ids" {
  description = "IDs of the nodes' subnets. They need outbound access to the service."
  type        = list(string)

  validation {
    condition     = length(var.subnet_ids) > 0
    error_message = "Specify at least one subnet."
  }
}

variable "instance_type" {
  description = "EC2 instance type of the nodes."
  type        = string
  default     = "m7i.large"
}

variable "ami_id" {
  description = "Debian 12 AMI for the nodes. Defaults to the latest official one at the first apply. A change reaches only new nodes."
  type        = string
  default     = ""
}

variable "replace_automatically" {
  description = "Lets Auto Scaling replace stopped and unhealthy nodes, and rebalance zones. That erases their `node-disk` volumes."
  type        = bool
  default     = false
  nullable    = false
}

variable "install_restic" {
  description = "Installs restic, which copies of volumes need, on new nodes."
  type        = bool
  default     = true
  nullable    = false
}

variable "install_wireguard" {
  description = "Installs wireguard-tools, which `podEncryption` needs, on new nodes."
  type        = bool
  default     = false
  nullable    = false
}

variable "mesh_cidr_blocks" {
  description = "IPv4 CIDRs from which nodes at other sites may reach WireGuard, on UDP port 51820."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for block in var.mesh_cidr_blocks : can(cidrnetmask(block))])
    error_message = "Each entry must be an IPv4 CIDR, such as 203.0.113.0/24."
  }
}

variable "disk_gib" {
  description = "Size of the root volume in GiB."
  type        = number
  default     = 50

  validation {
    condition     = var.disk_gib >= 20
    error_message = "The root volume must have at least 20 GiB."
  }
}

variable "size" {
  description = "Minimum, desired and maximum number of nodes."
  type = object({
    min     = number
    desired = number
    max     = number
  })
  default = { min = 1, desired = 2, max = 5 }

  validation {
    condition     = 0 <= var.size.min && var.size.min <= var.size.desired && var.size.desired <= var.size.max
    error_message = "The sizes must satisfy 0 <= min <= desired <= max."
  }
}

variable "labels" {
  description = "Labels of the nodes."
  type        = map(string)
  default     = {}
}

variable "taints" {
  description = "Taints of the nodes, each as `key=value:Effect`."
  type        = list(string)
  default     = []

  validation {
    condition     = alltrue([for taint in var.taints : can(regex("^[^=:]+(=[^=:]*)?:(NoSchedule|PreferNoSchedule|NoExecute)$", taint))])
    error_message = "Write each taint as key=value:Effect with an effect of NoSchedule, PreferNoSchedule or NoExecute."
  }
}

variable "release" {
  description = "S3 location and SHA-256 of the wheelhouse-node binary."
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

variable "token_ttl" {
  description = "Lifetime of the join token, at most `30d`. After it expires, new nodes cannot join until an apply replaces it."
  type        = string
  default     = "30d"
}

variable "tags" {
  description = "Tags for all resources."
  type        = map(string)
  default     = {}
}

variable "drain_timeout_seconds" {
  description = "How long a terminating node waits for its pods to be evicted before it stops them."
  type        = number
  default     = 600
  nullable    = false

  validation {
    condition     = var.drain_timeout_seconds >= 1 && var.drain_timeout_seconds <= 6900 && floor(var.drain_timeout_seconds) == var.drain_timeout_seconds
    error_message = "The drain timeout must be a whole number from 1 to 6900."
  }
}

variable "metadata_url" {
  description = "URL of the instance metadata service that the boot scripts use. Only tests need to change it."
  type        = string
  default     = "http://169.254.169.254"
  nullable    = false
}

variable "peer_security_group_ids" {
  description = "Security groups of the cluster's other nodes, which may reach these nodes."
  type        = list(string)
  default     = []
}
