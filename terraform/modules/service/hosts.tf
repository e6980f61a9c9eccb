# One host in each zone, in an auto-scaling group of one: an instance that fails is replaced by an empty one, which joins as a further host. The service
# gives the lost one up after ten minutes and puts its replicas on the new one.

locals {
  parameters     = "/${var.name}/hosts"
  parameters_arn = "arn:${data.aws_partition.current.partition}:ssm:${local.region}:${data.aws_caller_identity.current.account_id}:parameter${local.parameters}"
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

resource "aws_launch_template" "host" {
  for_each = local.zones

  name_prefix            = "${var.name}-${each.key}-"
  image_id               = var.ami_id == "" ? data.aws_ami.debian[0].id : var.ami_id
  instance_type          = var.instance_type
  vpc_security_group_ids = [aws_security_group.hosts.id]
  update_default_version = true
  tags                   = local.tags

  user_data = base64encode(templatefile("${path.module}/templates/host.sh.tftpl", {
    script = file("${path.module}/files/wheelhouse-instance")
    settings = {
      METADATA_URL       = var.metadata_url
      REGION             = local.region
      RELEASE_URL        = "s3://${var.release.bucket}/${var.release.key}"
      RELEASE_SHA256     = var.release.sha256
      DNS_SUFFIX         = data.aws_partition.current.dns_suffix
      ZONE               = each.key
      ZONE_INDEX         = each.value
      PARAMETERS         = local.parameters
      KMS_KEY            = aws_kms_key.service.arn
      ENDPOINT           = "${var.endpoint_name}:443"
      ISSUER_NAME        = var.issuer_name
      OPEN_SIGN_UP       = tostring(var.open_sign_up)
      SERVICE_ADDRESSES  = join(",", [for address in aws_eip.outbound : address.public_ip])
      CERTIFICATE_SECRET = var.api_certificate_secret_arn
      ARCHIVE_URL        = local.archive_url
      RECOVERY_PUBLIC    = local.recovery_public_key
    }
  }))

  iam_instance_profile {
    arn = aws_iam_instance_profile.host.arn
  }

  # Credentials of the role are for this machine's own processes, and for no container or proxy a hop further.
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
      volume_size           = 20
      encrypted             = true
      kms_key_id            = aws_kms_key.service.arn
      delete_on_termination = true
    }
  }

  monitoring {
    enabled = true
  }

  tag_specifications {
    resource_type = "instance"
    tags          = merge(local.tags, { Name = "${var.name}-${each.key}" })
  }

  tag_specifications {
    resource_type = "volume"
    tags          = merge(local.tags, { Name = "${var.name}-${each.key}" })
  }

  lifecycle {
    create_before_destroy = true
  }
}

resource "aws_autoscaling_group" "host" {
  for_each = local.zones

  name                      = "${var.name}-${each.key}"
  min_size                  = 1
  max_size                  = 1
  desired_capacity          = 1
  vpc_zone_identifier       = [aws_subnet.private[each.key].id]
  target_group_arns         = [for group in aws_lb_target_group.service : group.arn]
  service_linked_role_arn   = aws_iam_service_linked_role.auto_scaling.arn
  health_check_type         = "EC2"
  health_check_grace_period = 600
  # A host's data ends with its instance, so a new template is not rolled out by itself: replace one host, wait until `wheelhouse host list` shows its
  # replicas on the others, go on with the next.
  wait_for_capacity_timeout = "10m"

  launch_template {
    id      = aws_launch_template.host[each.key].id
    version = aws_launch_template.host[each.key].latest_version
  }

  dynamic "tag" {
    for_each = merge(local.tags, { Name = "${var.name}-${each.key}" })

    content {
      key                 = tag.key
      value               = tag.value
      propagate_at_launch = true
    }
  }

  depends_on = [
    aws_iam_role_policy.host,
    aws_route_table_association.private,
    aws_route_table_association.public,
    aws_s3_bucket_server_side_encryption_configuration.backups,
    aws_s3_bucket_versioning.backups,
    aws_vpc_security_group_egress_rule.hosts,
    aws_vpc_security_group_ingress_rule.between_hosts,
  ]
}
