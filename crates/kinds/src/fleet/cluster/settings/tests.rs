use std::time::Duration;

use super::*;
use crate::fleet::Role;
use crate::fleet::cluster::ClusterKind;
use crate::kind::TypedKind;

fn patched(cluster: &Cluster, fields: Value) -> Cluster {
    let mut object = json!(cluster);
    wheelhouse_meta::patch::merge_value(&mut object, merge_patch(&fields));
    serde_json::from_value(object).unwrap()
}

#[test]
fn every_setting_has_its_own_name_and_an_example_that_is_stored_and_reset() {
    for setting in ALL {
        assert_eq!(ALL.iter().filter(|other| other.name == setting.name).count(), 1);
        let example = setting.parse(setting.example).unwrap();
        let set = patched(&Cluster::default(), json!({setting.name: example}));
        assert_eq!(json!(set.settings()), json!({setting.name: example}));
        assert!(!setting.description.is_empty() && setting.parse(setting.default).is_ok(), "{}", setting.name);
        assert!(!setting.is_in_spec() || setting.role.is_none_or(|role| role == Role::Admin), "a manifest checks no other role for the spec");
        assert_eq!(Setting::text(&set.settings().get(setting)), setting.example);
        assert!(setting.is_in_spec() || !set.settings().for_replicas().is_empty(), "ReplicaSpec uses the name {}", setting.name);
        assert!(patched(&set, json!({setting.name: setting.default_value()})).settings().is_empty());
    }
}

/// A setting of each type.
mod sample {
    use std::time::Duration;

    use super::super::{Choice, Setting, Size};

    #[derive(Clone, Copy, Debug, PartialEq)]
    pub enum Part {
        Agents,
        Version,
    }

    impl Choice for Part {
        const ALL: &'static [(Self, &'static str)] = &[(Self::Agents, "agents"), (Self::Version, "version")];
    }

    super::super::definition::declare! {
        SWITCH: bool = { name: "switch", default: "true", };
        NUMBER: u32 = { name: "number", default: "3", } where |count| if *count <= 9 { Ok(()) } else { Err("must be at most 9".to_owned()) };
        TEXT: String = { name: "text", };
        AGE: Option<Duration> = { name: "age", default: "none", };
        TIME: Option<jiff::Timestamp> = { name: "time", default: "none", };
        SIZE: Size = { name: "size", default: "1Gi", };
        PART: Part = { name: "part", default: "agents", };
        PARTS: Vec<Part> = { name: "parts", };
        LIST: Vec<String> = { name: "list", };
    }
}

/// Checks what is typed against its canonical JSON, and that each of `refused` gets the one error.
fn assert_parses<T>(typed: &Typed<T>, accepted: &[(&str, Value)], refused: &[&str], error: &str) {
    let setting = &typed.setting;
    for (text, value) in accepted {
        assert_eq!(setting.parse(text).as_ref(), Ok(value), "{text:?}");
        assert_eq!(setting.accept(value).as_ref(), Ok(value), "{text:?}");
    }
    for text in refused {
        assert_eq!(setting.parse(text), Err(error.to_owned()), "{text:?}");
    }
}

#[test]
fn switches_numbers_and_choices_ignore_blanks_and_case_but_cannot_be_empty() {
    assert_parses(&sample::SWITCH, &[(" True\n", json!(true)), ("FALSE", json!(false))], &["", "yes", "1"], "must be true or false");
    let error = "must be a whole number from 0 to 4294967295";
    assert_parses(&sample::NUMBER, &[(" 07 ", json!(7)), ("0", json!(0))], &["", "-1", "1.5", "1e1", "4294967296"], error);
    assert_parses(&sample::PART, &[(" Version ", json!("version"))], &["", "agent", "agents,version"], "must be one of agents, version");
}

#[test]
fn durations_and_times_have_one_spelling() {
    let accepted = [("90m", json!("1h30m")), (" 24H ", json!("1d")), ("86401s", json!("1d1s")), ("Off", json!("none"))];
    let refused = ["", "90", "0s", "-1h", "1.5h", "1h 30m", "1M", "1w", "99999999999999999999d"];
    assert_parses(&sample::AGE, &accepted, &refused, "must be a duration such as 90s, 5m, 8h or 30d, or none");
    let accepted = [("2027-03-01", json!("2027-03-01T00:00:00Z")), ("2027-03-01T14:00:00+01:00", json!("2027-03-01T13:00:00Z"))];
    let error = "must be a time such as 2027-03-01 or 2027-03-01T14:00:00Z, or none";
    assert_parses(&sample::TIME, &accepted, &["", "2027-02-30", "2027-03-01T14:00:00", "tomorrow"], error);
}

