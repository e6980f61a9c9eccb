mock_provider "aws" {
  source = "../../mocks/aws"
}

mock_provider "wheelhouse" {}

variables {
  cluster      = "shop"
  vpc_id       = "vpc-1"
  subnet_ids   = ["subnet-1"]
  release      = { bucket = "releases", key = "it's $(here)", sha256 = "0000000000000000000000000000000000000000000000000000000000000000" }
  metadata_url = "http://127.0.0.1:8169"
}

run "fractional_drain_timeout" {
  command = plan

  variables {
    drain_timeout_seconds = 1.5
  }

  expect_failures = [var.drain_timeout_seconds]
}

run "defaults" {
  assert {
    condition     = strcontains(base64decode(aws_launch_template.node.user_data), "install -y -qq restic")
    error_message = "Without restic, a node's volumes get no copies."
  }

  assert {
    condition     = length(aws_autoscaling_group.node.instance_refresh) == 0
    error_message = "An instance refresh erases all volumes after any change of a tag or a label."
  }

  assert {
    condition     = aws_launch_template.node.metadata_options[0].instance_metadata_tags == "disabled"
    error_message = "Tags in instance metadata must be off, because tag keys contain a slash."
  }

  assert {
    condition     = aws_autoscaling_lifecycle_hook.drain.lifecycle_transition == "autoscaling:EC2_INSTANCE_TERMINATING"
    error_message = "Termination must wait for the drain."
  }

  assert {
    condition     = aws_autoscaling_lifecycle_hook.drain.heartbeat_timeout > var.drain_timeout_seconds
    error_message = "The hook must outlast the drain."
  }
}

run "a_newer_debian_image_replaces_nothing" {
  variables {
    peer_security_group_ids = ["sg-2"]
  }

  assert {
    condition     = aws_vpc_security_group_ingress_rule.from_peers[0].referenced_security_group_id == "sg-2"
    error_message = "The nodes must admit their peers."
  }

  override_data {
    target = data.aws_ami.debian
    values = { id = "ami-newer" }
  }

  assert {
    condition     = data.aws_ami.debian[0].id == "ami-newer" && aws_launch_template.node.image_id != "ami-newer"
    error_message = "The template must keep its image."
  }

  assert {
    condition     = aws_autoscaling_group.node.suspended_processes == toset(["AZRebalance", "ReplaceUnhealthy"])
    error_message = "Auto Scaling must not terminate nodes by itself."
  }
}

run "a_chosen_image_reaches_the_template" {
  variables {
    ami_id = "ami-chosen"
  }

  assert {
    condition     = aws_launch_template.node.image_id == "ami-chosen"
    error_message = "The template must follow ami_id."
  }
}
