//! The shape of the settings.

use wheelhouse_schema::Schema;

use crate::fleet::schema::{atomic_list, boolean, int, object, string, structure, time};

pub(super) fn schema() -> Schema {
    let member = structure([("user", string()), ("group", string()), ("role", string()), ("clusters", atomic_list(string())), ("addedAfter", int())]);
    let ended = structure([
        ("source", string()),
        ("at", int()),
        ("role", structure([("role", string()), ("clusters", atomic_list(string()))])),
        ("groups", atomic_list(string())),
        ("except", atomic_list(string())),
        ("keeps", boolean()),
        ("until", int()),
    ]);
    let spec = structure([
        ("providers", atomic_list(provider())),
        ("members", atomic_list(member)),
        ("maxCredentialDays", int()),
        ("revoked", atomic_list(structure([("key", string()), ("at", time())]))),
        ("ended", atomic_list(ended)),
    ]);
    object(spec, None)
}

fn provider() -> Schema {
    let issuer = structure([
        ("url", string()),
        ("discoveryURL", string()),
        ("certificateAuthority", string()),
        ("audiences", atomic_list(string())),
        ("audienceMatchPolicy", string()),
    ]);
    let mappings = structure([
        ("username", strings(["claim", "prefix", "expression"])),
        ("groups", strings(["claim", "prefix", "expression"])),
        ("uid", strings(["claim", "expression"])),
        ("extra", atomic_list(strings(["key", "valueExpression"]))),
    ]);
    structure([
        ("name", string()),
        ("issuer", issuer),
        ("claimValidationRules", atomic_list(strings(["claim", "requiredValue", "expression", "message"]))),
        ("claimMappings", mappings),
        ("userValidationRules", atomic_list(strings(["expression", "message"]))),
        ("login", structure([("clientID", string()), ("sealedClientSecret", string()), ("scopes", atomic_list(string())), ("hours", int())])),
        ("jwks", Schema::Any),
        ("inClusters", boolean()),
    ])
}

fn strings<const N: usize>(names: [&'static str; N]) -> Schema {
    structure(names.map(|name| (name, string())))
}
