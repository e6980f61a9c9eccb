//! Lets the types that `k8s-openapi`'s `v1_36` lacks stand wherever its own do: in kinds, views and the typed client.

/// Implements `Resource`, `Metadata` and `Serialize` for a struct with `metadata`, `spec` and, if it is named, an optional status.
macro_rules! resource {
    ($object:ident, $group:literal, $plural:literal, $scope:ty $(, $status:ident)?) => {
        impl k8s_openapi::Resource for $object {
            const API_VERSION: &'static str = concat!($group, "/v1");
            const GROUP: &'static str = $group;
            const KIND: &'static str = stringify!($object);
            const VERSION: &'static str = "v1";
            const URL_PATH_SEGMENT: &'static str = $plural;
            type Scope = $scope;
        }

        impl k8s_openapi::ListableResource for $object {
            const LIST_KIND: &'static str = concat!(stringify!($object), "List");
        }

        impl k8s_openapi::Metadata for $object {
            type Ty = k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

            fn metadata(&self) -> &Self::Ty {
                &self.metadata
            }

            fn metadata_mut(&mut self) -> &mut Self::Ty {
                &mut self.metadata
            }
        }

        impl serde::Serialize for $object {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                use serde::ser::SerializeStruct as _;
                let mut fields = serializer.serialize_struct(stringify!($object), 4 $(+ usize::from(self.$status.is_some()))?)?;
                fields.serialize_field("apiVersion", <Self as k8s_openapi::Resource>::API_VERSION)?;
                fields.serialize_field("kind", <Self as k8s_openapi::Resource>::KIND)?;
                fields.serialize_field("metadata", &self.metadata)?;
                fields.serialize_field("spec", &self.spec)?;
                $(if let Some(status) = &self.$status {
                    fields.serialize_field("status", status)?;
                })?
                fields.end()
            }
        }
    };
}
pub(crate) use resource;
