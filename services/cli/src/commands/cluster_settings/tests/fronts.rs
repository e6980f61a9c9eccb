//! The same four operations on a setting, as a user of each front performs them.

use clap::Parser;
use http::Method;
use http::header::COOKIE;
use serde_json::{Value, json};
use wheelhouse_client::Client;
use wheelhouse_kinds::fleet::cluster::settings::{Setting, Shape};
use wheelhouse_terraform::framework::{self, Context, Severity};

use super::service::{Service, send};
use crate::args::{Args, Cluster, Command, Connection, Output};

/// A cluster that names its first range gets no additional ones by default.
pub const POD_CIDR: &str = "10.8.0.0/16";

const CLUSTERS: &str = "/apis/fleet.wheelhouse.dev/v1/namespaces/default/clusters";
const FORM: &str = "application/x-www-form-urlencoded";
const JSON: &str = "application/json";

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Front {
    Cli,
    Rest,
    Console,
    Terraform,
    /// Flux and Argo CD.
    ServerSideApply,
    /// `kubectl apply` and `kubectl patch`.
    MergePatch,
}

#[derive(Clone, Copy)]
pub enum Step<'a> {
    Create(Option<&'a str>),
    Set(&'a str),
    Reset,
}

/// A user who manages one setting of one cluster.
#[derive(Clone)]
pub struct User<'a> {
    pub service: &'a Service,
    pub front: Front,
    pub key: String,
    pub cluster: String,
    pub setting: &'static Setting,
    pub terraform_state: framework::Value,
}

