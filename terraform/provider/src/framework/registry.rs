//! Everything that a provider offers, by type name. Typed states end here: outside there are values only.

use std::collections::BTreeMap;
use std::marker::PhantomData;

use async_trait::async_trait;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value as Json;

use super::{Change, Context, DataSource, Diagnostic, Ephemeral, Failure, Identity, Resource, Schema, Value};

/// The prefix of every type name, and the provider's own.
pub const PROVIDER: &str = "wheelhouse";

/// A list that is built once and read from then on.
#[derive(Default)]
pub struct Registry {
    pub resources: BTreeMap<String, Entry<dyn AnyResource>>,
    pub data_sources: BTreeMap<String, Entry<dyn AnyDataSource>>,
    pub ephemerals: BTreeMap<String, Entry<dyn AnyEphemeral>>,
}

pub struct Entry<T: ?Sized> {
    pub schema: Schema,
    pub steps: Box<T>,
}

impl Registry {
    pub fn resource<R: Resource>(mut self) -> Self {
        let entry = Entry { schema: R::schema(), steps: Box::new(Erased::<R>(PhantomData)) as Box<dyn AnyResource> };
        self.resources.insert(type_name(R::NAME), entry);
        self
    }

    pub fn data_source<D: DataSource>(mut self) -> Self {
        let entry = Entry { schema: D::schema(), steps: Box::new(Erased::<D>(PhantomData)) as Box<dyn AnyDataSource> };
        self.data_sources.insert(type_name(D::NAME), entry);
        self
    }

    pub fn ephemeral<E: Ephemeral>(mut self) -> Self {
        let entry = Entry { schema: E::schema(), steps: Box::new(Erased::<E>(PhantomData)) as Box<dyn AnyEphemeral> };
        self.ephemerals.insert(type_name(E::NAME), entry);
        self
    }

    /// The resources that can be imported and listed.
    pub fn identities(&self) -> impl Iterator<Item = (&String, Identity)> {
        self.resources.iter().map(|(name, entry)| (name, entry.steps.identity())).filter(|(_, identity)| !identity.is_empty())
    }
}

fn type_name(name: &str) -> String {
    format!("{PROVIDER}_{name}")
}

/// What came of a step: the state that holds from now on, and what to tell.
#[derive(Debug, Default, PartialEq)]
pub struct Outcome {
    /// Null when there is nothing.
    pub state: Value,
    pub diagnostics: Vec<Diagnostic>,
}

/// A [`Resource`] without its type.
#[async_trait]
pub trait AnyResource: Send + Sync {
    fn validate(&self, config: &Value) -> Vec<Diagnostic>;
    fn plan(&self, change: &mut Change);
    async fn review(&self, cx: &Context, change: &Change) -> Vec<Diagnostic>;
    /// Creates, updates or deletes, as the two states ask for.
    async fn apply(&self, cx: &Context, prior: &Value, planned: &Value) -> Outcome;
    async fn read(&self, cx: &Context, state: &Value) -> Outcome;
    fn identity(&self) -> Identity;
    async fn list(&self, cx: &Context, parents: &Value) -> Result<Vec<Value>, Vec<Diagnostic>>;
}

#[async_trait]
pub trait AnyDataSource: Send + Sync {
    async fn read(&self, cx: &Context, config: &Value) -> Outcome;
}

#[async_trait]
pub trait AnyEphemeral: Send + Sync {
    /// The state, and what `close` wants to know.
    async fn open(&self, cx: &Context, config: &Value) -> (Outcome, String);
    async fn close(&self, cx: &Context, private: &str) -> Outcome;
}

struct Erased<T>(PhantomData<T>);

#[async_trait]
impl<R: Resource> AnyResource for Erased<R> {
    fn validate(&self, config: &Value) -> Vec<Diagnostic> {
        R::validate(config)
    }

    fn plan(&self, change: &mut Change) {
        R::plan(change);
    }

    async fn review(&self, cx: &Context, change: &Change) -> Vec<Diagnostic> {
        R::review(cx, change).await
    }

