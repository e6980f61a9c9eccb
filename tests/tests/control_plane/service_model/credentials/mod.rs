//! The model's credentials. The invariant, from the user's side:
//!
//! **A credential works until somebody revokes it, or the key or the role that it came from, and from then on never again.**
//!
//! ```text
//! seed ─▶ for each step: create a credential, revoke one, or disturb a cluster ─▶ try every credential that ever existed
//! ```
//!
//! These steps need an identity provider and no writers, so they have a small service of their own.

mod creation;
mod disturbance;
mod revocation;

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use wheelhouse_tests::identity::{Account, Company, SOON};
use wheelhouse_tests::{Https, observe, until};

use self::creation::Kind;
use super::stopped::Stopped;

const STEPS_PER_SEED: usize = 16;

#[derive(Clone, Copy, Debug)]
enum Operation {
    /// A user, or a group and its user, becomes an owner and logs in. One who was removed may return.
    AddPerson,
    CreateKey,
    Create(Kind),
    RevokeKey,
    RemovePerson,
    /// Revokes one kubeconfig or node token, or deletes a token Secret.
    RevokeOne,
    /// Sends the request that created a revoked credential again.
    Repeat,
    Restore,
    Stop(Stopped),
    Wake,
    Clone,
    KillHost,
    Recover,
}

const OPERATIONS: [(Operation, usize); 18] = {
    use Operation::*;
    [
        (AddPerson, 1),
        (CreateKey, 2),
        (Create(Kind::Kubeconfig), 2),
        (Create(Kind::NodeToken), 1),
        (Create(Kind::Token), 2),
        (Create(Kind::TokenSecret), 1),
        (Create(Kind::Anonymous), 1),
        (RevokeKey, 3),
        (RemovePerson, 3),
        (RevokeOne, 3),
        (Repeat, 2),
        (Restore, 3),
        (Stop(Stopped::Deleted), 2),
        (Stop(Stopped::Suspended), 1),
        (Wake, 2),
        (Clone, 1),
        (KillHost, 1),
        (Recover, 1),
    ]
};

/// Gives the drawn steps something to revoke.
const FIRST_STEPS: [Operation; 8] = {
    use Operation::*;
    [
        AddPerson,
        CreateKey,
        CreateKey,
        Create(Kind::Kubeconfig),
        Create(Kind::Kubeconfig),
        Create(Kind::NodeToken),
        Create(Kind::TokenSecret),
        Create(Kind::Token),
    ]
};

#[derive(Clone, Copy, Debug, PartialEq)]
enum State {
    Works,
    /// A restore or a clone is from a moment at which its object may not have existed.
    MayWork,
    /// It has a few seconds to stop.
    Revoked,
    /// It was refused after its revocation.
    Refused,
}

/// A person's login, or an API key. The first is the account's own key.
struct Holder {
    /// `acme:NAME` or the key's ID.
    name: String,
    api: Https,
    /// The row of `member remove` for a person.
    member: Option<[String; 2]>,
    creator: Option<usize>,
    state: State,
}

struct Credential {
    kind: Kind,
    id: String,
    cluster: usize,
    holder: usize,
    https: Https,
    state: State,
}

struct Cluster {
    name: String,
    /// With a kubeconfig of the account's own key.
    admin: Https,
    stopped: Option<Stopped>,
    /// When each step ended.
    moments: Vec<String>,
}

struct World {
    account: Account,
    company: Company,
    holders: Vec<Holder>,
    credentials: Vec<Credential>,
    clusters: Vec<Cluster>,
    rng: StdRng,
    step: usize,
}

#[test]
fn credentials_work_until_they_or_their_source_are_revoked_and_never_again() {
    for seed in wheelhouse_test_support::seeds(0..1) {
        let mut world = World::start(seed);
        let drawn: Vec<Operation> =
            (0..STEPS_PER_SEED).map(|_| OPERATIONS.choose_weighted(&mut world.rng, |(_, weight)| *weight).unwrap().0).collect();
        for operation in FIRST_STEPS.into_iter().chain(drawn).chain([Operation::Wake]) {
            eprintln!("seed {seed}, step {}: {operation:?}", world.step);
            world.take(operation);
            world.check(operation);
        }
    }
}

impl World {
    fn start(seed: u64) -> Self {
        let company = Company::start();
        let account = company.account("acme");
        let first = Holder { name: "first".to_owned(), api: account.api.clone(), member: None, creator: None, state: State::Works };
        let (credentials, clusters) = Default::default();
        let mut world = Self { account, company, holders: vec![first], credentials, clusters, rng: StdRng::seed_from_u64(seed), step: 0 };
        world.create_cluster();
        world
    }

