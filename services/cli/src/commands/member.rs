//! `wheelhouse member …`

use clap::ArgGroup;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use serde_json::json;
use wheelhouse_kinds::fleet::Role;
use wheelhouse_tenant_api::remaining_access::Access;
use wheelhouse_tenant_client::{Api, Reply};
use wheelhouse_tenant_types::{ApiKey, Grant, IssuedCredential, IssuedCredentials, Member, MemberRequest, Revocation};

use crate::api;
use crate::args::{Connection, Output};
use crate::error::CliError;
use crate::output::{self, quoted};

#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Give a user or a group a role.
    #[command(group(ArgGroup::new("who").required(true).args(["user", "group"])))]
    Add {
        /// The provider's name, a colon and the user's name, such as acme:ada@example.com
        #[arg(long, value_name = "NAME")]
        user: Option<String>,
        /// The provider's name, a colon and the group's name, such as acme:sre
        #[arg(long, value_name = "NAME")]
        group: Option<String>,
        /// Each role includes those before it.
        #[arg(long, value_parser = role_parser())]
        role: Role,
        /// Clusters that the role is for, such as 'pr-*'. Defaults to '*', which also covers the account itself.
        #[arg(long = "cluster", value_name = "PATTERN", value_delimiter = ',')]
        clusters: Vec<String>,
    },
    /// List members.
    #[command(visible_alias = "ls")]
    List,
    /// List the account's valid credentials, including those from inside its clusters, with their creators.
    Credentials {
        /// Only those that stem from this user, or from `key:ID`.
        #[arg(long, value_name = "NAME")]
        user: Option<String>,
    },
    /// Take a role away. The sessions, API keys, kubeconfigs and tokens that needed it end.
    #[command(visible_alias = "rm", group(ArgGroup::new("who").required(true).args(["id", "user", "group"])))]
    Remove {
        /// ID of the member, from `member list`.
        id: Option<String>,
        /// Remove all roles of this user instead.
        #[arg(long, value_name = "NAME")]
        user: Option<String>,
        /// Remove all roles of this group instead.
        #[arg(long, value_name = "NAME")]
        group: Option<String>,
        /// Revoke all of the user's logins and credentials, even if a group still gives them a role. The user need not be a member by name.
        #[arg(long, conflicts_with_all = ["id", "group"])]
        revoke: bool,
        /// Keep the API keys, kubeconfigs and tokens that they created valid. `member credentials` marks them.
        #[arg(long, conflicts_with = "revoke")]
        keep_credentials: bool,
    },
}

const CREDENTIAL_COLUMNS: [output::Column<IssuedCredential>; 6] = [
    ("ID", |credential| credential.id.clone()),
    ("KIND", |credential| credential.kind.clone()),
    ("CLUSTER", |credential| credential.cluster.clone()),
    ("CREATED BY", |credential| credential.created_by.clone() + if credential.outlives_creator { " (gone)" } else { "" }),
    ("EXPIRES", |credential| credential.expires_at.clone()),
    ("DESCRIPTION", |credential| credential.description.clone()),
];

const COLUMNS: [output::Column<Reply<Member>>; 5] = [
    ("ID", |member| member.id.clone()),
    ("USER", |member| member.user.clone().unwrap_or_default()),
    ("GROUP", |member| member.group.clone().unwrap_or_default()),
    ("ROLE", |member| member.role.clone()),
    ("CLUSTERS", |member| member.clusters.join(",")),
];

pub fn role_parser() -> impl TypedValueParser<Value = Role> {
    PossibleValuesParser::new(Role::ALL.map(Role::as_str)).try_map(|name| name.parse::<Role>())
}

/// Such as `admin on pr-*; viewer on *`.
pub fn describe(grants: &[Grant]) -> String {
    if grants.is_empty() {
        return "none".to_owned();
    }
    grants.iter().map(|grant| format!("{} on {}", grant.role, grant.clusters.join(","))).collect::<Vec<_>>().join("; ")
}

