//! DeviceTaintRules, indexed by their selectors, so that a device costs eight lookups however many rules there are.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use k8s_openapi::api::resource::v1::DeviceTaint;
use wheelhouse_kinds::resource::devicetaintrule::DeviceTaintRule;
use wheelhouse_kinds::validation::text;

use super::Failure;
use super::inventory::{Device, device_id};
use super::meter::{LOOKUP, Meter};

#[derive(Default)]
pub struct TaintRules {
    /// Each rule's selector: a device id in which the parts that are not set are empty.
    selectors: HashMap<String, String>,
    /// By selector, then by the rule's name.
    taints: HashMap<String, BTreeMap<String, DeviceTaint>>,
}

impl TaintRules {
    /// Returns whether a taint has gone or changed, which may free a device.
    pub fn set(&mut self, name: &str, rule: Option<Arc<DeviceTaintRule>>) -> bool {
        let old = self.remove(name);
        let new = rule.and_then(|rule| {
            let selector = rule.spec.device_selector.as_ref()?;
            Some((device_id(text(&selector.driver), text(&selector.pool), text(&selector.device)), rule.spec.taint.clone()))
        });
        let may_free = old.is_some() && old != new;
        if let Some((selector, taint)) = new {
            self.selectors.insert(name.to_owned(), selector.clone());
            self.taints.entry(selector).or_default().insert(name.to_owned(), taint);
        }
        may_free
    }

    fn remove(&mut self, name: &str) -> Option<(String, DeviceTaint)> {
        let selector = self.selectors.remove(name)?;
        let taints = self.taints.get_mut(&selector)?;
        let taint = taints.remove(name)?;
        if taints.is_empty() {
            self.taints.remove(&selector);
        }
        Some((selector, taint))
    }

    /// The taints that rules put on the device.
    pub(super) fn of(&self, device: &Device, meter: &mut Meter) -> Result<Vec<&DeviceTaint>, Failure> {
        let mut found = Vec::new();
        if self.taints.is_empty() {
            return Ok(found);
        }
        for driver in ["", device.driver()] {
            for pool in ["", device.slice.spec.pool.name.as_str()] {
                for name in ["", device.spec().name.as_str()] {
                    let taints = self.taints.get(&device_id(driver, pool, name));
                    meter.charge(LOOKUP + taints.map_or(0, BTreeMap::len))?;
                    found.extend(taints.into_iter().flat_map(BTreeMap::values));
                }
            }
        }
        Ok(found)
    }
}
