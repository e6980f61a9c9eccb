//! Every route as every role of two accounts, against a table that is written independently of the server's.
//!
//! Requests have an unknown field, an unknown id or no form token, and the clusters are protected. So one that passes the role check changes nothing.

use std::collections::BTreeSet;

use wheelhouse_kinds::fleet::Role;
use wheelhouse_tests::identity::Account;
use wheelhouse_tests::{Answer, Https, Request};

use super::{is_refusal, signed_in};

/// Methods, path, least role, and where it must hold: on `any` cluster, on the path's `cluster`, or on the whole `account`.
const REST: &str = "
    GET              /v1/tenants/me                              user    any
    DELETE           /v1/tenants/me                              owner   account
    GET              /v1/api-keys                                auditor account
    POST,DELETE      /v1/api-keys                                owner   account
    DELETE           /v1/api-keys/{id}                           owner   account
    POST             /v1/api-keys/{id}/revoke                    owner   account
    POST             /v1/api-keys/revoke                         owner   account
    GET              /v1/notifications                           viewer  any
    GET              /v1/members                                 auditor account
    POST             /v1/members                                 owner   account
    DELETE           /v1/members/{id}                            owner   account
    POST             /v1/members/{id}/remove                     owner   account
    GET              /v1/credentials                             owner   account
    POST             /v1/credentials/revoke                      owner   account
    GET              /v1/settings                                auditor account
    PATCH            /v1/settings                                owner   account
    GET              /v1/identity-providers                      auditor account
    POST             /v1/identity-providers                      owner   account
    GET              /v1/identity-providers/{name}               auditor account
    PUT,DELETE       /v1/identity-providers/{name}               owner   account
    POST             /v1/identity-providers/{name}/test          owner   account
    GET              /v1/identity-providers/{name}/warnings      owner   account
    GET              /v1/usage                                   viewer  account
    GET              /v1/destinations                            auditor account
    POST             /v1/destinations                            owner   account
    GET              /v1/destinations/{name}                     auditor account
    PUT,DELETE       /v1/destinations/{name}                     owner   account
    POST             /v1/destinations/{name}/test                owner   account
    GET              /v1/versions                                user    any
    GET              /v1/providers                               user    any
    GET              /v1/clusters                                user    any
    POST             /v1/clusters                                admin   any
    POST             /v1/imports                                 admin   any
    GET              /v1/deleted-clusters                        viewer  any
    POST             /v1/deleted-clusters/{id}/undelete          admin   any
    GET              /v1/clusters/{name}                         user    cluster
    PATCH,DELETE     /v1/clusters/{name}                         admin   cluster
    POST             /v1/clusters/{name}/tokens                  user    cluster
    GET              /v1/clusters/{name}/connection              user    cluster
    GET              /v1/clusters/{name}/usage                   viewer  cluster
    GET              /v1/clusters/{name}/metrics                 viewer  cluster
    GET              /v1/clusters/{name}/settings                viewer  cluster
    PATCH            /v1/clusters/{name}/settings                admin   cluster
    POST             /v1/clusters/{name}/issuer/rotate           admin   cluster
    POST             /v1/clusters/{name}/upgrade                 admin   cluster
    POST             /v1/clusters/{name}/rollback                admin   cluster
    GET              /v1/clusters/{name}/backup                  viewer  cluster
    GET              /v1/clusters/{name}/backup/export           admin   cluster
    GET              /v1/clusters/{name}/backup/diff             admin   cluster
    POST             /v1/clusters/{name}/backup/restore-objects  admin   cluster
    GET              /v1/clusters/{name}/backup/volumes          viewer  cluster
    POST             /v1/clusters/{name}/backup/volumes          admin   cluster
    GET              /v1/clusters/{name}/backup/volume-copies    admin   cluster
    POST             /v1/clusters/{name}/backup/restore-volumes  admin   cluster
    POST             /v1/clusters/{name}/backup/undo             admin   cluster
    POST             /v1/clusters/{name}/restore                 admin   cluster
    GET,POST         /v1/clusters/{name}/release                 admin   cluster
    POST             /v1/clusters/{name}/import/start            admin   cluster
    POST             /v1/clusters/{name}/import/objects          admin   cluster
    POST             /v1/clusters/{name}/import/finish           admin   cluster
    GET,POST         /v1/clusters/{name}/kubeconfigs             owner   cluster
    DELETE           /v1/clusters/{name}/kubeconfigs/{id}        owner   cluster
    GET              /v1/clusters/{name}/node-groups             viewer  cluster
    POST             /v1/clusters/{name}/node-groups             admin   cluster
    GET              /v1/clusters/{name}/node-groups/{group}     viewer  cluster
    POST,DELETE      /v1/clusters/{name}/node-groups/{group}/roll admin  cluster
    PATCH,DELETE     /v1/clusters/{name}/node-groups/{group}     admin   cluster
    POST             /v1/clusters/{name}/extend                  admin   cluster
    GET              /v1/clusters/{name}/maintenance             viewer  cluster
    GET              /v1/clusters/{name}/paths                   viewer  cluster
    GET              /v1/clusters/{name}/agents                  viewer  cluster
    POST             /v1/clusters/{name}/agents                  admin   cluster
    GET              /v1/clusters/{name}/join-script             admin   cluster
    GET,POST         /v1/clusters/{name}/node-tokens             admin   cluster
    DELETE           /v1/clusters/{name}/node-tokens/{id}        admin   cluster
    GET              /v1/audit                                   auditor account
    GET              /v1/clusters/{name}/audit                   auditor cluster
    GET              /v1/clusters/{name}/audit-policy            auditor cluster
    PUT,DELETE       /v1/clusters/{name}/audit-policy            owner   cluster
    GET,DELETE       /v1/whoami                                  user    any
