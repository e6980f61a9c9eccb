//! The public issuer, with Vault as the verifier. The cases share one service, and each builds on the previous ones.

// Peer: Vault (vault): It accepts service accounts' tokens through the public issuer

use std::process::{Command, Stdio};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Value, json};
use wheelhouse_tests::identity::{PublicIssuer, SOON, VAULT_AUDIENCE, Vault};
use wheelhouse_tests::{Answer, Https, Kubectl, Ran, Request, Service, Tenant, binary, string, until};

const SUBJECT: &str = "system:serviceaccount:default:web";
const OWN_ISSUER: &str = "https://kubernetes.default.svc.cluster.local";
const WAIT: &str = "--wait=2m";

struct World {
    service: Service,
    issuer: PublicIssuer,
    vault: Vault,
    tenant: Tenant,
    shop: Kubectl,
    /// The issuer of `shop`.
    url: String,
}

#[test]
fn vault_accepts_a_pod_across_a_rotation_and_refuses_its_clone() {
    let Some(vault) = Vault::start() else { return };
    let issuer = PublicIssuer::create();
    let service = Service::start_with(issuer.options());
    let tenant = service.tenant("workloads");
    tenant.run(&["cluster", "create", "shop", WAIT]).ok();
    let url = string(&tenant.api().get("/v1/clusters/shop").json()["issuer"]);
    let world = World { shop: tenant.kubectl("shop"), service, issuer, vault, tenant, url };

    new_cluster_publishes_its_key(&world);
    until("the first backup exists", SOON, || world.tenant.run(&["cluster", "backups", "shop", "-o", "json"]).json()["spans"].get(0).map(drop));
    let revision = annotated_account_gives_its_pod_a_token(&world);
    world.vault.trust(&world.issuer, &world.url, SUBJECT);
    world.vault.log_in(&pod_token(&world.shop)).ok();
    token_for_another_audience_lasts_a_day_at_most(&world);
    clone_has_its_own_url_and_key(&world, revision);
    import_cannot_take_the_url(&world);
    disabling_hides_the_keys_and_refuses_no_token(&world);
    rotation_refuses_no_token(&world);
    undeleted_cluster_has_the_same_url_and_key(&world);
}

fn new_cluster_publishes_its_key(world: &World) {
    let api = world.tenant.api();
    let [account, id] = ["/v1/tenants/me", "/v1/clusters/shop"].map(|path| string(&api.get(path).json()["id"]));
    assert_eq!(world.url, format!("{}/{account}/{id}", world.issuer.url()));
    world.keys(&world.url, 1);

    let path = format!("/{account}/{id}/.well-known/openid-configuration");
    let document = world.issuer.https().get(&path).json();
    assert_eq!([string(&document["issuer"]), string(&document["jwks_uri"])], [world.url.clone(), format!("{}/openid/v1/jwks", world.url)]);
    let through_endpoint = Https { address: world.shop.https().address, ..world.issuer.https() };
    assert_eq!(through_endpoint.get(&path).json(), document);
    assert_eq!(world.shop.https().get("/.well-known/openid-configuration").json()["jwks_uri"], document["jwks_uri"]);
    for other in [path.replace(&account, "other"), "/v1/clusters".to_owned()] {
        assert_eq!(world.issuer.https().get(&other).status, 404, "{other}");
    }
}

/// Returns the revision that has the pod.
fn annotated_account_gives_its_pod_a_token(world: &World) -> u64 {
    let metadata = json!({"name": "web", "annotations": {"eks.amazonaws.com/role-arn": "arn:aws:iam::111122223333:role/web"}});
    world.shop.apply(&json!({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata}));
    create_pod(&world.shop);
    let pod = world.shop.object(&["pod", "web"]);
    assert_eq!(pod["spec"]["containers"][0]["env"][0], json!({"name": "AWS_ROLE_ARN", "value": "arn:aws:iam::111122223333:role/web"}));
    assert_eq!(pod["spec"]["volumes"][1]["projected"]["sources"][0]["serviceAccountToken"]["audience"], "sts.amazonaws.com");
    string(&pod["metadata"]["resourceVersion"]).parse().expect("a revision")
}

