//! The structured allocator: a depth-first search for devices that satisfy all of a pod's claims on one node.
//!
//! Requests are served in order, each by its first alternative and its first devices that let the rest succeed, so the result is the one that
//! kube-scheduler finds. Two look-aheads cut off branches that cannot succeed: a request must have enough candidates left, and the remaining
//! requests must have a bipartite matching to free devices. Without the second, eight requests for one of seven GPUs try 7! orders.

use std::sync::Arc;

use k8s_openapi::api::resource::v1::DeviceAttribute;
use wheelhouse_schema::quantity::Quantity;

use super::candidates::{Candidate, Choice, Offer, Offers};
use super::inventory::{Device, Group};
use super::meter::Meter;
use super::request::WantedClaim;
use super::{Devices, Failure, MAX_CLAIM_DEVICES, MAX_POD_DEVICES};
use crate::node::NodeFacts;

/// Steps for one comparison of quantities or attributes.
const COMPARISON: usize = 4;

/// A device for a request.
pub(super) struct Pick {
    /// Indices: of the claim, of the request in it, and of the request's alternative.
    pub(super) claim: usize,
    pub(super) request: usize,
    pub(super) alternative: usize,
    pub(super) group: Arc<Group>,
    pub(super) device: Arc<Device>,
    /// Of each capacity of a shareable device.
    pub(super) consumes: Vec<Quantity>,
}

struct Request<'a> {
    claim: usize,
    index: usize,
    /// Where the constraints of its claim start in [`Search::values`].
    first_constraint: usize,
    choices: Vec<Choice<'a>>,
    demand: Option<Demand>,
}

/// Whichever alternative a request gets, it takes at least `count` of these offers for itself.
struct Demand {
    count: usize,
    offers: Vec<usize>,
}

/// A candidate for one alternative of a request.
#[derive(Clone, Copy)]
struct Move<'a> {
    request: &'a Request<'a>,
    alternative: usize,
    candidate: &'a Candidate<'a>,
}

struct Search<'a> {
    requests: &'a [Request<'a>],
    offers: &'a [Offer<'a>],
    meter: &'a mut Meter,
    moves: Vec<Move<'a>>,
    /// Per offer: how many moves use it, and what they leave of its capacities. Admin access counts in neither.
    uses: Vec<usize>,
    capacity: Vec<Vec<Quantity>>,
    /// Per pool: what is left of its counters.
    counters: Vec<Vec<Quantity>>,
    /// Per constraint: the values of the devices chosen so far.
    values: Vec<Vec<&'a DeviceAttribute>>,
    has_backtracked: bool,
    was_too_large: bool,
}

pub(super) fn allocate(claims: &[Arc<WantedClaim>], devices: &Devices, node: &NodeFacts, meter: &mut Meter) -> Result<Vec<Pick>, Failure> {
    let offers = Offers::gather(devices, node, meter)?;
    let (mut requests, mut constraints) = (Vec::new(), 0);
    for (claim, wanted) in claims.iter().enumerate() {
        meter.charge(1 + wanted.constraint_count())?;
        for (index, alternatives) in wanted.requests.iter().enumerate() {
            let choices: Vec<Choice> = alternatives.iter().map(|one| offers.choice(one, devices, meter)).collect::<Result<_, _>>()?;
            requests.push(Request { claim, index, first_constraint: constraints, demand: Demand::of(&choices, &offers.all), choices });
        }
        constraints += wanted.constraint_count();
    }
    let capacity = offers.all.iter().map(|offer| offer.capacity_left(meter)).collect::<Result<_, _>>()?;
    let mut search = Search {
        requests: &requests,
        offers: &offers.all,
        meter,
        moves: Vec::new(),
        uses: vec![0; offers.all.len()],
        capacity,
        counters: offers.counters,
        values: vec![Vec::new(); constraints],
        has_backtracked: false,
        was_too_large: false,
    };
    if search.serve(0)? {
        Ok(search.moves.iter().map(|chosen| chosen.pick(&offers.all)).collect())
    } else if search.was_too_large {
        Err(Failure::TooManyDevices)
    } else {
        Err(offers.defect.filter(|defect| *defect == Failure::InvalidPool).unwrap_or(Failure::NoDevices))
    }
}