    async fn apply(&self, cx: &Context, prior: &Value, planned: &Value) -> Outcome {
        let (before, wanted) = match (typed::<R::State>(prior), typed::<R::State>(planned)) {
            (Ok(before), Ok(wanted)) => (before, wanted),
            (Err(error), _) | (_, Err(error)) => return Outcome { state: prior.clone(), diagnostics: vec![error] },
        };
        let done = match (before, wanted) {
            (None, Some(wanted)) => R::create(cx, wanted).await.map(Some),
            (Some(before), Some(wanted)) => R::update(cx, before, wanted).await.map(Some),
            (Some(before), None) => R::delete(cx, before).await.map(|()| None),
            (None, None) => Ok(None),
        };
        outcome::<R::State>(R::schema(), done, prior)
    }

    async fn read(&self, cx: &Context, state: &Value) -> Outcome {
        match typed::<R::State>(state) {
            Ok(Some(known)) => outcome(R::schema(), R::read(cx, known).await, state),
            Ok(None) => Outcome::default(),
            Err(error) => Outcome { state: state.clone(), diagnostics: vec![error] },
        }
    }

    fn identity(&self) -> Identity {
        Identity::new(&R::schema(), R::IDENTITY)
    }

    async fn list(&self, cx: &Context, parents: &Value) -> Result<Vec<Value>, Vec<Diagnostic>> {
        let schema = R::schema();
        Ok(R::list(cx, parents).await?.iter().map(|state| untyped(&schema, state)).collect())
    }
}

#[async_trait]
impl<D: DataSource> AnyDataSource for Erased<D> {
    async fn read(&self, cx: &Context, config: &Value) -> Outcome {
        match typed::<D::State>(config) {
            Ok(Some(wanted)) => outcome(D::schema(), D::read(cx, wanted).await.map(Some), &Value::Null),
            Ok(None) => Outcome::default(),
            Err(error) => Outcome { state: Value::Null, diagnostics: vec![error] },
        }
    }
}

#[async_trait]
impl<E: Ephemeral> AnyEphemeral for Erased<E> {
    async fn open(&self, cx: &Context, config: &Value) -> (Outcome, String) {
        let wanted = match typed::<E::State>(config) {
            Ok(Some(wanted)) => wanted,
            Ok(None) => return (Outcome::default(), String::new()),
            Err(error) => return (Outcome { state: Value::Null, diagnostics: vec![error] }, String::new()),
        };
        match E::open(cx, wanted).await {
            Ok(opened) => (outcome(E::schema(), Ok(Some(opened.state)), &Value::Null), opened.private),
            Err(failure) => (outcome::<E::State>(E::schema(), Err(failure), &Value::Null), String::new()),
        }
    }

    async fn close(&self, cx: &Context, private: &str) -> Outcome {
        outcome::<E::State>(E::schema(), E::close(cx, private).await.map(|()| None), &Value::Null)
    }
}

/// A failure leaves what it says, or else what was there before.
fn outcome<S: Serialize>(schema: Schema, done: Result<Option<S>, Failure<S>>, before: &Value) -> Outcome {
    match done {
        Ok(state) => Outcome { state: state.map_or(Value::Null, |state| untyped(&schema, &state)), diagnostics: Vec::new() },
        Err(failure) => {
            let state = failure.left.map_or_else(|| before.clone(), |left| untyped(&schema, &*left));
            Outcome { state, diagnostics: failure.diagnostics }
        }
    }
}

/// `None` for null. An error means that the schema and the state's type do not belong together.
fn typed<S: DeserializeOwned>(value: &Value) -> Result<Option<S>, Diagnostic> {
    match value.to_json() {
        Json::Null => Ok(None),
        json => serde_json::from_value(json).map(Some).map_err(|error| {
            Diagnostic::error("Failed to read the state", format!("The state does not match this provider version's schema: {error}."))
        }),
    }
}

fn untyped<S: Serialize>(schema: &Schema, state: &S) -> Value {
    let json = serde_json::to_value(state).expect("states are plain data with text keys");
    schema.complete(Value::from_json(&json))
}
