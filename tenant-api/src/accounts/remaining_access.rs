//! Which access other members still give after a role was taken away, or a lower one added. Pure; the console and the CLI show the sentences.
//!
//! Only the identity provider knows a user's groups. The account's logins have those of each user's last visits.

use std::collections::BTreeSet;

use wheelhouse_kinds::fleet::{Grant, Role};
use wheelhouse_tenant_types::{ApiKey, Member};

/// The account's members and API keys after the change.
pub struct Access<'a> {
    pub members: Vec<&'a Member>,
    pub keys: Vec<&'a ApiKey>,
}

impl Access<'_> {
    /// All roles that the user keeps, or the group and its users.
    pub fn after_removal(&self, removed: &Member) -> Vec<String> {
        let affected = self.keys.iter().filter(|key| applies(removed, key)).filter_map(|key| key.user.as_deref());
        let users: BTreeSet<&str> = affected.chain(removed.user.as_deref()).collect();
        let mut sentences = self.roles(removed, &users, |_| true);
        // The groups of a user without a login are unknown.
        if let Some(user) = removed.user.as_deref().filter(|_| !self.keys.iter().any(|key| applies(removed, key))) {
            let groups = self.members.iter().filter(|member| member.group.is_some() && provider(name(member)) == provider(user));
            sentences.extend(groups.map(|member| format!("{user} is still {} if they are in the group {}", role(member), name(member))));
        }
        sentences
    }

    /// The higher roles that count instead of the added one.
    pub fn after_addition(&self, added: &Member) -> Vec<String> {
        let rank = |member: &Member| member.role.parse::<Role>().ok();
        self.roles(added, &added.user.as_deref().into_iter().collect(), |other| rank(other) > rank(added) && may_overlap(added, other))
    }

    fn roles(&self, changed: &Member, users: &BTreeSet<&str>, counts: impl Fn(&Member) -> bool) -> Vec<String> {
        let mut sentences = Vec::new();
        for member in self.members.iter().filter(|member| counts(member)) {
            let is_same = member.user == changed.user && member.group == changed.group;
            if is_same || member.user.as_deref().is_some_and(|user| users.contains(user)) {
                sentences.push(format!("{} is still {} as the member {}", name(member), role(member), member.id));
                continue;
            }
            let in_group = self.keys.iter().filter(|key| applies(member, key)).filter_map(|key| key.user.as_deref());
            let names = Vec::from_iter(in_group.filter(|user| users.contains(user)).collect::<BTreeSet<_>>());
            if !names.is_empty() {
                let verb = if names.len() == 1 { "is" } else { "are" };
                sentences.push(format!("{} {verb} still {} through the group {}", names.join(", "), role(member), name(member)));
            }
        }
        sentences
    }
}

fn applies(member: &Member, login: &ApiKey) -> bool {
    member.group.as_ref().map_or(member.user == login.user, |group| login.groups.contains(group))
}

/// Two patterns with stars count as overlapping.
fn may_overlap(one: &Member, other: &Member) -> bool {
    let covers = |patterns: &Member, names: &Member| {
        let grant = Grant { role: Role::User, clusters: patterns.clusters.clone() };
        names.clusters.iter().any(|name| grant.covers(name))
    };
    let has_star = |member: &Member| member.clusters.iter().any(|pattern| pattern.contains('*'));
    covers(one, other) || covers(other, one) || (has_star(one) && has_star(other))
}

fn name(member: &Member) -> &str {
    member.user.as_deref().or(member.group.as_deref()).unwrap_or_default()
}

fn provider(name: &str) -> Option<&str> {
    name.split(':').next()
}

fn role(member: &Member) -> String {
    format!("{} on {}", member.role, member.clusters.join(","))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// From `user|group NAME ROLE PATTERN`.
    fn member(row: &str) -> Member {
        let [kind, name, role, pattern]: [&str; 4] = row.split(' ').collect::<Vec<_>>().try_into().unwrap();
        let named = |wanted: &str| (kind == wanted).then(|| name.to_owned());
        Member { id: "7".into(), user: named("user"), group: named("group"), role: role.into(), clusters: vec![pattern.into()] }
    }

    fn after(is_removal: bool, changed: &str) -> Vec<String> {
        let members = ["user a:ann admin shop", "group a:sre auditor *", "group b:ops owner *"].map(member);
        let login = |user: &str, groups: &[&str]| ApiKey {
            user: Some(user.into()),
            groups: groups.iter().map(|&name| name.into()).collect(),
            ..ApiKey::default()
        };
        let keys = [login("a:ann", &["a:sre", "a:dev"]), login("a:bob", &["a:sre", "a:dev"]), login("a:eve", &[]), ApiKey::default()];
        let access = Access { members: members.iter().collect(), keys: keys.iter().collect() };
        if is_removal { access.after_removal(&member(changed)) } else { access.after_addition(&member(changed)) }
    }

    const OWN_ROW: &str = "a:ann is still admin on shop as the member 7";
    const GROUP: &str = "a:ann is still auditor on * through the group a:sre";

    #[test]
    fn a_removal_names_other_rows_and_groups() {
        assert_eq!(after(true, "user a:ann owner *"), [OWN_ROW, GROUP]);
        assert_eq!(after(true, "group a:dev owner *"), [OWN_ROW, "a:ann, a:bob are still auditor on * through the group a:sre"]);
        assert_eq!(after(true, "group b:ops viewer *"), ["b:ops is still owner on * as the member 7"]);
        assert_eq!(after(true, "user a:new owner *"), ["a:new is still auditor on * if they are in the group a:sre"]);
        assert!(after(true, "user a:eve owner *").is_empty());
    }

    #[test]
    fn an_addition_names_only_higher_roles_on_its_clusters() {
        assert_eq!(after(false, "user a:ann viewer *"), [OWN_ROW, GROUP]);
        assert_eq!(after(false, "user a:ann viewer blog"), [GROUP]);
        assert!(after(false, "user a:ann admin *").is_empty() && after(false, "user a:new viewer *").is_empty());
    }
}
