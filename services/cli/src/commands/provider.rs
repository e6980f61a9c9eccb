//! `wheelhouse provider …`: the identity providers that an account trusts.

use std::io::{IsTerminal, Read};
use std::path::{Path, PathBuf};

use clap::ArgGroup;
use clap::builder::PossibleValuesParser;
use serde_json::json;
use wheelhouse_base::phrases::ALREADY_EXISTS;
use wheelhouse_base::text::trim;
use wheelhouse_base::{document, text};
use wheelhouse_runtime::files::read_text;
use wheelhouse_tenant_client::{Api, Reply};
use wheelhouse_tenant_types::{IdentityProvider, IdentityProviderRequest, Preset};

use super::job_issuers::{GITHUB, GITLAB};
use super::member::describe;
use crate::api;
use crate::args::{Connection, Output};
use crate::error::CliError;
use crate::output;

/// More than an account's settings may hold.
const MAX_INPUT_BYTES: u64 = 1 << 20;

#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Trust an OpenID Connect provider, for people or for CI jobs. Its users get access only through `member add`.
    Add(Box<Add>),
    /// List identity providers.
    #[command(visible_alias = "ls")]
    List,
    /// Show a provider's settings, without its client secret.
    Get {
        /// Name of the provider.
        name: String,
    },
    /// Remove a provider that has no members, and revoke its logins.
    #[command(visible_alias = "rm")]
    Remove {
        /// Name of the provider.
        name: String,
    },
    /// Read an ID token from standard input, and show its user, groups and roles, or the rule that refuses it.
    Test {
        /// Name of the provider.
        name: String,
        /// Print the address of a trial login instead. Its page shows the claims and the resulting role, and grants nothing.
        #[arg(long)]
        login: bool,
    },
}

#[derive(Debug, clap::Args)]
#[command(group(ArgGroup::new("source").required(true).multiple(true).args(["file", "preset", "github_owner_id", "gitlab_namespace_id"])))]
pub struct Add {
    /// Name of the provider. With a colon, it is the prefix of its users and groups.
    name: String,
    /// YAML or JSON: a JWTAuthenticator of Kubernetes, and optionally login, jwks and inClusters. `-` is standard input.
    #[arg(short, long, value_name = "FILE")]
    file: Option<PathBuf>,
    /// Use this vendor's scopes, claims and checks for browser logins. A file's settings take precedence.
    #[arg(long, value_parser = PossibleValuesParser::new(Preset::NAMES.iter().copied()), conflicts_with_all = ["github_owner_id", "gitlab_namespace_id"])]
    preset: Option<String>,
    /// For entra, the tenant ID. For google, your Workspace domain. The other presets need --url instead.
    #[arg(long, requires = "preset")]
    directory: Option<String>,
    /// ID of the application that you have registered at the provider.
    #[arg(long, value_name = "ID")]
    client_id: Option<String>,
    /// File with the application's secret. `-` is standard input.
    #[arg(long, value_name = "FILE")]
    client_secret_file: Option<PathBuf>,
    /// Trust GitHub Actions jobs of this organization or user: the `id` of `gh api users/NAME`. Can be repeated.
    #[arg(long, value_name = "NUMBER", conflicts_with = "gitlab_namespace_id")]
    github_owner_id: Vec<u64>,
    /// Trust GitLab CI jobs of the projects directly in the group or user namespace with this ID. Can be repeated.
    #[arg(long, value_name = "NUMBER")]
    gitlab_namespace_id: Vec<u64>,
    /// The issuer's URL, for a preset or your own GitLab or GitHub server.
    #[arg(long, value_name = "URL")]
    url: Option<String>,
    /// PEM file with the issuer's CA certificates, if it has a private CA.
    #[arg(long, value_name = "FILE")]
    issuer_ca: Option<PathBuf>,
    /// Change the provider of this name. Its members and logins stay, and so does a client secret that the file omits.
    #[arg(long)]
    replace: bool,
}

const COLUMNS: [output::Column<Reply<IdentityProvider>>; 5] = [
    ("NAME", |provider| provider.name.clone()),
    ("ISSUER", |provider| provider.issuer.url.clone()),
    ("AUDIENCES", |provider| provider.issuer.audiences.join(",")),
    ("BROWSER LOGIN", |provider| provider.login.is_some().to_string()),
    ("IN CLUSTERS", |provider| provider.in_clusters.to_string()),
];

