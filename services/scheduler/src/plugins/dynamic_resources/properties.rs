//! Seeded random pools and claims. The allocator must agree with a brute-force search on whether a claim fits, and all its allocations together
//! must be valid.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use wheelhouse_controllers::resource_claim::references;

use super::tests::{Cluster, DRIVER, cel, request};

const SEEDS: u64 = 300;
const CLAIMS_PER_SEED: usize = 5;
/// The capacity of a shareable device, and the total of the pool's counter.
const CAPACITY: usize = 4;
const COUNTER: usize = 6;

struct Random(u64);

impl Random {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % bound
    }
}

struct Device {
    numa: usize,
    size: usize,
    is_shareable: bool,
    counter: usize,
}

#[derive(Clone, Copy)]
struct Alternative {
    count: usize,
    least_size: usize,
    capacity: usize,
}

struct Claim {
    requests: Vec<Vec<Alternative>>,
    /// On the attribute `numa`, for all requests.
    constraint: Option<&'static str>,
}

/// A device, and the capacity that it gives to a request.
type Use = (usize, usize);

fn is_valid(devices: &[Device], earlier: &[Use], new: &[Use], constraint: Option<&str>) -> bool {
    let of_device = |at: usize| earlier.iter().chain(new).filter(move |(device, _)| *device == at);
    let is_within_limits = |(at, device): (usize, &Device)| match device.is_shareable {
        true => of_device(at).map(|(_, capacity)| capacity).sum::<usize>() <= CAPACITY,
        false => of_device(at).count() <= 1,
    };
    let counter: usize = (0..devices.len()).filter(|at| of_device(*at).count() > 0).map(|at| devices[at].counter).sum();
    let numa: BTreeSet<usize> = new.iter().map(|(device, _)| devices[*device].numa).collect();
    let meets_constraint = match constraint {
        Some("matchAttribute") => numa.len() <= 1,
        Some(_) => numa.len() == new.len(),
        None => true,
    };
    devices.iter().enumerate().all(is_within_limits) && counter <= COUNTER && meets_constraint
}

/// Tries every subset of the devices for every alternative of every request.
fn can_be_served(devices: &[Device], earlier: &[Use], new: &[Use], claim: &Claim, at: usize) -> bool {
    if !is_valid(devices, earlier, new, claim.constraint) {
        return false;
    }
    let Some(alternatives) = claim.requests.get(at) else { return true };
    alternatives.iter().any(|alternative| {
        (0u32..1 << devices.len()).filter(|subset| subset.count_ones() as usize == alternative.count).any(|subset| {
            let chosen: Vec<Use> = (0..devices.len()).filter(|at| (subset >> at) & 1 == 1).map(|at| (at, alternative.capacity)).collect();
            chosen.iter().all(|(at, _)| devices[*at].size >= alternative.least_size)
                && can_be_served(devices, earlier, &[new, &chosen].concat(), claim, at + 1)
        })
    })
}

fn publish(devices: &[Device]) -> Cluster {
    let counters = |amount: usize| json!({"n": {"value": amount.to_string()}});
    let describe = |(at, device): (usize, &Device)| {
        json!({
            "name": at.to_string(),
            "attributes": {"numa": {"int": device.numa}, "size": {"int": device.size}},
            "capacity": {"c": {"value": CAPACITY.to_string()}},
            "allowMultipleAllocations": device.is_shareable,
            "consumesCounters": [{"counterSet": "set", "counters": counters(device.counter)}],
        })
    };
    let pool = json!({"name": "p", "generation": 1, "resourceSliceCount": 2});
    let mut cluster = Cluster::new();
    cluster.slice("counters", json!({"pool": pool, "sharedCounters": [{"name": "set", "counters": counters(COUNTER)}]}));
    cluster.slice("devices", json!({"pool": pool, "devices": devices.iter().enumerate().map(describe).collect::<Vec<_>>()}));
    cluster
}

/// Requests and alternatives are named by their indices.
fn spec(claim: &Claim) -> Value {
    let alternative = |(at, alternative): (usize, &Alternative)| {
        let selector = cel(&format!("device.attributes['{DRIVER}'].size >= {}", alternative.least_size));
        let capacity = json!({"requests": {"c": alternative.capacity.to_string()}});
        json!({"name": at.to_string(), "deviceClassName": "gpu", "count": alternative.count, "selectors": [selector], "capacity": capacity})
    };
    let requests = claim.requests.iter().enumerate().map(|(at, alternatives)| match &alternatives[..] {
        [only] => request(&at.to_string(), alternative((0, only))),
        several => json!({"name": at.to_string(), "firstAvailable": several.iter().enumerate().map(alternative).collect::<Vec<_>>()}),
    });
    let constraints = claim.constraint.map(|kind| json!([{kind: format!("{DRIVER}/numa")}]));
    json!({"requests": requests.collect::<Vec<_>>(), "constraints": constraints})
}

fn random_claim(random: &mut Random) -> Claim {
    let alternative = |random: &mut Random| Alternative { count: 1 + random.below(2), least_size: random.below(3), capacity: 1 + random.below(3) };
    let requests = (0..=random.below(3)).map(|_| (0..=random.below(2)).map(|_| alternative(random)).collect()).collect();
    Claim { requests, constraint: [None, None, Some("matchAttribute"), Some("distinctAttribute")][random.below(4)] }
}

#[test]
fn allocations_are_valid_and_found_whenever_one_exists() {
    let (mut served, mut refused) = (0, 0);
    for seed in 0..SEEDS {
        let random = &mut Random(seed);
        let device = |_| Device { numa: random.below(3), size: random.below(4), is_shareable: random.below(5) == 0, counter: random.below(3) };
        let devices: Vec<Device> = (0..7).map(device).collect();
        let mut cluster = publish(&devices);
        let mut earlier: Vec<Use> = Vec::new();
        for _ in 0..CLAIMS_PER_SEED {
            let claim = random_claim(random);
            let outcome = cluster.allocate(spec(&claim));
            assert_eq!(outcome.is_ok(), can_be_served(&devices, &earlier, &[], &claim, 0), "seed {seed}: {outcome:?}");
            let Ok(allocation) = outcome else {
                refused += 1;
                continue;
            };
            let mut new = Vec::new();
            for (at, alternatives) in claim.requests.iter().enumerate() {
                let results: Vec<_> = references::results(&allocation).iter().filter(|result| result.request.starts_with(&at.to_string())).collect();
                let chosen = alternatives[results[0].request.split_once('/').map_or(0, |(_, index)| index.parse().unwrap())];
                let given: BTreeSet<usize> = results.iter().map(|result| result.device.parse().unwrap()).collect();
                assert_eq!((given.len(), results.len()), (chosen.count, chosen.count), "seed {seed}");
                assert!(given.iter().all(|device| devices[*device].size >= chosen.least_size), "seed {seed}");
                new.extend(given.into_iter().map(|device| (device, chosen.capacity)));
            }
            assert!(is_valid(&devices, &earlier, &new, claim.constraint), "seed {seed}: {allocation:?}");
            earlier.extend(new);
            served += 1;
        }
    }
    assert!(served > SEEDS && refused > SEEDS, "{served} served, {refused} refused");
}