";

const CONSOLE: &str = "
    GET       /                                            user    any
    GET       /clusters                                    user    any
    GET       /cli                                         user    any
    GET       /search                                      user    any
    GET       /live/clusters                               user    any
    GET       /notifications                               viewer  any
    GET       /usage                                       viewer  any
    GET       /usage/monthly                               viewer  account
    GET       /usage/monthly.csv                           viewer  account
    GET,POST  /new-cluster                                 admin   any
    GET       /deleted-clusters                            viewer  any
    GET,POST  /undelete                                    admin   any
    GET       /api-keys                                    auditor account
    POST      /api-keys                                    owner   account
    POST      /api-keys/{id}/revoke                        owner   account
    GET       /members                                     auditor account
    POST      /members                                     owner   account
    POST      /members/default-ttl                         owner   account
    POST      /members/limit                               owner   account
    POST      /members/{id}/remove                         owner   account
    GET       /credentials                                 owner   account
    POST      /credentials/revoke                          owner   account
    GET       /destinations                                auditor account
    POST      /destinations                                owner   account
    POST      /destinations/{name}/test                    owner   account
    POST      /destinations/{name}/remove                  owner   account
    GET       /identity-providers                          auditor account
    POST      /identity-providers                          owner   account
    POST      /identity-providers/test                     owner   account
    POST      /identity-providers/{name}/remove            owner   account
    GET       /clusters/{name}                             user    cluster
    GET       /live/clusters/{name}                        user    cluster
    GET       /live/clusters/{name}/nodes                  viewer  cluster
    GET       /clusters/{name}/workloads                   viewer  cluster
    GET       /clusters/{name}/services                    viewer  cluster
    GET       /clusters/{name}/yaml                        viewer  cluster
    GET       /clusters/{name}/logs                        viewer  cluster
    GET       /clusters/{name}/nodes                       viewer  cluster
    GET       /clusters/{name}/events                      viewer  cluster
    GET       /audit                                       auditor account
    GET       /clusters/{name}/audit                       auditor cluster
    GET       /clusters/{name}/audit-policy                auditor cluster
    POST      /clusters/{name}/audit-policy                owner   cluster
    GET       /clusters/{name}/backups                     viewer  cluster
    GET       /clusters/{name}/kubeconfigs                 user    cluster
    POST      /clusters/{name}/kubeconfigs                 owner   cluster
    POST      /clusters/{name}/kubeconfigs/{id}/revoke     owner   cluster
    GET,POST  /clusters/{name}/named-settings              admin   cluster
    GET       /clusters/{name}/settings                    admin   cluster
    GET       /clusters/{name}/access                      admin   cluster
    POST      /clusters/{name}/access/addresses            owner   cluster
    POST      /clusters/{name}/access/issuer               admin   cluster
    POST      /clusters/{name}/access/rotate               admin   cluster
    POST      /clusters/{name}/scale                       admin   cluster
    POST      /clusters/{name}/pod-cidrs                   admin   cluster
    POST      /clusters/{name}/protect                     admin   cluster
    GET,POST  /clusters/{name}/release                     admin   cluster
    GET,POST  /clusters/{name}/version                     admin   cluster
    GET,POST  /clusters/{name}/suspend                     admin   cluster
    GET,POST  /clusters/{name}/delete                      admin   cluster
    GET,POST  /clusters/{name}/restore                     admin   cluster
    GET       /clusters/{name}/volume-copies               admin   cluster
    POST      /clusters/{name}/backup-volumes              admin   cluster
    GET,POST  /clusters/{name}/restore-namespace           admin   cluster
    GET,POST  /clusters/{name}/clone                       admin   cluster
    GET,POST  /clusters/{name}/new-node-group              admin   cluster
    GET,POST  /clusters/{name}/node-groups/{group}         admin   cluster
    POST      /clusters/{name}/node-groups/{group}/resize  admin   cluster
    POST      /clusters/{name}/node-groups/{group}/roll    admin   cluster
    POST      /clusters/{name}/node-groups/{group}/roll/delete admin cluster
    POST      /clusters/{name}/node-groups/{group}/delete  admin   cluster
    GET       /clusters/{name}/maintenance                 viewer  cluster
    POST      /clusters/{name}/extend                      admin   cluster
    GET       /clusters/{name}/paths                       viewer  cluster
    GET       /clusters/{name}/agents                      viewer  cluster
    POST      /clusters/{name}/agents                      admin   cluster
    POST      /clusters/{name}/node-tokens/script          admin   cluster
    GET,POST  /clusters/{name}/node-tokens                 admin   cluster
    POST      /clusters/{name}/node-tokens/{id}/revoke     admin   cluster