pub async fn run(connection: &Connection, output: Output, command: Command) -> Result<(), CliError> {
    let api = api::connect(connection)?;
    match command {
        Command::Add(options) => add(&api, output, &options).await?,
        Command::List => {
            let providers = api.identity_providers().await?;
            providers.iter().for_each(|provider| warn(&provider.name, &provider.warnings()));
            output::list(output, &providers, &COLUMNS, "There are no identity providers. `wheelhouse provider add` adds one.");
        }
        Command::Get { name } => output::result(if output.is_table() { Output::Yaml } else { output }, &api.identity_provider(&name).await?, ""),
        Command::Remove { name } => {
            api.delete_identity_provider(&name).await?;
            output::result(output, &json!({"name": name, "state": "Removed"}), &format!("Identity provider {name} removed."));
        }
        Command::Test { name, login: true } => {
            let login = api.identity_provider(&name).await?.value.login;
            let login = login.ok_or_else(|| CliError::Failed(format!("provider {name} has no browser login; test an ID token instead")))?;
            let url = format!("{}/trial", login.redirect_uri.strip_suffix("/callback").unwrap_or_default());
            output::hint("Open this address in a browser, or send it to the person who cannot log in:");
            output::result(output, &json!({"name": name, "url": url}), &url);
        }
        Command::Test { name, login: false } => test(&api, output, &name).await?,
    }
    Ok(())
}

async fn add(api: &Api, output: Output, options: &Add) -> Result<(), CliError> {
    let written = options.file.as_deref().map(read_provider).transpose()?;
    let request = options.request(written.unwrap_or_default())?;
    let saved = if options.replace { api.replace_identity_provider(&request).await } else { api.create_identity_provider(&request).await };
    let provider = saved.map_err(|error| suggest_replace(error.into()))?;
    output::one(output, &provider, &COLUMNS);
    // The provider is saved, so a failed comparison with its issuer does not fail the command.
    let checked = api.identity_provider_warnings(&provider.name).await;
    warn(&provider.name, &checked.map_or_else(|_| provider.warnings(), |found| found.value.warnings));
    if let Some(login) = &provider.login {
        output::hint(&format!("Register this redirect URI at the provider: {}", login.redirect_uri));
    }
    if output.is_table() && options.preset.is_some() {
        output::hint(&format!("Next: wheelhouse provider test {} --login", provider.name));
    } else if output.is_table() && !options.replace {
        output::hint(&format!("Next: wheelhouse member add --user {}:NAME --role viewer", provider.name));
    }
    Ok(())
}

fn warn(provider: &str, warnings: &[String]) {
    warnings.iter().for_each(|warning| output::warn(&format!("provider {provider}: {warning}")));
}

pub(super) fn suggest_replace(error: CliError) -> CliError {
    match error {
        CliError::Refused { code: 409, detail } if detail.ends_with(ALREADY_EXISTS) => {
            CliError::Refused { code: 409, detail: format!("{detail}; pass --replace to change it") }
        }
        other => other,
    }
}

impl Add {
    /// The file's settings with those of the flags.
    fn request(&self, mut request: IdentityProviderRequest) -> Result<IdentityProviderRequest, CliError> {
        if !request.name.is_empty() && request.name != self.name {
            return Err(CliError::Usage(format!("the file is for provider {:?}, not {:?}", request.name, self.name)));
        }
        request.name.clone_from(&self.name);
        if let Some(url) = &self.url {
            trim(url).clone_into(&mut request.issuer.url);
        }
        if let Some(file) = &self.issuer_ca {
            request.issuer.certificate_authority = read_file(file)?;
        }
        if let Some(id) = &self.client_id {
            trim(id).clone_into(&mut request.login.get_or_insert_default().client_id);
        }
        if let Some(file) = &self.client_secret_file {
            request.login.get_or_insert_default().client_secret = Some(read_file(file)?);
        }
        if let Some(name) = &self.preset {
            let directory = self.directory.as_deref().unwrap_or_default();
            Preset::named(name).and_then(|preset| preset.apply(directory, &mut request)).map_err(CliError::Usage)?;
        }
        GITHUB.trust(&self.github_owner_id, &mut request);
        GITLAB.trust(&self.gitlab_namespace_id, &mut request);
        Ok(request)
    }
}

async fn test(api: &Api, output: Output, name: &str) -> Result<(), CliError> {
    if std::io::stdin().is_terminal() {
        return Err(CliError::Usage(format!("pass the ID token on standard input: wheelhouse provider test {name} < FILE")));
    }
    let tested = api.test_identity_provider(name, trim(&read_input()?)).await?;
    if tested.accepted || !output.is_table() {
        let groups = if tested.groups.is_empty() { "none".to_owned() } else { tested.groups.join(", ") };
        output::result(output, &tested, &format!("User:   {}\nGroups: {groups}\nRoles:  {}", tested.user, describe(&tested.grants)));
    }
    if tested.accepted { Ok(()) } else { Err(CliError::Failed(format!("provider {name} refuses the token: {}: {}", tested.rule, tested.message))) }
}

fn read_provider(file: &Path) -> Result<IdentityProviderRequest, CliError> {
    let text = read_file(file)?;
    let text = without_read_only_fields(&text).unwrap_or(text);
    document::parse(text).map_err(|error| CliError::Failed(format!("{} is not a valid identity provider: {error}", file.display())))
}

