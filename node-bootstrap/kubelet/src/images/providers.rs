//! Image credential providers: programs such as `ecr-credential-provider` that speak the kubelet's exec protocol (KEP-2133).

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use serde::Deserialize;
use serde_json::json;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::process::Command;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::ImageSettings;
use super::accounts::{Grant, Puller, Subject, TokenAttributes};
use super::keyring::{self, Credential, Logins};
use crate::spec::settings::parse_duration;

/// The kubelet's timeout for a provider.
const TIMEOUT: Duration = Duration::from_secs(60);
/// A response holds a few tokens of some kilobytes each.
const MAX_OUTPUT: u64 = 1 << 20;
const GROUP: &str = "credentialprovider.kubelet.k8s.io/";

#[derive(Debug, thiserror::Error)]
#[error("invalid credential provider configuration {path}: {problem}")]
pub struct ProviderConfigError {
    path: PathBuf,
    problem: String,
}

#[derive(Default, Deserialize)]
pub struct Providers {
    providers: Vec<Provider>,
    #[serde(skip)]
    bin_dir: PathBuf,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Provider {
    name: String,
    api_version: String,
    match_images: Vec<String>,
    default_cache_duration: String,
    args: Option<Vec<String>>,
    env: Option<Vec<Variable>>,
    token_attributes: Option<TokenAttributes>,
    /// Logins and their expiry. Locked while the program runs.
    #[serde(skip)]
    cache: Mutex<BTreeMap<Scope, (Logins, Instant)>>,
}

/// For whom a response holds (`None` is the node), and for which repository or registry (empty is all images).
type Scope = (Option<String>, String);

#[derive(Deserialize)]
struct Variable {
    name: String,
    value: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Response {
    api_version: String,
    cache_key_type: CacheKey,
    cache_duration: Option<String>,
    auth: Option<Logins>,
}

#[derive(Deserialize)]
enum CacheKey {
    Image,
    Registry,
    Global,
}

impl Providers {
    pub fn load(settings: &ImageSettings) -> Result<Self, ProviderConfigError> {
        let (Some(path), Some(bin_dir)) = (&settings.provider_config, &settings.provider_bin_dir) else { return Ok(Self::default()) };
        let invalid = |problem: String| ProviderConfigError { path: path.clone(), problem };
        let saved = std::fs::read(path).map_err(|error| invalid(error.to_string()))?;
        let Self { providers, .. } = wheelhouse_base::document::parse(saved).map_err(|error| invalid(error.to_string()))?;
        for provider in &providers {
            provider.validate(bin_dir).map_err(|problem| invalid(format!("provider {:?}: {problem}", provider.name)))?;
        }
        Ok(Self { providers, bin_dir: bin_dir.clone() })
    }

    /// The result of each provider that matches the image.
    pub(super) async fn credentials(&self, image: &str, puller: &dyn Puller) -> Vec<Result<Vec<Credential>, String>> {
        let mut results = Vec::new();
        for provider in self.matching(image) {
            let result = provider.credentials(&self.bin_dir, image, puller).await;
            results.push(result.map_err(|error| format!("credential provider {} failed: {error}", provider.name)));
        }
        results
    }

    /// The pod's service account, if a provider would pull the image for it. After an error the pod pulls, which reports it.
    pub(super) async fn proofs(&self, image: &str, puller: &dyn Puller) -> Vec<String> {
        for provider in self.matching(image) {
            if let Some(attributes) = &provider.token_attributes
                && let Ok(Subject::Account(account)) = attributes.subject(puller).await
            {
                return vec![account.proof];
            }
        }
        Vec::new()
    }

    fn matching(&self, image: &str) -> Vec<&Provider> {
        self.providers.iter().filter(|provider| provider.match_images.iter().any(|pattern| keyring::matches(pattern, image))).collect()
    }
}

impl Provider {
    fn validate(&self, bin_dir: &Path) -> Result<(), String> {
        if self.name.contains('/') || !bin_dir.join(&self.name).is_file() {
            return Err(format!("program not found in {}", bin_dir.display()));
        }
        if !matches!(self.api_version.strip_prefix(GROUP), Some("v1" | "v1beta1" | "v1alpha1")) {
            return Err(format!("unsupported apiVersion; use {GROUP}v1"));
        }
        if self.match_images.is_empty() {
            return Err("matchImages is empty".to_owned());
        }
        if let Some(attributes) = &self.token_attributes {
            if self.api_version.strip_prefix(GROUP) != Some("v1") {
                return Err(format!("tokenAttributes needs the apiVersion {GROUP}v1"));
            }
            attributes.validate().map_err(|problem| format!("tokenAttributes: {problem}"))?;
        }
        duration(&self.default_cache_duration).map(drop)
    }