fn token_for_another_audience_lasts_a_day_at_most(world: &World) {
    let life = |token: &str| ["exp", "iat"].map(|claim| part(token, 1)[claim].as_i64().expect("a time")).into_iter().reduce(|end, start| end - start);
    let outside = world.shop.run(&["create", "token", "web", "--duration=48h", "--audience", VAULT_AUDIENCE]);
    assert!(outside.err.contains("shortened to 86400 seconds"), "{outside:?}");
    assert_eq!(life(&outside.ok()), Some(86_400));
    let inside = world.shop.run(&["create", "token", "web", "--duration=48h"]).ok();
    assert_eq!((life(&inside), &part(&inside, 1)["aud"]), (Some(172_800), &json!([OWN_ISSUER])));
}

fn clone_has_its_own_url_and_key(world: &World, revision: u64) {
    until("the pod is archived", SOON, || {
        let backup = world.tenant.api().get("/v1/clusters/shop/backup");
        let backup: Value = serde_json::from_str(&backup.body).ok()?;
        (backup["spans"].as_array()?.last()?["to"]["revision"].as_u64()? >= revision).then_some(())
    });
    world.tenant.run(&["cluster", "create", "copy", "--from", &format!("shop@{revision}"), WAIT]).ok();
    // A clone has no pods.
    let copy = world.tenant.kubectl("copy");
    create_pod(&copy);
    let token = pod_token(&copy);
    let url = string(&part(&token, 1)["iss"]);
    assert!(url.starts_with(&world.issuer.url()) && url != world.url, "{url}");
    assert_eq!(part(&token, 1)["sub"], SUBJECT);
    assert_ne!(world.keys(&url, 1), world.keys(&world.url, 1));
    let refused = world.vault.log_in(&token);
    assert!(refused.code != 0 && refused.err.contains("error validating token"), "{refused:?}");
}

fn import_cannot_take_the_url(world: &World) {
    let refused = world.send("POST", "/v1/imports", &json!({"name": "imported", "issuer": world.url}));
    assert!(refused.status == 422 && refused.body.contains("must not be below"), "{refused:?}");
}

fn disabling_hides_the_keys_and_refuses_no_token(world: &World) {
    let new_token = |issuer: &str| {
        until("new tokens have the issuer", SOON, || {
            Some(world.shop.run(&["create", "token", "web"]).ok().trim().to_owned()).filter(|token| part(token, 1)["iss"] == issuer)
        })
    };
    let (public, keys) = (new_token(&world.url), world.keys(&world.url, 1));
    assert_eq!(world.send("PATCH", "/v1/clusters/shop", &json!({"publicIssuer": false})).json()["issuer"], OWN_ISSUER);
    let own = new_token(OWN_ISSUER);
    until("the keys are hidden", SOON, || (world.key_set(&world.url).status == 404).then_some(()));
    assert_eq!(world.send("POST", "/v1/clusters/shop/issuer/rotate", &json!({})).status, 409);
    let cluster = world.shop.https();
    assert_eq!(cluster.with_bearer(&public).get("/api").status, 200);

    assert_eq!(world.send("PATCH", "/v1/clusters/shop", &json!({"publicIssuer": true})).json()["issuer"], world.url.as_str());
    new_token(&world.url);
    assert_eq!(cluster.with_bearer(&own).get("/api").status, 200);
    assert_eq!(world.keys(&world.url, 1), keys);
}

