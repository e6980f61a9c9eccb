//! How much of a device's capacity a request consumes (KEP-5075).

use std::collections::BTreeMap;

use k8s_openapi::api::resource::v1::{self as api, CapacityRequestPolicyRange, DeviceCapacity};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity as ApiQuantity;
use wheelhouse_kinds::validation::items;
use wheelhouse_schema::quantity::Quantity;

/// The API server stores only quantities that parse.
pub(super) fn amount(quantity: &ApiQuantity) -> Quantity {
    Quantity::parse(&quantity.0).unwrap_or_default()
}

/// What a request consumes of each capacity of the device, in the device's order. `None` if even the unused device cannot serve it.
pub(super) fn consumption(requested: &BTreeMap<String, Quantity>, device: &api::Device) -> Option<Vec<Quantity>> {
    let capacities = device.capacity.as_ref();
    if !requested.keys().all(|name| capacities.is_some_and(|capacities| capacities.contains_key(name))) {
        return None;
    }
    let of_one = |(name, capacity): (&String, &DeviceCapacity)| {
        rounded(requested.get(name), capacity).filter(|consumed| consumed.sign() >= 0 && *consumed <= amount(&capacity.value))
    };
    capacities.into_iter().flatten().map(of_one).collect()
}

/// The request, rounded up to what the capacity's policy allows. Without a request it is the policy's default, or else everything.
fn rounded(requested: Option<&Quantity>, capacity: &DeviceCapacity) -> Option<Quantity> {
    let policy = capacity.request_policy.as_ref();
    let Some(requested) = requested else {
        return Some(amount(policy.and_then(|policy| policy.default.as_ref()).unwrap_or(&capacity.value)));
    };
    match policy.map(|policy| (&policy.valid_range, items(&policy.valid_values))) {
        Some((Some(range), _)) => rounded_into(range, requested),
        Some((None, values @ [_, ..])) => values.iter().map(amount).filter(|value| value >= requested).min(),
        _ => Some(requested.clone()),
    }
}

fn rounded_into(range: &CapacityRequestPolicyRange, requested: &Quantity) -> Option<Quantity> {
    let least = amount(&range.min);
    let step = range.step.as_ref().map(|step| amount(step).value()).filter(|step| *step > 0);
    let value = match step {
        _ if *requested <= least => least,
        Some(step) => {
            let steps = requested.value().checked_sub(least.value())?.checked_add(step - 1)? / step;
            Quantity::new(steps.checked_mul(step)?.checked_add(least.value())?, requested.format())
        }
        None => requested.clone(),
    };
    range.max.as_ref().is_none_or(|most| value <= amount(most)).then_some(value)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn consumed(policy: &Value, requested: Option<&str>) -> Option<String> {
        let device = serde_json::from_value(json!({"name": "d", "capacity": {"memory": {"value": "8Gi", "requestPolicy": policy}}})).unwrap();
        let requested = requested.map(|text| ("memory".to_owned(), Quantity::parse(text).unwrap())).into_iter().collect();
        consumption(&requested, &device).map(|amounts| amounts[0].to_string())
    }

    #[test]
    fn requests_are_rounded_up_to_the_policy() {
        let range = json!({"default": "3Gi", "validRange": {"min": "1Gi", "step": "2Gi", "max": "5Gi"}});
        let values = json!({"default": "1Gi", "validValues": ["1Gi", "4Gi"]});
        let cases = [
            (&Value::Null, None, Some("8Gi")),
            (&Value::Null, Some("1500Mi"), Some("1500Mi")),
            (&Value::Null, Some("9Gi"), None),
            (&Value::Null, Some("-1Gi"), None),
            (&range, None, Some("3Gi")),
            (&range, Some("1Mi"), Some("1Gi")),
            (&range, Some("4Gi"), Some("5Gi")),
            (&range, Some("6Gi"), None),
            (&range, Some("100E"), None),
            (&values, Some("2Gi"), Some("4Gi")),
            (&values, Some("5Gi"), None),
        ];
        for (policy, requested, expected) in cases {
            assert_eq!(consumed(policy, requested).as_deref(), expected, "{requested:?} under {policy}");
        }
    }
}