pub async fn run(connection: &Connection, output: Output, command: Command) -> Result<(), CliError> {
    let api = api::connect(connection)?;
    match command {
        Command::Add { user, group, role, clusters } => {
            let request = MemberRequest { user, group, role, clusters: (!clusters.is_empty()).then_some(clusters) };
            let member = api.add_member(&request).await?;
            output::one(output, &member, &COLUMNS);
            let provider = api.identity_provider(request.into_member().provider()).await;
            if let Some(warning) = provider.ok().and_then(|provider| provider.warning_about(&member)) {
                output::warn(&warning);
            }
            match (api.members().await, api.api_keys().await) {
                (Ok(members), Ok(keys)) => access(&members, &keys).after_addition(&member).iter().for_each(|sentence| output::warn(sentence)),
                (Err(error), _) | (_, Err(error)) => output::warn(&format!("failed to check for higher roles: {error}")),
            }
        }
        Command::List => output::list(output, &api.members().await?, &COLUMNS, "There are no members. `wheelhouse member add` adds one."),
        Command::Credentials { user } => {
            let found = api.credentials(user.as_deref()).await?;
            output::list_shortened(output, &found.items, &CREDENTIAL_COLUMNS, "DESCRIPTION", "There are no such credentials.");
            if let Some(user) = user.filter(|_| found.items.is_empty()) {
                warn_of_address(&user);
            }
            report_gaps(&found);
        }
        Command::Remove { user: Some(user), revoke: true, .. } => remove_and_revoke(&api, output, &user).await?,
        Command::Remove { id, user, group, keep_credentials, .. } => remove(&api, output, id, user, group, keep_credentials).await?,
    }
    Ok(())
}

async fn remove(
    api: &Api,
    output: Output,
    id: Option<String>,
    user: Option<String>,
    group: Option<String>,
    keep_credentials: bool,
) -> Result<(), CliError> {
    let is_removed = |member: &Reply<Member>| id.as_ref().map_or(member.user == user && member.group == group, |id| *id == member.id);
    let (members, others): (Vec<_>, Vec<_>) = api.members().await?.into_iter().partition(is_removed);
    let Some(first) = members.first() else {
        let detail = format!("member {:?} not found; see `wheelhouse member list`", id.or(user).or(group).unwrap_or_default());
        return Err(CliError::Refused { code: 404, detail });
    };
    let remaining = access(&others, &api.api_keys().await?).after_removal(first);
    let found = remove_all(api, &members, keep_credentials).await?;
    let name = first.user.as_deref().or(first.group.as_deref()).unwrap_or_default();
    let grants: Vec<Grant> = members.iter().map(|member| Grant { role: member.role.clone(), clusters: member.clusters.clone() }).collect();
    let removed = json!({"id": first.id, "state": "Removed", "items": members, "credentials": found});
    output::result(output, &removed, &format!("Removed from {name}: {}.", describe(&grants)));
    remaining.iter().for_each(|sentence| output::warn(sentence));
    report_revocation(&found, |_| false);
    advise_audit(name, first.user.is_some());
    Ok(())
}

async fn remove_all(api: &Api, members: &[Reply<Member>], keep_credentials: bool) -> Result<IssuedCredentials, CliError> {
    let mut all = IssuedCredentials::default();
    for member in members {
        add(&mut all, api.remove_member(&member.id, &Revocation { keys: None, keep_credentials }).await?.value);
    }
    Ok(all)
}

/// Adds the result of a further revocation, which may name the same credentials as left.
fn add(all: &mut IssuedCredentials, found: IssuedCredentials) {
    let is_named_again = |earlier: &IssuedCredential| {
        let mut later = found.items.iter().chain(&found.kept).chain(&found.revoked);
        later.any(|later| (&later.kind, &later.id, &later.cluster) == (&earlier.kind, &earlier.id, &earlier.cluster))
    };
    all.items.retain(|earlier| !is_named_again(earlier));
    all.kept.retain(|earlier| !is_named_again(earlier));
    all.unattributed.clear();
    all.failures.clear();
    all.extend(found);
}

/// Says what has ended beside the credentials that the command has named, and what has not.
pub fn report_revocation(found: &IssuedCredentials, is_named: impl Fn(&IssuedCredential) -> bool) {
    let others: Vec<IssuedCredential> = found.revoked.iter().filter(|ended| !is_named(ended)).cloned().collect();
    for (title, credentials) in [("Also revoked:", &others), ("Still valid:", &found.items)] {
        if !credentials.is_empty() {
            output::hint(&format!("{title}{}", lines(credentials)));
        }
    }
    report_gaps(found);
}

fn access<'a>(members: &'a [Reply<Member>], keys: &'a [Reply<ApiKey>]) -> Access<'a> {
    Access { members: members.iter().map(|member| &member.value).collect(), keys: keys.iter().map(|key| &key.value).collect() }
}

