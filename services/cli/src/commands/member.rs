//! `wheelhouse member …`

use clap::ArgGroup;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use serde_json::json;
use wheelhouse_tenant_client::types::{Grant, Member, MemberRequest, Role};

use crate::api::{self, Api, Reply};
use crate::args::{Connection, Output};
use crate::error::CliError;
use crate::output;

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
    /// Take a role away. Open watches and exec sessions that needed it end.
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
    },
}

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
            output::one(output, &api.add_member(&request).await?, &COLUMNS);
        }
        Command::List => output::list(output, &api.members().await?, &COLUMNS, "There are no members. `wheelhouse member add` adds one."),
        Command::Remove { id, user, group } => remove(&api, output, id, user, group).await?,
    }
    Ok(())
}

async fn remove(api: &Api, output: Output, id: Option<String>, user: Option<String>, group: Option<String>) -> Result<(), CliError> {
    let mut members = api.members().await?;
    members.retain(|member| id.as_ref().map_or(member.user == user && member.group == group, |id| *id == member.id));
    let Some(first) = members.first() else {
        let detail = format!("member {:?} not found; see `wheelhouse member list`", id.or(user).or(group).unwrap_or_default());
        return Err(CliError::Refused { code: 404, detail });
    };
    for member in &members {
        api.remove_member(&member.id).await?;
    }
    let name = first.user.as_deref().or(first.group.as_deref()).unwrap_or_default();
    let grants: Vec<Grant> = members.iter().map(|member| Grant { role: member.role.clone(), clusters: member.clusters.clone() }).collect();
    let removed = json!({"id": first.id, "state": "Removed", "items": members});
    output::result(output, &removed, &format!("Removed from {name}: {}.", describe(&grants)));
    output::hint("Tokens, certificates and role bindings that they created stay valid. To find their writes:");
    output::hint(&format!("  {}", audit_query(name, first.user.is_some())));
    Ok(())
}

/// A shell command that selects the writes of a user, or of a group's users.
fn audit_query(name: &str, is_user: bool) -> String {
    let (flag, quoted) = (if is_user { "--user" } else { "--group" }, name.replace('\'', r"'\''"));
    format!("wheelhouse cluster audit CLUSTER --since 30d --writes {flag} '{quoted}'")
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
