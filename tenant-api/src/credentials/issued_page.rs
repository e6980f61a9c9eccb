//! Cuts what a search for credentials has found into pages.

use std::collections::BTreeMap;

use wheelhouse_base::fnv;
use wheelhouse_tenant_types::{IssuedCredential, IssuedCredentials, Items};

use crate::pages::Page;
use crate::problem::Problem;

/// `None` selects everything, in the order of the search. Every page has the failures, because they may hide credentials from it.
pub(super) fn select(found: IssuedCredentials, page: Option<&Page>) -> Result<IssuedCredentials, Problem> {
    let Some(page) = page else { return Ok(found) };
    let ([items, kept, unattributed], next) = cut([found.items, found.kept, found.unattributed], page)?;
    Ok(IssuedCredentials { items, kept, unattributed, next, ..found })
}

type Lists = [Vec<IssuedCredential>; 3];

/// The token names a place in a fixed order, so a credential that comes or goes between two pages neither repeats nor hides another.
fn cut(lists: Lists, page: &Page) -> Result<(Lists, Option<String>), Problem> {
    page.check_token(|token| token.rsplit('.').nth(1).is_some_and(|hash| hash.len() == 16))?;
    let (mut sorted, mut seen) = (Vec::new(), BTreeMap::<String, usize>::new());
    for (list, credentials) in lists.into_iter().enumerate() {
        for credential in credentials {
            // Equal places would hide a credential at the end of a page.
            let place = place(&credential);
            let count = seen.entry(place.clone()).or_default();
            *count += 1;
            sorted.push((format!("{place}.{count}"), list, credential));
        }
    }
    sorted.sort_by(|a, b| a.0.cmp(&b.0));
    let Items { items, next } = page.cut(sorted, |(place, _, _)| place)?;
    let mut lists = Lists::default();
    for (_, list, credential) in items {
        lists[list].push(credential);
    }
    Ok((lists, next))
}

/// Orders by cluster. The rest is a hash, because an ID is not unique, and can have any length and characters.
fn place(credential: &IssuedCredential) -> String {
    let IssuedCredential { kind, id, cluster, created_by, expires_at, .. } = credential;
    format!("{cluster}.{:016x}", fnv::hash64(format!("{kind}\n{id}\n{created_by}\n{expires_at}").bytes()))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::pages::OptionalPage;

    fn found(items: &[&str]) -> IssuedCredentials {
        let list = |ids: &[&str]| ids.iter().map(|id| json!({"id": id, "cluster": "shop"})).collect::<Value>();
        serde_json::from_value(json!({"items": list(items), "kept": list(&["k"]), "unattributed": list(&["u"]), "failures": ["down"]})).unwrap()
    }

    fn get(found: IssuedCredentials, query: Value) -> Result<IssuedCredentials, Problem> {
        select(found, serde_json::from_value::<OptionalPage>(query).unwrap().page().as_ref())
    }

    #[test]
    fn request_without_parameters_gets_everything() {
        let many = found(&["b", "a"].repeat(300));
        assert_eq!(get(many.clone(), json!({})), Ok(many));
    }

    #[test]
    fn pages_have_each_credential_once_although_some_are_alike_or_revoked_meanwhile() {
        let (mut stored, mut token, mut listed) = (vec!["a", "twin", "b", "twin", "c"], Some(String::new()), Vec::new());
        while let Some(previous) = token {
            let page = get(found(&stored), json!({"limit": 1, "continue": previous})).unwrap();
            assert_eq!(page.failures, ["down"]);
            assert_eq!(page.items.len() + page.kept.len() + page.unattributed.len(), 1);
            stored.retain(|id| *id == "twin" || page.items.iter().all(|item| item.id != *id));
            for (list, credentials) in [("items", page.items), ("kept", page.kept), ("unattributed", page.unattributed)] {
                listed.extend(credentials.into_iter().map(|credential| format!("{list} {}", credential.id)));
            }
            token = page.next;
        }
        listed.sort();
        assert_eq!(listed, ["items a", "items b", "items c", "items twin", "items twin", "kept k", "unattributed u"]);
    }

    #[test]
    fn limit_out_of_range_and_foreign_token_are_refused() {
        assert!(get(found(&["a"]), json!({"continue": "x"})).is_err());
        assert_eq!([0, 1, 500, 501].map(|limit| get(found(&[]), json!({"limit": limit})).is_ok()), [false, true, true, false]);
    }
}