/// The roles go first, so that the user cannot log in again in between.
async fn remove_and_revoke(api: &Api, output: Output, user: &str) -> Result<(), CliError> {
    if api.whoami().await?.user == user {
        return Err(CliError::Usage(format!("you are logged in as {user}; another owner must revoke your credentials")));
    }
    let (members, others): (Vec<_>, Vec<_>) = api.members().await?.into_iter().partition(|member| member.user.as_deref() == Some(user));
    let mut found = remove_all(api, &members, false).await?;
    add(&mut found, api.revoke_credentials(user).await?.value);
    if found.revoked.is_empty() {
        warn_of_address(user);
    }
    if members.is_empty() && found.revoked.is_empty() && found.kept.is_empty() && found.failures.is_empty() {
        let detail = format!("{user:?} is not a member, and has no valid credentials; see `wheelhouse member credentials`");
        return Err(CliError::Refused { code: 404, detail });
    }
    let result = json!({"name": user, "state": "Removed", "items": members, "credentials": found});
    output::result(output, &result, &format!("Removed {user}. Revoked:{}", lines(&found.revoked)));
    report_gaps(&found);
    name_other_ways_in(api, user, &others).await;
    if others.iter().any(|member| member.group.is_some()) {
        output::hint("Disable them at the identity provider too, or a group lets them log in again.");
    }
    advise_audit(user, true);
    if found.failures.is_empty() {
        Ok(())
    } else {
        Err(CliError::Failed("not everything is revoked; resolve the warnings, and run this again".into()))
    }
}

/// A search by address misses the credentials that are recorded under the person's ID.
fn warn_of_address(user: &str) {
    if user.contains('@') {
        output::hint("With a preset, users are named by the provider's ID, not by address. `wheelhouse member credentials` lists all names.");
    }
}

/// An owner may have added a second identity of their own. Members and providers have no recorded
/// creator, and colleagues depend on them, so all are named.
async fn name_other_ways_in(api: &Api, user: &str, members: &[Reply<Member>]) {
    if members.is_empty() {
        return;
    }
    output::hint("These stay, even if they added or changed them. Check that you know each:");
    for provider in api.identity_providers().await.unwrap_or_default() {
        output::hint(&format!("  provider {}: {}", provider.name, provider.issuer.url));
    }
    for member in members {
        let name = member.user.as_deref().or(member.group.as_deref()).unwrap_or_default();
        output::hint(&format!("  member {name}: {} on {}", member.role, member.clusters.join(",")));
    }
    output::hint(&format!("To see their changes: wheelhouse account audit --since 30d --writes --user {}", quoted(user)));
}

fn lines(credentials: &[IssuedCredential]) -> String {
    if credentials.is_empty() {
        return " nothing".to_owned();
    }
    credentials.iter().flat_map(|credential| ["\n  ".to_owned(), credential.to_string()]).collect()
}

fn report_gaps(found: &IssuedCredentials) {
    found.failures.iter().for_each(|failure| output::warn(failure));
    if !found.kept.is_empty() {
        let kept: Vec<String> = found.kept.iter().map(|credential| format!("{credential}: {}", credential.description)).collect();
        output::hint(&format!("Revoking leaves these, because others depend on them:\n  {}", kept.join("\n  ")));
    }
    if !found.unattributed.is_empty() {
        output::hint(&format!("These have no recorded creator, and stay valid:{}", lines(&found.unattributed)));
    }
}

fn advise_audit(name: &str, is_user: bool) {
    output::hint("Their workloads keep running, and Secrets that they have read stay valid. To find their writes:");
    output::hint(&format!("  {}", audit_query(name, is_user)));
}

/// A shell command that selects the writes of a user, or of a group's users.
fn audit_query(name: &str, is_user: bool) -> String {
    let flag = if is_user { "--user" } else { "--group" };
    format!("wheelhouse cluster audit CLUSTER --since 30d --writes {flag} {}", quoted(name))
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::args::Args;

    #[test]
    fn a_member_is_one_user_or_one_group() {
        let is_valid = |line: &str| Args::try_parse_from(["wheelhouse", "member"].into_iter().chain(line.split(' '))).is_ok();
        for line in ["add --user a:b --role viewer", "add --group a:b --role admin --cluster x --cluster y", "remove 1", "remove --group a:b"] {
            assert!(is_valid(line), "{line}");
        }
        for line in ["add --role viewer", "add --user a:b --group a:c --role viewer", "add --user a:b --role root", "remove", "remove 1 --user a:b"] {
            assert!(!is_valid(line), "{line}");
        }
    }

    #[test]
    fn a_name_stays_text_in_the_audit_query() {
        assert!(audit_query("acme:o'neil$(id)", true).ends_with(r"--writes --user 'acme:o'\''neil$(id)'"));
    }
}
