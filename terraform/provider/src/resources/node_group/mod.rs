//! `wheelhouse_node_group`: machines that the service makes and keeps for a cluster.
//!
//! Everything but the names and who makes the machines changes in place; what a machine is made from is rolled out by the service, a few machines at a
//! time. An apply waits until all machines are there and as wanted, unless it is told not to; what holds the group back is in the error.

mod life;
mod schema;
mod state;

use async_trait::async_trait;
use wheelhouse_tenant_types::NodeGroupState;

use crate::framework::{Change, Context, Diagnostic, Failure, Resource, Schema, Value};
use crate::service::list;

pub use state::NodeGroup;

pub struct NodeGroupResource;

#[async_trait]
impl Resource for NodeGroupResource {
    const NAME: &'static str = "node_group";
    const IDENTITY: &'static [&'static str] = &["cluster", "name"];
    type State = NodeGroup;

    fn schema() -> Schema {
        schema::schema()
    }

    fn validate(config: &Value) -> Vec<Diagnostic> {
        schema::validate(config)
    }

    /// Sizes that nobody configured follow from those that somebody did.
    fn plan(change: &mut Change) {
        if change.is_deletion() {
            return;
        }
        plan_autoscaling(change);
        if change.is_creation() {
            return;
        }
        let autoscales = [&change.prior, &change.planned].iter().any(|state| *state.get("autoscaling") == Value::Bool(true));
        if autoscales && change.config.get("desired").is_null() {
            // The autoscaler may change the size during the apply.
            if change.planned != change.prior {
                change.forget(&["desired"]);
            }
            return;
        }
        let silent = |name: &str| change.config.get(name).is_null();
        let (desired, max) = (silent("desired"), silent("max"));
        if desired && (change.changes("min") || change.changes("max")) {
            change.forget(&["desired"]);
        }
        if max && (change.changes("min") || change.changes("desired")) {
            change.forget(&["max"]);
        }
    }

    async fn review(cx: &Context, change: &Change) -> Vec<Diagnostic> {
        super::claims::of_group(cx, change).await
    }

    async fn create(cx: &Context, wanted: NodeGroup) -> Result<NodeGroup, Failure<NodeGroup>> {
        life::create(cx, wanted).await
    }

    async fn read(cx: &Context, state: NodeGroup) -> Result<Option<NodeGroup>, Failure<NodeGroup>> {
        life::read(cx, state).await
    }

    async fn update(cx: &Context, prior: NodeGroup, wanted: NodeGroup) -> Result<NodeGroup, Failure<NodeGroup>> {
        life::update(cx, prior, wanted).await
    }

    async fn delete(cx: &Context, state: NodeGroup) -> Result<(), Failure<NodeGroup>> {
        life::delete(cx, state).await
    }

    async fn list(cx: &Context, parents: &Value) -> Result<Vec<NodeGroup>, Vec<Diagnostic>> {
        let blank = NodeGroup { cluster: parents.get("cluster").text().unwrap_or_default().to_owned(), ..NodeGroup::default() };
        let groups = list(cx, "node groups", || cx.api.node_groups(&blank.cluster)).await?;
        let groups = groups.into_iter().filter(|group| group.state != NodeGroupState::Deleting);
        Ok(groups.map(|group| NodeGroup { name: group.name.clone(), ..blank.clone() }.seen(group)).collect())
    }
}

/// Unless it is configured, autoscaling starts with a range that has no size, and ends when a size is configured.
fn plan_autoscaling(change: &mut Change) {
    // A state of an older provider lacks these attributes until it is refreshed.
    for name in ["autoscaling", "scale_down_delay_seconds"] {
        if change.planned != change.prior && change.planned.get(name).is_null() && !change.is_creation() {
            change.forget(&[name]);
        }
    }
    if !change.config.get("autoscaling").is_null() {
        return;
    }
    let [min, desired, max] = ["min", "desired", "max"].map(|name| change.config.get(name));
    let planned = if change.is_creation() {
        let is_range = !min.is_null() && !max.is_null() && desired.is_null();
        if [min, desired, max].iter().any(|size| size.is_unknown()) { Value::Unknown } else { is_range.into() }
    } else if *change.prior.get("autoscaling") == Value::Bool(true) && !desired.is_null() {
        if desired.is_unknown() { Value::Unknown } else { false.into() }
    } else {
        return;
    };
    change.planned.set("autoscaling", planned);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn change(config: Value, prior: Value, planned: Value) -> Value {
        let mut change = Change { prior, config, planned, replace: Vec::new() };
        NodeGroupResource::plan(&mut change);
        change.planned
    }

    fn sizes(min: impl Into<Value>, desired: impl Into<Value>, max: impl Into<Value>) -> Value {
        let mut sizes = Value::map([("min", min.into()), ("desired", desired.into()), ("max", max.into())]);
        sizes.set("scale_down_delay_seconds", 600.into());
        autoscaling(false, sizes)
    }

    fn autoscaling(enabled: impl Into<Value>, mut sizes: Value) -> Value {
        sizes.set("autoscaling", enabled.into());
        sizes
    }

    #[test]
    fn only_a_new_range_without_a_size_turns_autoscaling_on() {
        let range = autoscaling(Value::Null, sizes(1, Value::Null, 5));
        assert_eq!(*change(range.clone(), Value::Null, range.clone()).get("autoscaling"), Value::Bool(true));
        assert_eq!(change(range, sizes(1, 1, 5), sizes(1, 1, 5)), sizes(1, 1, 5), "an existing group keeps its fixed size");
        let fixed = autoscaling(Value::Null, sizes(1, 2, 5));
        assert_eq!(*change(fixed.clone(), Value::Null, fixed).get("autoscaling"), Value::Bool(false));
    }

    #[test]
    fn an_autoscaled_size_is_not_a_difference_until_a_size_is_configured() {
        let grown = autoscaling(true, sizes(1, 4, 5));
        assert_eq!(change(autoscaling(Value::Null, sizes(1, Value::Null, 5)), grown.clone(), grown.clone()), grown);
        let wider = change(autoscaling(Value::Null, sizes(1, Value::Null, 9)), grown.clone(), autoscaling(true, sizes(1, 4, 9)));
        assert_eq!(wider, autoscaling(true, sizes(1, Value::Unknown, 9)));
        assert_eq!(change(autoscaling(Value::Null, sizes(1, 4, 5)), grown.clone(), grown), sizes(1, 4, 5));
    }

    #[test]
    fn sizes_that_nobody_configured_follow_the_others() {
        let silent = sizes(3, Value::Null, Value::Null);
        assert_eq!(change(silent, sizes(2, 2, 2), sizes(3, 2, 2)), sizes(3, Value::Unknown, Value::Unknown));
        let said = sizes(1, 4, Value::Null);
        assert_eq!(change(said, sizes(1, 2, 2), sizes(1, 4, 2)), sizes(1, 4, Value::Unknown));
        let all = sizes(1, 2, 5);
        assert_eq!(change(all.clone(), sizes(1, 2, 3), all.clone()), all);
    }
}