    async fn credentials(&self, bin_dir: &Path, image: &str, puller: &dyn Puller) -> Result<Vec<Credential>, String> {
        let mut grant = None;
        if let Some(attributes) = &self.token_attributes {
            match attributes.subject(puller).await? {
                Subject::Skipped => return Ok(Vec::new()),
                Subject::Node => {}
                Subject::Account(account) => grant = Some(attributes.grant(account, puller).await?),
            }
        }
        let logins = self.logins(bin_dir, &keyring::repository(image), grant.as_ref()).await?;
        let proofs = Vec::from_iter(grant.map(|grant| grant.account.proof));
        Ok(keyring::select(&logins, image)?.into_iter().map(|credential| Credential { proofs: proofs.clone(), ..credential }).collect())
    }

    async fn logins(&self, bin_dir: &Path, repository: &str, grant: Option<&Grant>) -> Result<Logins, String> {
        let scope = |images: &str| (grant.map(Grant::cache_scope), images.to_owned());
        let registry = repository.split('/').next().unwrap_or_default();
        let mut cache = self.cache.lock().await;
        cache.retain(|_, (_, expiry)| *expiry > Instant::now());
        if let Some((logins, _)) = [repository, registry, ""].iter().find_map(|key| cache.get(&scope(key))) {
            return Ok(logins.clone());
        }
        let output = tokio::time::timeout(TIMEOUT, self.run(bin_dir, repository, grant)).await.map_err(|_| format!("timed out after {TIMEOUT:?}"))?;
        let response: Response = keyring::parse(&output.map_err(|error| error.to_string())?)?;
        if response.api_version != self.api_version {
            return Err(format!("the response does not have apiVersion {}", self.api_version));
        }
        let lifetime = duration(response.cache_duration.as_ref().unwrap_or(&self.default_cache_duration))?;
        let key = match response.cache_key_type {
            CacheKey::Image => repository,
            CacheKey::Registry => registry,
            CacheKey::Global => "",
        };
        let logins = response.auth.unwrap_or_default();
        if grant.is_some_and(|grant| grant.is_shared() && logins.values().any(|login| login.has_password(&grant.token))) {
            return Err("the response has the pod's token as a password, which needs cacheType: Token".to_owned());
        }
        cache.insert(scope(key), (logins.clone(), Instant::now() + lifetime));
        Ok(logins)
    }

    /// Returns the program's standard output. Its standard error goes to the agent's log and never into events.
    async fn run(&self, bin_dir: &Path, repository: &str, grant: Option<&Grant>) -> io::Result<Vec<u8>> {
        let mut command = Command::new(bin_dir.join(&self.name));
        command.args(self.args.iter().flatten()).envs(self.env.iter().flatten().map(|variable| (&variable.name, &variable.value)));
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true).spawn()?;
        let mut request = json!({"apiVersion": self.api_version, "kind": "CredentialProviderRequest", "image": repository});
        if let Some(Grant { account, token, .. }) = grant {
            request["serviceAccountToken"] = json!(token);
            request["serviceAccountAnnotations"] = json!(account.annotations);
        }
        if let Some(mut stdin) = child.stdin.take() {
            // A provider may respond without reading the request.
            let _ = stdin.write_all(format!("{request}\n").as_bytes()).await;
        }
        let (stdout, stderr) = tokio::try_join!(read_limited(child.stdout.take()), read_limited(child.stderr.take()))?;
        let status = child.wait().await?;
        if !status.success() {
            tracing::warn!(provider = self.name, %status, stderr = %String::from_utf8_lossy(&stderr), "credential provider failed");
            return Err(io::Error::other(format!("{status}; see the node's log")));
        }
        Ok(stdout)
    }
}

async fn read_limited(pipe: Option<impl AsyncRead + Unpin>) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if let Some(pipe) = pipe {
        pipe.take(MAX_OUTPUT).read_to_end(&mut bytes).await?;
    }
    Ok(bytes)
}

