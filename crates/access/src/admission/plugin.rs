//! The admission plugins that a test server can turn off.

macro_rules! plugins {
    ($($name:ident),* $(,)?) => {
        /// A plugin, under its name in kube-apiserver. A hosted cluster runs all of them.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Plugin {
            $($name),*
        }

        impl Plugin {
            /// Every plugin with its name.
            pub const NAMED: &[(Self, &str)] = &[$((Self::$name, stringify!($name))),*];
        }
    };
}

plugins![
    DefaultIngressClass,
    DefaultStorageClass,
    DefaultTolerationSeconds,
    LimitRanger,
    MutatingAdmissionPolicy,
    MutatingAdmissionWebhook,
    NamespaceLifecycle,
    PersistentVolumeClaimResize,
    PodSecurity,
    Priority,
    RuntimeClass,
    ServiceAccount,
    StorageObjectInUseProtection,
    TaintNodesByCondition,
    ValidatingAdmissionPolicy,
    ValidatingAdmissionWebhook,
];
