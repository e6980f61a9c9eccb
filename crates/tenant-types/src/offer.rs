//! What a node group provider offers, and to whom. Its controller publishes that on its Lease.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wheelhouse_kinds::fleet::{Annotation, annotations};

use crate::foreign;
use crate::provider_grants::Grants;

/// A provider's Lease has this prefix before the provider's name.
pub const LEASE_PREFIX: &str = "node-groups-";
/// On that Lease.
pub const REGISTRATION: Annotation<Registration> = annotations::PROVIDER.of();

/// Node group providers.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = Providers)]
pub struct Offers {
    /// Providers with a running controller that this account may use.
    pub items: Vec<Offer>,
}

/// A provider of machines.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = Provider)]
pub struct Offer {
    /// Value for a node group's `provider`.
    #[schema(value_type = foreign::ProviderName)]
    pub name: String,
    /// A driver's values for `instanceTypes`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub types: Vec<MachineType>,
    /// A driver's values for `image`. The first is the default.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub images: Vec<String>,
}

/// A size of machine that a driver creates.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct MachineType {
    /// Value for a node group's `instanceTypes`.
    pub name: String,
    /// Number of CPUs.
    pub cpus: u32,
    /// Size of the memory.
    #[serde(rename = "memoryMiB")]
    pub memory_mib: u32,
}

/// An offer, and the tenants that may use it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Registration {
    /// What those tenants see.
    pub offer: Offer,
    /// Tenant IDs. If it is empty, the operator's grants decide.
    pub tenants: Vec<String>,
}

impl Offer {
    /// Such as `small (2 CPUs, 4 GiB), large (8 CPUs, 32 GiB)`.
    pub fn describe_types(&self) -> String {
        let describe = |MachineType { name, cpus, memory_mib }: &MachineType| {
            let memory = if memory_mib % 1024 == 0 { format!("{} GiB", memory_mib / 1024) } else { format!("{memory_mib} MiB") };
            format!("{name} ({cpus} {}, {memory})", if *cpus == 1 { "CPU" } else { "CPUs" })
        };
        self.types.iter().map(describe).collect::<Vec<_>>().join(", ")
    }

    /// Fails with the field and its rule if a driver lacks one of the types, or the image.
    pub fn check(&self, types: &[String], image: &str) -> Result<(), (&'static str, String)> {
        if self.types.is_empty() {
            return Ok(());
        }
        if types.iter().any(|name| self.types.iter().all(|known| known.name != *name)) {
            return Err(("instanceTypes", format!("must be among {}", self.describe_types())));
        }
        match self.images.as_slice() {
            images if image.is_empty() || images.iter().any(|known| known == image) => Ok(()),
            [] => Err(("image", format!("must be empty, because {} has no choice of images", self.name))),
            images => Err(("image", format!("must be one of {}", images.join(", ")))),
        }
    }
}

impl Registration {
    /// Of a provider that lists no types or images.
    pub fn new(name: &str, tenants: Vec<String>) -> Self {
        Self { offer: Offer { name: name.to_owned(), ..Offer::default() }, tenants }
    }

    /// Whether the tenant may see the provider and get new machines from it.
    pub fn admits(&self, tenant: &str, grants: &Grants) -> bool {
        if self.tenants.is_empty() {
            return grants.entry_for(tenant, &self.offer.name).is_some();
        }
        self.tenants.iter().any(|admitted| admitted == tenant)
    }
}
