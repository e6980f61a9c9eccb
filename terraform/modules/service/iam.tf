# What a host may do: read the release and its certificate, keep the parameters that hosts find one another by, write backups. Nothing else. Retention
# deletes objects, but a host cannot delete their versions, which the bucket keeps for `backup_days`.

data "aws_iam_policy_document" "assume" {
  statement {
    actions = ["sts:AssumeRole"]

    principals {
      type        = "Service"
      identifiers = ["ec2.amazonaws.com"]
    }
  }
}

resource "aws_iam_role" "host" {
  name_prefix        = "${var.name}-host-"
  assume_role_policy = data.aws_iam_policy_document.assume.json
  tags               = local.tags
}

resource "aws_iam_instance_profile" "host" {
  name_prefix = "${var.name}-host-"
  role        = aws_iam_role.host.name
  tags        = local.tags
}

resource "aws_iam_role_policy" "host" {
  name_prefix = "host-"
  role        = aws_iam_role.host.id
  policy      = data.aws_iam_policy_document.host.json
}

data "aws_iam_policy_document" "host" {
  statement {
    sid       = "Release"
    actions   = ["s3:GetObject"]
    resources = ["arn:${data.aws_partition.current.partition}:s3:::${var.release.bucket}/${var.release.key}"]
  }

  statement {
    sid       = "ApiCertificate"
    actions   = ["secretsmanager:GetSecretValue"]
    resources = [var.api_certificate_secret_arn]
  }

  statement {
    sid       = "FindingOneAnother"
    actions   = ["ssm:GetParameter", "ssm:PutParameter"]
    resources = [for name in ["founder", "invitation", "join"] : "${local.parameters_arn}/${name}"]
  }

  statement {
    sid       = "Backups"
    actions   = ["s3:PutObject", "s3:GetObject", "s3:DeleteObject"]
    resources = ["${aws_s3_bucket.backups.arn}/*"]
  }

  statement {
    sid       = "ListBackups"
    actions   = ["s3:ListBucket"]
    resources = [aws_s3_bucket.backups.arn]
  }

  statement {
    sid       = "Key"
    actions   = ["kms:Encrypt", "kms:Decrypt", "kms:GenerateDataKey"]
    resources = [aws_kms_key.service.arn]
  }

  # Session Manager, for people: the only way in.
  statement {
    sid = "SessionManager"
    actions = [
      "ssm:UpdateInstanceInformation",
      "ssmmessages:CreateControlChannel",
      "ssmmessages:CreateDataChannel",
      "ssmmessages:OpenControlChannel",
      "ssmmessages:OpenDataChannel",
    ]
    resources = ["*"]
  }
}
