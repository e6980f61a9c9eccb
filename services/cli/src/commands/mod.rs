//! One file per noun.

pub mod account;
pub mod account_kubeconfig;
pub mod api_key;
mod autoscaler_provider;
pub mod backup;
pub mod cluster;
pub mod cluster_access;
pub mod completion;
pub mod destination;
pub mod etcd;
pub mod events;
pub mod host;
pub mod import;
pub mod key;
pub mod login;
pub mod member;
pub mod monthly_usage;
pub mod node_group;
pub mod node_token;
pub mod notification;
pub mod profile;
pub mod provider;
pub mod signup;
pub mod tenant;
pub mod token;
pub mod up;
pub mod upgrade;
