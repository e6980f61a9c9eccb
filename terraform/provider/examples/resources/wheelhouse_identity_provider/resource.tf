resource "wheelhouse_identity_provider" "github" {
  name   = "github"
  issuer = { url = "https://token.actions.githubusercontent.com" }

  # GitHub signs for all its customers. Trust your organization's ID, because names can change hands.
  claim_validation_rules = [{ claim = "repository_owner_id", required_value = "1234" }]
  claim_mappings         = { username = { claim = "sub" } }
}