impl<'a> Search<'a> {
    /// Serves the requests from `at` on. If that fails, everything is as before.
    fn serve(&mut self, at: usize) -> Result<bool, Failure> {
        let Some(request) = self.requests.get(at) else { return Ok(true) };
        if (at == 0 || self.has_backtracked) && !self.has_matching(at)? {
            return Ok(false);
        }
        let room = (MAX_CLAIM_DEVICES - self.moves_of_claim(request.claim).count()).min(MAX_POD_DEVICES - self.moves.len());
        for (alternative, choice) in request.choices.iter().enumerate() {
            self.meter.charge(COMPARISON)?;
            if choice.count > room {
                self.was_too_large |= choice.count <= choice.candidates.len();
            } else if self.choose(at, alternative, &choice.candidates, choice.count)? {
                return Ok(true);
            }
            if let Some(error) = &choice.error {
                return Err(error.clone());
            }
        }
        Ok(false)
    }

    /// Chooses `missing` of the candidates for an alternative, and serves the later requests.
    fn choose(&mut self, at: usize, alternative: usize, candidates: &'a [Candidate<'a>], missing: usize) -> Result<bool, Failure> {
        if missing == 0 {
            return self.serve(at + 1);
        }
        let request = &self.requests[at];
        for (position, candidate) in candidates.iter().enumerate() {
            let (next, rest) = (Move { request, alternative, candidate }, &candidates[position + 1..]);
            if !self.allows(next)? {
                continue;
            }
            if !self.allows_at_least(missing - 1, rest.iter().map(|candidate| Move { candidate, ..next }))? {
                break;
            }
            self.apply(next);
            if self.choose(at, alternative, rest, missing - 1)? {
                return Ok(true);
            }
            self.undo(next);
            self.has_backtracked = true;
        }
        Ok(false)
    }

    fn allows_at_least(&mut self, mut count: usize, mut moves: impl Iterator<Item = Move<'a>>) -> Result<bool, Failure> {
        while count > 0 {
            let Some(next) = moves.next() else { return Ok(false) };
            count -= usize::from(self.allows(next)?);
        }
        Ok(true)
    }

    /// Whether a move agrees with those made so far.
    fn allows(&mut self, next: Move<'a>) -> Result<bool, Failure> {
        let (wanted, Candidate { offer: at, consumes, values }) = (next.choice().alternative, next.candidate);
        let offer = &self.offers[*at];
        let is_exclusive = !offer.device.is_shareable();
        self.meter.charge(1)?;
        if is_exclusive && !wanted.admin_access && self.uses[*at] > 0 {
            return Ok(false);
        }
        let chosen = self.moves_of_claim(next.request.claim).count();
        self.meter.charge(COMPARISON * (2 + consumes.len() + offer.device.counters.len() + values.len() * chosen) + chosen)?;
        // Even with admin access, a claim gets a device only once.
        if is_exclusive && self.moves_of_claim(next.request.claim).any(|earlier| earlier.candidate.offer == *at) {
            return Ok(false);
        }
        let has_capacity = consumes.iter().zip(&self.capacity[*at]).all(|(consumed, left)| consumed <= left);
        let has_counters = self.counters_for(next).iter().all(|(counter, consumed)| *consumed <= self.counters[offer.pool][*counter]);
        let meets_constraints = wanted.constraints.iter().zip(values).all(|(constraint, value)| {
            let earlier = &self.values[next.request.first_constraint + constraint.index];
            if constraint.is_distinct { !earlier.contains(value) } else { earlier.first().is_none_or(|first| first == value) }
        });
        Ok(has_capacity && has_counters && meets_constraints)
    }

    /// The counters that a move consumes. Only the first user of a shared device consumes them.
    fn counters_for(&self, next: Move<'a>) -> &'a [(usize, Quantity)] {
        let offer = &self.offers[next.candidate.offer];
        let is_first_use = offer.usage.is_none() && self.uses[next.candidate.offer] == 0;
        if is_first_use && !next.choice().alternative.admin_access { &offer.device.counters } else { &[] }
    }

    fn apply(&mut self, next: Move<'a>) {
        let (wanted, at) = (next.choice().alternative, next.candidate.offer);
        self.adjust(next, Quantity::sub);
        self.uses[at] += usize::from(!wanted.admin_access);
        for (constraint, value) in wanted.constraints.iter().zip(&next.candidate.values) {
            self.values[next.request.first_constraint + constraint.index].push(value);
        }
        self.moves.push(next);
    }

    fn undo(&mut self, last: Move<'a>) {
        let (wanted, at) = (last.choice().alternative, last.candidate.offer);
        self.moves.pop();
        for constraint in &wanted.constraints {
            self.values[last.request.first_constraint + constraint.index].pop();
        }
        self.uses[at] -= usize::from(!wanted.admin_access);
        self.adjust(last, Quantity::add);
    }

    /// Takes what a move consumes from capacities and counters, or gives it back.
    fn adjust(&mut self, by: Move<'a>, operation: fn(&mut Quantity, &Quantity)) {
        let at = by.candidate.offer;
        for (left, consumed) in self.capacity[at].iter_mut().zip(&by.candidate.consumes) {
            operation(left, consumed);
        }
        for (counter, consumed) in self.counters_for(by) {
            operation(&mut self.counters[self.offers[at].pool][*counter], consumed);
        }
    }

    fn moves_of_claim(&self, claim: usize) -> impl Iterator<Item = &Move<'a>> {
        self.moves.iter().rev().take_while(move |chosen| chosen.request.claim == claim)
    }

    /// Whether the requests from `at` on can each get free devices of their own, ignoring constraints and counters.
    fn has_matching(&mut self, at: usize) -> Result<bool, Failure> {
        self.meter.charge(self.requests.len() - at)?;
        let demands: Vec<&Demand> = self.requests[at..].iter().filter_map(|request| request.demand.as_ref()).collect();
        if demands.len() < 2 {
            return Ok(true);
        }
        self.meter.charge(self.offers.len())?;
        let mut owners = vec![None; self.offers.len()];
        for (index, demand) in demands.iter().enumerate() {
            for _ in 0..demand.count {
                if !self.augment(&demands, index, &mut owners, &mut vec![false; demands.len()])? {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    /// Finds one more device for a demand: a free one, or that of another demand which finds a substitute (Kuhn's algorithm).
    fn augment(&mut self, demands: &[&Demand], index: usize, owners: &mut [Option<usize>], visited: &mut [bool]) -> Result<bool, Failure> {
        visited[index] = true;
        let offers = &demands[index].offers;
        let free = offers.iter().position(|offer| self.uses[*offer] == 0 && owners[*offer].is_none());
        self.meter.charge(COMPARISON + free.unwrap_or(2 * offers.len()))?;
        if let Some(position) = free {
            owners[offers[position]] = Some(index);
            return Ok(true);
        }
        for offer in offers {
            if let Some(owner) = owners[*offer].filter(|owner| !visited[*owner])
                && self.augment(demands, owner, owners, visited)?
            {
                owners[*offer] = Some(index);
                return Ok(true);
            }
        }
        Ok(false)
    }
}

impl Demand {
    /// `None` if the request may share devices, or has an error that the search must reach and report.
    fn of(choices: &[Choice<'_>], offers: &[Offer<'_>]) -> Option<Self> {
        let mut wanted: Vec<usize> = choices.iter().flat_map(|choice| &choice.candidates).map(|candidate| candidate.offer).collect();
        let may_share = choices.iter().any(|choice| choice.alternative.admin_access) || wanted.iter().any(|at| offers[*at].device.is_shareable());
        if may_share || choices.iter().any(|choice| choice.error.is_some()) {
            return None;
        }
        wanted.sort();
        wanted.dedup();
        Some(Self { count: choices.iter().map(|choice| choice.count).min()?, offers: wanted })
    }
}

impl<'a> Move<'a> {
    fn choice(self) -> &'a Choice<'a> {
        &self.request.choices[self.alternative]
    }

    fn pick(self, offers: &[Offer<'_>]) -> Pick {
        let Offer { group, device, .. } = offers[self.candidate.offer];
        Pick {
            claim: self.request.claim,
            request: self.request.index,
            alternative: self.alternative,
            group: group.clone(),
            device: device.clone(),
            consumes: self.candidate.consumes.clone(),
        }
    }
}
