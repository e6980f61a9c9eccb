//! Service-account tokens: keys, claims, signing, and the TokenRequest subresource.

mod claims;
mod issuer;
mod keys;
pub(crate) mod legacy;
mod public;
pub mod request;

pub use claims::{Bound, Claims, Reference, TimeError};
pub use issuer::{Issuer, SignatureError};
pub use keys::{KeyError, SigningKey, VerifyingKey};
pub use public::{MAX_OUTSIDE_LIFE, PublicIssuer, limit_lifetime};
pub use request::TokenRequest;

#[cfg(test)]
pub(crate) mod tests;
