use serde_json::Value;
use wheelhouse_schema::Minor;

use super::*;
use crate::reconciler::testing::{NOW, World};

/// A cluster with the definition of `things.example.com`, whose storage version has changed from v1 to v2.
struct Bench {
    world: World,
    definition: Value,
    memory: Memory,
    now: Timestamp,
}

impl Bench {
    fn new(migrations: &[&str]) -> Self {
        let definition = json!({
            "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
            "metadata": {"name": "things.example.com", "uid": "definition", "generation": 2},
            "spec": {"group": "example.com", "versions": [{"name": "v1"}, {"name": "v2", "storage": true}]},
            "status": {"storedVersions": ["v1", "v2"]},
        });
        let mut world = World::of(Minor::NEWEST);
        world.put(definition.clone());
        for name in migrations {
            world.put(json!({
                "apiVersion": "storagemigration.k8s.io/v1", "kind": "StorageVersionMigration",
                "metadata": {"name": name, "uid": name, "creationTimestamp": api_time(NOW)},
                "spec": {"resource": {"group": "example.com", "resource": "things"}},
            }));
        }
        Self { world, definition, memory: Memory::default(), now: NOW }
    }

    /// Reconciles once, and carries out the operations.
    fn step(&mut self, name: &str, outcome: Option<Result<Page, String>>) -> Plan {
        let outcome = outcome.map(|outcome| ((EffectKind::RewriteObjects, name.to_owned()), outcome.map(|page| json!(page))));
        let effects = BTreeMap::from_iter(outcome);
        let cx = Context { now: self.now, failure: None, effects: &effects };
        let plan = MigrationController.reconcile(&Key::cluster(name), self.world.view(), &cx, &mut self.memory);
        for operation in plan.operations.clone() {
            match operation {
                Operation::Update { object, .. } => self.world.put(object),
                Operation::Patch { patch, .. } => {
                    wheelhouse_meta::patch::merge_value(&mut self.definition["status"], patch["status"].clone());
                    self.world.put(self.definition.clone());
                }
                other => panic!("{other:?}"),
            }
        }
        plan
    }

    /// Waits for the next page, and gives it this outcome. Returns the continue token that it was asked with.
    fn page(&mut self, name: &str, outcome: Result<Page, String>) -> Value {
        self.now = self.step(name, None).requeue_at.expect("a pause comes before each page");
        let token = self.step(name, None).effects[0].input["continue"].clone();
        self.step(name, Some(outcome));
        token
    }

    fn holding(&self, name: &str) -> Vec<&'static str> {
        let migration = self.world.view().get::<StorageVersionMigration>("", name).unwrap();
        [RUNNING, SUCCEEDED, FAILED].into_iter().filter(|kind| migration.is(kind)).collect()
    }
}

#[test]
fn a_failed_page_is_repeated_and_a_new_leader_begins_again() {
    let mut bench = Bench::new(&["m"]);
    bench.step("m", None);
    assert_eq!(bench.definition["status"]["conditions"][0]["status"], "True");
    assert_eq!(bench.page("m", Ok(Page::More("second".into()))), "");
    assert_eq!(bench.page("m", Err("the conversion webhook is down".into())), "second");
    assert_eq!(bench.page("m", Ok(Page::More("third".into()))), "second");
    assert_eq!(bench.holding("m"), [RUNNING]);

    bench.memory = Memory::default();
    assert_eq!(bench.page("m", Ok(Page::Last)), "");
    assert_eq!(bench.holding("m"), [SUCCEEDED]);
    assert_eq!(bench.definition["status"]["storedVersions"], json!(["v2"]));
    assert!(bench.step("m", None).is_empty());
}

#[test]
fn stored_versions_stay_after_a_failure_or_a_change_of_the_definition() {
    for (last, generation, outcome) in [(Page::Refused("denied".into()), 2, FAILED), (Page::Last, 3, SUCCEEDED)] {
        let mut bench = Bench::new(&["m"]);
        bench.step("m", None);
        bench.definition["metadata"]["generation"] = json!(generation);
        bench.world.put(bench.definition.clone());
        bench.page("m", Ok(last));
        assert_eq!(bench.holding("m"), [outcome]);
        assert_eq!(bench.definition["status"]["conditions"][0]["status"], "False");
        assert_eq!(bench.definition["status"]["storedVersions"], json!(["v1", "v2"]));
    }
}

#[test]
fn migrations_of_one_resource_run_one_after_the_other() {
    let mut bench = Bench::new(&["a", "b"]);
    assert!(bench.step("b", None).is_empty());
    bench.step("a", None);
    assert!(bench.step("b", None).is_empty());
    bench.page("a", Ok(Page::Last));
    bench.step("b", None);
    assert_eq!([bench.holding("a"), bench.holding("b")], [[SUCCEEDED], [RUNNING]]);
}

#[test]
fn an_unknown_resource_fails_only_after_a_minute() {
    let mut bench = Bench::new(&["m"]);
    bench.step("m", None);
    for _ in 0..12 {
        bench.page("m", Ok(Page::Unknown));
        assert_eq!(bench.holding("m"), [RUNNING]);
    }
    bench.page("m", Ok(Page::Unknown));
    assert_eq!(bench.holding("m"), [FAILED]);
}