";

/// One extractor checks all routes of the account's Kubernetes API, by their method.
const GITOPS: &str = "
    GET               /apis                                                                 viewer account
    GET               /apis/fleet.wheelhouse.dev/v1/clusters                                viewer account
    GET               /apis/fleet.wheelhouse.dev/v1/namespaces/default/clusters/{name}      viewer account
    POST              /apis/fleet.wheelhouse.dev/v1/namespaces/default/nodegroups           admin  account
    PUT,PATCH,DELETE  /apis/fleet.wheelhouse.dev/v1/namespaces/default/nodegroups/{group}   admin  account
";

const CONSOLE_ROUTER: &str = include_str!("../../../../../tenant-api/src/console/mod.rs");

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Row<'a> {
    method: &'a str,
    path: &'a str,
    least: Role,
    on: &'a str,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Verdict {
    Passes,
    Refused,
    /// The cluster is not found.
    Hidden,
}

struct Caller {
    role: Role,
    pattern: &'static str,
    /// Of the account that does not have the cluster `shop`.
    is_stranger: bool,
    api: Https,
}

fn rows(table: &str) -> Vec<Row<'_>> {
    let lines = table.lines().filter_map(|line| <[&str; 4]>::try_from(line.split_whitespace().collect::<Vec<_>>()).ok());
    lines
        .flat_map(|[methods, path, least, on]| methods.split(',').map(move |method| Row { method, path, least: least.parse().expect("a role"), on }))
        .collect()
}