fn duration(text: &str) -> Result<Duration, String> {
    parse_duration(text).ok_or_else(|| format!("invalid cache duration {text:?}; expected a value such as 12h"))
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::ServiceAccount;
    use serde_json::Value;

    use super::*;

    /// The metadata of a pod's service account, or null, and the pod's name.
    struct TestPod(Value, &'static str);

    const STATIC_POD: TestPod = TestPod(Value::Null, "static");

    #[async_trait::async_trait]
    impl Puller for TestPod {
        async fn account(&self) -> Result<Option<ServiceAccount>, String> {
            Ok(self.0.is_object().then(|| serde_json::from_value(json!({"metadata": self.0})).unwrap()))
        }

        async fn token(&self, account_uid: &str, audience: &str) -> Result<String, String> {
            Ok(format!("{}-{account_uid}-{audience}", self.1))
        }
    }

    fn account(uid: &str, role: &str) -> Value {
        json!({"namespace": "n", "name": "app", "uid": uid, "annotations": {"role": role, "unlisted": "x"}})
    }

    fn attributes(cache_type: &str) -> Value {
        json!({"serviceAccountTokenAudience": "registry", "cacheType": cache_type, "requireServiceAccount": true,
            "requiredServiceAccountAnnotationKeys": ["role"], "optionalServiceAccountAnnotationKeys": ["tier"]})
    }

    /// A provider that notes its requests and returns this password for all images.
    fn with_tokens(directory: &Path, attributes: &Value, password: &str) -> Result<Providers, ProviderConfigError> {
        let response = json!({"apiVersion": format!("{GROUP}v1"), "cacheKeyType": "Global", "auth": {"*.example": {"password": password}}});
        load_with(directory, "sh", &format!("cat >> $REQUESTS; echo '{response}'"), attributes)
    }

    fn requests(directory: &Path) -> Vec<Value> {
        std::fs::read_to_string(directory.join("requests")).unwrap_or_default().lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    fn load(directory: &Path, name: &str, script: &str) -> Result<Providers, ProviderConfigError> {
        load_with(directory, name, script, &Value::Null)
    }

    fn load_with(directory: &Path, name: &str, script: &str, attributes: &Value) -> Result<Providers, ProviderConfigError> {
        let provider = json!({"name": name, "apiVersion": format!("{GROUP}v1"), "matchImages": ["*.example"], "defaultCacheDuration": "1h",
            "args": ["-c", script], "env": [{"name": "REQUESTS", "value": directory.join("requests")}], "tokenAttributes": attributes});
        let path = directory.join("config.yaml");
        std::fs::write(&path, format!("\u{feff}kind: CredentialProviderConfig\r\nproviders:\r\n- {provider}\r\n")).unwrap();
        Providers::load(&ImageSettings { provider_config: Some(path), provider_bin_dir: Some("/bin".into()), ..ImageSettings::default() })
    }

    #[tokio::test]
    async fn responses_are_cached_by_their_key_and_duration() {
        for (key, lifetime, runs) in [("Global", None, 1), ("Registry", None, 2), ("Image", Some("5m"), 3), ("Global", Some("0s"), 4)] {
            let directory = tempfile::tempdir().unwrap();
            let response = json!({"apiVersion": format!("{GROUP}v1"), "cacheKeyType": key, "cacheDuration": lifetime,
                "auth": {"*.example": {"username": "u", "password": "p"}}});
            let providers = load(directory.path(), "sh", &format!("cat >> $REQUESTS; echo '{response}'")).unwrap();
            for image in ["a.example/x:1", "a.example/x:2", "a.example/y", "b.example/x"] {
                assert_eq!(providers.credentials(image, &STATIC_POD).await.remove(0).unwrap().remove(0).auth.unwrap().password, "p");
            }
            assert!(providers.credentials("nginx", &STATIC_POD).await.is_empty());
            assert_eq!(std::fs::read_to_string(directory.path().join("requests")).unwrap().lines().count(), runs, "{key}");
        }
    }

    #[tokio::test]
    async fn errors_name_the_provider() {
        let directory = tempfile::tempdir().unwrap();
        assert!(load(directory.path(), "absent", "").err().unwrap().to_string().ends_with("provider \"absent\": program not found in /bin"));
        let error = load(directory.path(), "sh", "exit 3").unwrap().credentials("a.example/x", &STATIC_POD).await.remove(0).err().unwrap();
        assert_eq!(error, "credential provider sh failed: exit status: 3; see the node's log");
    }

    #[tokio::test]
    async fn a_response_is_never_shared_with_another_service_account() {
        let first = ["a-1-registry"];
        let others = ["c-2-registry", "d-1-registry"];
        for (cache_type, second) in [("ServiceAccount", &[][..]), ("Token", &["b-1-registry"])] {
            let directory = tempfile::tempdir().unwrap();
            let providers = with_tokens(directory.path(), &attributes(cache_type), "p").unwrap();
            for (uid, role, pod) in [("1", "r", "a"), ("1", "r", "a"), ("1", "r", "b"), ("2", "r", "c"), ("1", "other", "d")] {
                let pod = TestPod(account(uid, role), pod);
                let proofs = providers.credentials("a.example/x", &pod).await.remove(0).unwrap().remove(0).proofs;
                assert_eq!(proofs, [format!("serviceaccount:n/app/{uid}")]);
                assert_eq!(providers.proofs("a.example/x", &pod).await, proofs);
            }
            let requests = requests(directory.path());
            let tokens: Vec<&str> = requests.iter().map(|request| request["serviceAccountToken"].as_str().unwrap()).collect();
            assert_eq!(tokens, [&first[..], second, &others].concat(), "{cache_type}");
            assert_eq!(requests[0]["serviceAccountAnnotations"], json!({"role": "r"}));
        }
    }

    #[tokio::test]
    async fn a_pod_without_the_required_account_or_annotation_is_not_served() {
        let directory = tempfile::tempdir().unwrap();
        let providers = with_tokens(directory.path(), &attributes("Token"), "p").unwrap();
        for pod in [STATIC_POD, TestPod(json!({"name": "plain", "uid": "1"}), "a")] {
            assert!(providers.credentials("a.example/x", &pod).await.remove(0).unwrap().is_empty());
            assert!(providers.proofs("a.example/x", &pod).await.is_empty());
        }
        assert!(requests(directory.path()).is_empty());

        let optional = json!({"serviceAccountTokenAudience": "registry", "cacheType": "Token", "requireServiceAccount": false});
        let providers = with_tokens(directory.path(), &optional, "p").unwrap();
        assert!(providers.credentials("a.example/x", &STATIC_POD).await.remove(0).unwrap().remove(0).proofs.is_empty());
        assert!(requests(directory.path())[0]["serviceAccountToken"].is_null());
    }

    #[tokio::test]
    async fn a_pods_token_is_a_password_only_if_responses_are_cached_by_token() {
        for (cache_type, is_allowed) in [("Token", true), ("ServiceAccount", false)] {
            let directory = tempfile::tempdir().unwrap();
            let providers = with_tokens(directory.path(), &attributes(cache_type), "a-1-registry").unwrap();
            assert_eq!(providers.credentials("a.example/x", &TestPod(account("1", "r"), "a")).await[0].is_ok(), is_allowed);
        }
    }

    #[test]
    fn invalid_token_attributes_are_refused() {
        for (field, value, cause) in [
            ("serviceAccountTokenAudience", json!(""), "serviceAccountTokenAudience is empty"),
            ("cacheType", json!("Pod"), "expected `Token` or `ServiceAccount`"),
            ("requireServiceAccount", json!(false), "needs requireServiceAccount: true"),
            ("optionalServiceAccountAnnotationKeys", json!(["role"]), "\"role\" is listed twice"),
            ("optionalServiceAccountAnnotationKeys", json!(["a b"]), "invalid annotation key \"a b\""),
        ] {
            let mut attributes = attributes("Token");
            attributes[field] = value;
            let error = with_tokens(tempfile::tempdir().unwrap().path(), &attributes, "p").err().unwrap().to_string();
            assert!(error.contains(cause), "{error}");
        }
    }
}
