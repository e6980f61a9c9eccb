//! Providers, members, keys with a role, and a cluster's issuer and address list.

use std::fs;

use serde_json::json;
use wheelhouse_tests::Terraform;
use wheelhouse_tests::identity::{Account, Company, Provider, PublicIssuer, key_of};

use crate::terraform::{attribute, flat, text_of};

const PROVIDER: &str = "wheelhouse_identity_provider.github";
const MEMBER: &str = "wheelhouse_member.pull_requests";

#[test]
fn access_by_terraform() {
    let issuer = PublicIssuer::create();
    let other = Provider::start();
    let company = Company::allowing(&[other.address()], issuer.options());
    let account = company.sign_up("acme");
    the_examples_admit_a_job(&company.provider, &other, &account);
    account.tenant.run(&["account", "settings", "--max-credential-days", "7"]).ok();
    a_cluster_changes_its_access_in_place(&issuer, &account);
    an_admin_manages_clusters_without_a_certificate(&account);
}

/// The manual's examples with `provider` in GitHub's place, and with `more` arguments for it.
fn examples(provider: &Provider, more: &str) -> String {
    let example = |name: &str| fs::read_to_string(format!("../terraform/provider/examples/resources/{name}/resource.tf")).expect("an example");
    let github = r#"issuer = { url = "https://token.actions.githubusercontent.com" }"#;
    let local = format!("issuer = {{ url = {:?}, certificate_authority = {:?} }}\n{more}", provider.url(), provider.ca());
    let text = (example("wheelhouse_identity_provider") + &example("wheelhouse_member")).replace(github, &local);
    assert!(!text.contains("githubusercontent"), "the service would dial GitHub: {text}");
    text
}

fn the_examples_admit_a_job(provider: &Provider, other: &Provider, account: &Account) {
    let terraform = Terraform::of(&account.tenant);
    terraform.configure(&examples(provider, ""));
    terraform.apply().ok();
    terraform.settled();
    assert_eq!(attribute(&terraform, PROVIDER, "accepted_audiences"), json!([account.audience]));
    for subject in ["repo:acme/shop:pull_request", "repo:acme@1234/shop@5678:pull_request"] {
        let claims =
            json!({"aud": account.audience, "sub": subject, "repository_owner_id": "1234", "repository_id": "5678", "event_name": "pull_request"});
        assert_eq!(account.exchange(&provider.sign(&claims)).json()["user"], format!("github:{subject}"));
    }

    let stored = || account.api.get("/v1/identity-providers/github").json();
    let before = stored();
    terraform.configure(&examples(provider, "user_validation_rules = [{ expression = \"user.username ==\" }]"));
    let refused = terraform.apply();
    assert!(refused.code == 1 && flat(&refused).contains("user_validation_rules[0].expression"), "{refused:?}");
    assert_eq!(stored(), before);

    let login = r#"login = { client_id = "app", client_secret = "not-for-logs" }"#;
    terraform.configure(&examples(provider, login));
    let changed = terraform.apply().ok();
    assert!(changed.contains("0 added, 1 changed, 0 destroyed") && !changed.contains("not-for-logs"), "{changed}");
    assert_eq!(stored()["login"]["hasClientSecret"], true);
    assert_eq!(attribute(&terraform, PROVIDER, "redirect_uri"), stored()["login"]["redirectURI"]);
    terraform.settled();

    let member = attribute(&terraform, MEMBER, "id");
    fs::remove_file(terraform.folder().join("terraform.tfstate")).expect("a state file");
    let refused = terraform.apply();
    assert!(refused.code == 1 && flat(&refused).contains("already exists"), "{refused:?}");
    terraform.run(&["import", PROVIDER, "github"]).ok();
    terraform.run(&["import", MEMBER, text_of(&member)]).ok();
    let applied = terraform.apply().ok();
    assert!(applied.contains(" 0 added") && applied.contains(" 0 destroyed"), "an import must replace nothing: {applied}");

    terraform.configure(&examples(other, ""));
    assert!(terraform.apply().ok().contains("2 added, 0 changed, 2 destroyed"), "the member follows its provider");
    terraform.configure("");
    terraform.apply().ok();
    assert_eq!(account.api.get("/v1/identity-providers").json()["items"], json!([]));
}

fn a_cluster_changes_its_access_in_place(issuer: &PublicIssuer, account: &Account) {
    let terraform = Terraform::of(&account.tenant);
    let apply = |public_issuer: bool, addresses: &[&str]| {
        let access = format!("public_issuer = {public_issuer}\nallowed_addresses = {addresses:?}");
        terraform.configure(&format!("resource \"wheelhouse_cluster\" \"shop\" {{\nname = \"shop\"\nkubeconfig_ttl = \"30d\"\n{access}\n}}\n"));
        let applied = terraform.apply().ok();
        terraform.settled();
        let cluster = account.api.get("/v1/clusters/shop").json();
        assert_eq!(cluster["allowedAddresses"], json!(addresses));
        assert_eq!(attribute(&terraform, "wheelhouse_cluster.shop", "issuer"), cluster["issuer"]);
        assert_eq!(text_of(&cluster["issuer"]).starts_with(&issuer.url()), public_issuer, "{cluster}");
        applied
    };
    apply(false, &["127.0.0.0/8", "192.0.2.7"]);
    let kubeconfig = attribute(&terraform, "wheelhouse_cluster.shop", "kubeconfig_id");
    assert!(apply(true, &[]).contains("0 added, 1 changed, 0 destroyed"));
    assert_eq!(attribute(&terraform, "wheelhouse_cluster.shop", "kubeconfig_id"), kubeconfig, "a shortened kubeconfig is not due at once");
}

fn an_admin_manages_clusters_without_a_certificate(account: &Account) {
    let terraform = Terraform::of(&account.tenant);
    let provider = format!("provider \"wheelhouse\" {{\n  api_key = {:?}\n}}\n", key_of(&account.key("admin", &["pr-*"])));
    terraform.configure(&format!(
        r#"{provider}
resource "wheelhouse_cluster" "preview" {{
  name           = "pr-1"
  kubeconfig_ttl = "30d"
}}
ephemeral "wheelhouse_kubeconfig" "run" {{
  cluster = wheelhouse_cluster.preview.id
  lifecycle {{
    postcondition {{
      condition     = startswith(self.token, "whc_") && strcontains(self.kubeconfig, self.token)
      error_message = "The kubeconfig has no token."
    }}
  }}
}}
"#
    ));
    let applied = terraform.apply();
    assert!(applied.code == 0 && flat(&applied).contains("Cluster pr-1 has no kubeconfig"), "{applied:?}");
    assert_eq!(attribute(&terraform, "wheelhouse_cluster.preview", "kubeconfig"), "");
    terraform.settled();
    assert!(text_of(&attribute(&terraform, "wheelhouse_cluster.preview", "cluster_ca_certificate")).contains("BEGIN CERTIFICATE"));
    account.tenant.run(&["cluster", "allow", "pr-1", "127.0.0.1"]).ok();
    terraform.run(&["apply", "-auto-approve", "-replace=wheelhouse_cluster.preview"]).ok();
    assert_eq!(account.api.get("/v1/clusters/pr-1").json()["allowedAddresses"], json!(["127.0.0.1"]));
    terraform.configure(&provider);
    assert!(terraform.apply().ok().contains("1 destroyed"));
}
