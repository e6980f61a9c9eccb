use super::*;

const HOUR: Duration = Duration::from_secs(3600);

fn at(minutes: i64) -> Timestamp {
    Timestamp::from_secs(1_800_000_000 + 60 * minutes)
}

fn id(number: i64) -> CopyId {
    CopyId::new(wheelhouse_base::ClusterId::system(), "pvc-u", 7, number)
}

fn copy(number: i64) -> VolumeCopy {
    VolumeCopy::new(id(number), &protocol::Done { age_seconds: 60, ..Default::default() }, at(number))
}

fn claim(annotations: &Value) -> Value {
    json!({"metadata": {"namespace": "db", "name": "data", "uid": "u", "annotations": annotations}, "spec": {"volumeName": "pvc-u"}})
}

fn volume(copies: &Copies) -> Value {
    let annotations = json!({NODE_ANNOTATION: "a", STATE_ANNOTATION: json!(copies).to_string()});
    json!({"metadata": {"name": "pvc-u", "annotations": annotations}, "spec": {"claimRef": {"uid": "u"}}})
}

#[test]
fn next_copy_follows_the_interval_and_only_the_first_failure_is_retried_sooner() {
    let mut copies = Copies::default();
    let first_due = |copies: &Copies, from: i64| (from..200).find(|minute| copies.is_due(HOUR, at(*minute)));
    assert_eq!(first_due(&copies, 0), Some(0));
    copies.order(at(0));
    assert_eq!(first_due(&copies, 0), None);
    assert!(copies.end(1, Ok(copy(2)), at(2)));
    assert_eq!((first_due(&copies, 2), copies.last.as_ref().map(|copy| timestamp(&copy.time))), (Some(60), Some(at(1))));
    for (order, minute, next) in [(2, 60, 65), (3, 65, 125)] {
        copies.order(at(minute));
        assert!(copies.end(order, Err("full".into()), at(minute)));
        assert_eq!((first_due(&copies, minute), &copies.last), (Some(next), &Some(copy(2))));
    }
}

#[test]
fn order_by_a_clock_that_was_a_year_ahead_delays_nothing() {
    let mut copies = Copies::default();
    copies.order(at(525_600));
    copies.end(1, Ok(copy(0)), at(0));
    assert!(copies.is_due(HOUR, at(1)));
}

#[test]
fn copy_under_way_does_not_answer_a_later_order_and_no_order_ends_twice() {
    let mut copies = Copies::default();
    copies.order(at(0));
    copies.order(at(1));
    assert!(!copies.end(3, Ok(copy(2)), at(2)) && copies.end(1, Ok(copy(2)), at(2)) && copies.is_open());
    assert!(!copies.end(1, Err("late".into()), at(3)) && copies.end(2, Ok(copy(4)), at(4)) && !copies.is_open());
    assert_eq!((copies.last, copies.failure), (Some(copy(4)), None));
}

#[test]
fn problem_names_its_cause() {
    let (ready, silent) = (json!({}), json!({"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}));
    let problem = |copies: &Copies, annotations: Value, node: Option<&Value>, minute| {
        Volume::of(&volume(copies), &claim(&annotations)).unwrap().problem(node, HOUR, at(minute)).unwrap_or_default()
    };
    let mut copies = Copies::default();
    copies.order(at(0));
    assert_eq!(problem(&copies, json!({}), Some(&ready), 60), "");
    assert_eq!(problem(&copies, json!({}), None, 0), "its node a does not exist");
    assert_eq!(problem(&copies, json!({}), Some(&silent), 0), "its node a has stopped reporting");
    assert!(problem(&copies, json!({}), Some(&ready), 61).contains("has not begun"));
    assert!(problem(&Copies { attempts: 1, ..copies.clone() }, json!({}), Some(&ready), 61).contains("still running"));
    assert!(problem(&copies, json!({MODE_ANNOTATION: "of"}), Some(&ready), 0).ends_with("must be off or live"));
    copies.end(1, Err("restic is missing".into()), at(1));
    assert_eq!(problem(&copies, json!({}), Some(&ready), 1), "its last copy failed: restic is missing");
    assert_eq!(problem(&copies, json!({MODE_ANNOTATION: " Off"}), None, 1), "");
}

#[test]
fn claim_has_the_copy_of_its_own_volume_or_else_the_one_that_filled_it() {
    let copied = volume(&Copies { last: Some(copy(2)), ..Copies::default() });
    let mut claim = claim(&json!({}));
    assert_eq!((last_of(&claim, Some(&copied)), last_of(&claim, None)), (Some(id(2)), None));
    id(1).fill(&mut claim);
    assert_eq!((last_of(&claim, Some(&copied)), last_of(&claim, Some(&volume(&Copies::default())))), (Some(id(2)), Some(id(1))));
    claim["metadata"]["uid"] = "later".into();
    assert_eq!(last_of(&claim, Some(&copied)), Some(id(1)));
}

#[test]
fn name_of_a_copy_cannot_leave_its_folder() {
    assert_eq!("system.pvc-u.7.2".parse(), Ok(id(2)));
    for text in ["", "system.pvc-u.7", "system.pvc-u/x.7.2", "a/b.pvc-u.7.2", "system.volume.7.2", "system.pvc-u.x.2", "system.pvc-u.7.2.3"] {
        assert!(text.parse::<CopyId>().is_err(), "{text}");
    }
}
