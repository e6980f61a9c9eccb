# Nodes that keep themselves: an auto-scaling group whose instances join the cluster when they start. The token is in no user data, where whoever may
# describe instances could read it, but in an encrypted parameter that the instances' own role may read. So a new token is no new instance either.

data "aws_caller_identity" "current" {}
data "aws_partition" "current" {}

locals {
  name      = "${var.cluster}-${var.name}"
  parameter = "/wheelhouse/clusters/${var.cluster}/${var.name}/join"
  tags      = merge(var.tags, { "wheelhouse.dev/cluster" = var.cluster, "wheelhouse.dev/node-group" = var.name })
  labels    = merge(var.labels, { "wheelhouse.dev/node-group" = var.name })

  # Not from aws_region: provider 6 deprecates its `name`, and provider 5 lacks its `region`.
  region = split(":", aws_kms_key.join.arn)[3]
}

resource "wheelhouse_node_token" "join" {
  cluster     = var.cluster
  ttl         = var.token_ttl
  description = "node group ${var.name}"

  lifecycle {
    create_before_destroy = true
  }
}

resource "aws_kms_key" "join" {
  description             = "Encrypts the join command of ${local.name}"
  enable_key_rotation     = true
  deletion_window_in_days = 7
  tags                    = local.tags
}

resource "aws_ssm_parameter" "join" {
  name        = local.parameter
  description = "Join command of ${local.name}"
  type        = "SecureString"
  key_id      = aws_kms_key.join.arn
  value       = wheelhouse_node_token.join.join_command
  tags        = local.tags
}

resource "aws_security_group" "nodes" {
  name        = local.name
  description = "Nodes of ${local.name}"
  vpc_id      = var.vpc_id
  tags        = merge(local.tags, { Name = local.name })

  lifecycle {
    create_before_destroy = true
  }
}

# Pods of different nodes reach one another: plain routes on a link, VXLAN otherwise.
resource "aws_vpc_security_group_ingress_rule" "between_nodes" {
  security_group_id            = aws_security_group.nodes.id
  description                  = "Between nodes"
  referenced_security_group_id = aws_security_group.nodes.id
  ip_protocol                  = "-1"
  tags                         = local.tags
}

# Rules instead of a shared group, which only new nodes would get.
resource "aws_vpc_security_group_ingress_rule" "from_peers" {
  count = length(var.peer_security_group_ids)

  security_group_id            = aws_security_group.nodes.id
  description                  = "From other nodes of the cluster"
  referenced_security_group_id = var.peer_security_group_ids[count.index]
  ip_protocol                  = "-1"
  tags                         = local.tags
}

resource "aws_vpc_security_group_ingress_rule" "mesh" {
  count = length(var.mesh_cidr_blocks)

  security_group_id = aws_security_group.nodes.id
  description       = "WireGuard from nodes at other sites"
  cidr_ipv4         = var.mesh_cidr_blocks[count.index]
  ip_protocol       = "udp"
  from_port         = 51820
  to_port           = 51820
  tags              = local.tags
}

resource "aws_vpc_security_group_egress_rule" "outwards" {
  security_group_id = aws_security_group.nodes.id
  description       = "The service, images, packages"
  cidr_ipv4         = "0.0.0.0/0"
  ip_protocol       = "-1"
  tags              = local.tags
}

data "aws_iam_policy_document" "assume" {
  statement {
    actions = ["sts:AssumeRole"]

    principals {
      type        = "Service"
      identifiers = ["ec2.amazonaws.com"]
    }
  }
}

data "aws_iam_policy_document" "node" {
  statement {
    sid       = "Release"
    actions   = ["s3:GetObject"]
    resources = ["arn:${data.aws_partition.current.partition}:s3:::${var.release.bucket}/${var.release.key}"]
  }

  statement {
    sid       = "Join"
    actions   = ["ssm:GetParameter"]
    resources = [aws_ssm_parameter.join.arn]
  }

  statement {
    sid       = "Key"
    actions   = ["kms:Decrypt"]
    resources = [aws_kms_key.join.arn]
  }
}

resource "aws_iam_role" "node" {
  name_prefix        = "${substr(local.name, 0, 30)}-"
  assume_role_policy = data.aws_iam_policy_document.assume.json
  tags               = local.tags
}