    fn take(&mut self, operation: Operation) {
        self.step += 1;
        let taken = match operation {
            Operation::AddPerson => self.add_person(),
            Operation::CreateKey => self.create_key(),
            Operation::Create(kind) => self.create(kind),
            Operation::RevokeKey => self.revoke_key(),
            Operation::RemovePerson => self.remove_person(),
            Operation::RevokeOne => self.revoke_one(),
            Operation::Repeat => self.repeat(),
            Operation::Restore => self.restore(),
            Operation::Stop(how) => self.stop(how),
            Operation::Wake => self.wake(),
            Operation::Clone => self.clone_cluster(),
            Operation::KillHost => self.kill_host(),
            Operation::Recover => self.recover(),
        };
        // Otherwise most steps would find no cluster until a wake is drawn.
        if taken.is_none() {
            eprintln!("  nothing fits; waking the clusters instead");
            self.wake();
        }
    }

    fn check(&mut self, after: Operation) {
        for holder in &mut self.holders {
            holder.state = tried(&format!("{} after {after:?}", holder.name), holder.state, || verdict(&holder.api, "/v1/whoami", 200, 401));
        }
        for index in 0..self.clusters.len() {
            if self.clusters[index].stopped.is_some() {
                continue;
            }
            let (object, cluster) = (self.object(index), &mut self.clusters[index]);
            let replicas: Vec<_> = super::checks::members(&object, "spec").iter().map(|member| member["replicaID"].clone()).collect();
            for (number, credential) in self.credentials.iter_mut().enumerate().filter(|(_, credential)| credential.cluster == index) {
                // A revocation must reach every replica. Otherwise they take turns.
                let is_asked = |place: &usize| credential.state == State::Revoked || *place == (self.step + number) % replicas.len();
                let states = (0..replicas.len()).filter(is_asked).map(|place| {
                    let what = format!("{:?} {} of {} at r{} after {after:?}", credential.kind, credential.id, cluster.name, replicas[place]);
                    let https = credential.https.named(&format!("r{}.{}", replicas[place], cluster.admin.server_name));
                    match credential.kind {
                        Kind::Anonymous => tried(&what, credential.state, || verdict(&https, &creation::open_path(&credential.id), 404, 403)),
                        _ => tried(&what, credential.state, || verdict(&https, "/apis", 200, 401)),
                    }
                });
                credential.state = states.collect::<Vec<_>>()[0];
            }
            cluster.moments.push(jiff::Timestamp::now().to_string());
        }
    }

    /// What the operator sees of a cluster.
    fn object(&self, cluster: usize) -> serde_json::Value {
        self.company.service.operator().object(&["cluster", &self.clusters[cluster].name, "-n", &format!("tenant-{}", self.account.id)])
    }

    /// One of the indexes below `count` that `is_fit`.
    fn pick(&mut self, count: usize, is_fit: impl Fn(&Self, usize) -> bool) -> Option<usize> {
        let fit: Vec<usize> = (0..count).filter(|index| is_fit(self, *index)).collect();
        // Always one draw, so that a step that finds nothing does not shift the others.
        fit.get(self.rng.random_range(0..840) % fit.len().max(1)).copied()
    }

    fn running_cluster(&mut self) -> Option<usize> {
        self.pick(self.clusters.len(), |world, index| world.clusters[index].stopped.is_none())
    }

    /// Repeats one of the owner's commands until it succeeds, as after a failover.
    fn until_done(&self, args: &[&str]) {
        until(&format!("{args:?} succeeds"), SOON, || (self.account.tenant.run(args).code == 0).then_some(()));
    }
}

/// Whether the credential works. `None` while the server does not answer.
fn verdict(https: &Https, path: &str, works: u16, refused: u16) -> Option<bool> {
    let answer = https.get(path);
    observe(|| format!("{answer:?}"));
    [works, refused].contains(&answer.status).then_some(answer.status == works)
}

/// Checks the invariant for one credential, and returns its next state.
fn tried(what: &str, state: State, works: impl Fn() -> Option<bool>) -> State {
    match state {
        State::MayWork => state,
        State::Works => until(&format!("{what} works"), SOON, || works()?.then_some(state)),
        State::Revoked => until(&format!("the revoked {what} ends"), SOON / 4, || (!works()?).then_some(State::Refused)),
        State::Refused => {
            assert!(!until(&format!("{what} gets an answer"), SOON, works), "the revoked {what} works again");
            state
        }
    }
}
