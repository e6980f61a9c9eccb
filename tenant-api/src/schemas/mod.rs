//! JSON schemas of the types in `wheelhouse-tenant-types`. The OpenAPI document and the Kubernetes API both publish them.

pub mod components;
pub mod objects;
pub mod types;
