output "load_balancer" {
  description = "DNS name of the load balancer: point `endpoint_name` at it."
  value       = aws_lb.service.dns_name
}

output "load_balancer_zone_id" {
  description = "Hosted zone ID of the load balancer, for an alias record."
  value       = aws_lb.service.zone_id
}

output "endpoint" {
  description = "Server URL in kubeconfigs."
  value       = "https://${var.endpoint_name}:443"
}

output "api_endpoint" {
  description = "URL of the tenant API. Use it as the wheelhouse provider's `endpoint`."
  value       = "https://${var.endpoint_name}:7443"
}

output "invitation_command" {
  description = "Command that prints the invitation code for `wheelhouse signup`. Hosts publish the code within a minute of their start."
  value       = "aws ssm get-parameter --region ${local.region} --name ${local.parameters}/invitation --with-decryption --query Parameter.Value --output text"
}

output "backups_bucket" {
  description = "Name of the S3 bucket for backups."
  value       = aws_s3_bucket.backups.bucket
}

output "archive_url" {
  description = "Where the hosts archive their clusters."
  value       = local.archive_url
}

output "vpc_id" {
  description = "ID of the service's VPC."
  value       = aws_vpc.service.id
}

output "auto_scaling_groups" {
  description = "Names of the hosts' Auto Scaling groups, by zone."
  value       = { for zone, group in aws_autoscaling_group.host : zone => group.name }
}

output "outbound_addresses" {
  description = "Public IP addresses that the hosts connect from, by zone."
  value       = { for zone, address in aws_eip.outbound : zone => address.public_ip }
}