fn rotation_refuses_no_token(world: &World) {
    let rotate = || world.send("POST", "/v1/clusters/shop/issuer/rotate", &json!({}));
    let old_key = world.keys(&world.url, 1).remove(0);
    assert_eq!([rotate().status, rotate().status], [202; 2]);
    let new_key = world.keys(&world.url, 2).remove(1);
    until("the replicas have the new key, and it waits for verifiers", SOON, || {
        let secret = world.service.operator().object(&["secret", &format!("bundle-{}", world.id()), "-n", "wheelhouse-system"]);
        secret["metadata"]["annotations"].to_string().contains("verifiers of the public issuer").then_some(())
    });
    let old_token = pod_token(&world.shop);
    assert_eq!(part(&old_token, 0)["kid"], old_key.as_str());
    world.vault.log_in(&old_token).ok();

    // Only an operator can skip the hour.
    world.operator("rotate", &["service-account", "--force", WAIT]).ok();
    let new_token = pod_token(&world.shop);
    assert_eq!(part(&new_token, 0)["kid"], new_key.as_str());
    world.vault.log_in(&new_token).ok();
    world.vault.log_in(&old_token).ok();
    until("another rotation is refused", SOON, || Some(rotate()).filter(|refused| refused.status == 409 && refused.body.contains("valid until")));

    let refused = world.operator("retire", &["service-account"]);
    assert!(refused.code == 1 && refused.out.contains("tokens for verifiers of the public issuer"), "{refused:?}");
    world.operator("retire", &["service-account", "--force", WAIT]).ok();
    assert_eq!(world.keys(&world.url, 1), [new_key]);
}

fn undeleted_cluster_has_the_same_url_and_key(world: &World) {
    let keys = world.keys(&world.url, 1);
    world.tenant.run(&["cluster", "delete", "shop", "--yes", WAIT]).ok();
    until("the keys are hidden", SOON, || (world.key_set(&world.url).status == 404).then_some(()));
    world.tenant.run(&["cluster", "undelete", "shop", "--name", "again", WAIT]).ok();
    assert_eq!(world.keys(&world.url, 1), keys);
    world.vault.log_in(&pod_token(&world.shop)).ok();
}

impl World {
    fn send(&self, method: &str, path: &str, body: &Value) -> Answer {
        self.tenant.api().send(&Request::new(method, path, body.to_string()))
    }

    fn key_set(&self, url: &str) -> Answer {
        self.issuer.https().get(format!("{}/openid/v1/jwks", url.trim_start_matches(&self.issuer.url())))
    }

    /// Waits until the issuer has `count` keys, and returns their ids.
    fn keys(&self, url: &str, count: usize) -> Vec<String> {
        until("the keys are published", SOON, || {
            let set: Value = serde_json::from_str(&self.key_set(url).body).ok()?;
            Some(set["keys"].as_array().filter(|keys| keys.len() == count)?.iter().map(|key| string(&key["kid"])).collect())
        })
    }

    fn id(&self) -> &str {
        self.url.rsplit('/').next().expect("the URL ends with the id")
    }

    /// `wheelhouse key COMMAND <the id of shop> ARGUMENTS`
    fn operator(&self, command: &str, arguments: &[&str]) -> Ran {
        let mut wheelhouse = Command::new(binary("wheelhouse"));
        wheelhouse.args(["key", command, self.id()]).args(arguments).env("WHEELHOUSE_SYSTEM_KUBECONFIG", self.service.operator().path());
        Ran::of(wheelhouse.stdin(Stdio::null()))
    }
}

/// What a kubelet requests for the pod's projected volume. Waits for a cluster whose replicas have just restarted.
fn create_pod(cluster: &Kubectl) {
    let spec = json!({"serviceAccountName": "web", "containers": [{"name": "web", "image": "web"}]});
    cluster.apply(&json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": spec}));
}

fn pod_token(cluster: &Kubectl) -> String {
    let request = ["create", "token", "web", "--audience", VAULT_AUDIENCE, "--bound-object-kind=Pod", "--bound-object-name=web"];
    until("the pod gets a token", SOON, || Some(cluster.run(&request)).filter(|ran| ran.code == 0)).out.trim().to_owned()
}

/// A token's header (0) or claims (1).
fn part(token: &str, index: usize) -> Value {
    let encoded = token.split('.').nth(index).expect("a token has three parts");
    serde_json::from_slice(&URL_SAFE_NO_PAD.decode(encoded).expect("base64url")).expect("JSON")
}
