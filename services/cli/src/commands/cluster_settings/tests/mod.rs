//! Takes every public setting through every front, against a tenant API in this process. A new setting needs no change here.

mod fronts;
mod service;

use std::panic::AssertUnwindSafe;
use std::sync::LazyLock;
use std::time::Duration;

use futures::FutureExt;
use serde_json::{Value, json};
use wheelhouse_base::{Clock, SystemClock, rfc3339};
use wheelhouse_kinds::fleet::Role;
use wheelhouse_kinds::fleet::cluster::settings::Setting;
use wheelhouse_kinds::fleet::cluster::settings::table::{EXPIRES_AT, FILL_VOLUMES, MAINTENANCE_PAUSED_UNTIL};

use self::fronts::{Front, POD_CIDR, Step, User};
use self::service::{Service, key_with};

const FRONTS: [Front; 6] = [Front::Cli, Front::Rest, Front::Console, Front::Terraform, Front::ServerSideApply, Front::MergePatch];

/// An expiry must be near and a pause in the future, which no fixed example stays.
fn example_of(setting: &Setting) -> &'static str {
    static TOMORROW: LazyLock<String> = LazyLock::new(|| rfc3339(SystemClock.now().plus(Duration::from_secs(86_400))));
    if [EXPIRES_AT.setting.name, MAINTENANCE_PAUSED_UNTIL.setting.name].contains(&setting.name) { &TOMORROW } else { setting.example }
}

fn is_for_any_cluster(setting: &&Setting) -> bool {
    setting.name != FILL_VOLUMES.setting.name
}

#[tokio::test]
async fn every_setting_is_given_at_creation_read_set_and_reset_through_every_front() {
    let service = Service::start().await;
    let mut failed = Vec::new();
    for setting in Setting::all_public().filter(is_for_any_cluster) {
        for front in FRONTS {
            let what = format!("{} through {front:?}", setting.name);
            eprintln!("{what}");
            if AssertUnwindSafe(Box::pin(assert_works(&service, setting, front))).catch_unwind().await.is_err() {
                failed.push(what);
            }
        }
    }
    assert!(failed.is_empty(), "{failed:#?}");
}

async fn assert_works(service: &Service, setting: &'static Setting, front: Front) {
    let (example, default) = (setting.parse(example_of(setting)).unwrap(), setting.default_value());
    let owner = service.sign_up().await;
    let key = key_with(&owner, setting.role.unwrap()).await;
    let weaker = key_with(&owner, Role::ALL.into_iter().rfind(|role| Some(*role) < setting.role).unwrap()).await;
    let user = |purpose: &str| {
        let cluster = format!("{purpose}-{}-{front:?}", setting.name).to_lowercase();
        User { service, front, key: key.clone(), cluster, setting, terraform_state: Default::default() }
    };
    let assert_refused = |result: Result<(), String>, word: &str| assert!(result.as_ref().is_err_and(|error| error.contains(word)), "{result:?}");
    let invalid = "x".repeat(5000);

    let mut given = user("given");
    let creation = Step::Create(Some(example_of(setting)));
    assert_refused(User { key: weaker.clone(), ..given.clone() }.take(creation).await, "role");
    assert_refused(given.take(Step::Create(Some(&invalid))).await, "must ");
    given.take(creation).await.unwrap();
    assert_eq!(given.read().await, example);
    assert_eq!(owner.cluster(&given.cluster).await.unwrap().generation, 1, "it took a second write");
    assert_eq!(service.audited(&given.cluster, setting.name).await.len(), 1);

    let mut later = user("later");
    later.take(Step::Create(None)).await.unwrap();
    assert_refused(User { key: weaker, ..later.clone() }.take(Step::Set(example_of(setting))).await, "role");
    assert_refused(later.take(Step::Set(&invalid)).await, "must ");
    assert_eq!(later.read().await, default);
    later.take(Step::Set(example_of(setting))).await.unwrap();
    assert_eq!(later.read().await, example);
    assert_eq!(service.audited(&later.cluster, setting.name).await.len(), 1);

    // A permanent setting may refuse a reset, or ignore it.
    let reset = later.take(Step::Reset).await;
    assert!(reset.is_ok() || setting.is_permanent, "{reset:?}");
    assert_eq!(&later.read().await, if setting.is_permanent { &example } else { &default });

    let older_manifest = json!({"replicas": 3, "network": {"podCIDR": POD_CIDR}});
    given.apply("older", older_manifest.clone()).await.unwrap();
    given.replace(older_manifest).await.unwrap();
    assert_eq!(given.read().await, example, "a manifest that never had it changed it");
}

