//! The gRPC APIs of devices, compiled from `proto/` by `make generate` and checked in.
#![allow(clippy::all, clippy::unwrap_used)]

pub mod device_plugin {
    include!("../generated/v1beta1.rs");
}

pub mod pod_resources {
    include!("../generated/v1.rs");
}

pub mod dra {
    pub mod health {
        include!("../generated/v1alpha1.rs");
    }

    pub mod v1 {
        include!("../generated/k8s.io.kubelet.pkg.apis.dra.v1.rs");
    }

    pub mod v1beta1 {
        include!("../generated/k8s.io.kubelet.pkg.apis.dra.v1beta1.rs");
    }
}