impl User<'_> {
    pub async fn take(&mut self, step: Step<'_>) -> Result<(), String> {
        let text = match step {
            Step::Create(text) => text,
            Step::Set(text) => Some(text),
            Step::Reset => None,
        };
        let (name, cluster, is_new) = (self.setting.name, self.cluster.as_str(), matches!(step, Step::Create(_)));
        // Invalid text reaches the server as a string.
        let value = text.map(|text| self.setting.parse(text).unwrap_or_else(|_| text.into()));
        let mut spec = json!({"network": {"podCIDR": POD_CIDR}});
        spec.as_object_mut().unwrap().extend(value.clone().map(|value| (name.to_owned(), value)));
        match self.front {
            Front::Cli => {
                let change = text.map(|text| format!("{name}={text}"));
                let arguments = match (is_new, &change) {
                    (true, Some(change)) => vec!["create", cluster, "--pod-cidr", POD_CIDR, "--set", change],
                    (true, None) => vec!["create", cluster, "--pod-cidr", POD_CIDR],
                    (false, Some(change)) => vec!["settings", cluster, change],
                    (false, None) => vec!["settings", cluster, "--reset", name],
                };
                let (connection, command) = self.command_line(&arguments)?;
                crate::commands::cluster::run(&connection, Output::default(), command).await.map_err(|error| error.to_string())
            }
            Front::Rest => {
                let api = self.service.api(&self.key);
                let result = if is_new {
                    api.create::<Value>("/v1/clusters", &json!({"name": cluster, "network": spec["network"], "settings": {name: value}})).await
                } else {
                    api.write(Method::PATCH, &format!("/v1/clusters/{cluster}/settings"), &json!({name: value})).await
                };
                result.map(drop).map_err(|error| error.to_string())
            }
            Front::Console if is_new => {
                let (browser, token) = self.signed_in().await;
                let page = send(&browser, Method::GET, "/new-cluster", FORM, String::new()).await?.1;
                assert!(page.contains(&format!(" name=\"{name}\"")), "the form lacks {name}");
                submit(&browser, "/new-cluster", &token, &[("name", cluster), ("network.podCIDR", POD_CIDR), (name, text.unwrap_or_default())])
                    .await
                    .map(drop)
            }
            Front::Console => {
                let (browser, token) = self.signed_in().await;
                let field = text.map_or(("reset", name), |text| (name, text));
                submit(&browser, &format!("/clusters/{cluster}/named-settings"), &token, &[field]).await.map(drop)
            }
            Front::Terraform => {
                let config = json!({"name": cluster, "network": {"pod_cidr": POD_CIDR}, "settings": text.map(|text| json!({name: text}))});
                self.terraform_apply(&config).await
            }
            Front::ServerSideApply => self.apply("flux", spec).await.map(drop),
            Front::MergePatch if is_new => send(&self.kubectl(), Method::POST, CLUSTERS, JSON, self.manifest(spec).to_string()).await.map(drop),
            Front::MergePatch => self.object(Method::PATCH, "", "application/merge-patch+json", json!({"spec": {name: value}})).await.map(drop),
        }
    }

    pub async fn read(&self) -> Value {
        let (name, cluster) = (self.setting.name, self.cluster.as_str());
        let api = self.service.api(&self.key);
        match self.front {
            Front::Cli => {
                let Ok((_, Cluster::Settings(options))) = self.command_line(&["settings", cluster]) else { panic!("not `cluster settings`") };
                super::super::exchange(&api, options).await.unwrap().value.values[name].clone()
            }
            Front::Rest => api.read::<Value>(&format!("/v1/clusters/{cluster}/settings")).await.unwrap()[name].clone(),
            Front::Console => {
                let path = format!("/clusters/{cluster}/named-settings");
                let page = send(&self.signed_in().await.0, Method::GET, &path, FORM, String::new()).await.unwrap().1;
                let input = page.split_once(&format!(" id=\"{name}\"")).unwrap().1;
                let chosen = || input.split_once("\" selected").unwrap().0.rsplit('"').next().unwrap();
                self.setting.parse(if self.setting.shape == Shape::Switch { chosen() } else { quoted(input, " value=") }).unwrap()
            }
            Front::Terraform => {
                // As if the state had another value.
                let mut state = self.terraform_state.clone();
                state.set("settings", framework::Value::map([(name, "\0".into())]));
                let registry = wheelhouse_terraform::registry();
                let refreshed = registry.resources["wheelhouse_cluster"].steps.read(&self.terraform_context(), &state).await;
                self.setting.parse(refreshed.state.get("settings").get(name).text().unwrap()).unwrap()
            }
            Front::ServerSideApply | Front::MergePatch => {
                let shown = self.object(Method::GET, "", JSON, Value::Null).await.unwrap()["spec"][name].clone();
                // An empty list in the stored spec is omitted.
                if shown.is_null() && self.setting.is_in_spec() { json!([]) } else { self.setting.accept(&shown).unwrap() }
            }
        }
    }

    fn command_line(&self, arguments: &[&str]) -> Result<(Connection, Cluster), String> {
        let (endpoint, ca) = (self.service.endpoint(), self.service.ca_file.path().to_str().unwrap());
        let start = ["wheelhouse", "--endpoint", &endpoint, "--ca", ca, "--api-key", &self.key, "cluster"];
        let args = Args::try_parse_from(start.iter().chain(arguments)).map_err(|error| error.to_string())?;
        let Command::Cluster { command } = args.command else { panic!("not a command of `cluster`") };
        Ok((args.connection, command))
    }

    /// Returns a browser with a session, and a token for its forms.
    async fn signed_in(&self) -> (Client, String) {
        let with = |cookie: &str| self.service.client().header(COOKIE, cookie.parse().unwrap());
        let token = |page: &str| quoted(page, "name=\"idempotency-key\" value=").to_owned();
        let (visit, page) = send(&self.service.client(), Method::GET, "/sign-in", FORM, String::new()).await.unwrap();
        let browser = with(&submit(&with(&visit), "/sign-in", &token(&page), &[("key", &self.key)]).await.unwrap());
        let page = send(&browser, Method::GET, "/clusters", FORM, String::new()).await.unwrap().1;
        (browser, token(&page))
    }

    fn kubectl(&self) -> Client {
        self.service.client().bearer(&self.key).unwrap()
    }

    fn manifest(&self, spec: Value) -> Value {
        json!({"apiVersion": "fleet.wheelhouse.dev/v1", "kind": "Cluster", "metadata": {"name": self.cluster}, "spec": spec})
    }

    async fn object(&self, method: Method, query: &str, content_type: &str, body: Value) -> Result<Value, String> {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let (_, object) = send(&self.kubectl(), method, &format!("{CLUSTERS}/{}?{query}", self.cluster), content_type, body).await?;
        Ok(serde_json::from_str(&object).unwrap())
    }

    pub async fn apply(&self, manager: &str, spec: Value) -> Result<Value, String> {
        self.object(Method::PATCH, &format!("fieldManager={manager}&force=true"), "application/apply-patch+yaml", self.manifest(spec)).await
    }

    pub async fn replace(&self, spec: Value) -> Result<Value, String> {
        let mut manifest = self.manifest(spec);
        manifest["metadata"]["resourceVersion"] = self.object(Method::GET, "", JSON, Value::Null).await?["metadata"]["resourceVersion"].clone();
        self.object(Method::PUT, "", JSON, manifest).await
    }

    fn terraform_context(&self) -> Context {
        Context::new(self.service.api(&self.key), self.service.stop.clone(), String::new())
    }

    /// Validates, plans and applies, and checks the result against the plan as Terraform does.
    async fn terraform_apply(&mut self, config: &Value) -> Result<(), String> {
        let registry = wheelhouse_terraform::registry();
        let resource = &registry.resources["wheelhouse_cluster"];
        let config = resource.schema.complete(framework::Value::from_json(config));
        if let Some(problem) = resource.steps.validate(&config).pop() {
            return Err(problem.detail);
        }
        let mut change = framework::plan::change(&resource.schema, self.terraform_state.clone(), config.clone(), config);
        resource.steps.plan(&mut change);
        assert_eq!(change.replace, []);
        let mut outcome = resource.steps.apply(&self.terraform_context(), &change.prior, &change.planned).await;
        outcome.diagnostics.retain(|found| found.severity == Severity::Error);
        if let Some(problem) = outcome.diagnostics.pop() {
            return Err(problem.detail);
        }
        for attribute in resource.schema.attributes.iter().filter(|attribute| change.planned.get(attribute.name).is_known()) {
            assert_eq!(outcome.state.get(attribute.name), change.planned.get(attribute.name), "{}", attribute.name);
        }
        self.terraform_state = outcome.state;
        Ok(())
    }
}

/// Returns the cookies that the response sets.
async fn submit(browser: &Client, action: &str, token: &str, fields: &[(&str, &str)]) -> Result<String, String> {
    let form = form_urlencoded::Serializer::new(String::new()).append_pair("idempotency-key", token).extend_pairs(fields).finish();
    Ok(send(browser, Method::POST, action, FORM, form).await?.0)
}

/// What is in quotes after the first `before`.
fn quoted<'a>(page: &'a str, before: &str) -> &'a str {
    page.split_once(before).unwrap().1.split('"').nth(1).unwrap()
}