/// Drops what `provider get` shows and a request must not have. `None` if there is nothing to drop, so that errors name the file's own lines.
fn without_read_only_fields(text: &str) -> Option<String> {
    let mut provider: serde_norway::Value = document::parse(text).ok()?;
    let login = provider.get_mut("login")?.as_mapping_mut()?;
    let dropped = ["hasClientSecret", "redirectURI"].map(|field| login.shift_remove(field).is_some());
    if dropped.contains(&true) { serde_norway::to_string(&provider).ok() } else { None }
}

/// `-` is standard input.
pub(super) fn read_file(file: &Path) -> Result<String, CliError> {
    if file == Path::new("-") { read_input() } else { read_text(file).map_err(|error| CliError::file(file, error)) }
}

pub(super) fn read_input() -> Result<String, CliError> {
    let mut bytes = Vec::new();
    let failed = |reason: &str| CliError::Usage(format!("cannot read standard input: {reason}"));
    let length = std::io::stdin().lock().take(MAX_INPUT_BYTES).read_to_end(&mut bytes).map_err(|error| failed(&error.to_string()))?;
    if length as u64 == MAX_INPUT_BYTES {
        return Err(failed("it is too long"));
    }
    text::decode(&bytes).map(String::from).map_err(|error| failed(&error.to_string()))
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use serde_json::Value;

    use super::*;
    use crate::args::{self, Args};

    /// The request of `provider add ci FLAGS`, with a file of this content.
    fn request(flags: &str, content: &str) -> Result<Value, String> {
        let parsed = Args::try_parse_from(["wheelhouse", "provider", "add", "ci"].into_iter().chain(flags.split_whitespace()));
        let args::Command::Provider { command: Command::Add(add) } = parsed.map_err(|error| error.to_string())?.command else { unreachable!() };
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, content).unwrap();
        read_provider(file.path()).and_then(|written| add.request(written)).map(|request| json!(request)).map_err(|error| error.to_string())
    }

    #[test]
    fn presets_trust_only_a_numeric_id() {
        let expected = |url: &str, claim: &str| {
            let groups = if claim == "namespace_id" { GITLAB.groups() } else { GITHUB.groups() };
            Ok(json!({
                "name": "ci", "issuer": {"url": url, "audiences": []},
                "claimMappings": {"username": {"claim": "sub"}, "groups": {"expression": groups}},
                "claimValidationRules": [{"claim": claim, "requiredValue": "42"}],
            }))
        };
        assert_eq!(request("--github-owner-id 42", "{}"), expected("https://token.actions.githubusercontent.com", "repository_owner_id"));
        assert_eq!(request("--gitlab-namespace-id 42", "{}"), expected("https://gitlab.com", "namespace_id"));
        assert_eq!(request("--gitlab-namespace-id 42 --url https://git.test/", "{}"), expected("https://git.test", "namespace_id"));
        for flags in ["", "--url https://git.test", "--github-owner-id acme", "--github-owner-id 1 --gitlab-namespace-id 2"] {
            assert!(request(flags, "{}").is_err(), "{flags}");
        }
    }

    #[test]
    fn a_preset_adds_its_rule_to_those_of_a_file() {
        let content = "\u{feff}claimValidationRules:\r\n- expression: claims.ref == 'main'\r\nclaimMappings: {username: {claim: repository}}\r\n";
        let request = request("-f x --github-owner-id 42", content).unwrap();
        assert_eq!(
            request["claimValidationRules"],
            json!([{"expression": "claims.ref == 'main'"}, {"claim": "repository_owner_id", "requiredValue": "42"}])
        );
        assert_eq!(request["claimMappings"]["username"], json!({"claim": "repository"}));
    }

    #[test]
    fn a_misspelt_field_and_another_name_are_refused() {
        assert!(request("-f x", "claimValidationRule: []").unwrap_err().contains("unknown field `claimValidationRule`"));
        assert!(request("-f x", "name: other").unwrap_err().contains("for provider \"other\""));
    }

    #[test]
    fn the_output_of_get_is_read_back_without_a_secret() {
        let shown = json!({"name": "ci", "issuer": {"url": "https://a"}, "login": {"clientID": "12", "hasClientSecret": true, "hours": 8}});
        let shown: IdentityProvider = serde_json::from_value(shown).unwrap();
        let yaml = serde_norway::to_string(&shown).unwrap();
        for content in [&yaml, &json!(shown).to_string()] {
            assert_eq!(request("-f x --replace", content).unwrap()["login"], json!({"clientID": "12", "hours": 8}));
        }
        assert!(request("-f x", &yaml.replace("hours", "huors")).unwrap_err().contains("unknown field `huors`"));
    }

    #[test]
    fn only_a_duplicate_suggests_replace() {
        let suggests = |detail: &str| suggest_replace(CliError::Refused { code: 409, detail: detail.into() }).to_string().contains("--replace");
        assert_eq!(["identity provider \"ci\" already exists", "an account can have at most 8 identity providers"].map(suggests), [true, false]);
    }
}