resource "aws_iam_role_policy" "node" {
  name_prefix = "node-"
  role        = aws_iam_role.node.id
  policy      = data.aws_iam_policy_document.node.json
}

resource "aws_iam_instance_profile" "node" {
  name_prefix = "${substr(local.name, 0, 30)}-"
  role        = aws_iam_role.node.name
  tags        = local.tags
}

data "aws_ami" "debian" {
  count = var.ami_id == "" ? 1 : 0

  most_recent = true
  # Debian's own account.
  owners = ["136693071363"]

  filter {
    name   = "name"
    values = ["debian-12-amd64-*"]
  }

  filter {
    name   = "architecture"
    values = ["x86_64"]
  }
}

# The template keeps its image when Debian publishes a newer one, so that all nodes have the same
# one. A change of `ami_id` reaches the template through this resource. Creating it triggers nothing.
resource "terraform_data" "image" {
  input = var.ami_id
}

check "image" {
  assert {
    condition     = var.ami_id == "" || var.ami_id == aws_launch_template.node.image_id
    error_message = "The launch template does not use ami_id. To replace it, apply with -replace for this module's aws_launch_template.node."
  }
}

resource "aws_launch_template" "node" {
  name_prefix            = "${local.name}-"
  image_id               = var.ami_id == "" ? data.aws_ami.debian[0].id : var.ami_id
  instance_type          = var.instance_type
  vpc_security_group_ids = [aws_security_group.nodes.id]
  update_default_version = true
  tags                   = local.tags

  user_data = base64encode(templatefile("${path.module}/templates/node.sh.tftpl", {
    script            = file("${path.module}/files/wheelhouse-instance")
    install_restic    = var.install_restic
    install_wireguard = var.install_wireguard
    settings = {
      METADATA_URL   = var.metadata_url
      REGION         = local.region
      RELEASE_URL    = "s3://${var.release.bucket}/${var.release.key}"
      RELEASE_SHA256 = var.release.sha256
      PARAMETER      = local.parameter
      LABELS         = join(",", [for key, value in local.labels : "${key}=${value}"])
      TAINTS         = join(",", var.taints)
      LIFECYCLE_HOOK = local.drain_hook
      DRAIN_TIMEOUT  = var.drain_timeout_seconds
    }
  }))

  iam_instance_profile {
    arn = aws_iam_instance_profile.node.arn
  }

  # One hop: pods do not get at the node's role.
  metadata_options {
    http_endpoint               = "enabled"
    http_tokens                 = "required"
    http_put_response_hop_limit = 1
    # An account can enable this by default, and EC2 then rejects tag keys that contain a slash.
    instance_metadata_tags = "disabled"
  }

  block_device_mappings {
    device_name = "/dev/xvda"

    ebs {
      volume_type           = "gp3"
      volume_size           = var.disk_gib
      encrypted             = true
      delete_on_termination = true
    }
  }

  tag_specifications {
    resource_type = "instance"
    tags          = merge(local.tags, { Name = local.name })
  }

  tag_specifications {
    resource_type = "volume"
    tags          = merge(local.tags, { Name = local.name })
  }

  lifecycle {
    create_before_destroy = true
    ignore_changes        = [image_id]
    replace_triggered_by  = [terraform_data.image]
  }
}

resource "aws_autoscaling_group" "node" {
  name_prefix         = "${local.name}-"
  min_size            = var.size.min
  desired_capacity    = var.size.desired
  max_size            = var.size.max
  vpc_zone_identifier = var.subnet_ids

  # Both terminate instances with their volumes. A stopped instance counts as unhealthy.
  suspended_processes = var.replace_automatically ? [] : ["AZRebalance", "ReplaceUnhealthy"]

  # A changed template reaches only new nodes. An instance refresh would erase the volumes of all others, so a person starts it.
  launch_template {
    id      = aws_launch_template.node.id
    version = aws_launch_template.node.latest_version
  }

  dynamic "tag" {
    for_each = merge(local.tags, { Name = local.name })

    content {
      key                 = tag.key
      value               = tag.value
      propagate_at_launch = true
    }
  }

  depends_on = [aws_iam_role_policy.node, aws_ssm_parameter.join]
}
