//! The rules for destinations, and their sealed secrets.

use super::*;
use crate::fleet::schema::assert_known;

fn entry(name: &str) -> Destination {
    let webhook = Some(Webhook { url: "https://siem.example".into(), ..Webhook::default() });
    Destination { name: name.into(), id: name.into(), send: vec![Topic::Audit], account: true, webhook, ..Destination::default() }
}

fn removed(entry: Destination) -> Destination {
    Destination { removed: Some(Timestamp::from_secs(1)), ..entry }
}

fn refused(new: &[Destination], old: &[Destination]) -> Vec<String> {
    let new = Destinations { spec: DestinationsSpec { destinations: new.to_vec() }, ..Destinations::empty("t") };
    let verdict = validate::destinations(&new, &DestinationsSpec { destinations: old.to_vec() });
    verdict.errors.into_iter().map(|error| error.field).collect()
}

#[test]
fn schema_keeps_every_field() {
    let full = Destination {
        clusters: vec!["*".into()],
        webhook: Some(Webhook { ca: "x".into(), ..Webhook::default() }),
        s3: Some(S3 { endpoint: "x".into(), ..S3::default() }),
        otlp: Some(Otlp { ca: "x".into(), ..Otlp::default() }),
        header_names: vec!["x".into()],
        ..removed(entry("a"))
    };
    assert_known(&schema(), &json!({"spec": {"destinations": [full]}}));
}

#[test]
fn destination_needs_a_name_a_topic_a_source_and_one_target() {
    let fields = |entry: Destination| entry.validate().into_iter().map(|error| error.field).collect::<Vec<_>>();
    assert!(fields(entry("a")).is_empty());
    assert_eq!(fields(Destination::default()), ["name", "send", "clusters", "webhook"]);
    assert_eq!(fields(Destination { clusters: vec!["A".into()], otlp: Some(Otlp::default()), ..entry("a") }), ["clusters[0]", "otlp"]);
    assert_eq!(fields(Destination { sealed_secrets: "x".repeat(MAX_ENTRY_BYTES), ..entry("a") }), ["webhook"]);
}

#[test]
fn removed_entries_free_their_name_and_place_and_a_broken_one_can_be_removed() {
    let mut all: Vec<Destination> = (0..=MAX_DESTINATIONS).map(|index| entry(&format!("d{index}"))).collect();
    assert_eq!(refused(&all, &[]), ["spec.destinations"]);
    all[0] = removed(Destination { name: "d1".into(), ..all[0].clone() });
    assert!(refused(&all, &[]).is_empty());
    assert_eq!(refused(&[entry("a"), entry("a")], &[]), ["spec.destinations[1].id", "spec.destinations[1].name"]);
    assert!(refused(&[removed(entry("Broken"))], &[entry("Broken")]).is_empty());
}

#[test]
fn secrets_open_only_for_their_account_and_id_and_are_never_printed() {
    let (key, mut sealed) = (SealingKey::generate().unwrap(), entry("a"));
    let secrets = Secrets { secret: "whsec_x".into(), ..Secrets::default() };
    sealed.seal(&secrets, "tenant-t", &key).unwrap();
    assert_eq!(sealed.open("tenant-t", &key).unwrap(), secrets);
    assert!(sealed.open("tenant-u", &key).is_err());
    assert!(Destination { id: "b".into(), ..sealed }.open("tenant-t", &key).is_err());
    assert!(!format!("{secrets:?}").contains("whsec_x"));
}