#[test]
fn sizes_are_whole_bytes_in_their_shortest_spelling() {
    let accepted = [(" 1024Mi ", json!("1Gi")), ("1.5Gi", json!("1536Mi")), ("1000M", json!("1G")), ("1025", json!("1025")), ("0", json!("0"))];
    let refused = ["", "Gi", "1gi", "1GB", "1 Gi", "-1Gi", "0.5", "512m", "2000m", "99999Ei", "1e30"];
    assert_parses(&sample::SIZE, &accepted, &refused, "must be a size such as 512Mi or 1Gi");
}

#[test]
fn lists_may_end_with_a_comma_and_check_each_entry() {
    assert_parses(&sample::LIST, &[(" a , b,", json!(["a", "b"])), ("", json!([]))], &[",", "a,,b"], "must be a list, each entry non-empty");
    let error = "must be a list, each entry one of agents, version";
    assert_parses(&sample::PARTS, &[("Agents, version", json!(["agents", "version"]))], &["agents,machines"], error);
    assert!([json!("a"), json!([1]), json!([""]), json!(["a", " "]), json!(["a,b"])].iter().all(|value| sample::LIST.setting.check(value).is_err()));
}

#[test]
fn values_that_are_too_long_against_the_rule_or_of_another_json_type_are_refused() {
    assert_parses(&sample::TEXT, &[(" a b ", json!("a b")), ("", json!(""))], &[&"x".repeat(5000)], "must have at most 4096 bytes");
    assert_parses(&sample::NUMBER, &[("9", json!(9))], &["10"], "must be at most 9");
    assert_parses(&table::AGENT_ORDER, &[("", json!(""))], &["a", "[]"], "must be a JSON object");
    assert!(sample::SWITCH.setting.check(&json!("true")).is_err() && sample::NUMBER.setting.check(&json!("3")).is_err());
    assert!(sample::ALL.iter().all(|setting| setting.check(&Value::Null).is_err() && setting.check(&json!({})).is_err()));
}

#[test]
fn setting_is_read_as_its_type_and_is_the_default_if_it_is_absent_or_invalid() {
    let read = |fields: Value| {
        let settings = patched(&Cluster::default(), fields).settings();
        (settings.read(&sample::SWITCH), settings.read(&sample::NUMBER), settings.read(&sample::AGE), settings.read(&sample::SIZE))
    };
    let defaults = (true, 3, None, Size(1 << 30));
    assert_eq!([json!({}), json!({"switch": 0, "number": 10, "age": "soon", "size": []})].map(read), [defaults; 2]);
    // This build's table lacks the samples, so this also shows that it carries the `false` of a newer build.
    assert_eq!(read(json!({"switch": false, "number": 0, "age": "90m", "size": 1024})), (false, 0, Some(Duration::from_secs(5400)), Size(1024)));
    assert_eq!(sample::PARTS.set_to(&vec![sample::Part::Version]), json!({"parts": ["version"]}));
}

#[test]
fn unknown_setting_is_accepted_and_raises_the_generation() {
    let new = patched(&Cluster::default(), json!({"tier": {"name": "gold"}}));
    let mut verdict = Verdict::default();
    validate(&new, None, &mut verdict);
    assert!(verdict.errors.is_empty());
    assert_eq!([&Cluster::default(), &new].map(|old| ClusterKind::spec_changed(&new, old)), [Some(true), None]);
}

#[test]
fn annotation_cannot_stand_in_for_a_field_of_the_spec() {
    let mut cluster = Cluster::default();
    cluster.set_annotation(&format!("{PREFIX}held"), Some("true".into()));
    let mut verdict = Verdict::default();
    validate(&cluster, None, &mut verdict);
    assert_eq!((verdict.errors.len(), cluster.fields()), (1, Cluster::default().fields()));
}

#[test]
fn every_field_of_the_spec_has_a_description() {
    let descriptions = include_str!("../../../../../schema/data/fleet-descriptions.txt");
    let schema = crate::fleet::cluster::schema();
    let Schema::Struct(spec) = &schema.field("spec").unwrap().schema else { panic!("the spec is a struct") };
    for field in &spec.fields {
        assert!(descriptions.contains(&format!("\nCluster.spec.{} ", field.name)), "{}", field.name);
    }
}
