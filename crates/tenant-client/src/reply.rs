//! A response as a type, together with the JSON that the server sent.

use serde::de::DeserializeOwned;
use serde::{Serialize, Serializer};
use serde_json::Value;

use crate::ApiError;

/// Dereferences to `T`. Serializes as the server's JSON, so that printing it keeps the fields of a newer server.
#[derive(Clone, Debug, Default, derive_more::Deref)]
pub struct Reply<T> {
    #[deref]
    pub value: T,
    pub json: Value,
}

impl<T: DeserializeOwned> Reply<T> {
    /// # Errors
    /// [`ApiError::Answer`] if `json` is not a `T`.
    pub fn decode(json: Value) -> Result<Self, ApiError> {
        let value = T::deserialize(&json).map_err(|error| ApiError::Answer(format!("the response is malformed: {error}")))?;
        Ok(Self { value, json })
    }
}

impl<T> Serialize for Reply<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.json.serialize(serializer)
    }
}