#[tokio::test]
async fn manifest_keeps_its_spelling_of_a_setting() {
    let service = Service::start().await;
    for setting in Setting::all_annotated().filter(is_for_any_cluster) {
        let key = key_with(&service.sign_up().await, Role::Owner).await;
        let user = User { service: &service, front: Front::Rest, key, cluster: "shop".into(), setting, terraform_state: Default::default() };
        let example = setting.parse(example_of(setting)).unwrap();
        let spelled = example.as_str().map_or(example.clone(), |text| format!(" {text}").into());
        let applied = user.apply("flux", json!({setting.name: spelled})).await.unwrap();
        assert_eq!(applied["spec"][setting.name], spelled);
        assert_eq!(applied["metadata"]["managedFields"][0]["fieldsV1"]["f:spec"][format!("f:{}", setting.name)], json!({}), "{applied}");
        assert_eq!(user.read().await, example);
    }
    // A setting in the spec has only one spelling, and shows its default too.
    let key = key_with(&service.sign_up().await, Role::Admin).await;
    let setting = Setting::public("deletionProtection").unwrap();
    let user = User { service: &service, front: Front::Rest, key, cluster: "shop".into(), setting, terraform_state: Default::default() };
    assert_eq!(user.apply("flux", json!({setting.name: false})).await.unwrap()["spec"][setting.name], false);
}

#[tokio::test]
async fn retried_creation_records_its_settings_once_and_other_settings_are_refused() {
    let service = Service::start().await;
    let api = service.sign_up().await;
    let body = |is_on: bool| json!({"name": "shop", "settings": {"deletionProtection": is_on}});
    let first = api.once("once").unwrap().create::<Value>("/v1/clusters", &body(true)).await.unwrap();
    assert_eq!(api.once("once").unwrap().create::<Value>("/v1/clusters", &body(true)).await.unwrap()["id"], first["id"]);
    assert_eq!(api.once("once").unwrap().create::<Value>("/v1/clusters", &body(false)).await.unwrap_err().code(), 422);
    assert_eq!(service.audited("shop", "deletionProtection").await, [json!({"from": null, "to": true})]);

    for settings in [json!({"deletionProtection": false}), json!({"held": true}), json!({"allowedAddresses": ["10.0.0.1"]}), json!([])] {
        let refused = api.create::<Value>("/v1/clusters", &json!({"name": "other", "deletionProtection": true, "settings": settings})).await;
        assert_eq!(refused.unwrap_err().code(), 422, "{settings}");
    }
}

#[tokio::test]
async fn clone_inherits_the_cloned_settings_and_takes_those_that_it_is_given() {
    let service = Service::start().await;
    let api = service.sign_up().await;
    let values = |is_example: fn(&Setting) -> bool| -> Value {
        let value = |setting: &Setting| setting.parse(if is_example(setting) { example_of(setting) } else { setting.default }).unwrap();
        Setting::all_public().map(|setting| (setting.name, value(setting))).collect()
    };
    let create = async |name: &str, from: Value, settings: Value| {
        api.create::<Value>("/v1/clusters", &json!({"name": name, "from": from, "settings": settings})).await?;
        api.read::<Value>(&format!("/v1/clusters/{name}/settings")).await.map(|reply| reply.value)
    };
    let shop = || json!({"cluster": "shop"});
    // A protected cluster cannot expire.
    let all = || values(|setting| setting.name != EXPIRES_AT.setting.name);
    let refused = create("shop", Value::Null, all()).await.unwrap_err();
    assert!(refused.to_string().contains("counts only when a clone is created"), "{refused}");
    let own = || values(|setting| setting.name != EXPIRES_AT.setting.name && is_for_any_cluster(&setting));
    assert_eq!(create("shop", Value::Null, own()).await.unwrap(), own());
    assert_eq!(create("plain", shop(), Value::Null).await.unwrap(), values(|setting| setting.is_cloned));
    assert_eq!(create("given", shop(), values(|setting| setting.is_permanent)).await.unwrap(), values(|setting| setting.is_permanent));
    assert_eq!(create("all", shop(), all()).await.unwrap(), all());
    let refused = create("other", shop(), json!({"additionalPodCIDRs": ["10.64.0.0/16"]})).await.unwrap_err();
    assert!(refused.to_string().contains("must start with the ranges of the source"), "{refused}");
}

#[test]
fn name_and_value_may_have_blanks_and_another_case() {
    assert_eq!(super::change(" deletionprotection = True "), Ok(("deletionProtection".to_owned(), json!(true))));
    assert_eq!(super::change("deletionProtection="), Err("deletionProtection must be true or false".to_owned()));
    assert!(super::reset("held").is_err_and(|error| error.starts_with("held is not one of the settings ")));
}

#[test]
fn a_setting_cannot_be_both_set_and_reset() {
    let set = || vec![super::change("deletionProtection=true").unwrap()];
    let with_reset = |name| super::combined(set(), vec![super::reset(name).unwrap()]);
    assert_eq!(with_reset("DeletionProtection").unwrap_err().to_string(), "cannot both set and reset deletionProtection");
    assert_eq!(with_reset("additionalPodCIDRs").unwrap().values.len(), 2);
}

#[test]
fn a_setting_may_be_repeated_only_with_the_same_value() {
    let twice = |second| super::combined(["deletionProtection=true", second].map(|text| super::change(text).unwrap()).into(), Vec::new());
    assert_eq!(twice("deletionProtection=false").unwrap_err().to_string(), "deletionProtection is given twice, with different values");
    assert_eq!(twice("DeletionProtection=True").unwrap().values["deletionProtection"], true);
}
