mock_provider "aws" {
  source = "../../mocks/aws"
}

variables {
  zones                      = ["eu-central-1a", "eu-central-1b", "eu-central-1c"]
  endpoint_name              = "k8s.example.test"
  api_certificate_secret_arn = "arn:aws:secretsmanager:eu-central-1:123456789012:secret:api-abcdef"
  allowed_cidrs              = ["198.51.100.0/24"]
  release                    = { bucket = "releases", key = "it's $(here)", sha256 = "0000000000000000000000000000000000000000000000000000000000000000" }
  metadata_url               = "http://127.0.0.1:8169"
  recovery_public_key        = "wheelhouse-recovery-public-1:AAAA\n"
}

run "defaults" {
  assert {
    condition     = alltrue([for template in aws_launch_template.host : template.metadata_options[0].instance_metadata_tags == "disabled"])
    error_message = "Tags in instance metadata must be off, because tag keys contain a slash."
  }

  assert {
    condition     = alltrue([for template in aws_launch_template.host : length(base64decode(template.user_data)) < 15000])
    error_message = "User data must stay well under EC2's limit of 16 KiB."
  }

  assert {
    condition     = !(aws_lb.service.enable_cross_zone_load_balancing && aws_lb_target_group.service["clusters"].preserve_client_ip)
    error_message = "Cross-zone balancing must be off while client addresses are preserved."
  }

  assert {
    condition     = alltrue([for template in aws_launch_template.host : strcontains(base64decode(template.user_data), "OPEN_SIGN_UP='false'\n")])
    error_message = "Sign-up must need the invitation code by default."
  }

  assert {
    condition     = aws_lb.service.enable_deletion_protection
    error_message = "Deletion protection must be on by default."
  }

  assert {
    condition     = output.outbound_addresses["eu-central-1a"] == "203.0.113.7"
    error_message = "The NAT gateways' addresses must be an output."
  }
}

run "boot_settings" {
  variables {
    issuer_name = "issuer.example.test"
  }

  assert {
    condition = alltrue([
      for template in aws_launch_template.host :
      strcontains(base64decode(template.user_data), "ARCHIVE_URL='s3://${output.backups_bucket}/archive'\n")
      && strcontains(base64decode(template.user_data), "RECOVERY_PUBLIC='wheelhouse-recovery-public-1:AAAA'\n")
    ])
    error_message = "Every host must archive into the module's bucket."
  }

  assert {
    condition = alltrue([
      for template in aws_launch_template.host :
      strcontains(base64decode(template.user_data), "ISSUER_NAME='issuer.example.test'\n")
      && strcontains(base64decode(template.user_data), "SERVICE_ADDRESSES='203.0.113.7,")
    ])
    error_message = "Every host must serve the issuer, and admit the NAT gateways to clusters with an address list."
  }
}

run "without_a_recovery_key" {
  command = plan

  variables {
    recovery_public_key = ""
  }

  expect_failures = [var.recovery_public_key]
}

run "private_key" {
  command = plan

  variables {
    recovery_public_key = "wheelhouse-recovery-secret-1:AAAA"
  }

  expect_failures = [var.recovery_public_key]
}

run "unprotected" {
  command = plan

  variables {
    deletion_protection = false
  }

  assert {
    condition     = !aws_lb.service.enable_deletion_protection
    error_message = "The variable must turn deletion protection off."
  }
}
