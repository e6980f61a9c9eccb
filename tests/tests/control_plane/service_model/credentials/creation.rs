//! Steps that create credentials, each with one that exists.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rand::RngExt;
use serde_json::json;
use wheelhouse_tests::identity::SOON;
use wheelhouse_tests::{Answer, Https, observe, string, until};

use super::{Credential, Holder, State, World};

pub const DEFAULT: &str = "/api/v1/namespaces/default";
pub const RBAC: &str = "/apis/rbac.authorization.k8s.io/v1";

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Kind {
    Kubeconfig,
    NodeToken,
    /// From `kubectl create token`.
    Token,
    TokenSecret,
    /// A binding that lets anonymous users read one ConfigMap.
    Anonymous,
}

pub fn open_path(id: &str) -> String {
    format!("{DEFAULT}/configmaps/{id}")
}

/// Repeats a request until a server decides about it.
pub fn answered(request: impl Fn() -> Answer) -> Answer {
    until("the request is answered", SOON, || {
        Some(request()).inspect(|answer| observe(|| format!("{answer:?}"))).filter(|answer| (200..500).contains(&answer.status))
    })
}

impl World {
    pub(super) fn add_person(&mut self) -> Option<()> {
        let returning =
            self.pick(self.holders.len(), |world, index| world.holders[index].member.is_some() && world.holders[index].state != State::Works);
        let (name, is_group) = (format!("acme:user-{}", self.step), self.rng.random_bool(0.4));
        let member = if is_group { ["--group".to_owned(), format!("{name}-team")] } else { ["--user".to_owned(), name.clone()] };
        let index = returning.unwrap_or_else(|| {
            self.holders.push(Holder { name, api: self.account.api.clone(), member: Some(member), creator: None, state: State::Works });
            self.holders.len() - 1
        });
        let [flag, row] = self.holders[index].member.clone()?;
        self.until_done(&["member", "add", &flag, &row, "--role=owner"]);
        let old = self.holders[index].api.clone();
        assert!(returning.is_none() || answered(|| old.get("/v1/whoami")).status == 401, "the earlier login works again");
        let user = self.holders[index].name.strip_prefix("acme:")?;
        let login = answered(|| self.account.exchange(&self.account.id_token(user, &[&format!("{user}-team")]))).json();
        self.holders[index].api = self.account.api.with_bearer(&string(&login["access_token"]));
        self.holders[index].state = State::Works;
        Some(())
    }

    pub(super) fn create_key(&mut self) -> Option<()> {
        let creator = self.working_holder();
        let made =
            answered(|| self.holders[creator].api.adding_header(format!("Idempotency-Key: key-{}", self.step)).post("/v1/api-keys", json!({})))
                .json();
        let api = self.account.api.with_bearer(&string(&made["key"]));
        self.holders.push(Holder { name: string(&made["id"]), api, member: None, creator: Some(creator), state: State::Works });
        Some(())
    }

    pub(super) fn create(&mut self, kind: Kind) -> Option<()> {
        let (cluster, id) = (self.running_cluster()?, format!("step-{}", self.step));
        let is_admin = |world: &Self, index: usize| {
            let other = &world.credentials[index];
            other.cluster == cluster && other.state == State::Works && !matches!(other.kind, Kind::NodeToken | Kind::Anonymous)
        };
        let (holder, https) = if matches!(kind, Kind::Kubeconfig | Kind::NodeToken) {
            let holder = self.working_holder();
            let made = self.request(kind, cluster, holder, &id).json();
            let mut https = self.clusters[cluster].admin.anonymous();
            if kind == Kind::Kubeconfig {
                let file = self.account.tenant.config().join(&id);
                std::fs::write(&file, string(&made["clientCertificate"]) + &string(&made["clientKey"])).unwrap();
                https.certificate = Some((file.clone(), file));
            } else {
                https = https.with_bearer(&string(&made["token"]));
            }
            (holder, https)
        } else {
            let creator = self.pick(self.credentials.len(), is_admin)?;
            (self.credentials[creator].holder, inside(kind, &self.credentials[creator].https, &id))
        };
        self.credentials.push(Credential { kind, id, cluster, holder, https, state: State::Works });
        Some(())
    }

    /// The same `id` sends the same request.
    pub(super) fn request(&self, kind: Kind, cluster: usize, holder: usize, id: &str) -> Answer {
        let api = self.holders[holder].api.adding_header(format!("Idempotency-Key: {id}"));
        answered(|| api.post(self.collection(kind, cluster), json!({"description": id})))
    }

    pub(super) fn collection(&self, kind: Kind, cluster: usize) -> String {
        format!("/v1/clusters/{}/{}", self.clusters[cluster].name, if kind == Kind::Kubeconfig { "kubeconfigs" } else { "node-tokens" })
    }

    /// The account's own key only if there is no other.
    fn working_holder(&mut self) -> usize {
        self.pick(self.holders.len(), |world, index| index > 0 && world.holders[index].state == State::Works).unwrap_or(0)
    }
}

/// What `creator` makes through the cluster's own API.
fn inside(kind: Kind, creator: &Https, id: &str) -> Https {
    let create = |path: String, object: serde_json::Value| {
        let answer = answered(|| creator.post(&path, &object));
        assert!([201, 409].contains(&answer.status), "{answer:?}");
        answer
    };
    let token = match kind {
        Kind::Token => string(&create(format!("{DEFAULT}/serviceaccounts/robot/token"), json!({"spec": {}})).json()["status"]["token"]),
        Kind::TokenSecret => {
            let metadata = json!({"name": id, "annotations": {"kubernetes.io/service-account.name": "robot"}});
            create(format!("{DEFAULT}/secrets"), json!({"metadata": metadata, "type": "kubernetes.io/service-account-token"}));
            let filled = || answered(|| creator.get(format!("{DEFAULT}/secrets/{id}"))).json()["data"]["token"].as_str().map(str::to_owned);
            String::from_utf8(STANDARD.decode(until("the Secret is filled", SOON, filled)).unwrap()).unwrap()
        }
        _ => {
            let rules = json!([{"apiGroups": [""], "resources": ["configmaps"], "resourceNames": [id], "verbs": ["get"]}]);
            create(format!("{RBAC}/clusterroles"), json!({"metadata": {"name": id}, "rules": rules}));
            let (role, subject) = (json!({"kind": "ClusterRole", "name": id}), json!({"kind": "User", "name": "system:anonymous"}));
            create(format!("{RBAC}/clusterrolebindings"), json!({"metadata": {"name": id}, "roleRef": role, "subjects": [subject]}));
            return creator.anonymous();
        }
    };
    creator.anonymous().with_bearer(&token)
}