impl Row<'_> {
    fn request(&self) -> Request {
        let path = self.path.replace("{name}", "shop").replace("{id}", "none").replace("{group}", "none");
        let query = if self.path.contains("/backup/") { "?unknown=1" } else { "" };
        Request::new(self.method, path + query, if matches!(self.method, "GET" | "DELETE") { "" } else { r#"{"unknown":1}"# })
    }

    fn matches(&self, path: &str) -> bool {
        let (pattern, path): (Vec<_>, Vec<_>) = (self.path.split('/').collect(), path.split('/').collect());
        pattern.len() == path.len() && pattern.iter().zip(path).all(|(pattern, part)| *pattern == part || pattern.starts_with('{'))
    }
}

impl Caller {
    fn expects(&self, row: &Row<'_>) -> Verdict {
        match row.on {
            "cluster" if !["*", "shop"].contains(&self.pattern) => Verdict::Hidden,
            "account" if self.pattern != "*" => Verdict::Refused,
            _ if self.role < row.least => Verdict::Refused,
            _ => Verdict::Passes,
        }
    }

    fn send(&self, client: &Https, rows: &[Row<'_>]) -> Vec<Answer> {
        let answers = client.send_all(&rows.iter().map(Row::request).collect::<Vec<_>>());
        for (row, answer) in rows.iter().zip(&answers) {
            let what = format!("{} on {} (stranger: {}), {row:?}: {answer:?}", self.role, self.pattern, self.is_stranger);
            assert!((200..500).contains(&answer.status) && ![401, 405, 429].contains(&answer.status) && !answer.body.contains("no-route"), "{what}");
            let is_hidden = answer.status == 404 && answer.body.contains(r#"cluster \"shop\" not found"#);
            match self.expects(row) {
                Verdict::Refused => assert!(is_refusal(answer), "{what}"),
                Verdict::Hidden => assert!(is_hidden, "{what}"),
                Verdict::Passes if self.is_stranger && row.path.contains("{name}") => assert!(answer.status >= 400 && !is_refusal(answer), "{what}"),
                Verdict::Passes => assert!(!is_refusal(answer) && !is_hidden, "{what}"),
            }
        }
        answers
    }

    /// Every link and form of a page leads to a route that the caller passes.
    fn check_controls(&self, page: &Answer, table: &[Row<'_>]) -> usize {
        let mut checked = 0;
        for (attribute, method) in [(" href=\"", "GET"), (" action=\"", "POST")] {
            for target in page.body.split(attribute).skip(1).filter_map(|rest| rest.split(['"', '?', '#']).next()) {
                for row in table.iter().filter(|row| row.method == method && row.matches(target)) {
                    assert_eq!(self.expects(row), Verdict::Passes, "{} on {} is offered {method} {target}: {}", self.role, self.pattern, page.body);
                    checked += 1;
                }
            }
        }
        checked
    }
}

pub fn every_route_has_a_row(api: &Https) {
    let document = api.get("/openapi.json").json();
    let mut served = BTreeSet::new();
    for (path, operations) in document["paths"].as_object().expect("paths") {
        for (method, operation) in operations.as_object().expect("operations").iter().filter(|(_, operation)| operation["security"].is_array()) {
            served.insert(format!("{} {path} {} {}", method.to_uppercase(), operation["x-role"]["least"], operation["x-role"]["on"]));
        }
    }
    let listed = rows(REST).into_iter().map(|row| format!("{} {} \"{}\" \"{}\"", row.method, row.path, row.least, row.on));
    assert_eq!(served, listed.collect::<BTreeSet<_>>());

    let mut served = BTreeSet::new();
    for route in CONSOLE_ROUTER.lines().filter(|line| line.contains(".route(\"") && !line.contains(", Open, ")) {
        let methods = [("get(", "GET"), ("post(", "POST")].into_iter().filter(|(call, _)| route.contains(call));
        served.extend(methods.map(|(_, method)| (method, route.split('"').nth(1).expect("a path"))));
    }
    assert_eq!(served, rows(CONSOLE).iter().map(|row| (row.method, row.path)).collect::<BTreeSet<_>>());
}

/// Each role as a key on the account, as a login on the cluster, as a key on other clusters, and as a login of another account.
pub fn every_role_gets_what_the_table_says(own: &Account, other: &Account) {
    let (rest, console, gitops) = (rows(REST), rows(CONSOLE), rows(GITOPS));
    for role in Role::ALL {
        let login = |account: &Account, pattern| {
            account.add_user(role.as_str(), role.as_str(), &[pattern]);
            account.log_in(role.as_str(), &[])
        };
        let callers = [
            Caller { role, pattern: "*", is_stranger: false, api: own.key(role.as_str(), &["*"]) },
            Caller { role, pattern: "shop", is_stranger: false, api: login(own, "shop") },
            Caller { role, pattern: "pr-*", is_stranger: false, api: own.key(role.as_str(), &["pr-*"]) },
            Caller { role, pattern: "*", is_stranger: true, api: login(other, "*") },
        ];
        for caller in callers {
            // A stream that passes does not end.
            let ends = |row: &&Row<'_>| {
                !row.path.starts_with("/live/") || caller.expects(row) != Verdict::Passes || (caller.is_stranger && row.on == "cluster")
            };
            let pages = caller.send(&signed_in(&caller.api), &console.iter().filter(ends).copied().collect::<Vec<_>>());
            let controls: usize = pages.iter().filter(|page| page.status == 200).map(|page| caller.check_controls(page, &console)).sum();
            assert!(controls > 0, "{role} on {} got no page", caller.pattern);
            caller.send(&caller.api, &gitops);
            // Its last row revokes the caller's key.
            caller.send(&caller.api, &rest);
            assert_eq!(caller.api.get("/v1/whoami").status, 401);
        }
    }
}
