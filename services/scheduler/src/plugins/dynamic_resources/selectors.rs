//! CEL selectors of classes and requests, with a bounded cache of programs and of their results per device.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, LazyLock};

use k8s_openapi::api::resource::v1::DeviceAttribute;
use wheelhouse_cel::{Bindings, Budget, EvalError, Key, Program, Value};

use super::Failure;
use super::capacity::amount;
use super::inventory::Device;
use super::meter::{LOOKUP, Meter};

/// The programs are dropped when their sources add up to this many bytes: thousands of usual selectors.
const MAX_SOURCE_BYTES: usize = 256 << 10;
/// What a program counts as on top of its source.
const PROGRAM_BYTES: usize = 64;
/// The results are dropped at this many, which take about 3 MiB.
const MAX_RESULTS: usize = 100_000;

/// Steps for compiling one byte, for starting one evaluation, and for passing it one attribute or capacity.
const COMPILE_STEPS: usize = 40;
const EVALUATION_STEPS: usize = 200;
const ATTRIBUTE_STEPS: usize = 40;

/// Domains that a selector may use although the device has nothing in them.
const MAX_ABSENT_DOMAINS: usize = 32;
/// Bytes of an error that appear in the pod's condition.
const MAX_ERROR_BYTES: usize = 256;

/// The CEL crate constructs versions only in expressions.
static SEMVER: LazyLock<Program> = LazyLock::new(|| Program::compile("semver(text)").expect("the expression is valid"));

#[derive(Default)]
pub(super) struct SelectorCache {
    programs: HashMap<String, Selector>,
    source_bytes: usize,
    /// By the serials of selector and device.
    results: HashMap<(u64, u64), bool>,
    next_serial: u64,
}

#[derive(Clone)]
pub(super) struct Selector {
    serial: u64,
    program: Program,
}

impl SelectorCache {
    /// `origin` names the selector in an error.
    pub(super) fn compile(&mut self, source: &str, origin: &str, meter: &mut Meter) -> Result<Selector, Failure> {
        meter.charge_attempt(LOOKUP + source.len() / 8)?;
        if let Some(selector) = self.programs.get(source) {
            return Ok(selector.clone());
        }
        meter.charge_attempt(source.len() * COMPILE_STEPS)?;
        let program = Program::compile(source).map_err(|error| refused(origin, "compile", &error.to_string()))?;
        if self.source_bytes > MAX_SOURCE_BYTES {
            self.programs.clear();
            self.source_bytes = 0;
        }
        self.source_bytes += PROGRAM_BYTES + source.len();
        self.next_serial += 1;
        let selector = Selector { serial: self.next_serial, program };
        self.programs.insert(source.to_owned(), selector.clone());
        Ok(selector)
    }

    pub(super) fn matches(&mut self, selector: &Selector, origin: &str, device: &Device, meter: &mut Meter) -> Result<bool, Failure> {
        meter.charge(LOOKUP)?;
        let key = (selector.serial, device.serial);
        if let Some(result) = self.results.get(&key) {
            return Ok(*result);
        }
        let result = evaluate(&selector.program, origin, device, meter)?;
        if self.results.len() >= MAX_RESULTS {
            self.results.clear();
        }
        self.results.insert(key, result);
        Ok(result)
    }
}

/// In Kubernetes, a domain that the device does not have is an empty map. Our CEL has no maps with defaults, so a missing key is added as an empty
/// domain and the expression runs again. If the key is missing again, it was an attribute.
fn evaluate(program: &Program, origin: &str, device: &Device, meter: &mut Meter) -> Result<bool, Failure> {
    let spec = device.spec();
    let fields = spec.attributes.as_ref().map_or(0, BTreeMap::len) + spec.capacity.as_ref().map_or(0, BTreeMap::len);
    let mut absent = BTreeSet::new();
    loop {
        meter.charge_attempt(EVALUATION_STEPS + (fields + absent.len()) * ATTRIBUTE_STEPS)?;
        let bindings = Bindings::default().with("device", variable(device, &absent));
        match program.run(&bindings, &mut meter.selectors) {
            Ok(value) => return value.as_bool().ok_or_else(|| refused(origin, "runtime", "the result is not a bool")),
            Err(EvalError::NoSuchKey(key)) if absent.len() < MAX_ABSENT_DOMAINS && !absent.contains(&key) => absent.insert(key),
            Err(EvalError::Budget) => return Err(Failure::CostLimit),
            Err(error) => return Err(refused(origin, "runtime", &error.to_string())),
        };
    }
}

fn refused(origin: &str, phase: &str, error: &str) -> Failure {
    Failure::Refused(format!("{origin}: CEL {phase} error: {}", &error[..error.floor_char_boundary(MAX_ERROR_BYTES)]))
}

/// The variable `device`.
fn variable(device: &Device, absent: &BTreeSet<String>) -> Value<'static> {
    let spec = device.spec();
    let attributes = spec.attributes.iter().flatten().filter_map(|(name, value)| Some((name.as_str(), attribute(value)?)));
    let capacity = spec.capacity.iter().flatten().map(|(name, capacity)| (name.as_str(), Value::Quantity(Arc::new(amount(&capacity.value)))));
    let fields = [
        ("driver", Value::text(device.driver())),
        ("allowMultipleAllocations", Value::Bool(device.is_shareable())),
        ("attributes", by_domain(attributes, device.driver(), absent)),
        ("capacity", by_domain(capacity, device.driver(), absent)),
    ];
    map(fields.into_iter())
}

/// Splits qualified names into domain and name. A name without a domain is the driver's.
fn by_domain<'a>(values: impl Iterator<Item = (&'a str, Value<'static>)>, driver: &'a str, absent: &'a BTreeSet<String>) -> Value<'static> {
    let mut domains: BTreeMap<&str, Vec<(&str, Value<'static>)>> = absent.iter().map(|domain| (domain.as_str(), Vec::new())).collect();
    for (name, value) in values {
        let (domain, name) = name.split_once('/').unwrap_or((driver, name));
        domains.entry(domain).or_default().push((name, value));
    }
    map(domains.into_iter().map(|(domain, values)| (domain, map(values.into_iter()))))
}

fn map<'a>(entries: impl Iterator<Item = (&'a str, Value<'static>)>) -> Value<'static> {
    Value::Map(Arc::new(entries.map(|(name, value)| (Key::String(name.into()), value)).collect()))
}

fn attribute(attribute: &DeviceAttribute) -> Option<Value<'static>> {
    let version = || {
        let bindings = Bindings::default().with("text", Value::text(attribute.version.as_deref()?));
        SEMVER.run(&bindings, &mut Budget::new(Budget::EXPRESSION)).ok()
    };
    attribute.int.map(Value::Int).or(attribute.bool.map(Value::Bool)).or_else(|| attribute.string.as_deref().map(Value::text)).or_else(version)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cache_of_programs_is_bounded() {
        let mut cache = SelectorCache::default();
        let padding = "x".repeat(10_000);
        for at in 0..100 {
            cache.compile(&format!("device.driver == '{padding}{at}'"), "test", &mut Meter::default()).unwrap();
            assert!(cache.programs.keys().map(String::len).sum::<usize>() <= MAX_SOURCE_BYTES + 2 * padding.len());
        }
    }
}
