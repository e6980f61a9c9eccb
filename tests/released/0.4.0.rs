// Written by tools/release/public-api. Do not edit.
#![cfg_attr(rustfmt, rustfmt::skip)]
struct Of<T: ?Sized>(*mut T); fn any<T>() -> T { loop {} }
use bytes::Bytes;
use bytes::BytesMut;
use http::header::HeaderMap;
use http::header::HeaderName;
use http::header::HeaderValue;
use http::method::Method;
use http::response::Response;
use http::status::StatusCode;
use http::uri::Uri;
use http_body_util::combinators::UnsyncBoxBody;
use jiff::SignedDuration;
use jiff::tz::TimeZone;
use k8s_openapi::ByteString;
use k8s_openapi::ClusterResourceScope;
use k8s_openapi::ListableResource;
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::admissionregistration::v1::MutatingAdmissionPolicy;
use k8s_openapi::api::admissionregistration::v1::MutatingAdmissionPolicyBinding;
use k8s_openapi::api::admissionregistration::v1::MutatingWebhookConfiguration;
use k8s_openapi::api::admissionregistration::v1::ValidatingAdmissionPolicy;
use k8s_openapi::api::admissionregistration::v1::ValidatingAdmissionPolicyBinding;
use k8s_openapi::api::admissionregistration::v1::ValidatingWebhookConfiguration;
use k8s_openapi::api::apps::v1::ControllerRevision;
use k8s_openapi::api::apps::v1::DaemonSet;
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::apps::v1::ReplicaSet;
use k8s_openapi::api::apps::v1::ReplicaSetStatus;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::autoscaling::v2::HorizontalPodAutoscaler;
use k8s_openapi::api::batch::v1::CronJob;
use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::batch::v1::JobCondition;
use k8s_openapi::api::batch::v1::JobSpec;
use k8s_openapi::api::certificates::v1::CertificateSigningRequest;
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::Affinity;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::api::core::v1::ContainerStatus;
use k8s_openapi::api::core::v1::Endpoints;
use k8s_openapi::api::core::v1::LimitRange;
use k8s_openapi::api::core::v1::Namespace;
use k8s_openapi::api::core::v1::NodeSelector;
use k8s_openapi::api::core::v1::NodeSelectorTerm;
use k8s_openapi::api::core::v1::ObjectReference;
use k8s_openapi::api::core::v1::PersistentVolume;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use k8s_openapi::api::core::v1::PersistentVolumeClaimSpec;
use k8s_openapi::api::core::v1::PersistentVolumeSpec;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::api::core::v1::PodCondition;
use k8s_openapi::api::core::v1::PodSpec;
use k8s_openapi::api::core::v1::PodTemplate;
use k8s_openapi::api::core::v1::PodTemplateSpec;
use k8s_openapi::api::core::v1::ReplicationController;
use k8s_openapi::api::core::v1::ResourceQuota;
use k8s_openapi::api::core::v1::ResourceRequirements;
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::api::core::v1::ServiceAccount;
use k8s_openapi::api::core::v1::ServiceSpec;
use k8s_openapi::api::core::v1::Toleration;
use k8s_openapi::api::core::v1::TopologySpreadConstraint;
use k8s_openapi::api::core::v1::TypedLocalObjectReference;
use k8s_openapi::api::core::v1::Volume;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use k8s_openapi::api::flowcontrol::v1::FlowSchema;
use k8s_openapi::api::flowcontrol::v1::PriorityLevelConfiguration;
use k8s_openapi::api::networking::v1::IPAddress;
use k8s_openapi::api::networking::v1::Ingress;
use k8s_openapi::api::networking::v1::IngressClass;
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::networking::v1::ServiceCIDR;
use k8s_openapi::api::node::v1::RuntimeClass;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::api::rbac::v1::ClusterRole;
use k8s_openapi::api::rbac::v1::ClusterRoleBinding;
use k8s_openapi::api::rbac::v1::RoleBinding;
use k8s_openapi::api::resource::v1::DeviceClass;
use k8s_openapi::api::resource::v1::DeviceTaint;
use k8s_openapi::api::resource::v1::ResourceClaim;
use k8s_openapi::api::resource::v1::ResourceClaimTemplate;
use k8s_openapi::api::resource::v1::ResourceSlice;
use k8s_openapi::api::scheduling::v1::PriorityClass;
use k8s_openapi::api::storage::v1::CSIDriver;
use k8s_openapi::api::storage::v1::CSINode;
use k8s_openapi::api::storage::v1::CSIStorageCapacity;
use k8s_openapi::api::storage::v1::StorageClass;
use k8s_openapi::api::storage::v1::VolumeAttachment;
use k8s_openapi::api::storage::v1::VolumeAttributesClass;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinitionNames;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinitionStatus;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceSubresources;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::kube_aggregator::pkg::apis::apiregistration::v1::APIService;
use opentelemetry_otlp::ExporterBuildError;
use percent_encoding::PercentEncode;
use regex::Regex;
use rustls::RootCertStore;
use rustls::client::ClientConfig;
use rustls::client::ResolvesClientCert;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::PrivateKeyDer;
use rustls::server::ResolvesServerCert;
use rustls::server::ServerConfig;
use rustls::server::VerifierBuilderError;
use serde::de::Deserialize;
use serde::de::DeserializeOwned;
use serde::ser::Serialize;
use serde_json::value::RawValue;
use std::any::Any;
use std::borrow::Cow;
use std::boxed::Box;
use std::clone::Clone;
use std::cmp::Eq;
use std::cmp::Ord;
use std::cmp::Ordering;
use std::cmp::PartialEq;
use std::cmp::PartialOrd;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::convert::AsRef;
use std::convert::From;
use std::convert::Into;
use std::convert::TryFrom;
use std::default::Default;
use std::fmt::Debug;
use std::fmt::Display;
use std::fs::File;
use std::future::Future;
use std::hash::Hash;
use std::io::Read;
use std::iter::DoubleEndedIterator;
use std::iter::Extend;
use std::iter::FromIterator;
use std::iter::IntoIterator;
use std::iter::Iterator;
use std::marker::Copy;
use std::marker::Send;
use std::marker::Sync;
use std::marker::Unpin;
use std::net::IpAddr;
use std::net::Ipv4Addr;
use std::net::SocketAddr;
use std::ops::Deref;
use std::ops::Drop;
use std::ops::Fn;
use std::ops::FnMut;
use std::ops::FnOnce;
use std::ops::Range;
use std::ops::RangeInclusive;
use std::option::Option;
use std::panic::RefUnwindSafe;
use std::panic::UnwindSafe;
use std::path::PathBuf;
use std::pin::Pin;
use std::process::Command;
use std::slice::Iter;
use std::str::FromStr;
use std::string::String;
use std::sync::Arc;
use std::time::Duration;
use std::vec::IntoIter;
use std::vec::Vec;
use tokio::io::AsyncRead;
use tokio::io::AsyncWrite;
use tokio::io::BufReader;
use tokio::io::ReadHalf;
use tokio::io::WriteHalf;
use tokio::net::TcpListener;
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio::sync::mpsc::Sender;
use tokio_rustls::TlsStream;
use tracing_subscriber::util::TryInitError;
use utoipa::IntoParams;
use utoipa::PartialSchema;
use utoipa::ToSchema;
use utoipa::__dev::ComposeSchema;
use wheelhouse_access::admission::Notes;
use wheelhouse_access::admission::Plugin;
use wheelhouse_access::admission::server::Alone;
use wheelhouse_access::admission::server::Matched;
use wheelhouse_access::admission::server::Server;
use wheelhouse_access::admission::webhooks::Answered;
use wheelhouse_access::admission::webhooks::Hook;
use wheelhouse_access::admission::webhooks::Seen;
use wheelhouse_access::attributes::Attributes;
use wheelhouse_access::attributes::Decision;
use wheelhouse_access::audit::Detail;
use wheelhouse_access::audit::EntryStatus;
use wheelhouse_access::audit::EventStage;
use wheelhouse_access::audit::Level;
use wheelhouse_access::audit::Receipt;
use wheelhouse_access::authn::InvalidToken;
use wheelhouse_access::authn::cluster_token::OpenError;
use wheelhouse_access::authn::cluster_token::TokenKey;
use wheelhouse_access::authn::jwt::Authenticator;
use wheelhouse_access::authn::jwt::KeySet;
use wheelhouse_access::authn::jwt::Purpose;
use wheelhouse_access::authn::jwt::UserInfo;
use wheelhouse_access::authn::legacy_use::Class;
use wheelhouse_access::authn::legacy_use::LegacyUse;
use wheelhouse_access::authn::service_account::Accepted;
use wheelhouse_access::authn::service_account::TokenError;
use wheelhouse_access::authorizer::node::NodeGraph;
use wheelhouse_access::authorizer::node::Nodes;
use wheelhouse_access::bootstrap::PolicyObject;
use wheelhouse_access::impersonation::Impersonated;
use wheelhouse_access::lookups::Answer;
use wheelhouse_access::lookups::Lookups;
use wheelhouse_access::lookups::MemoryLookups;
use wheelhouse_access::rbac::policy::PolicyKind;
use wheelhouse_access::rbac::policy::RoleNotFound;
use wheelhouse_access::rbac::policy::RoleRef;
use wheelhouse_access::rbac::policy::RulesFor;
use wheelhouse_access::rbac::rule::Rule;
use wheelhouse_access::review::AccessReview;
use wheelhouse_access::token::Bound;
use wheelhouse_access::token::Claims;
use wheelhouse_access::token::PublicIssuer;
use wheelhouse_access::token::Reference;
use wheelhouse_access::token::SignatureError;
use wheelhouse_access::token::SigningKey;
use wheelhouse_access::token::VerifyingKey;
use wheelhouse_access::user::User;
use wheelhouse_base::Backoff;
use wheelhouse_base::Clock;
use wheelhouse_base::ClusterId;
use wheelhouse_base::HostName;
use wheelhouse_base::InvalidId;
use wheelhouse_base::InvalidMoment;
use wheelhouse_base::ManualClock;
use wheelhouse_base::Moment;
use wheelhouse_base::Point;
use wheelhouse_base::ReplicaId;
use wheelhouse_base::Revision;
use wheelhouse_base::SystemClock;
use wheelhouse_base::cidr::IpNet;
use wheelhouse_base::routes::HostRoutes;
use wheelhouse_base::routes::KnownHost;
use wheelhouse_base::routes::ReplicaRoute;
use wheelhouse_base::routes::RoutesLine;
use wheelhouse_base::tunnel::Replicas;
use wheelhouse_cel::Bindings;
use wheelhouse_cel::Budget;
use wheelhouse_cel::CompileError;
use wheelhouse_cel::DateTime;
use wheelhouse_cel::EvalError;
use wheelhouse_cel::Program;
use wheelhouse_cel::Unordered;
use wheelhouse_cel::authorization::Asking;
use wheelhouse_cel::authorization::Authorizer;
use wheelhouse_cel::authorization::Question;
use wheelhouse_cel::authorization::Ruling;
use wheelhouse_cel::check::Checked;
use wheelhouse_cel::check::Environment;
use wheelhouse_cel::check::ObjectType;
use wheelhouse_cel::check::Size;
use wheelhouse_cel::check::Type;
use wheelhouse_client::Client;
use wheelhouse_client::ClientError;
use wheelhouse_client::HttpsTransport;
use wheelhouse_client::ListOptions;
use wheelhouse_client::PatchKind;
use wheelhouse_client::ResponseBody;
use wheelhouse_client::TlsOptions;
use wheelhouse_client::Transport;
use wheelhouse_client::TransportError;
use wheelhouse_client::WatchEvent;
use wheelhouse_client::Watcher;
use wheelhouse_client::events::EventQueue;
use wheelhouse_client::events::EventRecorder;
use wheelhouse_client::events::Reporter;
use wheelhouse_client::executor::Executor;
use wheelhouse_client::feed::Fields;
use wheelhouse_client::informer::Objects;
use wheelhouse_client::kubeconfig::KubeconfigError;
use wheelhouse_client::queue::WorkQueue;
use wheelhouse_kinds::admissionregistration::mutatingadmissionpolicy::MutatingAdmissionPolicyKind;
use wheelhouse_kinds::admissionregistration::mutatingadmissionpolicybinding::MutatingAdmissionPolicyBindingKind;
use wheelhouse_kinds::admissionregistration::mutatingwebhookconfiguration::MutatingWebhookConfigurationKind;
use wheelhouse_kinds::admissionregistration::validatingadmissionpolicy::ValidatingAdmissionPolicyKind;
use wheelhouse_kinds::admissionregistration::validatingadmissionpolicy::reconcile::PolicyStatusController;
use wheelhouse_kinds::admissionregistration::validatingadmissionpolicybinding::ValidatingAdmissionPolicyBindingKind;
use wheelhouse_kinds::admissionregistration::validatingwebhookconfiguration::ValidatingWebhookConfigurationKind;
use wheelhouse_kinds::apiextensions::customresource::CustomResource;
use wheelhouse_kinds::apiextensions::customresource::JsonPath;
use wheelhouse_kinds::apiextensions::customresource::ScalePaths;
use wheelhouse_kinds::apiextensions::customresource::VersionSchema;
use wheelhouse_kinds::apiextensions::customresource::rules::Rules;
use wheelhouse_kinds::apiextensions::customresource::validate::Validator;
use wheelhouse_kinds::apiextensions::customresourcedefinition::CustomResourceDefinitionKind;
use wheelhouse_kinds::apiextensions::customresourcedefinition::Summary;
use wheelhouse_kinds::apiextensions::customresourcedefinition::SummarySpec;
use wheelhouse_kinds::apiextensions::customresourcedefinition::SummaryVersion;
use wheelhouse_kinds::apiextensions::customresourcedefinition::reconcile::CrdFinalizer;
use wheelhouse_kinds::apiextensions::customresourcedefinition::reconcile::NamingConditionController;
use wheelhouse_kinds::apiextensions::names::Allowance;
use wheelhouse_kinds::apiregistration::apiservice::APIServiceKind;
use wheelhouse_kinds::apiregistration::apiservice::reconcile::AutoRegisterController;
use wheelhouse_kinds::apiregistration::apiservice::reconcile::AvailableController;
use wheelhouse_kinds::apps::controllerrevision::ControllerRevisionKind;
use wheelhouse_kinds::apps::controllerrevision::history::History;
use wheelhouse_kinds::apps::daemonset::DaemonSetKind;
use wheelhouse_kinds::apps::daemonset::reconcile::DaemonSetController;
use wheelhouse_kinds::apps::deployment::DeploymentKind;
use wheelhouse_kinds::apps::deployment::reconcile::DeploymentController;
use wheelhouse_kinds::apps::replicaset::ReplicaSetKind;
use wheelhouse_kinds::apps::replicaset::reconcile::ReplicaSetController;
use wheelhouse_kinds::apps::statefulset::StatefulSetKind;
use wheelhouse_kinds::apps::statefulset::reconcile::StatefulSetController;
use wheelhouse_kinds::autoscaling::horizontalpodautoscaler::HorizontalPodAutoscalerKind;
use wheelhouse_kinds::autoscaling::horizontalpodautoscaler::reconcile::HorizontalPodAutoscalerController;
use wheelhouse_kinds::backup::Meaning;
use wheelhouse_kinds::backup::Rank;
use wheelhouse_kinds::batch::cronjob::CronJobKind;
use wheelhouse_kinds::batch::cronjob::reconcile::CronJobController;
use wheelhouse_kinds::batch::job::JobKind;
use wheelhouse_kinds::batch::job::reconcile::JobController;
use wheelhouse_kinds::batch::job::reconcile::TtlAfterFinishedController;
use wheelhouse_kinds::certificates::certificatesigningrequest::CertificateSigningRequestKind;
use wheelhouse_kinds::certificates::certificatesigningrequest::reconcile::Approver;
use wheelhouse_kinds::certificates::certificatesigningrequest::reconcile::ApprovingController;
use wheelhouse_kinds::certificates::certificatesigningrequest::reconcile::RequestController;
use wheelhouse_kinds::certificates::certificatesigningrequest::reconcile::SigningController;
use wheelhouse_kinds::certificates::clustertrustbundle::ClusterTrustBundle;
use wheelhouse_kinds::certificates::clustertrustbundle::ClusterTrustBundleKind;
use wheelhouse_kinds::certificates::clustertrustbundle::ClusterTrustBundleSpec;
use wheelhouse_kinds::certificates::clustertrustbundle::reconcile::TrustBundlePublisher;
use wheelhouse_kinds::certificates::podcertificaterequest::PodCertificateRequest;
use wheelhouse_kinds::certificates::podcertificaterequest::PodCertificateRequestKind;
use wheelhouse_kinds::certificates::podcertificaterequest::PodCertificateRequestSpec;
use wheelhouse_kinds::certificates::podcertificaterequest::PodCertificateRequestStatus;
use wheelhouse_kinds::coordination::lease::LeaseKind;
use wheelhouse_kinds::core::configmap::ConfigMapKind;
use wheelhouse_kinds::core::configmap::reconcile::BootstrapSignerController;
use wheelhouse_kinds::core::endpoints::EndpointsKind;
use wheelhouse_kinds::core::event::EventKind;
use wheelhouse_kinds::core::limitrange::LimitRangeKind;
use wheelhouse_kinds::core::namespace::NamespaceKind;
use wheelhouse_kinds::core::namespace::reconcile::NamespaceController;
use wheelhouse_kinds::core::namespace::reconcile::RootCaPublisher;
use wheelhouse_kinds::core::node::NodeKind;
use wheelhouse_kinds::core::node::affinity::NodeTerm;
use wheelhouse_kinds::core::node::affinity::RequiredNodes;
use wheelhouse_kinds::core::node::reconcile::NodeDepartureController;
use wheelhouse_kinds::core::node::reconcile::NodeIpamController;
use wheelhouse_kinds::core::node::reconcile::NodeLifecycleController;
use wheelhouse_kinds::core::node::reconcile::PodRangeError;
use wheelhouse_kinds::core::node::reconcile::TaintEvictionController;
use wheelhouse_kinds::core::node::reconcile::TtlController;
use wheelhouse_kinds::core::persistentvolume::PersistentVolumeKind;
use wheelhouse_kinds::core::persistentvolume::matching::OnNode;
use wheelhouse_kinds::core::persistentvolume::matching::Search;
use wheelhouse_kinds::core::persistentvolume::node_disk::Step;
use wheelhouse_kinds::core::persistentvolume::reconcile::PvBinderController;
use wheelhouse_kinds::core::persistentvolume::reconcile::PvProtectionController;
use wheelhouse_kinds::core::persistentvolumeclaim::PersistentVolumeClaimKind;
use wheelhouse_kinds::core::persistentvolumeclaim::backup::Fate;
use wheelhouse_kinds::core::persistentvolumeclaim::reconcile::PvcProtectionController;
use wheelhouse_kinds::core::pod::PodKind;
use wheelhouse_kinds::core::pod::reconcile::EphemeralVolumeController;
use wheelhouse_kinds::core::pod::reconcile::PodGarbageCollector;
use wheelhouse_kinds::core::pod::reconcile::StaleDisruptionController;
use wheelhouse_kinds::core::pod::validate::containers::Around;
use wheelhouse_kinds::core::pod::validate::volumes::ByName;
use wheelhouse_kinds::core::podtemplate::PodTemplateKind;
use wheelhouse_kinds::core::replicationcontroller::ReplicationControllerKind;
use wheelhouse_kinds::core::replicationcontroller::reconcile::ReplicationControllerController;
use wheelhouse_kinds::core::resourcequota::ResourceQuotaKind;
use wheelhouse_kinds::core::secret::SecretKind;
use wheelhouse_kinds::core::secret::bootstrap_token::BootstrapToken;
use wheelhouse_kinds::core::secret::reconcile::TokenCleanerController;
use wheelhouse_kinds::core::service::ServiceKind;
use wheelhouse_kinds::core::service::reconcile::EndpointSliceController;
use wheelhouse_kinds::core::service::reconcile::EndpointSliceMirroringController;
use wheelhouse_kinds::core::service::reconcile::EndpointsController;
use wheelhouse_kinds::core::serviceaccount::ServiceAccountKind;
use wheelhouse_kinds::core::serviceaccount::reconcile::ServiceAccountController;
use wheelhouse_kinds::discovery::endpointslice::EndpointSliceKind;
use wheelhouse_kinds::fleet::account_settings::AccountSettings;
use wheelhouse_kinds::fleet::account_settings::AccountSettingsKind;
use wheelhouse_kinds::fleet::account_settings::AccountSettingsSpec;
use wheelhouse_kinds::fleet::account_settings::ClaimMappings;
use wheelhouse_kinds::fleet::account_settings::ClaimOrExpression;
use wheelhouse_kinds::fleet::account_settings::ClaimValidationRule;
use wheelhouse_kinds::fleet::account_settings::ExtraMapping;
use wheelhouse_kinds::fleet::account_settings::Login;
use wheelhouse_kinds::fleet::account_settings::PrefixedClaim;
use wheelhouse_kinds::fleet::account_settings::Revoked;
use wheelhouse_kinds::fleet::account_settings::UserValidationRule;
use wheelhouse_kinds::fleet::api_key::ApiKeyKind;
use wheelhouse_kinds::fleet::api_key::ApiKeySpec;
use wheelhouse_kinds::fleet::api_key::NoStatus;
use wheelhouse_kinds::fleet::audit_policy::AuditPolicyKind;
use wheelhouse_kinds::fleet::audit_policy::AuditPolicySpec;
use wheelhouse_kinds::fleet::cluster::ClusterKind;
use wheelhouse_kinds::fleet::cluster::ClusterSpec;
use wheelhouse_kinds::fleet::cluster::ClusterStatus;
use wheelhouse_kinds::fleet::cluster::MemberStatus;
use wheelhouse_kinds::fleet::cluster::addresses::AddressList;
use wheelhouse_kinds::fleet::cluster::backup::Origin;
use wheelhouse_kinds::fleet::cluster::backup::OriginKind;
use wheelhouse_kinds::fleet::cluster::backup::RestorePhase;
use wheelhouse_kinds::fleet::cluster::backup::RestoreStatus;
use wheelhouse_kinds::fleet::cluster::public_issuer::IssuerKey;
use wheelhouse_kinds::fleet::cluster::settings::ClusterSettings;
use wheelhouse_kinds::fleet::cluster::settings::Setting;
use wheelhouse_kinds::fleet::cluster::settings::Shape;
use wheelhouse_kinds::fleet::cluster::upgrade::AppliedVersion;
use wheelhouse_kinds::fleet::cluster::upgrade::Direction;
use wheelhouse_kinds::fleet::cluster::upgrade::Minor;
use wheelhouse_kinds::fleet::cluster::upgrade::UpgradeStatus;
use wheelhouse_kinds::fleet::conditions::Reading;
use wheelhouse_kinds::fleet::control_plane_replica::ClusterRef;
use wheelhouse_kinds::fleet::control_plane_replica::ControlPlaneReplica;
use wheelhouse_kinds::fleet::control_plane_replica::ControlPlaneReplicaKind;
use wheelhouse_kinds::fleet::control_plane_replica::ReplicaSpec;
use wheelhouse_kinds::fleet::control_plane_replica::ReplicaStatus;
use wheelhouse_kinds::fleet::destinations::Destinations;
use wheelhouse_kinds::fleet::destinations::DestinationsKind;
use wheelhouse_kinds::fleet::destinations::DestinationsSpec;
use wheelhouse_kinds::fleet::destinations::Otlp;
use wheelhouse_kinds::fleet::destinations::Secrets;
use wheelhouse_kinds::fleet::destinations::Topic;
use wheelhouse_kinds::fleet::host::Host;
use wheelhouse_kinds::fleet::host::HostAddresses;
use wheelhouse_kinds::fleet::host::HostCapacity;
use wheelhouse_kinds::fleet::host::HostKind;
use wheelhouse_kinds::fleet::host::HostMinors;
use wheelhouse_kinds::fleet::host::HostSpec;
use wheelhouse_kinds::fleet::host::HostStatus;
use wheelhouse_kinds::fleet::limits::Limit;
use wheelhouse_kinds::fleet::limits::Limits;
use wheelhouse_kinds::fleet::meter::Amounts;
use wheelhouse_kinds::fleet::meter::Meter;
use wheelhouse_kinds::fleet::meter::MeterKind;
use wheelhouse_kinds::fleet::meter::MeterSpec;
use wheelhouse_kinds::fleet::meter::Month;
use wheelhouse_kinds::fleet::meter::Row;
use wheelhouse_kinds::fleet::node_group::InstanceStatus;
use wheelhouse_kinds::fleet::node_group::Launch;
use wheelhouse_kinds::fleet::node_group::NodeGroupKind;
use wheelhouse_kinds::fleet::node_group::NodeGroupSpec;
use wheelhouse_kinds::fleet::node_group::NodeGroupStatus;
use wheelhouse_kinds::fleet::node_group::ProviderKind;
use wheelhouse_kinds::fleet::node_group::Template;
use wheelhouse_kinds::fleet::notification::NotificationKind;
use wheelhouse_kinds::fleet::notification::NotificationSpec;
use wheelhouse_kinds::fleet::role::Grants;
use wheelhouse_kinds::fleet::tenant::TenantKind;
use wheelhouse_kinds::fleet::tenant::TenantSpec;
use wheelhouse_kinds::fleet::tenant::TenantStatus;
use wheelhouse_kinds::flowcontrol::flowschema::FlowSchemaKind;
use wheelhouse_kinds::flowcontrol::flowschema::reconcile::DanglingController;
use wheelhouse_kinds::flowcontrol::prioritylevelconfiguration::PriorityLevelConfigurationKind;
use wheelhouse_kinds::framework::cluster_state::Allocator;
use wheelhouse_kinds::framework::cluster_state::ApiResult;
use wheelhouse_kinds::framework::cluster_state::ClusterContext;
use wheelhouse_kinds::framework::cluster_state::ClusterValidation;
use wheelhouse_kinds::framework::cluster_state::Reservation;
use wheelhouse_kinds::framework::deletion::Deletion;
use wheelhouse_kinds::framework::deletion::GarbageCollection;
use wheelhouse_kinds::framework::dependency::Dependency;
use wheelhouse_kinds::framework::entry::Behaviour;
use wheelhouse_kinds::framework::follower::Difference;
use wheelhouse_kinds::framework::follower::Follower;
use wheelhouse_kinds::framework::kind::Action;
use wheelhouse_kinds::framework::kind::Column;
use wheelhouse_kinds::framework::kind::Dropping;
use wheelhouse_kinds::framework::kind::GatedError;
use wheelhouse_kinds::framework::kind::KindInfo;
use wheelhouse_kinds::framework::kind::LaterField;
use wheelhouse_kinds::framework::kind::NameRule;
use wheelhouse_kinds::framework::kind::OtherVersion;
use wheelhouse_kinds::framework::kind::Prepared;
use wheelhouse_kinds::framework::kind::RequestContext;
use wheelhouse_kinds::framework::kind::Requester;
use wheelhouse_kinds::framework::kind::Typed;
use wheelhouse_kinds::framework::kind::TypedKind;
use wheelhouse_kinds::framework::kind::Verb;
use wheelhouse_kinds::framework::owned::Claim;
use wheelhouse_kinds::framework::plan::DeleteOptions;
use wheelhouse_kinds::framework::plan::Effect;
use wheelhouse_kinds::framework::plan::EffectKind;
use wheelhouse_kinds::framework::plan::EventNote;
use wheelhouse_kinds::framework::plan::EventType;
use wheelhouse_kinds::framework::plan::Plan;
use wheelhouse_kinds::framework::pod_facts::NamedPort;
use wheelhouse_kinds::framework::pod_facts::PodFacts;
use wheelhouse_kinds::framework::reconciler::AnyReconciler;
use wheelhouse_kinds::framework::reconciler::Context;
use wheelhouse_kinds::framework::reconciler::Reconciler;
use wheelhouse_kinds::framework::reconciler::Trigger;
use wheelhouse_kinds::framework::restore::Adapt;
use wheelhouse_kinds::framework::restore::Casualty;
use wheelhouse_kinds::framework::restore::Collects;
use wheelhouse_kinds::framework::restore::Present;
use wheelhouse_kinds::framework::restore::Reconnection;
use wheelhouse_kinds::framework::service_network::ServiceNetwork;
use wheelhouse_kinds::framework::strategy::FieldPaths;
use wheelhouse_kinds::framework::strategy::MetadataCheck;
use wheelhouse_kinds::framework::strategy::QuotaRole;
use wheelhouse_kinds::framework::strategy::StatusMetadataCheck;
use wheelhouse_kinds::framework::strategy::Strategy;
use wheelhouse_kinds::framework::view::ObjectChange;
use wheelhouse_kinds::framework::view::RecordError;
use wheelhouse_kinds::framework::view::ResourceName;
use wheelhouse_kinds::framework::view::Sweeper;
use wheelhouse_kinds::framework::view::View;
use wheelhouse_kinds::framework::warnings::Warnings;
use wheelhouse_kinds::framework::warnings::WarningsHook;
use wheelhouse_kinds::networking::ingress::IngressKind;
use wheelhouse_kinds::networking::ingressclass::IngressClassKind;
use wheelhouse_kinds::networking::ipaddress::IPAddressKind;
use wheelhouse_kinds::networking::ipaddress::reconcile::AddressRepair;
use wheelhouse_kinds::networking::networkpolicy::NetworkPolicyKind;
use wheelhouse_kinds::networking::servicecidr::ServiceCIDRKind;
use wheelhouse_kinds::networking::servicecidr::reconcile::ServiceCidrController;
use wheelhouse_kinds::node::runtimeclass::RuntimeClassKind;
use wheelhouse_kinds::policy::poddisruptionbudget::PodDisruptionBudgetKind;
use wheelhouse_kinds::policy::poddisruptionbudget::reconcile::BudgetController;
use wheelhouse_kinds::policy::poddisruptionbudget::reconcile::DisruptionController;
use wheelhouse_kinds::rbac::clusterrole::ClusterRoleKind;
use wheelhouse_kinds::rbac::clusterrole::reconcile::ClusterRoleAggregation;
use wheelhouse_kinds::rbac::clusterrolebinding::ClusterRoleBindingKind;
use wheelhouse_kinds::rbac::role::RoleKind;
use wheelhouse_kinds::rbac::rolebinding::RoleBindingKind;
use wheelhouse_kinds::reconciler::testing::World;
use wheelhouse_kinds::registry::Group;
use wheelhouse_kinds::registry::Registry;
use wheelhouse_kinds::resource::deviceclass::DeviceClassKind;
use wheelhouse_kinds::resource::devicetaintrule::DeviceTaintRule;
use wheelhouse_kinds::resource::devicetaintrule::DeviceTaintRuleKind;
use wheelhouse_kinds::resource::devicetaintrule::DeviceTaintRuleSpec;
use wheelhouse_kinds::resource::devicetaintrule::DeviceTaintRuleStatus;
use wheelhouse_kinds::resource::devicetaintrule::DeviceTaintSelector;
use wheelhouse_kinds::resource::resourceclaim::ResourceClaimKind;
use wheelhouse_kinds::resource::resourceclaimtemplate::ResourceClaimTemplateKind;
use wheelhouse_kinds::resource::resourceslice::ResourceSliceKind;
use wheelhouse_kinds::scheduling::priorityclass::PriorityClassKind;
use wheelhouse_kinds::storage::csidriver::CSIDriverKind;
use wheelhouse_kinds::storage::csinode::CSINodeKind;
use wheelhouse_kinds::storage::csistoragecapacity::CSIStorageCapacityKind;
use wheelhouse_kinds::storage::storageclass::StorageClassKind;
use wheelhouse_kinds::storage::volumeattachment::VolumeAttachmentKind;
use wheelhouse_kinds::storage::volumeattributesclass::VolumeAttributesClassKind;
use wheelhouse_kinds::storage::volumeattributesclass::reconcile::VacProtectionController;
use wheelhouse_kinds::storagemigration::storageversionmigration::StorageVersionMigration;
use wheelhouse_kinds::storagemigration::storageversionmigration::StorageVersionMigrationKind;
use wheelhouse_kinds::storagemigration::storageversionmigration::StorageVersionMigrationSpec;
use wheelhouse_kinds::storagemigration::storageversionmigration::StorageVersionMigrationStatus;
use wheelhouse_kinds::storagemigration::storageversionmigration::reconcile::MigrationController;
use wheelhouse_meta::apply::ApplyError;
use wheelhouse_meta::apply::Comparison;
use wheelhouse_meta::apply::ConfigurationError;
use wheelhouse_meta::apply::Conflicts;
use wheelhouse_meta::apply::FieldsError;
use wheelhouse_meta::apply::Managed;
use wheelhouse_meta::apply::ManagedError;
use wheelhouse_meta::apply::Manager;
use wheelhouse_meta::apply::ManagerId;
use wheelhouse_meta::apply::Owned;
use wheelhouse_meta::apply::ParsePathElementError;
use wheelhouse_meta::apply::PathElement;
use wheelhouse_meta::apply::ReplicaPaths;
use wheelhouse_meta::apply::Set;
use wheelhouse_meta::apply::SingleVersion;
use wheelhouse_meta::duration::GoDuration;
use wheelhouse_meta::duration::ParseDurationError;
use wheelhouse_meta::field::BadValue;
use wheelhouse_meta::field::ErrorList;
use wheelhouse_meta::field::FieldError;
use wheelhouse_meta::field::FieldErrorKind;
use wheelhouse_meta::goregex::Pattern;
use wheelhouse_meta::gvk::GroupKind;
use wheelhouse_meta::gvk::GroupVersion;
use wheelhouse_meta::gvk::GroupVersionKind;
use wheelhouse_meta::gvk::GroupVersionResource;
use wheelhouse_meta::gvk::ParseGroupVersionError;
use wheelhouse_meta::intstr::ScaleError;
use wheelhouse_meta::object::OwnerRef;
use wheelhouse_meta::object::PartialObject;
use wheelhouse_meta::patch::PatchError;
use wheelhouse_meta::quantity::ParseQuantityError;
use wheelhouse_meta::selector::FieldOperator;
use wheelhouse_meta::selector::FieldSelector;
use wheelhouse_meta::selector::FieldSelectorError;
use wheelhouse_meta::selector::Operator;
use wheelhouse_meta::selector::Requirement;
use wheelhouse_meta::selector::SelectorError;
use wheelhouse_meta::status::ListMeta;
use wheelhouse_meta::status::Reason;
use wheelhouse_meta::status::Status;
use wheelhouse_meta::status::StatusCause;
use wheelhouse_meta::status::StatusDetails;
use wheelhouse_meta::table::IncludeObject;
use wheelhouse_meta::table::TableOptionsError;
use wheelhouse_meta::validation::LabelSelectorOptions;
use wheelhouse_meta::validation::NameFormat;
use wheelhouse_pki::AltName;
use wheelhouse_pki::Authority;
use wheelhouse_pki::AuthorityError;
use wheelhouse_pki::BundleError;
use wheelhouse_pki::CertificateInfo;
use wheelhouse_pki::CertificateRequest;
use wheelhouse_pki::ClusterBundle;
use wheelhouse_pki::EcKey;
use wheelhouse_pki::ImportError;
use wheelhouse_pki::ImportField;
use wheelhouse_pki::ImportProblem;
use wheelhouse_pki::ImportedKeys;
use wheelhouse_pki::KeyKind;
use wheelhouse_pki::KeyPair;
use wheelhouse_pki::KeyPairError;
use wheelhouse_pki::KeyUses;
use wheelhouse_pki::Kubeconfig;
use wheelhouse_pki::Leaf;
use wheelhouse_pki::PemBlock;
use wheelhouse_pki::PodKey;
use wheelhouse_pki::RequestError;
use wheelhouse_pki::RsaKey;
use wheelhouse_pki::SealError;
use wheelhouse_pki::SealingKey;
use wheelhouse_pki::SharedKey;
use wheelhouse_pki::StubRequestError;
use wheelhouse_pki::Validity;
use wheelhouse_runtime::boxed::BoxFuture;
use wheelhouse_runtime::boxed::BoxStream;
use wheelhouse_runtime::boxed::ByteStream;
use wheelhouse_runtime::budget::Account;
use wheelhouse_runtime::budget::Charge;
use wheelhouse_runtime::budget::Exhausted;
use wheelhouse_runtime::certificate_files::CertificateFiles;
use wheelhouse_runtime::certificate_files::CertificateFilesError;
use wheelhouse_runtime::egress::Egress;
use wheelhouse_runtime::egress::EgressError;
use wheelhouse_runtime::egress::Filter;
use wheelhouse_runtime::egress::FlagError;
use wheelhouse_runtime::egress::issuers::Discovery;
use wheelhouse_runtime::egress::issuers::IssuerError;
use wheelhouse_runtime::egress::issuers::KeyCache;
use wheelhouse_runtime::egress::issuers::ParseKeys;
use wheelhouse_runtime::egress::issuers::Published;
use wheelhouse_runtime::egress::issuers::Source;
use wheelhouse_runtime::egress::issuers::UserInfoEndpoint;
use wheelhouse_runtime::fairness::cpu::CpuPool;
use wheelhouse_runtime::fairness::cpu::CpuShare;
use wheelhouse_runtime::fairness::cpu_time::CpuBudget;
use wheelhouse_runtime::fairness::lanes::Lanes;
use wheelhouse_runtime::forward_proxy::ForwardProxy;
use wheelhouse_runtime::forward_proxy::InvalidProxy;
use wheelhouse_runtime::gather::Cork;
use wheelhouse_runtime::gather::Corked;
use wheelhouse_runtime::gather::Gather;
use wheelhouse_runtime::handover::Keeper;
use wheelhouse_runtime::metrics::Collection;
use wheelhouse_runtime::metrics::Counter;
use wheelhouse_runtime::metrics::Exposition;
use wheelhouse_runtime::metrics::Fold;
use wheelhouse_runtime::metrics::Gauge;
use wheelhouse_runtime::metrics::Histogram;
use wheelhouse_runtime::metrics::Labels;
use wheelhouse_runtime::metrics::Metrics;
use wheelhouse_runtime::problems::InvalidConfiguration;
use wheelhouse_runtime::problems::Problems;
use wheelhouse_runtime::proxies::InvalidNetwork;
use wheelhouse_runtime::proxies::ProxyNetwork;
use wheelhouse_runtime::proxy::Header;
use wheelhouse_runtime::proxy::ProxyError;
use wheelhouse_runtime::removal::Loss;
use wheelhouse_runtime::removal::Removal;
use wheelhouse_runtime::shutdown::Stop;
use wheelhouse_runtime::shutdown::StopHandle;
use wheelhouse_runtime::tasks::Tasks;
use wheelhouse_runtime::telemetry::LogFormat;
use wheelhouse_runtime::telemetry::TelemetryError;
use wheelhouse_runtime::telemetry::TelemetryGuard;
use wheelhouse_runtime::tls::CertificateSlot;
use wheelhouse_runtime::tls::TlsError;
use wheelhouse_schema::ApiTime;
use wheelhouse_schema::Catalog;
use wheelhouse_schema::Choice;
use wheelhouse_schema::DecodeError;
use wheelhouse_schema::Decoded;
use wheelhouse_schema::FieldValidation;
use wheelhouse_schema::Gate;
use wheelhouse_schema::Layout;
use wheelhouse_schema::List;
use wheelhouse_schema::ListKind;
use wheelhouse_schema::Name;
use wheelhouse_schema::Presence;
use wheelhouse_schema::Schema;
use wheelhouse_schema::Slot;
use wheelhouse_schema::Struct;
use wheelhouse_schema::StructRef;
use wheelhouse_schema::UnknownMinor;
use wheelhouse_schema::Wording;
use wheelhouse_schema::openapi::Addition;
use wheelhouse_schema::openapi::Document;
use wheelhouse_schema::openapi::Documents;
use wheelhouse_schema::openapi::V3Part;
use wheelhouse_schema::protobuf::Message;
use wheelhouse_schema::protobuf::ProtobufError;
use wheelhouse_schema::protobuf::Unknown;
use wheelhouse_schema::quantity::QuantityError;
use wheelhouse_schema::sample::Sampler;
use wheelhouse_schema::scan::Scanner;
use wheelhouse_streaming::carry::Form;
use wheelhouse_streaming::channels::FromClient;
use wheelhouse_streaming::channels::Protocol;
use wheelhouse_streaming::exec::Wanted;
use wheelhouse_streaming::spdy::headers::Decoder;
use wheelhouse_streaming::spdy::headers::Encoder;
use wheelhouse_streaming::spdy::headers::Headers;
use wheelhouse_streaming::spdy::session::Session;
use wheelhouse_streaming::spdy::session::StreamReader;
use wheelhouse_streaming::spdy::session::StreamWriter;
use wheelhouse_streaming::websocket::frame::Opcode;
use wheelhouse_streaming::websocket::socket::Reader;
use wheelhouse_streaming::websocket::socket::Writer;
use wheelhouse_tenant_client::ApiError;
use wheelhouse_tenant_client::Config;
use wheelhouse_tenant_client::Download;
use wheelhouse_tenant_client::FieldProblem;
use wheelhouse_tenant_client::Overrides;
use wheelhouse_tenant_client::ProfileError;
use wheelhouse_tenant_types::AgentBuild;
use wheelhouse_tenant_types::AgentState;
use wheelhouse_tenant_types::AgentUpgrade;
use wheelhouse_tenant_types::AgentUpgradeRequest;
use wheelhouse_tenant_types::Agents;
use wheelhouse_tenant_types::ApiKeyList;
use wheelhouse_tenant_types::ApiKeyRequest;
use wheelhouse_tenant_types::AuditEvent;
use wheelhouse_tenant_types::AuditPage;
use wheelhouse_tenant_types::AuditPolicyRequest;
use wheelhouse_tenant_types::AuditQuery;
use wheelhouse_tenant_types::Author;
use wheelhouse_tenant_types::AuthoredChange;
use wheelhouse_tenant_types::ChangeKind;
use wheelhouse_tenant_types::CloneSource;
use wheelhouse_tenant_types::ClusterAccessRequest;
use wheelhouse_tenant_types::ClusterList;
use wheelhouse_tenant_types::ClusterPatch;
use wheelhouse_tenant_types::ClusterRequest;
use wheelhouse_tenant_types::Condition;
use wheelhouse_tenant_types::CreatorQuery;
use wheelhouse_tenant_types::CredentialList;
use wheelhouse_tenant_types::CredentialRequest;
use wheelhouse_tenant_types::DeletedClusters;
use wheelhouse_tenant_types::DestinationRequest;
use wheelhouse_tenant_types::DestinationState;
use wheelhouse_tenant_types::DestinationStatus;
use wheelhouse_tenant_types::DestinationTest;
use wheelhouse_tenant_types::Diff;
use wheelhouse_tenant_types::DiffQuery;
use wheelhouse_tenant_types::Export;
use wheelhouse_tenant_types::ExportQuery;
use wheelhouse_tenant_types::FirstApiKey;
use wheelhouse_tenant_types::IdentityProvider;
use wheelhouse_tenant_types::IdentityProviderRequest;
use wheelhouse_tenant_types::ImportAttempt;
use wheelhouse_tenant_types::ImportBatch;
use wheelhouse_tenant_types::ImportKeys;
use wheelhouse_tenant_types::ImportRecord;
use wheelhouse_tenant_types::ImportReport;
use wheelhouse_tenant_types::ImportRequest;
use wheelhouse_tenant_types::ImportStart;
use wheelhouse_tenant_types::Instance;
use wheelhouse_tenant_types::InstanceState;
use wheelhouse_tenant_types::IssuedCredential;
use wheelhouse_tenant_types::IssuedCredentials;
use wheelhouse_tenant_types::Items;
use wheelhouse_tenant_types::JoinFailure;
use wheelhouse_tenant_types::JoinScript;
use wheelhouse_tenant_types::MemberRequest;
use wheelhouse_tenant_types::MeteredCluster;
use wheelhouse_tenant_types::MonthQuery;
use wheelhouse_tenant_types::MonthlyUsage;
use wheelhouse_tenant_types::NetworkRequest;
use wheelhouse_tenant_types::NewApiKey;
use wheelhouse_tenant_types::NewKubeconfig;
use wheelhouse_tenant_types::NewNodeToken;
use wheelhouse_tenant_types::NewTenant;
use wheelhouse_tenant_types::NodeAgent;
use wheelhouse_tenant_types::NodeGroupList;
use wheelhouse_tenant_types::NodeGroupPatch;
use wheelhouse_tenant_types::NodeGroupRequest;
use wheelhouse_tenant_types::NodeGroupState;
use wheelhouse_tenant_types::NodeTokenRequest;
use wheelhouse_tenant_types::ObjectName;
use wheelhouse_tenant_types::OtlpRequest;
use wheelhouse_tenant_types::OtlpTarget;
use wheelhouse_tenant_types::PageQuery;
use wheelhouse_tenant_types::Preset;
use wheelhouse_tenant_types::ProviderLogin;
use wheelhouse_tenant_types::ProviderLoginRequest;
use wheelhouse_tenant_types::ProviderTest;
use wheelhouse_tenant_types::ProviderTestRequest;
use wheelhouse_tenant_types::ProviderWarnings;
use wheelhouse_tenant_types::Providers;
use wheelhouse_tenant_types::RestoreAction;
use wheelhouse_tenant_types::RestoreObjectsRequest;
use wheelhouse_tenant_types::RestoreRequest;
use wheelhouse_tenant_types::RestoredObject;
use wheelhouse_tenant_types::RestoredObjects;
use wheelhouse_tenant_types::RoleKeyRequest;
use wheelhouse_tenant_types::S3Request;
use wheelhouse_tenant_types::S3Target;
use wheelhouse_tenant_types::SettingValues;
use wheelhouse_tenant_types::Settings;
use wheelhouse_tenant_types::SettingsPatch;
use wheelhouse_tenant_types::SignUp;
use wheelhouse_tenant_types::Taint;
use wheelhouse_tenant_types::UndeleteRequest;
use wheelhouse_tenant_types::UndoRequest;
use wheelhouse_tenant_types::UpgradeRequest;
use wheelhouse_tenant_types::UpgradeResult;
use wheelhouse_tenant_types::UsageHours;
use wheelhouse_tenant_types::UsageSample;
use wheelhouse_tenant_types::UserQuery;
use wheelhouse_tenant_types::Version;
use wheelhouse_tenant_types::VersionState;
use wheelhouse_tenant_types::WaitQuery;
use wheelhouse_tenant_types::WebhookRequest;
use wheelhouse_tenant_types::WebhookTarget;
use wheelhouse_tenant_types::agent_protocol::AgentNode;
use wheelhouse_tenant_types::agent_protocol::Order;
use wheelhouse_tenant_types::offer::MachineType;
use wheelhouse_tenant_types::offer::Offer;
use wheelhouse_tenant_types::offer::Offers;
use wheelhouse_tenant_types::offer::Registration;
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::GeneralName;
use x509_parser::x509::X509Name;
const _: () = { use wheelhouse_access::{Answer, Attributes, Decision, FieldRequirement, Identity, Lookups, MemoryLookups, Target, User, admission, attributes, audit, authn, authorizer, bootstrap, claim_status, field_selector, impersonation, lookups, rbac, review, time, token, user}; };
const _: () = { use wheelhouse_access::admission::{Notes, Operation, Plugin, Request, awaited_account, certificates, may_fail_halfway, mutate, node_groups, node_restriction, quota, resources, server, validate, webhooks}; };
const _: () = { use wheelhouse_access::admission::certificates::{check}; };
const _: () = { use wheelhouse_access::admission::node_groups::{USER}; };
const _: () = { use wheelhouse_access::admission::node_restriction::{validate}; };
const _: () = { use wheelhouse_access::admission::quota::{charge, concerns, count, counted_resources, settle, usage}; };
const _: () = { use wheelhouse_access::admission::resources::{Resources, add, of_pod, read}; };
const _: () = { use wheelhouse_access::admission::server::{Alone, Matched, Place, Server}; };
const _: () = { use wheelhouse_access::admission::webhooks::{Answered, Hook, Refusal, Seen, hooks}; };
const _: () = { use wheelhouse_access::attributes::{Attributes, Decision, FieldRequirement, Target}; };
const _: () = { use wheelhouse_access::audit::{Detail, Entry, EntryStatus, Event, EventStage, Level, OPERATOR, ObjectRef, Policy, PolicyError, Receipt, Record, SERVICE_USER, Stage, Verdict, annotation, cut, is_recorded, is_service}; };
const _: () = { use wheelhouse_access::audit::annotation::{CHANGES, CLUSTER, COMMITTED, COUNT, GAP, KEY_ID, LOST, MESSAGE, NOTIFICATION, OMITTED, RECOVERED, REPLICA, REVISION, SEQUENCE, STATE}; };
const _: () = { use wheelhouse_access::authn::{CREDENTIAL_ID, InvalidToken, authenticated, bearer_token, bootstrap_token, cluster_token, credential, jwt, legacy_use, service_account, token, token_digest, x509}; };
const _: () = { use wheelhouse_access::authn::bootstrap_token::{authenticate}; };
const _: () = { use wheelhouse_access::authn::cluster_token::{ADMINS_GROUP, ClusterToken, LIFE, OpenError, PREFIX, TokenKey, VIEWERS_GROUP, group_of, with_role}; };
const _: () = { use wheelhouse_access::authn::credential::{SECRET_PREFIX, SECRET_TYPE, id_of, is_alive, secret_name}; };
const _: () = { use wheelhouse_access::authn::jwt::{Authenticator, KeySet, Purpose, Refusal, Token, UserInfo, Verified}; };
const _: () = { use wheelhouse_access::authn::legacy_use::{Class, LegacyUse}; };
const _: () = { use wheelhouse_access::authn::service_account::{Accepted, TokenError, accept}; };
const _: () = { use wheelhouse_access::authn::x509::{CertificateError, Verified, authenticate, certificates_from_pem, is_client_ca}; };
const _: () = { use wheelhouse_access::authorizer::{authorize, authorize_in, node}; };
const _: () = { use wheelhouse_access::authorizer::node::{NodeGraph, Nodes, authorize, authorize_in, each_reference, is_node, node_name, uses_secret}; };
const _: () = { use wheelhouse_access::bootstrap::{Change, NAMESPACES, Operation, PolicyObject, TEXTS, aggregation, objects, objects_of, plan, plan_in, policy_text}; };
const _: () = { use wheelhouse_access::bootstrap::aggregation::{plan}; };
const _: () = { use wheelhouse_access::claim_status::{check, forbidden_changes}; };
const _: () = { use wheelhouse_access::field_selector::{parse}; };
const _: () = { use wheelhouse_access::impersonation::{Impersonated, impersonate, impersonate_in}; };
const _: () = { use wheelhouse_access::lookups::{Answer, Identity, Lookups, MemoryLookups}; };
const _: () = { use wheelhouse_access::rbac::{Policy, PolicyError, PolicyKind, RoleNotFound, RoleRef, Rule, RulesFor, Subject, escalation, forbidden, policy, rule}; };
const _: () = { use wheelhouse_access::rbac::escalation::{check}; };
const _: () = { use wheelhouse_access::rbac::forbidden::{forbidden, sentence}; };
const _: () = { use wheelhouse_access::rbac::policy::{GROUP, Policy, PolicyError, PolicyKind, RoleNotFound, RoleRef, RulesFor, Subject}; };
const _: () = { use wheelhouse_access::rbac::rule::{Rule, compact_rules, uncovered}; };
const _: () = { use wheelhouse_access::review::{AccessReview, access, rules, self_subject, token}; };
const _: () = { use wheelhouse_access::time::{parse, rfc3339, rfc3339_micro}; };
const _: () = { use wheelhouse_access::token::{Bound, Claims, Issuer, KeyError, MAX_OUTSIDE_LIFE, PublicIssuer, Reference, SignatureError, SigningKey, TimeError, TokenRequest, VerifyingKey, limit_lifetime, request}; };
const _: () = { use wheelhouse_access::token::request::{DEFAULT_EXPIRATION, TokenRequest, create, shorten}; };
const _: () = { use wheelhouse_access::user::{User}; };
const _: () = { use wheelhouse_base::{Backoff, Clock, ClusterId, HostName, InvalidId, InvalidMoment, ManualClock, Moment, Point, ReplicaId, Revision, Span, SystemClock, Term, Timestamp, cidr, fnv, limits, phrases, rfc3339, routes, tunnel}; };
const _: () = { use wheelhouse_base::cidr::{IpNet, Ipv4Net, parse, parse_or_address, split}; };
const _: () = { use wheelhouse_base::fnv::{OFFSET64, extend64, hash32, hash64}; };
const _: () = { use wheelhouse_base::limits::{MAX_REQUEST_BYTES, MAX_VALUE_BYTES, RETAINED_REVISIONS, RETAINED_TIME}; };
const _: () = { use wheelhouse_base::phrases::{ALREADY_EXISTS, BEING_IMPORTED, EXCEEDED_QUOTA, OVERLAP, REMOVED_MEMBER, RESTORABLE_PERIODS, missing_name, not_found}; };
const _: () = { use wheelhouse_base::routes::{ALPN, BEAT, HostRoutes, KnownHost, MAX_LINE, ReplicaRoute, RoutesLine, SILENCE, host_server_name, peers_server_name}; };
const _: () = { use wheelhouse_base::tunnel::{API_PATH, CLIENT_HEADER, CONNECTION_WINDOW, KUBELET, MAX_STREAMS, PATH, PROTOCOL, REASON_HEADER, REPLICAS_PATH, REPLICAS_TARGET, Replicas, STREAM_WINDOW, replica_server_name}; };
const _: () = { use wheelhouse_cel::{Bindings, Budget, CompileError, DateTime, EvalError, Key, Program, Unordered, Value, authorization, check, names}; };
const _: () = { use wheelhouse_cel::authorization::{Asking, Authorizer, QUESTION_COST, Question, Resource, Ruling, Target}; };
const _: () = { use wheelhouse_cel::check::{Checked, Environment, ObjectType, Size, Type, check, check_stored}; };
const _: () = { use wheelhouse_cel::names::{WORDS, escape, unescape}; };
const _: () = { use wheelhouse_client::{Api, Client, ClientError, HttpsTransport, Identity, ListOptions, PatchKind, ResponseBody, Target, TlsOptions, Transport, TransportError, WatchEvent, Watcher, continue_trace, dial, empty_body, events, executor, feed, full_body, informer, kubeconfig, may_repeat, queue, resources, text_file, use_proxy_from_environment, yaml}; };
const _: () = { use wheelhouse_client::events::{EventQueue, EventRecorder, Reporter}; };
const _: () = { use wheelhouse_client::executor::{Executor}; };
const _: () = { use wheelhouse_client::feed::{FRAME_BYTES, Fields, INITIAL_EVENTS_END, MEDIA_TYPE, frame}; };
const _: () = { use wheelhouse_client::informer::{Change, Objects, Resource, follow, forward, keep}; };
const _: () = { use wheelhouse_client::kubeconfig::{Connection, KubeconfigError, client, client_of_file, read}; };
const _: () = { use wheelhouse_client::queue::{BASE_DELAY, MAX_DELAY, WorkQueue}; };
const _: () = { use wheelhouse_client::resources::{Place, Resources}; };
const _: () = { use wheelhouse_client::text_file::{decode, read}; };
const _: () = { use wheelhouse_client::yaml::{for_users, plain, to_string}; };
const _: () = { use wheelhouse_kinds::{Action, Behaviour, Column, Entry, Group, Kind, KindInfo, NameRule, OtherVersion, Profile, Registry, RequestContext, Requester, Scope, Subresource, Typed, TypedKind, Verb, Verdict, admissionregistration, apiextensions, apiregistration, apps, autoscaling, backup, batch, certificates, coordination, core, discovery, fleet, flowcontrol, framework, kind, networking, node, owned, plan, policy, rbac, reconciler, registry, resource, scale, scheduling, storage, storagemigration, subresource, table, time, typed, validation, view, virtuals}; };
const _: () = { use wheelhouse_kinds::admissionregistration::{GROUP, client_config, mutatingadmissionpolicy, mutatingadmissionpolicybinding, mutatingwebhookconfiguration, review_versions, validatingadmissionpolicy, validatingadmissionpolicybinding, validatingwebhookconfiguration}; };
const _: () = { use wheelhouse_kinds::admissionregistration::client_config::{service, url}; };
const _: () = { use wheelhouse_kinds::admissionregistration::mutatingadmissionpolicy::{MutatingAdmissionPolicyKind}; };
const _: () = { use wheelhouse_kinds::admissionregistration::mutatingadmissionpolicybinding::{MutatingAdmissionPolicyBindingKind}; };
const _: () = { use wheelhouse_kinds::admissionregistration::mutatingwebhookconfiguration::{MutatingWebhookConfigurationKind}; };
const _: () = { use wheelhouse_kinds::admissionregistration::validatingadmissionpolicy::{ValidatingAdmissionPolicyKind, reconcile}; };
const _: () = { use wheelhouse_kinds::admissionregistration::validatingadmissionpolicy::reconcile::{PolicyStatusController}; };
const _: () = { use wheelhouse_kinds::admissionregistration::validatingadmissionpolicybinding::{ValidatingAdmissionPolicyBindingKind}; };
const _: () = { use wheelhouse_kinds::admissionregistration::validatingwebhookconfiguration::{ValidatingWebhookConfigurationKind}; };
const _: () = { use wheelhouse_kinds::admissionregistration::review_versions::{KNOWN, common, validate}; };
const _: () = { use wheelhouse_kinds::apiextensions::{builtin, customresource, customresourcedefinition, names}; };
const _: () = { use wheelhouse_kinds::apiextensions::builtin::{hides, hides_in, owns_storage, owns_storage_in}; };
const _: () = { use wheelhouse_kinds::apiextensions::customresource::{CustomResource, JsonPath, ScalePaths, VersionSchema, conversion, entries, entries_in, entries_with_schemas, entries_within, rules, validate, version_order}; };
const _: () = { use wheelhouse_kinds::apiextensions::customresource::rules::{Rules, compile, compile_in}; };
const _: () = { use wheelhouse_kinds::apiextensions::customresource::validate::{Validator, compile}; };
const _: () = { use wheelhouse_kinds::apiextensions::customresource::conversion::{Webhook, failed}; };
const _: () = { use wheelhouse_kinds::apiextensions::customresourcedefinition::{CLEANUP_FINALIZER, CustomResourceDefinitionKind, Summary, SummarySpec, SummaryVersion, begin_deletion, is_true, reconcile}; };
const _: () = { use wheelhouse_kinds::apiextensions::customresourcedefinition::reconcile::{CrdFinalizer, NamingConditionController}; };
const _: () = { use wheelhouse_kinds::apiextensions::names::{Allowance}; };
const _: () = { use wheelhouse_kinds::apiregistration::{apiservice}; };
const _: () = { use wheelhouse_kinds::apiregistration::apiservice::{APIServiceKind, AVAILABLE, reconcile}; };
const _: () = { use wheelhouse_kinds::apiregistration::apiservice::reconcile::{AutoRegisterController, AvailableController}; };
const _: () = { use wheelhouse_kinds::apps::{controllerrevision, daemonset, deployment, replicaset, statefulset}; };
const _: () = { use wheelhouse_kinds::apps::controllerrevision::{ControllerRevisionKind, history}; };
const _: () = { use wheelhouse_kinds::apps::controllerrevision::history::{History, REVISIONS, REVISION_LABEL, data_of, hash_of, name, pods_and_revisions, revision_of, template_of}; };
const _: () = { use wheelhouse_kinds::apps::daemonset::{DaemonSetKind, reconcile}; };
const _: () = { use wheelhouse_kinds::apps::daemonset::reconcile::{DaemonSetController}; };
const _: () = { use wheelhouse_kinds::apps::deployment::{DeploymentKind, reconcile}; };
const _: () = { use wheelhouse_kinds::apps::deployment::reconcile::{DeploymentController}; };
const _: () = { use wheelhouse_kinds::apps::replicaset::{ReplicaSetKind, reconcile}; };
const _: () = { use wheelhouse_kinds::apps::replicaset::reconcile::{ReplicaSetController, ranking, sync}; };
const _: () = { use wheelhouse_kinds::apps::replicaset::reconcile::ranking::{first_to_go}; };
const _: () = { use wheelhouse_kinds::apps::statefulset::{StatefulSetKind, reconcile}; };
const _: () = { use wheelhouse_kinds::apps::statefulset::reconcile::{StatefulSetController}; };
const _: () = { use wheelhouse_kinds::autoscaling::{horizontalpodautoscaler}; };
const _: () = { use wheelhouse_kinds::autoscaling::horizontalpodautoscaler::{HorizontalPodAutoscalerKind, reconcile}; };
const _: () = { use wheelhouse_kinds::autoscaling::horizontalpodautoscaler::reconcile::{HorizontalPodAutoscalerController, Memory}; };
const _: () = { use wheelhouse_kinds::backup::{Backup, Meaning, Rank, meaning, of, of_object}; };
const _: () = { use wheelhouse_kinds::batch::{cronjob, job}; };
const _: () = { use wheelhouse_kinds::batch::cronjob::{CronJobKind, reconcile}; };
const _: () = { use wheelhouse_kinds::batch::cronjob::reconcile::{CronJobController}; };
const _: () = { use wheelhouse_kinds::batch::job::{JobKind, reconcile, strategy, validate}; };
const _: () = { use wheelhouse_kinds::batch::job::reconcile::{JobController, TtlAfterFinishedController, finished}; };
const _: () = { use wheelhouse_kinds::batch::job::strategy::{CONTROLLER_UID, create, pod_labels}; };
const _: () = { use wheelhouse_kinds::batch::job::validate::{create, spec, status, update, update_in}; };
const _: () = { use wheelhouse_kinds::certificates::{certificatesigningrequest, clustertrustbundle, podcertificaterequest}; };
const _: () = { use wheelhouse_kinds::certificates::certificatesigningrequest::{CertificateSigningRequestKind, reconcile}; };
const _: () = { use wheelhouse_kinds::certificates::certificatesigningrequest::reconcile::{Approver, ApprovingController, CLIENT, CLIENT_KUBELET, CleanerController, KUBELET_SERVING, LEGACY_UNKNOWN, RequestController, SigningController}; };
const _: () = { use wheelhouse_kinds::certificates::clustertrustbundle::{ClusterTrustBundle, ClusterTrustBundleKind, ClusterTrustBundleSpec, reconcile}; };
const _: () = { use wheelhouse_kinds::certificates::clustertrustbundle::reconcile::{TrustBundlePublisher}; };
const _: () = { use wheelhouse_kinds::certificates::podcertificaterequest::{DENIED, FAILED, ISSUED, PodCertificateRequest, PodCertificateRequestKind, PodCertificateRequestSpec, PodCertificateRequestStatus, reconcile}; };
const _: () = { use wheelhouse_kinds::certificates::podcertificaterequest::reconcile::{CleanerController}; };
const _: () = { use wheelhouse_kinds::coordination::{lease}; };
const _: () = { use wheelhouse_kinds::coordination::lease::{LeaseKind}; };
const _: () = { use wheelhouse_kinds::core::{configmap, endpoints, event, limitrange, namespace, node, persistentvolume, persistentvolumeclaim, pod, podtemplate, replicationcontroller, resourcequota, secret, service, serviceaccount}; };
const _: () = { use wheelhouse_kinds::core::configmap::{ConfigMapKind, reconcile}; };
const _: () = { use wheelhouse_kinds::core::configmap::reconcile::{BootstrapSignerController}; };
const _: () = { use wheelhouse_kinds::core::endpoints::{EndpointsKind, validate}; };
const _: () = { use wheelhouse_kinds::core::endpoints::validate::{endpoints, ordinary_ip, protocol}; };
const _: () = { use wheelhouse_kinds::core::event::{EventKind}; };
const _: () = { use wheelhouse_kinds::core::limitrange::{LimitRangeKind}; };
const _: () = { use wheelhouse_kinds::core::namespace::{ACTIVE, FINALIZER_KUBERNETES, NamespaceKind, TERMINATING, reconcile}; };
const _: () = { use wheelhouse_kinds::core::namespace::reconcile::{NamespaceController, RootCaPublisher}; };
const _: () = { use wheelhouse_kinds::core::node::{LEAVING, NEWEST_ANNOTATION, NodeKind, affinity, declared_features, reconcile}; };
const _: () = { use wheelhouse_kinds::core::node::affinity::{NodeTerm, RequiredNodes}; };
const _: () = { use wheelhouse_kinds::core::node::declared_features::{INIT_CONTAINER_RESIZE, POD_LEVEL_RESIZE, RESTART_ALL_CONTAINERS, USER_NAMESPACES_HOST_NETWORK, WEBSOCKETS, missing, needed_by_pod, needed_by_update, of_node}; };
const _: () = { use wheelhouse_kinds::core::node::reconcile::{NodeDepartureController, NodeIpamController, NodeLifecycleController, PodRangeError, TaintEvictionController, TtlController}; };
const _: () = { use wheelhouse_kinds::core::persistentvolume::{PersistentVolumeKind, access_modes, matching, node_disk, reconcile, source, trash}; };
const _: () = { use wheelhouse_kinds::core::persistentvolume::matching::{OnNode, Search, best, class_of, is_reachable, misfit, refers_to}; };
const _: () = { use wheelhouse_kinds::core::persistentvolume::node_disk::{DIRECTORY_ANNOTATION, ENABLED_LABEL, PROVISIONER, Request, Step, claim_uid, is_volume_name, request_key, requests, volume_name}; };
const _: () = { use wheelhouse_kinds::core::persistentvolume::reconcile::{PvBinderController, PvProtectionController}; };
const _: () = { use wheelhouse_kinds::core::persistentvolume::trash::{ERASE_PREFIX, LIST_ANNOTATION, NODE_ANNOTATION, holds, listed, to_erase}; };
const _: () = { use wheelhouse_kinds::core::persistentvolumeclaim::{PersistentVolumeClaimKind, backup, reconcile, short_modes, validate}; };
const _: () = { use wheelhouse_kinds::core::persistentvolumeclaim::backup::{BINDING, Fate, fate, unbind, volume_name}; };
const _: () = { use wheelhouse_kinds::core::persistentvolumeclaim::reconcile::{PvcProtectionController}; };
const _: () = { use wheelhouse_kinds::core::persistentvolumeclaim::validate::{ACCESS_MODES, VOLUME_MODES, access_modes, create, spec, update}; };
const _: () = { use wheelhouse_kinds::core::pod::{PodKind, backup, binding, defaults, eviction, is_terminal, qos, qos_class, reconcile, restart, state, template, validate}; };
const _: () = { use wheelhouse_kinds::core::pod::backup::{as_submitted}; };
const _: () = { use wheelhouse_kinds::core::pod::binding::{POD_FIELDS, assign, validate}; };
const _: () = { use wheelhouse_kinds::core::pod::defaults::{or_text, pod, pod_in, pod_spec}; };
const _: () = { use wheelhouse_kinds::core::pod::eviction::{is_free, mark_disrupted, needs_budget, selects, spend}; };
const _: () = { use wheelhouse_kinds::core::pod::qos::{qos_class, qos_class_in}; };
const _: () = { use wheelhouse_kinds::core::pod::reconcile::{EphemeralVolumeController, PodGarbageCollector, StaleDisruptionController}; };
const _: () = { use wheelhouse_kinds::core::pod::restart::{all_may_restart, exit_code, may_restart}; };
const _: () = { use wheelhouse_kinds::core::pod::state::{DELETION_COST, availability, condition, deletion_cost, disrupted_since, is_active, is_ready, node, phase, ready_since, restarts}; };
const _: () = { use wheelhouse_kinds::core::pod::template::{apply_defaults, metadata, mismatch, same, validate}; };
const _: () = { use wheelhouse_kinds::core::pod::validate::{containers, one_of, pod, pod_create, pod_spec, quantity, resources, scheduling, volumes}; };
const _: () = { use wheelhouse_kinds::core::pod::validate::containers::{Around, ephemeral, init, is_sidecar, pull_policy, regular, trimmed_image}; };
const _: () = { use wheelhouse_kinds::core::pod::validate::resources::{container_resource_name, is_extended, is_huge_pages, is_standard, name_is_sound, validate, value_is_sound}; };
const _: () = { use wheelhouse_kinds::core::pod::validate::scheduling::{EFFECTS, affinity, gates, node_selector, node_selector_term, tolerations, topology_spread}; };
const _: () = { use wheelhouse_kinds::core::pod::validate::volumes::{ByName, FILE_MODE, csi_driver_name, has_source, local_descending_path, no_backsteps, validate}; };
const _: () = { use wheelhouse_kinds::core::podtemplate::{PodTemplateKind}; };
const _: () = { use wheelhouse_kinds::core::replicationcontroller::{ReplicationControllerKind, reconcile}; };
const _: () = { use wheelhouse_kinds::core::replicationcontroller::reconcile::{ReplicationControllerController}; };
const _: () = { use wheelhouse_kinds::core::resourcequota::{ResourceQuotaKind}; };
const _: () = { use wheelhouse_kinds::core::secret::{SecretKind, account_token, bootstrap_token, reconcile, types}; };
const _: () = { use wheelhouse_kinds::core::secret::account_token::{INVALID_SINCE_LABEL, LAST_USED_LABEL, NAME_ANNOTATION, TRACKING_CONFIG_MAP, UID_ANNOTATION, account_name, account_uid, date, is_listed, parse_date}; };
const _: () = { use wheelhouse_kinds::core::secret::bootstrap_token::{BootstrapToken, NAME_PREFIX, NODE_BOOTSTRAPPERS, TYPE}; };
const _: () = { use wheelhouse_kinds::core::secret::reconcile::{EXPIRED_KUBECONFIG_RETENTION, TokenCleanerController}; };
const _: () = { use wheelhouse_kinds::core::secret::types::{BASIC_AUTH, DOCKERCFG, DOCKERCONFIGJSON, OPAQUE, SERVICE_ACCOUNT_TOKEN, SSH_AUTH, TLS}; };
const _: () = { use wheelhouse_kinds::core::service::{HEADLESS, ServiceKind, families, is_external, is_headless, needs_cluster_ip, needs_health_check_port, needs_node_port, ranges, reconcile}; };
const _: () = { use wheelhouse_kinds::core::service::families::{assign}; };
const _: () = { use wheelhouse_kinds::core::service::ranges::{DEFAULT_RANGE}; };
const _: () = { use wheelhouse_kinds::core::service::reconcile::{EndpointSliceController, EndpointSliceMirroringController, EndpointsController}; };
const _: () = { use wheelhouse_kinds::core::serviceaccount::{ServiceAccountKind, reconcile}; };
const _: () = { use wheelhouse_kinds::core::serviceaccount::reconcile::{ServiceAccountController}; };
const _: () = { use wheelhouse_kinds::discovery::{endpointslice}; };
const _: () = { use wheelhouse_kinds::discovery::endpointslice::{EndpointSliceKind}; };
const _: () = { use wheelhouse_kinds::fleet::{API_VERSION, AccountSettings, ApiKey, AuditPolicy, Cluster, ControlPlaneReplica, Destinations, GROUP, Grant, Grants, Host, Meter, NodeGroup, Notification, Object, Role, SYSTEM_NAMESPACE, Tenant, VERSION, account_settings, api_key, audit_policy, cluster, conditions, control_plane_replica, destinations, host, kinds, limits, meter, node_group, notification, role, system_registry, tenant, tenant_namespace, tenant_of_namespace}; };
const _: () = { use wheelhouse_kinds::fleet::account_settings::{AccountSettings, AccountSettingsKind, AccountSettingsSpec, ClaimMappings, ClaimOrExpression, ClaimValidationRule, DEFAULT_LOGIN_HOURS, ExtraMapping, Issuer, Login, MAX_BYTES, MAX_CREDENTIAL_DAYS, MAX_LOGIN_HOURS, MAX_MEMBERS, MAX_PROVIDERS, MAX_REVOKED, Member, NAME, PLURAL, PrefixedClaim, Provider, REVOKED_FOR, Revoked, TOKEN_LIFETIME, UserValidationRule, member_name, provider_name}; };
const _: () = { use wheelhouse_kinds::fleet::api_key::{ApiKey, ApiKeyKind, ApiKeySpec, KUBERNETES_SCOPE, MAX_GROUPS, MAX_LOGINS, MAX_LOGINS_PER_USER, MAX_NAME, NoStatus, ROLE_SCOPE, SCOPE_LABEL, schema}; };
const _: () = { use wheelhouse_kinds::fleet::audit_policy::{AuditPolicy, AuditPolicyKind, AuditPolicySpec, MAX_POLICY_BYTES, PLURAL}; };
const _: () = { use wheelhouse_kinds::fleet::cluster::{Cluster, ClusterKind, ClusterSpec, ClusterStatus, DEFAULT_DNS, DEFAULT_ISSUER, DEFAULT_POD_CIDR, DEFAULT_REPLICAS, DEFAULT_SERVICE_CIDR, DEFAULT_STORAGE_QUOTA, DEFAULT_VERSION, DEVELOPMENT_ANNOTATION, FINALIZER, IssuerKey, Member, MemberStatus, Network, ROTATE_ISSUER_KEY_ANNOTATION, VERSIONS, addresses, backup, pod_cidr, pod_ranges, public_issuer, schema, service_cidr, settings, storage_quota, upgrade}; };
const _: () = { use wheelhouse_kinds::fleet::cluster::addresses::{ANNOTATION, AddressList, MAX_ALLOWED_ADDRESSES, address_range}; };
const _: () = { use wheelhouse_kinds::fleet::cluster::backup::{DELETED_LABEL, DeletedCluster, Origin, OriginKind, RESTORE_AUTHOR_ANNOTATION, Restore, RestorePhase, RestoreStatus, UNDELETED_ANNOTATION, UNDELETE_WINDOW}; };
const _: () = { use wheelhouse_kinds::fleet::cluster::pod_ranges::{ANNOTATION, DEFAULT_ADDITIONAL_POD_CIDRS, MAX_ADDITIONAL_POD_CIDRS}; };
const _: () = { use wheelhouse_kinds::fleet::cluster::public_issuer::{ANNOTATION, IssuerKey}; };
const _: () = { use wheelhouse_kinds::fleet::cluster::settings::{ClusterSettings, Setting, Shape, merge_patch, table}; };
const _: () = { use wheelhouse_kinds::fleet::cluster::settings::table::{AGENT_UPGRADE, ALL}; };
const _: () = { use wheelhouse_kinds::fleet::cluster::upgrade::{AppliedVersion, Direction, Finding, MAX_FINDINGS, Minor, ROLLBACK_WINDOW, Refusal, Report, Severity, Upgrade, UpgradePhase, UpgradeStatus, decide, offered}; };
const _: () = { use wheelhouse_kinds::fleet::conditions::{ARCHIVED, ARCHIVE_MISSING, DEGRADED, MEMORY_PRESSURE, PLACED, PROGRESSING, READY, Reading, WITHIN_LIMITS, WITHIN_QUOTA, find, is_true, reason, set, since}; };
const _: () = { use wheelhouse_kinds::fleet::conditions::reason::{BEHIND, DELETING, DISK_FULL, DRAINING, FAULTED, HEARTBEAT, HEARTBEAT_MISSED, LIMIT_REACHED, LOST, LOW_MEMORY, MEMBERS_CHANGING, NEAR_LIMIT, NEAR_QUOTA, NOT_PROVEN, NO_HOST, NO_QUORUM, PLACED, PROBE_FAILED, PROVEN, QUOTA_EXCEEDED, REPLICA_DOWN, RESTORE_FAILED, RESTORING, SERVING, SETTINGS_DIFFER, SETTLED, STARTING, SUSPENDED, UNREACHABLE, UNREADABLE, UP_TO_DATE}; };
const _: () = { use wheelhouse_kinds::fleet::control_plane_replica::{ClusterRef, ControlPlaneReplica, ControlPlaneReplicaKind, FINALIZER, ReplicaSpec, ReplicaStatus, Role, schema}; };
const _: () = { use wheelhouse_kinds::fleet::destinations::{Destination, Destinations, DestinationsKind, DestinationsSpec, Format, MAX_DESTINATIONS, MAX_ENTRIES, MAX_ENTRY_BYTES, NAME, Otlp, PLURAL, REMOVED_FOR, S3, Secrets, Topic, Webhook}; };
const _: () = { use wheelhouse_kinds::fleet::host::{EVACUATE_ANNOTATION, Host, HostAddresses, HostCapacity, HostKind, HostMinors, HostSpec, HostStatus, VISIBILITY_ANNOTATION, all_know_identity, all_know_visibility, capabilities, schema}; };
const _: () = { use wheelhouse_kinds::fleet::host::capabilities::{ANNOTATION, IDENTITY, LEDGER, NAMED_PROVIDERS, VISIBILITY, all_have, all_know_settings, of_this_build}; };
const _: () = { use wheelhouse_kinds::fleet::limits::{AUDIT_BYTES, Limit, Limits, NODES, NODE_STEP, Usage}; };
const _: () = { use wheelhouse_kinds::fleet::meter::{ARCHIVED_GIB_ANNOTATION, AUDIT_GIB_ANNOTATION, Amounts, KEPT_MONTHS, MAX_ROWS, MONTH_LABEL, Meter, MeterKind, MeterSpec, Month, OTHERS, PLURAL, Row, add, level}; };
const _: () = { use wheelhouse_kinds::fleet::meter::level::{ARCHIVED_GIB, AUDIT_GIB, NODES_PREFIX, RUNNING_REPLICAS, STORED_GIB, SUSPENDED_REPLICAS}; };
const _: () = { use wheelhouse_kinds::fleet::node_group::{Blocker, DEFAULT_DISK_GIB, DEFAULT_JOIN_DEADLINE_SECONDS, FIELD_MANAGER, FINALIZER, Failure, InstanceStatus, Launch, MAX_GROUP_NAME, MAX_LOCAL_SIZE, MAX_SIZE, NODE_LABEL, NodeGroup, NodeGroupKind, NodeGroupSpec, NodeGroupStatus, Provider, ProviderKind, Template, is_driver_word, reason, roll, state}; };
const _: () = { use wheelhouse_kinds::fleet::node_group::roll::{ANNOTATION, is_under_way, replaces, request, retires_template}; };
const _: () = { use wheelhouse_kinds::fleet::node_group::reason::{BLOCKED_BY_DISRUPTION_BUDGET, CLUSTER_NOT_READY, CLUSTER_UNREACHABLE, INSUFFICIENT_CAPACITY, JOIN_DEADLINE_EXCEEDED, NOT_ALLOWED, PROVIDER_REFUSED, PROVIDER_UNAVAILABLE, REPLACING, SCALING_DOWN, SCALING_UP}; };
const _: () = { use wheelhouse_kinds::fleet::notification::{Notification, NotificationKind, NotificationSpec, PLURAL}; };
const _: () = { use wheelhouse_kinds::fleet::role::{EVERY_CLUSTER, Grant, Grants, MAX_PATTERNS, Role, pattern}; };
const _: () = { use wheelhouse_kinds::fleet::tenant::{DEFAULT_CLUSTER_QUOTA, DEFAULT_NODE_QUOTA, FINALIZER, Quota, Tenant, TenantKind, TenantSpec, TenantStatus, schema}; };
const _: () = { use wheelhouse_kinds::flowcontrol::{flowschema, prioritylevelconfiguration}; };
const _: () = { use wheelhouse_kinds::flowcontrol::flowschema::{FlowSchemaKind, reconcile}; };
const _: () = { use wheelhouse_kinds::flowcontrol::flowschema::reconcile::{DanglingController}; };
const _: () = { use wheelhouse_kinds::flowcontrol::prioritylevelconfiguration::{PriorityLevelConfigurationKind}; };
const _: () = { use wheelhouse_kinds::framework::{backup, cluster_state, compare_overwrites, conversion, deletion, dependency, entry, follower, import, kind, owned, plan, pod_facts, reconciler, restore, review_versions, scale, selector_tree, service_network, strategy, subresource, table, time, typed, validation, view, warnings}; };
const _: () = { use wheelhouse_kinds::framework::backup::{Backup, Meaning, Rank}; };
const _: () = { use wheelhouse_kinds::framework::cluster_state::{Allocator, ApiResult, ClusterContext, ClusterState, ClusterValidation, Reservation}; };
const _: () = { use wheelhouse_kinds::framework::conversion::{Webhook, failed}; };
const _: () = { use wheelhouse_kinds::framework::deletion::{Container, Deletion, GarbageCollection, Propagation}; };
const _: () = { use wheelhouse_kinds::framework::dependency::{Dependency, Progress, deletions_last, in_order, same_object}; };
const _: () = { use wheelhouse_kinds::framework::entry::{Behaviour, Entry}; };
const _: () = { use wheelhouse_kinds::framework::follower::{Difference, Follower}; };
const _: () = { use wheelhouse_kinds::framework::import::{Import, RECREATED, SERVER_LEASES}; };
const _: () = { use wheelhouse_kinds::framework::kind::{Action, Column, Dropping, GatedError, Kind, KindInfo, LaterField, NameRule, OtherVersion, Prepared, RequestContext, Requester, Scope, Subresource, Typed, TypedKind, Verb, Verdict}; };
const _: () = { use wheelhouse_kinds::framework::owned::{Claim, claim, claim_with_finalizer, controller_of, controller_reference, generated_name, matches, pod_from_template, safe_encode, selector, without_finalizer}; };
const _: () = { use wheelhouse_kinds::framework::plan::{DeleteOptions, Effect, EffectKind, EventNote, EventType, MAX_OPERATIONS, Operation, PatchStrategy, Plan, Propagation}; };
const _: () = { use wheelhouse_kinds::framework::pod_facts::{NamedPort, PodFacts}; };
const _: () = { use wheelhouse_kinds::framework::reconciler::{ANY, AnyReconciler, Context, Failure, Reconciler, Trigger, group_of}; };
const _: () = { use wheelhouse_kinds::framework::restore::{Adapt, Casualty, Collects, Present, Reconnection, Restore, has_condition, keep, keep_annotations}; };
const _: () = { use wheelhouse_kinds::framework::review_versions::{KNOWN, common, validate}; };
const _: () = { use wheelhouse_kinds::framework::scale::{COLUMNS, ScalePaths, of, row, write}; };
const _: () = { use wheelhouse_kinds::framework::selector_tree::{allowed_values, path, walk}; };
const _: () = { use wheelhouse_kinds::framework::service_network::{ServiceNetwork}; };
const _: () = { use wheelhouse_kinds::framework::strategy::{FieldPaths, METADATA_AND_SPEC, MetadataCheck, QuotaRole, SPEC, STATUS, StatusMetadataCheck, Strategy}; };
const _: () = { use wheelhouse_kinds::framework::subresource::{SCALE, STATUS, part}; };
const _: () = { use wheelhouse_kinds::framework::table::{AGE, CREATED_AT, NAME, age, boolean, created_at, duration, integer, name, since, some_of, text, wide}; };
const _: () = { use wheelhouse_kinds::framework::time::{api_time, micro_time, timestamp}; };
const _: () = { use wheelhouse_kinds::framework::typed::{from_slice, from_value}; };
const _: () = { use wheelhouse_kinds::framework::validation::{LABEL_SELECTOR, at_most_all, config_map_key, count_or_percent, finalizer_name, int_or_string, items, label_selector, labels, nonnegative, ordered, percent_of, port, same, selects, selects_all, shown, text, text_at, texts, time, untagged}; };
const _: () = { use wheelhouse_kinds::framework::view::{Key, ObjectChange, ObjectRef, Record, RecordError, ResourceName, Sweeper, Term, View}; };
const _: () = { use wheelhouse_kinds::framework::warnings::{Field, Warnings, WarningsHook}; };
const _: () = { use wheelhouse_kinds::networking::{ingress, ingressclass, ipaddress, networkpolicy, servicecidr}; };
const _: () = { use wheelhouse_kinds::networking::ingress::{IngressKind, reference}; };
const _: () = { use wheelhouse_kinds::networking::ingressclass::{IngressClassKind}; };
const _: () = { use wheelhouse_kinds::networking::ipaddress::{IPAddressKind, reconcile}; };
const _: () = { use wheelhouse_kinds::networking::ipaddress::reconcile::{AddressRepair}; };
const _: () = { use wheelhouse_kinds::networking::networkpolicy::{NetworkPolicyKind}; };
const _: () = { use wheelhouse_kinds::networking::servicecidr::{ServiceCIDRKind, reconcile}; };
const _: () = { use wheelhouse_kinds::networking::servicecidr::reconcile::{ServiceCidrController}; };
const _: () = { use wheelhouse_kinds::node::{runtimeclass}; };
const _: () = { use wheelhouse_kinds::node::runtimeclass::{RuntimeClassKind}; };
const _: () = { use wheelhouse_kinds::policy::{poddisruptionbudget}; };
const _: () = { use wheelhouse_kinds::policy::poddisruptionbudget::{PodDisruptionBudgetKind, reconcile}; };
const _: () = { use wheelhouse_kinds::policy::poddisruptionbudget::reconcile::{BudgetController, DisruptionController}; };
const _: () = { use wheelhouse_kinds::rbac::{GROUP, clusterrole, clusterrolebinding, role, rolebinding}; };
const _: () = { use wheelhouse_kinds::rbac::clusterrole::{ClusterRoleKind, aggregation, reconcile}; };
const _: () = { use wheelhouse_kinds::rbac::clusterrole::aggregation::{rules}; };
const _: () = { use wheelhouse_kinds::rbac::clusterrole::reconcile::{ClusterRoleAggregation}; };
const _: () = { use wheelhouse_kinds::rbac::clusterrolebinding::{ClusterRoleBindingKind}; };
const _: () = { use wheelhouse_kinds::rbac::role::{RoleKind}; };
const _: () = { use wheelhouse_kinds::rbac::rolebinding::{RoleBindingKind}; };
const _: () = { use wheelhouse_kinds::reconciler::{ANY, AnyReconciler, Context, Failure, Reconciler, Trigger, group_of, testing}; };
const _: () = { use wheelhouse_kinds::reconciler::testing::{Cluster, NOW, World, context}; };
const _: () = { use wheelhouse_kinds::registry::{Behaviour, Entry, Group, Profile, Registry}; };
const _: () = { use wheelhouse_kinds::resource::{GROUP, deviceclass, devicetaintrule, resourceclaim, resourceclaimtemplate, resourceslice}; };
const _: () = { use wheelhouse_kinds::resource::deviceclass::{DeviceClassKind}; };
const _: () = { use wheelhouse_kinds::resource::devicetaintrule::{DeviceTaintRule, DeviceTaintRuleKind, DeviceTaintRuleSpec, DeviceTaintRuleStatus, DeviceTaintSelector, MAX_CONDITIONS}; };
const _: () = { use wheelhouse_kinds::resource::resourceclaim::{ResourceClaimKind, SPEC}; };
const _: () = { use wheelhouse_kinds::resource::resourceclaimtemplate::{ResourceClaimTemplateKind}; };
const _: () = { use wheelhouse_kinds::resource::resourceslice::{ResourceSliceKind}; };
const _: () = { use wheelhouse_kinds::scheduling::{priorityclass}; };
const _: () = { use wheelhouse_kinds::scheduling::priorityclass::{HIGHEST_USER_PRIORITY, PriorityClassKind, SYSTEM}; };
const _: () = { use wheelhouse_kinds::storage::{csidriver, csinode, csistoragecapacity, storageclass, volumeattachment, volumeattributesclass}; };
const _: () = { use wheelhouse_kinds::storage::csidriver::{CSIDriverKind}; };
const _: () = { use wheelhouse_kinds::storage::csinode::{CSINodeKind}; };
const _: () = { use wheelhouse_kinds::storage::csistoragecapacity::{CSIStorageCapacityKind}; };
const _: () = { use wheelhouse_kinds::storage::storageclass::{StorageClassKind, parameters, provisioner}; };
const _: () = { use wheelhouse_kinds::storage::volumeattachment::{VolumeAttachmentKind}; };
const _: () = { use wheelhouse_kinds::storage::volumeattributesclass::{VolumeAttributesClassKind, reconcile}; };
const _: () = { use wheelhouse_kinds::storage::volumeattributesclass::reconcile::{VacProtectionController}; };
const _: () = { use wheelhouse_kinds::storagemigration::{storageversionmigration}; };
const _: () = { use wheelhouse_kinds::storagemigration::storageversionmigration::{GroupResource, StorageVersionMigration, StorageVersionMigrationKind, StorageVersionMigrationSpec, StorageVersionMigrationStatus, reconcile}; };
const _: () = { use wheelhouse_kinds::storagemigration::storageversionmigration::reconcile::{Memory, MigrationController, PAGE, Page}; };
const _: () = { use wheelhouse_kinds::virtuals::{ALL}; };
const _: () = { use wheelhouse_kinds::kind::{Action, Column, Dropping, GatedError, Kind, KindInfo, LaterField, NameRule, OtherVersion, Prepared, RequestContext, Requester, Scope, Subresource, Typed, TypedKind, Verb, Verdict}; };
const _: () = { use wheelhouse_kinds::owned::{Claim, claim, claim_with_finalizer, controller_of, controller_reference, generated_name, matches, pod_from_template, safe_encode, selector, without_finalizer}; };
const _: () = { use wheelhouse_kinds::plan::{DeleteOptions, Effect, EffectKind, EventNote, EventType, MAX_OPERATIONS, Operation, PatchStrategy, Plan, Propagation}; };
const _: () = { use wheelhouse_kinds::scale::{COLUMNS, ScalePaths, of, row, write}; };
const _: () = { use wheelhouse_kinds::subresource::{SCALE, STATUS, part}; };
const _: () = { use wheelhouse_kinds::table::{AGE, CREATED_AT, NAME, age, boolean, created_at, duration, integer, name, since, some_of, text, wide}; };
const _: () = { use wheelhouse_kinds::time::{api_time, micro_time, timestamp}; };
const _: () = { use wheelhouse_kinds::typed::{from_slice, from_value}; };
const _: () = { use wheelhouse_kinds::validation::{LABEL_SELECTOR, at_most_all, config_map_key, count_or_percent, finalizer_name, int_or_string, items, label_selector, labels, nonnegative, ordered, percent_of, port, same, selects, selects_all, shown, text, text_at, texts, time, untagged}; };
const _: () = { use wheelhouse_kinds::view::{Key, ObjectChange, ObjectRef, Record, RecordError, ResourceName, Sweeper, Term, View}; };
const _: () = { use wheelhouse_meta::{FieldSelector, GroupKind, GroupResource, GroupVersion, GroupVersionKind, GroupVersionResource, LabelSelector, Object, Quantity, Reason, Status, apply, duration, field, goregex, gotext, gvk, intstr, object, patch, quantity, selector, status, strfmt, table, time, uri, validation}; };
const _: () = { use wheelhouse_meta::apply::{ApplyError, Comparison, ConfigurationError, Conflicts, FieldsError, LAST_APPLIED, MAX_UPDATE_MANAGERS, Managed, ManagedError, Manager, ManagerId, Node, Operation, Owned, ParsePathElementError, PathElement, ReplicaPaths, Scalar, Set, SingleVersion, Versions, apply, check_type, compare_paths, managed_fields_of_parent, managed_fields_of_scale, manager_name, merge_configuration, normalise_entries, print_path, update}; };
const _: () = { use wheelhouse_meta::duration::{GoDuration, ParseDurationError, human_duration}; };
const _: () = { use wheelhouse_meta::field::{BadValue, ErrorList, FieldError, FieldErrorKind, Path}; };
const _: () = { use wheelhouse_meta::goregex::{Error, Pattern, translate}; };
const _: () = { use wheelhouse_meta::gotext::{escape_html, float, is_printable, json, plain, quote}; };
const _: () = { use wheelhouse_meta::gvk::{GroupKind, GroupResource, GroupVersion, GroupVersionKind, GroupVersionResource, ParseGroupVersionError}; };
const _: () = { use wheelhouse_meta::intstr::{IntOrString, ScaleError, scaled_field}; };
const _: () = { use wheelhouse_meta::object::{Object, ObjectMeta, OwnerRef, OwnerReference, PartialObject, fill_system_fields, generate_name, random_suffix, safe_encode}; };
const _: () = { use wheelhouse_meta::patch::{MAX_COPY_BYTES, MAX_OPERATIONS, PatchError, check_convertible, json_patch, merge_patch, merge_value, strategic_merge, strategic_merge_patch}; };
const _: () = { use wheelhouse_meta::quantity::{Format, ParseQuantityError, Quantity, scale}; };
const _: () = { use wheelhouse_meta::selector::{FieldOperator, FieldRequirement, FieldSelector, FieldSelectorError, LabelSelector, ONLY_NAME_AND_NAMESPACE, Operator, Requirement, SelectorError, labels_to_string}; };
const _: () = { use wheelhouse_meta::status::{CONTINUE_TOO_OLD, INCONSISTENT_CONTINUE_TOO_OLD, ListMeta, OPTIMISTIC_LOCK, RESOURCE_VERSION_TOO_LARGE, RESOURCE_VERSION_TOO_OLD, Reason, Status, StatusCause, StatusDetails}; };
const _: () = { use wheelhouse_meta::strfmt::{is_known, is_valid, parse_duration}; };
const _: () = { use wheelhouse_meta::table::{IncludeObject, NONE, TableOptionsError, UNKNOWN, UNSET, age, age_of, list_cell, partial_object, selector_cell}; };
const _: () = { use wheelhouse_meta::time::{from_json, parse, rfc3339, rfc3339_micro}; };
const _: () = { use wheelhouse_meta::uri::{escape}; };
const _: () = { use wheelhouse_meta::validation::{DNS_LABEL_MAX, DNS_SUBDOMAIN_MAX, LABEL_MAX, LabelSelectorOptions, NameFormat, TOTAL_ANNOTATION_SIZE_MAX, annotations, c_identifier, cidr, cidr_strict, config_map_key, delete_options, dns1035_label, dns1123_label, dns1123_subdomain, dns1123_subdomain_bytes, dns1123_subdomain_with_underscore, dry_run, env_var_name, field_manager, field_validation, finalizer_name, finalizers, http_header_name, immutable, in_range, ip, ip_strict, is_ambiguous_address, is_dns1123_label_error, is_dns1123_subdomain_error, is_noncanonical_address, label_selector, label_selector_requirement, label_value, labels, managed_fields, mask_trailing_dash, max_length_error, no_new_finalizers, nonnegative, object_meta_create, object_meta_update, options, owner_references, parse_cidr, parse_ip, path_segment_name, path_segment_prefix, percent, port_name, port_number, qualified_name, range_error, regex_error, relaxed_env_var_name, user_or_group_id, wildcard_dns1123_subdomain, without_regex}; };
const _: () = { use wheelhouse_meta::validation::options::{delete_options, dry_run, field_manager, field_validation}; };
const _: () = { use wheelhouse_pki::{API_SERVICE_ADDRESS, AltName, Authority, AuthorityError, BundleError, CertificateError, CertificateInfo, CertificateRequest, ClusterBundle, Credential, EcKey, Handover, IMPORTED_KEYS_ANNOTATION, ImportError, ImportField, ImportProblem, ImportedKeys, KeyError, KeyKind, KeyPair, KeyPairError, KeyUses, Kubeconfig, Leaf, PemBlock, PodKey, RequestError, RsaKey, SERVING_LIFE, SIGNING_CAS_ANNOTATION, SealError, SealingKey, SharedKey, Stage, StubRequestError, Subject, TRUSTED_CAS_ANNOTATION, Usage, Validity, certificate_form, certificates_from_pem, certificates_to_pem, check_key_pair, check_stub_request, cluster_at, cluster_info, detached_signature, email_addresses, is_signed_by, loopback_address, pem_blocks, server_names, sha256_hex, spki_hash}; };
const _: () = { use wheelhouse_pki::certificate_form::{can_be_constrained, is_understood, is_valid_subject, parse}; };
const _: () = { use wheelhouse_runtime::{CertificateFiles, Gather, Metrics, Problems, Stop, StopHandle, Tasks, boxed, budget, certificate_expiry, certificate_files, cork, cpu, cpu_time, delay, egress, fairness, first_bytes, forward_proxy, gather, handover, lanes, lenient_eof, metrics, open_files, problems, proxies, proxy, removal, shutdown, status_server, tasks, telemetry, tls, trace_context}; };
const _: () = { use wheelhouse_runtime::boxed::{BoxFuture, BoxStream, ByteStream, tls_stream}; };
const _: () = { use wheelhouse_runtime::budget::{Account, Charge, Exhausted}; };
const _: () = { use wheelhouse_runtime::certificate_expiry::{report}; };
const _: () = { use wheelhouse_runtime::certificate_files::{CertificateFiles, CertificateFilesError}; };
const _: () = { use wheelhouse_runtime::delay::{measure}; };
const _: () = { use wheelhouse_runtime::egress::{Egress, EgressError, Filter, FlagError, Reply, Target, client_config, https_url, issuers}; };
const _: () = { use wheelhouse_runtime::egress::issuers::{Discovery, IssuerError, KeyCache, ParseKeys, Published, Source, UserInfoEndpoint, fetch}; };
const _: () = { use wheelhouse_runtime::fairness::{cpu, cpu_time, lanes}; };
const _: () = { use wheelhouse_runtime::fairness::cpu::{CpuPool, CpuShare, HEAVY_BYTES}; };
const _: () = { use wheelhouse_runtime::fairness::cpu_time::{CpuBudget, inherit, meter_with}; };
const _: () = { use wheelhouse_runtime::fairness::lanes::{Lanes}; };
const _: () = { use wheelhouse_runtime::first_bytes::{first_bytes}; };
const _: () = { use wheelhouse_runtime::forward_proxy::{ForwardProxy, InvalidProxy}; };
const _: () = { use wheelhouse_runtime::gather::{Cork, Corked, Gather, cork}; };
const _: () = { use wheelhouse_runtime::handover::{Handover, Keeper}; };
const _: () = { use wheelhouse_runtime::lenient_eof::{lenient_eof}; };
const _: () = { use wheelhouse_runtime::metrics::{Collection, Counter, Exposition, Fold, Gauge, Histogram, Labels, MAX_SERIES, Metrics, merge_pages}; };
const _: () = { use wheelhouse_runtime::open_files::{raise_limit}; };
const _: () = { use wheelhouse_runtime::problems::{InvalidConfiguration, Problems}; };
const _: () = { use wheelhouse_runtime::proxies::{InvalidNetwork, ProxyNetwork, client_address}; };
const _: () = { use wheelhouse_runtime::proxy::{Header, ProxyError, header, local_header, read_header, read_header_with_destination}; };
const _: () = { use wheelhouse_runtime::removal::{Loss, Removal, permit}; };
const _: () = { use wheelhouse_runtime::shutdown::{Stop, StopHandle, listen, requested, stop_pair}; };
const _: () = { use wheelhouse_runtime::status_server::{Page, serve}; };
const _: () = { use wheelhouse_runtime::tasks::{Tasks}; };
const _: () = { use wheelhouse_runtime::telemetry::{LogFormat, TelemetryError, TelemetryGuard, init, set_version, version}; };
const _: () = { use wheelhouse_runtime::tls::{CertificateSlot, TlsError, api_server_config, certificates, certificates_shown_on, client_config, joining_server_config, peer_server_config, provider, roots, shown_certificates, tenant_client_config, unverified_client_config, unverified_client_config_with_identity, web_server_config}; };
const _: () = { use wheelhouse_runtime::trace_context::{TRACEPARENT, adopt, current}; };
const _: () = { use wheelhouse_runtime::cpu::{CpuPool, CpuShare, HEAVY_BYTES}; };
const _: () = { use wheelhouse_runtime::cpu_time::{CpuBudget, inherit, meter_with}; };
const _: () = { use wheelhouse_runtime::lanes::{Lanes}; };
const _: () = { use wheelhouse_runtime::cork::{Cork, Corked, Gather, cork}; };
const _: () = { use wheelhouse_schema::{ApiTime, BINARY_UNITS, Catalog, Choice, DecodeError, Decoded, Field, FieldValidation, Gate, Kind, Layout, List, ListKind, MAX_DEPTH, MAX_KUBELET_SKEW, MAX_PROBLEMS, MAX_VALUES, Map, Minor, Name, PatchStrategy, Presence, QuantityError, Scalar, Schema, Slot, Struct, StructRef, TimeError, UnknownMinor, Wording, canonical_quantity, catalog, catalog_of, decimal_unit, decode, decode_value, embeds, gated, is_base64_error, json_syntax_error, json_type, minor_number, normalise, openapi, protobuf, prune, quantity, sample, scan, shortcuts, strict_error, untrusted}; };
const _: () = { use wheelhouse_schema::gated::{drop_disabled, gate_of, in_use, restore_disabled}; };
const _: () = { use wheelhouse_schema::openapi::{Addition, Document, Documents, Resource, SELECTABLE_FIELDS, Subresource, V2_PROTOBUF_ACCEPTED, V2_PROTOBUF_CONTENT_TYPE, V3Part, returns_deleted, upgrade}; };
const _: () = { use wheelhouse_schema::protobuf::{MAGIC, Message, ProtobufError, Unknown, decode, decode_worded, encode, encode_object, encode_worded, list_frame, list_object, open, put_list_item, seal, transcode, transcode_metadata, transcode_valid_metadata, watch_frame}; };
const _: () = { use wheelhouse_schema::quantity::{BINARY_UNITS, Format, ParseQuantityError, Quantity, QuantityError, canonical_quantity, decimal_unit, scale}; };
const _: () = { use wheelhouse_schema::quantity::scale::{KILO, MICRO, MILLI, NANO, UNIT}; };
const _: () = { use wheelhouse_schema::sample::{Sampler}; };
const _: () = { use wheelhouse_schema::scan::{Scanner, Token}; };
const _: () = { use wheelhouse_schema::untrusted::{RESERVED_KEY, check, from_slice}; };
const _: () = { use wheelhouse_schema::shortcuts::{decode_in_place, plain_quantity, transcode}; };
const _: () = { use wheelhouse_streaming::{CHUNK, carry, channels, exec, spdy, websocket}; };
const _: () = { use wheelhouse_streaming::carry::{Form, TUNNELLED_PORT_FORWARD, bytes, pieces, websocket}; };
const _: () = { use wheelhouse_streaming::channels::{ERROR, FromClient, Protocol, RESIZE, STDERR, STDIN, STDOUT, message}; };
const _: () = { use wheelhouse_streaming::exec::{STREAM_PROTOCOLS, Wanted, translate}; };
const _: () = { use wheelhouse_streaming::spdy::{Frame, FrameError, Role, Session, Stream, StreamReader, StreamWriter, frame, headers, session}; };
const _: () = { use wheelhouse_streaming::spdy::frame::{Frame, FrameError, MAX_PAYLOAD, decode, encode}; };
const _: () = { use wheelhouse_streaming::spdy::headers::{Decoder, Encoder, Headers}; };
const _: () = { use wheelhouse_streaming::spdy::session::{Role, Session, Stream, StreamReader, StreamWriter}; };
const _: () = { use wheelhouse_streaming::websocket::{Event, Frame, FrameError, Opcode, Reader, Writer, accept, accept_key, frame, is_upgrade, offered, socket, split}; };
const _: () = { use wheelhouse_streaming::websocket::frame::{Frame, FrameError, MAX_PAYLOAD, Opcode, decode, encode, encode_head}; };
const _: () = { use wheelhouse_streaming::websocket::socket::{Event, Reader, Writer, pong, split}; };
const _: () = { use wheelhouse_tenant_client::{Api, ApiError, Config, Download, FieldProblem, Overrides, Problem, Profile, ProfileError, Reply, duration, is_settled_but_degraded, load_failure, resolve, types, use_proxy_from_environment, with_query}; };
const _: () = { use wheelhouse_tenant_types::{AgentBuild, AgentState, AgentUpgrade, AgentUpgradeRequest, Agents, ApiKey, ApiKeyList, ApiKeyRequest, AuditEvent, AuditPage, AuditPolicy, AuditPolicyRequest, AuditQuery, Author, AuthoredChange, Backup, Blocker, Change, ChangeKind, ClaimMappings, ClaimOrExpression, ClaimValidationRule, CloneSource, Cluster, ClusterAccessRequest, ClusterList, ClusterPatch, ClusterRequest, ClusterState, ClusterToken, Condition, Connection, CreatorQuery, Credential, CredentialList, CredentialRequest, DeletedCluster, DeletedClusters, Destination, DestinationRequest, DestinationState, DestinationStatus, DestinationTest, Diff, DiffQuery, Export, ExportQuery, ExtraMapping, FieldProblem, Finding, FirstApiKey, Grant, ISSUED_BY_GROUP, Identity, IdentityProvider, IdentityProviderRequest, Import, ImportAttempt, ImportBatch, ImportKeys, ImportRecord, ImportReport, ImportRequest, ImportStart, Instance, InstanceState, IssuedCredential, IssuedCredentials, Issuer, Items, JoinFailure, JoinScript, LimitUsage, Member, MemberRequest, MeteredCluster, Moment, MonthQuery, MonthlyUsage, Network, NetworkRequest, NewApiKey, NewKubeconfig, NewNodeToken, NewTenant, NodeAgent, NodeGroup, NodeGroupList, NodeGroupPatch, NodeGroupRequest, NodeGroupState, NodeTokenRequest, Notification, ObjectName, OtlpRequest, OtlpTarget, PageQuery, Point, PrefixedClaim, Preset, Problem, Provider, ProviderLogin, ProviderLoginRequest, ProviderTest, ProviderTestRequest, ProviderWarnings, Providers, Quota, Restore, RestoreAction, RestoreObjectsRequest, RestorePhase, RestoreRequest, RestoredObject, RestoredObjects, Role, RoleKeyRequest, S3Request, S3Target, Scope, Setting, SettingValues, Settings, SettingsPatch, Severity, SignUp, Span, Taint, Tenant, UndeleteRequest, UndoRequest, Upgrade, UpgradePhase, UpgradeRequest, UpgradeResult, Usage, UsageHours, UsageSample, UserQuery, UserValidationRule, Version, VersionState, Versions, WaitQuery, WebhookRequest, WebhookTarget, agent_protocol, group_volumes, oauth, offer, parse, scaling, url}; };
const _: () = { use wheelhouse_tenant_types::agent_protocol::{AgentNode, DIGEST_HEADER, DOWNLOAD_SECONDS, Order, PATH, PROGRESS_KEY, PROGRESS_NAME, Progress, REPORT_ANNOTATION, REQUEST_ANNOTATION, Report, Request, agents, describe, is_sha256, sha256, trial_limit_seconds, with_url_check}; };
const _: () = { use wheelhouse_tenant_types::group_volumes::{DISCARDS_ANNOTATION, HOLDS_VOLUMES, MACHINES_RETAINED, RETAINED_PREFIX, RETENTION_DAYS, deletion_warning, entries, entry, holders_message, retained_message, retention, retentions, shrink_warning}; };
const _: () = { use wheelhouse_tenant_types::oauth::{AUTHORIZATION_CODE, CLIENT_ID, Error, ID_TOKEN, METADATA_PATH, Metadata, TOKEN_EXCHANGE, TOKEN_PATH, Token, TokenRequest, challenge_of}; };
const _: () = { use wheelhouse_tenant_types::offer::{ANNOTATION, LEASE_PREFIX, MachineType, Offer, Offers, Registration}; };
const _: () = { use wheelhouse_tenant_types::parse::{KEY_SUFFIX_LENGTH, Key, MOMENT_HELP, ROLE_KEY_PREFIX, TENANT_ID_LENGTH, account_name, address_range, api_key, audit_policy, bearer, cluster_name, cluster_pattern, duration, is_account_id, is_unprintable, member_name, minor, moment, node_group_name, pod_cidr, provider_name, service_cidr, trim, version}; };
const _: () = { use wheelhouse_tenant_types::scaling::{ALWAYS_ON, CLUSTER_SUSPENDED, DEFAULT_DELAY_SECONDS, DELAY_ANNOTATION, DELAY_SECONDS, ENABLED_ANNOTATION, REMOVALS_ANNOTATION, is_enabled, node_provider_id, parse_delay, provider_id, removals, removals_with, scale_down_delay}; };
const _: () = { use wheelhouse_tenant_types::url::{form, with_query}; };
const _: () = { use wheelhouse_test_support::{installed, seeds, skip}; };
fn f0(a0: &wheelhouse_access::admission::Request<'_>, a1: &serde_json::value::Value, a2: &dyn Fn(&Attributes<'_>) -> Decision) -> Answer<()> { wheelhouse_access::admission::certificates::check(a0, a1, a2) }
const _: &str = wheelhouse_access::admission::node_groups::USER;
fn f2(a0: &wheelhouse_access::admission::Request<'_>, a1: Option<&serde_json::value::Value>, a2: &dyn Lookups) -> Answer<()> { wheelhouse_access::admission::node_restriction::validate(a0, a1, a2) }
fn f3(a0: &wheelhouse_access::admission::Request<'_>, a1: Option<&serde_json::value::Value>, a2: &[serde_json::value::Value], a3: &serde_json::value::Value, a4: &dyn Lookups) -> Answer<serde_json::value::Value> { wheelhouse_access::admission::quota::settle(a0, a1, a2, a3, a4) }
fn f4(a0: &wheelhouse_access::admission::Request<'_>, a1: Option<&serde_json::value::Value>) -> bool { wheelhouse_access::admission::quota::concerns(a0, a1) }
fn f5(a0: &serde_json::value::Value, a1: &str, a2: &dyn Lookups) -> wheelhouse_access::admission::resources::Resources { wheelhouse_access::admission::quota::count(a0, a1, a2) }
fn f6<'a>(a0: impl Iterator<Item = &'a str>) -> BTreeSet<(String, String)> { wheelhouse_access::admission::quota::counted_resources(a0) }
fn f7(a0: &wheelhouse_access::admission::Request<'_>, a1: Option<&serde_json::value::Value>, a2: &[serde_json::value::Value]) -> Answer<Vec<serde_json::value::Value>> { wheelhouse_access::admission::quota::charge(a0, a1, a2) }
fn f8(a0: &str, a1: &str, a2: &serde_json::value::Value) -> wheelhouse_access::admission::resources::Resources { wheelhouse_access::admission::quota::usage(a0, a1, a2) }
fn f9(x: Of<wheelhouse_access::admission::resources::Resources>) -> Of<BTreeMap<String, wheelhouse_meta::quantity::Quantity>> { x }
fn f10(a0: &serde_json::value::Value) -> wheelhouse_access::admission::resources::Resources { wheelhouse_access::admission::resources::read(a0) }
fn f11(a0: &mut wheelhouse_access::admission::resources::Resources, a1: &wheelhouse_access::admission::resources::Resources) { wheelhouse_access::admission::resources::add(a0, a1) }
fn f12(a0: &serde_json::value::Value, a1: &str) -> wheelhouse_access::admission::resources::Resources { wheelhouse_access::admission::resources::of_pod(a0, a1) }
fn f13(x: wheelhouse_access::admission::server::Place) { [x, wheelhouse_access::admission::server::Place { group: any::<String>(), version: any::<String>(), resource: any::<String>() }]; }
fn f14(x: Of<wheelhouse_access::admission::server::Place>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f15(x: Matched) { [x, Matched::Other(any::<usize>())]; }
fn f16(x: Matched) { match x { Matched::Requested | Matched::Other { .. } => {} } }
fn f17(x: Of<Matched>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f18<This: ?Sized + Server>(a0: &This) -> Minor { <This as Server>::minor(a0) }
fn f19<This: ?Sized + Server>(a0: &This, a1: Plugin) -> bool { <This as Server>::runs(a0, a1) }
fn f20<This: ?Sized + Server>(a0: &This, a1: &Attributes<'_>) -> Decision { <This as Server>::authorize(a0, a1) }
fn f21<'this, This: ?Sized + Server>(a0: &'this This) -> &'this [wheelhouse_access::admission::server::Place] { <This as Server>::others(a0) }
fn f22<This: ?Sized + Server>(a0: &This, a1: &serde_json::value::Value, a2: Matched) -> serde_json::value::Value { <This as Server>::object_at(a0, a1, a2) }
fn f23<This: ?Sized + Server>(a0: &This, a1: serde_json::value::Value, a2: Matched) -> serde_json::value::Value { <This as Server>::object_from(a0, a1, a2) }
fn f24<This: ?Sized + Server>(a0: &This, a1: serde_json::value::Value, a2: Matched) -> std::result::Result<serde_json::value::Value, String> { <This as Server>::decode_mutated(a0, a1, a2) }
fn f25<'this, This: ?Sized + Server>(a0: &'this This, a1: Matched) -> Option<&'this Schema> { <This as Server>::schema(a0, a1) }
fn f26<This: ?Sized + Server>(a0: &This, a1: &str, a2: &str, a3: &str) -> Option<(String, bool)> { <This as Server>::resource_of_kind(a0, a1, a2, a3) }
fn f27<This: ?Sized + Server>(a0: &This) -> Vec<String> { <This as Server>::default_audiences(a0) }
fn f28<This: ?Sized + Server>(a0: &This) -> bool { <This as Server>::has_public_issuer(a0) }
fn f29<This: ?Sized + Server>(a0: &This) -> serde_json::value::Value { <This as Server>::options(a0) }
fn f30<This: ?Sized + Server>(a0: &This) -> bool { <This as Server>::is_again(a0) }
fn f31<This: ?Sized + Server>(a0: &This, a1: &'static str, a2: &'static str, a3: Option<u32>, a4: bool) { <This as Server>::note_pod_security(a0, a1, a2, a3, a4) }
fn f32<This: ?Sized + Server>(a0: &This, a1: &str) { <This as Server>::note_mutation(a0, a1) }
fn f33<This: ?Sized + Server>(a0: &This, a1: &str) -> bool { <This as Server>::has_mutated(a0, a1) }
fn f34<This: ?Sized + Server>(x: Of<This>) -> Of<impl ?Sized + Sync> { x }
fn f35(x: &dyn Server) {}
struct S36<T>(T); impl<This> Server for S36<(This)> where Self: Sync { fn authorize(self: &Self, _: &Attributes<'_>) -> Decision { loop {} } fn others(self: &Self) -> &[wheelhouse_access::admission::server::Place] { loop {} } fn object_at(self: &Self, _: &serde_json::value::Value, _: Matched) -> serde_json::value::Value { loop {} } fn object_from(self: &Self, _: serde_json::value::Value, _: Matched) -> serde_json::value::Value { loop {} } fn options(self: &Self) -> serde_json::value::Value { loop {} } }
struct S37<T>(T); impl<This> Server for S37<(This)> where Self: Sync { fn minor(self: &Self) -> Minor { loop {} } fn runs(self: &Self, _: Plugin) -> bool { loop {} } fn authorize(self: &Self, _: &Attributes<'_>) -> Decision { loop {} } fn others(self: &Self) -> &[wheelhouse_access::admission::server::Place] { loop {} } fn object_at(self: &Self, _: &serde_json::value::Value, _: Matched) -> serde_json::value::Value { loop {} } fn object_from(self: &Self, _: serde_json::value::Value, _: Matched) -> serde_json::value::Value { loop {} } fn decode_mutated(self: &Self, _: serde_json::value::Value, _: Matched) -> std::result::Result<serde_json::value::Value, String> { loop {} } fn schema(self: &Self, _: Matched) -> Option<&Schema> { loop {} } fn resource_of_kind(self: &Self, _: &str, _: &str, _: &str) -> Option<(String, bool)> { loop {} } fn default_audiences(self: &Self) -> Vec<String> { loop {} } fn has_public_issuer(self: &Self) -> bool { loop {} } fn options(self: &Self) -> serde_json::value::Value { loop {} } fn is_again(self: &Self) -> bool { loop {} } fn note_pod_security(self: &Self, _: &'static str, _: &'static str, _: Option<u32>, _: bool) { loop {} } fn note_mutation(self: &Self, _: &str) { loop {} } fn has_mutated(self: &Self, _: &str) -> bool { loop {} } }
fn f38(x: Of<Alone>) -> Of<impl ?Sized + Server> { x }
fn f39(x: Alone) { match x { Alone => {} } }
fn f40(x: Of<Alone>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Server> { x }
fn f41(x: Hook) { if let Hook { configuration: y, .. } = &x { let _: *const String = y; } }
fn f42(x: Hook) { if let Hook { name: y, .. } = &x { let _: *const String = y; } }
fn f43(x: Hook) { if let Hook { mutating: y, .. } = &x { let _: *const bool = y; } }
fn f44<'this>(a0: &'this Hook) -> &'this serde_json::value::Value { <Hook>::client_config(a0) }
fn f45(a0: &Hook) -> u64 { <Hook>::timeout_seconds(a0) }
fn f46(a0: &Hook) -> bool { <Hook>::fails_closed(a0) }
fn f47(a0: &Hook) -> bool { <Hook>::is_reinvoked(a0) }
fn f48(a0: &Hook, a1: &wheelhouse_access::admission::Request<'_>, a2: Option<&serde_json::value::Value>, a3: &dyn Lookups) -> Option<Matched> { <Hook>::matches(a0, a1, a2, a3) }
fn f49(a0: &Hook) -> bool { <Hook>::has_conditions(a0) }
fn f50(a0: &Hook, a1: &Seen<'_>, a2: &dyn Lookups) -> std::result::Result<bool, Box<Status>> { <Hook>::wants(a0, a1, a2) }
fn f51(a0: &Hook, a1: &wheelhouse_access::admission::Request<'_>) -> std::result::Result<(), Box<Status>> { <Hook>::check_dry_run(a0, a1) }
fn f52(a0: &Hook, a1: &Seen<'_>, a2: &str) -> serde_json::value::Value { <Hook>::review(a0, a1, a2) }
fn f53(a0: &Hook, a1: &serde_json::value::Value, a2: &str, a3: &mut Notes) -> std::result::Result<Answered, wheelhouse_access::admission::webhooks::Refusal> { <Hook>::read(a0, a1, a2, a3) }
fn f54(a0: &Hook, a1: &str) -> Box<Status> { <Hook>::failure(a0, a1) }
fn f55(x: Of<Hook>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq> { x }
fn f56<'a>(x: Seen<'a>) { [x, Seen { request: any::<&'a wheelhouse_access::admission::Request<'a>>(), matched: any::<Matched>(), object: any::<Option<&'a serde_json::value::Value>>(), old: any::<Option<&'a serde_json::value::Value>>() }]; }
fn f57<'a>(x: Of<Seen<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin> { x }
fn f58(x: Answered) { [x, Answered { patch: any::<Option<Vec<u8>>>() }]; }
fn f59(x: Of<Answered>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq> { x }
fn f60(x: wheelhouse_access::admission::webhooks::Refusal) { [x, wheelhouse_access::admission::webhooks::Refusal::Denied(any::<Box<Status>>())]; }
fn f61(x: wheelhouse_access::admission::webhooks::Refusal) { [x, wheelhouse_access::admission::webhooks::Refusal::Failed(any::<String>())]; }
fn f62(x: wheelhouse_access::admission::webhooks::Refusal) { match x { wheelhouse_access::admission::webhooks::Refusal::Denied { .. } | wheelhouse_access::admission::webhooks::Refusal::Failed { .. } => {} } }
fn f63(x: Of<wheelhouse_access::admission::webhooks::Refusal>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq> { x }
fn f64(a0: &serde_json::value::Value, a1: bool) -> Vec<Hook> { wheelhouse_access::admission::webhooks::hooks(a0, a1) }
fn f65(x: Plugin) { match x { Plugin::DefaultIngressClass | Plugin::DefaultStorageClass | Plugin::DefaultTolerationSeconds | Plugin::LimitRanger | Plugin::MutatingAdmissionPolicy | Plugin::MutatingAdmissionWebhook | Plugin::NamespaceLifecycle | Plugin::PersistentVolumeClaimResize | Plugin::PodSecurity | Plugin::Priority | Plugin::RuntimeClass | Plugin::ServiceAccount | Plugin::StorageObjectInUseProtection | Plugin::TaintNodesByCondition | Plugin::ValidatingAdmissionPolicy | Plugin::ValidatingAdmissionWebhook | _ => {} } }
fn f66() -> &'static [(Plugin, &'static str)] { <Plugin>::NAMED }
fn f67(x: Of<Plugin>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f68<'a>(a0: &wheelhouse_access::admission::Request<'a>, a1: &serde_json::value::Value) -> Option<&'a str> { wheelhouse_access::admission::awaited_account(a0, a1) }
fn f69(x: wheelhouse_access::admission::Operation) { match x { wheelhouse_access::admission::Operation::Create | wheelhouse_access::admission::Operation::Update | wheelhouse_access::admission::Operation::Delete | wheelhouse_access::admission::Operation::Connect => {} } }
fn f70(x: Of<wheelhouse_access::admission::Operation>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f71(x: Notes) { [x, Notes { warnings: any::<Vec<String>>(), annotations: any::<BTreeMap<String, String>>() }]; }
fn f72(a0: &mut Notes, a1: impl Into<String>, a2: impl Into<String>) { <Notes>::annotate(a0, a1, a2) }
fn f73(x: Of<Notes>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq> { x }
fn f74<'a>(x: wheelhouse_access::admission::Request<'a>) { [x, wheelhouse_access::admission::Request { attributes: any::<&'a Attributes<'a>>(), operation: any::<wheelhouse_access::admission::Operation>(), old: any::<Option<&'a serde_json::value::Value>>(), dry_run: any::<bool>(), now: any::<wheelhouse_base::Timestamp>(), seed: any::<u64>(), server: any::<&'a dyn Server>() }]; }
fn f75<'a>(a0: &wheelhouse_access::admission::Request<'a>) -> &'a str { <wheelhouse_access::admission::Request<'a>>::resource(a0) }
fn f76<'a>(a0: &wheelhouse_access::admission::Request<'a>) -> &'a str { <wheelhouse_access::admission::Request<'a>>::group(a0) }
fn f77<'a>(a0: &wheelhouse_access::admission::Request<'a>) -> &'a str { <wheelhouse_access::admission::Request<'a>>::subresource(a0) }
fn f78<'a>(a0: &wheelhouse_access::admission::Request<'a>, a1: &str, a2: &str) -> bool { <wheelhouse_access::admission::Request<'a>>::is(a0, a1, a2) }
fn f79<'a>(a0: &wheelhouse_access::admission::Request<'a>, a1: Gate) -> bool { <wheelhouse_access::admission::Request<'a>>::has(a0, a1) }
fn f80<'a>(a0: &wheelhouse_access::admission::Request<'a>, a1: Option<&serde_json::value::Value>, a2: impl Display) -> Box<Status> { <wheelhouse_access::admission::Request<'a>>::forbidden(a0, a1, a2) }
fn f81<'a>(x: Of<wheelhouse_access::admission::Request<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone + Debug> { x }
fn f82(a0: &wheelhouse_access::admission::Request<'_>, a1: &mut serde_json::value::Value, a2: &dyn Lookups) -> Answer<()> { wheelhouse_access::admission::mutate(a0, a1, a2) }
fn f83(a0: &wheelhouse_access::admission::Request<'_>, a1: &dyn Lookups) -> bool { wheelhouse_access::admission::may_fail_halfway(a0, a1) }
fn f84(a0: &wheelhouse_access::admission::Request<'_>, a1: Option<&serde_json::value::Value>, a2: &dyn Lookups, a3: &mut Notes) -> Answer<()> { wheelhouse_access::admission::validate(a0, a1, a2, a3) }
fn f85<'a>(x: Attributes<'a>) { [x, Attributes { user: any::<&'a User>(), verb: any::<&'a str>(), target: any::<wheelhouse_access::attributes::Target<'a>>(), field_selector: any::<&'a [wheelhouse_access::attributes::FieldRequirement]>() }]; }
fn f86<'a>(a0: &'a User, a1: &'a str, a2: wheelhouse_access::attributes::Target<'a>) -> Attributes<'a> { <Attributes<'a>>::new(a0, a1, a2) }
fn f87<'a>(a0: &Attributes<'a>) -> &'a str { <Attributes<'a>>::namespace(a0) }
fn f88<'a>(a0: &Attributes<'a>) -> &'a str { <Attributes<'a>>::name(a0) }
fn f89<'a>(x: Of<Attributes<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f90<'a>(x: wheelhouse_access::attributes::Target<'a>) { [x, wheelhouse_access::attributes::Target::Resource { group: any::<&'a str>(), version: any::<&'a str>(), resource: any::<&'a str>(), subresource: any::<&'a str>(), namespace: any::<&'a str>(), name: any::<&'a str>() }]; }
fn f91<'a>(x: wheelhouse_access::attributes::Target<'a>) { [x, wheelhouse_access::attributes::Target::Path(any::<&'a str>())]; }
fn f92<'a>(x: wheelhouse_access::attributes::Target<'a>) { match x { wheelhouse_access::attributes::Target::Resource { .. } | wheelhouse_access::attributes::Target::Path { .. } => {} } }
fn f93<'a>(x: Of<wheelhouse_access::attributes::Target<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f94(x: wheelhouse_access::attributes::FieldRequirement) { [x, wheelhouse_access::attributes::FieldRequirement { field: any::<String>(), negated: any::<bool>(), value: any::<String>() }]; }
fn f95(x: Of<wheelhouse_access::attributes::FieldRequirement>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f96(x: Decision) { [x, Decision::Allow { reason: any::<String>() }]; }
fn f97(x: Decision) { [x, Decision::NoOpinion { reason: any::<String>() }]; }
fn f98(x: Decision) { match x { Decision::Allow { .. } | Decision::NoOpinion { .. } => {} } }
fn f99(a0: &Decision) -> bool { <Decision>::allowed(a0) }
fn f100<'this>(a0: &'this Decision) -> &'this str { <Decision>::reason(a0) }
fn f101(x: Of<Decision>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
const _: &str = wheelhouse_access::audit::annotation::SEQUENCE;
const _: &str = wheelhouse_access::audit::annotation::REVISION;
const _: &str = wheelhouse_access::audit::annotation::COMMITTED;
const _: &str = wheelhouse_access::audit::annotation::GAP;
const _: &str = wheelhouse_access::audit::annotation::LOST;
const _: &str = wheelhouse_access::audit::annotation::REPLICA;
const _: &str = wheelhouse_access::audit::annotation::MESSAGE;
const _: &str = wheelhouse_access::audit::annotation::NOTIFICATION;
const _: &str = wheelhouse_access::audit::annotation::STATE;
const _: &str = wheelhouse_access::audit::annotation::CLUSTER;
const _: &str = wheelhouse_access::audit::annotation::KEY_ID;
const _: &str = wheelhouse_access::audit::annotation::CHANGES;
const _: &str = wheelhouse_access::audit::annotation::RECOVERED;
const _: &str = wheelhouse_access::audit::annotation::COUNT;
const _: &str = wheelhouse_access::audit::annotation::OMITTED;
fn f117(x: wheelhouse_access::audit::Entry) { [x, wheelhouse_access::audit::Entry { kind: any::<String>(), api_version: any::<String>(), level: any::<Level>(), audit_id: any::<String>(), stage: any::<EventStage>(), request_uri: any::<String>(), verb: any::<String>(), user: any::<User>(), impersonated_user: any::<Option<User>>(), source_ips: any::<Vec<String>>(), user_agent: any::<String>(), object_ref: any::<Option<wheelhouse_access::audit::ObjectRef>>(), response_status: any::<Option<EntryStatus>>(), request_object: any::<Option<serde_json::value::Value>>(), response_object: any::<Option<serde_json::value::Value>>(), received: any::<wheelhouse_base::Timestamp>(), time: any::<wheelhouse_base::Timestamp>(), annotations: any::<BTreeMap<String, String>>() }]; }
fn f118(a0: &str, a1: User, a2: &str, a3: wheelhouse_base::Timestamp) -> wheelhouse_access::audit::Entry { <wheelhouse_access::audit::Entry>::new(a0, a1, a2, a3) }
fn f119(a0: &str, a1: &str, a2: wheelhouse_base::Timestamp) -> wheelhouse_access::audit::Entry { <wheelhouse_access::audit::Entry>::gap(a0, a1, a2) }
fn f120(a0: &str, a1: &str, a2: bool, a3: &str, a4: wheelhouse_base::Timestamp) -> wheelhouse_access::audit::Entry { <wheelhouse_access::audit::Entry>::notification(a0, a1, a2, a3, a4) }
fn f121(a0: wheelhouse_access::audit::Entry, a1: &str, a2: impl Into<String>) -> wheelhouse_access::audit::Entry { <wheelhouse_access::audit::Entry>::annotated(a0, a1, a2) }
fn f122(a0: &wheelhouse_access::audit::Entry) -> Vec<u8> { <wheelhouse_access::audit::Entry>::to_line(a0) }
fn f123(x: Of<wheelhouse_access::audit::Entry>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f124<'de>(x: Of<wheelhouse_access::audit::Entry>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_access::audit::Entry: Default { x }
fn f125(x: EntryStatus) { [x, EntryStatus { metadata: any::<serde_json::map::Map<String, serde_json::value::Value>>(), status: any::<String>(), message: any::<String>(), reason: any::<String>(), code: any::<u16>() }]; }
fn f126(a0: u16) -> EntryStatus { <EntryStatus>::new(a0) }
fn f127(x: Of<EntryStatus>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f128<'de>(x: Of<EntryStatus>) -> Of<impl ?Sized + Deserialize<'de>> where EntryStatus: Default { x }
fn f129(x: wheelhouse_access::audit::ObjectRef) { [x, wheelhouse_access::audit::ObjectRef { resource: any::<String>(), namespace: any::<String>(), name: any::<String>(), api_group: any::<String>(), api_version: any::<String>(), subresource: any::<String>() }]; }
fn f130(x: Of<wheelhouse_access::audit::ObjectRef>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f131<'de>(x: Of<wheelhouse_access::audit::ObjectRef>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_access::audit::ObjectRef: Default { x }
fn f132(x: EventStage) { match x { EventStage::RequestReceived | EventStage::ResponseStarted | EventStage::ResponseComplete | EventStage::Panic => {} } }
fn f133(x: Of<EventStage>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + PartialEq + Eq + Serialize + From<wheelhouse_access::audit::Stage>> { x }
fn f134<'de>(x: Of<EventStage>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f135(x: Level) { match x { Level::None | Level::Metadata | Level::Request | Level::RequestResponse => {} } }
fn f136(x: Of<Level>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + PartialEq + Eq + PartialOrd + Ord + Serialize> { x }
fn f137<'de>(x: Of<Level>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f138() -> usize { <wheelhouse_access::audit::Policy>::MAX_BYTES }
fn f139() -> serde_json::value::Value { <wheelhouse_access::audit::Policy>::default_document() }
fn f140(a0: &serde_json::value::Value) -> std::result::Result<wheelhouse_access::audit::Policy, wheelhouse_access::audit::PolicyError> { <wheelhouse_access::audit::Policy>::parse(a0) }
fn f141(a0: &wheelhouse_access::audit::Policy, a1: &Attributes<'_>) -> wheelhouse_access::audit::Verdict { <wheelhouse_access::audit::Policy>::evaluate(a0, a1) }
fn f142(x: Of<wheelhouse_access::audit::Policy>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Default> { x }
fn f143(x: Of<wheelhouse_access::audit::PolicyError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f144(x: wheelhouse_access::audit::Verdict) { if let wheelhouse_access::audit::Verdict { level: y, .. } = &x { let _: *const Level = y; } }
fn f145(x: wheelhouse_access::audit::Verdict) { if let wheelhouse_access::audit::Verdict { omit_managed_fields: y, .. } = &x { let _: *const bool = y; } }
fn f146() -> wheelhouse_access::audit::Verdict { <wheelhouse_access::audit::Verdict>::NONE }
fn f147(a0: wheelhouse_access::audit::Verdict, a1: EventStage) -> bool { <wheelhouse_access::audit::Verdict>::records(a0, a1) }
fn f148(a0: wheelhouse_access::audit::Verdict) -> wheelhouse_access::audit::Verdict { <wheelhouse_access::audit::Verdict>::unhidden(a0) }
fn f149(x: Of<wheelhouse_access::audit::Verdict>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f150<'a>(x: Receipt<'a>) { [x, Receipt { nonce: any::<u64>(), replica: any::<u64>(), time: any::<wheelhouse_base::Timestamp>(), audit_id: any::<&'a str>(), user: any::<&'a str>(), impersonated: any::<&'a str>(), verb: any::<&'a str>(), version: any::<&'a str>(), subresource: any::<&'a str>(), address: any::<&'a str>(), issued_by: any::<&'a str>() }]; }
fn f151<'a>() -> &'static str { <Receipt<'a>>::KEY }
fn f152<'a>() -> &'static str { <Receipt<'a>>::ISSUED_BY_GROUP }
fn f153<'a>(a0: &Receipt<'a>) -> Vec<u8> { <Receipt<'a>>::encode(a0) }
fn f154<'a>(a0: &'a [u8]) -> Option<Receipt<'a>> { <Receipt<'a>>::parse(a0) }
fn f155<'a>(a0: &Receipt<'a>, a1: &str, a2: Revision) -> wheelhouse_access::audit::Entry { <Receipt<'a>>::to_entry(a0, a1, a2) }
fn f156<'a>(x: Of<Receipt<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq> { x }
const _: &str = wheelhouse_access::audit::OPERATOR;
const _: &str = wheelhouse_access::audit::SERVICE_USER;
fn f159(a0: &str) -> bool { wheelhouse_access::audit::is_service(a0) }
fn f160(a0: &str, a1: usize) -> &str { wheelhouse_access::audit::cut(a0, a1) }
fn f161(a0: &Attributes<'_>, a1: bool) -> bool { wheelhouse_access::audit::is_recorded(a0, a1) }
fn f162(x: wheelhouse_access::audit::Stage) { match x { wheelhouse_access::audit::Stage::ResponseStarted | wheelhouse_access::audit::Stage::ResponseComplete | wheelhouse_access::audit::Stage::Panic => {} } }
fn f163(x: Of<wheelhouse_access::audit::Stage>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + Serialize> { x }
fn f164(x: Of<EventStage>) -> Of<impl ?Sized + From<wheelhouse_access::audit::Stage>> { x }
fn f165<'a>(x: wheelhouse_access::audit::Record<'a>) { [x, wheelhouse_access::audit::Record { id: any::<&'a str>(), stage: any::<wheelhouse_access::audit::Stage>(), uri: any::<&'a str>(), attributes: any::<&'a Attributes<'a>>(), impersonated: any::<Option<&'a User>>(), impersonation_constraint: any::<&'a str>(), source_ips: any::<&'a [String]>(), user_agent: any::<&'a str>(), code: any::<u16>(), failure: any::<Option<&'a Status>>(), decision: any::<Option<&'a Decision>>(), received: any::<wheelhouse_base::Timestamp>(), now: any::<wheelhouse_base::Timestamp>(), annotations: any::<BTreeMap<String, String>>() }]; }
fn f166<'any>(a0: &wheelhouse_access::audit::Record<'any>, a1: Detail<'_>) -> Vec<u8> { <wheelhouse_access::audit::Record<'any>>::to_line(a0, a1) }
fn f167<'a>(x: Of<wheelhouse_access::audit::Record<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
fn f168<'a>(x: Detail<'a>) { [x, Detail { level: any::<Level>(), stage: any::<EventStage>(), request_object: any::<Option<&'a serde_json::value::Value>>(), response_object: any::<Option<&'a serde_json::value::Value>>() }]; }
fn f169<'a>(x: Of<Detail<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default> { x }
fn f170(a0: wheelhouse_access::audit::Record<'_>) -> wheelhouse_access::audit::Event { <wheelhouse_access::audit::Event>::new(a0) }
fn f171(a0: &wheelhouse_access::audit::Event) -> Vec<u8> { <wheelhouse_access::audit::Event>::to_line(a0) }
fn f172(x: Of<wheelhouse_access::audit::Event>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Serialize + PartialEq> { x }
fn f173(a0: &str, a1: &dyn Lookups, a2: wheelhouse_base::Timestamp) -> Option<User> { wheelhouse_access::authn::bootstrap_token::authenticate(a0, a1, a2) }
const _: &str = wheelhouse_access::authn::cluster_token::PREFIX;
const _: Duration = wheelhouse_access::authn::cluster_token::LIFE;
const _: &str = wheelhouse_access::authn::cluster_token::ADMINS_GROUP;
const _: &str = wheelhouse_access::authn::cluster_token::VIEWERS_GROUP;
fn f178(x: wheelhouse_access::authn::cluster_token::ClusterToken) { [x, wheelhouse_access::authn::cluster_token::ClusterToken { user: any::<String>(), groups: any::<Vec<String>>(), key_id: any::<String>(), is_login: any::<bool>(), role: any::<wheelhouse_kinds::fleet::role::Role>(), settings_revision: any::<u64>(), expires: any::<wheelhouse_base::Timestamp>(), key_expires: any::<Option<wheelhouse_base::Timestamp>>() }]; }
fn f179(a0: &wheelhouse_access::authn::cluster_token::ClusterToken, a1: &AccountSettingsSpec, a2: u64, a3: &str) -> Option<wheelhouse_kinds::fleet::role::Role> { <wheelhouse_access::authn::cluster_token::ClusterToken>::role_by(a0, a1, a2, a3) }
fn f180(a0: &wheelhouse_access::authn::cluster_token::ClusterToken) -> User { <wheelhouse_access::authn::cluster_token::ClusterToken>::holder(a0) }
fn f181(x: Of<wheelhouse_access::authn::cluster_token::ClusterToken>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize> { x }
fn f182<'de>(x: Of<wheelhouse_access::authn::cluster_token::ClusterToken>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f183(a0: wheelhouse_kinds::fleet::role::Role) -> Option<&'static str> { wheelhouse_access::authn::cluster_token::group_of(a0) }
fn f184(a0: User, a1: wheelhouse_kinds::fleet::role::Role) -> User { wheelhouse_access::authn::cluster_token::with_role(a0, a1) }
fn f185(x: OpenError) { match x { OpenError::Foreign | OpenError::Expired => {} } }
fn f186(x: Of<OpenError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f187(a0: &ClusterBundle) -> TokenKey { <TokenKey>::of(a0) }
fn f188(a0: &TokenKey, a1: &wheelhouse_access::authn::cluster_token::ClusterToken) -> std::result::Result<String, SealError> { <TokenKey>::seal(a0, a1) }
fn f189(a0: &TokenKey, a1: &wheelhouse_access::authn::cluster_token::ClusterToken, a2: &[String]) -> std::result::Result<String, SealError> { <TokenKey>::seal_with_creators(a0, a1, a2) }
fn f190(a0: &TokenKey, a1: &str, a2: wheelhouse_base::Timestamp) -> std::result::Result<wheelhouse_access::authn::cluster_token::ClusterToken, OpenError> { <TokenKey>::open(a0, a1, a2) }
fn f191(a0: &TokenKey, a1: &str) -> Option<Vec<String>> { <TokenKey>::creators(a0, a1) }
fn f192(x: Of<TokenKey>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
const _: &str = wheelhouse_access::authn::credential::SECRET_PREFIX;
const _: &str = wheelhouse_access::authn::credential::SECRET_TYPE;
fn f195(a0: &str) -> Option<&str> { wheelhouse_access::authn::credential::id_of(a0) }
fn f196(a0: &str, a1: &dyn Lookups) -> bool { wheelhouse_access::authn::credential::is_alive(a0, a1) }
fn f197(a0: &str) -> Option<String> { wheelhouse_access::authn::credential::secret_name(a0) }
fn f198(a0: &[u8]) -> std::result::Result<KeySet, String> { <KeySet>::parse(a0) }
fn f199(a0: &KeySet, a1: &wheelhouse_access::authn::jwt::Token) -> bool { <KeySet>::has_key_for(a0, a1) }
fn f200(a0: &KeySet, a1: &wheelhouse_access::authn::jwt::Token) -> std::result::Result<(), wheelhouse_access::authn::jwt::Refusal> { <KeySet>::verify(a0, a1) }
fn f201(x: Of<KeySet>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug> { x }
fn f202(a0: &str) -> std::result::Result<wheelhouse_access::authn::jwt::Token, wheelhouse_access::authn::jwt::Refusal> { <wheelhouse_access::authn::jwt::Token>::parse(a0) }
fn f203<'this>(a0: &'this wheelhouse_access::authn::jwt::Token) -> &'this str { <wheelhouse_access::authn::jwt::Token>::issuer(a0) }
fn f204<'this>(a0: &'this wheelhouse_access::authn::jwt::Token) -> &'this serde_json::value::Value { <wheelhouse_access::authn::jwt::Token>::unverified_claims(a0) }
fn f205(a0: &wheelhouse_access::authn::jwt::Token, a1: &str) -> std::result::Result<(), wheelhouse_access::authn::jwt::Refusal> { <wheelhouse_access::authn::jwt::Token>::require_issuer(a0, a1) }
fn f206(x: Of<wheelhouse_access::authn::jwt::Token>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone> { x }
fn f207(a0: &[u8]) -> Option<UserInfo> { <UserInfo>::parse(a0) }
fn f208(a0: &wheelhouse_kinds::fleet::account_settings::Provider, a1: &wheelhouse_access::authn::jwt::Token) -> bool { <UserInfo>::must_verify_email(a0, a1) }
fn f209<'this>(a0: &'this UserInfo) -> &'this serde_json::value::Value { <UserInfo>::unverified_claims(a0) }
fn f210(x: Of<UserInfo>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f211(a0: &wheelhouse_kinds::fleet::account_settings::Provider) -> ErrorList { <Authenticator>::check(a0) }
fn f212(a0: &wheelhouse_kinds::fleet::account_settings::Provider) -> std::result::Result<Authenticator, ErrorList> { <Authenticator>::compile(a0) }
fn f213(a0: &Authenticator) -> Option<Arc<KeySet>> { <Authenticator>::fixed_keys(a0) }
fn f214(a0: &Authenticator, a1: &wheelhouse_access::authn::jwt::Token, a2: &KeySet, a3: Purpose<'_>, a4: wheelhouse_base::Timestamp) -> std::result::Result<wheelhouse_access::authn::jwt::Verified, wheelhouse_access::authn::jwt::Refusal> { <Authenticator>::verify(a0, a1, a2, a3, a4) }
fn f215(a0: &Authenticator, a1: &wheelhouse_access::authn::jwt::Token, a2: Option<&UserInfo>, a3: &KeySet, a4: Purpose<'_>, a5: wheelhouse_base::Timestamp) -> std::result::Result<wheelhouse_access::authn::jwt::Verified, wheelhouse_access::authn::jwt::Refusal> { <Authenticator>::verify_with(a0, a1, a2, a3, a4, a5) }
fn f216(x: Of<Authenticator>) -> Of<impl ?Sized + Send + Sync + Unpin> { x }
fn f217<'a>(x: Purpose<'a>) { [x, Purpose::Exchange { audience: any::<&'a str>() }]; }
fn f218<'a>(x: Purpose<'a>) { [x, Purpose::Login { client_id: any::<&'a str>(), nonce: any::<&'a str>() }]; }
fn f219<'a>(x: Purpose<'a>) { match x { Purpose::Bearer | Purpose::Exchange { .. } | Purpose::Login { .. } => {} } }
fn f220<'a>(x: Of<Purpose<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug> { x }
fn f221(x: wheelhouse_access::authn::jwt::Verified) { [x, wheelhouse_access::authn::jwt::Verified { user: any::<User>(), expires: any::<wheelhouse_base::Timestamp>() }]; }
fn f222(x: Of<wheelhouse_access::authn::jwt::Verified>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f223(x: wheelhouse_access::authn::jwt::Refusal) { [x, wheelhouse_access::authn::jwt::Refusal { rule: any::<String>(), message: any::<String>(), expected: any::<String>() }]; }
fn f224(x: Of<wheelhouse_access::authn::jwt::Refusal>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f225(x: LegacyUse) { [x, LegacyUse { namespace: any::<String>(), secret: any::<String>(), secret_uid: any::<String>(), class: any::<Class>(), last_used: any::<Option<String>>() }]; }
fn f226(a0: &Claims, a1: &str, a2: &dyn Lookups, a3: wheelhouse_base::Timestamp) -> Option<LegacyUse> { <LegacyUse>::of(a0, a1, a2, a3) }
fn f227(a0: &LegacyUse) -> (String, String) { <LegacyUse>::audit_annotation(a0) }
fn f228(a0: &LegacyUse) -> Option<&'static str> { <LegacyUse>::warning(a0) }
fn f229(x: Of<LegacyUse>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f230(x: Class) { match x { Class::Manual | Class::AutoGenerated | Class::Invalidated => {} } }
fn f231(x: Of<Class>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f232(x: TokenError) { [x, TokenError::Audience { token: any::<Vec<String>>(), target: any::<Vec<String>>() }]; }
fn f233(x: TokenError) { [x, TokenError::Time(any::<wheelhouse_access::token::TimeError>())]; }
fn f234(x: TokenError) { [x, TokenError::NoAccount(any::<String>())]; }
fn f235(x: TokenError) { [x, TokenError::AccountUid { found: any::<String>(), claimed: any::<String>() }]; }
fn f236(x: TokenError) { [x, TokenError::AccountDeleted { namespace: any::<String>(), name: any::<String>() }]; }
fn f237(x: TokenError) { [x, TokenError::BoundUid { kind: any::<&'static str>(), found: any::<String>(), claimed: any::<String>() }]; }
fn f238(x: TokenError) { match x { TokenError::Audience { .. } | TokenError::Time { .. } | TokenError::NoAccount { .. } | TokenError::AccountUid { .. } | TokenError::AccountDeleted { .. } | TokenError::BoundUid { .. } | TokenError::Invalidated => {} } }
fn f239(x: Of<TokenError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display + From<wheelhouse_access::token::TimeError>> { x }
fn f240(x: Accepted) { [x, Accepted { user: any::<User>(), audiences: any::<Vec<String>>(), stale_for: any::<Option<i64>>() }]; }
fn f241(x: Of<Accepted>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f242(a0: &Claims, a1: &wheelhouse_access::token::Issuer, a2: &[String], a3: &dyn Lookups, a4: wheelhouse_base::Timestamp) -> std::result::Result<Accepted, TokenError> { wheelhouse_access::authn::service_account::accept(a0, a1, a2, a3, a4) }
fn f243(x: wheelhouse_access::authn::x509::CertificateError) { match x { wheelhouse_access::authn::x509::CertificateError::Malformed | wheelhouse_access::authn::x509::CertificateError::NotNow | wheelhouse_access::authn::x509::CertificateError::NotForClients | wheelhouse_access::authn::x509::CertificateError::UnknownAuthority | wheelhouse_access::authn::x509::CertificateError::NoCommonName | wheelhouse_access::authn::x509::CertificateError::SeveralUids => {} } }
fn f244(x: Of<wheelhouse_access::authn::x509::CertificateError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f245(x: wheelhouse_access::authn::x509::Verified) { [x, wheelhouse_access::authn::x509::Verified { user: any::<User>(), until: any::<wheelhouse_base::Timestamp>() }]; }
fn f246(x: Of<wheelhouse_access::authn::x509::Verified>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f247(a0: &[u8]) -> std::result::Result<Vec<Vec<u8>>, wheelhouse_access::authn::x509::CertificateError> { wheelhouse_access::authn::x509::certificates_from_pem(a0) }
fn f248(a0: &[u8]) -> bool { wheelhouse_access::authn::x509::is_client_ca(a0) }
fn f249<C: AsRef<[u8]>, R: AsRef<[u8]>>(a0: &[C], a1: &[R], a2: wheelhouse_base::Timestamp) -> std::result::Result<wheelhouse_access::authn::x509::Verified, wheelhouse_access::authn::x509::CertificateError> { wheelhouse_access::authn::x509::authenticate::<C, R>(a0, a1, a2) }
const _: &str = wheelhouse_access::authn::CREDENTIAL_ID;
fn f251(a0: &HeaderMap) -> Option<String> { wheelhouse_access::authn::bearer_token(a0) }
fn f252(a0: &str) -> [u8; 32] { wheelhouse_access::authn::token_digest(a0) }
fn f253(a0: User) -> User { wheelhouse_access::authn::authenticated(a0) }
fn f254(x: InvalidToken) { [x, InvalidToken::Refused(any::<String>())]; }
fn f255(x: InvalidToken) { match x { InvalidToken::Unknown | InvalidToken::Refused { .. } => {} } }
fn f256(x: Of<InvalidToken>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f257(a0: &str, a1: std::result::Result<&Claims, &SignatureError>, a2: &wheelhouse_access::token::Issuer, a3: &[String], a4: &dyn Lookups, a5: wheelhouse_base::Timestamp) -> std::result::Result<Accepted, InvalidToken> { wheelhouse_access::authn::token(a0, a1, a2, a3, a4, a5) }
fn f258(a0: &mut NodeGraph, a1: &str, a2: &str, a3: &serde_json::value::Value) { <NodeGraph>::upsert(a0, a1, a2, a3) }
fn f259(a0: &mut NodeGraph, a1: &str, a2: &str) { <NodeGraph>::remove(a0, a1, a2) }
fn f260(x: Of<NodeGraph>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default> { x }
fn f261<'a>(x: Nodes<'a>) { [x, Nodes { graph: any::<&'a NodeGraph>(), lookups: any::<&'a dyn Lookups>() }]; }
fn f262<'a>(x: Of<Nodes<'a>>) -> Of<impl ?Sized + Unpin + Clone + Copy> { x }
fn f263(a0: &User) -> bool { wheelhouse_access::authorizer::node::is_node(a0) }
fn f264(a0: &User) -> &str { wheelhouse_access::authorizer::node::node_name(a0) }
fn f265(a0: &serde_json::value::Value, a1: &mut dyn FnMut(&'static str, &str)) { wheelhouse_access::authorizer::node::each_reference(a0, a1) }
fn f266(a0: &serde_json::value::Value, a1: &str) -> bool { wheelhouse_access::authorizer::node::uses_secret(a0, a1) }
fn f267(a0: Nodes<'_>, a1: &Attributes<'_>) -> Decision { wheelhouse_access::authorizer::node::authorize(a0, a1) }
fn f268(a0: Minor, a1: Nodes<'_>, a2: &Attributes<'_>) -> Decision { wheelhouse_access::authorizer::node::authorize_in(a0, a1, a2) }
fn f269(a0: &wheelhouse_access::rbac::policy::Policy, a1: Option<Nodes<'_>>, a2: &Attributes<'_>) -> Decision { wheelhouse_access::authorizer::authorize(a0, a1, a2) }
fn f270(a0: Minor, a1: &wheelhouse_access::rbac::policy::Policy, a2: Option<Nodes<'_>>, a3: &Attributes<'_>) -> Decision { wheelhouse_access::authorizer::authorize_in(a0, a1, a2, a3) }
fn f271(a0: &serde_json::value::Value, a1: &[serde_json::value::Value]) -> Option<Vec<Rule>> { wheelhouse_access::bootstrap::aggregation::plan(a0, a1) }
fn f272(a0: Minor) -> impl Send + Iterator<Item = &'static PolicyObject> { wheelhouse_access::bootstrap::objects_of(a0) }
fn f273(a0: Minor, a1: bool) -> String { wheelhouse_access::bootstrap::policy_text(a0, a1) }
fn f274(x: PolicyObject) { [x, PolicyObject { kind: any::<PolicyKind>(), namespace: any::<String>(), name: any::<String>(), is_upstreams: any::<bool>(), body: any::<serde_json::value::Value>() }]; }
fn f275(x: Of<PolicyObject>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq> { x }
fn f276(x: wheelhouse_access::bootstrap::Change) { match x { wheelhouse_access::bootstrap::Change::Create | wheelhouse_access::bootstrap::Change::Update | wheelhouse_access::bootstrap::Change::Replace => {} } }
fn f277(x: Of<wheelhouse_access::bootstrap::Change>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq> { x }
fn f278(x: wheelhouse_access::bootstrap::Operation) { [x, wheelhouse_access::bootstrap::Operation { change: any::<wheelhouse_access::bootstrap::Change>(), object: any::<PolicyObject>() }]; }
fn f279(x: Of<wheelhouse_access::bootstrap::Operation>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq> { x }
fn f280() -> &'static [PolicyObject] { wheelhouse_access::bootstrap::objects() }
const _: [&str; 2] = wheelhouse_access::bootstrap::TEXTS;
const _: [&str; 2] = wheelhouse_access::bootstrap::NAMESPACES;
fn f283(a0: &dyn Lookups, a1: bool) -> Vec<wheelhouse_access::bootstrap::Operation> { wheelhouse_access::bootstrap::plan(a0, a1) }
fn f284(a0: Minor, a1: &dyn Lookups, a2: bool) -> Vec<wheelhouse_access::bootstrap::Operation> { wheelhouse_access::bootstrap::plan_in(a0, a1, a2) }
fn f285(a0: &wheelhouse_access::admission::Request<'_>, a1: &serde_json::value::Value, a2: &dyn Fn(&Attributes<'_>) -> Decision) -> Answer<()> { wheelhouse_access::claim_status::check(a0, a1, a2) }
fn f286(a0: Minor, a1: &Attributes<'_>, a2: &serde_json::value::Value, a3: &serde_json::value::Value, a4: &dyn Fn(&Attributes<'_>) -> Decision) -> ErrorList { wheelhouse_access::claim_status::forbidden_changes(a0, a1, a2, a3, a4) }
fn f287(a0: &str) -> Vec<wheelhouse_access::attributes::FieldRequirement> { wheelhouse_access::field_selector::parse(a0) }
fn f288(x: Impersonated) { [x, Impersonated { user: any::<User>(), constraint: any::<String>() }]; }
fn f289(x: Of<Impersonated>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f290(a0: &HeaderMap, a1: &Attributes<'_>, a2: &dyn Fn(&Attributes<'_>) -> Decision) -> Answer<Option<Impersonated>> { wheelhouse_access::impersonation::impersonate(a0, a1, a2) }
fn f291(a0: impl FnOnce() -> Minor, a1: &HeaderMap, a2: &Attributes<'_>, a3: &dyn Fn(&Attributes<'_>) -> Decision) -> Answer<Option<Impersonated>> { wheelhouse_access::impersonation::impersonate_in(a0, a1, a2, a3) }
fn f292<T>(x: Of<Answer<T>>) -> Of<std::result::Result<T, Box<Status>>> { x }
fn f293<This: ?Sized + Lookups>(a0: &This, a1: &str, a2: &str, a3: &str, a4: &str) -> Option<serde_json::value::Value> { <This as Lookups>::get(a0, a1, a2, a3, a4) }
fn f294<This: ?Sized + Lookups>(a0: &This, a1: &str, a2: &str, a3: &str) -> Vec<serde_json::value::Value> { <This as Lookups>::list(a0, a1, a2, a3) }
fn f295<This: ?Sized + Lookups>(a0: &This, a1: &str, a2: &str, a3: &str, a4: &str, a5: &[&str]) -> Option<serde_json::value::Value> { <This as Lookups>::get_fields(a0, a1, a2, a3, a4, a5) }
fn f296<This: ?Sized + Lookups>(a0: &This, a1: &str, a2: &str, a3: &str, a4: &[&str]) -> Vec<serde_json::value::Value> { <This as Lookups>::list_fields(a0, a1, a2, a3, a4) }
fn f297<This: ?Sized + Lookups>(a0: &This, a1: &str, a2: &str, a3: &str, a4: &str, a5: &str) -> Option<bool> { <This as Lookups>::may_mention(a0, a1, a2, a3, a4, a5) }
fn f298<This: ?Sized + Lookups>(a0: &This, a1: &str, a2: &str, a3: &str, a4: &str) -> Option<wheelhouse_access::lookups::Identity> { <This as Lookups>::identity(a0, a1, a2, a3, a4) }
fn f299(x: &dyn Lookups) {}
struct S300<T>(T); impl<This> Lookups for S300<(This)> where Self:  { fn get(self: &Self, _: &str, _: &str, _: &str, _: &str) -> Option<serde_json::value::Value> { loop {} } fn list(self: &Self, _: &str, _: &str, _: &str) -> Vec<serde_json::value::Value> { loop {} } }
struct S301<T>(T); impl<This> Lookups for S301<(This)> where Self:  { fn get(self: &Self, _: &str, _: &str, _: &str, _: &str) -> Option<serde_json::value::Value> { loop {} } fn list(self: &Self, _: &str, _: &str, _: &str) -> Vec<serde_json::value::Value> { loop {} } fn get_fields(self: &Self, _: &str, _: &str, _: &str, _: &str, _: &[&str]) -> Option<serde_json::value::Value> { loop {} } fn list_fields(self: &Self, _: &str, _: &str, _: &str, _: &[&str]) -> Vec<serde_json::value::Value> { loop {} } fn may_mention(self: &Self, _: &str, _: &str, _: &str, _: &str, _: &str) -> Option<bool> { loop {} } fn identity(self: &Self, _: &str, _: &str, _: &str, _: &str) -> Option<wheelhouse_access::lookups::Identity> { loop {} } }
fn f302(x: Of<MemoryLookups>) -> Of<impl ?Sized + Lookups> { x }
fn f303(x: wheelhouse_access::lookups::Identity) { [x, wheelhouse_access::lookups::Identity { uid: any::<String>(), deletion_timestamp: any::<Option<String>>() }]; }
fn f304(a0: &serde_json::value::Value) -> wheelhouse_access::lookups::Identity { <wheelhouse_access::lookups::Identity>::of(a0) }
fn f305(x: Of<wheelhouse_access::lookups::Identity>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq> { x }
fn f306(a0: MemoryLookups, a1: &str, a2: &str, a3: serde_json::value::Value) -> MemoryLookups { <MemoryLookups>::with(a0, a1, a2, a3) }
fn f307(x: Of<MemoryLookups>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + Lookups> { x }
fn f308(a0: &wheelhouse_access::admission::Request<'_>, a1: &serde_json::value::Value, a2: &wheelhouse_access::rbac::policy::Policy, a3: &dyn Fn(&Attributes<'_>) -> Decision) -> Answer<()> { wheelhouse_access::rbac::escalation::check(a0, a1, a2, a3) }
fn f309(a0: &Attributes<'_>, a1: &str) -> String { wheelhouse_access::rbac::forbidden::sentence(a0, a1) }
fn f310(a0: &Attributes<'_>, a1: &str) -> Status { wheelhouse_access::rbac::forbidden::forbidden(a0, a1) }
const _: &str = wheelhouse_access::rbac::policy::GROUP;
fn f312(x: PolicyKind) { match x { PolicyKind::Role | PolicyKind::ClusterRole | PolicyKind::RoleBinding | PolicyKind::ClusterRoleBinding => {} } }
fn f313() -> [PolicyKind; 4] { <PolicyKind>::ALL }
fn f314(a0: PolicyKind) -> &'static str { <PolicyKind>::resource(a0) }
fn f315(a0: &str) -> Option<PolicyKind> { <PolicyKind>::from_resource(a0) }
fn f316(x: Of<PolicyKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + Hash> { x }
fn f317(x: RoleRef) { [x, RoleRef { api_group: any::<String>(), kind: any::<String>(), name: any::<String>() }]; }
fn f318(x: Of<RoleRef>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq> { x }
fn f319<'de>(x: Of<RoleRef>) -> Of<impl ?Sized + Deserialize<'de>> where RoleRef: Default { x }
fn f320(x: wheelhouse_access::rbac::policy::Subject) { [x, wheelhouse_access::rbac::policy::Subject { api_group: any::<String>(), kind: any::<String>(), name: any::<String>(), namespace: any::<String>() }]; }
fn f321(x: Of<wheelhouse_access::rbac::policy::Subject>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq> { x }
fn f322<'de>(x: Of<wheelhouse_access::rbac::policy::Subject>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_access::rbac::policy::Subject: Default { x }
fn f323(x: Of<wheelhouse_access::rbac::policy::PolicyError>) -> Of<impl ?Sized + Send + Sync + Unpin + Debug + std::error::Error + Display> { x }
fn f324(a0: &mut wheelhouse_access::rbac::policy::Policy, a1: PolicyKind, a2: &str, a3: &str, a4: &serde_json::value::Value) -> std::result::Result<(), wheelhouse_access::rbac::policy::PolicyError> { <wheelhouse_access::rbac::policy::Policy>::upsert(a0, a1, a2, a3, a4) }
fn f325(a0: &mut wheelhouse_access::rbac::policy::Policy, a1: PolicyKind, a2: &str, a3: &str) { <wheelhouse_access::rbac::policy::Policy>::remove(a0, a1, a2, a3) }
fn f326(a0: &wheelhouse_access::rbac::policy::Policy, a1: &Attributes<'_>) -> Decision { <wheelhouse_access::rbac::policy::Policy>::authorize(a0, a1) }
fn f327(a0: &wheelhouse_access::rbac::policy::Policy, a1: &User, a2: &str) -> RulesFor { <wheelhouse_access::rbac::policy::Policy>::rules_for(a0, a1, a2) }
fn f328<'this>(a0: &'this wheelhouse_access::rbac::policy::Policy, a1: &RoleRef, a2: &str) -> std::result::Result<&'this Arc<[Rule]>, RoleNotFound> { <wheelhouse_access::rbac::policy::Policy>::role_rules(a0, a1, a2) }
fn f329(x: Of<wheelhouse_access::rbac::policy::Policy>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default> { x }
fn f330(x: RoleNotFound) { [x, RoleNotFound { resource: any::<&'static str>(), name: any::<String>() }]; }
fn f331(x: Of<RoleNotFound>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f332(x: RulesFor) { [x, RulesFor { rules: any::<Vec<Rule>>(), errors: any::<Vec<RoleNotFound>>() }]; }
fn f333(x: Of<RulesFor>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq> { x }
fn f334(x: Rule) { [x, Rule { verbs: any::<Vec<String>>(), api_groups: any::<Vec<String>>(), resources: any::<Vec<String>>(), resource_names: any::<Vec<String>>(), non_resource_urls: any::<Vec<String>>() }]; }
fn f335(a0: &Rule, a1: &Attributes<'_>) -> bool { <Rule>::allows(a0, a1) }
fn f336(a0: &Rule, a1: &Rule) -> bool { <Rule>::covers(a0, a1) }
fn f337(a0: &Rule) -> Vec<Rule> { <Rule>::break_down(a0) }
fn f338(a0: &Rule) -> String { <Rule>::compact(a0) }
fn f339(x: Of<Rule>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Hash + Serialize> { x }
fn f340<'de>(x: Of<Rule>) -> Of<impl ?Sized + Deserialize<'de>> where Rule: Default { x }
fn f341(a0: &[Rule], a1: &[Rule]) -> Vec<Rule> { wheelhouse_access::rbac::rule::uncovered(a0, a1) }
fn f342(a0: &[Rule]) -> Vec<Rule> { wheelhouse_access::rbac::rule::compact_rules(a0) }
fn f343<'a>(x: AccessReview<'a>) { [x, AccessReview::Local { namespace: any::<&'a str>() }]; }
fn f344<'a>(x: AccessReview<'a>) { [x, AccessReview::SelfSubject { caller: any::<&'a User>() }]; }
fn f345<'a>(x: AccessReview<'a>) { match x { AccessReview::Subject | AccessReview::Local { .. } | AccessReview::SelfSubject { .. } => {} } }
fn f346<'a>(x: Of<AccessReview<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f347(a0: AccessReview<'_>, a1: serde_json::value::Value, a2: &dyn Fn(&Attributes<'_>) -> Decision) -> Answer<serde_json::value::Value> { wheelhouse_access::review::access(a0, a1, a2) }
fn f348(a0: &serde_json::value::Value, a1: &dyn Fn(&str) -> RulesFor) -> Answer<serde_json::value::Value> { wheelhouse_access::review::rules(a0, a1) }
fn f349(a0: &User, a1: wheelhouse_base::Timestamp) -> serde_json::value::Value { wheelhouse_access::review::self_subject(a0, a1) }
fn f350(a0: serde_json::value::Value, a1: &[String], a2: &dyn Fn(&str, &[String]) -> std::result::Result<Accepted, InvalidToken>) -> Answer<serde_json::value::Value> { wheelhouse_access::review::token(a0, a1, a2) }
const _: i64 = wheelhouse_access::token::request::DEFAULT_EXPIRATION;
fn f352<'a>(x: wheelhouse_access::token::request::TokenRequest<'a>) { [x, wheelhouse_access::token::request::TokenRequest { namespace: any::<&'a str>(), name: any::<&'a str>(), now: any::<wheelhouse_base::Timestamp>(), id: any::<&'a str>() }]; }
fn f353<'a>(x: Of<wheelhouse_access::token::request::TokenRequest<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug> { x }
fn f354(a0: wheelhouse_access::token::request::TokenRequest<'_>, a1: serde_json::value::Value, a2: &wheelhouse_access::token::Issuer, a3: &dyn Lookups) -> Answer<serde_json::value::Value> { wheelhouse_access::token::request::create(a0, a1, a2, a3) }
fn f355(a0: &mut serde_json::value::Value, a1: Duration) { wheelhouse_access::token::request::shorten(a0, a1) }
fn f356(x: Bound) { [x, Bound { namespace: any::<String>(), node: any::<Option<Reference>>(), pod: any::<Option<Reference>>(), secret: any::<Option<Reference>>(), serviceaccount: any::<Reference>(), warnafter: any::<Option<i64>>() }]; }
fn f357(x: Of<Bound>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f358<'de>(x: Of<Bound>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f359(x: Claims) { [x, Claims { aud: any::<Vec<String>>(), exp: any::<Option<i64>>(), iat: any::<Option<i64>>(), iss: any::<String>(), jti: any::<String>(), kubernetes: any::<Bound>(), nbf: any::<Option<i64>>(), sub: any::<String>() }]; }
fn f360() -> i64 { <Claims>::LEEWAY }
fn f361(a0: &Claims, a1: wheelhouse_base::Timestamp) -> std::result::Result<(), wheelhouse_access::token::TimeError> { <Claims>::check_time(a0, a1) }
fn f362(x: Of<Claims>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f363<'de>(x: Of<Claims>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f364(x: Reference) { [x, Reference { name: any::<String>(), uid: any::<String>() }]; }
fn f365(x: Of<Reference>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f366<'de>(x: Of<Reference>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f367(x: wheelhouse_access::token::TimeError) { match x { wheelhouse_access::token::TimeError::Expired | wheelhouse_access::token::TimeError::NotYet | wheelhouse_access::token::TimeError::FromTheFuture => {} } }
fn f368(x: Of<wheelhouse_access::token::TimeError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f369(x: Of<TokenError>) -> Of<impl ?Sized + From<wheelhouse_access::token::TimeError>> { x }
fn f370(x: wheelhouse_access::token::Issuer) { [x, wheelhouse_access::token::Issuer { url: any::<String>(), audiences: any::<Vec<String>>(), signing: any::<SigningKey>(), retired: any::<Vec<VerifyingKey>>() }]; }
fn f371(a0: &wheelhouse_access::token::Issuer, a1: &Claims) -> std::result::Result<String, jsonwebtoken::errors::Error> { <wheelhouse_access::token::Issuer>::sign(a0, a1) }
fn f372(a0: &wheelhouse_access::token::Issuer, a1: &str, a2: &str, a3: &str, a4: &str) -> std::result::Result<String, jsonwebtoken::errors::Error> { <wheelhouse_access::token::Issuer>::sign_for_secret(a0, a1, a2, a3, a4) }
fn f373(a0: &wheelhouse_access::token::Issuer, a1: &str) -> std::result::Result<Claims, SignatureError> { <wheelhouse_access::token::Issuer>::verify(a0, a1) }
fn f374(a0: &wheelhouse_access::token::Issuer) -> serde_json::value::Value { <wheelhouse_access::token::Issuer>::jwks(a0) }
fn f375(a0: &wheelhouse_access::token::Issuer, a1: &str) -> serde_json::value::Value { <wheelhouse_access::token::Issuer>::openid_configuration(a0, a1) }
fn f376(x: Of<wheelhouse_access::token::Issuer>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone> { x }
fn f377(x: SignatureError) { match x { SignatureError::Foreign | SignatureError::UnknownKey | SignatureError::Forged => {} } }
fn f378(x: Of<SignatureError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f379(x: wheelhouse_access::token::KeyError) { [x, wheelhouse_access::token::KeyError::Malformed(any::<String>())]; }
fn f380(x: wheelhouse_access::token::KeyError) { match x { wheelhouse_access::token::KeyError::NotPem | wheelhouse_access::token::KeyError::Unsupported | wheelhouse_access::token::KeyError::Malformed { .. } => {} } }
fn f381(x: Of<wheelhouse_access::token::KeyError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + std::error::Error + Display> { x }
fn f382(a0: &[u8]) -> std::result::Result<SigningKey, wheelhouse_access::token::KeyError> { <SigningKey>::from_pem(a0) }
fn f383<'this>(a0: &'this SigningKey) -> &'this VerifyingKey { <SigningKey>::public(a0) }
fn f384(x: Of<SigningKey>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone> { x }
fn f385(a0: &[u8]) -> std::result::Result<VerifyingKey, wheelhouse_access::token::KeyError> { <VerifyingKey>::from_pem(a0) }
fn f386(a0: &[u8]) -> std::result::Result<VerifyingKey, wheelhouse_access::token::KeyError> { <VerifyingKey>::from_spki(a0) }
fn f387<'this>(a0: &'this VerifyingKey) -> &'this str { <VerifyingKey>::id(a0) }
fn f388<'this>(a0: &'this VerifyingKey) -> &'this serde_json::value::Value { <VerifyingKey>::jwk(a0) }
fn f389(x: Of<VerifyingKey>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone> { x }
const _: Duration = wheelhouse_access::token::MAX_OUTSIDE_LIFE;
fn f391(a0: ClusterId, a1: Option<String>) -> PublicIssuer { <PublicIssuer>::new(a0, a1) }
fn f392<'this>(a0: &'this PublicIssuer, a1: &wheelhouse_access::token::Issuer) -> Option<&'this str> { <PublicIssuer>::url(a0, a1) }
fn f393(a0: &PublicIssuer, a1: &wheelhouse_access::token::Issuer) -> Option<wheelhouse_access::token::Issuer> { <PublicIssuer>::issuer(a0, a1) }
fn f394(a0: &PublicIssuer, a1: &wheelhouse_access::token::Issuer, a2: &str) -> std::result::Result<Claims, SignatureError> { <PublicIssuer>::verify(a0, a1, a2) }
fn f395(x: Of<PublicIssuer>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq> { x }
fn f396(a0: &mut serde_json::value::Value, a1: &wheelhouse_access::token::Issuer) { wheelhouse_access::token::limit_lifetime(a0, a1) }
fn f397(x: User) { [x, User { name: any::<String>(), uid: any::<String>(), groups: any::<Vec<String>>(), extra: any::<BTreeMap<String, Vec<String>>>() }]; }
fn f398() -> &'static str { <User>::ANONYMOUS }
fn f399() -> &'static str { <User>::AUTHENTICATED }
fn f400() -> &'static str { <User>::UNAUTHENTICATED }
fn f401() -> &'static str { <User>::MASTERS }
fn f402() -> User { <User>::anonymous() }
fn f403(a0: &str) -> User { <User>::component(a0) }
fn f404(a0: &User, a1: &str) -> bool { <User>::in_group(a0, a1) }
fn f405(x: Of<User>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f406<'de>(x: Of<User>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f407(a0: &str) -> Option<IpNet> { wheelhouse_base::cidr::parse(a0) }
fn f408(a0: &str) -> Option<IpNet> { wheelhouse_base::cidr::parse_or_address(a0) }
fn f409<A: FromStr>(a0: &str) -> Option<(A, u8)> { wheelhouse_base::cidr::split::<A>(a0) }
fn f410(a0: impl IntoIterator<Item = u8>) -> u32 { wheelhouse_base::fnv::hash32(a0) }
const _: u64 = wheelhouse_base::fnv::OFFSET64;
fn f412(a0: impl IntoIterator<Item = u8>) -> u64 { wheelhouse_base::fnv::hash64(a0) }
fn f413(a0: u64, a1: impl IntoIterator<Item = u8>) -> u64 { wheelhouse_base::fnv::extend64(a0, a1) }
const _: usize = wheelhouse_base::limits::MAX_REQUEST_BYTES;
const _: usize = wheelhouse_base::limits::MAX_VALUE_BYTES;
const _: Duration = wheelhouse_base::limits::RETAINED_TIME;
const _: u64 = wheelhouse_base::limits::RETAINED_REVISIONS;
const _: &str = wheelhouse_base::phrases::BEING_IMPORTED;
const _: &str = wheelhouse_base::phrases::EXCEEDED_QUOTA;
const _: &str = wheelhouse_base::phrases::OVERLAP;
const _: &str = wheelhouse_base::phrases::RESTORABLE_PERIODS;
const _: &str = wheelhouse_base::phrases::ALREADY_EXISTS;
const _: &str = wheelhouse_base::phrases::REMOVED_MEMBER;
fn f424(a0: &str, a1: &str) -> String { wheelhouse_base::phrases::not_found(a0, a1) }
fn f425<'a>(a0: &str, a1: &'a str) -> Option<&'a str> { wheelhouse_base::phrases::missing_name(a0, a1) }
const _: &[u8] = wheelhouse_base::routes::ALPN;
const _: Duration = wheelhouse_base::routes::BEAT;
const _: Duration = wheelhouse_base::routes::SILENCE;
const _: usize = wheelhouse_base::routes::MAX_LINE;
fn f430(x: RoutesLine) { [x, RoutesLine { routes: any::<HostRoutes>(), nodes: any::<BTreeMap<ClusterId, u64>>() }]; }
fn f431(x: Of<RoutesLine>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize> { x }
fn f432<'de>(x: Of<RoutesLine>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f433(x: HostRoutes) { [x, HostRoutes { host: any::<KnownHost>(), incarnation: any::<String>(), draining: any::<bool>(), replicas: any::<Vec<ReplicaRoute>>(), hosts: any::<Vec<KnownHost>>() }]; }
fn f434(x: Of<HostRoutes>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize> { x }
fn f435<'de>(x: Of<HostRoutes>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f436(x: ReplicaRoute) { [x, ReplicaRoute { cluster: any::<ClusterId>(), replica: any::<ReplicaId>(), ready: any::<bool>(), leader: any::<bool>() }]; }
fn f437(x: Of<ReplicaRoute>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize> { x }
fn f438<'de>(x: Of<ReplicaRoute>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f439(x: KnownHost) { [x, KnownHost { name: any::<HostName>(), clients: any::<String>(), peers: any::<String>() }]; }
fn f440(x: Of<KnownHost>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize> { x }
fn f441<'de>(x: Of<KnownHost>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f442(a0: &str) -> String { wheelhouse_base::routes::peers_server_name(a0) }
fn f443(a0: &HostName, a1: &str) -> String { wheelhouse_base::routes::host_server_name(a0, a1) }
const _: &str = wheelhouse_base::tunnel::PROTOCOL;
const _: &str = wheelhouse_base::tunnel::PATH;
const _: &str = wheelhouse_base::tunnel::API_PATH;
const _: &str = wheelhouse_base::tunnel::REPLICAS_PATH;
const _: &str = wheelhouse_base::tunnel::REPLICAS_TARGET;
const _: &str = wheelhouse_base::tunnel::KUBELET;
const _: &str = wheelhouse_base::tunnel::REASON_HEADER;
const _: &str = wheelhouse_base::tunnel::CLIENT_HEADER;
const _: u32 = wheelhouse_base::tunnel::STREAM_WINDOW;
const _: u32 = wheelhouse_base::tunnel::MAX_STREAMS;
const _: u32 = wheelhouse_base::tunnel::CONNECTION_WINDOW;
fn f455(x: Replicas) { [x, Replicas { replicas: any::<Vec<ReplicaId>>() }]; }
fn f456(x: Of<Replicas>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f457<'de>(x: Of<Replicas>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f458(a0: ReplicaId, a1: &str) -> String { wheelhouse_base::tunnel::replica_server_name(a0, a1) }
fn f459(x: Backoff) { [x, Backoff { first: any::<Duration>(), max: any::<Duration>() }]; }
fn f460(a0: Backoff, a1: u32) -> Duration { <Backoff>::delay(a0, a1) }
fn f461(a0: Backoff, a1: Duration) -> Duration { <Backoff>::after(a0, a1) }
fn f462(x: Of<Backoff>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f463<This: ?Sized + Clock>(a0: &This) -> wheelhouse_base::Timestamp { <This as Clock>::now(a0) }
fn f464<This: ?Sized + Clock>(x: Of<This>) -> Of<impl ?Sized + Send + Sync + 'static> { x }
fn f465(x: &dyn Clock) {}
struct S466<T>(T); impl<This> Clock for S466<(This)> where Self: Send + Sync + 'static { fn now(self: &Self) -> wheelhouse_base::Timestamp { loop {} } }
fn f467(x: Of<SystemClock>) -> Of<impl ?Sized + Clock> { x }
fn f468(x: Of<ManualClock>) -> Of<impl ?Sized + Clock> { x }
fn f469(a0: wheelhouse_base::Timestamp) -> ManualClock { <ManualClock>::at(a0) }
fn f470(a0: &ManualClock, a1: Duration) { <ManualClock>::advance(a0, a1) }
fn f471(x: Of<ManualClock>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + Default + Clock> { x }
fn f472(x: SystemClock) { match x { SystemClock => {} } }
fn f473(x: Of<SystemClock>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + Clock> { x }
const fn f474(a0: i64) -> wheelhouse_base::Timestamp { <wheelhouse_base::Timestamp>::from_micros(a0) }
const fn f475(a0: i64) -> wheelhouse_base::Timestamp { <wheelhouse_base::Timestamp>::from_secs(a0) }
const fn f476(a0: wheelhouse_base::Timestamp) -> i64 { <wheelhouse_base::Timestamp>::as_micros(a0) }
const fn f477(a0: wheelhouse_base::Timestamp) -> i64 { <wheelhouse_base::Timestamp>::as_secs(a0) }
fn f478(a0: wheelhouse_base::Timestamp, a1: Duration) -> wheelhouse_base::Timestamp { <wheelhouse_base::Timestamp>::plus(a0, a1) }
fn f479(a0: wheelhouse_base::Timestamp, a1: wheelhouse_base::Timestamp) -> Duration { <wheelhouse_base::Timestamp>::since(a0, a1) }
fn f480(x: Of<wheelhouse_base::Timestamp>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + PartialEq + Eq + PartialOrd + Ord + Hash + Serialize> { x }
fn f481<'de>(x: Of<wheelhouse_base::Timestamp>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f482() -> &'static str { <ClusterId>::SYSTEM }
fn f483() -> ClusterId { <ClusterId>::system() }
fn f484(a0: u64) -> ClusterId { <ClusterId>::from_random(a0) }
fn f485<'this>(a0: &'this ClusterId) -> &'this str { <ClusterId>::as_str(a0) }
fn f486(a0: &ClusterId) -> bool { <ClusterId>::is_system(a0) }
fn f487(x: Of<ClusterId>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + PartialOrd + Ord + Hash + Serialize + FromStr<Err = InvalidId> + TryFrom<String, Error = InvalidId> + Display> { x }
fn f488<'de>(x: Of<ClusterId>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f489(x: Of<String>) -> Of<impl ?Sized + From<ClusterId>> { x }
fn f490<'this>(a0: &'this HostName) -> &'this str { <HostName>::as_str(a0) }
fn f491(x: Of<HostName>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + PartialOrd + Ord + Hash + Serialize + FromStr<Err = InvalidId> + TryFrom<String, Error = InvalidId> + Display> { x }
fn f492<'de>(x: Of<HostName>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f493(x: Of<String>) -> Of<impl ?Sized + From<HostName>> { x }
fn f494(x: Of<InvalidId>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + Clone + PartialEq + Eq + std::error::Error + Display> { x }
fn f495(x: ReplicaId) { [x, ReplicaId(any::<u64>())]; }
fn f496(x: Of<ReplicaId>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + PartialEq + Eq + PartialOrd + Ord + Hash + Serialize + Display> { x }
fn f497<'de>(x: Of<ReplicaId>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f498(x: Of<Revision>) -> Of<u64> { x }
fn f499(x: Of<wheelhouse_base::Term>) -> Of<u64> { x }
fn f500(x: Of<InvalidMoment>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f501(x: Moment) { [x, Moment::Time(any::<wheelhouse_base::Timestamp>())]; }
fn f502(x: Moment) { [x, Moment::Revision(any::<Revision>())]; }
fn f503(x: Moment) { match x { Moment::Latest | Moment::Time { .. } | Moment::Revision { .. } => {} } }
fn f504(x: Of<Moment>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + PartialEq + Eq + Serialize + FromStr<Err = InvalidMoment> + TryFrom<String, Error = InvalidMoment> + Display> { x }
fn f505<'de>(x: Of<Moment>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f506(x: Of<String>) -> Of<impl ?Sized + From<Moment>> { x }
fn f507(x: Point) { [x, Point { revision: any::<Revision>(), time: any::<wheelhouse_base::Timestamp>() }]; }
fn f508(x: Of<Point>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + PartialEq + Eq + Serialize + Display> { x }
fn f509<'de>(x: Of<Point>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f510(x: wheelhouse_base::Span) { [x, wheelhouse_base::Span { from: any::<Point>(), to: any::<Point>() }]; }
fn f511(x: Of<wheelhouse_base::Span>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + Serialize + Display> { x }
fn f512<'de>(x: Of<wheelhouse_base::Span>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f513(a0: wheelhouse_base::Timestamp) -> String { wheelhouse_base::rfc3339(a0) }
const _: usize = wheelhouse_cel::authorization::QUESTION_COST;
fn f515<This: ?Sized + Authorizer>(a0: &This, a1: &Question) -> Ruling { <This as Authorizer>::decide(a0, a1) }
fn f516<This: ?Sized + Authorizer>(x: Of<This>) -> Of<impl ?Sized + Sync> { x }
fn f517(x: &dyn Authorizer) {}
struct S518<T>(T); impl<This> Authorizer for S518<(This)> where Self: Sync { fn decide(self: &Self, _: &Question) -> Ruling { loop {} } }
fn f519(x: Question) { [x, Question { service_account: any::<Option<(String, String)>>(), verb: any::<String>(), target: any::<wheelhouse_cel::authorization::Target>() }]; }
fn f520(x: Of<Question>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f521(x: wheelhouse_cel::authorization::Target) { [x, wheelhouse_cel::authorization::Target::Path(any::<String>())]; }
fn f522(x: wheelhouse_cel::authorization::Target) { [x, wheelhouse_cel::authorization::Target::Resource(any::<wheelhouse_cel::authorization::Resource>())]; }
fn f523(x: wheelhouse_cel::authorization::Target) { match x { wheelhouse_cel::authorization::Target::Path { .. } | wheelhouse_cel::authorization::Target::Resource { .. } => {} } }
fn f524(x: Of<wheelhouse_cel::authorization::Target>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f525(x: wheelhouse_cel::authorization::Resource) { [x, wheelhouse_cel::authorization::Resource { group: any::<String>(), resource: any::<String>(), subresource: any::<String>(), namespace: any::<String>(), name: any::<String>(), field_selector: any::<String>(), label_selector: any::<String>() }]; }
fn f526(x: Of<wheelhouse_cel::authorization::Resource>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq> { x }
fn f527(x: Ruling) { [x, Ruling { allowed: any::<bool>(), reason: any::<String>() }]; }
fn f528(x: Of<Ruling>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f529<'a>(a0: &Asking<'a>) -> &'static str { <Asking<'a>>::type_name(a0) }
fn f530<'a>(a0: &Asking<'a>, a1: &str) -> Option<wheelhouse_cel::Value<'a>> { <Asking<'a>>::field(a0, a1) }
fn f531<'a>(a0: &Asking<'a>, a1: &str, a2: &[wheelhouse_cel::Value<'a>]) -> std::result::Result<wheelhouse_cel::Value<'a>, EvalError> { <Asking<'a>>::call(a0, a1, a2) }
fn f532<'a>(x: Of<Asking<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone + Debug> { x }
fn f533<'a>(x: Of<wheelhouse_cel::Value<'a>>) -> Of<impl ?Sized + From<Asking<'a>>> { x }
fn f534(x: ObjectType) { [x, ObjectType { name: any::<String>(), fields: any::<BTreeMap<String, Type>>(), open: any::<bool>() }]; }
fn f535(x: Of<ObjectType>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + Default> { x }
fn f536(x: Size) { [x, Size(any::<u64>())]; }
fn f537() -> Size { <Size>::UNKNOWN }
fn f538(x: Of<Size>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f539(x: Type) { [x, Type::String(any::<Size>())]; }
fn f540(x: Type) { [x, Type::Bytes(any::<Size>())]; }
fn f541(x: Type) { [x, Type::List(any::<Arc<Type>>(), any::<Size>())]; }
fn f542(x: Type) { [x, Type::Map(any::<Arc<Type>>(), any::<Arc<Type>>(), any::<Size>())]; }
fn f543(x: Type) { [x, Type::Object(any::<Arc<ObjectType>>())]; }
fn f544(x: Type) { [x, Type::Optional(any::<Arc<Type>>())]; }
fn f545(x: Type) { [x, Type::Named(any::<&'static str>())]; }
fn f546(x: Type) { [x, Type::Var(any::<usize>())]; }
fn f547(x: Type) { [x, Type::Bounded(any::<Arc<Type>>(), any::<Size>())]; }
fn f548(x: Type) { match x { Type::Dyn | Type::Null | Type::Bool | Type::Int | Type::Uint | Type::Double | Type::Timestamp | Type::Duration | Type::String { .. } | Type::Bytes { .. } | Type::List { .. } | Type::Map { .. } | Type::Object { .. } | Type::Optional { .. } | Type::Named { .. } | Type::Kind | Type::Var { .. } | Type::Bounded { .. } => {} } }
fn f549() -> Type { <Type>::STRING }
fn f550(a0: Type) -> Type { <Type>::list(a0) }
fn f551(a0: Type, a1: Type) -> Type { <Type>::map(a0, a1) }
fn f552(a0: Type) -> Type { <Type>::optional(a0) }
fn f553(a0: &str, a1: impl IntoIterator<Item = (&'static str, Type)>) -> Type { <Type>::object(a0, a1) }
fn f554(x: Of<Type>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Display> { x }
fn f555(a0: Environment, a1: &str, a2: Type) -> Environment { <Environment>::with(a0, a1, a2) }
fn f556(a0: Environment, a1: &str, a2: Type) -> Environment { <Environment>::with_variable(a0, a1, a2) }
fn f557(a0: Environment) -> Environment { <Environment>::composing(a0) }
fn f558(a0: Environment, a1: Type) -> Environment { <Environment>::with_schema(a0, a1) }
fn f559(a0: Environment) -> Environment { <Environment>::with_bind(a0) }
fn f560(x: Of<Environment>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default> { x }
fn f561(x: Checked) { [x, Checked { program: any::<Program>(), result: any::<Type>(), uses: any::<BTreeSet<String>>(), cost: any::<u64>() }]; }
fn f562(x: Of<Checked>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone + Debug> { x }
fn f563(a0: &str, a1: &Environment) -> std::result::Result<Checked, String> { wheelhouse_cel::check::check(a0, a1) }
fn f564(a0: &str, a1: &Environment) -> Option<Checked> { wheelhouse_cel::check::check_stored(a0, a1) }
const _: [&str; 21] = wheelhouse_cel::names::WORDS;
fn f566(a0: &str) -> Option<String> { wheelhouse_cel::names::escape(a0) }
fn f567(a0: &str) -> String { wheelhouse_cel::names::unescape(a0) }
fn f568() -> u64 { <Budget>::EXPRESSION }
fn f569(a0: u64) -> Budget { <Budget>::new(a0) }
fn f570(a0: u64) -> Budget { <Budget>::shared(a0) }
fn f571(a0: &mut Budget, a1: u64) { <Budget>::renew(a0, a1) }
fn f572(a0: &Budget) -> u64 { <Budget>::remaining(a0) }
fn f573(a0: &Budget) -> bool { <Budget>::is_exhausted(a0) }
fn f574(x: Of<Budget>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug> { x }
fn f575(x: Of<DateTime>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + Display> { x }
fn f576(x: CompileError) { [x, CompileError::Syntax(any::<String>())]; }
fn f577(x: CompileError) { match x { CompileError::TooLong | CompileError::Syntax { .. } => {} } }
fn f578(x: Of<CompileError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f579(x: EvalError) { [x, EvalError::NoSuchKey(any::<String>())]; }
fn f580(x: EvalError) { [x, EvalError::NoSuchVariable(any::<String>())]; }
fn f581(x: EvalError) { [x, EvalError::OutOfBounds(any::<i64>())]; }
fn f582(x: EvalError) { [x, EvalError::Conversion(any::<String>())]; }
fn f583(x: EvalError) { match x { EvalError::NoSuchKey { .. } | EvalError::NoSuchVariable { .. } | EvalError::NoOverload | EvalError::OutOfBounds { .. } | EvalError::Overflow | EvalError::DivisionByZero | EvalError::ModulusByZero | EvalError::NoValue | EvalError::Conversion { .. } | EvalError::Budget | EvalError::TooDeep | EvalError::Unsupported => {} } }
fn f584(x: Of<EvalError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f585<'a>(a0: Bindings<'a>, a1: &'a str, a2: wheelhouse_cel::Value<'a>) -> Bindings<'a> { <Bindings<'a>>::with(a0, a1, a2) }
fn f586<'a>(a0: Bindings<'a>, a1: &'a str, a2: &'a Program) -> Bindings<'a> { <Bindings<'a>>::with_variable(a0, a1, a2) }
fn f587<'a>(x: Of<Bindings<'a>>) -> Of<impl ?Sized + Send + Unpin + Default> { x }
fn f588<'a>(a0: Vec<wheelhouse_cel::Value<'a>>, a1: impl IntoIterator<Item = String>) -> Unordered<'a> { <Unordered<'a>>::new(a0, a1) }
fn f589<'a, 'this>(a0: &'this Unordered<'a>) -> &'this [wheelhouse_cel::Value<'a>] { <Unordered<'a>>::items(a0) }
fn f590<'a>(a0: &Unordered<'a>, a1: &[wheelhouse_cel::Value<'a>]) -> bool { <Unordered<'a>>::equals(a0, a1) }
fn f591<'a>(a0: &Unordered<'a>, a1: &[wheelhouse_cel::Value<'a>]) -> std::result::Result<wheelhouse_cel::Value<'a>, EvalError> { <Unordered<'a>>::plus(a0, a1) }
fn f592<'a>(x: Of<Unordered<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone + Debug> { x }
fn f593(x: wheelhouse_cel::Key) { [x, wheelhouse_cel::Key::Bool(any::<bool>())]; }
fn f594(x: wheelhouse_cel::Key) { [x, wheelhouse_cel::Key::Int(any::<i64>())]; }
fn f595(x: wheelhouse_cel::Key) { [x, wheelhouse_cel::Key::Uint(any::<u64>())]; }
fn f596(x: wheelhouse_cel::Key) { [x, wheelhouse_cel::Key::String(any::<Arc<str>>())]; }
fn f597(x: wheelhouse_cel::Key) { match x { wheelhouse_cel::Key::Bool { .. } | wheelhouse_cel::Key::Int { .. } | wheelhouse_cel::Key::Uint { .. } | wheelhouse_cel::Key::String { .. } => {} } }
fn f598(x: Of<wheelhouse_cel::Key>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + PartialOrd + Ord> { x }
fn f599<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::Bool(any::<bool>())]; }
fn f600<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::Int(any::<i64>())]; }
fn f601<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::Uint(any::<u64>())]; }
fn f602<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::Double(any::<f64>())]; }
fn f603<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::String(any::<Arc<str>>())]; }
fn f604<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::Text(any::<&'a str>())]; }
fn f605<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::Bytes(any::<Arc<[u8]>>())]; }
fn f606<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::List(any::<Arc<Vec<wheelhouse_cel::Value<'a>>>>())]; }
fn f607<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::JsonList(any::<&'a [serde_json::value::Value]>())]; }
fn f608<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::Unordered(any::<Arc<Unordered<'a>>>())]; }
fn f609<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::Map(any::<Arc<BTreeMap<wheelhouse_cel::Key, wheelhouse_cel::Value<'a>>>>())]; }
fn f610<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::JsonMap(any::<&'a serde_json::map::Map<String, serde_json::value::Value>>())]; }
fn f611<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::Object(any::<Arc<str>>(), any::<Arc<BTreeMap<wheelhouse_cel::Key, wheelhouse_cel::Value<'a>>>>())]; }
fn f612<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::Timestamp(any::<jiff::Timestamp>())]; }
fn f613<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::Duration(any::<SignedDuration>())]; }
fn f614<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::Quantity(any::<Arc<wheelhouse_meta::quantity::Quantity>>())]; }
fn f615<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::Ip(any::<IpAddr>())]; }
fn f616<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::Network(any())]; }
fn f617<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::Url(any())]; }
fn f618<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::Version(any())]; }
fn f619<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::Format(any::<&'static str>())]; }
fn f620<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::Type(any::<&'static str>())]; }
fn f621<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::Optional(any::<Option<Arc<wheelhouse_cel::Value<'a>>>>())]; }
fn f622<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::Asking(any::<Arc<Asking<'a>>>())]; }
fn f623<'a>(x: wheelhouse_cel::Value<'a>) { [x, wheelhouse_cel::Value::DateTime(any::<DateTime>())]; }
fn f624<'a>(x: wheelhouse_cel::Value<'a>) { match x { wheelhouse_cel::Value::Null | wheelhouse_cel::Value::Bool { .. } | wheelhouse_cel::Value::Int { .. } | wheelhouse_cel::Value::Uint { .. } | wheelhouse_cel::Value::Double { .. } | wheelhouse_cel::Value::String { .. } | wheelhouse_cel::Value::Text { .. } | wheelhouse_cel::Value::Bytes { .. } | wheelhouse_cel::Value::List { .. } | wheelhouse_cel::Value::JsonList { .. } | wheelhouse_cel::Value::Unordered { .. } | wheelhouse_cel::Value::Map { .. } | wheelhouse_cel::Value::JsonMap { .. } | wheelhouse_cel::Value::Object { .. } | wheelhouse_cel::Value::Timestamp { .. } | wheelhouse_cel::Value::Duration { .. } | wheelhouse_cel::Value::Quantity { .. } | wheelhouse_cel::Value::Ip { .. } | wheelhouse_cel::Value::Network { .. } | wheelhouse_cel::Value::Url { .. } | wheelhouse_cel::Value::Version { .. } | wheelhouse_cel::Value::Format { .. } | wheelhouse_cel::Value::Type { .. } | wheelhouse_cel::Value::Optional { .. } | wheelhouse_cel::Value::Asking { .. } | wheelhouse_cel::Value::DateTime { .. } => {} } }
fn f625<'a>(a0: &'a dyn Authorizer, a1: wheelhouse_cel::authorization::Resource) -> wheelhouse_cel::Value<'a> { <wheelhouse_cel::Value<'a>>::authorizer(a0, a1) }
fn f626<'any>(a0: &str) -> Option<wheelhouse_cel::Value<'any>> { <wheelhouse_cel::Value<'any>>::timestamp(a0) }
fn f627<'a>(a0: &'a serde_json::value::Value) -> wheelhouse_cel::Value<'a> { <wheelhouse_cel::Value<'a>>::json(a0) }
fn f628<'a>(a0: impl Into<Arc<str>>) -> wheelhouse_cel::Value<'a> { <wheelhouse_cel::Value<'a>>::text(a0) }
fn f629<'a>(a0: Vec<wheelhouse_cel::Value<'a>>) -> wheelhouse_cel::Value<'a> { <wheelhouse_cel::Value<'a>>::list(a0) }
fn f630<'a>(a0: &str) -> Option<wheelhouse_cel::Value<'a>> { <wheelhouse_cel::Value<'a>>::duration(a0) }
fn f631<'a>(a0: Option<wheelhouse_cel::Value<'a>>) -> wheelhouse_cel::Value<'a> { <wheelhouse_cel::Value<'a>>::optional(a0) }
fn f632<'a, 'this>(a0: &'this wheelhouse_cel::Value<'a>) -> Option<&'this str> { <wheelhouse_cel::Value<'a>>::as_str(a0) }
fn f633<'a>(a0: &wheelhouse_cel::Value<'a>) -> Option<bool> { <wheelhouse_cel::Value<'a>>::as_bool(a0) }
fn f634<'a>(a0: &wheelhouse_cel::Value<'a>) -> Option<serde_json::value::Value> { <wheelhouse_cel::Value<'a>>::to_json(a0) }
fn f635<'a>(x: Of<wheelhouse_cel::Value<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + From<Asking<'a>> + Clone + Debug> { x }
fn f636(a0: &str) -> std::result::Result<Program, CompileError> { <Program>::compile(a0) }
fn f637<'a>(a0: &Program, a1: &Bindings<'a>, a2: &mut Budget) -> std::result::Result<wheelhouse_cel::Value<'a>, EvalError> { <Program>::run(a0, a1, a2) }
fn f638(x: Of<Program>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone + Debug> { x }
fn f639(a0: Client, a1: &'static str, a2: Arc<dyn Clock>) -> EventRecorder { <EventRecorder>::new(a0, a1, a2) }
fn f640(a0: EventRecorder, a1: Reporter) -> EventRecorder { <EventRecorder>::reporting_as(a0, a1) }
fn f641(a0: &EventRecorder, a1: &EventNote) -> impl Send + Future<Output = std::result::Result<(), ClientError>> { <EventRecorder>::record(a0, a1) }
fn f642(a0: EventRecorder) -> (EventQueue, impl Future<Output = ()> + Send + 'static) { <EventRecorder>::queue(a0) }
fn f643(x: Of<EventRecorder>) -> Of<impl ?Sized + Send + Sync + Unpin> { x }
fn f644(x: Reporter) { [x, Reporter { instance: any::<String>(), action: any::<fn(&EventNote) -> &'static str>() }]; }
fn f645(x: Of<Reporter>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f646(a0: &EventQueue, a1: EventNote) { <EventQueue>::push(a0, a1) }
fn f647(x: Of<EventQueue>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone> { x }
fn f648(a0: Client, a1: Arc<wheelhouse_client::resources::Resources>, a2: &'static str) -> Executor { <Executor>::new(a0, a1, a2) }
fn f649(a0: &Executor, a1: &[wheelhouse_kinds::framework::plan::Operation]) -> impl Send + Future<Output = std::result::Result<(), wheelhouse_kinds::framework::reconciler::Failure>> { <Executor>::run(a0, a1) }
fn f650(a0: &Executor, a1: &[wheelhouse_kinds::framework::plan::Operation], a2: Dependency) -> impl Send + Future<Output = std::result::Result<(), wheelhouse_kinds::framework::reconciler::Failure>> { <Executor>::run_with(a0, a1, a2) }
fn f651<'a>(a0: &Executor, a1: &'a Plan, a2: Dependency) -> impl Send + Future<Output = (std::result::Result<(), wheelhouse_kinds::framework::reconciler::Failure>, Vec<&'a EventNote>)> { <Executor>::run_plan(a0, a1, a2) }
fn f652(x: Of<Executor>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone> { x }
const _: &str = wheelhouse_client::feed::MEDIA_TYPE;
const _: &str = wheelhouse_client::feed::INITIAL_EVENTS_END;
const _: usize = wheelhouse_client::feed::FRAME_BYTES;
fn f656(a0: &str, a1: &str, a2: &str) -> Option<&'static Fields> { <Fields>::of(a0, a1, a2) }
fn f657(a0: &Fields, a1: &[u8]) -> std::result::Result<Vec<u8>, serde_json::error::Error> { <Fields>::slim(a0, a1) }
fn f658(a0: &Fields, a1: &serde_json::value::Value) -> bool { <Fields>::compare(a0, a1) }
fn f659(x: Of<Fields>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + Default> { x }
fn f660(a0: &[u8]) -> Vec<u8> { wheelhouse_client::feed::frame(a0) }
fn f661(x: wheelhouse_client::informer::Resource) { [x, wheelhouse_client::informer::Resource { group: any::<&'static str>(), version: any::<&'static str>(), plural: any::<&'static str>() }]; }
fn f662(x: Of<wheelhouse_client::informer::Resource>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f663<T>(x: wheelhouse_client::informer::Change<T>) { [x, wheelhouse_client::informer::Change::Listed(any::<Vec<T>>())]; }
fn f664<T>(x: wheelhouse_client::informer::Change<T>) { [x, wheelhouse_client::informer::Change::Stored(any::<T>())]; }
fn f665<T>(x: wheelhouse_client::informer::Change<T>) { [x, wheelhouse_client::informer::Change::Deleted(any::<T>())]; }
fn f666<T>(x: wheelhouse_client::informer::Change<T>) { match x { wheelhouse_client::informer::Change::Listed { .. } | wheelhouse_client::informer::Change::Stored { .. } | wheelhouse_client::informer::Change::Deleted { .. } => {} } }
fn f667<T>(x: Of<wheelhouse_client::informer::Change<T>>) -> Of<impl ?Sized + Send> where T: Send { x }
fn f668<T>(x: Of<wheelhouse_client::informer::Change<T>>) -> Of<impl ?Sized + Sync> where T: Sync { x }
fn f669<T>(x: Of<wheelhouse_client::informer::Change<T>>) -> Of<impl ?Sized + Unpin> where T: Unpin { x }
fn f670<T>(x: Of<wheelhouse_client::informer::Change<T>>) -> Of<impl ?Sized + UnwindSafe> where T: UnwindSafe { x }
fn f671<T>(x: Of<wheelhouse_client::informer::Change<T>>) -> Of<impl ?Sized + RefUnwindSafe> where T: RefUnwindSafe { x }
fn f672<T: Clone>(x: Of<wheelhouse_client::informer::Change<T>>) -> Of<impl ?Sized + Clone> { x }
fn f673<T: Debug>(x: Of<wheelhouse_client::informer::Change<T>>) -> Of<impl ?Sized + Debug> { x }
fn f674<T: PartialEq>(x: Of<wheelhouse_client::informer::Change<T>>) -> Of<impl ?Sized + PartialEq> { x }
fn f675<T>(x: Of<Objects<T>>) -> Of<BTreeMap<(String, String), Arc<T>>> { x }
fn f676<T: DeserializeOwned>(a0: Client, a1: wheelhouse_client::informer::Resource, a2: ListOptions, a3: Sender<wheelhouse_client::informer::Change<T>>) -> impl Future<Output = ()> { wheelhouse_client::informer::follow::<T>(a0, a1, a2, a3) }
fn f677<T: DeserializeOwned, E>(a0: Client, a1: wheelhouse_client::informer::Resource, a2: ListOptions, a3: Sender<E>, a4: fn(wheelhouse_client::informer::Change<T>) -> E) -> impl Future<Output = ()> { wheelhouse_client::informer::forward::<T, E>(a0, a1, a2, a3, a4) }
fn f678<T: DeserializeOwned>(a0: Client, a1: wheelhouse_client::informer::Resource, a2: ListOptions, a3: Duration, a4: impl FnMut(&Objects<T>)) -> impl Future<Output = ()> { wheelhouse_client::informer::keep::<T>(a0, a1, a2, a3, a4) }
fn f679(a0: &std::path::Path) -> std::result::Result<String, KubeconfigError> { wheelhouse_client::kubeconfig::read(a0) }
fn f680(x: KubeconfigError) { [x, KubeconfigError::Read { path: any::<PathBuf>(), source: any::<std::io::Error>() }]; }
fn f681(x: KubeconfigError) { [x, KubeconfigError::Syntax(any::<serde_norway::Error>())]; }
fn f682(x: KubeconfigError) { [x, KubeconfigError::Missing { what: any::<&'static str>(), name: any::<String>() }]; }
fn f683(x: KubeconfigError) { [x, KubeconfigError::Field(any::<&'static str>())]; }
fn f684(x: KubeconfigError) { [x, KubeconfigError::Tls(any::<rustls::Error>())]; }
fn f685(x: KubeconfigError) { match x { KubeconfigError::Read { .. } | KubeconfigError::Syntax { .. } | KubeconfigError::Missing { .. } | KubeconfigError::Field { .. } | KubeconfigError::Tls { .. } => {} } }
fn f686(x: Of<KubeconfigError>) -> Of<impl ?Sized + Send + Sync + Unpin + Debug + std::error::Error + Display + From<serde_norway::Error> + From<rustls::Error>> { x }
fn f687(x: wheelhouse_client::kubeconfig::Connection) { if let wheelhouse_client::kubeconfig::Connection { target: y, .. } = &x { let _: *const wheelhouse_client::Target = y; } }
fn f688(a0: &str) -> std::result::Result<wheelhouse_client::kubeconfig::Connection, KubeconfigError> { <wheelhouse_client::kubeconfig::Connection>::parse(a0) }
fn f689<'this>(a0: &'this wheelhouse_client::kubeconfig::Connection) -> Option<&'this [u8]> { <wheelhouse_client::kubeconfig::Connection>::certificate(a0) }
fn f690<'this>(a0: &'this wheelhouse_client::kubeconfig::Connection) -> Option<&'this [u8]> { <wheelhouse_client::kubeconfig::Connection>::authority(a0) }
fn f691(a0: &wheelhouse_client::kubeconfig::Connection, a1: &[&[u8]]) -> std::result::Result<ClientConfig, KubeconfigError> { <wheelhouse_client::kubeconfig::Connection>::tls(a0, a1) }
fn f692(a0: &wheelhouse_client::kubeconfig::Connection) -> std::result::Result<Client, KubeconfigError> { <wheelhouse_client::kubeconfig::Connection>::client(a0) }
fn f693(x: Of<wheelhouse_client::kubeconfig::Connection>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f694(a0: &std::path::Path) -> std::result::Result<Client, KubeconfigError> { wheelhouse_client::kubeconfig::client_of_file(a0) }
fn f695(a0: &str) -> std::result::Result<Client, KubeconfigError> { wheelhouse_client::kubeconfig::client(a0) }
const _: Duration = wheelhouse_client::queue::BASE_DELAY;
const _: Duration = wheelhouse_client::queue::MAX_DELAY;
fn f698<K: Clone + Eq + Hash>(a0: &mut WorkQueue<K>, a1: K) { <WorkQueue<K>>::add(a0, a1) }
fn f699<K: Clone + Eq + Hash>(a0: &mut WorkQueue<K>, a1: K, a2: wheelhouse_base::Timestamp) { <WorkQueue<K>>::add_at(a0, a1, a2) }
fn f700<K: Clone + Eq + Hash>(a0: &mut WorkQueue<K>, a1: K, a2: wheelhouse_base::Timestamp) { <WorkQueue<K>>::add_rate_limited(a0, a1, a2) }
fn f701<K: Clone + Eq + Hash>(a0: &mut WorkQueue<K>, a1: &K) { <WorkQueue<K>>::cancel_timer(a0, a1) }
fn f702<K: Clone + Eq + Hash>(a0: &mut WorkQueue<K>, a1: &K) { <WorkQueue<K>>::forget(a0, a1) }
fn f703<K: Clone + Eq + Hash>(a0: &mut WorkQueue<K>, a1: wheelhouse_base::Timestamp) -> Option<K> { <WorkQueue<K>>::pop(a0, a1) }
fn f704<K: Clone + Eq + Hash>(a0: &mut WorkQueue<K>, a1: &K) { <WorkQueue<K>>::done(a0, a1) }
fn f705<K: Clone + Eq + Hash>(a0: &WorkQueue<K>) -> bool { <WorkQueue<K>>::is_idle(a0) }
fn f706<K: Clone + Eq + Hash>(a0: &WorkQueue<K>) -> Option<wheelhouse_base::Timestamp> { <WorkQueue<K>>::next_due(a0) }
fn f707<K: Clone + Eq + Hash>(a0: &WorkQueue<K>) -> usize { <WorkQueue<K>>::len(a0) }
fn f708<K: Clone + Eq + Hash>(a0: &WorkQueue<K>) -> bool { <WorkQueue<K>>::is_empty(a0) }
fn f709<K>(x: Of<WorkQueue<K>>) -> Of<impl ?Sized + Send> where K: Send { x }
fn f710<K>(x: Of<WorkQueue<K>>) -> Of<impl ?Sized + Sync> where K: Sync { x }
fn f711<K>(x: Of<WorkQueue<K>>) -> Of<impl ?Sized + Unpin> where K: Unpin { x }
fn f712<K>(x: Of<WorkQueue<K>>) -> Of<impl ?Sized + UnwindSafe> where K: RefUnwindSafe + UnwindSafe { x }
fn f713<K>(x: Of<WorkQueue<K>>) -> Of<impl ?Sized + RefUnwindSafe> where K: RefUnwindSafe { x }
fn f714<K: Debug>(x: Of<WorkQueue<K>>) -> Of<impl ?Sized + Debug> { x }
fn f715<K>(x: Of<WorkQueue<K>>) -> Of<impl ?Sized + Default> { x }
fn f716(x: wheelhouse_client::resources::Place) { [x, wheelhouse_client::resources::Place { kind: any::<String>(), stored_version: any::<String>(), version: any::<String>(), namespaced: any::<bool>() }]; }
fn f717(x: Of<wheelhouse_client::resources::Place>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f718(a0: Arc<Registry>) -> Arc<wheelhouse_client::resources::Resources> { <wheelhouse_client::resources::Resources>::new(a0) }
fn f719<'this>(a0: &'this wheelhouse_client::resources::Resources) -> &'this Registry { <wheelhouse_client::resources::Resources>::registry(a0) }
fn f720(a0: &wheelhouse_client::resources::Resources, a1: &ResourceName) -> Option<wheelhouse_client::resources::Place> { <wheelhouse_client::resources::Resources>::find(a0, a1) }
fn f721(a0: &wheelhouse_client::resources::Resources, a1: &str, a2: &str) -> Option<ResourceName> { <wheelhouse_client::resources::Resources>::name(a0, a1, a2) }
fn f722(a0: &wheelhouse_client::resources::Resources, a1: &serde_json::value::Value) { <wheelhouse_client::resources::Resources>::define(a0, a1) }
fn f723(a0: &wheelhouse_client::resources::Resources, a1: &str) { <wheelhouse_client::resources::Resources>::forget(a0, a1) }
fn f724(x: Of<wheelhouse_client::resources::Resources>) -> Of<impl ?Sized + Send + Sync + Unpin> { x }
fn f725(a0: &std::path::Path) -> std::io::Result<String> { wheelhouse_client::text_file::read(a0) }
fn f726(a0: &[u8]) -> Option<String> { wheelhouse_client::text_file::decode(a0) }
fn f727(a0: &serde_json::value::Value) -> String { wheelhouse_client::yaml::to_string(a0) }
fn f728(a0: &serde_json::value::Value) -> String { wheelhouse_client::yaml::for_users(a0) }
fn f729(a0: &str) -> serde_json::value::Value { wheelhouse_client::yaml::plain(a0) }
fn f730(x: Of<ResponseBody>) -> Of<UnsyncBoxBody<Bytes, Box<dyn std::error::Error + Send + Sync>>> { x }
fn f731() -> ResponseBody { wheelhouse_client::empty_body() }
fn f732(a0: impl Into<Bytes>) -> ResponseBody { wheelhouse_client::full_body(a0) }
fn f733<'any, T: DeserializeOwned>(a0: &wheelhouse_client::Api<'any>, a1: &str) -> impl Send + Future<Output = std::result::Result<T, ClientError>> { <wheelhouse_client::Api<'any>>::get::<T>(a0, a1) }
fn f734<'any, T: DeserializeOwned>(a0: &wheelhouse_client::Api<'any>, a1: &str) -> impl Send + Future<Output = std::result::Result<Option<T>, ClientError>> { <wheelhouse_client::Api<'any>>::find::<T>(a0, a1) }
fn f735<'any, T: DeserializeOwned>(a0: &wheelhouse_client::Api<'any>, a1: &ListOptions) -> impl Send + Future<Output = std::result::Result<T, ClientError>> { <wheelhouse_client::Api<'any>>::list::<T>(a0, a1) }
fn f736<'any, T: DeserializeOwned>(a0: &wheelhouse_client::Api<'any>, a1: &ListOptions) -> impl Future<Output = std::result::Result<Vec<T>, ClientError>> { <wheelhouse_client::Api<'any>>::items::<T>(a0, a1) }
fn f737<'any, T: DeserializeOwned>(a0: &wheelhouse_client::Api<'any>, a1: &impl Serialize) -> impl Future<Output = std::result::Result<T, ClientError>> { <wheelhouse_client::Api<'any>>::create::<T>(a0, a1) }
fn f738<'any, T: DeserializeOwned>(a0: &wheelhouse_client::Api<'any>, a1: &str, a2: &str, a3: &impl Serialize) -> impl Future<Output = std::result::Result<T, ClientError>> { <wheelhouse_client::Api<'any>>::post::<T>(a0, a1, a2, a3) }
fn f739<'any, T: DeserializeOwned>(a0: &wheelhouse_client::Api<'any>, a1: &str, a2: &str, a3: &impl Serialize) -> impl Future<Output = std::result::Result<T, ClientError>> { <wheelhouse_client::Api<'any>>::update::<T>(a0, a1, a2, a3) }
fn f740<'any, T: DeserializeOwned>(a0: &wheelhouse_client::Api<'any>, a1: &str, a2: &str, a3: PatchKind, a4: &str, a5: &impl Serialize) -> impl Future<Output = std::result::Result<T, ClientError>> { <wheelhouse_client::Api<'any>>::patch::<T>(a0, a1, a2, a3, a4, a5) }
fn f741<'any>(a0: &wheelhouse_client::Api<'any>, a1: &str, a2: &DeleteOptions) -> impl Send + Future<Output = std::result::Result<serde_json::value::Value, ClientError>> { <wheelhouse_client::Api<'any>>::delete(a0, a1, a2) }
fn f742<'any>(a0: &wheelhouse_client::Api<'any>, a1: &ListOptions) -> impl Send + Future<Output = std::result::Result<Watcher, ClientError>> { <wheelhouse_client::Api<'any>>::watch(a0, a1) }
fn f743<'a>(x: Of<wheelhouse_client::Api<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin> { x }
fn f744(a0: Arc<dyn Transport>) -> Client { <Client>::new(a0) }
fn f745(a0: Client) -> Client { <Client>::with_node_informers(a0) }
fn f746(a0: Client, a1: &'static str) -> Client { <Client>::user_agent(a0, a1) }
fn f747(a0: Client, a1: &'static str, a2: &'static str) -> Client { <Client>::component_agent(a0, a1, a2) }
fn f748(a0: Client, a1: Duration) -> Client { <Client>::patient(a0, a1) }
fn f749(a0: Client, a1: fn() -> Option<String>) -> Client { <Client>::traced(a0, a1) }
fn f750(a0: Client, a1: wheelhouse_client::Identity) -> Client { <Client>::identity(a0, a1) }
fn f751<T: Clone + Send + Sync + 'static>(a0: Client, a1: T) -> Client { <Client>::extension::<T>(a0, a1) }
fn f752(a0: Client, a1: &str) -> Option<Client> { <Client>::bearer(a0, a1) }
fn f753(a0: Client, a1: HeaderName, a2: HeaderValue) -> Client { <Client>::header(a0, a1, a2) }
fn f754(a0: Client, a1: &str, a2: &[&str]) -> Option<Client> { <Client>::impersonating(a0, a1, a2) }
fn f755<'this>(a0: &'this Client, a1: &str, a2: &str, a3: &str, a4: &str) -> wheelhouse_client::Api<'this> { <Client>::api(a0, a1, a2, a3, a4) }
fn f756(a0: &Client, a1: Method, a2: &str, a3: Option<&str>, a4: Bytes) -> impl Send + Future<Output = std::result::Result<Response<ResponseBody>, ClientError>> { <Client>::send(a0, a1, a2, a3, a4) }
fn f757<T: DeserializeOwned>(a0: &Client, a1: &str) -> impl Send + Future<Output = std::result::Result<T, ClientError>> { <Client>::read::<T>(a0, a1) }
fn f758<T: DeserializeOwned>(a0: &Client, a1: Method, a2: &str, a3: Option<&str>, a4: Bytes) -> impl Send + Future<Output = std::result::Result<T, ClientError>> { <Client>::request::<T>(a0, a1, a2, a3, a4) }
fn f759(x: Of<Client>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone> { x }
fn f760(x: ListOptions) { [x, ListOptions { label_selector: any::<String>(), field_selector: any::<String>(), resource_version: any::<String>(), limit: any::<u32>(), continue_token: any::<String>() }]; }
fn f761(x: Of<ListOptions>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default> { x }
fn f762(x: PatchKind) { match x { PatchKind::Json | PatchKind::Merge | PatchKind::Strategic | PatchKind::Apply => {} } }
fn f763(x: Of<PatchKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f764(a0: &str) -> impl Send + Future<Output = std::io::Result<TcpStream>> { wheelhouse_client::dial(a0) }
fn f765() { wheelhouse_client::use_proxy_from_environment() }
fn f766(x: ClientError) { [x, ClientError::Transport(any::<TransportError>())]; }
fn f767(x: ClientError) { [x, ClientError::Status(any::<Box<Status>>())]; }
fn f768(x: ClientError) { [x, ClientError::Decode { method: any::<Method>(), path: any::<String>(), source: any::<serde_json::error::Error>() }]; }
fn f769(x: ClientError) { [x, ClientError::Foreign { method: any::<Method>(), path: any::<String>(), code: any::<u16>(), text: any::<String>() }]; }
fn f770(x: ClientError) { [x, ClientError::Body(any::<Box<dyn std::error::Error + Send + Sync>>())]; }
fn f771(x: ClientError) { [x, ClientError::Request(any::<http::Error>())]; }
fn f772(x: ClientError) { match x { ClientError::Transport { .. } | ClientError::Status { .. } | ClientError::Decode { .. } | ClientError::Foreign { .. } | ClientError::Body { .. } | ClientError::Request { .. } => {} } }
fn f773(a0: &ClientError) -> u16 { <ClientError>::code(a0) }
fn f774(a0: &ClientError) -> String { <ClientError>::reason(a0) }
fn f775(a0: &ClientError) -> bool { <ClientError>::is_unserved(a0) }
fn f776(a0: &ClientError) -> bool { <ClientError>::is_not_found(a0) }
fn f777(a0: &ClientError) -> bool { <ClientError>::is_conflict(a0) }
fn f778(a0: &ClientError) -> bool { <ClientError>::is_already_exists(a0) }
fn f779(a0: &ClientError) -> bool { <ClientError>::is_unavailable(a0) }
fn f780(a0: &ClientError) -> bool { <ClientError>::is_gone(a0) }
fn f781(x: Of<ClientError>) -> Of<impl ?Sized + Send + Sync + Unpin + Debug + std::error::Error + Display + From<TransportError>> { x }
fn f782(x: TransportError) { [x, TransportError::Connect { address: any::<String>(), source: any::<std::io::Error>() }]; }
fn f783(x: TransportError) { [x, TransportError::Broken { address: any::<String>(), source: any::<Box<dyn std::error::Error + Send + Sync>>() }]; }
fn f784(x: TransportError) { [x, TransportError::Timeout(any::<Duration>())]; }
fn f785(x: TransportError) { match x { TransportError::Connect { .. } | TransportError::Broken { .. } | TransportError::Timeout { .. } | TransportError::Stopped => {} } }
fn f786(x: Of<TransportError>) -> Of<impl ?Sized + Send + Sync + Unpin + Debug + std::error::Error + Display> { x }
fn f787(x: Of<ClientError>) -> Of<impl ?Sized + From<TransportError>> { x }
fn f788(a0: wheelhouse_client::Target, a1: TlsOptions) -> std::result::Result<HttpsTransport, rustls::Error> { <HttpsTransport>::new(a0, a1) }
fn f789(x: Of<HttpsTransport>) -> Of<impl ?Sized + Send + Sync + Unpin + Transport> { x }
fn f790(x: wheelhouse_client::Target) { [x, wheelhouse_client::Target { address: any::<String>(), server_name: any::<String>() }]; }
fn f791(x: Of<wheelhouse_client::Target>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
fn f792(x: TlsOptions) { [x, TlsOptions { roots: any::<Vec<CertificateDer<'static>>>(), identity: any::<Option<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>)>>() }]; }
fn f793(a0: TlsOptions, a1: &[&[u8]]) -> std::result::Result<ClientConfig, rustls::Error> { <TlsOptions>::config(a0, a1) }
fn f794(x: Of<TlsOptions>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f795(a0: &Method, a1: &std::result::Result<Response<ResponseBody>, TransportError>) -> bool { wheelhouse_client::may_repeat(a0, a1) }
fn f796(a0: &mut http::request::Request<Bytes>, a1: Option<String>) { wheelhouse_client::continue_trace(a0, a1) }
fn f797(x: WatchEvent) { [x, WatchEvent::Added(any::<serde_json::value::Value>())]; }
fn f798(x: WatchEvent) { [x, WatchEvent::Modified(any::<serde_json::value::Value>())]; }
fn f799(x: WatchEvent) { [x, WatchEvent::Deleted(any::<serde_json::value::Value>())]; }
fn f800(x: WatchEvent) { [x, WatchEvent::Bookmark(any::<String>())]; }
fn f801(x: WatchEvent) { match x { WatchEvent::Added { .. } | WatchEvent::Modified { .. } | WatchEvent::Deleted { .. } | WatchEvent::Bookmark { .. } => {} } }
fn f802(x: Of<WatchEvent>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq> { x }
fn f803(a0: &mut Watcher) -> impl Send + Future<Output = Option<std::result::Result<WatchEvent, ClientError>>> { <Watcher>::next(a0) }
fn f804(x: Of<Watcher>) -> Of<impl ?Sized + Send + Unpin> { x }
fn f805<'life0, 'async_trait, This: ?Sized + Transport>(a0: &'life0 This, a1: http::request::Request<Bytes>) -> Pin<Box<dyn Future<Output = std::result::Result<Response<ResponseBody>, TransportError>> + Send + 'async_trait>> where This: 'async_trait, 'life0: 'async_trait { <This as Transport>::send(a0, a1) }
fn f806<This: ?Sized + Transport>(x: Of<This>) -> Of<impl ?Sized + Send + Sync + 'static> { x }
fn f807(x: &dyn Transport) {}
struct S808<T>(T); impl<This> Transport for S808<(This)> where Self: Send + Sync + 'static { fn send<'life0, 'async_trait>(self: &'life0 Self, _: http::request::Request<Bytes>) -> Pin<Box<dyn Future<Output = std::result::Result<Response<ResponseBody>, TransportError>> + Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { loop {} } }
fn f809(x: Of<HttpsTransport>) -> Of<impl ?Sized + Transport> { x }
fn f810(x: wheelhouse_client::Identity) { [x, wheelhouse_client::Identity { user: any::<String>(), groups: any::<Vec<String>>() }]; }
fn f811(a0: &str) -> wheelhouse_client::Identity { <wheelhouse_client::Identity>::service_account(a0) }
fn f812(a0: &str) -> wheelhouse_client::Identity { <wheelhouse_client::Identity>::component(a0) }
fn f813() -> wheelhouse_client::Identity { <wheelhouse_client::Identity>::loopback() }
fn f814(x: Of<wheelhouse_client::Identity>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f815(a0: &str, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::admissionregistration::client_config::url(a0, a1, a2) }
fn f816(a0: &str, a1: &str, a2: Option<&str>, a3: i32, a4: &wheelhouse_meta::field::Path<'_>, a5: &mut ErrorList) { wheelhouse_kinds::admissionregistration::client_config::service(a0, a1, a2, a3, a4, a5) }
fn f817(x: MutatingAdmissionPolicyKind) { match x { MutatingAdmissionPolicyKind => {} } }
fn f818(x: Of<MutatingAdmissionPolicyKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = MutatingAdmissionPolicy>> { x }
fn f819(x: MutatingAdmissionPolicyBindingKind) { match x { MutatingAdmissionPolicyBindingKind => {} } }
fn f820(x: Of<MutatingAdmissionPolicyBindingKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = MutatingAdmissionPolicyBinding>> { x }
fn f821(x: MutatingWebhookConfigurationKind) { match x { MutatingWebhookConfigurationKind => {} } }
fn f822(x: Of<MutatingWebhookConfigurationKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = MutatingWebhookConfiguration>> { x }
fn f823(x: PolicyStatusController) { match x { PolicyStatusController => {} } }
fn f824(x: Of<PolicyStatusController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f825(x: ValidatingAdmissionPolicyKind) { match x { ValidatingAdmissionPolicyKind => {} } }
fn f826(x: Of<ValidatingAdmissionPolicyKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = ValidatingAdmissionPolicy>> { x }
fn f827(x: ValidatingAdmissionPolicyBindingKind) { match x { ValidatingAdmissionPolicyBindingKind => {} } }
fn f828(x: Of<ValidatingAdmissionPolicyBindingKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = ValidatingAdmissionPolicyBinding>> { x }
fn f829(x: ValidatingWebhookConfigurationKind) { match x { ValidatingWebhookConfigurationKind => {} } }
fn f830(x: Of<ValidatingWebhookConfigurationKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = ValidatingWebhookConfiguration>> { x }
const _: [&str; 2] = wheelhouse_kinds::admissionregistration::review_versions::KNOWN;
fn f832<'a>(a0: impl IntoIterator<Item = &'a str>) -> Option<&'static str> { wheelhouse_kinds::admissionregistration::review_versions::common(a0) }
fn f833(a0: &[String], a1: &str, a2: bool, a3: &wheelhouse_meta::field::Path<'_>, a4: &mut ErrorList) { wheelhouse_kinds::admissionregistration::review_versions::validate(a0, a1, a2, a3, a4) }
const _: &str = wheelhouse_kinds::admissionregistration::GROUP;
fn f835(a0: &str, a1: &str) -> bool { wheelhouse_kinds::apiextensions::builtin::owns_storage(a0, a1) }
fn f836(a0: Minor, a1: &str, a2: &str) -> bool { wheelhouse_kinds::apiextensions::builtin::owns_storage_in(a0, a1, a2) }
fn f837(a0: &str, a1: &str, a2: &str) -> bool { wheelhouse_kinds::apiextensions::builtin::hides(a0, a1, a2) }
fn f838(a0: Minor, a1: &str, a2: &str, a3: &str) -> bool { wheelhouse_kinds::apiextensions::builtin::hides_in(a0, a1, a2, a3) }
fn f839(a0: &serde_json::value::Value, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) -> Rules { wheelhouse_kinds::apiextensions::customresource::rules::compile(a0, a1, a2) }
fn f840(a0: Minor, a1: &serde_json::value::Value, a2: &wheelhouse_meta::field::Path<'_>, a3: &mut ErrorList) -> Rules { wheelhouse_kinds::apiextensions::customresource::rules::compile_in(a0, a1, a2, a3) }
fn f841(a0: &Rules, a1: &serde_json::value::Value, a2: Option<&serde_json::value::Value>) { <Rules>::check(a0, a1, a2); }
fn f842(a0: &Rules) -> bool { <Rules>::is_empty(a0) }
fn f843(x: Of<Rules>) -> Of<impl ?Sized + Send + Sync + Unpin + Debug + Default> { x }
fn f844(a0: serde_json::value::Value) -> Validator { <Validator>::new(a0) }
fn f845<'this>(a0: &'this Validator) -> &'this serde_json::value::Value { <Validator>::props(a0) }
fn f846(a0: &Validator, a1: &serde_json::value::Value) -> ErrorList { <Validator>::check(a0, a1) }
fn f847(x: Of<Validator>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f848(a0: &str) -> std::result::Result<Regex, String> { wheelhouse_kinds::apiextensions::customresource::validate::compile(a0) }
fn f849(a0: &str) -> Option<JsonPath> { <JsonPath>::parse(a0) }
fn f850<'this>(a0: &'this JsonPath) -> Option<Vec<&'this str>> { <JsonPath>::fields(a0) }
fn f851<'v>(a0: &JsonPath, a1: &'v serde_json::value::Value) -> Option<&'v serde_json::value::Value> { <JsonPath>::find(a0, a1) }
fn f852(x: Of<JsonPath>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq> { x }
fn f853(a0: &str) -> VersionSchema { <VersionSchema>::new(a0) }
fn f854(a0: &VersionSchema) -> serde_json::value::Value { <VersionSchema>::parse(a0) }
fn f855(a0: &VersionSchema) -> bool { <VersionSchema>::is_compiled(a0) }
fn f856(a0: &VersionSchema) -> bool { <VersionSchema>::has_tree(a0) }
fn f857(x: Of<VersionSchema>) -> Of<impl ?Sized + Send + Sync + Unpin + Default> { x }
fn f858(x: wheelhouse_kinds::apiextensions::customresource::conversion::Webhook) { if let wheelhouse_kinds::apiextensions::customresource::conversion::Webhook { client_config: y, .. } = &x { let _: *const serde_json::value::Value = y; } }
fn f859(a0: &serde_json::value::Value) -> Option<wheelhouse_kinds::apiextensions::customresource::conversion::Webhook> { <wheelhouse_kinds::apiextensions::customresource::conversion::Webhook>::of(a0) }
fn f860(a0: &wheelhouse_kinds::apiextensions::customresource::conversion::Webhook, a1: &[serde_json::value::Value], a2: &str, a3: &str) -> serde_json::value::Value { <wheelhouse_kinds::apiextensions::customresource::conversion::Webhook>::review(a0, a1, a2, a3) }
fn f861(a0: &wheelhouse_kinds::apiextensions::customresource::conversion::Webhook, a1: serde_json::value::Value, a2: &[serde_json::value::Value], a3: &str, a4: &str) -> std::result::Result<Vec<serde_json::value::Value>, String> { <wheelhouse_kinds::apiextensions::customresource::conversion::Webhook>::read(a0, a1, a2, a3, a4) }
fn f862(x: Of<wheelhouse_kinds::apiextensions::customresource::conversion::Webhook>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq> { x }
fn f863(a0: &[serde_json::value::Value], a1: &str) -> String { wheelhouse_kinds::apiextensions::customresource::conversion::failed(a0, a1) }
fn f864(x: ScalePaths) { [x, ScalePaths { spec_text: any::<String>(), spec: any::<Vec<String>>(), status: any::<Vec<String>>(), selector: any::<Option<Vec<String>>>() }]; }
fn f865(x: Of<ScalePaths>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq> { x }
fn f866(x: Of<CustomResource>) -> Of<impl ?Sized + Send + Sync + Unpin + wheelhouse_kinds::framework::kind::Kind> { x }
fn f867(a0: &serde_json::value::Value) -> Vec<wheelhouse_kinds::framework::entry::Entry> { wheelhouse_kinds::apiextensions::customresource::entries(a0) }
fn f868(a0: &serde_json::value::Value, a1: &[Arc<VersionSchema>]) -> Vec<wheelhouse_kinds::framework::entry::Entry> { wheelhouse_kinds::apiextensions::customresource::entries_with_schemas(a0, a1) }
fn f869(a0: &serde_json::value::Value, a1: &[Arc<VersionSchema>], a2: &Allowance) -> Vec<wheelhouse_kinds::framework::entry::Entry> { wheelhouse_kinds::apiextensions::customresource::entries_within(a0, a1, a2) }
fn f870(a0: Minor, a1: &serde_json::value::Value, a2: &[Arc<VersionSchema>], a3: &Allowance) -> Vec<wheelhouse_kinds::framework::entry::Entry> { wheelhouse_kinds::apiextensions::customresource::entries_in(a0, a1, a2, a3) }
fn f871(a0: &str) -> (u8, u64, u64, Reverse<String>) { wheelhouse_kinds::apiextensions::customresource::version_order(a0) }
fn f872(x: CrdFinalizer) { match x { CrdFinalizer => {} } }
fn f873(x: Of<CrdFinalizer>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f874(x: NamingConditionController) { match x { NamingConditionController => {} } }
fn f875(x: Of<NamingConditionController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f876(x: Summary) { [x, Summary { spec: any::<SummarySpec>(), status: any::<CustomResourceDefinitionStatus>() }]; }
fn f877(a0: &View, a1: &str) -> Option<Arc<Summary>> { <Summary>::get(a0, a1) }
fn f878(a0: &wheelhouse_kinds::framework::view::Record) -> Option<Arc<Summary>> { <Summary>::of(a0) }
fn f879(x: Of<Summary>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug> { x }
fn f880<'de>(x: Of<Summary>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f881(x: SummarySpec) { [x, SummarySpec { group: any::<String>(), names: any::<CustomResourceDefinitionNames>(), versions: any::<Vec<SummaryVersion>>() }]; }
fn f882(x: Of<SummarySpec>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + Default> { x }
fn f883<'de>(x: Of<SummarySpec>) -> Of<impl ?Sized + Deserialize<'de>> where SummarySpec: Default { x }
fn f884(x: SummaryVersion) { [x, SummaryVersion { name: any::<String>(), served: any::<bool>(), storage: any::<bool>(), subresources: any::<Option<CustomResourceSubresources>>() }]; }
fn f885(x: Of<SummaryVersion>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + Default> { x }
fn f886<'de>(x: Of<SummaryVersion>) -> Of<impl ?Sized + Deserialize<'de>> where SummaryVersion: Default { x }
fn f887(x: CustomResourceDefinitionKind) { match x { CustomResourceDefinitionKind => {} } }
fn f888(x: Of<CustomResourceDefinitionKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = CustomResourceDefinition> + wheelhouse_kinds::framework::deletion::Container> { x }
const _: &str = wheelhouse_kinds::apiextensions::customresourcedefinition::CLEANUP_FINALIZER;
fn f890(a0: &CustomResourceDefinition, a1: &str) -> bool { wheelhouse_kinds::apiextensions::customresourcedefinition::is_true(a0, a1) }
fn f891(a0: &mut serde_json::value::Value, a1: wheelhouse_base::Timestamp) { wheelhouse_kinds::apiextensions::customresourcedefinition::begin_deletion(a0, a1) }
fn f892(a0: &Allowance, a1: &str) -> Option<&'static str> { <Allowance>::keep(a0, a1) }
fn f893<'a>(a0: &Allowance, a1: impl IntoIterator<Item = &'a str>) -> Option<&'static [&'static str]> { <Allowance>::keep_all(a0, a1) }
fn f894(a0: &Allowance, a1: &str) -> &'static str { <Allowance>::keep_description(a0, a1) }
fn f895(x: Of<Allowance>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + Default> { x }
fn f896(x: AutoRegisterController) { match x { AutoRegisterController => {} } }
fn f897(x: Of<AutoRegisterController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f898(x: AvailableController) { match x { AvailableController => {} } }
fn f899(x: Of<AvailableController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = BTreeMap<wheelhouse_kinds::framework::view::Key, u32>>> { x }
fn f900(x: APIServiceKind) { match x { APIServiceKind => {} } }
fn f901(x: Of<APIServiceKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = APIService>> { x }
const _: &str = wheelhouse_kinds::apiregistration::apiservice::AVAILABLE;
const _: ResourceName = wheelhouse_kinds::apps::controllerrevision::history::REVISIONS;
const _: &str = wheelhouse_kinds::apps::controllerrevision::history::REVISION_LABEL;
fn f905<'a>(x: History<'a>) { [x, History { revisions: any::<Vec<Arc<ControllerRevision>>>(), owner: any::<&'a k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta>() }]; }
fn f906<'a>(a0: &'a k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta, a1: Vec<Arc<ControllerRevision>>) -> History<'a> { <History<'a>>::new(a0, a1) }
fn f907<'a, K: k8s_openapi::Resource>(a0: &History<'a>, a1: &View, a2: &PodTemplateSpec, a3: &str, a4: Option<i32>, a5: impl FnOnce(i32) -> wheelhouse_kinds::framework::plan::Operation) -> std::result::Result<Arc<ControllerRevision>, Box<wheelhouse_kinds::framework::plan::Operation>> { <History<'a>>::settled::<K>(a0, a1, a2, a3, a4, a5) }
fn f908<'a, 'this>(a0: &'this History<'a>, a1: &str) -> Option<&'this Arc<ControllerRevision>> { <History<'a>>::named(a0, a1) }
fn f909<'a>(a0: &History<'a>, a1: i32, a2: impl Fn(&ControllerRevision) -> bool) -> Vec<wheelhouse_kinds::framework::plan::Operation> { <History<'a>>::clean_up(a0, a1, a2) }
fn f910<'a>(x: Of<History<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f911<K: k8s_openapi::Resource>(a0: &View, a1: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta, a2: &wheelhouse_meta::selector::LabelSelector) -> (Claim<Pod>, Claim<ControllerRevision>) { wheelhouse_kinds::apps::controllerrevision::history::pods_and_revisions::<K>(a0, a1, a2) }
fn f912(a0: &PodTemplateSpec) -> serde_json::value::Value { wheelhouse_kinds::apps::controllerrevision::history::data_of(a0) }
fn f913(a0: &ControllerRevision) -> Option<PodTemplateSpec> { wheelhouse_kinds::apps::controllerrevision::history::template_of(a0) }
fn f914(a0: &ControllerRevision) -> &str { wheelhouse_kinds::apps::controllerrevision::history::name(a0) }
fn f915(a0: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta) -> &str { wheelhouse_kinds::apps::controllerrevision::history::revision_of(a0) }
fn f916<'a>(a0: &'a ControllerRevision, a1: &str) -> &'a str { wheelhouse_kinds::apps::controllerrevision::history::hash_of(a0, a1) }
fn f917(x: ControllerRevisionKind) { match x { ControllerRevisionKind => {} } }
fn f918(x: Of<ControllerRevisionKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = ControllerRevision>> { x }
fn f919(x: DaemonSetController) { match x { DaemonSetController => {} } }
fn f920(x: Of<DaemonSetController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler> { x }
fn f921(x: DaemonSetKind) { match x { DaemonSetKind => {} } }
fn f922(x: Of<DaemonSetKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = DaemonSet>> { x }
fn f923(x: DeploymentController) { match x { DeploymentController => {} } }
fn f924(x: Of<DeploymentController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f925(x: DeploymentKind) { match x { DeploymentKind => {} } }
fn f926(x: Of<DeploymentKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = Deployment>> { x }
fn f927(a0: &[Arc<Pod>], a1: &[Arc<Pod>], a2: wheelhouse_base::Timestamp) -> Vec<Arc<Pod>> { wheelhouse_kinds::apps::replicaset::reconcile::ranking::first_to_go(a0, a1, a2) }
fn f928(x: ReplicaSetController) { match x { ReplicaSetController => {} } }
fn f929(x: Of<ReplicaSetController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f930<K: k8s_openapi::Resource>(a0: &ReplicaSet, a1: &View, a2: &Context<'_>, a3: impl FnOnce(&ReplicaSetStatus) -> Option<wheelhouse_kinds::framework::plan::Operation>) -> Plan { wheelhouse_kinds::apps::replicaset::reconcile::sync::<K>(a0, a1, a2, a3) }
fn f931(x: ReplicaSetKind) { match x { ReplicaSetKind => {} } }
fn f932(x: Of<ReplicaSetKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = ReplicaSet>> { x }
fn f933(x: StatefulSetController) { match x { StatefulSetController => {} } }
fn f934(x: Of<StatefulSetController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f935(x: StatefulSetKind) { match x { StatefulSetKind => {} } }
fn f936(x: Of<StatefulSetKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = StatefulSet>> { x }
fn f937(x: HorizontalPodAutoscalerController) { match x { HorizontalPodAutoscalerController => {} } }
fn f938(x: Of<HorizontalPodAutoscalerController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = BTreeMap<wheelhouse_kinds::framework::view::Key, wheelhouse_kinds::autoscaling::horizontalpodautoscaler::reconcile::Memory>>> { x }
fn f939(x: Of<wheelhouse_kinds::autoscaling::horizontalpodautoscaler::reconcile::Memory>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Default> { x }
fn f940(x: HorizontalPodAutoscalerKind) { match x { HorizontalPodAutoscalerKind => {} } }
fn f941(x: Of<HorizontalPodAutoscalerKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = HorizontalPodAutoscaler>> { x }
fn f942(x: wheelhouse_kinds::backup::Backup) { if let wheelhouse_kinds::backup::Backup { meaning: y, .. } = &x { let _: *const Meaning = y; } }
fn f943(x: wheelhouse_kinds::backup::Backup) { if let wheelhouse_kinds::backup::Backup { rank: y, .. } = &x { let _: *const Rank = y; } }
fn f944(x: wheelhouse_kinds::backup::Backup) { if let wheelhouse_kinds::backup::Backup { detach: y, .. } = &x { let _: *const Option<fn(&mut serde_json::value::Value)> = y; } }
fn f945(x: wheelhouse_kinds::backup::Backup) { if let wheelhouse_kinds::backup::Backup { make_portable: y, .. } = &x { let _: *const Option<fn(&mut serde_json::value::Value)> = y; } }
fn f946() -> wheelhouse_kinds::backup::Backup { <wheelhouse_kinds::backup::Backup>::OBSERVATION }
const fn f947(a0: Meaning, a1: Rank) -> wheelhouse_kinds::backup::Backup { <wheelhouse_kinds::backup::Backup>::new(a0, a1) }
const fn f948(a0: Rank) -> wheelhouse_kinds::backup::Backup { <wheelhouse_kinds::backup::Backup>::intent(a0) }
const fn f949(a0: wheelhouse_kinds::backup::Backup, a1: fn(&wheelhouse_meta::object::ObjectMeta) -> Option<Meaning>) -> wheelhouse_kinds::backup::Backup { <wheelhouse_kinds::backup::Backup>::except(a0, a1) }
const fn f950(a0: wheelhouse_kinds::backup::Backup, a1: fn(&serde_json::value::Value) -> bool) -> wheelhouse_kinds::backup::Backup { <wheelhouse_kinds::backup::Backup>::following_pods(a0, a1) }
const fn f951(a0: wheelhouse_kinds::backup::Backup, a1: fn(&mut serde_json::value::Value)) -> wheelhouse_kinds::backup::Backup { <wheelhouse_kinds::backup::Backup>::detached_by(a0, a1) }
const fn f952(a0: wheelhouse_kinds::backup::Backup, a1: fn(&mut serde_json::value::Value)) -> wheelhouse_kinds::backup::Backup { <wheelhouse_kinds::backup::Backup>::portable_by(a0, a1) }
fn f953(a0: &wheelhouse_kinds::backup::Backup) -> &'static wheelhouse_kinds::framework::restore::Restore { <wheelhouse_kinds::backup::Backup>::restore(a0) }
fn f954(a0: &wheelhouse_kinds::backup::Backup) -> &'static wheelhouse_kinds::framework::import::Import { <wheelhouse_kinds::backup::Backup>::import(a0) }
fn f955(a0: &wheelhouse_kinds::backup::Backup, a1: &wheelhouse_meta::object::ObjectMeta) -> Meaning { <wheelhouse_kinds::backup::Backup>::meaning_of(a0, a1) }
fn f956(a0: &wheelhouse_kinds::backup::Backup, a1: impl FnOnce() -> serde_json::value::Value) -> bool { <wheelhouse_kinds::backup::Backup>::is_in_use(a0, a1) }
fn f957(x: Of<wheelhouse_kinds::backup::Backup>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy> { x }
fn f958(x: Meaning) { match x { Meaning::Intent | Meaning::Generated | Meaning::Allocation | Meaning::External | Meaning::Observation | Meaning::FollowsPod | Meaning::Identity | Meaning::Credential => {} } }
fn f959(a0: Meaning) -> bool { <Meaning>::is_rewound(a0) }
fn f960(a0: Meaning) -> bool { <Meaning>::is_restored_alone(a0) }
fn f961(a0: Meaning) -> bool { <Meaning>::is_requested(a0) }
fn f962(a0: Meaning) -> bool { <Meaning>::belongs_to_cluster(a0) }
fn f963(x: Of<Meaning>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f964(x: Rank) { match x { Rank::Namespace | Rank::Definition | Rank::Cluster | Rank::Account | Rank::Configuration | Rank::Claim | Rank::Custom | Rank::Workload | Rank::Guard => {} } }
fn f965(x: Of<Rank>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + PartialOrd + Ord> { x }
fn f966(a0: &str, a1: &str) -> wheelhouse_kinds::backup::Backup { wheelhouse_kinds::backup::of(a0, a1) }
fn f967(a0: &serde_json::value::Value) -> wheelhouse_kinds::backup::Backup { wheelhouse_kinds::backup::of_object(a0) }
fn f968(a0: &serde_json::value::Value) -> Meaning { wheelhouse_kinds::backup::meaning(a0) }
fn f969(x: CronJobController) { match x { CronJobController => {} } }
fn f970(x: Of<CronJobController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f971(x: CronJobKind) { match x { CronJobKind => {} } }
fn f972(x: Of<CronJobKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = CronJob>> { x }
fn f973(x: JobController) { match x { JobController => {} } }
fn f974(x: Of<JobController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler> { x }
fn f975(x: TtlAfterFinishedController) { match x { TtlAfterFinishedController => {} } }
fn f976(x: Of<TtlAfterFinishedController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f977(a0: &Job) -> Option<&JobCondition> { wheelhouse_kinds::batch::job::reconcile::finished(a0) }
const _: &str = wheelhouse_kinds::batch::job::strategy::CONTROLLER_UID;
fn f979(a0: &Job) -> [(&'static str, String); 4] { wheelhouse_kinds::batch::job::strategy::pod_labels(a0) }
fn f980(a0: &mut Job) { wheelhouse_kinds::batch::job::strategy::create(a0) }
fn f981(a0: &Job) -> ErrorList { wheelhouse_kinds::batch::job::validate::create(a0) }
fn f982(a0: &JobSpec, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::batch::job::validate::spec(a0, a1, a2) }
fn f983(a0: &Job, a1: &Job) -> ErrorList { wheelhouse_kinds::batch::job::validate::update(a0, a1) }
fn f984(a0: &Job, a1: &Job, a2: Minor) -> ErrorList { wheelhouse_kinds::batch::job::validate::update_in(a0, a1, a2) }
fn f985(a0: &Job) -> ErrorList { wheelhouse_kinds::batch::job::validate::status(a0) }
fn f986(x: JobKind) { match x { JobKind => {} } }
fn f987(x: Of<JobKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = Job>> { x }
fn f988(x: Approver) { [x, Approver { server_names: any::<Vec<AltName>>() }]; }
fn f989(x: Of<Approver>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Default + RequestController> { x }
fn f990(x: ApprovingController) { match x { ApprovingController => {} } }
fn f991(x: Of<ApprovingController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + RequestController> { x }
fn f992(x: wheelhouse_kinds::certificates::certificatesigningrequest::reconcile::CleanerController) { match x { wheelhouse_kinds::certificates::certificatesigningrequest::reconcile::CleanerController => {} } }
fn f993(x: Of<wheelhouse_kinds::certificates::certificatesigningrequest::reconcile::CleanerController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + RequestController> { x }
fn f994(x: SigningController) { match x { SigningController => {} } }
fn f995(x: Of<SigningController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + RequestController> { x }
const _: &str = wheelhouse_kinds::certificates::certificatesigningrequest::reconcile::CLIENT_KUBELET;
const _: &str = wheelhouse_kinds::certificates::certificatesigningrequest::reconcile::CLIENT;
const _: &str = wheelhouse_kinds::certificates::certificatesigningrequest::reconcile::KUBELET_SERVING;
const _: &str = wheelhouse_kinds::certificates::certificatesigningrequest::reconcile::LEGACY_UNKNOWN;
fn f1000<This: ?Sized + RequestController>() -> &'static str { <This as RequestController>::NAME }
fn f1001<This: ?Sized + RequestController>(a0: &This) -> Vec<Trigger> { <This as RequestController>::also(a0) }
fn f1002<This: ?Sized + RequestController>(a0: &This, a1: &CertificateSigningRequest, a2: &wheelhouse_kinds::framework::view::Key, a3: &View, a4: &Context<'_>) -> Plan { <This as RequestController>::decide(a0, a1, a2, a3, a4) }
fn f1003<This: ?Sized + RequestController>(x: Of<This>) -> Of<impl ?Sized + Send + Sync + 'static> { x }
struct S1004<T>(T); impl<This> RequestController for S1004<(This)> where Self: Send + Sync + 'static { const NAME: &'static str = loop {}; fn decide(self: &Self, _: &CertificateSigningRequest, _: &wheelhouse_kinds::framework::view::Key, _: &View, _: &Context<'_>) -> Plan { loop {} } }
struct S1005<T>(T); impl<This> RequestController for S1005<(This)> where Self: Send + Sync + 'static { const NAME: &'static str = loop {}; fn also(self: &Self) -> Vec<Trigger> { loop {} } fn decide(self: &Self, _: &CertificateSigningRequest, _: &wheelhouse_kinds::framework::view::Key, _: &View, _: &Context<'_>) -> Plan { loop {} } }
fn f1006(x: Of<ApprovingController>) -> Of<impl ?Sized + RequestController> { x }
fn f1007(x: Of<Approver>) -> Of<impl ?Sized + RequestController> { x }
fn f1008(x: Of<wheelhouse_kinds::certificates::certificatesigningrequest::reconcile::CleanerController>) -> Of<impl ?Sized + RequestController> { x }
fn f1009(x: Of<SigningController>) -> Of<impl ?Sized + RequestController> { x }
fn f1010(x: CertificateSigningRequestKind) { match x { CertificateSigningRequestKind => {} } }
fn f1011(x: Of<CertificateSigningRequestKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = CertificateSigningRequest>> { x }
fn f1012(x: TrustBundlePublisher) { [x, TrustBundlePublisher { ca: any::<String>() }]; }
fn f1013(x: Of<TrustBundlePublisher>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f1014(x: ClusterTrustBundle) { [x, ClusterTrustBundle { metadata: any::<k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta>(), spec: any::<ClusterTrustBundleSpec>() }]; }
fn f1015(x: Of<ClusterTrustBundle>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + k8s_openapi::Resource<Scope = ClusterResourceScope> + ListableResource + k8s_openapi::Metadata<Ty = k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta> + Serialize> { x }
fn f1016<'de>(x: Of<ClusterTrustBundle>) -> Of<impl ?Sized + Deserialize<'de>> where ClusterTrustBundle: Default { x }
fn f1017(x: ClusterTrustBundleSpec) { [x, ClusterTrustBundleSpec { signer_name: any::<Option<String>>(), trust_bundle: any::<String>() }]; }
fn f1018(x: Of<ClusterTrustBundleSpec>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1019<'de>(x: Of<ClusterTrustBundleSpec>) -> Of<impl ?Sized + Deserialize<'de>> where ClusterTrustBundleSpec: Default { x }
fn f1020(x: ClusterTrustBundleKind) { match x { ClusterTrustBundleKind => {} } }
fn f1021(x: Of<ClusterTrustBundleKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = ClusterTrustBundle>> { x }
fn f1022(x: wheelhouse_kinds::certificates::podcertificaterequest::reconcile::CleanerController) { match x { wheelhouse_kinds::certificates::podcertificaterequest::reconcile::CleanerController => {} } }
fn f1023(x: Of<wheelhouse_kinds::certificates::podcertificaterequest::reconcile::CleanerController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
const _: &str = wheelhouse_kinds::certificates::podcertificaterequest::DENIED;
const _: &str = wheelhouse_kinds::certificates::podcertificaterequest::FAILED;
const _: &str = wheelhouse_kinds::certificates::podcertificaterequest::ISSUED;
fn f1027(x: PodCertificateRequest) { [x, PodCertificateRequest { metadata: any::<k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta>(), spec: any::<PodCertificateRequestSpec>(), status: any::<Option<PodCertificateRequestStatus>>() }]; }
fn f1028<'this>(a0: &'this PodCertificateRequest) -> Option<&'this Condition> { <PodCertificateRequest>::outcome(a0) }
fn f1029(x: Of<PodCertificateRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + k8s_openapi::Resource<Scope = NamespaceResourceScope> + ListableResource + k8s_openapi::Metadata<Ty = k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta> + Serialize> { x }
fn f1030<'de>(x: Of<PodCertificateRequest>) -> Of<impl ?Sized + Deserialize<'de>> where PodCertificateRequest: Default { x }
fn f1031(x: PodCertificateRequestSpec) { [x, PodCertificateRequestSpec { signer_name: any::<String>(), pod_name: any::<String>(), pod_uid: any::<String>(), service_account_name: any::<String>(), service_account_uid: any::<String>(), node_name: any::<String>(), node_uid: any::<String>(), max_expiration_seconds: any::<Option<i32>>(), stub_pkcs10_request: any::<ByteString>(), unverified_user_annotations: any::<Option<BTreeMap<String, String>>>() }]; }
fn f1032(x: Of<PodCertificateRequestSpec>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1033<'de>(x: Of<PodCertificateRequestSpec>) -> Of<impl ?Sized + Deserialize<'de>> where PodCertificateRequestSpec: Default { x }
fn f1034(x: PodCertificateRequestStatus) { [x, PodCertificateRequestStatus { conditions: any::<Option<Vec<Condition>>>(), certificate_chain: any::<Option<String>>(), not_before: any::<Option<Time>>(), begin_refresh_at: any::<Option<Time>>(), not_after: any::<Option<Time>>() }]; }
fn f1035(x: Of<PodCertificateRequestStatus>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1036<'de>(x: Of<PodCertificateRequestStatus>) -> Of<impl ?Sized + Deserialize<'de>> where PodCertificateRequestStatus: Default { x }
fn f1037(x: PodCertificateRequestKind) { match x { PodCertificateRequestKind => {} } }
fn f1038(x: Of<PodCertificateRequestKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = PodCertificateRequest>> { x }
fn f1039(x: LeaseKind) { match x { LeaseKind => {} } }
fn f1040(x: Of<LeaseKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = Lease>> { x }
fn f1041(x: BootstrapSignerController) { match x { BootstrapSignerController => {} } }
fn f1042(x: Of<BootstrapSignerController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f1043(x: ConfigMapKind) { match x { ConfigMapKind => {} } }
fn f1044(x: Of<ConfigMapKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = ConfigMap>> { x }
fn f1045(a0: &Endpoints) -> ErrorList { wheelhouse_kinds::core::endpoints::validate::endpoints(a0) }
fn f1046(a0: &str, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::core::endpoints::validate::ordinary_ip(a0, a1, a2) }
fn f1047(a0: &str, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::core::endpoints::validate::protocol(a0, a1, a2) }
fn f1048(x: EndpointsKind) { match x { EndpointsKind => {} } }
fn f1049(x: Of<EndpointsKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = Endpoints>> { x }
fn f1050(x: EventKind) { match x { EventKind => {} } }
fn f1051(x: Of<EventKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = k8s_openapi::api::core::v1::Event>> { x }
fn f1052(x: LimitRangeKind) { match x { LimitRangeKind => {} } }
fn f1053(x: Of<LimitRangeKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = LimitRange>> { x }
fn f1054(x: NamespaceController) { match x { NamespaceController => {} } }
fn f1055(x: Of<NamespaceController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f1056(x: RootCaPublisher) { [x, RootCaPublisher { ca: any::<String>() }]; }
fn f1057(x: Of<RootCaPublisher>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f1058(x: NamespaceKind) { match x { NamespaceKind => {} } }
fn f1059(x: Of<NamespaceKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = Namespace> + wheelhouse_kinds::framework::deletion::Container> { x }
const _: &str = wheelhouse_kinds::core::namespace::ACTIVE;
const _: &str = wheelhouse_kinds::core::namespace::TERMINATING;
const _: &str = wheelhouse_kinds::core::namespace::FINALIZER_KUBERNETES;
fn f1063(a0: &NodeSelectorTerm) -> NodeTerm { <NodeTerm>::parse(a0) }
fn f1064(a0: &NodeTerm, a1: &str, a2: &BTreeMap<String, String>) -> bool { <NodeTerm>::matches(a0, a1, a2) }
fn f1065(x: Of<NodeTerm>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
fn f1066(a0: &PodSpec) -> RequiredNodes { <RequiredNodes>::parse(a0) }
fn f1067(a0: &RequiredNodes, a1: &str, a2: &BTreeMap<String, String>) -> bool { <RequiredNodes>::matches(a0, a1, a2) }
fn f1068<'this>(a0: &'this RequiredNodes) -> Option<BTreeSet<&'this str>> { <RequiredNodes>::only_names(a0) }
fn f1069(x: Of<RequiredNodes>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default> { x }
const _: &str = wheelhouse_kinds::core::node::declared_features::WEBSOCKETS;
const _: &str = wheelhouse_kinds::core::node::declared_features::POD_LEVEL_RESIZE;
const _: &str = wheelhouse_kinds::core::node::declared_features::INIT_CONTAINER_RESIZE;
const _: &str = wheelhouse_kinds::core::node::declared_features::RESTART_ALL_CONTAINERS;
const _: &str = wheelhouse_kinds::core::node::declared_features::USER_NAMESPACES_HOST_NETWORK;
fn f1075(a0: &PodSpec) -> Vec<&'static str> { wheelhouse_kinds::core::node::declared_features::needed_by_pod(a0) }
fn f1076(a0: &PodSpec, a1: &PodSpec) -> Vec<&'static str> { wheelhouse_kinds::core::node::declared_features::needed_by_update(a0, a1) }
fn f1077(a0: &k8s_openapi::api::core::v1::Node) -> Vec<String> { wheelhouse_kinds::core::node::declared_features::of_node(a0) }
fn f1078(a0: &[&'static str], a1: &[impl AsRef<str>]) -> Vec<&'static str> { wheelhouse_kinds::core::node::declared_features::missing(a0, a1) }
fn f1079(x: NodeDepartureController) { match x { NodeDepartureController => {} } }
fn f1080(x: Of<NodeDepartureController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f1081(a0: &str) -> std::result::Result<NodeIpamController, PodRangeError> { <NodeIpamController>::new(a0) }
fn f1082(a0: &mut NodeIpamController, a1: &str) -> std::result::Result<(), PodRangeError> { <NodeIpamController>::add(a0, a1) }
fn f1083(x: Of<NodeIpamController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Default + Reconciler> { x }
fn f1084(x: Of<PodRangeError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f1085(x: NodeLifecycleController) { [x, NodeLifecycleController { grace: any::<Duration>() }]; }
fn f1086(x: Of<NodeLifecycleController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Default + Reconciler> { x }
fn f1087(x: TaintEvictionController) { match x { TaintEvictionController => {} } }
fn f1088(x: Of<TaintEvictionController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = BTreeMap<wheelhouse_kinds::framework::view::Key, (String, wheelhouse_base::Timestamp)>>> { x }
fn f1089(x: TtlController) { match x { TtlController => {} } }
fn f1090(x: Of<TtlController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = usize>> { x }
const _: &str = wheelhouse_kinds::core::node::LEAVING;
const _: &str = wheelhouse_kinds::core::node::NEWEST_ANNOTATION;
fn f1093(x: NodeKind) { match x { NodeKind => {} } }
fn f1094(x: Of<NodeKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = k8s_openapi::api::core::v1::Node>> { x }
fn f1095<'a>(x: OnNode<'a>) { [x, OnNode { name: any::<&'a str>(), labels: any::<&'a BTreeMap<String, String>>() }]; }
fn f1096<'a>(x: Of<OnNode<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug> { x }
fn f1097<'a>(x: Search<'a>) { [x, Search::Scheduler(any::<OnNode<'a>>())]; }
fn f1098<'a>(x: Search<'a>) { match x { Search::Binder | Search::Reserved | Search::Scheduler { .. } => {} } }
fn f1099<'a>(x: Of<Search<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug> { x }
fn f1100(a0: &PersistentVolumeClaim) -> &str { wheelhouse_kinds::core::persistentvolume::matching::class_of(a0) }
fn f1101(a0: &ObjectReference, a1: &PersistentVolumeClaim) -> bool { wheelhouse_kinds::core::persistentvolume::matching::refers_to(a0, a1) }
fn f1102(a0: &PersistentVolume, a1: &PersistentVolumeClaim) -> Option<&'static str> { wheelhouse_kinds::core::persistentvolume::matching::misfit(a0, a1) }
fn f1103<'a>(a0: &PersistentVolumeClaim, a1: impl IntoIterator<Item = &'a PersistentVolume>, a2: Search<'_>, a3: &BTreeSet<String>) -> Option<&'a PersistentVolume> { wheelhouse_kinds::core::persistentvolume::matching::best(a0, a1, a2, a3) }
fn f1104(a0: &PersistentVolume, a1: OnNode<'_>) -> bool { wheelhouse_kinds::core::persistentvolume::matching::is_reachable(a0, a1) }
const _: &str = wheelhouse_kinds::core::persistentvolume::node_disk::PROVISIONER;
const _: &str = wheelhouse_kinds::core::persistentvolume::node_disk::ENABLED_LABEL;
const _: &str = wheelhouse_kinds::core::persistentvolume::node_disk::DIRECTORY_ANNOTATION;
fn f1108(x: Step) { match x { Step::Create | Step::Created | Step::Delete | Step::Discard | Step::Deleted => {} } }
fn f1109(a0: Step) -> &'static str { <Step>::as_str(a0) }
fn f1110(a0: Step, a1: &str) -> String { <Step>::failed(a0, a1) }
fn f1111(x: Of<Step>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f1112<'a>(x: wheelhouse_kinds::core::persistentvolume::node_disk::Request<'a>) { [x, wheelhouse_kinds::core::persistentvolume::node_disk::Request { step: any::<Step>(), error: any::<Option<&'a str>>() }]; }
fn f1113<'a>(x: Of<wheelhouse_kinds::core::persistentvolume::node_disk::Request<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f1114(a0: &str) -> String { wheelhouse_kinds::core::persistentvolume::node_disk::volume_name(a0) }
fn f1115(a0: &str) -> Option<&str> { wheelhouse_kinds::core::persistentvolume::node_disk::claim_uid(a0) }
fn f1116(a0: &str) -> bool { wheelhouse_kinds::core::persistentvolume::node_disk::is_volume_name(a0) }
fn f1117(a0: &str) -> String { wheelhouse_kinds::core::persistentvolume::node_disk::request_key(a0) }
fn f1118(a0: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta) -> BTreeMap<&str, wheelhouse_kinds::core::persistentvolume::node_disk::Request<'_>> { wheelhouse_kinds::core::persistentvolume::node_disk::requests(a0) }
fn f1119(x: PvBinderController) { match x { PvBinderController => {} } }
fn f1120(x: Of<PvBinderController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f1121(x: PvProtectionController) { match x { PvProtectionController => {} } }
fn f1122(x: Of<PvProtectionController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
const _: &str = wheelhouse_kinds::core::persistentvolume::trash::LIST_ANNOTATION;
const _: &str = wheelhouse_kinds::core::persistentvolume::trash::ERASE_PREFIX;
const _: &str = wheelhouse_kinds::core::persistentvolume::trash::NODE_ANNOTATION;
fn f1126(a0: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta) -> impl Send + Iterator<Item = &str> { wheelhouse_kinds::core::persistentvolume::trash::listed(a0) }
fn f1127(a0: &serde_json::value::Value, a1: &str) -> bool { wheelhouse_kinds::core::persistentvolume::trash::holds(a0, a1) }
fn f1128(a0: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta) -> impl Send + Iterator<Item = &str> { wheelhouse_kinds::core::persistentvolume::trash::to_erase(a0) }
fn f1129(a0: &PersistentVolumeSpec, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::core::persistentvolume::source(a0, a1, a2) }
fn f1130(a0: &[String], a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::core::persistentvolume::access_modes(a0, a1, a2) }
fn f1131(x: PersistentVolumeKind) { match x { PersistentVolumeKind => {} } }
fn f1132(x: Of<PersistentVolumeKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = PersistentVolume>> { x }
const _: [&str; 5] = wheelhouse_kinds::core::persistentvolumeclaim::backup::BINDING;
fn f1134(x: Fate) { [x, Fate::VolumeTaken(any::<String>())]; }
fn f1135(x: Fate) { match x { Fate::Binds | Fate::Rebinds | Fate::VolumeGone | Fate::VolumeTaken { .. } => {} } }
fn f1136(a0: &Fate) -> bool { <Fate>::is_unbound(a0) }
fn f1137(a0: &Fate, a1: &str, a2: Option<&serde_json::value::Value>) -> Option<String> { <Fate>::warning(a0, a1, a2) }
fn f1138(x: Of<Fate>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f1139(a0: &serde_json::value::Value, a1: Option<&serde_json::value::Value>) -> Fate { wheelhouse_kinds::core::persistentvolumeclaim::backup::fate(a0, a1) }
fn f1140(a0: &serde_json::value::Value) -> Option<&str> { wheelhouse_kinds::core::persistentvolumeclaim::backup::volume_name(a0) }
fn f1141(a0: &mut serde_json::value::Value) { wheelhouse_kinds::core::persistentvolumeclaim::backup::unbind(a0) }
fn f1142(x: PvcProtectionController) { match x { PvcProtectionController => {} } }
fn f1143(x: Of<PvcProtectionController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
const _: &[&str] = wheelhouse_kinds::core::persistentvolumeclaim::validate::ACCESS_MODES;
const _: &[&str] = wheelhouse_kinds::core::persistentvolumeclaim::validate::VOLUME_MODES;
fn f1146(a0: &PersistentVolumeClaim) -> ErrorList { wheelhouse_kinds::core::persistentvolumeclaim::validate::create(a0) }
fn f1147(a0: &PersistentVolumeClaimSpec, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::core::persistentvolumeclaim::validate::spec(a0, a1, a2) }
fn f1148(a0: &[String], a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::core::persistentvolumeclaim::validate::access_modes(a0, a1, a2) }
fn f1149(a0: &PersistentVolumeClaim, a1: &PersistentVolumeClaim) -> ErrorList { wheelhouse_kinds::core::persistentvolumeclaim::validate::update(a0, a1) }
fn f1150<'a>(a0: impl Iterator<Item = &'a String>) -> String { wheelhouse_kinds::core::persistentvolumeclaim::short_modes(a0) }
fn f1151(x: PersistentVolumeClaimKind) { match x { PersistentVolumeClaimKind => {} } }
fn f1152(x: Of<PersistentVolumeClaimKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = PersistentVolumeClaim>> { x }
fn f1153(a0: &mut serde_json::value::Value) { wheelhouse_kinds::core::pod::backup::as_submitted(a0) }
const _: &[&str] = wheelhouse_kinds::core::pod::binding::POD_FIELDS;
fn f1155(a0: &serde_json::value::Value) -> ApiResult<()> { wheelhouse_kinds::core::pod::binding::validate(a0) }
fn f1156(a0: &mut serde_json::value::Value, a1: &serde_json::value::Value, a2: wheelhouse_base::Timestamp) -> ApiResult<()> { wheelhouse_kinds::core::pod::binding::assign(a0, a1, a2) }
fn f1157(a0: &mut Option<String>, a1: &str) { wheelhouse_kinds::core::pod::defaults::or_text(a0, a1) }
fn f1158(a0: &mut Pod) { wheelhouse_kinds::core::pod::defaults::pod(a0) }
fn f1159(a0: &mut Pod, a1: Minor) { wheelhouse_kinds::core::pod::defaults::pod_in(a0, a1) }
fn f1160(a0: &mut PodSpec) { wheelhouse_kinds::core::pod::defaults::pod_spec(a0) }
fn f1161(a0: &mut serde_json::value::Value, a1: wheelhouse_base::Timestamp) { wheelhouse_kinds::core::pod::eviction::mark_disrupted(a0, a1) }
fn f1162(a0: &serde_json::value::Value) -> bool { wheelhouse_kinds::core::pod::eviction::needs_budget(a0) }
fn f1163(a0: &serde_json::value::Value, a1: &serde_json::value::Value) -> bool { wheelhouse_kinds::core::pod::eviction::selects(a0, a1) }
fn f1164(a0: &serde_json::value::Value, a1: &serde_json::value::Value) -> bool { wheelhouse_kinds::core::pod::eviction::is_free(a0, a1) }
fn f1165(a0: &serde_json::value::Value, a1: &serde_json::value::Value, a2: wheelhouse_base::Timestamp) -> ApiResult<serde_json::value::Value> { wheelhouse_kinds::core::pod::eviction::spend(a0, a1, a2) }
fn f1166(a0: &PodSpec) -> &'static str { wheelhouse_kinds::core::pod::qos::qos_class(a0) }
fn f1167(a0: &PodSpec, a1: Minor) -> &'static str { wheelhouse_kinds::core::pod::qos::qos_class_in(a0, a1) }
fn f1168(x: EphemeralVolumeController) { match x { EphemeralVolumeController => {} } }
fn f1169(x: Of<EphemeralVolumeController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f1170(x: Of<PodGarbageCollector>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Default + Reconciler> { x }
fn f1171(x: StaleDisruptionController) { match x { StaleDisruptionController => {} } }
fn f1172(x: Of<StaleDisruptionController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f1173(a0: &ContainerStatus) -> Option<i32> { wheelhouse_kinds::core::pod::restart::exit_code(a0) }
fn f1174(a0: &PodSpec) -> bool { wheelhouse_kinds::core::pod::restart::all_may_restart(a0) }
fn f1175(a0: &k8s_openapi::api::core::v1::Container, a1: &PodSpec, a2: i32) -> bool { wheelhouse_kinds::core::pod::restart::may_restart(a0, a1, a2) }
const _: &str = wheelhouse_kinds::core::pod::state::DELETION_COST;
fn f1177(a0: &Pod) -> &str { wheelhouse_kinds::core::pod::state::phase(a0) }
fn f1178(a0: &Pod) -> bool { wheelhouse_kinds::core::pod::state::is_active(a0) }
fn f1179<'a>(a0: &'a Pod, a1: &str) -> Option<&'a PodCondition> { wheelhouse_kinds::core::pod::state::condition(a0, a1) }
fn f1180(a0: &Pod, a1: wheelhouse_base::Timestamp) -> wheelhouse_base::Timestamp { wheelhouse_kinds::core::pod::state::disrupted_since(a0, a1) }
fn f1181(a0: &Pod) -> bool { wheelhouse_kinds::core::pod::state::is_ready(a0) }
fn f1182(a0: &Pod) -> Option<wheelhouse_base::Timestamp> { wheelhouse_kinds::core::pod::state::ready_since(a0) }
fn f1183(a0: &Pod, a1: i32, a2: wheelhouse_base::Timestamp) -> std::result::Result<(), Option<wheelhouse_base::Timestamp>> { wheelhouse_kinds::core::pod::state::availability(a0, a1, a2) }
fn f1184(a0: &Pod) -> &str { wheelhouse_kinds::core::pod::state::node(a0) }
fn f1185(a0: &Pod) -> i32 { wheelhouse_kinds::core::pod::state::restarts(a0) }
fn f1186(a0: &Pod) -> i32 { wheelhouse_kinds::core::pod::state::deletion_cost(a0) }
fn f1187(a0: &mut PodTemplateSpec) { wheelhouse_kinds::core::pod::template::apply_defaults(a0) }
fn f1188(a0: &serde_json::value::Value, a1: &serde_json::value::Value, a2: Minor) -> bool { wheelhouse_kinds::core::pod::template::same(a0, a1, a2) }
fn f1189(a0: &PodTemplateSpec, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::core::pod::template::validate(a0, a1, a2) }
fn f1190(a0: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::core::pod::template::metadata(a0, a1, a2) }
fn f1191(a0: &Option<BTreeMap<String, String>>, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::core::pod::template::mismatch(a0, a1, a2) }
fn f1192<'a>(x: Around<'a>) { [x, Around { volumes: any::<&'a ByName<'a>>(), claims: any::<&'a [&'a str]>() }]; }
fn f1193<'a>(x: Of<Around<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f1194(a0: &[k8s_openapi::api::core::v1::Container], a1: &Around<'_>, a2: &wheelhouse_meta::field::Path<'_>, a3: &mut ErrorList) { wheelhouse_kinds::core::pod::validate::containers::regular(a0, a1, a2, a3) }
fn f1195(a0: &PodSpec, a1: &Around<'_>, a2: &wheelhouse_meta::field::Path<'_>, a3: &mut ErrorList) { wheelhouse_kinds::core::pod::validate::containers::init(a0, a1, a2, a3) }
fn f1196(a0: &k8s_openapi::api::core::v1::Container) -> bool { wheelhouse_kinds::core::pod::validate::containers::is_sidecar(a0) }
fn f1197(a0: &PodSpec, a1: &Around<'_>, a2: &wheelhouse_meta::field::Path<'_>, a3: &mut ErrorList) { wheelhouse_kinds::core::pod::validate::containers::ephemeral(a0, a1, a2, a3) }
fn f1198(a0: &str, a1: &wheelhouse_meta::field::Path<'_>) -> Option<FieldError> { wheelhouse_kinds::core::pod::validate::containers::trimmed_image(a0, a1) }
fn f1199(a0: &str, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::core::pod::validate::containers::pull_policy(a0, a1, a2) }
fn f1200(a0: &str) -> bool { wheelhouse_kinds::core::pod::validate::resources::is_huge_pages(a0) }
fn f1201(a0: &str) -> bool { wheelhouse_kinds::core::pod::validate::resources::is_standard(a0) }
fn f1202(a0: &str) -> bool { wheelhouse_kinds::core::pod::validate::resources::is_extended(a0) }
fn f1203(a0: &str, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::core::pod::validate::resources::name_is_sound(a0, a1, a2) }
fn f1204(a0: &str, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::core::pod::validate::resources::container_resource_name(a0, a1, a2) }
fn f1205(a0: &str, a1: &k8s_openapi::apimachinery::pkg::api::resource::Quantity, a2: &wheelhouse_meta::field::Path<'_>, a3: &mut ErrorList) { wheelhouse_kinds::core::pod::validate::resources::value_is_sound(a0, a1, a2, a3) }
fn f1206(a0: &ResourceRequirements, a1: &[&str], a2: &wheelhouse_meta::field::Path<'_>, a3: &mut ErrorList) { wheelhouse_kinds::core::pod::validate::resources::validate(a0, a1, a2, a3) }
fn f1207(a0: &Affinity, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::core::pod::validate::scheduling::affinity(a0, a1, a2) }
fn f1208(a0: &NodeSelector, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::core::pod::validate::scheduling::node_selector(a0, a1, a2) }
fn f1209(a0: &NodeSelectorTerm, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::core::pod::validate::scheduling::node_selector_term(a0, a1, a2) }
fn f1210(a0: &PodSpec, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::core::pod::validate::scheduling::gates(a0, a1, a2) }
fn f1211(a0: &[TopologySpreadConstraint], a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::core::pod::validate::scheduling::topology_spread(a0, a1, a2) }
const _: &[&str] = wheelhouse_kinds::core::pod::validate::scheduling::EFFECTS;
fn f1213(a0: &[Toleration], a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::core::pod::validate::scheduling::tolerations(a0, a1, a2) }
fn f1214<'a>(x: Of<ByName<'a>>) -> Of<BTreeMap<&'a str, &'a Volume>> { x }
const _: &str = wheelhouse_kinds::core::pod::validate::volumes::FILE_MODE;
fn f1216(a0: &Volume) -> bool { wheelhouse_kinds::core::pod::validate::volumes::has_source(a0) }
fn f1217<'a>(a0: &'a [Volume], a1: Option<&k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta>, a2: &wheelhouse_meta::field::Path<'_>, a3: &mut ErrorList) -> ByName<'a> { wheelhouse_kinds::core::pod::validate::volumes::validate(a0, a1, a2, a3) }
fn f1218(a0: &str, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::core::pod::validate::volumes::csi_driver_name(a0, a1, a2) }
fn f1219(a0: &str, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::core::pod::validate::volumes::local_descending_path(a0, a1, a2) }
fn f1220(a0: &str, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::core::pod::validate::volumes::no_backsteps(a0, a1, a2) }
fn f1221(a0: &k8s_openapi::apimachinery::pkg::api::resource::Quantity) -> wheelhouse_meta::quantity::Quantity { wheelhouse_kinds::core::pod::validate::quantity(a0) }
fn f1222(a0: &PodSpec, a1: Option<&k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta>, a2: &wheelhouse_meta::field::Path<'_>, a3: &mut ErrorList) { wheelhouse_kinds::core::pod::validate::pod_spec(a0, a1, a2, a3) }
fn f1223(a0: &Pod, a1: &mut ErrorList) { wheelhouse_kinds::core::pod::validate::pod_create(a0, a1) }
fn f1224(a0: &Pod, a1: &mut ErrorList) { wheelhouse_kinds::core::pod::validate::pod(a0, a1) }
fn f1225(a0: &str, a1: &[&str], a2: &wheelhouse_meta::field::Path<'_>, a3: &mut ErrorList) { wheelhouse_kinds::core::pod::validate::one_of(a0, a1, a2, a3) }
fn f1226(a0: &Pod) -> bool { wheelhouse_kinds::core::pod::is_terminal(a0) }
fn f1227(x: PodKind) { match x { PodKind => {} } }
fn f1228(x: Of<PodKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = Pod>> { x }
fn f1229(x: PodTemplateKind) { match x { PodTemplateKind => {} } }
fn f1230(x: Of<PodTemplateKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = PodTemplate>> { x }
fn f1231(x: ReplicationControllerController) { match x { ReplicationControllerController => {} } }
fn f1232(x: Of<ReplicationControllerController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f1233(x: ReplicationControllerKind) { match x { ReplicationControllerKind => {} } }
fn f1234(x: Of<ReplicationControllerKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = ReplicationController>> { x }
fn f1235(x: ResourceQuotaKind) { match x { ResourceQuotaKind => {} } }
fn f1236(x: Of<ResourceQuotaKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = ResourceQuota>> { x }
const _: &str = wheelhouse_kinds::core::secret::account_token::NAME_ANNOTATION;
const _: &str = wheelhouse_kinds::core::secret::account_token::UID_ANNOTATION;
const _: &str = wheelhouse_kinds::core::secret::account_token::LAST_USED_LABEL;
const _: &str = wheelhouse_kinds::core::secret::account_token::INVALID_SINCE_LABEL;
const _: &str = wheelhouse_kinds::core::secret::account_token::TRACKING_CONFIG_MAP;
fn f1242(a0: &serde_json::value::Value) -> Option<&str> { wheelhouse_kinds::core::secret::account_token::account_name(a0) }
fn f1243(a0: &serde_json::value::Value) -> Option<&str> { wheelhouse_kinds::core::secret::account_token::account_uid(a0) }
fn f1244(a0: &serde_json::value::Value, a1: &str) -> bool { wheelhouse_kinds::core::secret::account_token::is_listed(a0, a1) }
fn f1245(a0: wheelhouse_base::Timestamp) -> String { wheelhouse_kinds::core::secret::account_token::date(a0) }
fn f1246(a0: &str) -> Option<wheelhouse_base::Timestamp> { wheelhouse_kinds::core::secret::account_token::parse_date(a0) }
const _: &str = wheelhouse_kinds::core::secret::bootstrap_token::TYPE;
const _: &str = wheelhouse_kinds::core::secret::bootstrap_token::NAME_PREFIX;
const _: &str = wheelhouse_kinds::core::secret::bootstrap_token::NODE_BOOTSTRAPPERS;
fn f1250(x: BootstrapToken) { if let BootstrapToken { id: y, .. } = &x { let _: *const String = y; } }
fn f1251(a0: impl FnMut(usize) -> Vec<u8>) -> BootstrapToken { <BootstrapToken>::generate(a0) }
fn f1252(a0: &BootstrapToken) -> String { <BootstrapToken>::text(a0) }
fn f1253(a0: &BootstrapToken, a1: &str, a2: &str) -> serde_json::value::Value { <BootstrapToken>::secret(a0, a1, a2) }
fn f1254(x: Of<BootstrapToken>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone> { x }
const _: Duration = wheelhouse_kinds::core::secret::reconcile::EXPIRED_KUBECONFIG_RETENTION;
fn f1256(x: TokenCleanerController) { match x { TokenCleanerController => {} } }
fn f1257(x: Of<TokenCleanerController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
const _: &str = wheelhouse_kinds::core::secret::types::OPAQUE;
const _: &str = wheelhouse_kinds::core::secret::types::SERVICE_ACCOUNT_TOKEN;
const _: &str = wheelhouse_kinds::core::secret::types::DOCKERCFG;
const _: &str = wheelhouse_kinds::core::secret::types::DOCKERCONFIGJSON;
const _: &str = wheelhouse_kinds::core::secret::types::BASIC_AUTH;
const _: &str = wheelhouse_kinds::core::secret::types::SSH_AUTH;
const _: &str = wheelhouse_kinds::core::secret::types::TLS;
fn f1265(x: SecretKind) { match x { SecretKind => {} } }
fn f1266(x: Of<SecretKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = Secret>> { x }
fn f1267(a0: &mut Service, a1: &[&str]) -> ErrorList { wheelhouse_kinds::core::service::families::assign(a0, a1) }
const _: &str = wheelhouse_kinds::core::service::ranges::DEFAULT_RANGE;
fn f1269(x: EndpointSliceController) { match x { EndpointSliceController => {} } }
fn f1270(x: Of<EndpointSliceController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler> { x }
fn f1271(x: EndpointSliceMirroringController) { match x { EndpointSliceMirroringController => {} } }
fn f1272(x: Of<EndpointSliceMirroringController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f1273(x: EndpointsController) { match x { EndpointsController => {} } }
fn f1274(x: Of<EndpointsController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler> { x }
fn f1275(x: ServiceKind) { match x { ServiceKind => {} } }
fn f1276(x: Of<ServiceKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = Service>> { x }
const _: &str = wheelhouse_kinds::core::service::HEADLESS;
fn f1278(a0: &ServiceSpec) -> bool { wheelhouse_kinds::core::service::needs_cluster_ip(a0) }
fn f1279(a0: &ServiceSpec) -> bool { wheelhouse_kinds::core::service::needs_node_port(a0) }
fn f1280(a0: &ServiceSpec) -> bool { wheelhouse_kinds::core::service::needs_health_check_port(a0) }
fn f1281(a0: &ServiceSpec) -> bool { wheelhouse_kinds::core::service::is_external(a0) }
fn f1282(a0: &ServiceSpec) -> bool { wheelhouse_kinds::core::service::is_headless(a0) }
fn f1283(x: ServiceAccountController) { match x { ServiceAccountController => {} } }
fn f1284(x: Of<ServiceAccountController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f1285(x: ServiceAccountKind) { match x { ServiceAccountKind => {} } }
fn f1286(x: Of<ServiceAccountKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = ServiceAccount>> { x }
fn f1287(x: EndpointSliceKind) { match x { EndpointSliceKind => {} } }
fn f1288(x: Of<EndpointSliceKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = EndpointSlice>> { x }
fn f1289(x: ClaimMappings) { [x, ClaimMappings { username: any::<PrefixedClaim>(), groups: any::<PrefixedClaim>(), uid: any::<ClaimOrExpression>(), extra: any::<Vec<ExtraMapping>>() }]; }
fn f1290(x: Of<ClaimMappings>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1291<'de>(x: Of<ClaimMappings>) -> Of<impl ?Sized + Deserialize<'de>> where ClaimMappings: Default { x }
fn f1292(x: ClaimOrExpression) { [x, ClaimOrExpression { claim: any::<String>(), expression: any::<String>() }]; }
fn f1293(x: Of<ClaimOrExpression>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1294<'de>(x: Of<ClaimOrExpression>) -> Of<impl ?Sized + Deserialize<'de>> where ClaimOrExpression: Default { x }
fn f1295(x: ClaimValidationRule) { [x, ClaimValidationRule { claim: any::<String>(), required_value: any::<String>(), expression: any::<String>(), message: any::<String>() }]; }
fn f1296(x: Of<ClaimValidationRule>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1297<'de>(x: Of<ClaimValidationRule>) -> Of<impl ?Sized + Deserialize<'de>> where ClaimValidationRule: Default { x }
const _: u32 = wheelhouse_kinds::fleet::account_settings::DEFAULT_LOGIN_HOURS;
fn f1299(x: ExtraMapping) { [x, ExtraMapping { key: any::<String>(), value_expression: any::<String>() }]; }
fn f1300(x: Of<ExtraMapping>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1301<'de>(x: Of<ExtraMapping>) -> Of<impl ?Sized + Deserialize<'de>> where ExtraMapping: Default { x }
fn f1302(x: wheelhouse_kinds::fleet::account_settings::Issuer) { [x, wheelhouse_kinds::fleet::account_settings::Issuer { url: any::<String>(), discovery_url: any::<String>(), certificate_authority: any::<String>(), audiences: any::<Vec<String>>(), audience_match_policy: any::<String>() }]; }
fn f1303(x: Of<wheelhouse_kinds::fleet::account_settings::Issuer>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1304<'de>(x: Of<wheelhouse_kinds::fleet::account_settings::Issuer>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_kinds::fleet::account_settings::Issuer: Default { x }
fn f1305(x: Login) { [x, Login { client_id: any::<String>(), sealed_client_secret: any::<String>(), scopes: any::<Vec<String>>(), hours: any::<Option<u32>>() }]; }
fn f1306(a0: &Login) -> Duration { <Login>::lifetime(a0) }
fn f1307(a0: &mut Login, a1: &str, a2: &str, a3: &str, a4: &SealingKey) -> std::result::Result<(), SealError> { <Login>::seal_secret(a0, a1, a2, a3, a4) }
fn f1308(a0: &Login, a1: &str, a2: &str, a3: &SealingKey) -> std::result::Result<Option<String>, SealError> { <Login>::open_secret(a0, a1, a2, a3) }
fn f1309(x: Of<Login>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1310<'de>(x: Of<Login>) -> Of<impl ?Sized + Deserialize<'de>> where Login: Default { x }
const _: u32 = wheelhouse_kinds::fleet::account_settings::MAX_LOGIN_HOURS;
fn f1312(x: PrefixedClaim) { [x, PrefixedClaim { claim: any::<String>(), prefix: any::<Option<String>>(), expression: any::<String>() }]; }
fn f1313(x: Of<PrefixedClaim>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1314<'de>(x: Of<PrefixedClaim>) -> Of<impl ?Sized + Deserialize<'de>> where PrefixedClaim: Default { x }
fn f1315(x: wheelhouse_kinds::fleet::account_settings::Provider) { [x, wheelhouse_kinds::fleet::account_settings::Provider { name: any::<String>(), issuer: any::<wheelhouse_kinds::fleet::account_settings::Issuer>(), claim_validation_rules: any::<Vec<ClaimValidationRule>>(), claim_mappings: any::<ClaimMappings>(), user_validation_rules: any::<Vec<UserValidationRule>>(), login: any::<Option<Login>>(), jwks: any::<Option<serde_json::value::Value>>(), in_clusters: any::<bool>() }]; }
fn f1316(a0: &wheelhouse_kinds::fleet::account_settings::Provider, a1: &str) -> String { <wheelhouse_kinds::fleet::account_settings::Provider>::prefixed(a0, a1) }
fn f1317(a0: &wheelhouse_kinds::fleet::account_settings::Provider) -> ErrorList { <wheelhouse_kinds::fleet::account_settings::Provider>::validate(a0) }
fn f1318(x: Of<wheelhouse_kinds::fleet::account_settings::Provider>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1319<'de>(x: Of<wheelhouse_kinds::fleet::account_settings::Provider>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_kinds::fleet::account_settings::Provider: Default { x }
fn f1320(x: UserValidationRule) { [x, UserValidationRule { expression: any::<String>(), message: any::<String>() }]; }
fn f1321(x: Of<UserValidationRule>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1322<'de>(x: Of<UserValidationRule>) -> Of<impl ?Sized + Deserialize<'de>> where UserValidationRule: Default { x }
fn f1323(a0: &str) -> std::result::Result<&str, String> { wheelhouse_kinds::fleet::account_settings::member_name(a0) }
fn f1324(a0: &str) -> std::result::Result<&str, String> { wheelhouse_kinds::fleet::account_settings::provider_name(a0) }
fn f1325(x: Of<AccountSettings>) -> Of<wheelhouse_kinds::fleet::Object<AccountSettingsSpec, NoStatus>> { x }
const _: &str = wheelhouse_kinds::fleet::account_settings::NAME;
const _: &str = wheelhouse_kinds::fleet::account_settings::PLURAL;
const _: usize = wheelhouse_kinds::fleet::account_settings::MAX_PROVIDERS;
const _: usize = wheelhouse_kinds::fleet::account_settings::MAX_MEMBERS;
const _: usize = wheelhouse_kinds::fleet::account_settings::MAX_BYTES;
const _: usize = wheelhouse_kinds::fleet::account_settings::MAX_REVOKED;
const _: u32 = wheelhouse_kinds::fleet::account_settings::MAX_CREDENTIAL_DAYS;
const _: Duration = wheelhouse_kinds::fleet::account_settings::TOKEN_LIFETIME;
const _: Duration = wheelhouse_kinds::fleet::account_settings::REVOKED_FOR;
fn f1335(x: AccountSettingsSpec) { [x, AccountSettingsSpec { providers: any::<Vec<wheelhouse_kinds::fleet::account_settings::Provider>>(), members: any::<Vec<wheelhouse_kinds::fleet::account_settings::Member>>(), max_credential_days: any::<Option<u32>>(), revoked: any::<Vec<Revoked>>() }]; }
fn f1336<'this>(a0: &'this AccountSettingsSpec, a1: &str) -> Option<&'this wheelhouse_kinds::fleet::account_settings::Provider> { <AccountSettingsSpec>::provider(a0, a1) }
fn f1337(a0: &AccountSettingsSpec, a1: &str, a2: &[String]) -> Grants { <AccountSettingsSpec>::grants_of(a0, a1, a2) }
fn f1338(a0: &AccountSettingsSpec, a1: &str, a2: &[String], a3: &str) -> Option<wheelhouse_kinds::fleet::role::Role> { <AccountSettingsSpec>::role_on(a0, a1, a2, a3) }
fn f1339(a0: &AccountSettingsSpec, a1: &str) -> bool { <AccountSettingsSpec>::is_revoked(a0, a1) }
fn f1340(a0: &mut AccountSettingsSpec, a1: &str, a2: wheelhouse_base::Timestamp) { <AccountSettingsSpec>::revoke(a0, a1, a2) }
fn f1341(a0: &AccountSettingsSpec) -> Option<Duration> { <AccountSettingsSpec>::max_credential_lifetime(a0) }
fn f1342(x: Of<AccountSettingsSpec>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1343<'de>(x: Of<AccountSettingsSpec>) -> Of<impl ?Sized + Deserialize<'de>> where AccountSettingsSpec: Default { x }
fn f1344(x: wheelhouse_kinds::fleet::account_settings::Member) { [x, wheelhouse_kinds::fleet::account_settings::Member { user: any::<String>(), group: any::<String>(), grant: any::<wheelhouse_kinds::fleet::role::Grant>() }]; }
fn f1345(a0: &wheelhouse_kinds::fleet::account_settings::Member, a1: &AccountSettingsSpec) -> ErrorList { <wheelhouse_kinds::fleet::account_settings::Member>::validate(a0, a1) }
fn f1346(a0: &wheelhouse_kinds::fleet::account_settings::Member) -> String { <wheelhouse_kinds::fleet::account_settings::Member>::id(a0) }
fn f1347<'this>(a0: &'this wheelhouse_kinds::fleet::account_settings::Member) -> &'this str { <wheelhouse_kinds::fleet::account_settings::Member>::name(a0) }
fn f1348<'this>(a0: &'this wheelhouse_kinds::fleet::account_settings::Member) -> &'this str { <wheelhouse_kinds::fleet::account_settings::Member>::provider(a0) }
fn f1349(x: Of<wheelhouse_kinds::fleet::account_settings::Member>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize> { x }
fn f1350<'de>(x: Of<wheelhouse_kinds::fleet::account_settings::Member>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1351(x: Revoked) { [x, Revoked { key: any::<String>(), at: any::<Time>() }]; }
fn f1352(a0: &Revoked) -> wheelhouse_base::Timestamp { <Revoked>::ends_at(a0) }
fn f1353(x: Of<Revoked>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Serialize> { x }
fn f1354<'de>(x: Of<Revoked>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1355(x: AccountSettingsKind) { match x { AccountSettingsKind => {} } }
fn f1356(x: Of<AccountSettingsKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = wheelhouse_kinds::fleet::Object<AccountSettingsSpec, NoStatus>>> { x }
fn f1357(x: Of<wheelhouse_kinds::fleet::api_key::ApiKey>) -> Of<wheelhouse_kinds::fleet::Object<ApiKeySpec, NoStatus>> { x }
const _: &str = wheelhouse_kinds::fleet::api_key::SCOPE_LABEL;
const _: &str = wheelhouse_kinds::fleet::api_key::KUBERNETES_SCOPE;
const _: &str = wheelhouse_kinds::fleet::api_key::ROLE_SCOPE;
const _: usize = wheelhouse_kinds::fleet::api_key::MAX_LOGINS;
const _: usize = wheelhouse_kinds::fleet::api_key::MAX_LOGINS_PER_USER;
const _: usize = wheelhouse_kinds::fleet::api_key::MAX_GROUPS;
const _: usize = wheelhouse_kinds::fleet::api_key::MAX_NAME;
fn f1365(x: ApiKeySpec) { [x, ApiKeySpec { tenant: any::<String>(), hash: any::<String>(), created: any::<Option<Time>>(), description: any::<String>(), role: any::<Option<wheelhouse_kinds::fleet::role::Role>>(), clusters: any::<Vec<String>>(), user: any::<String>(), groups: any::<Vec<String>>(), expires_at: any::<Option<Time>>(), created_by: any::<String>(), last_used_at: any::<Option<Time>>() }]; }
fn f1366(x: Of<ApiKeySpec>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1367<'de>(x: Of<ApiKeySpec>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1368(x: NoStatus) { [x, NoStatus {  }]; }
fn f1369(x: Of<NoStatus>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1370<'de>(x: Of<NoStatus>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1371(x: ApiKeyKind) { match x { ApiKeyKind => {} } }
fn f1372(x: Of<ApiKeyKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = wheelhouse_kinds::fleet::Object<ApiKeySpec, NoStatus>>> { x }
fn f1373() -> Schema { wheelhouse_kinds::fleet::api_key::schema() }
fn f1374(x: Of<wheelhouse_kinds::fleet::audit_policy::AuditPolicy>) -> Of<wheelhouse_kinds::fleet::Object<AuditPolicySpec, NoStatus>> { x }
const _: &str = wheelhouse_kinds::fleet::audit_policy::PLURAL;
const _: usize = wheelhouse_kinds::fleet::audit_policy::MAX_POLICY_BYTES;
fn f1377(x: AuditPolicySpec) { [x, AuditPolicySpec { policy: any::<Option<serde_json::value::Value>>(), strict: any::<bool>() }]; }
fn f1378(x: Of<AuditPolicySpec>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1379<'de>(x: Of<AuditPolicySpec>) -> Of<impl ?Sized + Deserialize<'de>> where AuditPolicySpec: Default { x }
fn f1380(x: AuditPolicyKind) { match x { AuditPolicyKind => {} } }
fn f1381(x: Of<AuditPolicyKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = wheelhouse_kinds::fleet::Object<AuditPolicySpec, NoStatus>>> { x }
const _: usize = wheelhouse_kinds::fleet::cluster::addresses::MAX_ALLOWED_ADDRESSES;
const _: &str = wheelhouse_kinds::fleet::cluster::addresses::ANNOTATION;
fn f1384<S: AsRef<str>>(a0: impl IntoIterator<Item = S>) -> AddressList { <AddressList>::new::<S>(a0) }
fn f1385(a0: &AddressList) -> bool { <AddressList>::is_empty(a0) }
fn f1386(a0: &AddressList, a1: IpAddr) -> bool { <AddressList>::allows(a0, a1) }
fn f1387(x: Of<AddressList>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq> { x }
fn f1388(a0: &str) -> std::result::Result<&str, String> { wheelhouse_kinds::fleet::cluster::addresses::address_range(a0) }
const _: Duration = wheelhouse_kinds::fleet::cluster::backup::UNDELETE_WINDOW;
const _: &str = wheelhouse_kinds::fleet::cluster::backup::DELETED_LABEL;
const _: &str = wheelhouse_kinds::fleet::cluster::backup::RESTORE_AUTHOR_ANNOTATION;
const _: &str = wheelhouse_kinds::fleet::cluster::backup::UNDELETED_ANNOTATION;
fn f1393(x: Origin) { [x, Origin { kind: any::<OriginKind>(), source: any::<Option<ClusterId>>(), at: any::<Moment>(), after_replica_id: any::<u64>(), version: any::<String>() }]; }
fn f1394(a0: ClusterId, a1: Moment) -> Origin { <Origin>::clone_of(a0, a1) }
fn f1395(a0: ClusterId, a1: Moment, a2: u64) -> Origin { <Origin>::recovery_of(a0, a1, a2) }
fn f1396(a0: &Origin) -> String { <Origin>::id(a0) }
fn f1397(x: Of<Origin>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize> { x }
fn f1398<'de>(x: Of<Origin>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1399(x: OriginKind) { match x { OriginKind::Clone | OriginKind::Recovery | OriginKind::Import => {} } }
fn f1400(x: Of<OriginKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + Serialize> { x }
fn f1401<'de>(x: Of<OriginKind>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1402(x: wheelhouse_kinds::fleet::cluster::backup::Restore) { [x, wheelhouse_kinds::fleet::cluster::backup::Restore { id: any::<String>(), at: any::<Moment>(), lost: any::<bool>() }]; }
fn f1403(x: Of<wheelhouse_kinds::fleet::cluster::backup::Restore>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize> { x }
fn f1404<'de>(x: Of<wheelhouse_kinds::fleet::cluster::backup::Restore>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1405(x: RestoreStatus) { [x, RestoreStatus { id: any::<String>(), phase: any::<RestorePhase>(), restored: any::<Option<Point>>(), message: any::<String>() }]; }
fn f1406(x: Of<RestoreStatus>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize> { x }
fn f1407<'de>(x: Of<RestoreStatus>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1408(x: RestorePhase) { match x { RestorePhase::Succeeded | RestorePhase::Failed | RestorePhase::Running => {} } }
fn f1409(x: Of<RestorePhase>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + Serialize> { x }
fn f1410<'de>(x: Of<RestorePhase>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1411(x: wheelhouse_kinds::fleet::cluster::backup::DeletedCluster) { [x, wheelhouse_kinds::fleet::cluster::backup::DeletedCluster { name: any::<String>(), id: any::<ClusterId>(), deleted_at: any::<wheelhouse_base::Timestamp>(), spec: any::<ClusterSpec>() }]; }
fn f1412(a0: &wheelhouse_kinds::fleet::cluster::Cluster, a1: wheelhouse_base::Timestamp) -> wheelhouse_kinds::fleet::cluster::backup::DeletedCluster { <wheelhouse_kinds::fleet::cluster::backup::DeletedCluster>::of(a0, a1) }
fn f1413(a0: &wheelhouse_kinds::fleet::cluster::Cluster, a1: wheelhouse_base::Timestamp) -> serde_json::value::Value { <wheelhouse_kinds::fleet::cluster::backup::DeletedCluster>::offer(a0, a1) }
fn f1414(a0: &ClusterId) -> String { <wheelhouse_kinds::fleet::cluster::backup::DeletedCluster>::config_map_name(a0) }
fn f1415(a0: &ConfigMap) -> Option<wheelhouse_kinds::fleet::cluster::backup::DeletedCluster> { <wheelhouse_kinds::fleet::cluster::backup::DeletedCluster>::read(a0) }
fn f1416(a0: &wheelhouse_kinds::fleet::cluster::backup::DeletedCluster, a1: &str) -> serde_json::value::Value { <wheelhouse_kinds::fleet::cluster::backup::DeletedCluster>::config_map(a0, a1) }
fn f1417(a0: &wheelhouse_kinds::fleet::cluster::backup::DeletedCluster) -> wheelhouse_base::Timestamp { <wheelhouse_kinds::fleet::cluster::backup::DeletedCluster>::expires_at(a0) }
fn f1418(a0: &wheelhouse_kinds::fleet::cluster::backup::DeletedCluster, a1: &str, a2: &str) -> wheelhouse_kinds::fleet::cluster::Cluster { <wheelhouse_kinds::fleet::cluster::backup::DeletedCluster>::undeleted(a0, a1, a2) }
fn f1419(x: Of<wheelhouse_kinds::fleet::cluster::backup::DeletedCluster>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Serialize> { x }
fn f1420<'de>(x: Of<wheelhouse_kinds::fleet::cluster::backup::DeletedCluster>) -> Of<impl ?Sized + Deserialize<'de>> { x }
const _: usize = wheelhouse_kinds::fleet::cluster::pod_ranges::MAX_ADDITIONAL_POD_CIDRS;
const _: [&str; 2] = wheelhouse_kinds::fleet::cluster::pod_ranges::DEFAULT_ADDITIONAL_POD_CIDRS;
const _: &str = wheelhouse_kinds::fleet::cluster::pod_ranges::ANNOTATION;
const _: &str = wheelhouse_kinds::fleet::cluster::public_issuer::ANNOTATION;
fn f1425(x: IssuerKey) { [x, IssuerKey { kid: any::<String>(), n: any::<String>(), e: any::<String>() }]; }
fn f1426(x: Of<IssuerKey>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1427<'de>(x: Of<IssuerKey>) -> Of<impl ?Sized + Deserialize<'de>> where IssuerKey: Default { x }
const _: &[Setting] = wheelhouse_kinds::fleet::cluster::settings::table::ALL;
const _: Setting = wheelhouse_kinds::fleet::cluster::settings::table::AGENT_UPGRADE;
fn f1430(x: Setting) { if let Setting { name: y, .. } = &x { let _: *const &'static str = y; } }
fn f1431(x: Setting) { if let Setting { description: y, .. } = &x { let _: *const &'static str = y; } }
fn f1432(x: Setting) { if let Setting { shape: y, .. } = &x { let _: *const Shape = y; } }
fn f1433(x: Setting) { if let Setting { example: y, .. } = &x { let _: *const &'static str = y; } }
fn f1434(x: Setting) { if let Setting { role: y, .. } = &x { let _: *const Option<wheelhouse_kinds::fleet::role::Role> = y; } }
fn f1435(x: Setting) { if let Setting { is_cloned: y, .. } = &x { let _: *const bool = y; } }
fn f1436() -> impl Send + Iterator<Item = &'static Setting> { <Setting>::all_public() }
fn f1437(a0: &str) -> std::result::Result<&'static Setting, String> { <Setting>::public(a0) }
fn f1438(a0: &Setting) -> bool { <Setting>::is_in_spec(a0) }
fn f1439(a0: &Setting) -> serde_json::value::Value { <Setting>::default_value(a0) }
fn f1440(a0: &Setting, a1: &serde_json::value::Value) -> std::result::Result<(), String> { <Setting>::check(a0, a1) }
fn f1441(a0: &Setting, a1: &str) -> std::result::Result<serde_json::value::Value, String> { <Setting>::parse(a0, a1) }
fn f1442(a0: &serde_json::value::Value) -> String { <Setting>::text(a0) }
fn f1443(x: Of<Setting>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug> { x }
fn f1444(x: Shape) { match x { Shape::Switch | Shape::Text | Shape::List | _ => {} } }
fn f1445(x: Of<Shape>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f1446(a0: &ClusterSettings, a1: &Setting) -> serde_json::value::Value { <ClusterSettings>::get(a0, a1) }
fn f1447(a0: &ClusterSettings) -> bool { <ClusterSettings>::is_empty(a0) }
fn f1448(a0: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta) -> ClusterSettings { <ClusterSettings>::annotated(a0) }
fn f1449(a0: &serde_json::value::Value) -> ClusterSettings { <ClusterSettings>::annotated_in(a0) }
fn f1450(a0: &ClusterSettings) -> BTreeMap<String, String> { <ClusterSettings>::annotations(a0) }
fn f1451(a0: ClusterSettings) -> ClusterSettings { <ClusterSettings>::for_replicas(a0) }
fn f1452(x: Of<ClusterSettings>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1453<'de>(x: Of<ClusterSettings>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1454(a0: &serde_json::value::Value) -> serde_json::value::Value { wheelhouse_kinds::fleet::cluster::settings::merge_patch(a0) }
fn f1455(x: wheelhouse_kinds::fleet::cluster::upgrade::Finding) { [x, wheelhouse_kinds::fleet::cluster::upgrade::Finding { severity: any::<wheelhouse_kinds::fleet::cluster::upgrade::Severity>(), reason: any::<String>(), object: any::<String>(), message: any::<String>() }]; }
fn f1456(a0: &wheelhouse_kinds::fleet::cluster::upgrade::Finding, a1: bool) -> bool { <wheelhouse_kinds::fleet::cluster::upgrade::Finding>::blocks(a0, a1) }
fn f1457(x: Of<wheelhouse_kinds::fleet::cluster::upgrade::Finding>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize + Display> { x }
fn f1458<'de>(x: Of<wheelhouse_kinds::fleet::cluster::upgrade::Finding>) -> Of<impl ?Sized + Deserialize<'de>> { x }
const _: usize = wheelhouse_kinds::fleet::cluster::upgrade::MAX_FINDINGS;
fn f1460(x: wheelhouse_kinds::fleet::cluster::upgrade::Report) { [x, wheelhouse_kinds::fleet::cluster::upgrade::Report { from: any::<Minor>(), to: any::<Minor>(), findings: any::<Vec<wheelhouse_kinds::fleet::cluster::upgrade::Finding>>() }]; }
fn f1461(a0: Minor, a1: Minor, a2: Vec<wheelhouse_kinds::fleet::cluster::upgrade::Finding>) -> wheelhouse_kinds::fleet::cluster::upgrade::Report { <wheelhouse_kinds::fleet::cluster::upgrade::Report>::new(a0, a1, a2) }
fn f1462(a0: &wheelhouse_kinds::fleet::cluster::upgrade::Report, a1: bool) -> bool { <wheelhouse_kinds::fleet::cluster::upgrade::Report>::blocks(a0, a1) }
fn f1463(a0: &wheelhouse_kinds::fleet::cluster::upgrade::Report, a1: bool) -> String { <wheelhouse_kinds::fleet::cluster::upgrade::Report>::summary(a0, a1) }
fn f1464(x: Of<wheelhouse_kinds::fleet::cluster::upgrade::Report>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize> { x }
fn f1465<'de>(x: Of<wheelhouse_kinds::fleet::cluster::upgrade::Report>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1466(x: wheelhouse_kinds::fleet::cluster::upgrade::Severity) { match x { wheelhouse_kinds::fleet::cluster::upgrade::Severity::Warning | wheelhouse_kinds::fleet::cluster::upgrade::Severity::Blocks | wheelhouse_kinds::fleet::cluster::upgrade::Severity::AlwaysBlocks => {} } }
fn f1467(x: Of<wheelhouse_kinds::fleet::cluster::upgrade::Severity>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + PartialOrd + Ord + Serialize> { x }
fn f1468<'de>(x: Of<wheelhouse_kinds::fleet::cluster::upgrade::Severity>) -> Of<impl ?Sized + Deserialize<'de>> { x }
const _: Duration = wheelhouse_kinds::fleet::cluster::upgrade::ROLLBACK_WINDOW;
fn f1470(x: wheelhouse_kinds::fleet::cluster::upgrade::Upgrade) { [x, wheelhouse_kinds::fleet::cluster::upgrade::Upgrade { id: any::<String>(), from: any::<String>(), to: any::<String>(), force: any::<bool>() }]; }
fn f1471(a0: &wheelhouse_kinds::fleet::cluster::upgrade::Upgrade) -> Option<(Minor, Minor)> { <wheelhouse_kinds::fleet::cluster::upgrade::Upgrade>::minors(a0) }
fn f1472(a0: &wheelhouse_kinds::fleet::cluster::upgrade::Upgrade) -> bool { <wheelhouse_kinds::fleet::cluster::upgrade::Upgrade>::is_rollback(a0) }
fn f1473(a0: &wheelhouse_kinds::fleet::cluster::upgrade::Upgrade, a1: wheelhouse_kinds::fleet::cluster::upgrade::UpgradePhase, a2: String) -> UpgradeStatus { <wheelhouse_kinds::fleet::cluster::upgrade::Upgrade>::status(a0, a1, a2) }
fn f1474(x: Of<wheelhouse_kinds::fleet::cluster::upgrade::Upgrade>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize> { x }
fn f1475<'de>(x: Of<wheelhouse_kinds::fleet::cluster::upgrade::Upgrade>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1476(x: UpgradeStatus) { [x, UpgradeStatus { id: any::<String>(), from: any::<String>(), to: any::<String>(), phase: any::<wheelhouse_kinds::fleet::cluster::upgrade::UpgradePhase>(), message: any::<String>() }]; }
fn f1477(x: Of<UpgradeStatus>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize> { x }
fn f1478<'de>(x: Of<UpgradeStatus>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1479(x: wheelhouse_kinds::fleet::cluster::upgrade::UpgradePhase) { match x { wheelhouse_kinds::fleet::cluster::upgrade::UpgradePhase::Succeeded | wheelhouse_kinds::fleet::cluster::upgrade::UpgradePhase::Failed | wheelhouse_kinds::fleet::cluster::upgrade::UpgradePhase::Running => {} } }
fn f1480(x: Of<wheelhouse_kinds::fleet::cluster::upgrade::UpgradePhase>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + Serialize> { x }
fn f1481<'de>(x: Of<wheelhouse_kinds::fleet::cluster::upgrade::UpgradePhase>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1482(x: AppliedVersion) { [x, AppliedVersion { minor: any::<String>(), revision: any::<u64>(), rollback_until: any::<Option<Time>>() }]; }
fn f1483(x: Of<AppliedVersion>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Serialize> { x }
fn f1484<'de>(x: Of<AppliedVersion>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1485<'a>(a0: impl IntoIterator<Item = &'a Host>) -> Vec<Minor> { wheelhouse_kinds::fleet::cluster::upgrade::offered(a0) }
fn f1486(x: Direction) { [x, Direction::Upgrade(any::<Option<Minor>>())]; }
fn f1487(x: Direction) { match x { Direction::Upgrade { .. } | Direction::Rollback => {} } }
fn f1488(x: Of<Direction>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f1489(x: wheelhouse_kinds::fleet::cluster::upgrade::Refusal) { [x, wheelhouse_kinds::fleet::cluster::upgrade::Refusal::AnotherOrder { from: any::<String>(), to: any::<String>() }]; }
fn f1490(x: wheelhouse_kinds::fleet::cluster::upgrade::Refusal) { [x, wheelhouse_kinds::fleet::cluster::upgrade::Refusal::UnknownMinor(any::<String>())]; }
fn f1491(x: wheelhouse_kinds::fleet::cluster::upgrade::Refusal) { [x, wheelhouse_kinds::fleet::cluster::upgrade::Refusal::Unchanged(any::<Minor>())]; }
fn f1492(x: wheelhouse_kinds::fleet::cluster::upgrade::Refusal) { [x, wheelhouse_kinds::fleet::cluster::upgrade::Refusal::Newest(any::<Minor>())]; }
fn f1493(x: wheelhouse_kinds::fleet::cluster::upgrade::Refusal) { [x, wheelhouse_kinds::fleet::cluster::upgrade::Refusal::Older { from: any::<Minor>(), to: any::<Minor>() }]; }
fn f1494(x: wheelhouse_kinds::fleet::cluster::upgrade::Refusal) { [x, wheelhouse_kinds::fleet::cluster::upgrade::Refusal::Jump { from: any::<Minor>(), to: any::<Minor>(), next: any::<Minor>() }]; }
fn f1495(x: wheelhouse_kinds::fleet::cluster::upgrade::Refusal) { [x, wheelhouse_kinds::fleet::cluster::upgrade::Refusal::NotOffered(any::<Minor>())]; }
fn f1496(x: wheelhouse_kinds::fleet::cluster::upgrade::Refusal) { [x, wheelhouse_kinds::fleet::cluster::upgrade::Refusal::TooLate(any::<wheelhouse_base::Timestamp>())]; }
fn f1497(x: wheelhouse_kinds::fleet::cluster::upgrade::Refusal) { match x { wheelhouse_kinds::fleet::cluster::upgrade::Refusal::System | wheelhouse_kinds::fleet::cluster::upgrade::Refusal::Deleting | wheelhouse_kinds::fleet::cluster::upgrade::Refusal::AnotherOrder { .. } | wheelhouse_kinds::fleet::cluster::upgrade::Refusal::Suspended | wheelhouse_kinds::fleet::cluster::upgrade::Refusal::Restoring | wheelhouse_kinds::fleet::cluster::upgrade::Refusal::Importing | wheelhouse_kinds::fleet::cluster::upgrade::Refusal::Starting | wheelhouse_kinds::fleet::cluster::upgrade::Refusal::UnknownMinor { .. } | wheelhouse_kinds::fleet::cluster::upgrade::Refusal::Unchanged { .. } | wheelhouse_kinds::fleet::cluster::upgrade::Refusal::Newest { .. } | wheelhouse_kinds::fleet::cluster::upgrade::Refusal::Older { .. } | wheelhouse_kinds::fleet::cluster::upgrade::Refusal::Jump { .. } | wheelhouse_kinds::fleet::cluster::upgrade::Refusal::NotOffered { .. } | wheelhouse_kinds::fleet::cluster::upgrade::Refusal::NoUpgrade | wheelhouse_kinds::fleet::cluster::upgrade::Refusal::TooLate { .. } => {} } }
fn f1498(a0: &wheelhouse_kinds::fleet::cluster::upgrade::Refusal) -> bool { <wheelhouse_kinds::fleet::cluster::upgrade::Refusal>::is_conflict(a0) }
fn f1499(x: Of<wheelhouse_kinds::fleet::cluster::upgrade::Refusal>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f1500(a0: &wheelhouse_kinds::fleet::cluster::Cluster, a1: Direction, a2: bool, a3: &str, a4: &[Minor], a5: wheelhouse_base::Timestamp) -> std::result::Result<wheelhouse_kinds::fleet::cluster::upgrade::Upgrade, wheelhouse_kinds::fleet::cluster::upgrade::Refusal> { wheelhouse_kinds::fleet::cluster::upgrade::decide(a0, a1, a2, a3, a4, a5) }
fn f1501(a0: &str) -> std::result::Result<&str, String> { wheelhouse_kinds::fleet::cluster::pod_cidr(a0) }
fn f1502(a0: &str) -> std::result::Result<&str, String> { wheelhouse_kinds::fleet::cluster::service_cidr(a0) }
fn f1503(x: Of<wheelhouse_kinds::fleet::cluster::Cluster>) -> Of<wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>> { x }
const _: &str = wheelhouse_kinds::fleet::cluster::FINALIZER;
const _: &str = wheelhouse_kinds::fleet::cluster::DEVELOPMENT_ANNOTATION;
const _: &str = wheelhouse_kinds::fleet::cluster::ROTATE_ISSUER_KEY_ANNOTATION;
const _: &[&str] = wheelhouse_kinds::fleet::cluster::VERSIONS;
const _: &str = wheelhouse_kinds::fleet::cluster::DEFAULT_VERSION;
const _: i64 = wheelhouse_kinds::fleet::cluster::DEFAULT_REPLICAS;
const _: u64 = wheelhouse_kinds::fleet::cluster::DEFAULT_STORAGE_QUOTA;
const _: &str = wheelhouse_kinds::fleet::cluster::DEFAULT_POD_CIDR;
const _: &str = wheelhouse_kinds::fleet::cluster::DEFAULT_SERVICE_CIDR;
const _: &str = wheelhouse_kinds::fleet::cluster::DEFAULT_DNS;
const _: &str = wheelhouse_kinds::fleet::cluster::DEFAULT_ISSUER;
fn f1515(x: ClusterSpec) { [x, ClusterSpec { replicas: any::<i64>(), version: any::<String>(), members: any::<Vec<wheelhouse_kinds::fleet::cluster::Member>>(), last_replica_id: any::<u64>(), network: any::<wheelhouse_kinds::fleet::cluster::Network>(), additional_pod_cidrs: any::<Option<Vec<String>>>(), issuer: any::<String>(), public_issuer: any::<Option<String>>(), allowed_addresses: any::<Option<Vec<String>>>(), suspended: any::<bool>(), storage_quota_bytes: any::<Option<i64>>(), limits: any::<Limits>(), origin: any::<Option<Origin>>(), restore: any::<Option<wheelhouse_kinds::fleet::cluster::backup::Restore>>(), upgrade: any::<Option<wheelhouse_kinds::fleet::cluster::upgrade::Upgrade>>(), held: any::<bool>(), deletion_protection: any::<bool>() }]; }
fn f1516(x: Of<ClusterSpec>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1517<'de>(x: Of<ClusterSpec>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1518(a0: &ClusterId, a1: Option<i64>) -> Option<u64> { wheelhouse_kinds::fleet::cluster::storage_quota(a0, a1) }
fn f1519(x: wheelhouse_kinds::fleet::cluster::Member) { [x, wheelhouse_kinds::fleet::cluster::Member { replica_id: any::<ReplicaId>(), host: any::<HostName>() }]; }
fn f1520(x: Of<wheelhouse_kinds::fleet::cluster::Member>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize> { x }
fn f1521<'de>(x: Of<wheelhouse_kinds::fleet::cluster::Member>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1522(x: wheelhouse_kinds::fleet::cluster::Network) { [x, wheelhouse_kinds::fleet::cluster::Network { pod_cidr: any::<String>(), service_cidr: any::<String>(), dns: any::<String>() }]; }
fn f1523(x: Of<wheelhouse_kinds::fleet::cluster::Network>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1524<'de>(x: Of<wheelhouse_kinds::fleet::cluster::Network>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1525(x: ClusterStatus) { [x, ClusterStatus { cluster_id: any::<String>(), members: any::<Vec<MemberStatus>>(), leader: any::<String>(), endpoint: any::<String>(), proven: any::<String>(), server_name: any::<String>(), stored_bytes: any::<Option<u64>>(), storage_quota_bytes: any::<Option<u64>>(), usage: any::<Vec<wheelhouse_kinds::fleet::limits::Usage>>(), restore: any::<Option<RestoreStatus>>(), version: any::<String>(), rollback_until: any::<Option<Time>>(), upgrade: any::<Option<UpgradeStatus>>(), issuer_keys: any::<Vec<IssuerKey>>(), issuer_rotation: any::<String>(), conditions: any::<Vec<Condition>>(), observed_generation: any::<i64>() }]; }
fn f1526(x: Of<ClusterStatus>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1527<'de>(x: Of<ClusterStatus>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1528(x: MemberStatus) { [x, MemberStatus { replica_id: any::<ReplicaId>(), host: any::<HostName>(), ready: any::<bool>(), voter: any::<bool>() }]; }
fn f1529(x: Of<MemberStatus>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize> { x }
fn f1530<'de>(x: Of<MemberStatus>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1531(x: ClusterKind) { match x { ClusterKind => {} } }
fn f1532(x: Of<ClusterKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>>> { x }
fn f1533() -> Schema { wheelhouse_kinds::fleet::cluster::schema() }
const _: &str = wheelhouse_kinds::fleet::conditions::reason::UP_TO_DATE;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::BEHIND;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::RESTORING;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::RESTORE_FAILED;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::PROVEN;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::PROBE_FAILED;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::NOT_PROVEN;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::NO_HOST;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::PLACED;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::STARTING;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::MEMBERS_CHANGING;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::SETTLED;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::SUSPENDED;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::DELETING;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::NO_QUORUM;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::HEARTBEAT;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::HEARTBEAT_MISSED;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::DRAINING;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::UNREACHABLE;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::SETTINGS_DIFFER;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::REPLICA_DOWN;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::DISK_FULL;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::NEAR_QUOTA;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::QUOTA_EXCEEDED;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::NEAR_LIMIT;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::LIMIT_REACHED;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::LOW_MEMORY;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::SERVING;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::FAULTED;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::LOST;
const _: &str = wheelhouse_kinds::fleet::conditions::reason::UNREADABLE;
const _: &str = wheelhouse_kinds::fleet::conditions::READY;
const _: &str = wheelhouse_kinds::fleet::conditions::PROGRESSING;
const _: &str = wheelhouse_kinds::fleet::conditions::PLACED;
const _: &str = wheelhouse_kinds::fleet::conditions::WITHIN_QUOTA;
const _: &str = wheelhouse_kinds::fleet::conditions::WITHIN_LIMITS;
const _: &str = wheelhouse_kinds::fleet::conditions::MEMORY_PRESSURE;
const _: &str = wheelhouse_kinds::fleet::conditions::ARCHIVE_MISSING;
const _: &str = wheelhouse_kinds::fleet::conditions::DEGRADED;
const _: &str = wheelhouse_kinds::fleet::conditions::ARCHIVED;
fn f1574<'a>(a0: &'a [Condition], a1: &str) -> Option<&'a Condition> { wheelhouse_kinds::fleet::conditions::find(a0, a1) }
fn f1575(a0: &[Condition], a1: &str) -> bool { wheelhouse_kinds::fleet::conditions::is_true(a0, a1) }
fn f1576(a0: &Condition) -> wheelhouse_base::Timestamp { wheelhouse_kinds::fleet::conditions::since(a0) }
fn f1577<'a>(x: Reading<'a>) { [x, Reading { kind: any::<&'a str>(), status: any::<Option<bool>>(), reason: any::<&'a str>(), message: any::<String>() }]; }
fn f1578<'a>(x: Of<Reading<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq> { x }
fn f1579(a0: &mut Vec<Condition>, a1: Reading<'_>, a2: i64, a3: wheelhouse_base::Timestamp) -> bool { wheelhouse_kinds::fleet::conditions::set(a0, a1, a2, a3) }
fn f1580(x: Of<ControlPlaneReplica>) -> Of<wheelhouse_kinds::fleet::Object<ReplicaSpec, ReplicaStatus>> { x }
const _: &str = wheelhouse_kinds::fleet::control_plane_replica::FINALIZER;
fn f1582(x: ReplicaSpec) { [x, ReplicaSpec { cluster_ref: any::<ClusterRef>(), cluster_id: any::<ClusterId>(), host: any::<HostName>(), replica_id: any::<ReplicaId>(), generation: any::<i64>(), founder: any::<bool>(), members: any::<Vec<wheelhouse_kinds::fleet::cluster::Member>>(), version: any::<String>(), network: any::<wheelhouse_kinds::fleet::cluster::Network>(), additional_pod_cidrs: any::<Vec<String>>(), issuer: any::<String>(), public_issuer: any::<String>(), allowed_addresses: any::<Vec<String>>(), machine_addresses: any::<Vec<String>>(), suspended: any::<bool>(), moving: any::<bool>(), storage_quota_bytes: any::<Option<i64>>(), limits: any::<Limits>(), origin: any::<Option<Origin>>(), restore: any::<Option<wheelhouse_kinds::fleet::cluster::backup::Restore>>(), held: any::<bool>(), upgrade: any::<Option<wheelhouse_kinds::fleet::cluster::upgrade::Upgrade>>(), all_prepared: any::<bool>() }]; }
fn f1583(a0: &ReplicaSpec) -> ClusterSpec { <ReplicaSpec>::cluster_spec(a0) }
fn f1584<'this>(a0: &'this ReplicaSpec) -> &'this str { <ReplicaSpec>::target(a0) }
fn f1585<'this>(a0: &'this ReplicaSpec) -> Option<&'this str> { <ReplicaSpec>::other_minor(a0) }
fn f1586(a0: ReplicaSpec) -> ReplicaSpec { <ReplicaSpec>::guarded(a0) }
fn f1587(a0: &ReplicaSpec) -> wheelhouse_kinds::fleet::cluster::Network { <ReplicaSpec>::plain_network(a0) }
fn f1588<'this>(a0: &'this ReplicaSpec) -> Option<&'this str> { <ReplicaSpec>::account(a0) }
fn f1589(a0: &ReplicaSpec) -> Option<String> { <ReplicaSpec>::public_issuer_url(a0) }
fn f1590(a0: &ReplicaSpec) -> AddressList { <ReplicaSpec>::address_list(a0) }
fn f1591(x: Of<ReplicaSpec>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Serialize + Default> { x }
fn f1592<'de>(x: Of<ReplicaSpec>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1593(x: ClusterRef) { [x, ClusterRef { namespace: any::<String>(), name: any::<String>() }]; }
fn f1594(x: Of<ClusterRef>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1595<'de>(x: Of<ClusterRef>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1596(x: wheelhouse_kinds::fleet::control_plane_replica::Role) { match x { wheelhouse_kinds::fleet::control_plane_replica::Role::Leader | wheelhouse_kinds::fleet::control_plane_replica::Role::Follower | wheelhouse_kinds::fleet::control_plane_replica::Role::Learner | wheelhouse_kinds::fleet::control_plane_replica::Role::Unknown => {} } }
fn f1597(a0: wheelhouse_kinds::fleet::control_plane_replica::Role) -> &'static str { <wheelhouse_kinds::fleet::control_plane_replica::Role>::as_str(a0) }
fn f1598(x: Of<wheelhouse_kinds::fleet::control_plane_replica::Role>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1599<'de>(x: Of<wheelhouse_kinds::fleet::control_plane_replica::Role>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1600(x: ReplicaStatus) { [x, ReplicaStatus { conditions: any::<Vec<Condition>>(), role: any::<wheelhouse_kinds::fleet::control_plane_replica::Role>(), term: any::<u64>(), revision: any::<u64>(), stored_bytes: any::<Option<u64>>(), usage: any::<Vec<wheelhouse_kinds::fleet::limits::Usage>>(), low_memory: any::<bool>(), restore: any::<Option<RestoreStatus>>(), version: any::<Option<AppliedVersion>>(), prepared: any::<String>(), upgrade: any::<Option<UpgradeStatus>>(), archive_problem: any::<String>(), voters: any::<Vec<ReplicaId>>(), observed_generation: any::<i64>() }]; }
fn f1601(x: Of<ReplicaStatus>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1602<'de>(x: Of<ReplicaStatus>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1603(x: ControlPlaneReplicaKind) { match x { ControlPlaneReplicaKind => {} } }
fn f1604(x: Of<ControlPlaneReplicaKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = wheelhouse_kinds::fleet::Object<ReplicaSpec, ReplicaStatus>>> { x }
fn f1605() -> Schema { wheelhouse_kinds::fleet::control_plane_replica::schema() }
fn f1606(x: Of<Destinations>) -> Of<wheelhouse_kinds::fleet::Object<DestinationsSpec, NoStatus>> { x }
const _: &str = wheelhouse_kinds::fleet::destinations::NAME;
const _: &str = wheelhouse_kinds::fleet::destinations::PLURAL;
const _: usize = wheelhouse_kinds::fleet::destinations::MAX_DESTINATIONS;
const _: usize = wheelhouse_kinds::fleet::destinations::MAX_ENTRIES;
const _: usize = wheelhouse_kinds::fleet::destinations::MAX_ENTRY_BYTES;
const _: Duration = wheelhouse_kinds::fleet::destinations::REMOVED_FOR;
fn f1613(x: DestinationsSpec) { [x, DestinationsSpec { destinations: any::<Vec<wheelhouse_kinds::fleet::destinations::Destination>>() }]; }
fn f1614<'this>(a0: &'this DestinationsSpec) -> impl Send + Iterator<Item = &'this wheelhouse_kinds::fleet::destinations::Destination> { <DestinationsSpec>::live(a0) }
fn f1615<'this>(a0: &'this DestinationsSpec, a1: &str) -> Option<&'this wheelhouse_kinds::fleet::destinations::Destination> { <DestinationsSpec>::named(a0, a1) }
fn f1616(x: Of<DestinationsSpec>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1617<'de>(x: Of<DestinationsSpec>) -> Of<impl ?Sized + Deserialize<'de>> where DestinationsSpec: Default { x }
fn f1618(x: wheelhouse_kinds::fleet::destinations::Destination) { [x, wheelhouse_kinds::fleet::destinations::Destination { name: any::<String>(), id: any::<String>(), generation: any::<u32>(), since: any::<wheelhouse_base::Timestamp>(), removed: any::<Option<wheelhouse_base::Timestamp>>(), send: any::<Vec<Topic>>(), clusters: any::<Vec<String>>(), account: any::<bool>(), webhook: any::<Option<wheelhouse_kinds::fleet::destinations::Webhook>>(), s3: any::<Option<wheelhouse_kinds::fleet::destinations::S3>>(), otlp: any::<Option<Otlp>>(), header_names: any::<Vec<String>>(), sealed_secrets: any::<String>() }]; }
fn f1619(a0: &wheelhouse_kinds::fleet::destinations::Destination) -> ErrorList { <wheelhouse_kinds::fleet::destinations::Destination>::validate(a0) }
fn f1620(a0: &wheelhouse_kinds::fleet::destinations::Destination, a1: &str) -> bool { <wheelhouse_kinds::fleet::destinations::Destination>::covers(a0, a1) }
fn f1621(a0: &wheelhouse_kinds::fleet::destinations::Destination) -> Option<wheelhouse_base::Timestamp> { <wheelhouse_kinds::fleet::destinations::Destination>::ends_at(a0) }
fn f1622(a0: &mut wheelhouse_kinds::fleet::destinations::Destination, a1: &Secrets, a2: &str, a3: &SealingKey) -> std::result::Result<(), SealError> { <wheelhouse_kinds::fleet::destinations::Destination>::seal(a0, a1, a2, a3) }
fn f1623(a0: &wheelhouse_kinds::fleet::destinations::Destination, a1: &str, a2: &SealingKey) -> std::result::Result<Secrets, SealError> { <wheelhouse_kinds::fleet::destinations::Destination>::open(a0, a1, a2) }
fn f1624(x: Of<wheelhouse_kinds::fleet::destinations::Destination>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1625<'de>(x: Of<wheelhouse_kinds::fleet::destinations::Destination>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_kinds::fleet::destinations::Destination: Default { x }
fn f1626(x: Topic) { match x { Topic::Audit | Topic::Notifications => {} } }
fn f1627(x: Of<Topic>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + PartialOrd + Ord + Serialize> { x }
fn f1628<'de>(x: Of<Topic>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1629(x: wheelhouse_kinds::fleet::destinations::Format) { match x { wheelhouse_kinds::fleet::destinations::Format::EventList | wheelhouse_kinds::fleet::destinations::Format::Slack => {} } }
fn f1630(x: Of<wheelhouse_kinds::fleet::destinations::Format>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1631<'de>(x: Of<wheelhouse_kinds::fleet::destinations::Format>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1632(x: wheelhouse_kinds::fleet::destinations::Webhook) { [x, wheelhouse_kinds::fleet::destinations::Webhook { url: any::<String>(), ca: any::<String>(), format: any::<wheelhouse_kinds::fleet::destinations::Format>() }]; }
fn f1633(x: Of<wheelhouse_kinds::fleet::destinations::Webhook>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1634<'de>(x: Of<wheelhouse_kinds::fleet::destinations::Webhook>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_kinds::fleet::destinations::Webhook: Default { x }
fn f1635(x: wheelhouse_kinds::fleet::destinations::S3) { [x, wheelhouse_kinds::fleet::destinations::S3 { url: any::<String>(), region: any::<String>(), endpoint: any::<String>(), access_key_id: any::<String>() }]; }
fn f1636(x: Of<wheelhouse_kinds::fleet::destinations::S3>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1637<'de>(x: Of<wheelhouse_kinds::fleet::destinations::S3>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_kinds::fleet::destinations::S3: Default { x }
fn f1638(x: Otlp) { [x, Otlp { url: any::<String>(), ca: any::<String>() }]; }
fn f1639(x: Of<Otlp>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1640<'de>(x: Of<Otlp>) -> Of<impl ?Sized + Deserialize<'de>> where Otlp: Default { x }
fn f1641(x: Secrets) { [x, Secrets { url: any::<String>(), headers: any::<BTreeMap<String, String>>(), secret: any::<String>(), secret_access_key: any::<String>() }]; }
fn f1642(x: Of<Secrets>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Default + PartialEq + Eq + Serialize + Debug> { x }
fn f1643<'de>(x: Of<Secrets>) -> Of<impl ?Sized + Deserialize<'de>> where Secrets: Default { x }
fn f1644(x: DestinationsKind) { match x { DestinationsKind => {} } }
fn f1645(x: Of<DestinationsKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = wheelhouse_kinds::fleet::Object<DestinationsSpec, NoStatus>>> { x }
const _: &str = wheelhouse_kinds::fleet::host::capabilities::ANNOTATION;
const _: &str = wheelhouse_kinds::fleet::host::capabilities::NAMED_PROVIDERS;
const _: &str = wheelhouse_kinds::fleet::host::capabilities::IDENTITY;
const _: &str = wheelhouse_kinds::fleet::host::capabilities::VISIBILITY;
const _: &str = wheelhouse_kinds::fleet::host::capabilities::LEDGER;
fn f1651(a0: &str) -> String { wheelhouse_kinds::fleet::host::capabilities::of_this_build(a0) }
fn f1652<'a>(a0: impl IntoIterator<Item = &'a Host>, a1: &str) -> bool { wheelhouse_kinds::fleet::host::capabilities::all_have(a0, a1) }
fn f1653(a0: &[Host], a1: &ClusterSettings) -> bool { wheelhouse_kinds::fleet::host::capabilities::all_know_settings(a0, a1) }
fn f1654(x: Of<Host>) -> Of<wheelhouse_kinds::fleet::Object<HostSpec, HostStatus>> { x }
const _: &str = wheelhouse_kinds::fleet::host::EVACUATE_ANNOTATION;
const _: &str = wheelhouse_kinds::fleet::host::VISIBILITY_ANNOTATION;
fn f1657(x: HostSpec) { [x, HostSpec { zone: any::<String>(), unschedulable: any::<bool>(), addresses: any::<HostAddresses>() }]; }
fn f1658(x: Of<HostSpec>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1659<'de>(x: Of<HostSpec>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1660(x: HostAddresses) { [x, HostAddresses { clients: any::<String>(), peers: any::<String>(), metrics: any::<String>() }]; }
fn f1661(x: Of<HostAddresses>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1662<'de>(x: Of<HostAddresses>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1663(x: HostStatus) { [x, HostStatus { conditions: any::<Vec<Condition>>(), last_heartbeat: any::<Option<Time>>(), incarnation: any::<String>(), capacity: any::<Option<HostCapacity>>(), replicas: any::<i64>(), leaders: any::<i64>(), minors: any::<Option<HostMinors>>(), identity_incarnation: any::<String>() }]; }
fn f1664(x: Of<HostStatus>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1665<'de>(x: Of<HostStatus>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1666(x: HostMinors) { [x, HostMinors { incarnation: any::<String>(), offered: any::<Vec<String>>() }]; }
fn f1667(a0: &str) -> HostMinors { <HostMinors>::of_this_build(a0) }
fn f1668(x: Of<HostMinors>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1669<'de>(x: Of<HostMinors>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1670(x: HostCapacity) { [x, HostCapacity { replicas: any::<i64>(), disk_bytes: any::<i64>(), disk_free_bytes: any::<i64>() }]; }
fn f1671(x: Of<HostCapacity>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1672<'de>(x: Of<HostCapacity>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1673<'a>(a0: impl IntoIterator<Item = &'a Host>) -> bool { wheelhouse_kinds::fleet::host::all_know_identity(a0) }
fn f1674(a0: &[Host]) -> bool { wheelhouse_kinds::fleet::host::all_know_visibility(a0) }
fn f1675(x: HostKind) { match x { HostKind => {} } }
fn f1676(x: Of<HostKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = wheelhouse_kinds::fleet::Object<HostSpec, HostStatus>>> { x }
fn f1677() -> Schema { wheelhouse_kinds::fleet::host::schema() }
const _: &str = wheelhouse_kinds::fleet::limits::NODES;
const _: &str = wheelhouse_kinds::fleet::limits::AUDIT_BYTES;
const _: u64 = wheelhouse_kinds::fleet::limits::NODE_STEP;
fn f1681(x: Limit) { match x { Limit::History | Limit::Definitions | Limit::Transit | Limit::Streams | Limit::Connections | Limit::Handshakes | Limit::Cpu => {} } }
fn f1682() -> [Limit; 7] { <Limit>::ALL }
fn f1683(a0: Limit) -> &'static str { <Limit>::name(a0) }
fn f1684(a0: &str) -> Option<Limit> { <Limit>::named(a0) }
fn f1685(a0: Limit) -> u64 { <Limit>::default_value(a0) }
fn f1686(a0: Limit, a1: u64) -> u64 { <Limit>::for_nodes(a0, a1) }
fn f1687(a0: Limit) -> bool { <Limit>::refuses(a0) }
fn f1688(x: Of<Limit>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + PartialOrd + Ord> { x }
fn f1689(x: Limits) { [x, Limits(any::<BTreeMap<String, i64>>())]; }
fn f1690(a0: &Limits) -> bool { <Limits>::is_empty(a0) }
fn f1691(a0: &Limits, a1: Limit) -> u64 { <Limits>::get(a0, a1) }
fn f1692(a0: &Limits, a1: Limit) -> Option<u64> { <Limits>::explicit(a0, a1) }
fn f1693(a0: &Limits) -> u64 { <Limits>::max_nodes(a0) }
fn f1694(a0: &Limits) -> u64 { <Limits>::audit_bytes(a0) }
fn f1695(a0: &Limits, a1: u64) -> u64 { <Limits>::counted_nodes(a0, a1) }
fn f1696(a0: Limits, a1: i64) -> Limits { <Limits>::with_node_quota(a0, a1) }
fn f1697(x: Of<Limits>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1698<'de>(x: Of<Limits>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1699(x: wheelhouse_kinds::fleet::limits::Usage) { [x, wheelhouse_kinds::fleet::limits::Usage { name: any::<String>(), used: any::<u64>(), limit: any::<u64>() }]; }
fn f1700() -> &'static str { <wheelhouse_kinds::fleet::limits::Usage>::STORED_BYTES }
fn f1701(a0: Limit, a1: u64, a2: u64) -> wheelhouse_kinds::fleet::limits::Usage { <wheelhouse_kinds::fleet::limits::Usage>::of(a0, a1, a2) }
fn f1702(a0: &wheelhouse_kinds::fleet::limits::Usage) -> u64 { <wheelhouse_kinds::fleet::limits::Usage>::percent(a0) }
fn f1703(x: Of<wheelhouse_kinds::fleet::limits::Usage>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1704<'de>(x: Of<wheelhouse_kinds::fleet::limits::Usage>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_kinds::fleet::limits::Usage: Default { x }
const _: &str = wheelhouse_kinds::fleet::meter::level::RUNNING_REPLICAS;
const _: &str = wheelhouse_kinds::fleet::meter::level::SUSPENDED_REPLICAS;
const _: &str = wheelhouse_kinds::fleet::meter::level::STORED_GIB;
const _: &str = wheelhouse_kinds::fleet::meter::level::ARCHIVED_GIB;
const _: &str = wheelhouse_kinds::fleet::meter::level::AUDIT_GIB;
const _: &str = wheelhouse_kinds::fleet::meter::level::NODES_PREFIX;
fn f1711(a0: wheelhouse_base::Timestamp) -> Month { <Month>::of(a0) }
fn f1712(a0: Month, a1: i32) -> Month { <Month>::plus(a0, a1) }
fn f1713(a0: Month) -> wheelhouse_base::Timestamp { <Month>::start(a0) }
fn f1714(a0: Month) -> wheelhouse_base::Timestamp { <Month>::end(a0) }
fn f1715(x: Of<Month>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + PartialEq + Eq + PartialOrd + Ord + Serialize + Display + FromStr<Err = String> + TryFrom<String, Error = String>> { x }
fn f1716<'de>(x: Of<Month>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1717(x: Of<String>) -> Of<impl ?Sized + From<Month>> { x }
fn f1718(x: Of<Meter>) -> Of<wheelhouse_kinds::fleet::Object<MeterSpec, NoStatus>> { x }
const _: &str = wheelhouse_kinds::fleet::meter::PLURAL;
const _: &str = wheelhouse_kinds::fleet::meter::MONTH_LABEL;
const _: &str = wheelhouse_kinds::fleet::meter::AUDIT_GIB_ANNOTATION;
const _: &str = wheelhouse_kinds::fleet::meter::ARCHIVED_GIB_ANNOTATION;
const _: i32 = wheelhouse_kinds::fleet::meter::KEPT_MONTHS;
const _: usize = wheelhouse_kinds::fleet::meter::MAX_ROWS;
const _: &str = wheelhouse_kinds::fleet::meter::OTHERS;
fn f1726(x: Of<Amounts>) -> Of<BTreeMap<String, u64>> { x }
fn f1727(x: MeterSpec) { [x, MeterSpec { tenant: any::<String>(), display_name: any::<String>(), email: any::<String>(), month: any::<Month>(), since: any::<wheelhouse_base::Timestamp>(), rows: any::<Vec<Row>>() }]; }
fn f1728(a0: &mut MeterSpec, a1: wheelhouse_base::Timestamp) { <MeterSpec>::settle(a0, a1) }
fn f1729(a0: &mut MeterSpec, a1: Vec<Row>) { <MeterSpec>::set_levels(a0, a1) }
fn f1730(a0: &MeterSpec) -> bool { <MeterSpec>::is_open(a0) }
fn f1731(a0: &MeterSpec) -> MeterSpec { <MeterSpec>::carried_over(a0) }
fn f1732(x: Of<MeterSpec>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1733<'de>(x: Of<MeterSpec>) -> Of<impl ?Sized + Deserialize<'de>> where MeterSpec: Default { x }
fn f1734(x: Row) { [x, Row { id: any::<String>(), name: any::<String>(), levels: any::<Amounts>(), totals: any::<Amounts>() }]; }
fn f1735(x: Of<Row>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1736<'de>(x: Of<Row>) -> Of<impl ?Sized + Deserialize<'de>> where Row: Default { x }
fn f1737(a0: &mut Amounts, a1: &str, a2: u64) { wheelhouse_kinds::fleet::meter::add(a0, a1, a2) }
fn f1738(x: MeterKind) { match x { MeterKind => {} } }
fn f1739(x: Of<MeterKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = wheelhouse_kinds::fleet::Object<MeterSpec, NoStatus>>> { x }
const _: &str = wheelhouse_kinds::fleet::node_group::roll::ANNOTATION;
fn f1741(a0: &wheelhouse_kinds::fleet::node_group::NodeGroup) -> String { wheelhouse_kinds::fleet::node_group::roll::request(a0) }
fn f1742(a0: &wheelhouse_kinds::fleet::node_group::NodeGroup, a1: i64) -> bool { wheelhouse_kinds::fleet::node_group::roll::replaces(a0, a1) }
fn f1743(a0: &wheelhouse_kinds::fleet::node_group::NodeGroup, a1: &str) -> bool { wheelhouse_kinds::fleet::node_group::roll::retires_template(a0, a1) }
fn f1744(a0: &wheelhouse_kinds::fleet::node_group::NodeGroup) -> bool { wheelhouse_kinds::fleet::node_group::roll::is_under_way(a0) }
const _: &str = wheelhouse_kinds::fleet::node_group::reason::BLOCKED_BY_DISRUPTION_BUDGET;
const _: &str = wheelhouse_kinds::fleet::node_group::reason::JOIN_DEADLINE_EXCEEDED;
const _: &str = wheelhouse_kinds::fleet::node_group::reason::INSUFFICIENT_CAPACITY;
const _: &str = wheelhouse_kinds::fleet::node_group::reason::PROVIDER_REFUSED;
const _: &str = wheelhouse_kinds::fleet::node_group::reason::PROVIDER_UNAVAILABLE;
const _: &str = wheelhouse_kinds::fleet::node_group::reason::CLUSTER_UNREACHABLE;
const _: &str = wheelhouse_kinds::fleet::node_group::reason::CLUSTER_NOT_READY;
const _: &str = wheelhouse_kinds::fleet::node_group::reason::NOT_ALLOWED;
const _: &str = wheelhouse_kinds::fleet::node_group::reason::SCALING_UP;
const _: &str = wheelhouse_kinds::fleet::node_group::reason::SCALING_DOWN;
const _: &str = wheelhouse_kinds::fleet::node_group::reason::REPLACING;
fn f1756(a0: &wheelhouse_kinds::fleet::node_group::NodeGroup) -> &'static str { wheelhouse_kinds::fleet::node_group::state(a0) }
fn f1757(x: ProviderKind) { match x { ProviderKind::Ec2 | ProviderKind::Local | ProviderKind::Driver | _ => {} } }
fn f1758(a0: &str) -> Option<ProviderKind> { <ProviderKind>::of(a0) }
fn f1759(x: Of<ProviderKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f1760(a0: &str) -> bool { wheelhouse_kinds::fleet::node_group::is_driver_word(a0) }
const _: usize = wheelhouse_kinds::fleet::node_group::MAX_GROUP_NAME;
fn f1762(x: Of<wheelhouse_kinds::fleet::node_group::NodeGroup>) -> Of<wheelhouse_kinds::fleet::Object<NodeGroupSpec, NodeGroupStatus>> { x }
const _: &str = wheelhouse_kinds::fleet::node_group::FINALIZER;
const _: &str = wheelhouse_kinds::fleet::node_group::NODE_LABEL;
const _: &str = wheelhouse_kinds::fleet::node_group::FIELD_MANAGER;
const _: i64 = wheelhouse_kinds::fleet::node_group::MAX_SIZE;
const _: i64 = wheelhouse_kinds::fleet::node_group::MAX_LOCAL_SIZE;
const _: i64 = wheelhouse_kinds::fleet::node_group::DEFAULT_JOIN_DEADLINE_SECONDS;
const _: i64 = wheelhouse_kinds::fleet::node_group::DEFAULT_DISK_GIB;
fn f1770(x: wheelhouse_kinds::fleet::node_group::Provider) { match x { wheelhouse_kinds::fleet::node_group::Provider::Ec2 | wheelhouse_kinds::fleet::node_group::Provider::Local => {} } }
fn f1771() -> &'static [&'static str] { <wheelhouse_kinds::fleet::node_group::Provider>::ALL }
fn f1772(a0: wheelhouse_kinds::fleet::node_group::Provider) -> &'static str { <wheelhouse_kinds::fleet::node_group::Provider>::as_str(a0) }
fn f1773(x: Of<wheelhouse_kinds::fleet::node_group::Provider>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + PartialEq + Eq + PartialOrd + Ord + Serialize> { x }
fn f1774<'de>(x: Of<wheelhouse_kinds::fleet::node_group::Provider>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1775(x: NodeGroupSpec) { [x, NodeGroupSpec { cluster_ref: any::<String>(), provider: any::<String>(), instance_types: any::<Vec<String>>(), subnets: any::<Vec<String>>(), image: any::<String>(), disk_gib: any::<i64>(), min: any::<i64>(), desired: any::<Option<i64>>(), max: any::<Option<i64>>(), labels: any::<BTreeMap<String, String>>(), taints: any::<Vec<Taint>>(), max_unavailable: any::<i64>(), spot: any::<bool>(), join_deadline_seconds: any::<i64>(), drain_timeout_seconds: any::<i64>() }]; }
fn f1776(a0: &NodeGroupSpec) -> i64 { <NodeGroupSpec>::wanted(a0) }
fn f1777(a0: &NodeGroupSpec) -> i64 { <NodeGroupSpec>::ceiling(a0) }
fn f1778(a0: &NodeGroupSpec) -> Option<wheelhouse_kinds::fleet::node_group::Provider> { <NodeGroupSpec>::provider(a0) }
fn f1779(a0: &NodeGroupSpec) -> String { <NodeGroupSpec>::fingerprint(a0) }
fn f1780(x: Of<NodeGroupSpec>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1781<'de>(x: Of<NodeGroupSpec>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1782(x: NodeGroupStatus) { [x, NodeGroupStatus { observed_generation: any::<i64>(), ready: any::<i64>(), desired: any::<i64>(), updated: any::<i64>(), instances: any::<Vec<InstanceStatus>>(), addresses: any::<Vec<String>>(), blocked_by: any::<Vec<wheelhouse_kinds::fleet::node_group::Blocker>>(), conditions: any::<Vec<Condition>>(), launches: any::<Vec<Launch>>(), last_ordinal: any::<i64>(), template: any::<Option<Template>>(), join_failures: any::<i64>(), last_failure: any::<Option<wheelhouse_kinds::fleet::node_group::Failure>>() }]; }
fn f1783(x: Of<NodeGroupStatus>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1784<'de>(x: Of<NodeGroupStatus>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1785(x: InstanceStatus) { [x, InstanceStatus { id: any::<String>(), ordinal: any::<i64>(), node: any::<String>(), state: any::<String>(), instance_type: any::<String>(), zone: any::<String>(), updated: any::<bool>(), reason: any::<String>() }]; }
fn f1786(x: Of<InstanceStatus>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1787<'de>(x: Of<InstanceStatus>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1788(x: wheelhouse_kinds::fleet::node_group::Blocker) { [x, wheelhouse_kinds::fleet::node_group::Blocker { reason: any::<String>(), message: any::<String>() }]; }
fn f1789(x: Of<wheelhouse_kinds::fleet::node_group::Blocker>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + PartialOrd + Ord + Serialize> { x }
fn f1790<'de>(x: Of<wheelhouse_kinds::fleet::node_group::Blocker>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1791(x: Launch) { [x, Launch { ordinal: any::<i64>(), attempt: any::<i64>(), template: any::<String>(), fingerprint: any::<String>(), at: any::<Option<Time>>(), instance: any::<String>() }]; }
fn f1792(x: Of<Launch>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1793<'de>(x: Of<Launch>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1794(x: Template) { [x, Template { id: any::<String>(), fingerprint: any::<String>(), token: any::<String>(), expires: any::<Option<Time>>() }]; }
fn f1795(x: Of<Template>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1796<'de>(x: Of<Template>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1797(x: wheelhouse_kinds::fleet::node_group::Failure) { [x, wheelhouse_kinds::fleet::node_group::Failure { instance: any::<String>(), at: any::<Option<Time>>(), message: any::<String>() }]; }
fn f1798(x: Of<wheelhouse_kinds::fleet::node_group::Failure>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1799<'de>(x: Of<wheelhouse_kinds::fleet::node_group::Failure>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1800(x: NodeGroupKind) { match x { NodeGroupKind => {} } }
fn f1801(x: Of<NodeGroupKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = wheelhouse_kinds::fleet::Object<NodeGroupSpec, NodeGroupStatus>>> { x }
fn f1802(x: Of<wheelhouse_kinds::fleet::notification::Notification>) -> Of<wheelhouse_kinds::fleet::Object<NotificationSpec, NoStatus>> { x }
const _: &str = wheelhouse_kinds::fleet::notification::PLURAL;
fn f1804(x: NotificationSpec) { [x, NotificationSpec { kind: any::<String>(), object: any::<String>(), uid: any::<String>(), cluster: any::<String>(), firing: any::<bool>(), message: any::<String>(), sent_at: any::<Option<Time>>() }]; }
fn f1805(x: Of<NotificationSpec>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1806<'de>(x: Of<NotificationSpec>) -> Of<impl ?Sized + Deserialize<'de>> where NotificationSpec: Default { x }
fn f1807(x: NotificationKind) { match x { NotificationKind => {} } }
fn f1808(x: Of<NotificationKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = wheelhouse_kinds::fleet::Object<NotificationSpec, NoStatus>>> { x }
const _: &str = wheelhouse_kinds::fleet::role::EVERY_CLUSTER;
const _: usize = wheelhouse_kinds::fleet::role::MAX_PATTERNS;
fn f1811(x: wheelhouse_kinds::fleet::role::Role) { match x { wheelhouse_kinds::fleet::role::Role::User | wheelhouse_kinds::fleet::role::Role::Viewer | wheelhouse_kinds::fleet::role::Role::Auditor | wheelhouse_kinds::fleet::role::Role::Admin | wheelhouse_kinds::fleet::role::Role::Owner => {} } }
fn f1812() -> [wheelhouse_kinds::fleet::role::Role; 5] { <wheelhouse_kinds::fleet::role::Role>::ALL }
fn f1813(a0: wheelhouse_kinds::fleet::role::Role) -> &'static str { <wheelhouse_kinds::fleet::role::Role>::as_str(a0) }
fn f1814(x: Of<wheelhouse_kinds::fleet::role::Role>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + PartialOrd + Ord + Hash + Serialize + Display + FromStr<Err = String>> { x }
fn f1815<'de>(x: Of<wheelhouse_kinds::fleet::role::Role>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1816(x: wheelhouse_kinds::fleet::role::Grant) { [x, wheelhouse_kinds::fleet::role::Grant { role: any::<wheelhouse_kinds::fleet::role::Role>(), clusters: any::<Vec<String>>() }]; }
fn f1817(a0: wheelhouse_kinds::fleet::role::Role) -> wheelhouse_kinds::fleet::role::Grant { <wheelhouse_kinds::fleet::role::Grant>::everywhere(a0) }
fn f1818(a0: &wheelhouse_kinds::fleet::role::Grant, a1: &str) -> bool { <wheelhouse_kinds::fleet::role::Grant>::covers(a0, a1) }
fn f1819(a0: &wheelhouse_kinds::fleet::role::Grant) -> bool { <wheelhouse_kinds::fleet::role::Grant>::is_account_wide(a0) }
fn f1820(x: Of<wheelhouse_kinds::fleet::role::Grant>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize> { x }
fn f1821<'de>(x: Of<wheelhouse_kinds::fleet::role::Grant>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1822(x: Grants) { [x, Grants(any::<Vec<wheelhouse_kinds::fleet::role::Grant>>())]; }
fn f1823(a0: &Grants, a1: &str) -> Option<wheelhouse_kinds::fleet::role::Role> { <Grants>::on_cluster(a0, a1) }
fn f1824(a0: &Grants) -> Option<wheelhouse_kinds::fleet::role::Role> { <Grants>::on_account(a0) }
fn f1825(a0: &Grants) -> Option<wheelhouse_kinds::fleet::role::Role> { <Grants>::highest(a0) }
fn f1826(a0: &Grants) -> bool { <Grants>::is_empty(a0) }
fn f1827(x: Of<Grants>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f1828<'de>(x: Of<Grants>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1829(a0: &str) -> std::result::Result<&str, String> { wheelhouse_kinds::fleet::role::pattern(a0) }
fn f1830(x: Of<wheelhouse_kinds::fleet::tenant::Tenant>) -> Of<wheelhouse_kinds::fleet::Object<TenantSpec, TenantStatus>> { x }
const _: &str = wheelhouse_kinds::fleet::tenant::FINALIZER;
const _: i64 = wheelhouse_kinds::fleet::tenant::DEFAULT_CLUSTER_QUOTA;
const _: i64 = wheelhouse_kinds::fleet::tenant::DEFAULT_NODE_QUOTA;
fn f1834(x: TenantSpec) { [x, TenantSpec { display_name: any::<String>(), email: any::<String>(), quota: any::<wheelhouse_kinds::fleet::tenant::Quota>(), suspended: any::<bool>() }]; }
fn f1835(x: Of<TenantSpec>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1836<'de>(x: Of<TenantSpec>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1837(x: wheelhouse_kinds::fleet::tenant::Quota) { [x, wheelhouse_kinds::fleet::tenant::Quota { clusters: any::<i64>(), nodes: any::<i64>() }]; }
fn f1838(x: Of<wheelhouse_kinds::fleet::tenant::Quota>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Serialize + Default> { x }
fn f1839<'de>(x: Of<wheelhouse_kinds::fleet::tenant::Quota>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1840(x: TenantStatus) { [x, TenantStatus { conditions: any::<Vec<Condition>>(), observed_generation: any::<i64>(), clusters: any::<i64>() }]; }
fn f1841(x: Of<TenantStatus>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f1842<'de>(x: Of<TenantStatus>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f1843(x: TenantKind) { match x { TenantKind => {} } }
fn f1844(x: Of<TenantKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = wheelhouse_kinds::fleet::Object<TenantSpec, TenantStatus>>> { x }
fn f1845() -> Schema { wheelhouse_kinds::fleet::tenant::schema() }
fn f1846<Spec, Status>(x: wheelhouse_kinds::fleet::Object<Spec, Status>) { [x, wheelhouse_kinds::fleet::Object { api_version: any::<String>(), kind: any::<String>(), metadata: any::<k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta>(), spec: any::<Spec>(), status: any::<Option<Status>>() }]; }
fn f1847(a0: &str) -> wheelhouse_kinds::fleet::Object<AccountSettingsSpec, NoStatus> { <wheelhouse_kinds::fleet::Object<AccountSettingsSpec, NoStatus>>::empty(a0) }
fn f1848(a0: &wheelhouse_kinds::fleet::Object<ApiKeySpec, NoStatus>) -> bool { <wheelhouse_kinds::fleet::Object<ApiKeySpec, NoStatus>>::is_login(a0) }
fn f1849(a0: &wheelhouse_kinds::fleet::Object<ApiKeySpec, NoStatus>) -> Option<wheelhouse_base::Timestamp> { <wheelhouse_kinds::fleet::Object<ApiKeySpec, NoStatus>>::expires_at(a0) }
fn f1850(a0: &wheelhouse_kinds::fleet::Object<ApiKeySpec, NoStatus>, a1: wheelhouse_base::Timestamp) -> bool { <wheelhouse_kinds::fleet::Object<ApiKeySpec, NoStatus>>::is_expired(a0, a1) }
fn f1851<'this>(a0: &'this wheelhouse_kinds::fleet::Object<ApiKeySpec, NoStatus>) -> Option<&'this str> { <wheelhouse_kinds::fleet::Object<ApiKeySpec, NoStatus>>::scope(a0) }
fn f1852(a0: &wheelhouse_kinds::fleet::Object<ApiKeySpec, NoStatus>, a1: &AccountSettingsSpec) -> Grants { <wheelhouse_kinds::fleet::Object<ApiKeySpec, NoStatus>>::grants(a0, a1) }
fn f1853(a0: &str, a1: &ClusterId, a2: AuditPolicySpec) -> wheelhouse_kinds::fleet::Object<AuditPolicySpec, NoStatus> { <wheelhouse_kinds::fleet::Object<AuditPolicySpec, NoStatus>>::of(a0, a1, a2) }
fn f1854(a0: &wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>) -> Vec<String> { <wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>>::allowed_addresses(a0) }
fn f1855(a0: &wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>) -> AddressList { <wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>>::address_list(a0) }
fn f1856(a0: &wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>) -> bool { <wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>>::is_restoring(a0) }
fn f1857(a0: &wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>, a1: Moment) -> wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus> { <wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>>::cloned_at(a0, a1) }
fn f1858(a0: &mut wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>, a1: &ClusterId, a2: u64) { <wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>>::order_recovery(a0, a1, a2) }
fn f1859(a0: &wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>) -> Vec<String> { <wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>>::additional_pod_cidrs(a0) }
fn f1860<'this>(a0: &'this wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>) -> Option<&'this str> { <wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>>::public_issuer(a0) }
fn f1861(a0: &wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>) -> Option<String> { <wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>>::public_issuer_url(a0) }
fn f1862(a0: &wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>) -> ClusterSettings { <wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>>::settings(a0) }
fn f1863(a0: wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>, a1: &ClusterSettings) -> wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus> { <wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>>::with_settings(a0, a1) }
fn f1864(a0: &wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>) -> ClusterSpec { <wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>>::whole_spec(a0) }
fn f1865(a0: &wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>) -> serde_json::value::Value { <wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>>::fields(a0) }
fn f1866(a0: &wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>) -> Option<Minor> { <wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>>::minor(a0) }
fn f1867<'this>(a0: &'this wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>) -> Option<&'this wheelhouse_kinds::fleet::cluster::upgrade::Upgrade> { <wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>>::pending_upgrade(a0) }
fn f1868(a0: &wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>) -> Option<wheelhouse_base::Timestamp> { <wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>>::rollback_until(a0) }
fn f1869(a0: &wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>) -> ClusterId { <wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>>::cluster_id(a0) }
fn f1870(a0: &wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>) -> bool { <wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>>::is_system(a0) }
fn f1871(a0: &wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>) -> bool { <wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>>::is_ready(a0) }
fn f1872(a0: &ClusterId, a1: ReplicaId) -> String { <wheelhouse_kinds::fleet::Object<ReplicaSpec, ReplicaStatus>>::object_name(a0, a1) }
fn f1873(a0: &wheelhouse_kinds::fleet::Object<ReplicaSpec, ReplicaStatus>) -> bool { <wheelhouse_kinds::fleet::Object<ReplicaSpec, ReplicaStatus>>::is_ready(a0) }
fn f1874(a0: &str) -> wheelhouse_kinds::fleet::Object<DestinationsSpec, NoStatus> { <wheelhouse_kinds::fleet::Object<DestinationsSpec, NoStatus>>::empty(a0) }
fn f1875(a0: &wheelhouse_kinds::fleet::Object<HostSpec, HostStatus>) -> bool { <wheelhouse_kinds::fleet::Object<HostSpec, HostStatus>>::is_ready(a0) }
fn f1876<'this>(a0: &'this wheelhouse_kinds::fleet::Object<HostSpec, HostStatus>) -> &'this str { <wheelhouse_kinds::fleet::Object<HostSpec, HostStatus>>::zone(a0) }
fn f1877(a0: &wheelhouse_kinds::fleet::Object<HostSpec, HostStatus>, a1: &str) -> bool { <wheelhouse_kinds::fleet::Object<HostSpec, HostStatus>>::offers(a0, a1) }
fn f1878(a0: &wheelhouse_kinds::fleet::Object<HostSpec, HostStatus>) -> bool { <wheelhouse_kinds::fleet::Object<HostSpec, HostStatus>>::evacuates(a0) }
fn f1879(a0: &str, a1: Month) -> String { <wheelhouse_kinds::fleet::Object<MeterSpec, NoStatus>>::object_name(a0, a1) }
fn f1880(a0: MeterSpec) -> wheelhouse_kinds::fleet::Object<MeterSpec, NoStatus> { <wheelhouse_kinds::fleet::Object<MeterSpec, NoStatus>>::of(a0) }
fn f1881(a0: &str, a1: &str) -> String { <wheelhouse_kinds::fleet::Object<NodeGroupSpec, NodeGroupStatus>>::object_name(a0, a1) }
fn f1882<'this>(a0: &'this wheelhouse_kinds::fleet::Object<NodeGroupSpec, NodeGroupStatus>) -> &'this str { <wheelhouse_kinds::fleet::Object<NodeGroupSpec, NodeGroupStatus>>::group_name(a0) }
fn f1883<Spec, Status>(a0: &str, a1: &str, a2: &str, a3: Spec) -> wheelhouse_kinds::fleet::Object<Spec, Status> { <wheelhouse_kinds::fleet::Object<Spec, Status>>::new(a0, a1, a2, a3) }
fn f1884<'this, Spec, Status>(a0: &'this wheelhouse_kinds::fleet::Object<Spec, Status>) -> &'this str { <wheelhouse_kinds::fleet::Object<Spec, Status>>::name(a0) }
fn f1885<'this, Spec, Status>(a0: &'this wheelhouse_kinds::fleet::Object<Spec, Status>) -> &'this str { <wheelhouse_kinds::fleet::Object<Spec, Status>>::namespace(a0) }
fn f1886<'this, Spec, Status>(a0: &'this wheelhouse_kinds::fleet::Object<Spec, Status>) -> &'this str { <wheelhouse_kinds::fleet::Object<Spec, Status>>::uid(a0) }
fn f1887<Spec, Status>(a0: &wheelhouse_kinds::fleet::Object<Spec, Status>) -> i64 { <wheelhouse_kinds::fleet::Object<Spec, Status>>::generation(a0) }
fn f1888<Spec, Status>(a0: &wheelhouse_kinds::fleet::Object<Spec, Status>) -> bool { <wheelhouse_kinds::fleet::Object<Spec, Status>>::is_deleting(a0) }
fn f1889<Spec, Status>(a0: &wheelhouse_kinds::fleet::Object<Spec, Status>, a1: &str) -> bool { <wheelhouse_kinds::fleet::Object<Spec, Status>>::has_finalizer(a0, a1) }
fn f1890<'this, Spec, Status>(a0: &'this wheelhouse_kinds::fleet::Object<Spec, Status>, a1: &str) -> Option<&'this str> { <wheelhouse_kinds::fleet::Object<Spec, Status>>::annotation(a0, a1) }
fn f1891<Spec, Status>(x: Of<wheelhouse_kinds::fleet::Object<Spec, Status>>) -> Of<impl ?Sized + Send> where Spec: Send, Status: Send { x }
fn f1892<Spec, Status>(x: Of<wheelhouse_kinds::fleet::Object<Spec, Status>>) -> Of<impl ?Sized + Sync> where Spec: Sync, Status: Sync { x }
fn f1893<Spec, Status>(x: Of<wheelhouse_kinds::fleet::Object<Spec, Status>>) -> Of<impl ?Sized + Unpin> where Spec: Unpin, Status: Unpin { x }
fn f1894<Spec, Status>(x: Of<wheelhouse_kinds::fleet::Object<Spec, Status>>) -> Of<impl ?Sized + UnwindSafe> where Spec: UnwindSafe, Status: UnwindSafe { x }
fn f1895<Spec, Status>(x: Of<wheelhouse_kinds::fleet::Object<Spec, Status>>) -> Of<impl ?Sized + RefUnwindSafe> where Spec: RefUnwindSafe, Status: RefUnwindSafe { x }
fn f1896<Spec: Clone, Status: Clone>(x: Of<wheelhouse_kinds::fleet::Object<Spec, Status>>) -> Of<impl ?Sized + Clone> { x }
fn f1897<Spec: Debug, Status: Debug>(x: Of<wheelhouse_kinds::fleet::Object<Spec, Status>>) -> Of<impl ?Sized + Debug> { x }
fn f1898<Spec: Default, Status: Default>(x: Of<wheelhouse_kinds::fleet::Object<Spec, Status>>) -> Of<impl ?Sized + Default> { x }
fn f1899<Spec: PartialEq, Status: PartialEq>(x: Of<wheelhouse_kinds::fleet::Object<Spec, Status>>) -> Of<impl ?Sized + PartialEq> { x }
fn f1900<Spec, Status>(x: Of<wheelhouse_kinds::fleet::Object<Spec, Status>>) -> Of<impl ?Sized + Serialize> where Spec: Serialize, Status: Serialize { x }
fn f1901<'de, Spec, Status>(x: Of<wheelhouse_kinds::fleet::Object<Spec, Status>>) -> Of<impl ?Sized + Deserialize<'de>> where Spec: Deserialize<'de> + Default, Status: Deserialize<'de> + Default { x }
const _: &str = wheelhouse_kinds::fleet::GROUP;
const _: &str = wheelhouse_kinds::fleet::VERSION;
const _: &str = wheelhouse_kinds::fleet::API_VERSION;
const _: &str = wheelhouse_kinds::fleet::SYSTEM_NAMESPACE;
fn f1906(a0: &str) -> String { wheelhouse_kinds::fleet::tenant_namespace(a0) }
fn f1907(a0: &str) -> Option<&str> { wheelhouse_kinds::fleet::tenant_of_namespace(a0) }
fn f1908() -> Vec<Arc<dyn wheelhouse_kinds::framework::kind::Kind>> { wheelhouse_kinds::fleet::kinds() }
fn f1909() -> Registry { wheelhouse_kinds::fleet::system_registry() }
fn f1910(x: DanglingController) { match x { DanglingController => {} } }
fn f1911(x: Of<DanglingController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f1912(x: FlowSchemaKind) { match x { FlowSchemaKind => {} } }
fn f1913(x: Of<FlowSchemaKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = FlowSchema>> { x }
fn f1914(x: PriorityLevelConfigurationKind) { match x { PriorityLevelConfigurationKind => {} } }
fn f1915(x: Of<PriorityLevelConfigurationKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = PriorityLevelConfiguration>> { x }
fn f1916<T>(x: Of<ApiResult<T>>) -> Of<std::result::Result<T, Box<Status>>> { x }
fn f1917<This: ?Sized + wheelhouse_kinds::framework::cluster_state::ClusterState>(a0: &This, a1: &KindInfo, a2: &str, a3: &str) -> ApiResult<Option<serde_json::value::Value>> { <This as wheelhouse_kinds::framework::cluster_state::ClusterState>::get(a0, a1, a2, a3) }
fn f1918<This: ?Sized + wheelhouse_kinds::framework::cluster_state::ClusterState>(a0: &This, a1: &KindInfo, a2: &str) -> Vec<ApiResult<serde_json::value::Value>> { <This as wheelhouse_kinds::framework::cluster_state::ClusterState>::list(a0, a1, a2) }
fn f1919<This: ?Sized + wheelhouse_kinds::framework::cluster_state::ClusterState>(a0: &This, a1: &KindInfo, a2: &str) -> usize { <This as wheelhouse_kinds::framework::cluster_state::ClusterState>::count(a0, a1, a2) }
fn f1920<This: ?Sized + wheelhouse_kinds::framework::cluster_state::ClusterState>(a0: &This, a1: &str) -> bool { <This as wheelhouse_kinds::framework::cluster_state::ClusterState>::is_reserved(a0, a1) }
fn f1921(x: &dyn wheelhouse_kinds::framework::cluster_state::ClusterState) {}
struct S1922<T>(T); impl<This> wheelhouse_kinds::framework::cluster_state::ClusterState for S1922<(This)> where Self:  { fn get(self: &Self, _: &KindInfo, _: &str, _: &str) -> ApiResult<Option<serde_json::value::Value>> { loop {} } fn list(self: &Self, _: &KindInfo, _: &str) -> Vec<ApiResult<serde_json::value::Value>> { loop {} } fn count(self: &Self, _: &KindInfo, _: &str) -> usize { loop {} } fn is_reserved(self: &Self, _: &str) -> bool { loop {} } }
fn f1923<'a>(x: ClusterContext<'a>) { [x, ClusterContext { state: any::<&'a dyn wheelhouse_kinds::framework::cluster_state::ClusterState>(), namespace: any::<&'a str>(), network: any::<&'a ServiceNetwork>(), now: any::<wheelhouse_base::Timestamp>(), seed: any::<u64>(), dry_run: any::<bool>() }]; }
fn f1924<'a>(x: Of<ClusterContext<'a>>) -> Of<impl ?Sized + Unpin + Clone + Copy> { x }
fn f1925(x: Of<ClusterValidation>) -> Of<fn(&serde_json::value::Value, Option<&serde_json::value::Value>, ClusterContext<'_>) -> ErrorList> { x }
fn f1926<This: ?Sized + Allocator>(a0: &This, a1: &mut serde_json::value::Value, a2: Option<&serde_json::value::Value>, a3: ClusterContext<'_>) -> ApiResult<Vec<Reservation>> { <This as Allocator>::allocate(a0, a1, a2, a3) }
fn f1927<This: ?Sized + Allocator>(a0: &This, a1: &mut serde_json::value::Value, a2: Option<&serde_json::value::Value>, a3: ClusterContext<'_>) -> bool { <This as Allocator>::preview(a0, a1, a2, a3) }
fn f1928<This: ?Sized + Allocator>(a0: &This, a1: &serde_json::value::Value) -> Vec<Reservation> { <This as Allocator>::release(a0, a1) }
fn f1929<This: ?Sized + Allocator>(x: Of<This>) -> Of<impl ?Sized + Sync> { x }
fn f1930(x: &dyn Allocator) {}
struct S1931<T>(T); impl<This> Allocator for S1931<(This)> where Self: Sync { fn allocate(self: &Self, _: &mut serde_json::value::Value, _: Option<&serde_json::value::Value>, _: ClusterContext<'_>) -> ApiResult<Vec<Reservation>> { loop {} } }
struct S1932<T>(T); impl<This> Allocator for S1932<(This)> where Self: Sync { fn allocate(self: &Self, _: &mut serde_json::value::Value, _: Option<&serde_json::value::Value>, _: ClusterContext<'_>) -> ApiResult<Vec<Reservation>> { loop {} } fn preview(self: &Self, _: &mut serde_json::value::Value, _: Option<&serde_json::value::Value>, _: ClusterContext<'_>) -> bool { loop {} } fn release(self: &Self, _: &serde_json::value::Value) -> Vec<Reservation> { loop {} } }
fn f1933(x: Reservation) { [x, Reservation::Acquire { key: any::<String>(), holder: any::<Bytes>() }]; }
fn f1934(x: Reservation) { [x, Reservation::AcquireObject { key: any::<String>(), object: any::<serde_json::value::Value>() }]; }
fn f1935(x: Reservation) { [x, Reservation::Release { key: any::<String>() }]; }
fn f1936(x: Reservation) { [x, Reservation::Serialize { key: any::<String>() }]; }
fn f1937(x: Reservation) { match x { Reservation::Acquire { .. } | Reservation::AcquireObject { .. } | Reservation::Release { .. } | Reservation::Serialize { .. } => {} } }
fn f1938(x: Of<Reservation>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq> { x }
fn f1939(x: Deletion) { [x, Deletion::AfterContents(any::<&'static dyn wheelhouse_kinds::framework::deletion::Container>())]; }
fn f1940(x: Deletion) { match x { Deletion::Immediate | Deletion::Graceful | Deletion::AfterContents { .. } => {} } }
fn f1941(x: Of<Deletion>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone + Copy> { x }
fn f1942<This: ?Sized + wheelhouse_kinds::framework::deletion::Container>(a0: &This, a1: &mut serde_json::value::Value, a2: Option<wheelhouse_kinds::framework::deletion::Propagation>, a3: wheelhouse_base::Timestamp) { <This as wheelhouse_kinds::framework::deletion::Container>::begin_deletion(a0, a1, a2, a3) }
fn f1943<This: ?Sized + wheelhouse_kinds::framework::deletion::Container>(a0: &This, a1: &serde_json::value::Value) -> bool { <This as wheelhouse_kinds::framework::deletion::Container>::has_own_finalizers(a0, a1) }
fn f1944<This: ?Sized + wheelhouse_kinds::framework::deletion::Container>(x: Of<This>) -> Of<impl ?Sized + Sync> { x }
fn f1945(x: &dyn wheelhouse_kinds::framework::deletion::Container) {}
struct S1946<T>(T); impl<This> wheelhouse_kinds::framework::deletion::Container for S1946<(This)> where Self: Sync { fn begin_deletion(self: &Self, _: &mut serde_json::value::Value, _: Option<wheelhouse_kinds::framework::deletion::Propagation>, _: wheelhouse_base::Timestamp) { loop {} } }
struct S1947<T>(T); impl<This> wheelhouse_kinds::framework::deletion::Container for S1947<(This)> where Self: Sync { fn begin_deletion(self: &Self, _: &mut serde_json::value::Value, _: Option<wheelhouse_kinds::framework::deletion::Propagation>, _: wheelhouse_base::Timestamp) { loop {} } fn has_own_finalizers(self: &Self, _: &serde_json::value::Value) -> bool { loop {} } }
fn f1948(x: Of<CustomResourceDefinitionKind>) -> Of<impl ?Sized + wheelhouse_kinds::framework::deletion::Container> { x }
fn f1949(x: Of<NamespaceKind>) -> Of<impl ?Sized + wheelhouse_kinds::framework::deletion::Container> { x }
fn f1950(x: GarbageCollection) { [x, GarbageCollection::OrphanDependents { warning: any::<Option<&'static str>>() }]; }
fn f1951(x: GarbageCollection) { match x { GarbageCollection::DeleteDependents | GarbageCollection::OrphanDependents { .. } | GarbageCollection::Unsupported => {} } }
fn f1952(x: Of<GarbageCollection>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f1953(x: wheelhouse_kinds::framework::deletion::Propagation) { match x { wheelhouse_kinds::framework::deletion::Propagation::Orphan | wheelhouse_kinds::framework::deletion::Propagation::Foreground | wheelhouse_kinds::framework::deletion::Propagation::Background => {} } }
fn f1954(a0: wheelhouse_kinds::framework::deletion::Propagation) -> Option<&'static str> { <wheelhouse_kinds::framework::deletion::Propagation>::finalizer(a0) }
fn f1955(a0: &str) -> Option<wheelhouse_kinds::framework::deletion::Propagation> { <wheelhouse_kinds::framework::deletion::Propagation>::from_finalizer(a0) }
fn f1956(a0: wheelhouse_kinds::framework::deletion::Propagation, a1: &mut serde_json::value::Value) { <wheelhouse_kinds::framework::deletion::Propagation>::set_finalizer(a0, a1) }
fn f1957(x: Of<wheelhouse_kinds::framework::deletion::Propagation>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f1958(x: Of<Dependency>) -> Of<fn(&wheelhouse_kinds::framework::plan::Operation, &wheelhouse_kinds::framework::plan::Operation) -> bool> { x }
fn f1959(a0: &wheelhouse_kinds::framework::plan::Operation, a1: &wheelhouse_kinds::framework::plan::Operation) -> bool { wheelhouse_kinds::framework::dependency::in_order(a0, a1) }
fn f1960(a0: &wheelhouse_kinds::framework::plan::Operation, a1: &wheelhouse_kinds::framework::plan::Operation) -> bool { wheelhouse_kinds::framework::dependency::same_object(a0, a1) }
fn f1961(a0: &wheelhouse_kinds::framework::plan::Operation, a1: &wheelhouse_kinds::framework::plan::Operation) -> bool { wheelhouse_kinds::framework::dependency::deletions_last(a0, a1) }
fn f1962<'a>(a0: &'a [wheelhouse_kinds::framework::plan::Operation], a1: Dependency) -> wheelhouse_kinds::framework::dependency::Progress<'a> { <wheelhouse_kinds::framework::dependency::Progress<'a>>::new(a0, a1) }
fn f1963<'a>(a0: &mut wheelhouse_kinds::framework::dependency::Progress<'a>) -> Option<Vec<&'a wheelhouse_kinds::framework::plan::Operation>> { <wheelhouse_kinds::framework::dependency::Progress<'a>>::next_batch(a0) }
fn f1964<'a>(a0: &mut wheelhouse_kinds::framework::dependency::Progress<'a>, a1: &'a wheelhouse_kinds::framework::plan::Operation, a2: wheelhouse_kinds::framework::reconciler::Failure) { <wheelhouse_kinds::framework::dependency::Progress<'a>>::failed(a0, a1, a2) }
fn f1965<'a, 'e>(a0: &wheelhouse_kinds::framework::dependency::Progress<'a>, a1: &'e [EventNote]) -> Vec<&'e EventNote> { <wheelhouse_kinds::framework::dependency::Progress<'a>>::true_events(a0, a1) }
fn f1966<'a>(a0: wheelhouse_kinds::framework::dependency::Progress<'a>) -> std::result::Result<(), wheelhouse_kinds::framework::reconciler::Failure> { <wheelhouse_kinds::framework::dependency::Progress<'a>>::finish(a0) }
fn f1967<'a>(x: Of<wheelhouse_kinds::framework::dependency::Progress<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f1968(x: wheelhouse_kinds::framework::entry::Entry) { [x, wheelhouse_kinds::framework::entry::Entry { group: any::<&'static str>(), version: any::<&'static str>(), behaviour: any::<Behaviour>() }]; }
fn f1969<'this>(a0: &'this wheelhouse_kinds::framework::entry::Entry) -> &'this KindInfo { <wheelhouse_kinds::framework::entry::Entry>::info(a0) }
fn f1970<'this>(a0: &'this wheelhouse_kinds::framework::entry::Entry) -> Option<&'this Arc<dyn wheelhouse_kinds::framework::kind::Kind>> { <wheelhouse_kinds::framework::entry::Entry>::kind(a0) }
fn f1971<'this>(a0: &'this wheelhouse_kinds::framework::entry::Entry) -> Option<&'this OtherVersion> { <wheelhouse_kinds::framework::entry::Entry>::other_version(a0) }
fn f1972(x: Of<wheelhouse_kinds::framework::entry::Entry>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone> { x }
fn f1973(x: Behaviour) { [x, Behaviour::Stored { kind: any::<Arc<dyn wheelhouse_kinds::framework::kind::Kind>>(), other: any::<Option<OtherVersion>>() }]; }
fn f1974(x: Behaviour) { [x, Behaviour::Virtual(any::<&'static KindInfo>())]; }
fn f1975(x: Behaviour) { match x { Behaviour::Stored { .. } | Behaviour::Virtual { .. } => {} } }
fn f1976(x: Of<Behaviour>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone> { x }
fn f1977<'a>(a0: &mut Follower, a1: impl Iterator<Item = &'a Arc<wheelhouse_kinds::framework::view::Record>>) -> Difference { <Follower>::advance(a0, a1) }
fn f1978(x: Of<Follower>) -> Of<impl ?Sized + Send + Sync + Unpin + Default> { x }
fn f1979(x: Difference) { [x, Difference { removed: any::<Vec<Arc<wheelhouse_kinds::framework::view::Record>>>(), added: any::<Vec<Arc<wheelhouse_kinds::framework::view::Record>>>() }]; }
fn f1980(x: Of<Difference>) -> Of<impl ?Sized + Send + Sync + Unpin + Default> { x }
const _: &str = wheelhouse_kinds::framework::import::RECREATED;
const _: &str = wheelhouse_kinds::framework::import::SERVER_LEASES;
fn f1983(x: wheelhouse_kinds::framework::import::Import) { if let wheelhouse_kinds::framework::import::Import { skip: y, .. } = &x { let _: *const fn(&serde_json::value::Value) -> Option<&'static str> = y; } }
fn f1984(x: wheelhouse_kinds::framework::import::Import) { if let wheelhouse_kinds::framework::import::Import { keeps_credential: y, .. } = &x { let _: *const fn(&serde_json::value::Value) -> bool = y; } }
fn f1985(x: wheelhouse_kinds::framework::import::Import) { if let wheelhouse_kinds::framework::import::Import { as_created: y, .. } = &x { let _: *const fn(&mut serde_json::value::Value) = y; } }
fn f1986(x: wheelhouse_kinds::framework::import::Import) { if let wheelhouse_kinds::framework::import::Import { has_strict_addresses: y, .. } = &x { let _: *const bool = y; } }
fn f1987(x: Of<wheelhouse_kinds::framework::import::Import>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy> { x }
fn f1988(x: Dropping) { match x { Dropping::First | Dropping::UnlessStatusWrite | Dropping::AfterGeneration => {} } }
fn f1989(x: Of<Dropping>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f1990(x: GatedError) { [x, GatedError::With(any::<Gate>(), any::<FieldError>())]; }
fn f1991(x: GatedError) { [x, GatedError::Without(any::<Gate>(), any::<FieldError>())]; }
fn f1992(x: GatedError) { match x { GatedError::With { .. } | GatedError::Without { .. } => {} } }
fn f1993(x: Of<GatedError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
fn f1994(x: Prepared) { [x, Prepared { verdict: any::<wheelhouse_kinds::framework::kind::Verdict>(), refused_next: any::<Vec<Gate>>() }]; }
fn f1995(x: Of<Prepared>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + From<wheelhouse_kinds::framework::kind::Verdict>> { x }
fn f1996(x: Action) { match x { Action::Part | Action::Scale | Action::Bind | Action::Evict | Action::Token | Action::Connect => {} } }
fn f1997(x: Of<Action>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f1998(x: KindInfo) { [x, KindInfo { group: any::<&'static str>(), version: any::<&'static str>(), kind: any::<&'static str>(), plural: any::<&'static str>(), singular: any::<&'static str>(), short_names: any::<&'static [&'static str]>(), categories: any::<&'static [&'static str]>(), scope: any::<wheelhouse_kinds::framework::kind::Scope>(), verbs: any::<&'static [Verb]>(), subresources: any::<&'static [wheelhouse_kinds::framework::kind::Subresource]>(), generation: any::<bool>(), create_on_update: any::<bool>(), unconditional_update: any::<bool>() }]; }
const fn f1999(a0: &'static str, a1: &'static str, a2: &'static str, a3: &'static str, a4: &'static str) -> KindInfo { <KindInfo>::namespaced(a0, a1, a2, a3, a4) }
const fn f2000(a0: &'static str, a1: &'static str, a2: &'static str, a3: &'static str, a4: &'static str) -> KindInfo { <KindInfo>::cluster(a0, a1, a2, a3, a4) }
fn f2001(x: Of<KindInfo>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f2002(x: wheelhouse_kinds::framework::kind::Scope) { match x { wheelhouse_kinds::framework::kind::Scope::Namespaced | wheelhouse_kinds::framework::kind::Scope::Cluster => {} } }
fn f2003(x: Of<wheelhouse_kinds::framework::kind::Scope>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f2004(x: wheelhouse_kinds::framework::kind::Subresource) { [x, wheelhouse_kinds::framework::kind::Subresource { name: any::<&'static str>(), body: any::<Option<(&'static str, &'static str, &'static str)>>(), verbs: any::<&'static [Verb]>(), action: any::<Action>() }]; }
fn f2005(x: Of<wheelhouse_kinds::framework::kind::Subresource>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f2006(x: Verb) { match x { Verb::Create | Verb::Delete | Verb::DeleteCollection | Verb::Get | Verb::List | Verb::Patch | Verb::Update | Verb::Watch => {} } }
fn f2007() -> &'static [Verb] { <Verb>::ALL }
fn f2008(a0: Verb) -> &'static str { <Verb>::as_str(a0) }
fn f2009(x: Of<Verb>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + PartialOrd + Ord + Hash> { x }
fn f2010(x: Of<LaterField>) -> Of<(Gate, &'static str, &'static str)> { x }
fn f2011(x: NameRule) { match x { NameRule::Subdomain | NameRule::SubdomainBytes | NameRule::Label | NameRule::Label1035 | NameRule::PathSegment | NameRule::Own => {} } }
fn f2012(x: Of<NameRule>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + PartialEq + Eq> { x }
fn f2013(x: OtherVersion) { [x, OtherVersion { group: any::<&'static str>(), version: any::<&'static str>(), default: any::<fn(&mut serde_json::value::Value)>(), to_stored: any::<fn(&mut serde_json::value::Value)>(), from_stored: any::<fn(&mut serde_json::value::Value)>(), selectable: any::<&'static [(&'static str, &'static str)]>() }]; }
fn f2014(x: Of<OtherVersion>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug> { x }
fn f2015(x: Column) { [x, Column { name: any::<&'static str>(), kind: any::<&'static str>(), format: any::<&'static str>(), description: any::<&'static str>(), priority: any::<i32>() }]; }
fn f2016(x: Of<Column>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f2017<'a>(x: Requester<'a>) { [x, Requester { name: any::<&'a str>(), uid: any::<&'a str>(), groups: any::<&'a [String]>(), extra: any::<Option<&'a BTreeMap<String, Vec<String>>>>() }]; }
fn f2018<'a>(x: Of<Requester<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default> { x }
fn f2019<'a>(x: RequestContext<'a>) { [x, RequestContext { now: any::<wheelhouse_base::Timestamp>(), user: any::<Option<Requester<'a>>>(), seed: any::<u64>(), subresource: any::<&'a str>(), group: any::<&'a str>(), version: any::<&'a str>(), raw: any::<Option<&'a serde_json::value::Value>>() }]; }
fn f2020<'a>(x: Of<RequestContext<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default> { x }
fn f2021(x: wheelhouse_kinds::framework::kind::Verdict) { [x, wheelhouse_kinds::framework::kind::Verdict { errors: any::<ErrorList>(), warnings: any::<Vec<String>>() }]; }
fn f2022(x: Of<wheelhouse_kinds::framework::kind::Verdict>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + From<ErrorList>> { x }
fn f2023(x: Of<Prepared>) -> Of<impl ?Sized + From<wheelhouse_kinds::framework::kind::Verdict>> { x }
fn f2024<'this, This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &'this This) -> &'this KindInfo { <This as wheelhouse_kinds::framework::kind::Kind>::info(a0) }
fn f2025<'this, This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &'this This) -> &'this Strategy { <This as wheelhouse_kinds::framework::kind::Kind>::strategy(a0) }
fn f2026<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &This) -> NameRule { <This as wheelhouse_kinds::framework::kind::Kind>::name_rule(a0) }
fn f2027<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &This) -> Option<Schema> { <This as wheelhouse_kinds::framework::kind::Kind>::schema(a0) }
fn f2028<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &This) -> Option<Gate> { <This as wheelhouse_kinds::framework::kind::Kind>::gate(a0) }
fn f2029<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &This, a1: &serde_json::value::Value, a2: Minor) -> Vec<(Gate, String)> { <This as wheelhouse_kinds::framework::kind::Kind>::gates_in_use(a0, a1, a2) }
fn f2030<'this, This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &'this This) -> &'this [OtherVersion] { <This as wheelhouse_kinds::framework::kind::Kind>::other_versions(a0) }
fn f2031<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &This, a1: &mut serde_json::value::Value) { <This as wheelhouse_kinds::framework::kind::Kind>::default(a0, a1) }
fn f2032<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &This, a1: &mut serde_json::value::Value, a2: &RequestContext<'_>) -> wheelhouse_kinds::framework::kind::Verdict { <This as wheelhouse_kinds::framework::kind::Kind>::prepare_create(a0, a1, a2) }
fn f2033<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &This, a1: &mut serde_json::value::Value, a2: &serde_json::value::Value, a3: &RequestContext<'_>) -> wheelhouse_kinds::framework::kind::Verdict { <This as wheelhouse_kinds::framework::kind::Kind>::prepare_update(a0, a1, a2, a3) }
fn f2034<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &This, a1: &mut serde_json::value::Value, a2: Option<&serde_json::value::Value>, a3: &RequestContext<'_>) -> Prepared { <This as wheelhouse_kinds::framework::kind::Kind>::prepare_write(a0, a1, a2, a3) }
fn f2035<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &This, a1: &serde_json::value::Value, a2: &RequestContext<'_>) -> ErrorList { <This as wheelhouse_kinds::framework::kind::Kind>::validate_stored(a0, a1, a2) }
fn f2036<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &This) -> bool { <This as wheelhouse_kinds::framework::kind::Kind>::keeps_managed_fields(a0) }
fn f2037<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &This, a1: &serde_json::value::Value) -> Option<serde_json::value::Value> { <This as wheelhouse_kinds::framework::kind::Kind>::with_hidden_fields(a0, a1) }
fn f2038<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &This, a1: &serde_json::value::Value, a2: &serde_json::value::Value) -> bool { <This as wheelhouse_kinds::framework::kind::Kind>::spec_changed(a0, a1, a2) }
fn f2039<'this, This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &'this This) -> &'this [Column] { <This as wheelhouse_kinds::framework::kind::Kind>::columns(a0) }
fn f2040<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &This, a1: &serde_json::value::Value, a2: wheelhouse_base::Timestamp) -> Vec<serde_json::value::Value> { <This as wheelhouse_kinds::framework::kind::Kind>::row(a0, a1, a2) }
fn f2041<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &This, a1: &str) -> bool { <This as wheelhouse_kinds::framework::kind::Kind>::is_equivalent_to(a0, a1) }
fn f2042<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &This, a1: &[u8], a2: wheelhouse_base::Timestamp) -> Option<Vec<serde_json::value::Value>> { <This as wheelhouse_kinds::framework::kind::Kind>::row_from_json(a0, a1, a2) }
fn f2043<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &This, a1: &serde_json::value::Value) -> Vec<(&'static str, String)> { <This as wheelhouse_kinds::framework::kind::Kind>::selectable_fields(a0, a1) }
fn f2044<'this, This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &'this This) -> &'this [&'static str] { <This as wheelhouse_kinds::framework::kind::Kind>::selectable_names(a0) }
fn f2045<'this, This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &'this This) -> &'this [&'static str] { <This as wheelhouse_kinds::framework::kind::Kind>::annotations_from_fields(a0) }
fn f2046<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &This, a1: &serde_json::value::Value) -> Option<i64> { <This as wheelhouse_kinds::framework::kind::Kind>::grace_period(a0, a1) }
fn f2047<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &This) -> bool { <This as wheelhouse_kinds::framework::kind::Kind>::is_custom(a0) }
fn f2048<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &This, a1: &mut serde_json::value::Value) { <This as wheelhouse_kinds::framework::kind::Kind>::complete(a0, a1) }
fn f2049<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &This, a1: &mut serde_json::value::Value) { <This as wheelhouse_kinds::framework::kind::Kind>::to_stored(a0, a1) }
fn f2050<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &This, a1: &mut serde_json::value::Value) { <This as wheelhouse_kinds::framework::kind::Kind>::to_served(a0, a1) }
fn f2051<'this, This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &'this This) -> Option<&'this wheelhouse_kinds::apiextensions::customresource::conversion::Webhook> { <This as wheelhouse_kinds::framework::kind::Kind>::conversion(a0) }
fn f2052<'this, This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &'this This) -> Option<&'this ScalePaths> { <This as wheelhouse_kinds::framework::kind::Kind>::scale(a0) }
fn f2053<'this, This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &'this This) -> Option<&'this serde_json::value::Value> { <This as wheelhouse_kinds::framework::kind::Kind>::props(a0) }
fn f2054<'this, This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(a0: &'this This) -> Option<&'this str> { <This as wheelhouse_kinds::framework::kind::Kind>::deprecation(a0) }
fn f2055<This: ?Sized + wheelhouse_kinds::framework::kind::Kind>(x: Of<This>) -> Of<impl ?Sized + Send + Sync + 'static> { x }
fn f2056(x: &dyn wheelhouse_kinds::framework::kind::Kind) {}
struct S2057<T>(T); impl<This> wheelhouse_kinds::framework::kind::Kind for S2057<(This)> where Self: Send + Sync + 'static { fn info(self: &Self) -> &KindInfo { loop {} } fn default(self: &Self, _: &mut serde_json::value::Value) { loop {} } fn prepare_create(self: &Self, _: &mut serde_json::value::Value, _: &RequestContext<'_>) -> wheelhouse_kinds::framework::kind::Verdict { loop {} } fn prepare_update(self: &Self, _: &mut serde_json::value::Value, _: &serde_json::value::Value, _: &RequestContext<'_>) -> wheelhouse_kinds::framework::kind::Verdict { loop {} } fn columns(self: &Self) -> &[Column] { loop {} } fn row(self: &Self, _: &serde_json::value::Value, _: wheelhouse_base::Timestamp) -> Vec<serde_json::value::Value> { loop {} } }
struct S2058<T>(T); impl<This> wheelhouse_kinds::framework::kind::Kind for S2058<(This)> where Self: Send + Sync + 'static { fn info(self: &Self) -> &KindInfo { loop {} } fn strategy(self: &Self) -> &Strategy { loop {} } fn name_rule(self: &Self) -> NameRule { loop {} } fn schema(self: &Self) -> Option<Schema> { loop {} } fn gate(self: &Self) -> Option<Gate> { loop {} } fn gates_in_use(self: &Self, _: &serde_json::value::Value, _: Minor) -> Vec<(Gate, String)> { loop {} } fn other_versions(self: &Self) -> &[OtherVersion] { loop {} } fn default(self: &Self, _: &mut serde_json::value::Value) { loop {} } fn prepare_create(self: &Self, _: &mut serde_json::value::Value, _: &RequestContext<'_>) -> wheelhouse_kinds::framework::kind::Verdict { loop {} } fn prepare_update(self: &Self, _: &mut serde_json::value::Value, _: &serde_json::value::Value, _: &RequestContext<'_>) -> wheelhouse_kinds::framework::kind::Verdict { loop {} } fn prepare_write(self: &Self, _: &mut serde_json::value::Value, _: Option<&serde_json::value::Value>, _: &RequestContext<'_>) -> Prepared { loop {} } fn validate_stored(self: &Self, _: &serde_json::value::Value, _: &RequestContext<'_>) -> ErrorList { loop {} } fn keeps_managed_fields(self: &Self) -> bool { loop {} } fn with_hidden_fields(self: &Self, _: &serde_json::value::Value) -> Option<serde_json::value::Value> { loop {} } fn spec_changed(self: &Self, _: &serde_json::value::Value, _: &serde_json::value::Value) -> bool { loop {} } fn columns(self: &Self) -> &[Column] { loop {} } fn row(self: &Self, _: &serde_json::value::Value, _: wheelhouse_base::Timestamp) -> Vec<serde_json::value::Value> { loop {} } fn is_equivalent_to(self: &Self, _: &str) -> bool { loop {} } fn row_from_json(self: &Self, _: &[u8], _: wheelhouse_base::Timestamp) -> Option<Vec<serde_json::value::Value>> { loop {} } fn selectable_fields(self: &Self, _: &serde_json::value::Value) -> Vec<(&'static str, String)> { loop {} } fn selectable_names(self: &Self) -> &[&'static str] { loop {} } fn annotations_from_fields(self: &Self) -> &[&'static str] { loop {} } fn grace_period(self: &Self, _: &serde_json::value::Value) -> Option<i64> { loop {} } fn is_custom(self: &Self) -> bool { loop {} } fn complete(self: &Self, _: &mut serde_json::value::Value) { loop {} } fn to_stored(self: &Self, _: &mut serde_json::value::Value) { loop {} } fn to_served(self: &Self, _: &mut serde_json::value::Value) { loop {} } fn conversion(self: &Self) -> Option<&wheelhouse_kinds::apiextensions::customresource::conversion::Webhook> { loop {} } fn scale(self: &Self) -> Option<&ScalePaths> { loop {} } fn props(self: &Self) -> Option<&serde_json::value::Value> { loop {} } fn deprecation(self: &Self) -> Option<&str> { loop {} } }
fn f2059(x: Of<CustomResource>) -> Of<impl ?Sized + wheelhouse_kinds::framework::kind::Kind> { x }
fn f2060<T: TypedKind>(x: Of<Typed<T>>) -> Of<impl ?Sized + wheelhouse_kinds::framework::kind::Kind> { x }
fn f2061<This: ?Sized + TypedKind>() -> KindInfo { <This as TypedKind>::INFO }
fn f2062<This: ?Sized + TypedKind>() -> Strategy { <This as TypedKind>::STRATEGY }
fn f2063<This: ?Sized + TypedKind>() -> NameRule { <This as TypedKind>::NAME_RULE }
fn f2064<This: ?Sized + TypedKind>() -> &'static [&'static str] { <This as TypedKind>::NULLABLE }
fn f2065<This: ?Sized + TypedKind>() -> &'static [OtherVersion] { <This as TypedKind>::OTHER_VERSIONS }
fn f2066<This: ?Sized + TypedKind>() -> Option<Gate> { <This as TypedKind>::GATE }
fn f2067<This: ?Sized + TypedKind>() -> Dropping { <This as TypedKind>::DROPPING }
fn f2068<This: ?Sized + TypedKind>() -> &'static [LaterField] { <This as TypedKind>::LATER_FIELDS }
fn f2069<This: ?Sized + TypedKind>() -> &'static [Gate] { <This as TypedKind>::DEFAULTING_GATES }
fn f2070<This: ?Sized + TypedKind>(a0: Minor) -> &'static Strategy { <This as TypedKind>::strategy_in(a0) }
fn f2071<This: ?Sized + TypedKind>() -> Option<Schema> { <This as TypedKind>::schema() }
fn f2072<This: ?Sized + TypedKind>(a0: &mut <This as TypedKind>::Object) { <This as TypedKind>::default(a0) }
fn f2073<This: ?Sized + TypedKind>(a0: &mut <This as TypedKind>::Object, a1: Minor) { <This as TypedKind>::default_in(a0, a1) }
fn f2074<This: ?Sized + TypedKind>(a0: &serde_json::value::Value, a1: Minor) -> Vec<GatedError> { <This as TypedKind>::gated_rules(a0, a1) }
fn f2075<This: ?Sized + TypedKind>(a0: &mut <This as TypedKind>::Object, a1: &RequestContext<'_>) -> wheelhouse_kinds::framework::kind::Verdict { <This as TypedKind>::prepare_create(a0, a1) }
fn f2076<This: ?Sized + TypedKind>(a0: &mut <This as TypedKind>::Object, a1: &<This as TypedKind>::Object, a2: &RequestContext<'_>) -> wheelhouse_kinds::framework::kind::Verdict { <This as TypedKind>::prepare_update(a0, a1, a2) }
fn f2077<This: ?Sized + TypedKind>(a0: &mut <This as TypedKind>::Object, a1: &RequestContext<'_>, a2: Minor) -> wheelhouse_kinds::framework::kind::Verdict { <This as TypedKind>::prepare_create_in(a0, a1, a2) }
fn f2078<This: ?Sized + TypedKind>(a0: &mut <This as TypedKind>::Object, a1: &<This as TypedKind>::Object, a2: &RequestContext<'_>, a3: Minor) -> wheelhouse_kinds::framework::kind::Verdict { <This as TypedKind>::prepare_update_in(a0, a1, a2, a3) }
fn f2079<This: ?Sized + TypedKind>(a0: &serde_json::value::Value) -> Option<serde_json::value::Value> { <This as TypedKind>::with_hidden_fields(a0) }
fn f2080<This: ?Sized + TypedKind>(a0: &<This as TypedKind>::Object, a1: &<This as TypedKind>::Object) -> Option<bool> { <This as TypedKind>::spec_changed(a0, a1) }
fn f2081<This: ?Sized + TypedKind>() -> bool { <This as TypedKind>::SPEC_CHANGED_BY_VALUE }
fn f2082<This: ?Sized + TypedKind>(a0: &serde_json::value::Value, a1: &serde_json::value::Value) -> Option<bool> { <This as TypedKind>::spec_changed_from_values(a0, a1) }
fn f2083<This: ?Sized + TypedKind>() -> bool { <This as TypedKind>::STATUS_IGNORES_TEMPLATE }
fn f2084<This: ?Sized + TypedKind>() -> &'static [Column] { <This as TypedKind>::COLUMNS }
fn f2085<This: ?Sized + TypedKind>(a0: &<This as TypedKind>::Object, a1: wheelhouse_base::Timestamp) -> Vec<serde_json::value::Value> { <This as TypedKind>::row(a0, a1) }
fn f2086<This: ?Sized + TypedKind>() -> &'static [&'static str] { <This as TypedKind>::SELECTABLE }
fn f2087<This: ?Sized + TypedKind>(a0: Minor) -> &'static [&'static str] { <This as TypedKind>::selectable_in(a0) }
fn f2088<This: ?Sized + TypedKind>(a0: &<This as TypedKind>::Object) -> Vec<(&'static str, String)> { <This as TypedKind>::selectable_fields(a0) }
fn f2089<This: ?Sized + TypedKind>(a0: &serde_json::value::Value) -> Option<Vec<(&'static str, String)>> { <This as TypedKind>::selectable_from_value(a0) }
fn f2090<This: ?Sized + TypedKind>() -> &'static [&'static str] { <This as TypedKind>::ANNOTATIONS_FROM_FIELDS }
fn f2091<This: ?Sized + TypedKind>(a0: &<This as TypedKind>::Object) -> Option<i64> { <This as TypedKind>::grace_period(a0) }
fn f2092<This: ?Sized + TypedKind>(x: Of<This>) -> Of<impl ?Sized + Send + Sync + 'static> { x }
fn f2093<This: ?Sized + TypedKind>(x: Of<This::Object>) -> Of<impl ?Sized + Serialize + DeserializeOwned> { x }
struct S2094<T>(T); impl<TheObject: Serialize + DeserializeOwned, This> TypedKind for S2094<(TheObject, This)> where Self: Send + Sync + 'static { type Object = TheObject; const INFO: KindInfo = loop {}; fn prepare_create(_: &mut <Self as TypedKind>::Object, _: &RequestContext<'_>) -> wheelhouse_kinds::framework::kind::Verdict { loop {} } fn prepare_update(_: &mut <Self as TypedKind>::Object, _: &<Self as TypedKind>::Object, _: &RequestContext<'_>) -> wheelhouse_kinds::framework::kind::Verdict { loop {} } const COLUMNS: &'static [Column] = loop {}; fn row(_: &<Self as TypedKind>::Object, _: wheelhouse_base::Timestamp) -> Vec<serde_json::value::Value> { loop {} } }
struct S2095<T>(T); impl<TheObject: Serialize + DeserializeOwned, This> TypedKind for S2095<(TheObject, This)> where Self: Send + Sync + 'static { type Object = TheObject; const INFO: KindInfo = loop {}; const STRATEGY: Strategy = loop {}; const NAME_RULE: NameRule = loop {}; const NULLABLE: &'static [&'static str] = loop {}; const OTHER_VERSIONS: &'static [OtherVersion] = loop {}; const GATE: Option<Gate> = loop {}; const DROPPING: Dropping = loop {}; const LATER_FIELDS: &'static [LaterField] = loop {}; const DEFAULTING_GATES: &'static [Gate] = loop {}; fn strategy_in(_: Minor) -> &'static Strategy { loop {} } fn schema() -> Option<Schema> { loop {} } fn default(_: &mut <Self as TypedKind>::Object) { loop {} } fn default_in(_: &mut <Self as TypedKind>::Object, _: Minor) { loop {} } fn gated_rules(_: &serde_json::value::Value, _: Minor) -> Vec<GatedError> { loop {} } fn prepare_create(_: &mut <Self as TypedKind>::Object, _: &RequestContext<'_>) -> wheelhouse_kinds::framework::kind::Verdict { loop {} } fn prepare_update(_: &mut <Self as TypedKind>::Object, _: &<Self as TypedKind>::Object, _: &RequestContext<'_>) -> wheelhouse_kinds::framework::kind::Verdict { loop {} } fn prepare_create_in(_: &mut <Self as TypedKind>::Object, _: &RequestContext<'_>, _: Minor) -> wheelhouse_kinds::framework::kind::Verdict { loop {} } fn prepare_update_in(_: &mut <Self as TypedKind>::Object, _: &<Self as TypedKind>::Object, _: &RequestContext<'_>, _: Minor) -> wheelhouse_kinds::framework::kind::Verdict { loop {} } fn with_hidden_fields(_: &serde_json::value::Value) -> Option<serde_json::value::Value> { loop {} } fn spec_changed(_: &<Self as TypedKind>::Object, _: &<Self as TypedKind>::Object) -> Option<bool> { loop {} } const SPEC_CHANGED_BY_VALUE: bool = loop {}; fn spec_changed_from_values(_: &serde_json::value::Value, _: &serde_json::value::Value) -> Option<bool> { loop {} } const STATUS_IGNORES_TEMPLATE: bool = loop {}; const COLUMNS: &'static [Column] = loop {}; fn row(_: &<Self as TypedKind>::Object, _: wheelhouse_base::Timestamp) -> Vec<serde_json::value::Value> { loop {} } const SELECTABLE: &'static [&'static str] = loop {}; fn selectable_in(_: Minor) -> &'static [&'static str] { loop {} } fn selectable_fields(_: &<Self as TypedKind>::Object) -> Vec<(&'static str, String)> { loop {} } fn selectable_from_value(_: &serde_json::value::Value) -> Option<Vec<(&'static str, String)>> { loop {} } const ANNOTATIONS_FROM_FIELDS: &'static [&'static str] = loop {}; fn grace_period(_: &<Self as TypedKind>::Object) -> Option<i64> { loop {} } }
fn f2096(x: Of<MutatingAdmissionPolicyKind>) -> Of<impl ?Sized + TypedKind<Object = MutatingAdmissionPolicy>> { x }
fn f2097(x: Of<MutatingAdmissionPolicyBindingKind>) -> Of<impl ?Sized + TypedKind<Object = MutatingAdmissionPolicyBinding>> { x }
fn f2098(x: Of<MutatingWebhookConfigurationKind>) -> Of<impl ?Sized + TypedKind<Object = MutatingWebhookConfiguration>> { x }
fn f2099(x: Of<ValidatingAdmissionPolicyKind>) -> Of<impl ?Sized + TypedKind<Object = ValidatingAdmissionPolicy>> { x }
fn f2100(x: Of<ValidatingAdmissionPolicyBindingKind>) -> Of<impl ?Sized + TypedKind<Object = ValidatingAdmissionPolicyBinding>> { x }
fn f2101(x: Of<ValidatingWebhookConfigurationKind>) -> Of<impl ?Sized + TypedKind<Object = ValidatingWebhookConfiguration>> { x }
fn f2102(x: Of<CustomResourceDefinitionKind>) -> Of<impl ?Sized + TypedKind<Object = CustomResourceDefinition>> { x }
fn f2103(x: Of<APIServiceKind>) -> Of<impl ?Sized + TypedKind<Object = APIService>> { x }
fn f2104(x: Of<ControllerRevisionKind>) -> Of<impl ?Sized + TypedKind<Object = ControllerRevision>> { x }
fn f2105(x: Of<DaemonSetKind>) -> Of<impl ?Sized + TypedKind<Object = DaemonSet>> { x }
fn f2106(x: Of<DeploymentKind>) -> Of<impl ?Sized + TypedKind<Object = Deployment>> { x }
fn f2107(x: Of<ReplicaSetKind>) -> Of<impl ?Sized + TypedKind<Object = ReplicaSet>> { x }
fn f2108(x: Of<StatefulSetKind>) -> Of<impl ?Sized + TypedKind<Object = StatefulSet>> { x }
fn f2109(x: Of<HorizontalPodAutoscalerKind>) -> Of<impl ?Sized + TypedKind<Object = HorizontalPodAutoscaler>> { x }
fn f2110(x: Of<CronJobKind>) -> Of<impl ?Sized + TypedKind<Object = CronJob>> { x }
fn f2111(x: Of<JobKind>) -> Of<impl ?Sized + TypedKind<Object = Job>> { x }
fn f2112(x: Of<CertificateSigningRequestKind>) -> Of<impl ?Sized + TypedKind<Object = CertificateSigningRequest>> { x }
fn f2113(x: Of<ClusterTrustBundleKind>) -> Of<impl ?Sized + TypedKind<Object = ClusterTrustBundle>> { x }
fn f2114(x: Of<PodCertificateRequestKind>) -> Of<impl ?Sized + TypedKind<Object = PodCertificateRequest>> { x }
fn f2115(x: Of<LeaseKind>) -> Of<impl ?Sized + TypedKind<Object = Lease>> { x }
fn f2116(x: Of<ConfigMapKind>) -> Of<impl ?Sized + TypedKind<Object = ConfigMap>> { x }
fn f2117(x: Of<EndpointsKind>) -> Of<impl ?Sized + TypedKind<Object = Endpoints>> { x }
fn f2118(x: Of<EventKind>) -> Of<impl ?Sized + TypedKind<Object = k8s_openapi::api::core::v1::Event>> { x }
fn f2119(x: Of<LimitRangeKind>) -> Of<impl ?Sized + TypedKind<Object = LimitRange>> { x }
fn f2120(x: Of<NamespaceKind>) -> Of<impl ?Sized + TypedKind<Object = Namespace>> { x }
fn f2121(x: Of<NodeKind>) -> Of<impl ?Sized + TypedKind<Object = k8s_openapi::api::core::v1::Node>> { x }
fn f2122(x: Of<PersistentVolumeKind>) -> Of<impl ?Sized + TypedKind<Object = PersistentVolume>> { x }
fn f2123(x: Of<PersistentVolumeClaimKind>) -> Of<impl ?Sized + TypedKind<Object = PersistentVolumeClaim>> { x }
fn f2124(x: Of<PodKind>) -> Of<impl ?Sized + TypedKind<Object = Pod>> { x }
fn f2125(x: Of<PodTemplateKind>) -> Of<impl ?Sized + TypedKind<Object = PodTemplate>> { x }
fn f2126(x: Of<ReplicationControllerKind>) -> Of<impl ?Sized + TypedKind<Object = ReplicationController>> { x }
fn f2127(x: Of<ResourceQuotaKind>) -> Of<impl ?Sized + TypedKind<Object = ResourceQuota>> { x }
fn f2128(x: Of<SecretKind>) -> Of<impl ?Sized + TypedKind<Object = Secret>> { x }
fn f2129(x: Of<ServiceKind>) -> Of<impl ?Sized + TypedKind<Object = Service>> { x }
fn f2130(x: Of<ServiceAccountKind>) -> Of<impl ?Sized + TypedKind<Object = ServiceAccount>> { x }
fn f2131(x: Of<EndpointSliceKind>) -> Of<impl ?Sized + TypedKind<Object = EndpointSlice>> { x }
fn f2132(x: Of<AccountSettingsKind>) -> Of<impl ?Sized + TypedKind<Object = wheelhouse_kinds::fleet::Object<AccountSettingsSpec, NoStatus>>> { x }
fn f2133(x: Of<ApiKeyKind>) -> Of<impl ?Sized + TypedKind<Object = wheelhouse_kinds::fleet::Object<ApiKeySpec, NoStatus>>> { x }
fn f2134(x: Of<AuditPolicyKind>) -> Of<impl ?Sized + TypedKind<Object = wheelhouse_kinds::fleet::Object<AuditPolicySpec, NoStatus>>> { x }
fn f2135(x: Of<ClusterKind>) -> Of<impl ?Sized + TypedKind<Object = wheelhouse_kinds::fleet::Object<ClusterSpec, ClusterStatus>>> { x }
fn f2136(x: Of<ControlPlaneReplicaKind>) -> Of<impl ?Sized + TypedKind<Object = wheelhouse_kinds::fleet::Object<ReplicaSpec, ReplicaStatus>>> { x }
fn f2137(x: Of<DestinationsKind>) -> Of<impl ?Sized + TypedKind<Object = wheelhouse_kinds::fleet::Object<DestinationsSpec, NoStatus>>> { x }
fn f2138(x: Of<HostKind>) -> Of<impl ?Sized + TypedKind<Object = wheelhouse_kinds::fleet::Object<HostSpec, HostStatus>>> { x }
fn f2139(x: Of<MeterKind>) -> Of<impl ?Sized + TypedKind<Object = wheelhouse_kinds::fleet::Object<MeterSpec, NoStatus>>> { x }
fn f2140(x: Of<NodeGroupKind>) -> Of<impl ?Sized + TypedKind<Object = wheelhouse_kinds::fleet::Object<NodeGroupSpec, NodeGroupStatus>>> { x }
fn f2141(x: Of<NotificationKind>) -> Of<impl ?Sized + TypedKind<Object = wheelhouse_kinds::fleet::Object<NotificationSpec, NoStatus>>> { x }
fn f2142(x: Of<TenantKind>) -> Of<impl ?Sized + TypedKind<Object = wheelhouse_kinds::fleet::Object<TenantSpec, TenantStatus>>> { x }
fn f2143(x: Of<FlowSchemaKind>) -> Of<impl ?Sized + TypedKind<Object = FlowSchema>> { x }
fn f2144(x: Of<PriorityLevelConfigurationKind>) -> Of<impl ?Sized + TypedKind<Object = PriorityLevelConfiguration>> { x }
fn f2145(x: Of<IngressKind>) -> Of<impl ?Sized + TypedKind<Object = Ingress>> { x }
fn f2146(x: Of<IngressClassKind>) -> Of<impl ?Sized + TypedKind<Object = IngressClass>> { x }
fn f2147(x: Of<IPAddressKind>) -> Of<impl ?Sized + TypedKind<Object = IPAddress>> { x }
fn f2148(x: Of<NetworkPolicyKind>) -> Of<impl ?Sized + TypedKind<Object = NetworkPolicy>> { x }
fn f2149(x: Of<ServiceCIDRKind>) -> Of<impl ?Sized + TypedKind<Object = ServiceCIDR>> { x }
fn f2150(x: Of<RuntimeClassKind>) -> Of<impl ?Sized + TypedKind<Object = RuntimeClass>> { x }
fn f2151(x: Of<PodDisruptionBudgetKind>) -> Of<impl ?Sized + TypedKind<Object = PodDisruptionBudget>> { x }
fn f2152(x: Of<ClusterRoleKind>) -> Of<impl ?Sized + TypedKind<Object = ClusterRole>> { x }
fn f2153(x: Of<ClusterRoleBindingKind>) -> Of<impl ?Sized + TypedKind<Object = ClusterRoleBinding>> { x }
fn f2154(x: Of<RoleKind>) -> Of<impl ?Sized + TypedKind<Object = k8s_openapi::api::rbac::v1::Role>> { x }
fn f2155(x: Of<RoleBindingKind>) -> Of<impl ?Sized + TypedKind<Object = RoleBinding>> { x }
fn f2156(x: Of<DeviceClassKind>) -> Of<impl ?Sized + TypedKind<Object = DeviceClass>> { x }
fn f2157(x: Of<DeviceTaintRuleKind>) -> Of<impl ?Sized + TypedKind<Object = DeviceTaintRule>> { x }
fn f2158(x: Of<ResourceClaimKind>) -> Of<impl ?Sized + TypedKind<Object = ResourceClaim>> { x }
fn f2159(x: Of<ResourceClaimTemplateKind>) -> Of<impl ?Sized + TypedKind<Object = ResourceClaimTemplate>> { x }
fn f2160(x: Of<ResourceSliceKind>) -> Of<impl ?Sized + TypedKind<Object = ResourceSlice>> { x }
fn f2161(x: Of<PriorityClassKind>) -> Of<impl ?Sized + TypedKind<Object = PriorityClass>> { x }
fn f2162(x: Of<CSIDriverKind>) -> Of<impl ?Sized + TypedKind<Object = CSIDriver>> { x }
fn f2163(x: Of<CSINodeKind>) -> Of<impl ?Sized + TypedKind<Object = CSINode>> { x }
fn f2164(x: Of<CSIStorageCapacityKind>) -> Of<impl ?Sized + TypedKind<Object = CSIStorageCapacity>> { x }
fn f2165(x: Of<StorageClassKind>) -> Of<impl ?Sized + TypedKind<Object = StorageClass>> { x }
fn f2166(x: Of<VolumeAttachmentKind>) -> Of<impl ?Sized + TypedKind<Object = VolumeAttachment>> { x }
fn f2167(x: Of<VolumeAttributesClassKind>) -> Of<impl ?Sized + TypedKind<Object = VolumeAttributesClass>> { x }
fn f2168(x: Of<StorageVersionMigrationKind>) -> Of<impl ?Sized + TypedKind<Object = StorageVersionMigration>> { x }
const fn f2169<T: TypedKind>() -> Typed<T> { <Typed<T>>::new() }
const fn f2170<T: TypedKind>(a0: Minor) -> Typed<T> { <Typed<T>>::of(a0) }
fn f2171<T>(x: Of<Typed<T>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f2172(a0: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta) -> Option<&k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference> { wheelhouse_kinds::framework::owned::controller_of(a0) }
fn f2173(a0: &str, a1: &str, a2: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta) -> serde_json::value::Value { wheelhouse_kinds::framework::owned::controller_reference(a0, a1, a2) }
fn f2174(a0: Option<&k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector>) -> wheelhouse_meta::selector::LabelSelector { wheelhouse_kinds::framework::owned::selector(a0) }
fn f2175(a0: &wheelhouse_meta::selector::LabelSelector, a1: Option<&BTreeMap<String, String>>) -> bool { wheelhouse_kinds::framework::owned::matches(a0, a1) }
fn f2176<T>(x: Claim<T>) { [x, Claim { owned: any::<Vec<Arc<T>>>(), operations: any::<Vec<wheelhouse_kinds::framework::plan::Operation>>() }]; }
fn f2177<T>(x: Of<Claim<T>>) -> Of<impl ?Sized + Send + Sync> where T: Sync + Send { x }
fn f2178<T>(x: Of<Claim<T>>) -> Of<impl ?Sized + Unpin> { x }
fn f2179<T>(x: Of<Claim<T>>) -> Of<impl ?Sized + UnwindSafe + RefUnwindSafe> where T: RefUnwindSafe { x }
fn f2180<T>(a0: &View, a1: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta, a2: &str, a3: &str, a4: &wheelhouse_meta::selector::LabelSelector) -> Claim<T> where T: k8s_openapi::Resource + k8s_openapi::Metadata<Ty = k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta> + DeserializeOwned + Send + Sync + 'static { wheelhouse_kinds::framework::owned::claim::<T>(a0, a1, a2, a3, a4) }
fn f2181<T>(a0: &View, a1: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta, a2: &str, a3: &str, a4: &wheelhouse_meta::selector::LabelSelector, a5: Option<&str>) -> Claim<T> where T: k8s_openapi::Resource + k8s_openapi::Metadata<Ty = k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta> + DeserializeOwned + Send + Sync + 'static { wheelhouse_kinds::framework::owned::claim_with_finalizer::<T>(a0, a1, a2, a3, a4, a5) }
fn f2182<T: k8s_openapi::Resource>(a0: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta, a1: &str) -> Option<wheelhouse_kinds::framework::plan::Operation> { wheelhouse_kinds::framework::owned::without_finalizer::<T>(a0, a1) }
fn f2183<K: k8s_openapi::Resource>(a0: &PodTemplateSpec, a1: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta, a2: &str) -> serde_json::value::Value { wheelhouse_kinds::framework::owned::pod_from_template::<K>(a0, a1, a2) }
fn f2184(a0: &str, a1: &[&str]) -> String { wheelhouse_kinds::framework::owned::generated_name(a0, a1) }
const _: usize = wheelhouse_kinds::framework::plan::MAX_OPERATIONS;
fn f2186(x: Plan) { [x, Plan { operations: any::<Vec<wheelhouse_kinds::framework::plan::Operation>>(), events: any::<Vec<EventNote>>(), effects: any::<Vec<Effect>>(), requeue_at: any::<Option<wheelhouse_base::Timestamp>>() }]; }
fn f2187(a0: &Plan) -> bool { <Plan>::is_empty(a0) }
fn f2188(a0: &mut Plan, a1: wheelhouse_base::Timestamp) { <Plan>::requeue_no_later_than(a0, a1) }
fn f2189(x: Of<Plan>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq> { x }
fn f2190(x: wheelhouse_kinds::framework::plan::Operation) { [x, wheelhouse_kinds::framework::plan::Operation::Create { resource: any::<ResourceName>(), namespace: any::<String>(), object: any::<serde_json::value::Value>() }]; }
fn f2191(x: wheelhouse_kinds::framework::plan::Operation) { [x, wheelhouse_kinds::framework::plan::Operation::Update { resource: any::<ResourceName>(), subresource: any::<&'static str>(), object: any::<serde_json::value::Value>() }]; }
fn f2192(x: wheelhouse_kinds::framework::plan::Operation) { [x, wheelhouse_kinds::framework::plan::Operation::Patch { resource: any::<ResourceName>(), key: any::<wheelhouse_kinds::framework::view::Key>(), subresource: any::<&'static str>(), strategy: any::<wheelhouse_kinds::framework::plan::PatchStrategy>(), patch: any::<serde_json::value::Value>() }]; }
fn f2193(x: wheelhouse_kinds::framework::plan::Operation) { [x, wheelhouse_kinds::framework::plan::Operation::Delete { resource: any::<ResourceName>(), key: any::<wheelhouse_kinds::framework::view::Key>(), options: any::<DeleteOptions>() }]; }
fn f2194(x: wheelhouse_kinds::framework::plan::Operation) { [x, wheelhouse_kinds::framework::plan::Operation::Post { resource: any::<ResourceName>(), key: any::<wheelhouse_kinds::framework::view::Key>(), subresource: any::<&'static str>(), object: any::<serde_json::value::Value>() }]; }
fn f2195(x: wheelhouse_kinds::framework::plan::Operation) { match x { wheelhouse_kinds::framework::plan::Operation::Create { .. } | wheelhouse_kinds::framework::plan::Operation::Update { .. } | wheelhouse_kinds::framework::plan::Operation::Patch { .. } | wheelhouse_kinds::framework::plan::Operation::Delete { .. } | wheelhouse_kinds::framework::plan::Operation::Post { .. } => {} } }
fn f2196(a0: &wheelhouse_kinds::framework::plan::Operation) -> bool { <wheelhouse_kinds::framework::plan::Operation>::is_create(a0) }
fn f2197<'this>(a0: &'this wheelhouse_kinds::framework::plan::Operation) -> &'this ResourceName { <wheelhouse_kinds::framework::plan::Operation>::resource(a0) }
fn f2198<'this>(a0: &'this wheelhouse_kinds::framework::plan::Operation) -> &'this str { <wheelhouse_kinds::framework::plan::Operation>::name(a0) }
fn f2199<T: k8s_openapi::Resource + Serialize>(a0: &T, a1: &impl Serialize) -> wheelhouse_kinds::framework::plan::Operation { <wheelhouse_kinds::framework::plan::Operation>::status::<T>(a0, a1) }
fn f2200<T: k8s_openapi::Resource>(a0: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta) -> wheelhouse_kinds::framework::plan::Operation { <wheelhouse_kinds::framework::plan::Operation>::delete::<T>(a0) }
fn f2201<T: k8s_openapi::Resource>(a0: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta, a1: serde_json::value::Value) -> wheelhouse_kinds::framework::plan::Operation { <wheelhouse_kinds::framework::plan::Operation>::patch::<T>(a0, a1) }
fn f2202<T: k8s_openapi::Resource>(a0: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta, a1: &'static str, a2: serde_json::value::Value) -> wheelhouse_kinds::framework::plan::Operation { <wheelhouse_kinds::framework::plan::Operation>::apply::<T>(a0, a1, a2) }
fn f2203(x: Of<wheelhouse_kinds::framework::plan::Operation>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq> { x }
fn f2204(x: wheelhouse_kinds::framework::plan::PatchStrategy) { match x { wheelhouse_kinds::framework::plan::PatchStrategy::Json | wheelhouse_kinds::framework::plan::PatchStrategy::Merge | wheelhouse_kinds::framework::plan::PatchStrategy::Strategic | wheelhouse_kinds::framework::plan::PatchStrategy::Apply => {} } }
fn f2205(x: Of<wheelhouse_kinds::framework::plan::PatchStrategy>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f2206(x: DeleteOptions) { [x, DeleteOptions { uid: any::<Option<String>>(), resource_version: any::<Option<String>>(), grace_period_seconds: any::<Option<i64>>(), propagation: any::<Option<wheelhouse_kinds::framework::plan::Propagation>>() }]; }
fn f2207(x: Of<DeleteOptions>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq> { x }
fn f2208(x: wheelhouse_kinds::framework::plan::Propagation) { match x { wheelhouse_kinds::framework::plan::Propagation::Foreground | wheelhouse_kinds::framework::plan::Propagation::Background | wheelhouse_kinds::framework::plan::Propagation::Orphan => {} } }
fn f2209(a0: wheelhouse_kinds::framework::plan::Propagation) -> &'static str { <wheelhouse_kinds::framework::plan::Propagation>::as_str(a0) }
fn f2210(x: Of<wheelhouse_kinds::framework::plan::Propagation>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f2211(x: EventNote) { [x, EventNote { api_version: any::<String>(), kind: any::<String>(), key: any::<wheelhouse_kinds::framework::view::Key>(), uid: any::<String>(), kind_of_event: any::<EventType>(), reason: any::<String>(), message: any::<String>() }]; }
fn f2212<K: k8s_openapi::Resource>(a0: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta, a1: EventType, a2: &str, a3: impl Into<String>) -> EventNote { <EventNote>::about::<K>(a0, a1, a2, a3) }
fn f2213(x: Of<EventNote>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq> { x }
fn f2214(x: EventType) { match x { EventType::Normal | EventType::Warning => {} } }
fn f2215(a0: EventType) -> &'static str { <EventType>::as_str(a0) }
fn f2216(x: Of<EventType>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f2217(x: Effect) { [x, Effect { kind: any::<EffectKind>(), id: any::<String>(), input: any::<serde_json::value::Value>() }]; }
fn f2218(x: Of<Effect>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq> { x }
fn f2219(x: EffectKind) { match x { EffectKind::IssueClusterKeys | EffectKind::IssueNodeGroupAccess | EffectKind::ProveReady | EffectKind::ReviewAccess | EffectKind::SignCertificate | EffectKind::ReadMetrics | EffectKind::CheckApi | EffectKind::LookUpOwner | EffectKind::ReadScale | EffectKind::UpdateScale | EffectKind::RewriteObjects => {} } }
fn f2220(x: Of<EffectKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + PartialOrd + Ord + Hash> { x }
fn f2221(x: PodFacts) { [x, PodFacts { node: any::<String>(), has_ended: any::<bool>(), is_evicted: any::<bool>(), is_ready: any::<bool>(), readiness_changed: any::<Option<Time>>(), is_disruption_target: any::<bool>(), addresses: any::<Box<[IpAddr]>>(), has_address: any::<bool>(), hostname: any::<String>(), subdomain: any::<String>(), ports: any::<Box<[NamedPort]>>(), claims: any::<Box<[String]>>(), has_resource_claims: any::<bool>() }]; }
fn f2222(a0: &PodFacts, a1: i32, a2: wheelhouse_base::Timestamp) -> std::result::Result<(), Option<wheelhouse_base::Timestamp>> { <PodFacts>::availability(a0, a1, a2) }
fn f2223(x: Of<PodFacts>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq> { x }
fn f2224(x: NamedPort) { [x, NamedPort { name: any::<String>(), protocol: any::<Option<String>>(), number: any::<i32>() }]; }
fn f2225(x: Of<NamedPort>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq> { x }
fn f2226<'a>(x: Context<'a>) { [x, Context { now: any::<wheelhouse_base::Timestamp>(), failure: any::<Option<&'a wheelhouse_kinds::framework::reconciler::Failure>>(), effects: any::<&'a BTreeMap<(EffectKind, String), std::result::Result<serde_json::value::Value, String>>>() }]; }
fn f2227<'a>(x: Of<Context<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f2228(x: wheelhouse_kinds::framework::reconciler::Failure) { [x, wheelhouse_kinds::framework::reconciler::Failure { code: any::<u16>(), reason: any::<String>(), message: any::<String>(), resource: any::<ResourceName>() }]; }
fn f2229(x: Of<wheelhouse_kinds::framework::reconciler::Failure>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq> { x }
const _: ResourceName = wheelhouse_kinds::framework::reconciler::ANY;
fn f2231(x: Trigger) { [x, Trigger { resource: any::<ResourceName>(), keys: any::<fn(&View, &ObjectChange) -> Vec<wheelhouse_kinds::framework::view::Key>>() }]; }
fn f2232(a0: ResourceName) -> Trigger { <Trigger>::itself(a0) }
fn f2233<K: k8s_openapi::Resource>(a0: ResourceName) -> Trigger { <Trigger>::controller_of::<K>(a0) }
fn f2234(x: Of<Trigger>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f2235(a0: &str) -> &str { wheelhouse_kinds::framework::reconciler::group_of(a0) }
fn f2236<This: ?Sized + Reconciler>(a0: &This) -> &'static str { <This as Reconciler>::name(a0) }
fn f2237<This: ?Sized + Reconciler>(a0: &This) -> &'static str { <This as Reconciler>::service_account(a0) }
fn f2238<This: ?Sized + Reconciler>(a0: &This) -> Option<&'static str> { <This as Reconciler>::acts_as(a0) }
fn f2239<This: ?Sized + Reconciler>(a0: &This) -> bool { <This as Reconciler>::is_part_of_the_server(a0) }
fn f2240<This: ?Sized + Reconciler>(a0: &This) -> Option<&'static str> { <This as Reconciler>::field_manager(a0) }
fn f2241<This: ?Sized + Reconciler>(a0: &This) -> &'static str { <This as Reconciler>::component(a0) }
fn f2242<This: ?Sized + Reconciler>(a0: &This) -> bool { <This as Reconciler>::coalesces(a0) }
fn f2243<This: ?Sized + Reconciler>(a0: &This) -> Dependency { <This as Reconciler>::dependency(a0) }
fn f2244<This: ?Sized + Reconciler>(a0: &This) -> Vec<Trigger> { <This as Reconciler>::triggers(a0) }
fn f2245<This: ?Sized + Reconciler>(a0: &This, a1: &wheelhouse_kinds::framework::view::Key, a2: &View, a3: &Context<'_>, a4: &mut <This as Reconciler>::Memory) -> Plan { <This as Reconciler>::reconcile(a0, a1, a2, a3, a4) }
fn f2246<This: ?Sized + Reconciler>(x: Of<This>) -> Of<impl ?Sized + Send + Sync + 'static> { x }
fn f2247<This: ?Sized + Reconciler>(x: Of<This::Memory>) -> Of<impl ?Sized + Default + Send + 'static> { x }
fn f2248<TheMemory: Default + Send + 'static>(x: &dyn Reconciler<Memory = TheMemory>) {}
struct S2249<T>(T); impl<TheMemory: Default + Send + 'static, This> Reconciler for S2249<(TheMemory, This)> where Self: Send + Sync + 'static { type Memory = TheMemory; fn name(self: &Self) -> &'static str { loop {} } fn triggers(self: &Self) -> Vec<Trigger> { loop {} } fn reconcile(self: &Self, _: &wheelhouse_kinds::framework::view::Key, _: &View, _: &Context<'_>, _: &mut <Self as Reconciler>::Memory) -> Plan { loop {} } }
struct S2250<T>(T); impl<TheMemory: Default + Send + 'static, This> Reconciler for S2250<(TheMemory, This)> where Self: Send + Sync + 'static { type Memory = TheMemory; fn name(self: &Self) -> &'static str { loop {} } fn service_account(self: &Self) -> &'static str { loop {} } fn acts_as(self: &Self) -> Option<&'static str> { loop {} } fn is_part_of_the_server(self: &Self) -> bool { loop {} } fn field_manager(self: &Self) -> Option<&'static str> { loop {} } fn component(self: &Self) -> &'static str { loop {} } fn coalesces(self: &Self) -> bool { loop {} } fn dependency(self: &Self) -> Dependency { loop {} } fn triggers(self: &Self) -> Vec<Trigger> { loop {} } fn reconcile(self: &Self, _: &wheelhouse_kinds::framework::view::Key, _: &View, _: &Context<'_>, _: &mut <Self as Reconciler>::Memory) -> Plan { loop {} } }
fn f2251(x: Of<PolicyStatusController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2252(x: Of<CrdFinalizer>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2253(x: Of<NamingConditionController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2254(x: Of<AutoRegisterController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2255(x: Of<AvailableController>) -> Of<impl ?Sized + Reconciler<Memory = BTreeMap<wheelhouse_kinds::framework::view::Key, u32>>> { x }
fn f2256(x: Of<DaemonSetController>) -> Of<impl ?Sized + Reconciler> { x }
fn f2257(x: Of<DeploymentController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2258(x: Of<ReplicaSetController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2259(x: Of<StatefulSetController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2260(x: Of<HorizontalPodAutoscalerController>) -> Of<impl ?Sized + Reconciler<Memory = BTreeMap<wheelhouse_kinds::framework::view::Key, wheelhouse_kinds::autoscaling::horizontalpodautoscaler::reconcile::Memory>>> { x }
fn f2261(x: Of<CronJobController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2262(x: Of<JobController>) -> Of<impl ?Sized + Reconciler> { x }
fn f2263(x: Of<TtlAfterFinishedController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2264<C: RequestController>(x: Of<C>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2265(x: Of<TrustBundlePublisher>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2266(x: Of<wheelhouse_kinds::certificates::podcertificaterequest::reconcile::CleanerController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2267(x: Of<BootstrapSignerController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2268(x: Of<NamespaceController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2269(x: Of<RootCaPublisher>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2270(x: Of<NodeDepartureController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2271(x: Of<NodeIpamController>) -> Of<impl ?Sized + Reconciler> { x }
fn f2272(x: Of<NodeLifecycleController>) -> Of<impl ?Sized + Reconciler> { x }
fn f2273(x: Of<TaintEvictionController>) -> Of<impl ?Sized + Reconciler<Memory = BTreeMap<wheelhouse_kinds::framework::view::Key, (String, wheelhouse_base::Timestamp)>>> { x }
fn f2274(x: Of<TtlController>) -> Of<impl ?Sized + Reconciler<Memory = usize>> { x }
fn f2275(x: Of<PvBinderController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2276(x: Of<PvProtectionController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2277(x: Of<PvcProtectionController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2278(x: Of<EphemeralVolumeController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2279(x: Of<PodGarbageCollector>) -> Of<impl ?Sized + Reconciler> { x }
fn f2280(x: Of<StaleDisruptionController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2281(x: Of<ReplicationControllerController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2282(x: Of<TokenCleanerController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2283(x: Of<EndpointSliceController>) -> Of<impl ?Sized + Reconciler> { x }
fn f2284(x: Of<EndpointSliceMirroringController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2285(x: Of<EndpointsController>) -> Of<impl ?Sized + Reconciler> { x }
fn f2286(x: Of<ServiceAccountController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2287(x: Of<DanglingController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2288(x: Of<AddressRepair>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2289(x: Of<ServiceCidrController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2290(x: Of<DisruptionController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2291(x: Of<BudgetController>) -> Of<impl ?Sized + Reconciler<Memory = BTreeMap<wheelhouse_kinds::framework::view::Key, Vec<String>>>> { x }
fn f2292(x: Of<ClusterRoleAggregation>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2293(x: Of<VacProtectionController>) -> Of<impl ?Sized + Reconciler<Memory = ()>> { x }
fn f2294(x: Of<MigrationController>) -> Of<impl ?Sized + Reconciler<Memory = wheelhouse_kinds::storagemigration::storageversionmigration::reconcile::Memory>> { x }
fn f2295<This: ?Sized + AnyReconciler>(a0: &This) -> &'static str { <This as AnyReconciler>::name(a0) }
fn f2296<This: ?Sized + AnyReconciler>(a0: &This) -> &'static str { <This as AnyReconciler>::service_account(a0) }
fn f2297<This: ?Sized + AnyReconciler>(a0: &This) -> Option<&'static str> { <This as AnyReconciler>::acts_as(a0) }
fn f2298<This: ?Sized + AnyReconciler>(a0: &This) -> bool { <This as AnyReconciler>::is_part_of_the_server(a0) }
fn f2299<This: ?Sized + AnyReconciler>(a0: &This) -> Option<&'static str> { <This as AnyReconciler>::field_manager(a0) }
fn f2300<This: ?Sized + AnyReconciler>(a0: &This) -> &'static str { <This as AnyReconciler>::component(a0) }
fn f2301<This: ?Sized + AnyReconciler>(a0: &This) -> bool { <This as AnyReconciler>::coalesces(a0) }
fn f2302<This: ?Sized + AnyReconciler>(a0: &This) -> Dependency { <This as AnyReconciler>::dependency(a0) }
fn f2303<This: ?Sized + AnyReconciler>(a0: &This) -> Vec<Trigger> { <This as AnyReconciler>::triggers(a0) }
fn f2304<This: ?Sized + AnyReconciler>(a0: &This) -> Box<dyn Any + Send> { <This as AnyReconciler>::new_memory(a0) }
fn f2305<This: ?Sized + AnyReconciler>(a0: &This, a1: &wheelhouse_kinds::framework::view::Key, a2: &View, a3: &Context<'_>, a4: &mut (dyn Any + Send)) -> Plan { <This as AnyReconciler>::reconcile(a0, a1, a2, a3, a4) }
fn f2306<This: ?Sized + AnyReconciler>(x: Of<This>) -> Of<impl ?Sized + Send + Sync + 'static> { x }
fn f2307(x: &dyn AnyReconciler) {}
struct S2308<T>(T); impl<This> AnyReconciler for S2308<(This)> where Self: Send + Sync + 'static { fn name(self: &Self) -> &'static str { loop {} } fn service_account(self: &Self) -> &'static str { loop {} } fn is_part_of_the_server(self: &Self) -> bool { loop {} } fn field_manager(self: &Self) -> Option<&'static str> { loop {} } fn component(self: &Self) -> &'static str { loop {} } fn triggers(self: &Self) -> Vec<Trigger> { loop {} } fn new_memory(self: &Self) -> Box<dyn Any + Send> { loop {} } fn reconcile(self: &Self, _: &wheelhouse_kinds::framework::view::Key, _: &View, _: &Context<'_>, _: &mut (dyn Any + Send)) -> Plan { loop {} } }
struct S2309<T>(T); impl<This> AnyReconciler for S2309<(This)> where Self: Send + Sync + 'static { fn name(self: &Self) -> &'static str { loop {} } fn service_account(self: &Self) -> &'static str { loop {} } fn acts_as(self: &Self) -> Option<&'static str> { loop {} } fn is_part_of_the_server(self: &Self) -> bool { loop {} } fn field_manager(self: &Self) -> Option<&'static str> { loop {} } fn component(self: &Self) -> &'static str { loop {} } fn coalesces(self: &Self) -> bool { loop {} } fn dependency(self: &Self) -> Dependency { loop {} } fn triggers(self: &Self) -> Vec<Trigger> { loop {} } fn new_memory(self: &Self) -> Box<dyn Any + Send> { loop {} } fn reconcile(self: &Self, _: &wheelhouse_kinds::framework::view::Key, _: &View, _: &Context<'_>, _: &mut (dyn Any + Send)) -> Plan { loop {} } }
fn f2310<R: Reconciler>(x: Of<R>) -> Of<impl ?Sized + AnyReconciler> { x }
fn f2311(x: wheelhouse_kinds::framework::restore::Restore) { if let wheelhouse_kinds::framework::restore::Restore { has_ended: y, .. } = &x { let _: *const Option<fn(&serde_json::value::Value) -> bool> = y; } }
fn f2312(x: wheelhouse_kinds::framework::restore::Restore) { if let wheelhouse_kinds::framework::restore::Restore { follows: y, .. } = &x { let _: *const Option<(&'static KindInfo, &'static str)> = y; } }
fn f2313(x: wheelhouse_kinds::framework::restore::Restore) { if let wheelhouse_kinds::framework::restore::Restore { collects: y, .. } = &x { let _: *const Option<(&'static KindInfo, Collects)> = y; } }
fn f2314(x: wheelhouse_kinds::framework::restore::Restore) { if let wheelhouse_kinds::framework::restore::Restore { prerequisites: y, .. } = &x { let _: *const &'static [(&'static KindInfo, &'static str)] = y; } }
fn f2315(x: wheelhouse_kinds::framework::restore::Restore) { if let wheelhouse_kinds::framework::restore::Restore { needs_controller: y, .. } = &x { let _: *const bool = y; } }
fn f2316(x: wheelhouse_kinds::framework::restore::Restore) { if let wheelhouse_kinds::framework::restore::Restore { records_rollout: y, .. } = &x { let _: *const bool = y; } }
fn f2317(x: wheelhouse_kinds::framework::restore::Restore) { if let wheelhouse_kinds::framework::restore::Restore { keeps_status: y, .. } = &x { let _: *const bool = y; } }
fn f2318(x: wheelhouse_kinds::framework::restore::Restore) { if let wheelhouse_kinds::framework::restore::Restore { placeholder: y, .. } = &x { let _: *const Option<&'static str> = y; } }
fn f2319(x: wheelhouse_kinds::framework::restore::Restore) { if let wheelhouse_kinds::framework::restore::Restore { replacement: y, .. } = &x { let _: *const Option<wheelhouse_kinds::framework::deletion::Propagation> = y; } }
fn f2320(x: wheelhouse_kinds::framework::restore::Restore) { if let wheelhouse_kinds::framework::restore::Restore { awaits: y, .. } = &x { let _: *const Option<(&'static str, &'static str)> = y; } }
fn f2321(x: wheelhouse_kinds::framework::restore::Restore) { if let wheelhouse_kinds::framework::restore::Restore { adapt: y, .. } = &x { let _: *const Adapt = y; } }
fn f2322(x: wheelhouse_kinds::framework::restore::Restore) { if let wheelhouse_kinds::framework::restore::Restore { inherit: y, .. } = &x { let _: *const fn(&mut serde_json::value::Value, &serde_json::value::Value) = y; } }
fn f2323(x: wheelhouse_kinds::framework::restore::Restore) { if let wheelhouse_kinds::framework::restore::Restore { reconnect: y, .. } = &x { let _: *const fn(&mut serde_json::value::Value, &dyn Present) -> Reconnection = y; } }
fn f2324(x: wheelhouse_kinds::framework::restore::Restore) { if let wheelhouse_kinds::framework::restore::Restore { casualties: y, .. } = &x { let _: *const fn(&serde_json::value::Value, Option<&serde_json::value::Value>, &dyn Present) -> Vec<Casualty> = y; } }
fn f2325(x: wheelhouse_kinds::framework::restore::Restore) { if let wheelhouse_kinds::framework::restore::Restore { describe_create: y, .. } = &x { let _: *const fn(&serde_json::value::Value, &serde_json::value::Value, bool) -> Vec<String> = y; } }
fn f2326(x: wheelhouse_kinds::framework::restore::Restore) { if let wheelhouse_kinds::framework::restore::Restore { describe_update: y, .. } = &x { let _: *const fn(&serde_json::value::Value, &serde_json::value::Value, &serde_json::value::Value) -> Vec<String> = y; } }
fn f2327(x: Of<wheelhouse_kinds::framework::restore::Restore>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy> { x }
fn f2328(x: Of<Adapt>) -> Of<fn(&mut serde_json::value::Value, Option<&serde_json::value::Value>, &dyn Present) -> ApiResult<Option<String>>> { x }
fn f2329(x: Of<Collects>) -> Of<fn(&serde_json::value::Value, Option<&serde_json::value::Value>, &str) -> bool> { x }
fn f2330(x: Reconnection) { if let Reconnection { note: y, .. } = &x { let _: *const Option<String> = y; } }
fn f2331(x: Reconnection) { if let Reconnection { update: y, .. } = &x { let _: *const Option<(&'static KindInfo, serde_json::value::Value)> = y; } }
fn f2332(x: Of<Reconnection>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Default> { x }
fn f2333(x: Casualty) { if let Casualty { kind: y, .. } = &x { let _: *const &'static KindInfo = y; } }
fn f2334(x: Casualty) { if let Casualty { name: y, .. } = &x { let _: *const String = y; } }
fn f2335(x: Casualty) { if let Casualty { note: y, .. } = &x { let _: *const String = y; } }
fn f2336(x: Casualty) { if let Casualty { update: y, .. } = &x { let _: *const Option<(&'static KindInfo, serde_json::value::Value)> = y; } }
fn f2337(x: Of<Casualty>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f2338<This: ?Sized + Present>(a0: &This, a1: &KindInfo, a2: &str, a3: &str) -> Option<serde_json::value::Value> { <This as Present>::get(a0, a1, a2, a3) }
fn f2339<This: ?Sized + Present>(a0: &This, a1: &KindInfo, a2: &str, a3: &str) -> Vec<String> { <This as Present>::names(a0, a1, a2, a3) }
fn f2340<This: ?Sized + Present>(a0: &This) -> bool { <This as Present>::is_dry_run(a0) }
fn f2341<This: ?Sized + Present>(a0: &This, a1: &KindInfo, a2: &str, a3: &str) -> Option<String> { <This as Present>::uid_of(a0, a1, a2, a3) }
fn f2342<This: ?Sized + Present>(a0: &This, a1: &KindInfo, a2: &str, a3: &str) -> bool { <This as Present>::is_assumed(a0, a1, a2, a3) }
fn f2343<This: ?Sized + Present>(a0: &This, a1: &str) -> bool { <This as Present>::is_reserved(a0, a1) }
fn f2344<This: ?Sized + Present>(a0: &This) -> bool { <This as Present>::may_replace(a0) }
fn f2345(x: &dyn Present) {}
struct S2346<T>(T); impl<This> Present for S2346<(This)> where Self:  { fn get(self: &Self, _: &KindInfo, _: &str, _: &str) -> Option<serde_json::value::Value> { loop {} } fn names(self: &Self, _: &KindInfo, _: &str, _: &str) -> Vec<String> { loop {} } fn is_dry_run(self: &Self) -> bool { loop {} } fn uid_of(self: &Self, _: &KindInfo, _: &str, _: &str) -> Option<String> { loop {} } fn is_assumed(self: &Self, _: &KindInfo, _: &str, _: &str) -> bool { loop {} } fn is_reserved(self: &Self, _: &str) -> bool { loop {} } fn may_replace(self: &Self) -> bool { loop {} } }
fn f2347(a0: &mut serde_json::value::Value, a1: &serde_json::value::Value, a2: &str) { wheelhouse_kinds::framework::restore::keep(a0, a1, a2) }
fn f2348(a0: &mut serde_json::value::Value, a1: &serde_json::value::Value, a2: &[&str]) { wheelhouse_kinds::framework::restore::keep_annotations(a0, a1, a2) }
fn f2349(a0: &serde_json::value::Value, a1: &str) -> bool { wheelhouse_kinds::framework::restore::has_condition(a0, a1) }
const _: &[Column] = wheelhouse_kinds::framework::scale::COLUMNS;
fn f2351(a0: &serde_json::value::Value) -> serde_json::value::Value { wheelhouse_kinds::framework::scale::of(a0) }
fn f2352(a0: &serde_json::value::Value, a1: &mut serde_json::value::Value) -> ErrorList { wheelhouse_kinds::framework::scale::write(a0, a1) }
fn f2353(a0: &serde_json::value::Value, a1: wheelhouse_base::Timestamp) -> Vec<serde_json::value::Value> { wheelhouse_kinds::framework::scale::row(a0, a1) }
fn f2354(a0: &str, a1: &wheelhouse_meta::selector::LabelSelector) -> Vec<u64> { wheelhouse_kinds::framework::selector_tree::path(a0, a1) }
fn f2355(a0: &str, a1: Option<&BTreeMap<String, String>>, a2: impl FnMut(u64) -> bool) { wheelhouse_kinds::framework::selector_tree::walk(a0, a1, a2) }
fn f2356(a0: &Requirement) -> &[String] { wheelhouse_kinds::framework::selector_tree::allowed_values(a0) }
fn f2357(x: ServiceNetwork) { [x, ServiceNetwork { base: any::<Ipv4Addr>(), prefix: any::<u8>(), first_node_port: any::<u16>(), last_node_port: any::<u16>() }]; }
fn f2358(a0: &ServiceNetwork, a1: u32) -> Ipv4Addr { <ServiceNetwork>::address(a0, a1) }
fn f2359(x: Of<ServiceNetwork>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Default> { x }
fn f2360(x: Of<FieldPaths>) -> Of<&'static [&'static [&'static str]]> { x }
const _: FieldPaths = wheelhouse_kinds::framework::strategy::SPEC;
const _: FieldPaths = wheelhouse_kinds::framework::strategy::STATUS;
const _: FieldPaths = wheelhouse_kinds::framework::strategy::METADATA_AND_SPEC;
fn f2364(x: Strategy) { [x, Strategy { reset_fields: any::<&'static [(&'static str, FieldPaths)]>(), metadata_on_update: any::<MetadataCheck>(), metadata_on_status: any::<StatusMetadataCheck>(), validate_in_cluster: any::<Option<ClusterValidation>>(), warnings: any::<Option<WarningsHook>>(), status_warnings: any::<Option<WarningsHook>>(), deprecation: any::<Option<&'static str>>(), allocator: any::<Option<&'static dyn Allocator>>(), quota: any::<QuotaRole>(), deletion: any::<Deletion>(), garbage_collection: any::<GarbageCollection>(), selector_inputs: any::<Option<&'static [&'static str]>>(), ttl: any::<Option<Duration>>(), heartbeat_namespace: any::<Option<&'static str>>(), first_update_writes: any::<bool>(), keeps_sent_labels: any::<bool>(), keeps_sent_empty: any::<Option<&'static str>>(), large_spec_field: any::<Option<&'static str>>(), etcd_folder: any::<Option<&'static str>>(), backup: any::<Option<wheelhouse_kinds::backup::Backup>>() }]; }
fn f2365() -> Strategy { <Strategy>::DEFAULT }
fn f2366(a0: &Strategy, a1: &KindInfo, a2: &str) -> FieldPaths { <Strategy>::reset_fields_of(a0, a1, a2) }
fn f2367(x: Of<Strategy>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone + Copy> { x }
fn f2368(x: MetadataCheck) { match x { MetadataCheck::Neither | MetadataCheck::Create | MetadataCheck::Update | MetadataCheck::Both | MetadataCheck::Legacy => {} } }
fn f2369(x: Of<MetadataCheck>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f2370(x: StatusMetadataCheck) { match x { StatusMetadataCheck::Nothing | StatusMetadataCheck::WithoutName | StatusMetadataCheck::All => {} } }
fn f2371(x: Of<StatusMetadataCheck>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f2372(x: QuotaRole) { match x { QuotaRole::Consumer | QuotaRole::Limit | QuotaRole::Scope => {} } }
fn f2373(x: Of<QuotaRole>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
const _: wheelhouse_kinds::framework::kind::Subresource = wheelhouse_kinds::framework::subresource::STATUS;
const _: wheelhouse_kinds::framework::kind::Subresource = wheelhouse_kinds::framework::subresource::SCALE;
const fn f2376(a0: &'static str) -> wheelhouse_kinds::framework::kind::Subresource { wheelhouse_kinds::framework::subresource::part(a0) }
const _: Column = wheelhouse_kinds::framework::table::NAME;
const _: Column = wheelhouse_kinds::framework::table::AGE;
const _: Column = wheelhouse_kinds::framework::table::CREATED_AT;
const fn f2380(a0: &'static str, a1: &'static str) -> Column { wheelhouse_kinds::framework::table::text(a0, a1) }
const fn f2381(a0: &'static str, a1: &'static str) -> Column { wheelhouse_kinds::framework::table::wide(a0, a1) }
const fn f2382(a0: &'static str, a1: &'static str) -> Column { wheelhouse_kinds::framework::table::integer(a0, a1) }
const fn f2383(a0: &'static str, a1: &'static str) -> Column { wheelhouse_kinds::framework::table::boolean(a0, a1) }
fn f2384(a0: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta) -> serde_json::value::Value { wheelhouse_kinds::framework::table::name(a0) }
fn f2385(a0: &[String], a1: usize) -> String { wheelhouse_kinds::framework::table::some_of(a0, a1) }
fn f2386(a0: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta, a1: wheelhouse_base::Timestamp) -> serde_json::value::Value { wheelhouse_kinds::framework::table::age(a0, a1) }
fn f2387(a0: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta) -> serde_json::value::Value { wheelhouse_kinds::framework::table::created_at(a0) }
fn f2388(a0: Option<&Time>, a1: wheelhouse_base::Timestamp) -> String { wheelhouse_kinds::framework::table::since(a0, a1) }
fn f2389(a0: i64) -> String { wheelhouse_kinds::framework::table::duration(a0) }
fn f2390(a0: wheelhouse_base::Timestamp) -> Time { wheelhouse_kinds::framework::time::api_time(a0) }
fn f2391(a0: wheelhouse_base::Timestamp) -> MicroTime { wheelhouse_kinds::framework::time::micro_time(a0) }
fn f2392(a0: &Time) -> wheelhouse_base::Timestamp { wheelhouse_kinds::framework::time::timestamp(a0) }
fn f2393<T: DeserializeOwned>(a0: &serde_json::value::Value) -> std::result::Result<T, serde_json::error::Error> { wheelhouse_kinds::framework::typed::from_value::<T>(a0) }
fn f2394<T: DeserializeOwned>(a0: &[u8]) -> std::result::Result<T, serde_json::error::Error> { wheelhouse_kinds::framework::typed::from_slice::<T>(a0) }
fn f2395(a0: Vec<String>, a1: &str, a2: &wheelhouse_meta::field::Path<'_>, a3: &mut ErrorList) { wheelhouse_kinds::framework::validation::texts(a0, a1, a2, a3) }
fn f2396<T: PartialEq + Default>(a0: &Option<T>, a1: &Option<T>) -> bool { wheelhouse_kinds::framework::validation::same::<T>(a0, a1) }
fn f2397(a0: &str, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::framework::validation::config_map_key(a0, a1, a2) }
fn f2398(a0: &str, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::framework::validation::finalizer_name(a0, a1, a2) }
fn f2399<T>(a0: &Option<Vec<T>>) -> &[T] { wheelhouse_kinds::framework::validation::items::<T>(a0) }
fn f2400(a0: &Option<String>) -> &str { wheelhouse_kinds::framework::validation::text(a0) }
fn f2401(a0: &k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::framework::validation::label_selector(a0, a1, a2) }
fn f2402(a0: &Option<BTreeMap<String, String>>, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::framework::validation::labels(a0, a1, a2) }
fn f2403(a0: i32, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::framework::validation::port(a0, a1, a2) }
fn f2404(a0: &k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector, a1: &Option<BTreeMap<String, String>>) -> bool { wheelhouse_kinds::framework::validation::selects(a0, a1) }
fn f2405(a0: &k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector) -> bool { wheelhouse_kinds::framework::validation::selects_all(a0) }
fn f2406(a0: wheelhouse_base::Timestamp) -> Option<Time> { wheelhouse_kinds::framework::validation::time(a0) }
fn f2407(a0: &k8s_openapi::apimachinery::pkg::util::intstr::IntOrString) -> BadValue { wheelhouse_kinds::framework::validation::shown(a0) }
fn f2408(a0: &k8s_openapi::apimachinery::pkg::util::intstr::IntOrString) -> wheelhouse_meta::intstr::IntOrString { wheelhouse_kinds::framework::validation::int_or_string(a0) }
fn f2409(a0: &k8s_openapi::apimachinery::pkg::util::intstr::IntOrString, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::framework::validation::count_or_percent(a0, a1, a2) }
fn f2410(a0: &k8s_openapi::apimachinery::pkg::util::intstr::IntOrString, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::framework::validation::at_most_all(a0, a1, a2) }
fn f2411(a0: &k8s_openapi::apimachinery::pkg::util::intstr::IntOrString) -> Option<i64> { wheelhouse_kinds::framework::validation::percent_of(a0) }
fn f2412(a0: &[(&str, Option<i32>)], a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::framework::validation::nonnegative(a0, a1, a2) }
fn f2413<T: Serialize>(a0: &T, a1: &str) -> BadValue { wheelhouse_kinds::framework::validation::ordered::<T>(a0, a1) }
fn f2414<T: Serialize>(a0: &T, a1: &str) -> BadValue { wheelhouse_kinds::framework::validation::untagged::<T>(a0, a1) }
const _: &str = wheelhouse_kinds::framework::validation::LABEL_SELECTOR;
fn f2416(a0: &serde_json::value::Value, a1: &str) -> String { wheelhouse_kinds::framework::validation::text_at(a0, a1) }
fn f2417<'a>(x: wheelhouse_kinds::framework::view::Term<'a>) { [x, wheelhouse_kinds::framework::view::Term::Label { namespace: any::<&'a str>(), key: any::<&'a str>(), value: any::<&'a str>() }]; }
fn f2418<'a>(x: wheelhouse_kinds::framework::view::Term<'a>) { [x, wheelhouse_kinds::framework::view::Term::Orphan { namespace: any::<&'a str>() }]; }
fn f2419<'a>(x: wheelhouse_kinds::framework::view::Term<'a>) { [x, wheelhouse_kinds::framework::view::Term::Finalizer { namespace: any::<&'a str>(), finalizer: any::<&'a str>(), controller: any::<&'a str>() }]; }
fn f2420<'a>(x: wheelhouse_kinds::framework::view::Term<'a>) { [x, wheelhouse_kinds::framework::view::Term::ResourceClaims { namespace: any::<&'a str>() }]; }
fn f2421<'a>(x: wheelhouse_kinds::framework::view::Term<'a>) { [x, wheelhouse_kinds::framework::view::Term::Claim { namespace: any::<&'a str>(), name: any::<&'a str>() }]; }
fn f2422<'a>(x: wheelhouse_kinds::framework::view::Term<'a>) { [x, wheelhouse_kinds::framework::view::Term::Volume(any::<&'a str>())]; }
fn f2423<'a>(x: wheelhouse_kinds::framework::view::Term<'a>) { [x, wheelhouse_kinds::framework::view::Term::Node(any::<&'a str>())]; }
fn f2424<'a>(x: wheelhouse_kinds::framework::view::Term<'a>) { [x, wheelhouse_kinds::framework::view::Term::ClusterIp(any::<&'a str>())]; }
fn f2425<'a>(x: wheelhouse_kinds::framework::view::Term<'a>) { match x { wheelhouse_kinds::framework::view::Term::Label { .. } | wheelhouse_kinds::framework::view::Term::Orphan { .. } | wheelhouse_kinds::framework::view::Term::Finalizer { .. } | wheelhouse_kinds::framework::view::Term::Ending | wheelhouse_kinds::framework::view::Term::ResourceClaims { .. } | wheelhouse_kinds::framework::view::Term::Claim { .. } | wheelhouse_kinds::framework::view::Term::Volume { .. } | wheelhouse_kinds::framework::view::Term::Unbound | wheelhouse_kinds::framework::view::Term::Node { .. } | wheelhouse_kinds::framework::view::Term::ClusterIp { .. } | wheelhouse_kinds::framework::view::Term::TopologyMode => {} } }
fn f2426<'a>(x: Of<wheelhouse_kinds::framework::view::Term<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Hash> { x }
fn f2427(a0: &mut Sweeper, a1: &View, a2: usize) { <Sweeper>::advance(a0, a1, a2) }
fn f2428(x: Of<Sweeper>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Default> { x }
fn f2429(x: ResourceName) { [x, ResourceName { group: any::<Cow<'static, str>>(), plural: any::<Cow<'static, str>>() }]; }
const fn f2430(a0: &'static str, a1: &'static str) -> ResourceName { <ResourceName>::new(a0, a1) }
fn f2431<K: k8s_openapi::Resource>() -> ResourceName { <ResourceName>::of::<K>() }
fn f2432(x: Of<ResourceName>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Eq + PartialEq + Ord + PartialOrd + Hash + Display> { x }
fn f2433(x: wheelhouse_kinds::framework::view::Key) { [x, wheelhouse_kinds::framework::view::Key { namespace: any::<Arc<str>>(), name: any::<Arc<str>>() }]; }
fn f2434(a0: impl Into<Arc<str>>, a1: impl Into<Arc<str>>) -> wheelhouse_kinds::framework::view::Key { <wheelhouse_kinds::framework::view::Key>::new(a0, a1) }
fn f2435(a0: impl Into<Arc<str>>) -> wheelhouse_kinds::framework::view::Key { <wheelhouse_kinds::framework::view::Key>::cluster(a0) }
fn f2436(x: Of<wheelhouse_kinds::framework::view::Key>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + PartialOrd + Ord + Hash + Display> { x }
fn f2437(x: wheelhouse_kinds::framework::view::ObjectRef) { [x, wheelhouse_kinds::framework::view::ObjectRef { resource: any::<ResourceName>(), key: any::<wheelhouse_kinds::framework::view::Key>() }]; }
fn f2438(x: Of<wheelhouse_kinds::framework::view::ObjectRef>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + PartialOrd + Ord + Hash> { x }
fn f2439(x: wheelhouse_kinds::framework::view::Record) { if let wheelhouse_kinds::framework::view::Record { resource: y, .. } = &x { let _: *const ResourceName = y; } }
fn f2440(x: wheelhouse_kinds::framework::view::Record) { if let wheelhouse_kinds::framework::view::Record { key: y, .. } = &x { let _: *const wheelhouse_kinds::framework::view::Key = y; } }
fn f2441(x: wheelhouse_kinds::framework::view::Record) { if let wheelhouse_kinds::framework::view::Record { api_version: y, .. } = &x { let _: *const Cow<'static, str> = y; } }
fn f2442(x: wheelhouse_kinds::framework::view::Record) { if let wheelhouse_kinds::framework::view::Record { kind: y, .. } = &x { let _: *const Cow<'static, str> = y; } }
fn f2443(x: wheelhouse_kinds::framework::view::Record) { if let wheelhouse_kinds::framework::view::Record { meta: y, .. } = &x { let _: *const k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta = y; } }
fn f2444(x: wheelhouse_kinds::framework::view::Record) { if let wheelhouse_kinds::framework::view::Record { revision: y, .. } = &x { let _: *const Revision = y; } }
fn f2445(a0: ResourceName, a1: wheelhouse_kinds::framework::view::Key, a2: impl Into<Cow<'static, str>>, a3: impl Into<Cow<'static, str>>, a4: Revision, a5: Bytes) -> std::result::Result<wheelhouse_kinds::framework::view::Record, RecordError> { <wheelhouse_kinds::framework::view::Record>::parse(a0, a1, a2, a3, a4, a5) }
fn f2446(a0: wheelhouse_kinds::framework::view::ObjectRef, a1: impl Into<Cow<'static, str>>, a2: impl Into<Cow<'static, str>>, a3: Revision, a4: Bytes) -> std::result::Result<wheelhouse_kinds::framework::view::Record, RecordError> { <wheelhouse_kinds::framework::view::Record>::without_managed_fields(a0, a1, a2, a3, a4) }
fn f2447<T: DeserializeOwned + k8s_openapi::Metadata<Ty = k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta> + Send + Sync + 'static>(a0: &wheelhouse_kinds::framework::view::Record) -> Option<Arc<T>> { <wheelhouse_kinds::framework::view::Record>::typed::<T>(a0) }
fn f2448<T: DeserializeOwned>(a0: &wheelhouse_kinds::framework::view::Record) -> Option<T> { <wheelhouse_kinds::framework::view::Record>::fields::<T>(a0) }
fn f2449<'this>(a0: &'this wheelhouse_kinds::framework::view::Record) -> &'this PodFacts { <wheelhouse_kinds::framework::view::Record>::pod(a0) }
fn f2450(a0: &wheelhouse_kinds::framework::view::Record) -> bool { <wheelhouse_kinds::framework::view::Record>::is_active_pod(a0) }
fn f2451<'this>(a0: &'this wheelhouse_kinds::framework::view::Record) -> &'this wheelhouse_meta::selector::LabelSelector { <wheelhouse_kinds::framework::view::Record>::selector(a0) }
fn f2452(a0: &wheelhouse_kinds::framework::view::Record) -> serde_json::value::Value { <wheelhouse_kinds::framework::view::Record>::value(a0) }
fn f2453<'this>(a0: &'this wheelhouse_kinds::framework::view::Record) -> &'this str { <wheelhouse_kinds::framework::view::Record>::uid(a0) }
fn f2454<'this>(a0: &'this wheelhouse_kinds::framework::view::Record) -> &'this [k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference] { <wheelhouse_kinds::framework::view::Record>::owners(a0) }
fn f2455(a0: &wheelhouse_kinds::framework::view::Record) -> bool { <wheelhouse_kinds::framework::view::Record>::deleting(a0) }
fn f2456<'this>(a0: &'this wheelhouse_kinds::framework::view::Record) -> &'this [String] { <wheelhouse_kinds::framework::view::Record>::finalizers(a0) }
fn f2457<'this>(a0: &'this wheelhouse_kinds::framework::view::Record, a1: &str) -> Option<&'this str> { <wheelhouse_kinds::framework::view::Record>::label(a0, a1) }
fn f2458(a0: &wheelhouse_kinds::framework::view::Record) -> wheelhouse_kinds::framework::view::ObjectRef { <wheelhouse_kinds::framework::view::Record>::reference(a0) }
fn f2459(x: Of<wheelhouse_kinds::framework::view::Record>) -> Of<impl ?Sized + Send + Sync + Unpin + Debug> { x }
fn f2460(x: Of<RecordError>) -> Of<impl ?Sized + Send + Sync + Unpin + Debug + std::error::Error + Display> { x }
fn f2461<'a>(a0: &'a View, a1: &ResourceName, a2: wheelhouse_kinds::framework::view::Term<'_>) -> impl Send + Iterator<Item = &'a Arc<wheelhouse_kinds::framework::view::Record>> + use<'a> { <View>::indexed(a0, a1, a2) }
fn f2462<'this>(a0: &'this View, a1: &ResourceName, a2: &str, a3: &wheelhouse_meta::selector::LabelSelector) -> Vec<&'this Arc<wheelhouse_kinds::framework::view::Record>> { <View>::selected(a0, a1, a2, a3) }
fn f2463<'this>(a0: &'this View, a1: &ResourceName, a2: &str, a3: &wheelhouse_meta::selector::LabelSelector) -> Vec<&'this Arc<wheelhouse_kinds::framework::view::Record>> { <View>::orphans(a0, a1, a2, a3) }
fn f2464<'this>(a0: &'this View, a1: &ResourceName, a2: &wheelhouse_kinds::framework::view::Record) -> Vec<&'this Arc<wheelhouse_kinds::framework::view::Record>> { <View>::selecting(a0, a1, a2) }
fn f2465(a0: &View, a1: &ResourceName, a2: Option<&wheelhouse_kinds::framework::view::Record>) -> Vec<wheelhouse_kinds::framework::view::Key> { <View>::adopters(a0, a1, a2) }
fn f2466(a0: View, a1: Minor) -> View { <View>::in_minor(a0, a1) }
fn f2467(a0: &View) -> Minor { <View>::minor(a0) }
fn f2468(a0: &View) -> Revision { <View>::revision(a0) }
fn f2469(a0: &mut View, a1: Revision) { <View>::advance(a0, a1) }
fn f2470(a0: &mut View, a1: wheelhouse_kinds::framework::view::ObjectRef, a2: Option<Arc<wheelhouse_kinds::framework::view::Record>>) -> ObjectChange { <View>::apply(a0, a1, a2) }
fn f2471(a0: &View, a1: &ResourceName) -> usize { <View>::count(a0, a1) }
fn f2472<'this>(a0: &'this View, a1: &ResourceName, a2: &wheelhouse_kinds::framework::view::Key) -> Option<&'this Arc<wheelhouse_kinds::framework::view::Record>> { <View>::record(a0, a1, a2) }
fn f2473<'this>(a0: &'this View, a1: &wheelhouse_kinds::framework::view::ObjectRef) -> Option<&'this Arc<wheelhouse_kinds::framework::view::Record>> { <View>::find(a0, a1) }
fn f2474<'this>(a0: &'this View, a1: &str) -> Option<&'this Arc<wheelhouse_kinds::framework::view::Record>> { <View>::by_uid(a0, a1) }
fn f2475<'a>(a0: &'a View, a1: &ResourceName, a2: Option<&str>) -> Box<dyn Iterator<Item = &'a Arc<wheelhouse_kinds::framework::view::Record>> + 'a> { <View>::records(a0, a1, a2) }
fn f2476<'this>(a0: &'this View) -> impl Send + Iterator<Item = &'this ResourceName> { <View>::resources(a0) }
fn f2477<T>(a0: &View, a1: &str, a2: &str) -> Option<Arc<T>> where T: k8s_openapi::Resource + k8s_openapi::Metadata<Ty = k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta> + DeserializeOwned + Send + Sync + 'static { <View>::get::<T>(a0, a1, a2) }
fn f2478<T>(a0: &View, a1: &str, a2: &str) -> bool where T: k8s_openapi::Resource + k8s_openapi::Metadata<Ty = k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta> + DeserializeOwned + Send + Sync + 'static { <View>::is_undecodable::<T>(a0, a1, a2) }
fn f2479<'a, T>(a0: &'a View, a1: Option<&str>) -> impl Iterator<Item = Arc<T>> + 'a where T: k8s_openapi::Resource + k8s_openapi::Metadata<Ty = k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta> + DeserializeOwned + Send + Sync + 'static { <View>::list::<T>(a0, a1) }
fn f2480<'this>(a0: &'this View, a1: &str) -> impl Send + Iterator<Item = &'this Arc<wheelhouse_kinds::framework::view::Record>> { <View>::dependents(a0, a1) }
fn f2481<'a, T>(a0: &'a View, a1: &'a str) -> impl Send + Iterator<Item = Arc<T>> + 'a where T: k8s_openapi::Resource + k8s_openapi::Metadata<Ty = k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta> + DeserializeOwned + Send + Sync + 'static { <View>::owned_by::<T>(a0, a1) }
fn f2482(a0: &View, a1: &str) -> impl Send + Iterator<Item = Arc<Pod>> { <View>::pods_on_node(a0, a1) }
fn f2483<'this>(a0: &'this View, a1: &str) -> impl Send + Iterator<Item = &'this Arc<wheelhouse_kinds::framework::view::Record>> { <View>::pod_records_on_node(a0, a1) }
fn f2484<'this>(a0: &'this View) -> impl Send + Iterator<Item = &'this str> { <View>::nodes_with_pods(a0) }
fn f2485(x: Of<View>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone + Default> { x }
fn f2486(x: ObjectChange) { [x, ObjectChange { reference: any::<wheelhouse_kinds::framework::view::ObjectRef>(), old: any::<Option<Arc<wheelhouse_kinds::framework::view::Record>>>(), new: any::<Option<Arc<wheelhouse_kinds::framework::view::Record>>>() }]; }
fn f2487(x: Of<ObjectChange>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone> { x }
fn f2488<'a>(x: wheelhouse_kinds::framework::warnings::Field<'a>) { [x, wheelhouse_kinds::framework::warnings::Field { path: any::<String>(), value: any::<&'a serde_json::value::Value>() }]; }
fn f2489<'a>(a0: &'a serde_json::value::Value) -> wheelhouse_kinds::framework::warnings::Field<'a> { <wheelhouse_kinds::framework::warnings::Field<'a>>::root(a0) }
fn f2490<'a>(a0: &wheelhouse_kinds::framework::warnings::Field<'a>, a1: &str) -> wheelhouse_kinds::framework::warnings::Field<'a> { <wheelhouse_kinds::framework::warnings::Field<'a>>::get(a0, a1) }
fn f2491<'a>(a0: &wheelhouse_kinds::framework::warnings::Field<'a>, a1: &str) -> wheelhouse_kinds::framework::warnings::Field<'a> { <wheelhouse_kinds::framework::warnings::Field<'a>>::key(a0, a1) }
fn f2492<'a>(a0: &wheelhouse_kinds::framework::warnings::Field<'a>, a1: &str) -> wheelhouse_kinds::framework::warnings::Field<'a> { <wheelhouse_kinds::framework::warnings::Field<'a>>::annotation(a0, a1) }
fn f2493<'a>(a0: &wheelhouse_kinds::framework::warnings::Field<'a>, a1: &str) -> Vec<wheelhouse_kinds::framework::warnings::Field<'a>> { <wheelhouse_kinds::framework::warnings::Field<'a>>::select(a0, a1) }
fn f2494<'a>(a0: &wheelhouse_kinds::framework::warnings::Field<'a>) -> bool { <wheelhouse_kinds::framework::warnings::Field<'a>>::is_set(a0) }
fn f2495<'a>(a0: &wheelhouse_kinds::framework::warnings::Field<'a>) -> &'a str { <wheelhouse_kinds::framework::warnings::Field<'a>>::text(a0) }
fn f2496<'a>(a0: &wheelhouse_kinds::framework::warnings::Field<'a>) -> i64 { <wheelhouse_kinds::framework::warnings::Field<'a>>::number(a0) }
fn f2497<'a>(a0: &wheelhouse_kinds::framework::warnings::Field<'a>) -> Option<wheelhouse_meta::quantity::Quantity> { <wheelhouse_kinds::framework::warnings::Field<'a>>::quantity(a0) }
fn f2498<'a>(x: Of<wheelhouse_kinds::framework::warnings::Field<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone> { x }
fn f2499<'any>(x: Of<wheelhouse_kinds::framework::warnings::Field<'any>>) -> Of<impl ?Sized + Display> { x }
fn f2500(x: Of<WarningsHook>) -> Of<fn(&wheelhouse_kinds::framework::warnings::Field<'_>, Option<&serde_json::value::Value>, &mut Warnings)> { x }
fn f2501(a0: &Warnings) -> Minor { <Warnings>::minor(a0) }
fn f2502(a0: &Warnings) -> bool { <Warnings>::is_full(a0) }
fn f2503(a0: &mut Warnings, a1: impl Display) { <Warnings>::push(a0, a1) }
fn f2504(a0: &mut Warnings, a1: &wheelhouse_kinds::framework::warnings::Field<'_>, a2: impl Display) { <Warnings>::if_set(a0, a1, a2) }
fn f2505(x: Of<Warnings>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f2506<T: k8s_openapi::Resource + Serialize + DeserializeOwned>(a0: &serde_json::value::Value, a1: &serde_json::value::Value) -> Option<u64> { wheelhouse_kinds::framework::compare_overwrites::<T>(a0, a1) }
fn f2507(a0: &TypedLocalObjectReference, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::networking::ingress::reference(a0, a1, a2) }
fn f2508(x: IngressKind) { match x { IngressKind => {} } }
fn f2509(x: Of<IngressKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = Ingress>> { x }
fn f2510(x: IngressClassKind) { match x { IngressClassKind => {} } }
fn f2511(x: Of<IngressClassKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = IngressClass>> { x }
fn f2512(x: AddressRepair) { match x { AddressRepair => {} } }
fn f2513(x: Of<AddressRepair>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f2514(x: IPAddressKind) { match x { IPAddressKind => {} } }
fn f2515(x: Of<IPAddressKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = IPAddress>> { x }
fn f2516(x: NetworkPolicyKind) { match x { NetworkPolicyKind => {} } }
fn f2517(x: Of<NetworkPolicyKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = NetworkPolicy>> { x }
fn f2518(x: ServiceCidrController) { match x { ServiceCidrController => {} } }
fn f2519(x: Of<ServiceCidrController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f2520(x: ServiceCIDRKind) { match x { ServiceCIDRKind => {} } }
fn f2521(x: Of<ServiceCIDRKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = ServiceCIDR>> { x }
fn f2522(x: RuntimeClassKind) { match x { RuntimeClassKind => {} } }
fn f2523(x: Of<RuntimeClassKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = RuntimeClass>> { x }
fn f2524(x: BudgetController) { match x { BudgetController => {} } }
fn f2525(x: Of<BudgetController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = BTreeMap<wheelhouse_kinds::framework::view::Key, Vec<String>>>> { x }
fn f2526(x: DisruptionController) { match x { DisruptionController => {} } }
fn f2527(x: Of<DisruptionController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f2528(x: PodDisruptionBudgetKind) { match x { PodDisruptionBudgetKind => {} } }
fn f2529(x: Of<PodDisruptionBudgetKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = PodDisruptionBudget>> { x }
fn f2530(a0: &serde_json::value::Value, a1: &[serde_json::value::Value]) -> Option<Vec<serde_json::value::Value>> { wheelhouse_kinds::rbac::clusterrole::aggregation::rules(a0, a1) }
fn f2531(x: ClusterRoleAggregation) { match x { ClusterRoleAggregation => {} } }
fn f2532(x: Of<ClusterRoleAggregation>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f2533(x: ClusterRoleKind) { match x { ClusterRoleKind => {} } }
fn f2534(x: Of<ClusterRoleKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = ClusterRole>> { x }
fn f2535(x: ClusterRoleBindingKind) { match x { ClusterRoleBindingKind => {} } }
fn f2536(x: Of<ClusterRoleBindingKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = ClusterRoleBinding>> { x }
fn f2537(x: RoleKind) { match x { RoleKind => {} } }
fn f2538(x: Of<RoleKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = k8s_openapi::api::rbac::v1::Role>> { x }
fn f2539(x: RoleBindingKind) { match x { RoleBindingKind => {} } }
fn f2540(x: Of<RoleBindingKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = RoleBinding>> { x }
const _: &str = wheelhouse_kinds::rbac::GROUP;
fn f2542(x: wheelhouse_kinds::reconciler::testing::Cluster) { if let wheelhouse_kinds::reconciler::testing::Cluster { now: y, .. } = &x { let _: *const wheelhouse_base::Timestamp = y; } }
fn f2543(x: wheelhouse_kinds::reconciler::testing::Cluster) { if let wheelhouse_kinds::reconciler::testing::Cluster { events: y, .. } = &x { let _: *const Vec<String> = y; } }
fn f2544(x: wheelhouse_kinds::reconciler::testing::Cluster) { if let wheelhouse_kinds::reconciler::testing::Cluster { refuse: y, .. } = &x { let _: *const Option<(ResourceName, String)> = y; } }
fn f2545(a0: wheelhouse_kinds::reconciler::testing::Cluster, a1: Minor) -> wheelhouse_kinds::reconciler::testing::Cluster { <wheelhouse_kinds::reconciler::testing::Cluster>::in_minor(a0, a1) }
fn f2546(a0: &mut wheelhouse_kinds::reconciler::testing::Cluster, a1: fn(&wheelhouse_kinds::framework::plan::Operation) -> bool) { <wheelhouse_kinds::reconciler::testing::Cluster>::deny(a0, a1) }
fn f2547<'this>(a0: &'this wheelhouse_kinds::reconciler::testing::Cluster) -> &'this View { <wheelhouse_kinds::reconciler::testing::Cluster>::view(a0) }
fn f2548(a0: &mut wheelhouse_kinds::reconciler::testing::Cluster, a1: serde_json::value::Value) { <wheelhouse_kinds::reconciler::testing::Cluster>::create(a0, a1) }
fn f2549(a0: &wheelhouse_kinds::reconciler::testing::Cluster, a1: &ResourceName, a2: &str, a3: &str) -> serde_json::value::Value { <wheelhouse_kinds::reconciler::testing::Cluster>::get(a0, a1, a2, a3) }
fn f2550(a0: &wheelhouse_kinds::reconciler::testing::Cluster, a1: &ResourceName, a2: &str) -> Vec<String> { <wheelhouse_kinds::reconciler::testing::Cluster>::names(a0, a1, a2) }
fn f2551(a0: &mut wheelhouse_kinds::reconciler::testing::Cluster, a1: &ResourceName, a2: &str, a3: &str, a4: impl FnOnce(&mut serde_json::value::Value)) { <wheelhouse_kinds::reconciler::testing::Cluster>::edit(a0, a1, a2, a3, a4) }
fn f2552(a0: &mut wheelhouse_kinds::reconciler::testing::Cluster, a1: &ResourceName, a2: &str, a3: &str) { <wheelhouse_kinds::reconciler::testing::Cluster>::delete(a0, a1, a2, a3) }
fn f2553(a0: &mut wheelhouse_kinds::reconciler::testing::Cluster, a1: &str, a2: &str) { <wheelhouse_kinds::reconciler::testing::Cluster>::pod_stops(a0, a1, a2) }
fn f2554<R: Reconciler>(a0: &mut wheelhouse_kinds::reconciler::testing::Cluster, a1: &R, a2: &wheelhouse_kinds::framework::view::Key, a3: &mut R::Memory) -> Plan { <wheelhouse_kinds::reconciler::testing::Cluster>::run::<R>(a0, a1, a2, a3) }
fn f2555<R: Reconciler>(a0: &mut wheelhouse_kinds::reconciler::testing::Cluster, a1: &R, a2: &wheelhouse_kinds::framework::view::Key, a3: &mut R::Memory) -> Option<wheelhouse_base::Timestamp> { <wheelhouse_kinds::reconciler::testing::Cluster>::settle::<R>(a0, a1, a2, a3) }
fn f2556(a0: &mut wheelhouse_kinds::reconciler::testing::Cluster, a1: u64) { <wheelhouse_kinds::reconciler::testing::Cluster>::wait(a0, a1) }
fn f2557(x: Of<wheelhouse_kinds::reconciler::testing::Cluster>) -> Of<impl ?Sized + Send + Sync + Unpin + Default> { x }
const _: wheelhouse_base::Timestamp = wheelhouse_kinds::reconciler::testing::NOW;
fn f2559() -> World { <World>::new() }
fn f2560(a0: Minor) -> World { <World>::of(a0) }
fn f2561(a0: World, a1: Minor) -> World { <World>::in_minor(a0, a1) }
fn f2562(a0: World, a1: &str) -> World { <World>::with(a0, a1) }
fn f2563(a0: &mut World, a1: serde_json::value::Value) { <World>::put(a0, a1) }
fn f2564(a0: &mut World, a1: &wheelhouse_kinds::framework::view::ObjectRef) { <World>::remove(a0, a1) }
fn f2565<'this>(a0: &'this World) -> &'this View { <World>::view(a0) }
fn f2566(x: Of<World>) -> Of<impl ?Sized + Send + Sync + Unpin + Default> { x }
fn f2567() -> Context<'static> { wheelhouse_kinds::reconciler::testing::context() }
fn f2568(x: wheelhouse_kinds::registry::Profile) { match x { wheelhouse_kinds::registry::Profile::Tenant | wheelhouse_kinds::registry::Profile::System => {} } }
fn f2569(x: Of<wheelhouse_kinds::registry::Profile>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f2570(x: Group) { [x, Group { name: any::<&'static str>(), priority: any::<i32>(), versions: any::<Vec<(&'static str, i32)>>() }]; }
fn f2571(x: Of<Group>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f2572(a0: wheelhouse_kinds::registry::Profile) -> Registry { <Registry>::new(a0) }
fn f2573(a0: wheelhouse_kinds::registry::Profile, a1: Minor) -> Registry { <Registry>::of(a0, a1) }
fn f2574(a0: Minor) -> &'static Registry { <Registry>::builtin(a0) }
fn f2575(a0: &Registry) -> Minor { <Registry>::minor(a0) }
fn f2576(a0: Registry, a1: Arc<dyn wheelhouse_kinds::framework::kind::Kind>) -> Registry { <Registry>::with(a0, a1) }
fn f2577(a0: Registry, a1: &str, a2: &str) -> Registry { <Registry>::without(a0, a1, a2) }
fn f2578<'this>(a0: &'this Registry, a1: &str, a2: &str, a3: &str) -> Option<&'this wheelhouse_kinds::framework::entry::Entry> { <Registry>::resource(a0, a1, a2, a3) }
fn f2579<'this>(a0: &'this Registry, a1: &str, a2: &str, a3: &str) -> Option<&'this wheelhouse_kinds::framework::entry::Entry> { <Registry>::kind(a0, a1, a2, a3) }
fn f2580<'this>(a0: &'this Registry, a1: &str, a2: &str) -> Option<&'this wheelhouse_kinds::framework::entry::Entry> { <Registry>::stored(a0, a1, a2) }
fn f2581<'this>(a0: &'this Registry) -> &'this [wheelhouse_kinds::framework::entry::Entry] { <Registry>::entries(a0) }
fn f2582<'this>(a0: &'this Registry) -> impl Send + Iterator<Item = &'this Arc<dyn wheelhouse_kinds::framework::kind::Kind>> { <Registry>::kinds(a0) }
fn f2583(a0: &Registry) -> Vec<Group> { <Registry>::groups(a0) }
fn f2584(x: Of<Registry>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone> { x }
fn f2585(x: DeviceClassKind) { match x { DeviceClassKind => {} } }
fn f2586(x: Of<DeviceClassKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = DeviceClass>> { x }
fn f2587(x: DeviceTaintRule) { [x, DeviceTaintRule { metadata: any::<k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta>(), spec: any::<DeviceTaintRuleSpec>(), status: any::<Option<DeviceTaintRuleStatus>>() }]; }
fn f2588(a0: &DeviceTaintRule, a1: &str, a2: &str, a3: &str) -> bool { <DeviceTaintRule>::selects(a0, a1, a2, a3) }
fn f2589<'this>(a0: &'this DeviceTaintRule) -> &'this [Condition] { <DeviceTaintRule>::conditions(a0) }
fn f2590(x: Of<DeviceTaintRule>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + k8s_openapi::Resource<Scope = ClusterResourceScope> + ListableResource + k8s_openapi::Metadata<Ty = k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta> + Serialize> { x }
fn f2591<'de>(x: Of<DeviceTaintRule>) -> Of<impl ?Sized + Deserialize<'de>> where DeviceTaintRule: Default { x }
fn f2592(x: DeviceTaintRuleSpec) { [x, DeviceTaintRuleSpec { device_selector: any::<Option<DeviceTaintSelector>>(), taint: any::<DeviceTaint>() }]; }
fn f2593(x: Of<DeviceTaintRuleSpec>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f2594<'de>(x: Of<DeviceTaintRuleSpec>) -> Of<impl ?Sized + Deserialize<'de>> where DeviceTaintRuleSpec: Default { x }
fn f2595(x: DeviceTaintRuleStatus) { [x, DeviceTaintRuleStatus { conditions: any::<Option<Vec<Condition>>>() }]; }
fn f2596(x: Of<DeviceTaintRuleStatus>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f2597<'de>(x: Of<DeviceTaintRuleStatus>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f2598(x: DeviceTaintSelector) { [x, DeviceTaintSelector { driver: any::<Option<String>>(), pool: any::<Option<String>>(), device: any::<Option<String>>() }]; }
fn f2599(x: Of<DeviceTaintSelector>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f2600<'de>(x: Of<DeviceTaintSelector>) -> Of<impl ?Sized + Deserialize<'de>> { x }
const _: usize = wheelhouse_kinds::resource::devicetaintrule::MAX_CONDITIONS;
fn f2602(x: DeviceTaintRuleKind) { match x { DeviceTaintRuleKind => {} } }
fn f2603(x: Of<DeviceTaintRuleKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = DeviceTaintRule>> { x }
fn f2604(x: ResourceClaimKind) { match x { ResourceClaimKind => {} } }
fn f2605(x: Of<ResourceClaimKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = ResourceClaim>> { x }
const _: &str = wheelhouse_kinds::resource::resourceclaim::SPEC;
fn f2607(x: ResourceClaimTemplateKind) { match x { ResourceClaimTemplateKind => {} } }
fn f2608(x: Of<ResourceClaimTemplateKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = ResourceClaimTemplate>> { x }
fn f2609(x: ResourceSliceKind) { match x { ResourceSliceKind => {} } }
fn f2610(x: Of<ResourceSliceKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = ResourceSlice>> { x }
const _: &str = wheelhouse_kinds::resource::GROUP;
fn f2612(x: PriorityClassKind) { match x { PriorityClassKind => {} } }
fn f2613(x: Of<PriorityClassKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = PriorityClass>> { x }
const _: i32 = wheelhouse_kinds::scheduling::priorityclass::HIGHEST_USER_PRIORITY;
const _: [(&str, i32); 2] = wheelhouse_kinds::scheduling::priorityclass::SYSTEM;
fn f2616(x: CSIDriverKind) { match x { CSIDriverKind => {} } }
fn f2617(x: Of<CSIDriverKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = CSIDriver>> { x }
fn f2618(x: CSINodeKind) { match x { CSINodeKind => {} } }
fn f2619(x: Of<CSINodeKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = CSINode>> { x }
fn f2620(x: CSIStorageCapacityKind) { match x { CSIStorageCapacityKind => {} } }
fn f2621(x: Of<CSIStorageCapacityKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = CSIStorageCapacity>> { x }
fn f2622(a0: &BTreeMap<String, String>, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::storage::storageclass::parameters(a0, a1, a2) }
fn f2623(a0: &str, a1: &wheelhouse_meta::field::Path<'_>, a2: &mut ErrorList) { wheelhouse_kinds::storage::storageclass::provisioner(a0, a1, a2) }
fn f2624(x: StorageClassKind) { match x { StorageClassKind => {} } }
fn f2625(x: Of<StorageClassKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = StorageClass>> { x }
fn f2626(x: VolumeAttachmentKind) { match x { VolumeAttachmentKind => {} } }
fn f2627(x: Of<VolumeAttachmentKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = VolumeAttachment>> { x }
fn f2628(x: VacProtectionController) { match x { VacProtectionController => {} } }
fn f2629(x: Of<VacProtectionController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = ()>> { x }
fn f2630(x: VolumeAttributesClassKind) { match x { VolumeAttributesClassKind => {} } }
fn f2631(x: Of<VolumeAttributesClassKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = VolumeAttributesClass>> { x }
const _: u32 = wheelhouse_kinds::storagemigration::storageversionmigration::reconcile::PAGE;
fn f2633(x: wheelhouse_kinds::storagemigration::storageversionmigration::reconcile::Page) { [x, wheelhouse_kinds::storagemigration::storageversionmigration::reconcile::Page::More(any::<String>())]; }
fn f2634(x: wheelhouse_kinds::storagemigration::storageversionmigration::reconcile::Page) { [x, wheelhouse_kinds::storagemigration::storageversionmigration::reconcile::Page::Refused(any::<String>())]; }
fn f2635(x: wheelhouse_kinds::storagemigration::storageversionmigration::reconcile::Page) { match x { wheelhouse_kinds::storagemigration::storageversionmigration::reconcile::Page::More { .. } | wheelhouse_kinds::storagemigration::storageversionmigration::reconcile::Page::Last | wheelhouse_kinds::storagemigration::storageversionmigration::reconcile::Page::Unknown | wheelhouse_kinds::storagemigration::storageversionmigration::reconcile::Page::Refused { .. } => {} } }
fn f2636(x: Of<wheelhouse_kinds::storagemigration::storageversionmigration::reconcile::Page>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + PartialEq + Eq + Serialize> { x }
fn f2637<'de>(x: Of<wheelhouse_kinds::storagemigration::storageversionmigration::reconcile::Page>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f2638(x: MigrationController) { match x { MigrationController => {} } }
fn f2639(x: Of<MigrationController>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Reconciler<Memory = wheelhouse_kinds::storagemigration::storageversionmigration::reconcile::Memory>> { x }
fn f2640(x: Of<wheelhouse_kinds::storagemigration::storageversionmigration::reconcile::Memory>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Default> { x }
fn f2641(x: wheelhouse_kinds::storagemigration::storageversionmigration::GroupResource) { [x, wheelhouse_kinds::storagemigration::storageversionmigration::GroupResource { group: any::<String>(), resource: any::<String>() }]; }
fn f2642(x: Of<wheelhouse_kinds::storagemigration::storageversionmigration::GroupResource>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize + Display> { x }
fn f2643<'de>(x: Of<wheelhouse_kinds::storagemigration::storageversionmigration::GroupResource>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_kinds::storagemigration::storageversionmigration::GroupResource: Default { x }
fn f2644(x: StorageVersionMigration) { [x, StorageVersionMigration { metadata: any::<k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta>(), spec: any::<StorageVersionMigrationSpec>(), status: any::<Option<StorageVersionMigrationStatus>>() }]; }
fn f2645<'this>(a0: &'this StorageVersionMigration) -> &'this [Condition] { <StorageVersionMigration>::conditions(a0) }
fn f2646(a0: &StorageVersionMigration, a1: &str) -> bool { <StorageVersionMigration>::is(a0, a1) }
fn f2647(x: Of<StorageVersionMigration>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + k8s_openapi::Resource<Scope = ClusterResourceScope> + ListableResource + k8s_openapi::Metadata<Ty = k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta> + Serialize> { x }
fn f2648<'de>(x: Of<StorageVersionMigration>) -> Of<impl ?Sized + Deserialize<'de>> where StorageVersionMigration: Default { x }
fn f2649(x: StorageVersionMigrationSpec) { [x, StorageVersionMigrationSpec { resource: any::<wheelhouse_kinds::storagemigration::storageversionmigration::GroupResource>() }]; }
fn f2650(x: Of<StorageVersionMigrationSpec>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f2651<'de>(x: Of<StorageVersionMigrationSpec>) -> Of<impl ?Sized + Deserialize<'de>> where StorageVersionMigrationSpec: Default { x }
fn f2652(x: StorageVersionMigrationStatus) { [x, StorageVersionMigrationStatus { conditions: any::<Option<Vec<Condition>>>(), resource_version: any::<Option<String>>() }]; }
fn f2653(x: Of<StorageVersionMigrationStatus>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f2654<'de>(x: Of<StorageVersionMigrationStatus>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f2655(x: StorageVersionMigrationKind) { match x { StorageVersionMigrationKind => {} } }
fn f2656(x: Of<StorageVersionMigrationKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + TypedKind<Object = StorageVersionMigration>> { x }
fn f2657() -> *const &'static [KindInfo] { &wheelhouse_kinds::virtuals::ALL }
fn f2658(x: Comparison) { [x, Comparison { removed: any::<Set>(), modified: any::<Set>(), added: any::<Set>() }]; }
fn f2659(x: Of<Comparison>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq> { x }
fn f2660(x: ConfigurationError) { [x, ConfigurationError::Typed(any::<String>())]; }
fn f2661(x: ConfigurationError) { [x, ConfigurationError::Atomic(any::<Vec<String>>())]; }
fn f2662(x: ConfigurationError) { match x { ConfigurationError::Typed { .. } | ConfigurationError::Atomic { .. } => {} } }
fn f2663(x: Of<ConfigurationError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f2664(a0: &serde_json::value::Value, a1: &serde_json::value::Value, a2: &Schema) -> std::result::Result<serde_json::value::Value, ConfigurationError> { wheelhouse_meta::apply::merge_configuration(a0, a1, a2) }
fn f2665(a0: &Conflicts) -> Status { <Conflicts>::to_status(a0) }
fn f2666(x: Of<Conflicts>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq> { x }
fn f2667(a0: &serde_json::value::Value, a1: &serde_json::value::Value, a2: &Manager<'_>, a3: &Schema) -> (Option<serde_json::value::Value>, bool) { wheelhouse_meta::apply::compare_paths(a0, a1, a2, a3) }
fn f2668(a0: &mut Vec<serde_json::value::Value>) { wheelhouse_meta::apply::normalise_entries(a0) }
const _: &str = wheelhouse_meta::apply::LAST_APPLIED;
const _: usize = wheelhouse_meta::apply::MAX_UPDATE_MANAGERS;
fn f2671(a0: &[serde_json::value::Value]) -> std::result::Result<Managed, ManagedError> { <Managed>::decode(a0) }
fn f2672(a0: &Managed) -> Vec<serde_json::value::Value> { <Managed>::encode(a0) }
fn f2673(a0: &Managed) -> bool { <Managed>::is_empty(a0) }
fn f2674<'this>(a0: &'this Managed) -> impl Send + Iterator<Item = (&'this ManagerId, &'this Owned)> { <Managed>::iter(a0) }
fn f2675(x: Of<Managed>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq> { x }
fn f2676(x: ManagedError) { [x, ManagedError::MissingType(any::<usize>())]; }
fn f2677(x: ManagedError) { [x, ManagedError::WrongType { text: any::<String>(), entry: any::<usize>() }]; }
fn f2678(x: ManagedError) { [x, ManagedError::Fields(any::<FieldsError>())]; }
fn f2679(x: ManagedError) { match x { ManagedError::Operation | ManagedError::ApiVersion | ManagedError::MissingType { .. } | ManagedError::WrongType { .. } | ManagedError::Fields { .. } => {} } }
fn f2680(x: Of<ManagedError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display + From<FieldsError>> { x }
fn f2681(x: ManagerId) { [x, ManagerId { manager: any::<String>(), operation: any::<wheelhouse_meta::apply::Operation>(), api_version: any::<String>(), subresource: any::<String>() }]; }
fn f2682(x: Of<ManagerId>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + PartialOrd + Ord + Hash> { x }
fn f2683(x: wheelhouse_meta::apply::Operation) { match x { wheelhouse_meta::apply::Operation::Apply | wheelhouse_meta::apply::Operation::Update => {} } }
fn f2684(a0: wheelhouse_meta::apply::Operation) -> &'static str { <wheelhouse_meta::apply::Operation>::as_str(a0) }
fn f2685(x: Of<wheelhouse_meta::apply::Operation>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + PartialOrd + Ord + Hash> { x }
fn f2686(x: Owned) { [x, Owned { set: any::<Set>(), api_version: any::<String>(), time: any::<Option<String>>() }]; }
fn f2687(x: Of<Owned>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f2688<'a>(x: Manager<'a>) { [x, Manager { name: any::<&'a str>(), api_version: any::<&'a str>(), subresource: any::<&'a str>(), reset_fields: any::<&'a [&'a [&'a str]]>(), now: any::<wheelhouse_base::Timestamp>() }]; }
fn f2689<'a>(x: Of<Manager<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug> { x }
fn f2690<'a>(x: SingleVersion<'a>) { [x, SingleVersion { api_version: any::<&'a str>(), schema: any::<&'a Schema>() }]; }
fn f2691<'a>(x: Of<SingleVersion<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug> { x }
fn f2692<'any>(x: Of<SingleVersion<'any>>) -> Of<impl ?Sized + wheelhouse_meta::apply::Versions> { x }
fn f2693<'this, This: ?Sized + wheelhouse_meta::apply::Versions>(a0: &'this This, a1: &str) -> Option<&'this Schema> { <This as wheelhouse_meta::apply::Versions>::schema(a0, a1) }
fn f2694<This: ?Sized + wheelhouse_meta::apply::Versions>(a0: &This, a1: &serde_json::value::Value, a2: &str) -> Option<serde_json::value::Value> { <This as wheelhouse_meta::apply::Versions>::convert(a0, a1, a2) }
fn f2695(x: &dyn wheelhouse_meta::apply::Versions) {}
struct S2696<T>(T); impl<This> wheelhouse_meta::apply::Versions for S2696<(This)> where Self:  { fn schema(self: &Self, _: &str) -> Option<&Schema> { loop {} } fn convert(self: &Self, _: &serde_json::value::Value, _: &str) -> Option<serde_json::value::Value> { loop {} } }
fn f2697(a0: &str, a1: &str) -> String { wheelhouse_meta::apply::manager_name(a0, a1) }
fn f2698(x: ParsePathElementError) { [x, ParsePathElementError::MissingColon(any::<String>())]; }
fn f2699(x: ParsePathElementError) { [x, ParsePathElementError::Json { text: any::<String>(), reason: any::<String>() }]; }
fn f2700(x: ParsePathElementError) { [x, ParsePathElementError::Index(any::<String>())]; }
fn f2701(x: ParsePathElementError) { match x { ParsePathElementError::TooShort | ParsePathElementError::MissingColon { .. } | ParsePathElementError::UnknownType | ParsePathElementError::Json { .. } | ParsePathElementError::Index { .. } => {} } }
fn f2702(x: Of<ParsePathElementError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f2703(x: Of<FieldsError>) -> Of<impl ?Sized + From<ParsePathElementError>> { x }
fn f2704(x: PathElement) { [x, PathElement::Field(any::<String>())]; }
fn f2705(x: PathElement) { [x, PathElement::Key(any::<Vec<(String, wheelhouse_meta::apply::Scalar)>>())]; }
fn f2706(x: PathElement) { [x, PathElement::Value(any::<wheelhouse_meta::apply::Scalar>())]; }
fn f2707(x: PathElement) { [x, PathElement::Index(any::<i64>())]; }
fn f2708(x: PathElement) { match x { PathElement::Field { .. } | PathElement::Key { .. } | PathElement::Value { .. } | PathElement::Index { .. } => {} } }
fn f2709(a0: impl Into<String>) -> PathElement { <PathElement>::field(a0) }
fn f2710(a0: &PathElement) -> String { <PathElement>::encode(a0) }
fn f2711(a0: &str) -> std::result::Result<PathElement, ParsePathElementError> { <PathElement>::decode(a0) }
fn f2712(x: Of<PathElement>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + PartialOrd + Ord + Display> { x }
fn f2713(x: wheelhouse_meta::apply::Scalar) { [x, wheelhouse_meta::apply::Scalar(any::<serde_json::value::Value>())]; }
fn f2714(x: Of<wheelhouse_meta::apply::Scalar>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Display + Ord + PartialOrd + PartialEq + Eq> { x }
fn f2715(a0: &[PathElement]) -> String { wheelhouse_meta::apply::print_path(a0) }
fn f2716<'a>(x: Of<ReplicaPaths<'a>>) -> Of<&'a [(&'a str, Option<&'a [&'a str]>)]> { x }
fn f2717(a0: &[serde_json::value::Value], a1: &[serde_json::value::Value], a2: &str, a3: ReplicaPaths<'_>) -> std::result::Result<Vec<serde_json::value::Value>, ManagedError> { wheelhouse_meta::apply::managed_fields_of_parent(a0, a1, a2, a3) }
fn f2718(a0: &[serde_json::value::Value], a1: ReplicaPaths<'_>) -> std::result::Result<Vec<serde_json::value::Value>, ManagedError> { wheelhouse_meta::apply::managed_fields_of_scale(a0, a1) }
fn f2719(x: ApplyError) { [x, ApplyError::WrongType(any::<GroupVersionKind>())]; }
fn f2720(x: ApplyError) { [x, ApplyError::LiveManagedFields(any::<ManagedError>())]; }
fn f2721(x: ApplyError) { [x, ApplyError::Typed { object: any::<String>(), errors: any::<String>() }]; }
fn f2722(x: ApplyError) { [x, ApplyError::Undeclared(any::<String>())]; }
fn f2723(x: ApplyError) { [x, ApplyError::Conflicts(any::<Conflicts>())]; }
fn f2724(x: ApplyError) { [x, ApplyError::NoSchema(any::<String>())]; }
fn f2725(x: ApplyError) { match x { ApplyError::WrongType { .. } | ApplyError::ManagedFieldsSent | ApplyError::LiveManagedFields { .. } | ApplyError::Typed { .. } | ApplyError::Undeclared { .. } | ApplyError::Conflicts { .. } | ApplyError::NoSchema { .. } => {} } }
fn f2726(a0: ApplyError) -> Status { <ApplyError>::into_status(a0) }
fn f2727(x: Of<ApplyError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + std::error::Error + Display> { x }
fn f2728(x: Of<Status>) -> Of<impl ?Sized + From<ApplyError>> { x }
fn f2729(a0: &serde_json::value::Value, a1: &serde_json::value::Value, a2: &Manager<'_>, a3: bool, a4: &dyn wheelhouse_meta::apply::Versions) -> std::result::Result<serde_json::value::Value, ApplyError> { wheelhouse_meta::apply::apply(a0, a1, a2, a3, a4) }
fn f2730(a0: &serde_json::value::Value, a1: &GroupVersionKind) -> std::result::Result<(), ApplyError> { wheelhouse_meta::apply::check_type(a0, a1) }
fn f2731(x: FieldsError) { [x, FieldsError::Element(any::<ParsePathElementError>())]; }
fn f2732(x: FieldsError) { match x { FieldsError::NotAnObject | FieldsError::TooDeep | FieldsError::Element { .. } => {} } }
fn f2733(x: Of<FieldsError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display + From<ParsePathElementError>> { x }
fn f2734(x: Of<ManagedError>) -> Of<impl ?Sized + From<FieldsError>> { x }
fn f2735(x: wheelhouse_meta::apply::Node) { [x, wheelhouse_meta::apply::Node { member: any::<bool>(), children: any::<Set>() }]; }
fn f2736(a0: &wheelhouse_meta::apply::Node) -> bool { <wheelhouse_meta::apply::Node>::is_empty(a0) }
fn f2737(x: Of<wheelhouse_meta::apply::Node>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq> { x }
fn f2738() -> Set { <Set>::new() }
fn f2739(a0: &[&[&str]]) -> Set { <Set>::from_fields(a0) }
fn f2740(a0: &Set) -> bool { <Set>::is_empty(a0) }
fn f2741(a0: &mut Set, a1: &[PathElement]) { <Set>::insert(a0, a1) }
fn f2742(a0: &mut Set, a1: PathElement, a2: wheelhouse_meta::apply::Node) { <Set>::put(a0, a1, a2) }
fn f2743(a0: &Set, a1: &[PathElement]) -> bool { <Set>::contains(a0, a1) }
fn f2744<'this>(a0: &'this Set, a1: &PathElement) -> Option<&'this wheelhouse_meta::apply::Node> { <Set>::get(a0, a1) }
fn f2745(a0: &mut Set, a1: Set) { <Set>::extend(a0, a1) }
fn f2746(a0: &mut Set, a1: &Set) { <Set>::subtract(a0, a1) }
fn f2747(a0: &mut Set, a1: &Set) { <Set>::subtract_below(a0, a1) }
fn f2748(a0: &Set, a1: &Set) -> Set { <Set>::union(a0, a1) }
fn f2749(a0: &Set, a1: &Set) -> Set { <Set>::difference(a0, a1) }
fn f2750(a0: &Set, a1: &Set) -> Set { <Set>::intersection(a0, a1) }
fn f2751(a0: &Set, a1: &Set) -> bool { <Set>::is_subset(a0, a1) }
fn f2752(a0: &Set) -> Vec<Vec<PathElement>> { <Set>::paths(a0) }
fn f2753(a0: &Set, a1: &Schema) -> Set { <Set>::with_named_fields(a0, a1) }
fn f2754(a0: &mut Set, a1: &Schema) { <Set>::reconcile_with(a0, a1) }
fn f2755(a0: &Set) -> serde_json::value::Value { <Set>::to_fields_v1(a0) }
fn f2756(a0: &serde_json::value::Value) -> std::result::Result<Set, FieldsError> { <Set>::from_fields_v1(a0) }
fn f2757(x: Of<Set>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq> { x }
fn f2758(a0: &serde_json::value::Value, a1: serde_json::value::Value, a2: &Manager<'_>, a3: &dyn wheelhouse_meta::apply::Versions) -> serde_json::value::Value { wheelhouse_meta::apply::update(a0, a1, a2, a3) }
fn f2759(x: GoDuration) { [x, GoDuration(any::<i64>())]; }
const fn f2760(a0: i64) -> GoDuration { <GoDuration>::from_secs(a0) }
fn f2761(a0: &str) -> std::result::Result<GoDuration, ParseDurationError> { <GoDuration>::parse(a0) }
fn f2762(x: Of<GoDuration>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + PartialEq + Eq + PartialOrd + Ord + Hash + Display> { x }
fn f2763(x: ParseDurationError) { [x, ParseDurationError::Invalid(any::<String>())]; }
fn f2764(x: ParseDurationError) { [x, ParseDurationError::MissingUnit(any::<String>())]; }
fn f2765(x: ParseDurationError) { [x, ParseDurationError::UnknownUnit { unit: any::<String>(), text: any::<String>() }]; }
fn f2766(x: ParseDurationError) { match x { ParseDurationError::Invalid { .. } | ParseDurationError::MissingUnit { .. } | ParseDurationError::UnknownUnit { .. } => {} } }
fn f2767(x: Of<ParseDurationError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f2768(a0: i64) -> String { wheelhouse_meta::duration::human_duration(a0) }
fn f2769(x: BadValue) { [x, BadValue::Value(any::<serde_json::value::Value>())]; }
fn f2770(x: BadValue) { [x, BadValue::Text(any::<String>())]; }
fn f2771(x: BadValue) { match x { BadValue::Omitted | BadValue::Null | BadValue::Value { .. } | BadValue::Text { .. } => {} } }
fn f2772<T: Serialize>(a0: &T) -> BadValue { <BadValue>::typed::<T>(a0) }
fn f2773(x: Of<BadValue>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + From<String> + From<serde_json::value::Value> + From<i32> + From<i64> + From<u32> + From<u64> + From<usize> + From<f64> + From<bool> + Display> { x }
fn f2774<'any>(x: Of<BadValue>) -> Of<impl ?Sized + From<&'any str> + From<&'any String> + From<&'any serde_json::value::Value>> { x }
fn f2775<T>(x: Of<BadValue>) -> Of<impl ?Sized + From<Option<T>>> where BadValue: From<T> { x }
fn f2776() -> ErrorList { <ErrorList>::new() }
fn f2777(a0: &mut ErrorList, a1: FieldError) { <ErrorList>::push(a0, a1) }
fn f2778(a0: &ErrorList) -> bool { <ErrorList>::is_empty(a0) }
fn f2779(a0: &ErrorList) -> usize { <ErrorList>::len(a0) }
fn f2780<'this>(a0: &'this ErrorList) -> Iter<'this, FieldError> { <ErrorList>::iter(a0) }
fn f2781(a0: &ErrorList) -> String { <ErrorList>::aggregate(a0) }
fn f2782(x: Of<ErrorList>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + From<Vec<FieldError>> + Extend<FieldError> + FromIterator<FieldError> + IntoIterator<Item = FieldError, IntoIter = IntoIter<FieldError>>> { x }
fn f2783<'a>(x: Of<&'a ErrorList>) -> Of<impl ?Sized + IntoIterator<Item = &'a FieldError, IntoIter = Iter<'a, FieldError>>> { x }
fn f2784(x: FieldError) { [x, FieldError { kind: any::<FieldErrorKind>(), field: any::<String>(), bad_value: any::<BadValue>(), detail: any::<String>() }]; }
fn f2785(a0: &wheelhouse_meta::field::Path<'_>, a1: impl Into<BadValue>) -> FieldError { <FieldError>::not_found(a0, a1) }
fn f2786(a0: &wheelhouse_meta::field::Path<'_>, a1: impl Into<String>) -> FieldError { <FieldError>::required(a0, a1) }
fn f2787(a0: &wheelhouse_meta::field::Path<'_>, a1: impl Into<BadValue>) -> FieldError { <FieldError>::duplicate(a0, a1) }
fn f2788(a0: &wheelhouse_meta::field::Path<'_>, a1: impl Into<BadValue>, a2: impl Into<String>) -> FieldError { <FieldError>::invalid(a0, a1, a2) }
fn f2789<S: AsRef<str>>(a0: &wheelhouse_meta::field::Path<'_>, a1: impl Into<BadValue>, a2: &[S]) -> FieldError { <FieldError>::not_supported::<S>(a0, a1, a2) }
fn f2790(a0: &wheelhouse_meta::field::Path<'_>, a1: impl Into<String>) -> FieldError { <FieldError>::forbidden(a0, a1) }
fn f2791(a0: &wheelhouse_meta::field::Path<'_>, a1: usize) -> FieldError { <FieldError>::too_long(a0, a1) }
fn f2792(a0: &wheelhouse_meta::field::Path<'_>, a1: usize, a2: usize) -> FieldError { <FieldError>::too_many(a0, a1, a2) }
fn f2793(a0: &wheelhouse_meta::field::Path<'_>, a1: impl Into<BadValue>) -> FieldError { <FieldError>::immutable(a0, a1) }
fn f2794(a0: &wheelhouse_meta::field::Path<'_>, a1: impl Into<BadValue>, a2: impl Into<String>) -> FieldError { <FieldError>::type_invalid(a0, a1, a2) }
fn f2795(a0: &wheelhouse_meta::field::Path<'_>, a1: impl Display) -> FieldError { <FieldError>::internal(a0, a1) }
fn f2796(a0: FieldError, a1: impl Into<String>) -> FieldError { <FieldError>::with_detail(a0, a1) }
fn f2797(a0: &FieldError) -> String { <FieldError>::body(a0) }
fn f2798(x: Of<FieldError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Display + std::error::Error> { x }
fn f2799(x: Of<ErrorList>) -> Of<impl ?Sized + Extend<FieldError> + FromIterator<FieldError>> { x }
fn f2800(x: FieldErrorKind) { match x { FieldErrorKind::NotFound | FieldErrorKind::Required | FieldErrorKind::Duplicate | FieldErrorKind::Invalid | FieldErrorKind::NotSupported | FieldErrorKind::Forbidden | FieldErrorKind::TooLong | FieldErrorKind::TooMany | FieldErrorKind::Internal | FieldErrorKind::TypeInvalid => {} } }
fn f2801(a0: FieldErrorKind, a1: &str) -> Option<&str> { <FieldErrorKind>::strip(a0, a1) }
fn f2802(a0: FieldErrorKind) -> &'static str { <FieldErrorKind>::reason(a0) }
fn f2803(x: Of<FieldErrorKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + Hash + PartialOrd + Ord + Display> { x }
const fn f2804<'a>(a0: &'a str) -> wheelhouse_meta::field::Path<'a> { <wheelhouse_meta::field::Path<'a>>::new(a0) }
const fn f2805<'a>() -> wheelhouse_meta::field::Path<'a> { <wheelhouse_meta::field::Path<'a>>::root() }
fn f2806<'a, 'b>(a0: &'b wheelhouse_meta::field::Path<'a>, a1: &'b str) -> wheelhouse_meta::field::Path<'b> where 'a: 'b { <wheelhouse_meta::field::Path<'a>>::child(a0, a1) }
fn f2807<'a, 'b>(a0: &'b wheelhouse_meta::field::Path<'a>, a1: usize) -> wheelhouse_meta::field::Path<'b> where 'a: 'b { <wheelhouse_meta::field::Path<'a>>::index(a0, a1) }
fn f2808<'a, 'b>(a0: &'b wheelhouse_meta::field::Path<'a>, a1: &'b str) -> wheelhouse_meta::field::Path<'b> where 'a: 'b { <wheelhouse_meta::field::Path<'a>>::key(a0, a1) }
fn f2809<'a>(x: Of<wheelhouse_meta::field::Path<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug> { x }
fn f2810<'any>(x: Of<wheelhouse_meta::field::Path<'any>>) -> Of<impl ?Sized + Display> { x }
fn f2811(x: Of<wheelhouse_meta::goregex::Error>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f2812(a0: &str) -> std::result::Result<String, wheelhouse_meta::goregex::Error> { wheelhouse_meta::goregex::translate(a0) }
fn f2813(a0: &str) -> std::result::Result<Pattern, wheelhouse_meta::goregex::Error> { <Pattern>::new(a0) }
fn f2814(a0: &Pattern, a1: &str) -> bool { <Pattern>::is_match(a0, a1) }
fn f2815(a0: &Pattern) -> usize { <Pattern>::size(a0) }
fn f2816(x: Of<Pattern>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
fn f2817(a0: &str) -> String { wheelhouse_meta::gotext::quote(a0) }
fn f2818(a0: char) -> bool { wheelhouse_meta::gotext::is_printable(a0) }
fn f2819(a0: &serde_json::value::Value) -> String { wheelhouse_meta::gotext::plain(a0) }
fn f2820(a0: f64) -> String { wheelhouse_meta::gotext::float(a0) }
fn f2821(a0: &serde_json::value::Value) -> String { wheelhouse_meta::gotext::json(a0) }
fn f2822(a0: &str) -> String { wheelhouse_meta::gotext::escape_html(a0) }
fn f2823(x: GroupVersion) { [x, GroupVersion { group: any::<String>(), version: any::<String>() }]; }
fn f2824(a0: impl Into<String>, a1: impl Into<String>) -> GroupVersion { <GroupVersion>::new(a0, a1) }
fn f2825(a0: &str) -> std::result::Result<GroupVersion, ParseGroupVersionError> { <GroupVersion>::parse(a0) }
fn f2826(a0: &GroupVersion, a1: impl Into<String>) -> GroupVersionKind { <GroupVersion>::with_kind(a0, a1) }
fn f2827(a0: &GroupVersion, a1: impl Into<String>) -> GroupVersionResource { <GroupVersion>::with_resource(a0, a1) }
fn f2828(x: Of<GroupVersion>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Hash + PartialOrd + Ord + Default + Serialize + Display> { x }
fn f2829<'de>(x: Of<GroupVersion>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f2830(x: ParseGroupVersionError) { [x, ParseGroupVersionError { text: any::<String>() }]; }
fn f2831(x: Of<ParseGroupVersionError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f2832(x: GroupKind) { [x, GroupKind { group: any::<String>(), kind: any::<String>() }]; }
fn f2833(a0: impl Into<String>, a1: impl Into<String>) -> GroupKind { <GroupKind>::new(a0, a1) }
fn f2834(x: Of<GroupKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Hash + PartialOrd + Ord + Default + Display> { x }
fn f2835(x: wheelhouse_meta::gvk::GroupResource) { [x, wheelhouse_meta::gvk::GroupResource { group: any::<String>(), resource: any::<String>() }]; }
fn f2836(a0: impl Into<String>, a1: impl Into<String>) -> wheelhouse_meta::gvk::GroupResource { <wheelhouse_meta::gvk::GroupResource>::new(a0, a1) }
fn f2837(a0: &wheelhouse_meta::gvk::GroupResource) -> bool { <wheelhouse_meta::gvk::GroupResource>::is_empty(a0) }
fn f2838(x: Of<wheelhouse_meta::gvk::GroupResource>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Hash + PartialOrd + Ord + Default + Display> { x }
fn f2839(x: GroupVersionKind) { [x, GroupVersionKind { group: any::<String>(), version: any::<String>(), kind: any::<String>() }]; }
fn f2840(a0: impl Into<String>, a1: impl Into<String>, a2: impl Into<String>) -> GroupVersionKind { <GroupVersionKind>::new(a0, a1, a2) }
fn f2841(a0: &GroupVersionKind) -> GroupVersion { <GroupVersionKind>::group_version(a0) }
fn f2842(a0: &GroupVersionKind) -> GroupKind { <GroupVersionKind>::group_kind(a0) }
fn f2843(a0: &GroupVersionKind) -> String { <GroupVersionKind>::api_version(a0) }
fn f2844(x: Of<GroupVersionKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Hash + PartialOrd + Ord + Default + Display> { x }
fn f2845(x: GroupVersionResource) { [x, GroupVersionResource { group: any::<String>(), version: any::<String>(), resource: any::<String>() }]; }
fn f2846(a0: impl Into<String>, a1: impl Into<String>, a2: impl Into<String>) -> GroupVersionResource { <GroupVersionResource>::new(a0, a1, a2) }
fn f2847(a0: &GroupVersionResource) -> GroupVersion { <GroupVersionResource>::group_version(a0) }
fn f2848(a0: &GroupVersionResource) -> wheelhouse_meta::gvk::GroupResource { <GroupVersionResource>::group_resource(a0) }
fn f2849(x: Of<GroupVersionResource>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Hash + PartialOrd + Ord + Default + Display> { x }
fn f2850(x: wheelhouse_meta::intstr::IntOrString) { [x, wheelhouse_meta::intstr::IntOrString::Int(any::<i32>())]; }
fn f2851(x: wheelhouse_meta::intstr::IntOrString) { [x, wheelhouse_meta::intstr::IntOrString::String(any::<String>())]; }
fn f2852(x: wheelhouse_meta::intstr::IntOrString) { match x { wheelhouse_meta::intstr::IntOrString::Int { .. } | wheelhouse_meta::intstr::IntOrString::String { .. } => {} } }
fn f2853(a0: &serde_json::value::Value) -> Option<wheelhouse_meta::intstr::IntOrString> { <wheelhouse_meta::intstr::IntOrString>::from_json(a0) }
fn f2854(a0: &wheelhouse_meta::intstr::IntOrString) -> serde_json::value::Value { <wheelhouse_meta::intstr::IntOrString>::to_json(a0) }
fn f2855(a0: &wheelhouse_meta::intstr::IntOrString, a1: i64, a2: bool) -> std::result::Result<i64, ScaleError> { <wheelhouse_meta::intstr::IntOrString>::scaled(a0, a1, a2) }
fn f2856(a0: &wheelhouse_meta::intstr::IntOrString) -> bool { <wheelhouse_meta::intstr::IntOrString>::is_percent(a0) }
fn f2857(x: Of<wheelhouse_meta::intstr::IntOrString>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Display> { x }
fn f2858(x: ScaleError) { [x, ScaleError::NotANumber { text: any::<String>(), digits: any::<String>() }]; }
fn f2859(x: ScaleError) { match x { ScaleError::Missing | ScaleError::NotAPercentage | ScaleError::NotANumber { .. } => {} } }
fn f2860(x: Of<ScaleError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f2861(a0: Option<&serde_json::value::Value>, a1: i64, a2: bool) -> std::result::Result<i64, ScaleError> { wheelhouse_meta::intstr::scaled_field(a0, a1, a2) }
fn f2862<'this, This: ?Sized + wheelhouse_meta::object::Object>(a0: &'this This, a1: &str) -> Option<&'this serde_json::value::Value> { <This as wheelhouse_meta::object::Object>::field(a0, a1) }
fn f2863<'this, This: ?Sized + wheelhouse_meta::object::Object>(a0: &'this This) -> Option<&'this serde_json::map::Map<String, serde_json::value::Value>> { <This as wheelhouse_meta::object::Object>::metadata(a0) }
fn f2864<'this, This: ?Sized + wheelhouse_meta::object::Object>(a0: &'this mut This) -> &'this mut serde_json::map::Map<String, serde_json::value::Value> { <This as wheelhouse_meta::object::Object>::metadata_mut(a0) }
fn f2865<'this, This: ?Sized + wheelhouse_meta::object::Object>(a0: &'this This, a1: &str) -> &'this str { <This as wheelhouse_meta::object::Object>::meta_text(a0, a1) }
fn f2866<'this, This: ?Sized + wheelhouse_meta::object::Object>(a0: &'this This, a1: &str) -> Option<&'this serde_json::map::Map<String, serde_json::value::Value>> { <This as wheelhouse_meta::object::Object>::meta_map(a0, a1) }
fn f2867<'this, This: ?Sized + wheelhouse_meta::object::Object>(a0: &'this This, a1: &str) -> &'this [serde_json::value::Value] { <This as wheelhouse_meta::object::Object>::meta_list(a0, a1) }
fn f2868<'this, This: ?Sized + wheelhouse_meta::object::Object>(a0: &'this This) -> &'this str { <This as wheelhouse_meta::object::Object>::api_version(a0) }
fn f2869<'this, This: ?Sized + wheelhouse_meta::object::Object>(a0: &'this This) -> &'this str { <This as wheelhouse_meta::object::Object>::kind(a0) }
fn f2870<This: ?Sized + wheelhouse_meta::object::Object>(a0: &This) -> Option<GroupVersionKind> { <This as wheelhouse_meta::object::Object>::group_version_kind(a0) }
fn f2871<'this, This: ?Sized + wheelhouse_meta::object::Object>(a0: &'this This) -> &'this str { <This as wheelhouse_meta::object::Object>::name(a0) }
fn f2872<'this, This: ?Sized + wheelhouse_meta::object::Object>(a0: &'this This) -> &'this str { <This as wheelhouse_meta::object::Object>::namespace(a0) }
fn f2873<'this, This: ?Sized + wheelhouse_meta::object::Object>(a0: &'this This) -> &'this str { <This as wheelhouse_meta::object::Object>::uid(a0) }
fn f2874<'this, This: ?Sized + wheelhouse_meta::object::Object>(a0: &'this This) -> &'this str { <This as wheelhouse_meta::object::Object>::resource_version(a0) }
fn f2875<This: ?Sized + wheelhouse_meta::object::Object>(a0: &This) -> i64 { <This as wheelhouse_meta::object::Object>::generation(a0) }
fn f2876<'this, This: ?Sized + wheelhouse_meta::object::Object>(a0: &'this This) -> Option<&'this serde_json::map::Map<String, serde_json::value::Value>> { <This as wheelhouse_meta::object::Object>::labels(a0) }
fn f2877<'this, This: ?Sized + wheelhouse_meta::object::Object>(a0: &'this This, a1: &str) -> Option<&'this str> { <This as wheelhouse_meta::object::Object>::label(a0, a1) }
fn f2878<'this, This: ?Sized + wheelhouse_meta::object::Object>(a0: &'this This) -> Option<&'this serde_json::map::Map<String, serde_json::value::Value>> { <This as wheelhouse_meta::object::Object>::annotations(a0) }
fn f2879<'this, This: ?Sized + wheelhouse_meta::object::Object>(a0: &'this This, a1: &str) -> Option<&'this str> { <This as wheelhouse_meta::object::Object>::annotation(a0, a1) }
fn f2880<'this, This: ?Sized + wheelhouse_meta::object::Object>(a0: &'this This) -> impl Iterator<Item = &'this str> { <This as wheelhouse_meta::object::Object>::finalizers(a0) }
fn f2881<'this, This: ?Sized + wheelhouse_meta::object::Object>(a0: &'this This) -> impl Iterator<Item = OwnerRef<'this>> { <This as wheelhouse_meta::object::Object>::owner_references(a0) }
fn f2882<'this, This: ?Sized + wheelhouse_meta::object::Object>(a0: &'this This) -> Option<OwnerRef<'this>> { <This as wheelhouse_meta::object::Object>::controller(a0) }
fn f2883<This: ?Sized + wheelhouse_meta::object::Object>(a0: &This) -> Option<wheelhouse_base::Timestamp> { <This as wheelhouse_meta::object::Object>::creation_timestamp(a0) }
fn f2884<This: ?Sized + wheelhouse_meta::object::Object>(a0: &This) -> Option<wheelhouse_base::Timestamp> { <This as wheelhouse_meta::object::Object>::deletion_timestamp(a0) }
fn f2885<This: ?Sized + wheelhouse_meta::object::Object>(a0: &This) -> bool { <This as wheelhouse_meta::object::Object>::is_being_deleted(a0) }
struct S2886<T>(T); impl<This> wheelhouse_meta::object::Object for S2886<(This)> where Self:  { fn field(self: &Self, _: &str) -> Option<&serde_json::value::Value> { loop {} } fn metadata(self: &Self) -> Option<&serde_json::map::Map<String, serde_json::value::Value>> { loop {} } fn metadata_mut(self: &mut Self) -> &mut serde_json::map::Map<String, serde_json::value::Value> { loop {} } }
struct S2887<T>(T); impl<This> wheelhouse_meta::object::Object for S2887<(This)> where Self:  { fn field(self: &Self, _: &str) -> Option<&serde_json::value::Value> { loop {} } fn metadata(self: &Self) -> Option<&serde_json::map::Map<String, serde_json::value::Value>> { loop {} } fn metadata_mut(self: &mut Self) -> &mut serde_json::map::Map<String, serde_json::value::Value> { loop {} } fn meta_text(self: &Self, _: &str) -> &str { loop {} } fn meta_map(self: &Self, _: &str) -> Option<&serde_json::map::Map<String, serde_json::value::Value>> { loop {} } fn meta_list(self: &Self, _: &str) -> &[serde_json::value::Value] { loop {} } fn api_version(self: &Self) -> &str { loop {} } fn kind(self: &Self) -> &str { loop {} } fn group_version_kind(self: &Self) -> Option<GroupVersionKind> { loop {} } fn name(self: &Self) -> &str { loop {} } fn namespace(self: &Self) -> &str { loop {} } fn uid(self: &Self) -> &str { loop {} } fn resource_version(self: &Self) -> &str { loop {} } fn generation(self: &Self) -> i64 { loop {} } fn labels(self: &Self) -> Option<&serde_json::map::Map<String, serde_json::value::Value>> { loop {} } fn label(self: &Self, _: &str) -> Option<&str> { loop {} } fn annotations(self: &Self) -> Option<&serde_json::map::Map<String, serde_json::value::Value>> { loop {} } fn annotation(self: &Self, _: &str) -> Option<&str> { loop {} } fn finalizers(self: &Self) -> impl Iterator<Item = &str> { std::iter::empty() } fn owner_references(self: &Self) -> impl Iterator<Item = OwnerRef<'_>> { std::iter::empty() } fn controller(self: &Self) -> Option<OwnerRef<'_>> { loop {} } fn creation_timestamp(self: &Self) -> Option<wheelhouse_base::Timestamp> { loop {} } fn deletion_timestamp(self: &Self) -> Option<wheelhouse_base::Timestamp> { loop {} } fn is_being_deleted(self: &Self) -> bool { loop {} } }
fn f2888(x: Of<serde_json::value::Value>) -> Of<impl ?Sized + wheelhouse_meta::object::Object> { x }
fn f2889<'a>(x: OwnerRef<'a>) { [x, OwnerRef { api_version: any::<&'a str>(), kind: any::<&'a str>(), name: any::<&'a str>(), uid: any::<&'a str>(), controller: any::<bool>(), block_owner_deletion: any::<bool>() }]; }
fn f2890<'a>(a0: &'a serde_json::value::Value) -> OwnerRef<'a> { <OwnerRef<'a>>::from_value(a0) }
fn f2891<'a>(x: Of<OwnerRef<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f2892(x: PartialObject) { [x, PartialObject { api_version: any::<String>(), kind: any::<String>(), metadata: any::<wheelhouse_meta::object::ObjectMeta>() }]; }
fn f2893(a0: &[u8]) -> std::result::Result<PartialObject, serde_json::error::Error> { <PartialObject>::from_slice(a0) }
fn f2894(x: Of<PartialObject>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq> { x }
fn f2895<'de>(x: Of<PartialObject>) -> Of<impl ?Sized + Deserialize<'de>> where PartialObject: Default { x }
fn f2896(x: wheelhouse_meta::object::ObjectMeta) { [x, wheelhouse_meta::object::ObjectMeta { name: any::<String>(), generate_name: any::<String>(), namespace: any::<String>(), uid: any::<String>(), resource_version: any::<String>(), generation: any::<i64>(), creation_timestamp: any::<Option<String>>(), deletion_timestamp: any::<Option<String>>(), deletion_grace_period_seconds: any::<Option<i64>>(), labels: any::<BTreeMap<String, String>>(), annotations: any::<BTreeMap<String, String>>(), owner_references: any::<Vec<wheelhouse_meta::object::OwnerReference>>(), finalizers: any::<Vec<String>>() }]; }
fn f2897(x: Of<wheelhouse_meta::object::ObjectMeta>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq> { x }
fn f2898<'de>(x: Of<wheelhouse_meta::object::ObjectMeta>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_meta::object::ObjectMeta: Default { x }
fn f2899(x: wheelhouse_meta::object::OwnerReference) { [x, wheelhouse_meta::object::OwnerReference { api_version: any::<String>(), kind: any::<String>(), name: any::<String>(), uid: any::<String>(), controller: any::<Option<bool>>(), block_owner_deletion: any::<Option<bool>>() }]; }
fn f2900(x: Of<wheelhouse_meta::object::OwnerReference>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f2901<'de>(x: Of<wheelhouse_meta::object::OwnerReference>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_meta::object::OwnerReference: Default { x }
fn f2902(a0: &str, a1: u64) -> String { wheelhouse_meta::object::generate_name(a0, a1) }
fn f2903(a0: u64) -> String { wheelhouse_meta::object::random_suffix(a0) }
fn f2904(a0: u32) -> String { wheelhouse_kinds::framework::owned::safe_encode(a0) }
fn f2905(a0: &mut serde_json::value::Value, a1: &str, a2: wheelhouse_base::Timestamp) { wheelhouse_meta::object::fill_system_fields(a0, a1, a2) }
fn f2906(a0: &serde_json::value::Value, a1: &Schema) -> std::result::Result<(), String> { wheelhouse_meta::patch::check_convertible(a0, a1) }
const _: usize = wheelhouse_meta::patch::MAX_COPY_BYTES;
const _: usize = wheelhouse_meta::patch::MAX_OPERATIONS;
fn f2909(a0: &serde_json::value::Value, a1: &[u8]) -> std::result::Result<serde_json::value::Value, PatchError> { wheelhouse_meta::patch::json_patch(a0, a1) }
fn f2910(a0: &serde_json::value::Value, a1: &[u8]) -> std::result::Result<serde_json::value::Value, PatchError> { wheelhouse_meta::patch::merge_patch(a0, a1) }
fn f2911(a0: &mut serde_json::value::Value, a1: serde_json::value::Value) { wheelhouse_meta::patch::merge_value(a0, a1) }
fn f2912(a0: serde_json::map::Map<String, serde_json::value::Value>, a1: serde_json::map::Map<String, serde_json::value::Value>, a2: &Schema) -> std::result::Result<serde_json::map::Map<String, serde_json::value::Value>, PatchError> { wheelhouse_meta::patch::strategic_merge(a0, a1, a2) }
fn f2913(a0: &serde_json::value::Value, a1: &[u8], a2: &Schema) -> std::result::Result<serde_json::value::Value, PatchError> { wheelhouse_meta::patch::strategic_merge_patch(a0, a1, a2) }
fn f2914(x: PatchError) { [x, PatchError::Decode(any::<String>())]; }
fn f2915(x: PatchError) { [x, PatchError::TooManyOperations(any::<usize>())]; }
fn f2916(x: PatchError) { [x, PatchError::NotApplicable(any::<String>())]; }
fn f2917(x: PatchError) { [x, PatchError::BadRequest(any::<String>())]; }
fn f2918(x: PatchError) { [x, PatchError::Unconvertible { patch: any::<String>(), reason: any::<String>() }]; }
fn f2919(x: PatchError) { [x, PatchError::Plain(any::<String>())]; }
fn f2920(x: PatchError) { match x { PatchError::Decode { .. } | PatchError::TooManyOperations { .. } | PatchError::NotApplicable { .. } | PatchError::BadRequest { .. } | PatchError::Unconvertible { .. } | PatchError::Plain { .. } => {} } }
fn f2921(a0: &PatchError) -> bool { <PatchError>::is_failed_test(a0) }
fn f2922(a0: PatchError) -> Status { <PatchError>::into_status(a0) }
fn f2923(a0: &serde_json::value::Value, a1: impl Into<String>) -> PatchError { <PatchError>::unconvertible(a0, a1) }
fn f2924(x: Of<PatchError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + std::error::Error + Display> { x }
fn f2925(x: Of<Status>) -> Of<impl ?Sized + From<PatchError>> { x }
fn f2926(x: FieldOperator) { match x { FieldOperator::Equals | FieldOperator::NotEquals => {} } }
fn f2927(x: Of<FieldOperator>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + Hash> { x }
fn f2928(x: wheelhouse_meta::selector::FieldRequirement) { [x, wheelhouse_meta::selector::FieldRequirement { field: any::<String>(), operator: any::<FieldOperator>(), value: any::<String>() }]; }
fn f2929(x: Of<wheelhouse_meta::selector::FieldRequirement>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f2930() -> FieldSelector { <FieldSelector>::everything() }
fn f2931(a0: &str, a1: &str) -> FieldSelector { <FieldSelector>::equals(a0, a1) }
fn f2932(a0: &str) -> std::result::Result<FieldSelector, FieldSelectorError> { <FieldSelector>::parse(a0) }
fn f2933(a0: &FieldSelector, a1: &[&str]) -> std::result::Result<(), FieldSelectorError> { <FieldSelector>::check_fields(a0, a1) }
fn f2934<'this>(a0: &'this FieldSelector) -> &'this [wheelhouse_meta::selector::FieldRequirement] { <FieldSelector>::requirements(a0) }
fn f2935(a0: &FieldSelector) -> bool { <FieldSelector>::is_everything(a0) }
fn f2936<F: AsRef<str>, V: AsRef<str>>(a0: &FieldSelector, a1: &[(F, V)]) -> bool { <FieldSelector>::matches::<F, V>(a0, a1) }
fn f2937<'v>(a0: &FieldSelector, a1: impl Fn(&str) -> &'v str) -> bool { <FieldSelector>::matches_by(a0, a1) }
fn f2938<'this>(a0: &'this FieldSelector, a1: &str) -> Option<&'this str> { <FieldSelector>::requires_exact_match(a0, a1) }
fn f2939(x: Of<FieldSelector>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Display> { x }
fn f2940(x: FieldSelectorError) { [x, FieldSelectorError::NotUnderstood { selector: any::<String>(), part: any::<String>() }]; }
fn f2941(x: FieldSelectorError) { [x, FieldSelectorError::Escape(any::<String>())]; }
fn f2942(x: FieldSelectorError) { [x, FieldSelectorError::Unescaped(any::<u32>())]; }
fn f2943(x: FieldSelectorError) { [x, FieldSelectorError::Unsupported(any::<String>())]; }
fn f2944(x: FieldSelectorError) { [x, FieldSelectorError::Unknown(any::<String>())]; }
fn f2945(x: FieldSelectorError) { match x { FieldSelectorError::NotUnderstood { .. } | FieldSelectorError::Escape { .. } | FieldSelectorError::Unescaped { .. } | FieldSelectorError::Unsupported { .. } | FieldSelectorError::Unknown { .. } => {} } }
fn f2946(x: Of<FieldSelectorError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display> { x }
const _: [&str; 2] = wheelhouse_meta::selector::ONLY_NAME_AND_NAMESPACE;
fn f2948() -> wheelhouse_meta::selector::LabelSelector { <wheelhouse_meta::selector::LabelSelector>::everything() }
fn f2949() -> wheelhouse_meta::selector::LabelSelector { <wheelhouse_meta::selector::LabelSelector>::nothing() }
fn f2950(a0: Vec<Requirement>) -> wheelhouse_meta::selector::LabelSelector { <wheelhouse_meta::selector::LabelSelector>::from_requirements(a0) }
fn f2951(a0: &str) -> std::result::Result<wheelhouse_meta::selector::LabelSelector, SelectorError> { <wheelhouse_meta::selector::LabelSelector>::parse(a0) }
fn f2952(a0: Option<&serde_json::value::Value>) -> std::result::Result<wheelhouse_meta::selector::LabelSelector, SelectorError> { <wheelhouse_meta::selector::LabelSelector>::from_object(a0) }
fn f2953<'p>(a0: impl IntoIterator<Item = (&'p str, &'p str)>, a1: impl IntoIterator<Item = (&'p str, &'p str, Vec<String>)>) -> std::result::Result<wheelhouse_meta::selector::LabelSelector, SelectorError> { <wheelhouse_meta::selector::LabelSelector>::from_parts(a0, a1) }
fn f2954(a0: &serde_json::map::Map<String, serde_json::value::Value>) -> wheelhouse_meta::selector::LabelSelector { <wheelhouse_meta::selector::LabelSelector>::from_map(a0) }
fn f2955<'this>(a0: &'this wheelhouse_meta::selector::LabelSelector) -> &'this [Requirement] { <wheelhouse_meta::selector::LabelSelector>::requirements(a0) }
fn f2956(a0: &wheelhouse_meta::selector::LabelSelector) -> bool { <wheelhouse_meta::selector::LabelSelector>::is_everything(a0) }
fn f2957(a0: &wheelhouse_meta::selector::LabelSelector) -> bool { <wheelhouse_meta::selector::LabelSelector>::is_nothing(a0) }
fn f2958(a0: &wheelhouse_meta::selector::LabelSelector, a1: Option<&serde_json::map::Map<String, serde_json::value::Value>>) -> bool { <wheelhouse_meta::selector::LabelSelector>::matches(a0, a1) }
fn f2959<'v>(a0: &wheelhouse_meta::selector::LabelSelector, a1: impl Fn(&str) -> Option<&'v str>) -> bool { <wheelhouse_meta::selector::LabelSelector>::matches_by(a0, a1) }
fn f2960<'this>(a0: &'this wheelhouse_meta::selector::LabelSelector, a1: &str) -> Option<&'this str> { <wheelhouse_meta::selector::LabelSelector>::requires_exact_match(a0, a1) }
fn f2961(x: Of<wheelhouse_meta::selector::LabelSelector>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Display> { x }
fn f2962(x: Operator) { match x { Operator::Exists | Operator::DoesNotExist | Operator::Equals | Operator::DoubleEquals | Operator::NotEquals | Operator::In | Operator::NotIn | Operator::GreaterThan | Operator::LessThan => {} } }
fn f2963(a0: &str) -> Option<Operator> { <Operator>::from_name(a0) }
fn f2964(a0: Operator, a1: &[String], a2: Option<&str>) -> bool { <Operator>::matches(a0, a1, a2) }
fn f2965(x: Of<Operator>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + Hash> { x }
fn f2966(a0: &str, a1: Operator, a2: Vec<String>) -> std::result::Result<Requirement, SelectorError> { <Requirement>::new(a0, a1, a2) }
fn f2967<'this>(a0: &'this Requirement) -> &'this str { <Requirement>::key(a0) }
fn f2968(a0: &Requirement) -> Operator { <Requirement>::operator(a0) }
fn f2969<'this>(a0: &'this Requirement) -> &'this [String] { <Requirement>::values(a0) }
fn f2970(a0: &Requirement, a1: Option<&str>) -> bool { <Requirement>::matches(a0, a1) }
fn f2971(x: Of<Requirement>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Display> { x }
fn f2972(x: Of<SelectorError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f2973(a0: Option<&serde_json::map::Map<String, serde_json::value::Value>>) -> String { wheelhouse_meta::selector::labels_to_string(a0) }
const _: &str = wheelhouse_meta::status::CONTINUE_TOO_OLD;
const _: &str = wheelhouse_meta::status::INCONSISTENT_CONTINUE_TOO_OLD;
const _: &str = wheelhouse_meta::status::OPTIMISTIC_LOCK;
const _: &str = wheelhouse_meta::status::RESOURCE_VERSION_TOO_LARGE;
const _: &str = wheelhouse_meta::status::RESOURCE_VERSION_TOO_OLD;
fn f2979(x: Reason) { match x { Reason::Unknown | Reason::Unauthorized | Reason::Forbidden | Reason::NotFound | Reason::AlreadyExists | Reason::Conflict | Reason::Gone | Reason::Invalid | Reason::ServerTimeout | Reason::StoreReadError | Reason::Timeout | Reason::TooManyRequests | Reason::BadRequest | Reason::MethodNotAllowed | Reason::NotAcceptable | Reason::RequestEntityTooLarge | Reason::UnsupportedMediaType | Reason::InternalError | Reason::Expired | Reason::ServiceUnavailable => {} } }
fn f2980(a0: Reason) -> &'static str { <Reason>::as_str(a0) }
fn f2981(x: Of<Reason>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + Hash> { x }
fn f2982(x: Status) { [x, Status { kind: any::<String>(), api_version: any::<String>(), metadata: any::<ListMeta>(), status: any::<String>(), message: any::<String>(), reason: any::<String>(), details: any::<Option<StatusDetails>>(), code: any::<u16>() }]; }
fn f2983(a0: impl Into<String>) -> Status { <Status>::bad_request(a0) }
fn f2984() -> Status { <Status>::unauthorized() }
fn f2985(a0: &wheelhouse_meta::gvk::GroupResource, a1: &str, a2: impl Display) -> Status { <Status>::forbidden(a0, a1, a2) }
fn f2986(a0: &wheelhouse_meta::gvk::GroupResource, a1: &str) -> Status { <Status>::not_found(a0, a1) }
fn f2987() -> Status { <Status>::path_not_found() }
fn f2988(a0: &wheelhouse_meta::gvk::GroupResource, a1: &str) -> Status { <Status>::already_exists(a0, a1) }
fn f2989(a0: &wheelhouse_meta::gvk::GroupResource, a1: &str, a2: u32) -> Status { <Status>::generate_name_conflict(a0, a1, a2) }
fn f2990(a0: &wheelhouse_meta::gvk::GroupResource, a1: &str, a2: impl Display) -> Status { <Status>::conflict(a0, a1, a2) }
fn f2991(a0: &wheelhouse_meta::gvk::GroupResource, a1: &str) -> Status { <Status>::optimistic_lock(a0, a1) }
fn f2992(a0: &wheelhouse_meta::gvk::GroupResource, a1: &str, a2: &str, a3: &str, a4: &str) -> Status { <Status>::uid_precondition(a0, a1, a2, a3, a4) }
fn f2993(a0: impl Into<String>, a1: Vec<StatusCause>) -> Status { <Status>::apply_conflict(a0, a1) }
fn f2994(a0: impl Into<String>) -> Status { <Status>::gone(a0) }
fn f2995(a0: impl Into<String>) -> Status { <Status>::resource_expired(a0) }
fn f2996(a0: u64, a1: u64) -> Status { <Status>::watch_too_old(a0, a1) }
fn f2997(a0: impl Into<String>) -> Status { <Status>::continue_expired(a0) }
fn f2998(a0: &GroupKind, a1: &str, a2: &ErrorList) -> Status { <Status>::invalid(a0, a1, a2) }
fn f2999(a0: &wheelhouse_meta::gvk::GroupResource, a1: &str) -> Status { <Status>::method_not_supported(a0, a1) }
fn f3000() -> Status { <Status>::method_not_allowed() }
fn f3001(a0: &[&str]) -> Status { <Status>::not_acceptable(a0) }
fn f3002(a0: impl Into<String>) -> Status { <Status>::not_acceptable_because(a0) }
fn f3003(a0: &[&str]) -> Status { <Status>::not_acceptable_by_router(a0) }
fn f3004(a0: &[&str]) -> Status { <Status>::unsupported_media_type(a0) }
fn f3005() -> Status { <Status>::unsupported_media_type_by_router() }
fn f3006(a0: impl Display) -> Status { <Status>::request_entity_too_large(a0) }
fn f3007(a0: impl Into<String>, a1: u32) -> Status { <Status>::too_many_requests(a0, a1) }
fn f3008(a0: &wheelhouse_meta::gvk::GroupResource, a1: &str, a2: u32) -> Status { <Status>::server_timeout(a0, a1, a2) }
fn f3009(a0: impl Display, a1: u32) -> Status { <Status>::timeout(a0, a1) }
fn f3010(a0: u64, a1: u64) -> Status { <Status>::resource_version_too_large(a0, a1) }
fn f3011(a0: impl Display) -> Status { <Status>::internal_error(a0) }
fn f3012(a0: impl Into<String>) -> Status { <Status>::plain(a0) }
fn f3013(a0: impl Into<String>) -> Status { <Status>::service_unavailable(a0) }
fn f3014(a0: u16, a1: &str, a2: &wheelhouse_meta::gvk::GroupResource, a3: &str, a4: &str, a5: u32) -> Status { <Status>::generic_server_response(a0, a1, a2, a3, a4, a5) }
fn f3015(a0: Status, a1: &str, a2: &str, a3: &str) -> Status { <Status>::with_cause(a0, a1, a2, a3) }
fn f3016(a0: u16, a1: Reason, a2: impl Into<String>, a3: Option<StatusDetails>) -> Status { <Status>::failure(a0, a1, a2, a3) }
fn f3017(a0: Option<StatusDetails>) -> Status { <Status>::success(a0) }
fn f3018(a0: &Status) -> bool { <Status>::is_failure(a0) }
fn f3019(a0: &Status, a1: Reason) -> bool { <Status>::is(a0, a1) }
fn f3020(a0: &Status) -> Option<u32> { <Status>::retry_after_seconds(a0) }
fn f3021(a0: &Status) -> Vec<u8> { <Status>::to_json(a0) }
fn f3022(x: Of<Status>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + From<ApplyError> + From<PatchError> + Clone + Debug + PartialEq + Serialize + Display + std::error::Error> { x }
fn f3023<'de>(x: Of<Status>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f3024(x: StatusDetails) { [x, StatusDetails { name: any::<String>(), group: any::<String>(), kind: any::<String>(), uid: any::<String>(), causes: any::<Vec<StatusCause>>(), retry_after_seconds: any::<u32>() }]; }
fn f3025(x: Of<StatusDetails>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f3026<'de>(x: Of<StatusDetails>) -> Of<impl ?Sized + Deserialize<'de>> where StatusDetails: Default { x }
fn f3027(x: StatusCause) { [x, StatusCause { reason: any::<String>(), message: any::<String>(), field: any::<String>() }]; }
fn f3028(x: Of<StatusCause>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f3029<'de>(x: Of<StatusCause>) -> Of<impl ?Sized + Deserialize<'de>> where StatusCause: Default { x }
fn f3030(x: ListMeta) { [x, ListMeta { resource_version: any::<String>(), continue_token: any::<String>(), remaining_item_count: any::<Option<i64>>() }]; }
fn f3031(x: Of<ListMeta>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize> { x }
fn f3032<'de>(x: Of<ListMeta>) -> Of<impl ?Sized + Deserialize<'de>> where ListMeta: Default { x }
fn f3033(a0: &str) -> Option<GoDuration> { wheelhouse_meta::strfmt::parse_duration(a0) }
fn f3034(a0: &str, a1: &str) -> bool { wheelhouse_meta::strfmt::is_valid(a0, a1) }
fn f3035(a0: &str) -> bool { wheelhouse_meta::strfmt::is_known(a0) }
const _: &str = wheelhouse_meta::table::NONE;
const _: &str = wheelhouse_meta::table::UNKNOWN;
const _: &str = wheelhouse_meta::table::UNSET;
fn f3039(x: IncludeObject) { match x { IncludeObject::None | IncludeObject::Metadata | IncludeObject::Object => {} } }
fn f3040(a0: &str) -> std::result::Result<IncludeObject, TableOptionsError> { <IncludeObject>::parse(a0) }
fn f3041(x: Of<IncludeObject>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + PartialEq + Eq> { x }
fn f3042(x: TableOptionsError) { [x, TableOptionsError(any::<FieldError>())]; }
fn f3043(x: Of<TableOptionsError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + std::error::Error + Display> { x }
fn f3044(a0: Option<wheelhouse_base::Timestamp>, a1: wheelhouse_base::Timestamp) -> String { wheelhouse_meta::table::age(a0, a1) }
fn f3045(a0: Option<&serde_json::value::Value>, a1: wheelhouse_base::Timestamp) -> String { wheelhouse_meta::table::age_of(a0, a1) }
fn f3046(a0: Option<&serde_json::value::Value>) -> String { wheelhouse_meta::table::selector_cell(a0) }
fn f3047<S: AsRef<str>>(a0: &[S], a1: usize) -> String { wheelhouse_meta::table::list_cell::<S>(a0, a1) }
fn f3048(a0: &serde_json::value::Value, a1: &str) -> serde_json::value::Value { wheelhouse_meta::table::partial_object(a0, a1) }
fn f3049(a0: wheelhouse_base::Timestamp) -> String { wheelhouse_access::time::rfc3339(a0) }
fn f3050(a0: wheelhouse_base::Timestamp) -> String { wheelhouse_access::time::rfc3339_micro(a0) }
fn f3051(a0: &str) -> Option<wheelhouse_base::Timestamp> { wheelhouse_access::time::parse(a0) }
fn f3052(a0: Option<&serde_json::value::Value>) -> Option<wheelhouse_base::Timestamp> { wheelhouse_meta::time::from_json(a0) }
fn f3053(a0: &str) -> PercentEncode<'_> { wheelhouse_meta::uri::escape(a0) }
fn f3054(a0: &str, a1: &wheelhouse_meta::field::Path<'_>) -> ErrorList { wheelhouse_meta::validation::options::field_manager(a0, a1) }
fn f3055(a0: &[&str], a1: &wheelhouse_meta::field::Path<'_>) -> ErrorList { wheelhouse_meta::validation::options::dry_run(a0, a1) }
fn f3056(a0: &str, a1: &wheelhouse_meta::field::Path<'_>) -> ErrorList { wheelhouse_meta::validation::options::field_validation(a0, a1) }
fn f3057(a0: &serde_json::value::Value) -> ErrorList { wheelhouse_meta::validation::options::delete_options(a0) }
fn f3058(x: LabelSelectorOptions) { [x, LabelSelectorOptions { allow_invalid_values: any::<bool>() }]; }
fn f3059(x: Of<LabelSelectorOptions>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default> { x }
fn f3060(a0: &serde_json::value::Value, a1: LabelSelectorOptions, a2: &wheelhouse_meta::field::Path<'_>) -> ErrorList { wheelhouse_meta::validation::label_selector(a0, a1, a2) }
fn f3061(a0: &serde_json::value::Value, a1: LabelSelectorOptions, a2: &wheelhouse_meta::field::Path<'_>) -> ErrorList { wheelhouse_meta::validation::label_selector_requirement(a0, a1, a2) }
fn f3062(a0: &serde_json::map::Map<String, serde_json::value::Value>, a1: &wheelhouse_meta::field::Path<'_>) -> ErrorList { wheelhouse_meta::validation::labels(a0, a1) }
const _: usize = wheelhouse_meta::validation::DNS_LABEL_MAX;
const _: usize = wheelhouse_meta::validation::DNS_SUBDOMAIN_MAX;
const _: usize = wheelhouse_meta::validation::LABEL_MAX;
fn f3066(a0: &str) -> Vec<String> { wheelhouse_meta::validation::c_identifier(a0) }
fn f3067(a0: &str) -> Vec<String> { wheelhouse_meta::validation::config_map_key(a0) }
fn f3068(a0: &str) -> Vec<String> { wheelhouse_meta::validation::dns1035_label(a0) }
fn f3069(a0: &str) -> Vec<String> { wheelhouse_meta::validation::dns1123_label(a0) }
fn f3070(a0: &str) -> Vec<String> { wheelhouse_meta::validation::dns1123_subdomain(a0) }
fn f3071(a0: &str) -> Vec<String> { wheelhouse_meta::validation::dns1123_subdomain_bytes(a0) }
fn f3072(a0: &str) -> Vec<String> { wheelhouse_meta::validation::dns1123_subdomain_with_underscore(a0) }
fn f3073(a0: &str) -> Vec<String> { wheelhouse_meta::validation::env_var_name(a0) }
fn f3074(a0: &str) -> Vec<String> { wheelhouse_meta::validation::http_header_name(a0) }
fn f3075(a0: i64, a1: i64, a2: i64) -> Vec<String> { wheelhouse_meta::validation::in_range(a0, a1, a2) }
fn f3076(a0: &str) -> bool { wheelhouse_meta::validation::is_dns1123_label_error(a0) }
fn f3077(a0: &str) -> bool { wheelhouse_meta::validation::is_dns1123_subdomain_error(a0) }
fn f3078(a0: &str) -> Vec<String> { wheelhouse_meta::validation::label_value(a0) }
fn f3079(a0: &str) -> String { wheelhouse_meta::validation::mask_trailing_dash(a0) }
fn f3080(a0: usize) -> String { wheelhouse_meta::validation::max_length_error(a0) }
fn f3081(a0: &str) -> Vec<String> { wheelhouse_meta::validation::path_segment_name(a0) }
fn f3082(a0: &str) -> Vec<String> { wheelhouse_meta::validation::path_segment_prefix(a0) }
fn f3083(a0: &str) -> Vec<String> { wheelhouse_meta::validation::percent(a0) }
fn f3084(a0: &str) -> Vec<String> { wheelhouse_meta::validation::port_name(a0) }
fn f3085(a0: i64) -> Vec<String> { wheelhouse_meta::validation::port_number(a0) }
fn f3086(a0: &str) -> Vec<String> { wheelhouse_meta::validation::qualified_name(a0) }
fn f3087(a0: i64, a1: i64) -> String { wheelhouse_meta::validation::range_error(a0, a1) }
fn f3088(a0: &str, a1: &str, a2: &[&str]) -> String { wheelhouse_meta::validation::regex_error(a0, a1, a2) }
fn f3089(a0: &str) -> Vec<String> { wheelhouse_meta::validation::relaxed_env_var_name(a0) }
fn f3090(a0: i64) -> Vec<String> { wheelhouse_meta::validation::user_or_group_id(a0) }
fn f3091(a0: &str) -> Vec<String> { wheelhouse_meta::validation::wildcard_dns1123_subdomain(a0) }
fn f3092(a0: &str) -> Option<String> { wheelhouse_meta::validation::without_regex(a0) }
fn f3093(a0: &str, a1: &wheelhouse_meta::field::Path<'_>) -> ErrorList { wheelhouse_meta::validation::cidr(a0, a1) }
fn f3094(a0: &str, a1: &wheelhouse_meta::field::Path<'_>) -> ErrorList { wheelhouse_meta::validation::cidr_strict(a0, a1) }
fn f3095(a0: &str, a1: &wheelhouse_meta::field::Path<'_>) -> ErrorList { wheelhouse_meta::validation::ip(a0, a1) }
fn f3096(a0: &str, a1: &wheelhouse_meta::field::Path<'_>) -> ErrorList { wheelhouse_meta::validation::ip_strict(a0, a1) }
fn f3097(a0: &FieldError) -> bool { wheelhouse_meta::validation::is_ambiguous_address(a0) }
fn f3098(a0: &FieldError) -> bool { wheelhouse_meta::validation::is_noncanonical_address(a0) }
fn f3099(a0: &str) -> Option<(IpAddr, u8)> { wheelhouse_meta::validation::parse_cidr(a0) }
fn f3100(a0: &str) -> Option<IpAddr> { wheelhouse_meta::validation::parse_ip(a0) }
fn f3101(x: NameFormat) { [x, NameFormat::Custom(any::<fn(&str, bool) -> Vec<String>>())]; }
fn f3102(x: NameFormat) { match x { NameFormat::Dns1123Subdomain | NameFormat::Dns1123SubdomainBytes | NameFormat::Dns1123Label | NameFormat::Dns1035Label | NameFormat::PathSegment | NameFormat::Custom { .. } => {} } }
fn f3103(a0: NameFormat, a1: &str, a2: bool) -> Vec<String> { <NameFormat>::check(a0, a1, a2) }
fn f3104(x: Of<NameFormat>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug> { x }
const _: usize = wheelhouse_meta::validation::TOTAL_ANNOTATION_SIZE_MAX;
fn f3106(a0: &serde_json::map::Map<String, serde_json::value::Value>, a1: &wheelhouse_meta::field::Path<'_>) -> ErrorList { wheelhouse_meta::validation::annotations(a0, a1) }
fn f3107(a0: &str, a1: &wheelhouse_meta::field::Path<'_>) -> ErrorList { wheelhouse_meta::validation::finalizer_name(a0, a1) }
fn f3108(a0: &[serde_json::value::Value], a1: &wheelhouse_meta::field::Path<'_>) -> ErrorList { wheelhouse_meta::validation::finalizers(a0, a1) }
fn f3109(a0: Option<&serde_json::value::Value>, a1: Option<&serde_json::value::Value>, a2: &wheelhouse_meta::field::Path<'_>) -> ErrorList { wheelhouse_meta::validation::immutable(a0, a1, a2) }
fn f3110(a0: &[serde_json::value::Value], a1: &wheelhouse_meta::field::Path<'_>) -> ErrorList { wheelhouse_meta::validation::managed_fields(a0, a1) }
fn f3111(a0: &[serde_json::value::Value], a1: &[serde_json::value::Value], a2: &wheelhouse_meta::field::Path<'_>) -> ErrorList { wheelhouse_meta::validation::no_new_finalizers(a0, a1, a2) }
fn f3112(a0: i64, a1: &wheelhouse_meta::field::Path<'_>) -> ErrorList { wheelhouse_meta::validation::nonnegative(a0, a1) }
fn f3113(a0: &serde_json::value::Value, a1: bool, a2: NameFormat, a3: &wheelhouse_meta::field::Path<'_>) -> ErrorList { wheelhouse_meta::validation::object_meta_create(a0, a1, a2, a3) }
fn f3114(a0: &serde_json::value::Value, a1: &serde_json::value::Value, a2: &wheelhouse_meta::field::Path<'_>) -> ErrorList { wheelhouse_meta::validation::object_meta_update(a0, a1, a2) }
fn f3115(a0: &[serde_json::value::Value], a1: &wheelhouse_meta::field::Path<'_>) -> ErrorList { wheelhouse_meta::validation::owner_references(a0, a1) }
fn f3116(a0: &GeneralName<'_>) -> bool { wheelhouse_pki::certificate_form::can_be_constrained(a0) }
fn f3117(a0: &X509Name<'_>) -> bool { wheelhouse_pki::certificate_form::is_valid_subject(a0) }
fn f3118(a0: &[u8]) -> Option<X509Certificate<'_>> { wheelhouse_pki::certificate_form::parse(a0) }
fn f3119(a0: &X509Certificate<'_>) -> bool { wheelhouse_pki::certificate_form::is_understood(a0) }
fn f3120(a0: &str, a1: Validity) -> std::result::Result<Authority, AuthorityError> { <Authority>::create(a0, a1) }
fn f3121(a0: &str, a1: &str) -> std::result::Result<Authority, AuthorityError> { <Authority>::from_pem(a0, a1) }
fn f3122<'this>(a0: &'this Authority) -> &'this [u8] { <Authority>::certificate_der(a0) }
fn f3123(a0: &Authority) -> String { <Authority>::certificate_pem(a0) }
fn f3124(a0: &Authority) -> String { <Authority>::key_pem(a0) }
fn f3125(a0: &Authority) -> String { <Authority>::hash(a0) }
fn f3126(a0: &Authority, a1: &Leaf, a2: &[u8]) -> std::result::Result<Vec<u8>, AuthorityError> { <Authority>::issue(a0, a1, a2) }
fn f3127(a0: &Authority, a1: &Leaf) -> std::result::Result<(String, String), AuthorityError> { <Authority>::issue_with_key(a0, a1) }
fn f3128(a0: &Authority, a1: &CertificateRequest, a2: wheelhouse_pki::Usage, a3: Validity) -> std::result::Result<Vec<u8>, AuthorityError> { <Authority>::sign_request(a0, a1, a2, a3) }
fn f3129(a0: &Authority, a1: &CertificateRequest, a2: wheelhouse_pki::Usage, a3: KeyUses, a4: Validity) -> std::result::Result<Vec<u8>, AuthorityError> { <Authority>::sign_request_for(a0, a1, a2, a3, a4) }
fn f3130(x: Of<Authority>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug> { x }
fn f3131(x: AuthorityError) { [x, AuthorityError::Key(any::<wheelhouse_pki::KeyError>())]; }
fn f3132(x: AuthorityError) { match x { AuthorityError::Key { .. } | AuthorityError::NoCertificate | AuthorityError::Mismatch | AuthorityError::NotAuthority | AuthorityError::Serial => {} } }
fn f3133(x: Of<AuthorityError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + std::error::Error + Display + From<wheelhouse_pki::KeyError>> { x }
fn f3134(x: Of<BundleError>) -> Of<impl ?Sized + From<AuthorityError>> { x }
fn f3135(x: KeyUses) { [x, KeyUses { digital_signature: any::<bool>(), key_encipherment: any::<bool>() }]; }
fn f3136(x: Of<KeyUses>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f3137(x: Leaf) { [x, Leaf { subject: any::<wheelhouse_pki::Subject>(), alt_names: any::<Vec<AltName>>(), usage: any::<wheelhouse_pki::Usage>(), validity: any::<Validity>() }]; }
fn f3138(x: Of<Leaf>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
fn f3139(x: wheelhouse_pki::Usage) { match x { wheelhouse_pki::Usage::Server | wheelhouse_pki::Usage::Client | wheelhouse_pki::Usage::Both => {} } }
fn f3140(x: Of<wheelhouse_pki::Usage>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f3141(x: BundleError) { [x, BundleError::Key(any::<wheelhouse_pki::KeyError>())]; }
fn f3142(x: BundleError) { [x, BundleError::Authority(any::<AuthorityError>())]; }
fn f3143(x: BundleError) { [x, BundleError::Seal(any::<SealError>())]; }
fn f3144(x: BundleError) { [x, BundleError::Malformed(any::<serde_json::error::Error>())]; }
fn f3145(x: BundleError) { match x { BundleError::Key { .. } | BundleError::Authority { .. } | BundleError::Seal { .. } | BundleError::Malformed { .. } => {} } }
fn f3146(x: Of<BundleError>) -> Of<impl ?Sized + Send + Sync + Unpin + Debug + std::error::Error + Display + From<wheelhouse_pki::KeyError> + From<AuthorityError> + From<SealError>> { x }
fn f3147(x: ClusterBundle) { if let ClusterBundle { cluster: y, .. } = &x { let _: *const ClusterId = y; } }
fn f3148(x: ClusterBundle) { if let ClusterBundle { ca_certificate: y, .. } = &x { let _: *const String = y; } }
fn f3149(x: ClusterBundle) { if let ClusterBundle { ca_key: y, .. } = &x { let _: *const String = y; } }
fn f3150(x: ClusterBundle) { if let ClusterBundle { front_proxy_ca_certificate: y, .. } = &x { let _: *const String = y; } }
fn f3151(x: ClusterBundle) { if let ClusterBundle { front_proxy_ca_key: y, .. } = &x { let _: *const String = y; } }
fn f3152(x: ClusterBundle) { if let ClusterBundle { service_account_key: y, .. } = &x { let _: *const String = y; } }
fn f3153(a0: ClusterId, a1: &RsaKey, a2: wheelhouse_base::Timestamp) -> std::result::Result<ClusterBundle, BundleError> { <ClusterBundle>::create(a0, a1, a2) }
fn f3154(a0: ClusterId, a1: &Authority, a2: &RsaKey, a3: wheelhouse_base::Timestamp) -> std::result::Result<ClusterBundle, BundleError> { <ClusterBundle>::with_authority(a0, a1, a2, a3) }
fn f3155<'this>(a0: &'this ClusterBundle) -> &'this [u8; 32] { <ClusterBundle>::data_key(a0) }
fn f3156(a0: &ClusterBundle) -> std::result::Result<Authority, AuthorityError> { <ClusterBundle>::authority(a0) }
fn f3157(a0: &ClusterBundle, a1: &str, a2: IpAddr, a3: &[AltName], a4: Duration, a5: wheelhouse_base::Timestamp) -> std::result::Result<(String, String), AuthorityError> { <ClusterBundle>::issue_serving(a0, a1, a2, a3, a4, a5) }
fn f3158(a0: &ClusterBundle, a1: wheelhouse_pki::Subject, a2: Duration, a3: wheelhouse_base::Timestamp) -> std::result::Result<(String, String), AuthorityError> { <ClusterBundle>::issue_client(a0, a1, a2, a3) }
fn f3159(a0: &ClusterBundle, a1: Duration, a2: wheelhouse_base::Timestamp) -> std::result::Result<(String, String), AuthorityError> { <ClusterBundle>::issue_front_proxy_client(a0, a1, a2) }
fn f3160(a0: &ClusterBundle, a1: &SealingKey) -> std::result::Result<Vec<u8>, BundleError> { <ClusterBundle>::wrap(a0, a1) }
fn f3161(a0: &[u8], a1: &ClusterId, a2: &SealingKey) -> std::result::Result<ClusterBundle, BundleError> { <ClusterBundle>::unwrap(a0, a1, a2) }
fn f3162(a0: &ClusterBundle) -> u64 { <ClusterBundle>::revision(a0) }
fn f3163(a0: &ClusterBundle, a1: KeyKind) -> Option<wheelhouse_pki::Stage> { <ClusterBundle>::stage_of(a0, a1) }
fn f3164(a0: &mut ClusterBundle, a1: KeyKind, a2: wheelhouse_base::Timestamp) -> std::result::Result<(), BundleError> { <ClusterBundle>::stage(a0, a1, a2) }
fn f3165(a0: &mut ClusterBundle, a1: KeyKind) { <ClusterBundle>::activate(a0, a1) }
fn f3166(a0: &mut ClusterBundle, a1: KeyKind) { <ClusterBundle>::retire(a0, a1) }
fn f3167(a0: &ClusterBundle) -> Vec<[u8; 32]> { <ClusterBundle>::archive_keys(a0) }
fn f3168(a0: &ClusterBundle) -> String { <ClusterBundle>::trusted_cas(a0) }
fn f3169(a0: &ClusterBundle) -> String { <ClusterBundle>::trusted_client_cas(a0) }
fn f3170(a0: &ClusterBundle) -> String { <ClusterBundle>::trusted_front_proxy_cas(a0) }
fn f3171<'this>(a0: &'this ClusterBundle) -> &'this str { <ClusterBundle>::cross_certificate(a0) }
fn f3172<'this>(a0: &'this ClusterBundle) -> Option<&'this str> { <ClusterBundle>::other_service_account_key(a0) }
fn f3173<'this>(a0: &'this ClusterBundle) -> Option<&'this [u8; 32]> { <ClusterBundle>::other_data_key(a0) }
fn f3174(x: Of<ClusterBundle>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + PartialEq + Eq + Serialize + Debug> { x }
fn f3175<'de>(x: Of<ClusterBundle>) -> Of<impl ?Sized + Deserialize<'de>> { x }
const _: Duration = wheelhouse_pki::SERVING_LIFE;
fn f3177(x: wheelhouse_pki::CertificateError) { match x { wheelhouse_pki::CertificateError => {} } }
fn f3178(x: Of<wheelhouse_pki::CertificateError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + std::error::Error + Display> { x }
fn f3179(x: CertificateInfo) { [x, CertificateInfo { subject: any::<wheelhouse_pki::Subject>(), alt_names: any::<Vec<AltName>>(), validity: any::<Validity>(), is_ca: any::<bool>(), public_key_der: any::<Vec<u8>>(), serial: any::<Vec<u8>>() }]; }
fn f3180(a0: &[u8]) -> std::result::Result<CertificateInfo, wheelhouse_pki::CertificateError> { <CertificateInfo>::parse(a0) }
fn f3181(x: Of<CertificateInfo>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f3182(x: Validity) { [x, Validity { not_before: any::<wheelhouse_base::Timestamp>(), not_after: any::<wheelhouse_base::Timestamp>() }]; }
fn f3183(a0: wheelhouse_base::Timestamp, a1: Duration) -> Validity { <Validity>::lasting(a0, a1) }
fn f3184(a0: &Validity) -> wheelhouse_base::Timestamp { <Validity>::renew_at(a0) }
fn f3185(a0: &Validity, a1: wheelhouse_base::Timestamp) -> bool { <Validity>::is_due(a0, a1) }
fn f3186(a0: &Validity, a1: wheelhouse_base::Timestamp) -> bool { <Validity>::needs_renewal(a0, a1) }
fn f3187(a0: &Validity, a1: wheelhouse_base::Timestamp) -> bool { <Validity>::holds_at(a0, a1) }
fn f3188(x: Of<Validity>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f3189(a0: &[u8]) -> Vec<String> { wheelhouse_pki::email_addresses(a0) }
fn f3190(a0: &[u8], a1: &[u8]) -> bool { wheelhouse_pki::is_signed_by(a0, a1) }
fn f3191(a0: &[u8]) -> String { wheelhouse_pki::sha256_hex(a0) }
fn f3192(a0: &[u8]) -> std::result::Result<String, wheelhouse_pki::CertificateError> { wheelhouse_pki::spki_hash(a0) }
fn f3193(a0: &SealingKey) -> std::result::Result<wheelhouse_pki::Handover, SealError> { <wheelhouse_pki::Handover>::begin(a0) }
fn f3194(a0: &wheelhouse_pki::Handover) -> String { <wheelhouse_pki::Handover>::id(a0) }
fn f3195(a0: &wheelhouse_pki::Handover, a1: &SealingKey) -> std::result::Result<KeyPair, SealError> { <wheelhouse_pki::Handover>::open(a0, a1) }
fn f3196(x: Of<wheelhouse_pki::Handover>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize> { x }
fn f3197<'de>(x: Of<wheelhouse_pki::Handover>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f3198(x: KeyPair) { [x, KeyPair { old: any::<SealingKey>(), new: any::<SealingKey>() }]; }
fn f3199(x: Of<KeyPair>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
fn f3200(a0: &SharedKey) -> SealingKey { <SharedKey>::get(a0) }
fn f3201(a0: &SharedKey, a1: SealingKey) { <SharedKey>::set(a0, a1) }
fn f3202(x: Of<SharedKey>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + From<SealingKey>> { x }
const _: &str = wheelhouse_pki::IMPORTED_KEYS_ANNOTATION;
fn f3204(x: ImportError) { [x, ImportError { field: any::<ImportField>(), problem: any::<ImportProblem>() }]; }
fn f3205(x: Of<ImportError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f3206(x: ImportField) { match x { ImportField::CaCertificate | ImportField::CaKey | ImportField::ClientCaCertificates | ImportField::ServiceAccountKey => {} } }
fn f3207(x: Of<ImportField>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + Serialize> { x }
fn f3208(x: ImportProblem) { match x { ImportProblem::NoCertificate | ImportProblem::NotAuthority | ImportProblem::TooLarge | ImportProblem::Expired | ImportProblem::NoKey | ImportProblem::UnsupportedKey | ImportProblem::Mismatch => {} } }
fn f3209(x: Of<ImportProblem>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f3210(x: ImportedKeys) { [x, ImportedKeys { ca_certificate: any::<String>(), ca_key: any::<String>(), client_ca_certificates: any::<String>(), service_account_key: any::<String>() }]; }
fn f3211(a0: &ImportedKeys, a1: wheelhouse_base::Timestamp) -> std::result::Result<ImportedKeys, ImportError> { <ImportedKeys>::check(a0, a1) }
fn f3212(a0: &ImportedKeys, a1: &SealingKey, a2: &str, a3: &str) -> std::result::Result<Vec<u8>, BundleError> { <ImportedKeys>::seal(a0, a1, a2, a3) }
fn f3213(a0: &[u8], a1: &SealingKey, a2: &str, a3: &str) -> std::result::Result<ImportedKeys, BundleError> { <ImportedKeys>::open(a0, a1, a2, a3) }
fn f3214(a0: ImportedKeys, a1: ClusterId, a2: wheelhouse_base::Timestamp) -> std::result::Result<ClusterBundle, BundleError> { <ImportedKeys>::into_bundle(a0, a1, a2) }
fn f3215(x: Of<ImportedKeys>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + PartialEq + Eq + Serialize + Debug> { x }
fn f3216<'de>(x: Of<ImportedKeys>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f3217(x: KeyPairError) { [x, KeyPairError::NotPem(any::<&'static str>())]; }
fn f3218(x: KeyPairError) { [x, KeyPairError::CertificateNotFound(any::<String>())]; }
fn f3219(x: KeyPairError) { [x, KeyPairError::KeyNotFound(any::<String>())]; }
fn f3220(x: KeyPairError) { match x { KeyPairError::NotPem { .. } | KeyPairError::KeyAsCertificate | KeyPairError::CertificateNotFound { .. } | KeyPairError::CertificateAsKey | KeyPairError::KeyNotFound { .. } | KeyPairError::MalformedCertificate | KeyPairError::MalformedKey | KeyPairError::AlgorithmMismatch | KeyPairError::Mismatch => {} } }
fn f3221(x: Of<KeyPairError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f3222(a0: &[u8], a1: &[u8]) -> std::result::Result<(), KeyPairError> { wheelhouse_pki::check_key_pair(a0, a1) }
fn f3223() -> std::result::Result<EcKey, wheelhouse_pki::KeyError> { <EcKey>::generate() }
fn f3224(a0: &str) -> std::result::Result<EcKey, wheelhouse_pki::KeyError> { <EcKey>::from_pem(a0) }
fn f3225(a0: &EcKey) -> String { <EcKey>::to_pem(a0) }
fn f3226<'this>(a0: &'this EcKey) -> &'this [u8] { <EcKey>::pkcs8_der(a0) }
fn f3227(a0: &EcKey) -> Vec<u8> { <EcKey>::public_key_der(a0) }
fn f3228(x: Of<EcKey>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug> { x }
fn f3229(x: wheelhouse_pki::KeyError) { match x { wheelhouse_pki::KeyError::Generate | wheelhouse_pki::KeyError::NoKey | wheelhouse_pki::KeyError::WrongKind | wheelhouse_pki::KeyError::Sign => {} } }
fn f3230(x: Of<wheelhouse_pki::KeyError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + std::error::Error + Display> { x }
fn f3231(x: Of<AuthorityError>) -> Of<impl ?Sized + From<wheelhouse_pki::KeyError>> { x }
fn f3232(x: Of<BundleError>) -> Of<impl ?Sized + From<wheelhouse_pki::KeyError>> { x }
fn f3233() -> std::result::Result<RsaKey, wheelhouse_pki::KeyError> { <RsaKey>::generate() }
fn f3234(a0: &str) -> std::result::Result<RsaKey, wheelhouse_pki::KeyError> { <RsaKey>::from_pem(a0) }
fn f3235(a0: &RsaKey) -> String { <RsaKey>::to_pem(a0) }
fn f3236(a0: &RsaKey) -> String { <RsaKey>::public_pem(a0) }
fn f3237<'this>(a0: &'this RsaKey) -> &'this [u8] { <RsaKey>::public_key_der(a0) }
fn f3238(x: Of<RsaKey>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug> { x }
fn f3239(x: wheelhouse_pki::Credential) { [x, wheelhouse_pki::Credential::Certificate { certificate: any::<String>(), key: any::<String>() }]; }
fn f3240(x: wheelhouse_pki::Credential) { [x, wheelhouse_pki::Credential::Token(any::<String>())]; }
fn f3241(x: wheelhouse_pki::Credential) { match x { wheelhouse_pki::Credential::Certificate { .. } | wheelhouse_pki::Credential::Token { .. } => {} } }
fn f3242(x: Of<wheelhouse_pki::Credential>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone> { x }
fn f3243(x: Kubeconfig) { [x, Kubeconfig { name: any::<String>(), user: any::<String>(), server: any::<String>(), tls_server_name: any::<String>(), ca_certificate: any::<String>(), credential: any::<wheelhouse_pki::Credential>() }]; }
fn f3244(a0: &Kubeconfig) -> String { <Kubeconfig>::render(a0) }
fn f3245(x: Of<Kubeconfig>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone> { x }
fn f3246(a0: &str, a1: &str, a2: &str) -> String { wheelhouse_pki::cluster_info(a0, a1, a2) }
fn f3247<'a>(a0: IpAddr, a1: impl Iterator<Item = &'a ClusterId>) -> Option<ClusterId> { wheelhouse_pki::cluster_at(a0, a1) }
fn f3248(a0: &ClusterId) -> Ipv4Addr { wheelhouse_pki::loopback_address(a0) }
const _: Ipv4Addr = wheelhouse_pki::API_SERVICE_ADDRESS;
fn f3250(a0: &ClusterId, a1: &str, a2: IpAddr) -> Vec<AltName> { wheelhouse_pki::server_names(a0, a1, a2) }
fn f3251<'a>(x: PemBlock<'a>) { [x, PemBlock { label: any::<&'a str>(), has_headers: any::<bool>(), der: any::<Vec<u8>>() }]; }
fn f3252<'a>(x: Of<PemBlock<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f3253(a0: &str) -> Vec<Vec<u8>> { wheelhouse_pki::certificates_from_pem(a0) }
fn f3254<'a>(a0: impl IntoIterator<Item = &'a [u8]>) -> String { wheelhouse_pki::certificates_to_pem(a0) }
fn f3255(a0: &str) -> Vec<PemBlock<'_>> { wheelhouse_pki::pem_blocks(a0) }
fn f3256(x: PodKey) { [x, PodKey { pem: any::<String>(), request: any::<Vec<u8>>() }]; }
fn f3257() -> [&'static str; 6] { <PodKey>::TYPES }
fn f3258(a0: &str) -> std::result::Result<PodKey, wheelhouse_pki::KeyError> { <PodKey>::generate(a0) }
fn f3259(x: Of<PodKey>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f3260(x: CertificateRequest) { if let CertificateRequest { subject: y, .. } = &x { let _: *const wheelhouse_pki::Subject = y; } }
fn f3261(x: CertificateRequest) { if let CertificateRequest { alt_names: y, .. } = &x { let _: *const Vec<AltName> = y; } }
fn f3262(x: CertificateRequest) { if let CertificateRequest { public_key_der: y, .. } = &x { let _: *const Vec<u8> = y; } }
fn f3263(x: CertificateRequest) { if let CertificateRequest { has_other_names: y, .. } = &x { let _: *const bool = y; } }
fn f3264(a0: &str) -> std::result::Result<CertificateRequest, RequestError> { <CertificateRequest>::parse_pem(a0) }
fn f3265(a0: &[u8]) -> std::result::Result<CertificateRequest, RequestError> { <CertificateRequest>::parse(a0) }
fn f3266(a0: &wheelhouse_pki::Subject, a1: &[AltName], a2: &EcKey) -> std::result::Result<String, wheelhouse_pki::KeyError> { <CertificateRequest>::create(a0, a1, a2) }
fn f3267(x: Of<CertificateRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
fn f3268(x: RequestError) { match x { RequestError::Pem | RequestError::Malformed | RequestError::Signature => {} } }
fn f3269(x: Of<RequestError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + std::error::Error + Display> { x }
fn f3270(x: KeyKind) { match x { KeyKind::Ca | KeyKind::FrontProxyCa | KeyKind::ServiceAccount | KeyKind::Data => {} } }
fn f3271() -> [KeyKind; 4] { <KeyKind>::ALL }
fn f3272(a0: KeyKind) -> &'static str { <KeyKind>::name(a0) }
fn f3273(x: Of<KeyKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + PartialOrd + Ord + Serialize + Display> { x }
fn f3274<'de>(x: Of<KeyKind>) -> Of<impl ?Sized + Deserialize<'de>> { x }
const _: &str = wheelhouse_pki::SIGNING_CAS_ANNOTATION;
fn f3276(x: wheelhouse_pki::Stage) { match x { wheelhouse_pki::Stage::Staged | wheelhouse_pki::Stage::Active => {} } }
fn f3277(x: Of<wheelhouse_pki::Stage>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + Serialize> { x }
fn f3278<'de>(x: Of<wheelhouse_pki::Stage>) -> Of<impl ?Sized + Deserialize<'de>> { x }
const _: &str = wheelhouse_pki::TRUSTED_CAS_ANNOTATION;
fn f3280(x: SealError) { match x { SealError::KeyLength | SealError::Randomness | SealError::Format | SealError::Refused => {} } }
fn f3281(x: Of<SealError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + std::error::Error + Display + PartialEq + Eq> { x }
fn f3282(x: Of<BundleError>) -> Of<impl ?Sized + From<SealError>> { x }
fn f3283() -> std::result::Result<SealingKey, SealError> { <SealingKey>::generate() }
fn f3284(a0: &[u8]) -> std::result::Result<SealingKey, SealError> { <SealingKey>::from_bytes(a0) }
fn f3285<'this>(a0: &'this SealingKey) -> &'this [u8; 32] { <SealingKey>::as_bytes(a0) }
fn f3286(a0: &SealingKey, a1: &SealingKey) -> SealingKey { <SealingKey>::with_fallback(a0, a1) }
fn f3287(a0: &SealingKey) -> SealingKey { <SealingKey>::without_fallback(a0) }
fn f3288(a0: &SealingKey) -> Option<SealingKey> { <SealingKey>::fallback(a0) }
fn f3289(a0: &SealingKey, a1: &str) -> SealingKey { <SealingKey>::derive(a0, a1) }
fn f3290(a0: &SealingKey, a1: &[u8], a2: &str) -> std::result::Result<Vec<u8>, SealError> { <SealingKey>::seal(a0, a1, a2) }
fn f3291(a0: &SealingKey, a1: &[u8], a2: &str) -> std::result::Result<Vec<u8>, SealError> { <SealingKey>::open(a0, a1, a2) }
fn f3292(x: Of<SealingKey>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
fn f3293(x: Of<SharedKey>) -> Of<impl ?Sized + From<SealingKey>> { x }
fn f3294(a0: &[u8], a1: &str, a2: &str) -> String { wheelhouse_pki::detached_signature(a0, a1, a2) }
fn f3295(x: StubRequestError) { [x, StubRequestError::ModulusSize { bits: any::<usize>() }]; }
fn f3296(x: StubRequestError) { match x { StubRequestError::Malformed | StubRequestError::SmallCurve | StubRequestError::ModulusSize { .. } | StubRequestError::KeyType | StubRequestError::Signature => {} } }
fn f3297(x: Of<StubRequestError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f3298(a0: &[u8]) -> std::result::Result<Vec<u8>, StubRequestError> { wheelhouse_pki::check_stub_request(a0) }
fn f3299(x: wheelhouse_pki::Subject) { [x, wheelhouse_pki::Subject { common_name: any::<String>(), organizations: any::<Vec<String>>() }]; }
fn f3300(a0: impl Into<String>, a1: &[&str]) -> wheelhouse_pki::Subject { <wheelhouse_pki::Subject>::new(a0, a1) }
fn f3301(x: Of<wheelhouse_pki::Subject>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq> { x }
fn f3302(x: AltName) { [x, AltName::Dns(any::<String>())]; }
fn f3303(x: AltName) { [x, AltName::Ip(any::<IpAddr>())]; }
fn f3304(x: AltName) { match x { AltName::Dns { .. } | AltName::Ip { .. } => {} } }
fn f3305(x: Of<AltName>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + PartialOrd + Ord> { x }
fn f3306<'a, T>(x: Of<BoxFuture<'a, T>>) -> Of<Pin<Box<dyn Future<Output = T> + Send + 'a>>> { x }
fn f3307(x: Of<BoxStream>) -> Of<Box<dyn ByteStream>> { x }
fn f3308<This: ?Sized + ByteStream>(x: Of<This>) -> Of<impl ?Sized + AsyncRead + AsyncWrite + Unpin + Send> { x }
fn f3309(x: &dyn ByteStream) {}
// Not covered: struct S3310<T>(T); impl<This> ByteStream for S3310<(This)> where Self: AsyncRead + AsyncWrite + Unpin + Send {  }
fn f3311<S: AsyncRead + AsyncWrite + Unpin + Send>(x: Of<S>) -> Of<impl ?Sized + ByteStream> { x }
fn f3312(a0: TlsStream<TcpStream>) -> BoxStream { wheelhouse_runtime::boxed::tls_stream(a0) }
fn f3313(a0: usize) -> Account { <Account>::new(a0) }
fn f3314(a0: usize) -> Account { <Account>::exact(a0) }
fn f3315(a0: &Account) -> usize { <Account>::limit(a0) }
fn f3316(a0: &Account, a1: usize) { <Account>::set_limit(a0, a1) }
fn f3317(a0: &Account) -> usize { <Account>::used(a0) }
fn f3318(a0: &Account) -> u64 { <Account>::refused(a0) }
fn f3319(a0: &Account, a1: usize) -> std::result::Result<Charge, Exhausted> { <Account>::try_charge(a0, a1) }
fn f3320(a0: &Account, a1: usize) -> Charge { <Account>::charge(a0, a1) }
fn f3321(x: Of<Account>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
fn f3322(x: Exhausted) { [x, Exhausted { limit: any::<usize>() }]; }
fn f3323(x: Of<Exhausted>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f3324(a0: &mut Charge, a1: usize) -> std::result::Result<(), Exhausted> { <Charge>::try_grow(a0, a1) }
fn f3325(a0: Charge, a1: impl AsRef<[u8]> + Send + 'static) -> Bytes { <Charge>::hold(a0, a1) }
fn f3326(x: Of<Charge>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + Drop> { x }
fn f3327(a0: &Metrics, a1: &str, a2: wheelhouse_base::Timestamp) { wheelhouse_runtime::certificate_expiry::report(a0, a1, a2) }
fn f3328(x: CertificateFilesError) { [x, CertificateFilesError::Read { path: any::<PathBuf>(), source: any::<std::io::Error>() }]; }
fn f3329(x: CertificateFilesError) { [x, CertificateFilesError::Use { path: any::<PathBuf>(), source: any::<TlsError>() }]; }
fn f3330(x: CertificateFilesError) { match x { CertificateFilesError::Read { .. } | CertificateFilesError::Use { .. } => {} } }
fn f3331(x: Of<CertificateFilesError>) -> Of<impl ?Sized + Send + Sync + Unpin + Debug + std::error::Error + Display> { x }
fn f3332(x: CertificateFiles) { [x, CertificateFiles { certificate: any::<PathBuf>(), key: any::<PathBuf>() }]; }
fn f3333(a0: &CertificateFiles) -> std::result::Result<CertificateSlot, CertificateFilesError> { <CertificateFiles>::load(a0) }
fn f3334(a0: CertificateFiles, a1: CertificateSlot, a2: Stop) -> impl Send + Future<Output = ()> { <CertificateFiles>::follow(a0, a1, a2) }
fn f3335(x: Of<CertificateFiles>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
fn f3336(a0: Metrics, a1: &'static str, a2: Stop) -> impl Send + Future<Output = ()> { wheelhouse_runtime::delay::measure(a0, a1, a2) }
fn f3337(x: Source) { [x, Source { account: any::<String>(), url: any::<String>(), discovery_url: any::<String>(), authority: any::<String>() }]; }
fn f3338<'a>(a0: &'a Source, a1: &'a str) -> wheelhouse_runtime::egress::Target<'a> { <Source>::target(a0, a1) }
fn f3339(x: Of<Source>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq> { x }
fn f3340(x: Discovery) { [x, Discovery { jwks_uri: any::<String>(), authorization_endpoint: any::<Option<String>>(), token_endpoint: any::<Option<String>>(), wants_secret_in_form: any::<bool>(), sends_iss: any::<bool>() }]; }
fn f3341(a0: &[u8], a1: &str) -> std::result::Result<Discovery, IssuerError> { <Discovery>::parse(a0, a1) }
fn f3342(x: Of<Discovery>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f3343(x: IssuerError) { [x, IssuerError::Discovery { url: any::<String>(), cause: any::<EgressError>() }]; }
fn f3344(x: IssuerError) { [x, IssuerError::Keys(any::<EgressError>())]; }
fn f3345(x: IssuerError) { [x, IssuerError::UnusableKeys(any::<String>())]; }
fn f3346(x: IssuerError) { match x { IssuerError::Discovery { .. } | IssuerError::Malformed | IssuerError::OtherIssuer | IssuerError::TrailingSlash | IssuerError::KeysUrl | IssuerError::Keys { .. } | IssuerError::UnusableKeys { .. } => {} } }
fn f3347(x: Of<IssuerError>) -> Of<impl ?Sized + Send + Sync + Unpin + Debug + std::error::Error + Display> { x }
fn f3348<K>(x: Published<K>) { [x, Published { discovery: any::<Discovery>(), keys: any::<Arc<K>>() }]; }
fn f3349<K>(x: Of<Published<K>>) -> Of<impl ?Sized + Send + Sync> where K: Sync + Send { x }
fn f3350<K>(x: Of<Published<K>>) -> Of<impl ?Sized + Unpin> { x }
fn f3351<K>(x: Of<Published<K>>) -> Of<impl ?Sized + UnwindSafe + RefUnwindSafe> where K: RefUnwindSafe { x }
fn f3352<K: Debug>(x: Of<Published<K>>) -> Of<impl ?Sized + Debug> { x }
fn f3353(x: UserInfoEndpoint) { if let UserInfoEndpoint { url: y, .. } = &x { let _: *const String = y; } }
fn f3354(x: UserInfoEndpoint) { if let UserInfoEndpoint { may_verify_email: y, .. } = &x { let _: *const bool = y; } }
fn f3355(x: Of<UserInfoEndpoint>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f3356<K>(x: Of<ParseKeys<K>>) -> Of<fn(&[u8]) -> std::result::Result<K, String>> { x }
fn f3357<K>(a0: &Egress, a1: &Source, a2: ParseKeys<K>) -> impl Send + Future<Output = std::result::Result<Published<K>, IssuerError>> { wheelhouse_runtime::egress::issuers::fetch::<K>(a0, a1, a2) }
fn f3358<K: Send + Sync + 'static>(a0: Egress, a1: ParseKeys<K>) -> KeyCache<K> { <KeyCache<K>>::new(a0, a1) }
fn f3359<K: Send + Sync + 'static>(a0: &KeyCache<K>, a1: &Source, a2: impl Fn(&K) -> bool) -> impl Future<Output = std::result::Result<Arc<K>, Arc<IssuerError>>> { <KeyCache<K>>::keys(a0, a1, a2) }
fn f3360<K: Send + Sync + 'static>(a0: &KeyCache<K>, a1: &Source, a2: impl Fn(&K) -> bool) -> impl Future<Output = std::result::Result<Arc<K>, Arc<IssuerError>>> { <KeyCache<K>>::keys_now(a0, a1, a2) }
fn f3361<K: Send + Sync + 'static>(a0: &KeyCache<K>, a1: &Source) -> impl Send + Future<Output = std::result::Result<Discovery, Arc<IssuerError>>> { <KeyCache<K>>::discovery(a0, a1) }
fn f3362<K: Send + Sync + 'static>(a0: &KeyCache<K>, a1: &Source) -> impl Send + Future<Output = std::result::Result<Option<UserInfoEndpoint>, Arc<IssuerError>>> { <KeyCache<K>>::user_info_endpoint(a0, a1) }
fn f3363<K>(x: Of<KeyCache<K>>) -> Of<impl ?Sized + Send + Sync> where K: Sync + Send { x }
fn f3364<K>(x: Of<KeyCache<K>>) -> Of<impl ?Sized + Unpin> { x }
fn f3365(a0: &[String], a1: &[String]) -> std::result::Result<Filter, FlagError> { <Filter>::from_flags(a0, a1) }
fn f3366() -> Filter { <Filter>::for_test_server() }
fn f3367(a0: Filter, a1: Option<ForwardProxy>) -> Filter { <Filter>::with_proxy(a0, a1) }
fn f3368(a0: &Filter, a1: &str, a2: u16, a3: &[SocketAddr]) -> impl Send + Future<Output = std::io::Result<TcpStream>> { <Filter>::connect(a0, a1, a2, a3) }
fn f3369(a0: &Filter, a1: IpAddr) -> bool { <Filter>::is_service_address(a0, a1) }
fn f3370(a0: &Filter, a1: &str, a2: u16, a3: impl IntoIterator<Item = SocketAddr>) -> Vec<SocketAddr> { <Filter>::permitted(a0, a1, a2, a3) }
fn f3371(x: Of<Filter>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default> { x }
fn f3372(x: FlagError) { [x, FlagError::ServiceAddress(any::<String>())]; }
fn f3373(x: FlagError) { [x, FlagError::Exception(any::<String>())]; }
fn f3374(x: FlagError) { match x { FlagError::ServiceAddress { .. } | FlagError::Exception { .. } => {} } }
fn f3375(x: Of<FlagError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + std::error::Error + Display> { x }
fn f3376(a0: Filter) -> Egress { <Egress>::new(a0) }
fn f3377<'this>(a0: &'this Egress) -> &'this Filter { <Egress>::filter(a0) }
fn f3378(a0: &Egress, a1: wheelhouse_runtime::egress::Target<'_>) -> impl Send + Future<Output = std::result::Result<Bytes, EgressError>> { <Egress>::get(a0, a1) }
fn f3379(a0: &Egress, a1: wheelhouse_runtime::egress::Target<'_>, a2: Option<HeaderValue>) -> impl Send + Future<Output = std::result::Result<Bytes, EgressError>> { <Egress>::get_authorized(a0, a1, a2) }
fn f3380(a0: &Egress, a1: wheelhouse_runtime::egress::Target<'_>, a2: String, a3: Option<HeaderValue>) -> impl Send + Future<Output = std::result::Result<wheelhouse_runtime::egress::Reply, EgressError>> { <Egress>::post_form(a0, a1, a2, a3) }
fn f3381(a0: &Egress, a1: wheelhouse_runtime::egress::Target<'_>, a2: HeaderMap, a3: Bytes) -> impl Send + Future<Output = std::result::Result<Response<Option<Bytes>>, EgressError>> { <Egress>::post(a0, a1, a2, a3) }
fn f3382(x: Of<Egress>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone + Default> { x }
fn f3383<'a>(x: wheelhouse_runtime::egress::Target<'a>) { [x, wheelhouse_runtime::egress::Target { account: any::<&'a str>(), url: any::<&'a str>(), authority: any::<&'a str>() }]; }
fn f3384<'a>(x: Of<wheelhouse_runtime::egress::Target<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug> { x }
fn f3385(x: wheelhouse_runtime::egress::Reply) { [x, wheelhouse_runtime::egress::Reply { status: any::<StatusCode>(), body: any::<Bytes>() }]; }
fn f3386(x: Of<wheelhouse_runtime::egress::Reply>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f3387(x: EgressError) { [x, EgressError::Lookup { host: any::<String>(), cause: any::<std::io::Error>() }]; }
fn f3388(x: EgressError) { [x, EgressError::Refused { host: any::<String>(), port: any::<u16>() }]; }
fn f3389(x: EgressError) { [x, EgressError::Connect { host: any::<String>(), cause: any::<std::io::Error>() }]; }
fn f3390(x: EgressError) { [x, EgressError::Authority(any::<String>())]; }
fn f3391(x: EgressError) { [x, EgressError::Tls(any::<std::io::Error>())]; }
fn f3392(x: EgressError) { [x, EgressError::Redirect(any::<u16>())]; }
fn f3393(x: EgressError) { [x, EgressError::Status(any::<u16>())]; }
fn f3394(x: EgressError) { match x { EgressError::Url | EgressError::Lookup { .. } | EgressError::Refused { .. } | EgressError::Connect { .. } | EgressError::Authority { .. } | EgressError::Tls { .. } | EgressError::Protocol | EgressError::TooLarge | EgressError::Timeout | EgressError::Redirect { .. } | EgressError::Status { .. } => {} } }
fn f3395(x: Of<EgressError>) -> Of<impl ?Sized + Send + Sync + Unpin + Debug + std::error::Error + Display> { x }
fn f3396(a0: &str) -> std::result::Result<Uri, EgressError> { wheelhouse_runtime::egress::https_url(a0) }
fn f3397(a0: &str) -> std::result::Result<Arc<ClientConfig>, String> { wheelhouse_runtime::egress::client_config(a0) }
const _: usize = wheelhouse_runtime::fairness::cpu::HEAVY_BYTES;
fn f3399(a0: &CpuPool, a1: Metrics) -> CpuShare { <CpuPool>::share(a0, a1) }
fn f3400(x: Of<CpuPool>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Default> { x }
fn f3401<F: Future>(a0: &CpuShare, a1: &'static str, a2: F) -> impl Future<Output = F::Output> { <CpuShare>::run::<F>(a0, a1, a2) }
fn f3402<T>(a0: &CpuShare, a1: &'static str, a2: impl FnOnce() -> T) -> impl Future<Output = T> { <CpuShare>::compute::<T>(a0, a1, a2) }
fn f3403(x: Of<CpuShare>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone> { x }
fn f3404(a0: Arc<Lanes>, a1: u64) -> CpuBudget { <CpuBudget>::new(a0, a1) }
fn f3405(a0: &CpuBudget) -> CpuBudget { <CpuBudget>::second(a0) }
fn f3406(a0: &CpuBudget, a1: u64) { <CpuBudget>::set_millicores(a0, a1) }
fn f3407(a0: &CpuBudget) -> u64 { <CpuBudget>::millicores(a0) }
fn f3408(a0: &CpuBudget, a1: Duration) { <CpuBudget>::charge_estimate(a0, a1) }
fn f3409(a0: &CpuBudget) -> Duration { <CpuBudget>::used(a0) }
fn f3410(x: Of<CpuBudget>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone> { x }
fn f3411<F>(a0: F) -> impl Send + Future<Output = F::Output> + Send where F: Future<Output: Send + 'static> + Send + 'static { wheelhouse_runtime::fairness::cpu_time::inherit::<F>(a0) }
fn f3412<F>(a0: Option<CpuBudget>, a1: F) -> impl Send + Future<Output = F::Output> + Send where F: Future<Output: Send + 'static> + Send + 'static { wheelhouse_runtime::fairness::cpu_time::meter_with::<F>(a0, a1) }
fn f3413() -> Lanes { <Lanes>::beside_current_runtime() }
fn f3414(a0: &Lanes) -> usize { <Lanes>::tasks(a0) }
fn f3415(x: Of<Lanes>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe> { x }
fn f3416<I: AsyncRead + Unpin>(a0: I, a1: Duration) -> impl Future<Output = std::io::Result<BufReader<I>>> { wheelhouse_runtime::first_bytes::first_bytes::<I>(a0, a1) }
fn f3417(a0: &str, a1: &str) -> std::result::Result<Option<ForwardProxy>, InvalidProxy> { <ForwardProxy>::parse(a0, a1) }
fn f3418<'this>(a0: &'this ForwardProxy) -> &'this str { <ForwardProxy>::address(a0) }
fn f3419(a0: &ForwardProxy, a1: &str, a2: u16) -> bool { <ForwardProxy>::serves(a0, a1, a2) }
fn f3420(a0: &ForwardProxy, a1: TcpStream, a2: &str) -> impl Send + Future<Output = std::io::Result<TcpStream>> { <ForwardProxy>::tunnel(a0, a1, a2) }
fn f3421(x: Of<ForwardProxy>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
fn f3422(x: InvalidProxy) { match x { InvalidProxy { .. } | _ => {} } }
fn f3423(x: Of<InvalidProxy>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + std::error::Error + Display> { x }
fn f3424<S>(a0: S) -> Gather<S> { <Gather<S>>::new(a0) }
fn f3425<S>(x: Of<Gather<S>>) -> Of<impl ?Sized + Send + Sync> where S: Send { x }
fn f3426<S>(x: Of<Gather<S>>) -> Of<impl ?Sized + Unpin> { x }
fn f3427<S: AsyncWrite + Unpin>(x: Of<Gather<S>>) -> Of<impl ?Sized + AsyncWrite> { x }
fn f3428<S: AsyncRead + Unpin>(x: Of<Gather<S>>) -> Of<impl ?Sized + AsyncRead> { x }
fn f3429<S>(x: Of<Corked<S>>) -> Of<Gather<S>> { x }
fn f3430<S: AsyncWrite + Unpin, F: Future>(a0: Cork<S>, a1: F) -> impl Future<Output = std::io::Result<F::Output>> { <Cork<S>>::drive::<F>(a0, a1) }
fn f3431<S>(x: Of<Cork<S>>) -> Of<impl ?Sized + Send + Sync> where S: Send { x }
fn f3432<S>(x: Of<Cork<S>>) -> Of<impl ?Sized + Unpin> { x }
fn f3433<S>(a0: S, a1: bool) -> (Corked<S>, Cork<S>) { wheelhouse_runtime::gather::cork::<S>(a0, a1) }
fn f3434() -> wheelhouse_runtime::handover::Handover { <wheelhouse_runtime::handover::Handover>::inherit() }
fn f3435(a0: &wheelhouse_runtime::handover::Handover, a1: SocketAddr) -> std::io::Result<TcpListener> { <wheelhouse_runtime::handover::Handover>::bind(a0, a1) }
fn f3436(a0: &wheelhouse_runtime::handover::Handover, a1: impl Fn(SocketAddr) -> bool) { <wheelhouse_runtime::handover::Handover>::retain(a0, a1) }
fn f3437(a0: &wheelhouse_runtime::handover::Handover) { <wheelhouse_runtime::handover::Handover>::pass_on(a0) }
fn f3438(x: Of<wheelhouse_runtime::handover::Handover>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + Default> { x }
fn f3439() -> std::io::Result<Keeper> { <Keeper>::new() }
fn f3440(a0: &mut Keeper, a1: &mut Command) -> std::io::Result<()> { <Keeper>::attach(a0, a1) }
fn f3441(x: Of<Keeper>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f3442(a0: impl AsyncRead + AsyncWrite + Unpin) -> impl AsyncRead + AsyncWrite + Unpin { wheelhouse_runtime::lenient_eof::lenient_eof(a0) }
const _: usize = wheelhouse_runtime::metrics::MAX_SERIES;
fn f3444(a0: usize, a1: Fold) -> Metrics { <Metrics>::with_overflow(a0, a1) }
fn f3445(a0: &Metrics, a1: &'static str, a2: &'static str, a3: &[(&'static str, &str)]) -> Counter { <Metrics>::counter(a0, a1, a2, a3) }
fn f3446(a0: &Metrics, a1: &'static str, a2: &'static str, a3: &[(&'static str, &str)]) -> Gauge { <Metrics>::gauge(a0, a1, a2, a3) }
fn f3447(a0: &Metrics, a1: &'static str, a2: &'static str, a3: &'static [f64], a4: &[(&'static str, &str)]) -> Histogram { <Metrics>::histogram(a0, a1, a2, a3, a4) }
fn f3448(a0: &Metrics, a1: &str) { <Metrics>::drop_cluster(a0, a1) }
fn f3449(a0: &Metrics) { <Metrics>::reset(a0) }
fn f3450(a0: &Metrics) -> String { <Metrics>::render(a0) }
fn f3451(a0: &Metrics, a1: &[(String, Metrics)]) -> String { <Metrics>::render_with(a0, a1) }
fn f3452(x: Of<Metrics>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone + Default> { x }
fn f3453(x: Of<Fold>) -> Of<for<'a> fn(&'static str, &'a str) -> &'a str> { x }
fn f3454(a0: &Counter, a1: u64) { <Counter>::add(a0, a1) }
fn f3455(a0: &Counter) { <Counter>::increment(a0) }
fn f3456(a0: &Counter) -> u64 { <Counter>::value(a0) }
fn f3457(x: Of<Counter>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Default> { x }
fn f3458(a0: &Gauge, a1: f64) { <Gauge>::set(a0, a1) }
fn f3459(a0: &Gauge, a1: f64) { <Gauge>::add(a0, a1) }
fn f3460(a0: &Gauge) -> f64 { <Gauge>::value(a0) }
fn f3461(x: Of<Gauge>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Default> { x }
fn f3462(a0: &Histogram, a1: f64) { <Histogram>::observe(a0, a1) }
fn f3463(x: Of<Histogram>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone> { x }
fn f3464(x: Of<Labels>) -> Of<Vec<(&'static str, String)>> { x }
fn f3465(a0: &mut Collection, a1: &Metrics, a2: impl Fn(&str, &mut Labels) -> bool) { <Collection>::add(a0, a1, a2) }
fn f3466(a0: &mut Collection, a1: &'static str, a2: &'static str, a3: f64) { <Collection>::total(a0, a1, a2, a3) }
fn f3467(a0: &Collection, a1: &[(&str, &str)]) -> String { <Collection>::render(a0, a1) }
fn f3468(x: Of<Collection>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Default> { x }
fn f3469<'a>(a0: impl IntoIterator<Item = &'a str>) -> String { wheelhouse_runtime::metrics::merge_pages(a0) }
fn f3470(x: Exposition) { [x, Exposition(any::<String>())]; }
fn f3471(a0: &mut Exposition, a1: &str, a2: &str, a3: &str) { <Exposition>::family(a0, a1, a2, a3) }
fn f3472(a0: &mut Exposition, a1: &str, a2: &[(&str, &str)], a3: impl Display, a4: Option<i64>) { <Exposition>::sample(a0, a1, a2, a3, a4) }
fn f3473(x: Of<Exposition>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Default> { x }
fn f3474() { wheelhouse_runtime::open_files::raise_limit() }
fn f3475(a0: &mut Problems, a1: &str, a2: impl Display) { <Problems>::add(a0, a1, a2) }
fn f3476<T, E: Display>(a0: &mut Problems, a1: &str, a2: std::result::Result<T, E>) -> Option<T> { <Problems>::check::<T, E>(a0, a1, a2) }
fn f3477(a0: Problems) -> std::result::Result<(), InvalidConfiguration> { <Problems>::finish(a0) }
fn f3478(x: Of<Problems>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + Default> { x }
fn f3479(x: Of<InvalidConfiguration>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + std::error::Error + Display> { x }
fn f3480(a0: &ProxyNetwork, a1: IpAddr) -> bool { <ProxyNetwork>::contains(a0, a1) }
fn f3481(x: Of<ProxyNetwork>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + FromStr<Err = InvalidNetwork>> { x }
fn f3482(x: InvalidNetwork) { match x { InvalidNetwork => {} } }
fn f3483(x: Of<InvalidNetwork>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + std::error::Error + Display> { x }
fn f3484(a0: &[ProxyNetwork], a1: SocketAddr, a2: &mut (impl AsyncRead + Unpin)) -> impl Future<Output = std::result::Result<SocketAddr, ProxyError>> { wheelhouse_runtime::proxies::client_address(a0, a1, a2) }
fn f3485(x: Header) { [x, Header { client: any::<Option<SocketAddr>>(), traceparent: any::<Option<String>>() }]; }
fn f3486(x: Of<Header>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq> { x }
fn f3487(x: ProxyError) { [x, ProxyError::Read(any::<std::io::Error>())]; }
fn f3488(x: ProxyError) { match x { ProxyError::Read { .. } | ProxyError::Signature | ProxyError::Unsupported => {} } }
fn f3489(x: Of<ProxyError>) -> Of<impl ?Sized + Send + Sync + Unpin + Debug + std::error::Error + Display> { x }
fn f3490(a0: SocketAddr, a1: SocketAddr, a2: Option<&str>) -> Vec<u8> { wheelhouse_runtime::proxy::header(a0, a1, a2) }
fn f3491() -> Vec<u8> { wheelhouse_runtime::proxy::local_header() }
fn f3492(a0: &mut (impl AsyncRead + Unpin)) -> impl Future<Output = std::result::Result<Header, ProxyError>> { wheelhouse_runtime::proxy::read_header(a0) }
fn f3493(a0: &mut (impl AsyncRead + Unpin)) -> impl Future<Output = std::result::Result<(Header, Option<IpAddr>), ProxyError>> { wheelhouse_runtime::proxy::read_header_with_destination(a0) }
fn f3494(x: Loss) { match x { Loss::OwnFiles | Loss::Requested | _ => {} } }
fn f3495(x: Of<Loss>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f3496(a0: Removal) -> std::io::Result<()> { <Removal>::run(a0) }
fn f3497(x: Of<Removal>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug> { x }
fn f3498(a0: &std::path::Path, a1: &std::path::Path, a2: Loss) -> std::io::Result<Removal> { wheelhouse_runtime::removal::permit(a0, a1, a2) }
fn f3499(a0: &Stop) -> bool { <Stop>::is_stopped(a0) }
fn f3500(a0: &mut Stop) -> impl Send + Future<Output = ()> { <Stop>::stopped(a0) }
fn f3501<T>(a0: &mut Stop, a1: impl Future<Output = T>) -> impl Future<Output = Option<T>> { <Stop>::or::<T>(a0, a1) }
fn f3502(x: Of<Stop>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
fn f3503(a0: &StopHandle) { <StopHandle>::stop(a0) }
fn f3504(x: Of<StopHandle>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + Drop> { x }
fn f3505() -> (StopHandle, Stop) { wheelhouse_runtime::shutdown::stop_pair() }
fn f3506() -> impl Send + Future<Output = std::io::Result<()>> { wheelhouse_runtime::shutdown::requested() }
fn f3507() -> std::io::Result<impl Future<Output = ()>> { wheelhouse_runtime::shutdown::listen() }
fn f3508(x: wheelhouse_runtime::status_server::Page) { [x, wheelhouse_runtime::status_server::Page { status: any::<u16>(), body: any::<String>() }]; }
fn f3509(a0: impl Into<String>) -> wheelhouse_runtime::status_server::Page { <wheelhouse_runtime::status_server::Page>::ok(a0) }
fn f3510(a0: impl Into<String>) -> wheelhouse_runtime::status_server::Page { <wheelhouse_runtime::status_server::Page>::unavailable(a0) }
fn f3511(x: Of<wheelhouse_runtime::status_server::Page>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f3512(a0: &Tasks, a1: TcpListener, a2: impl Fn(&str) -> Option<wheelhouse_runtime::status_server::Page> + Send + Sync + 'static) { wheelhouse_runtime::status_server::serve(a0, a1, a2) }
fn f3513(a0: impl Into<String>) -> Tasks { <Tasks>::new(a0) }
fn f3514(a0: impl Into<String>, a1: Option<CpuBudget>) -> Tasks { <Tasks>::with_budget(a0, a1) }
fn f3515(a0: &Tasks, a1: &Handle) -> Tasks { <Tasks>::on(a0, a1) }
fn f3516(a0: &Tasks) -> Option<CpuBudget> { <Tasks>::budget(a0) }
fn f3517(a0: &Tasks) -> Stop { <Tasks>::stop_signal(a0) }
fn f3518(a0: &Tasks) -> usize { <Tasks>::running(a0) }
fn f3519(a0: &Tasks, a1: &str, a2: impl Future<Output = ()> + Send + 'static) { <Tasks>::spawn(a0, a1, a2) }
fn f3520(a0: &Tasks, a1: Option<CpuBudget>, a2: &str, a3: impl Future<Output = ()> + Send + 'static) { <Tasks>::spawn_charged_to(a0, a1, a2, a3) }
fn f3521(a0: &Tasks, a1: Duration) -> impl Send + Future<Output = ()> { <Tasks>::stop(a0, a1) }
fn f3522(x: Of<Tasks>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone> { x }
fn f3523(x: LogFormat) { match x { LogFormat::Human | LogFormat::Json => {} } }
fn f3524(x: Of<LogFormat>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + PartialEq + Eq + FromStr<Err = &'static str>> { x }
fn f3525(x: TelemetryError) { [x, TelemetryError::Exporter(any::<ExporterBuildError>())]; }
fn f3526(x: TelemetryError) { [x, TelemetryError::Subscriber(any::<TryInitError>())]; }
fn f3527(x: TelemetryError) { match x { TelemetryError::Exporter { .. } | TelemetryError::Subscriber { .. } => {} } }
fn f3528(x: Of<TelemetryError>) -> Of<impl ?Sized + Send + Sync + Unpin + Debug + std::error::Error + Display> { x }
fn f3529(x: Of<TelemetryGuard>) -> Of<impl ?Sized + Send + Sync + Unpin + Drop> { x }
fn f3530(a0: &'static str) { wheelhouse_runtime::telemetry::set_version(a0) }
fn f3531() -> &'static str { wheelhouse_runtime::telemetry::version() }
fn f3532(a0: &'static str, a1: LogFormat) -> std::result::Result<TelemetryGuard, TelemetryError> { wheelhouse_runtime::telemetry::init(a0, a1) }
fn f3533(x: TlsError) { [x, TlsError::Unusable(any::<rustls::Error>())]; }
fn f3534(x: TlsError) { [x, TlsError::Verifier(any::<VerifierBuilderError>())]; }
fn f3535(x: TlsError) { match x { TlsError::Certificate | TlsError::Key | TlsError::Authority | TlsError::Unusable { .. } | TlsError::Verifier { .. } => {} } }
fn f3536(x: Of<TlsError>) -> Of<impl ?Sized + Send + Sync + Unpin + Debug + std::error::Error + Display> { x }
fn f3537() -> Arc<CryptoProvider> { wheelhouse_runtime::tls::provider() }
fn f3538(a0: &str, a1: &str) -> std::result::Result<CertificateSlot, TlsError> { <CertificateSlot>::from_pem(a0, a1) }
fn f3539(a0: &CertificateSlot, a1: &str, a2: &str) -> std::result::Result<(), TlsError> { <CertificateSlot>::replace(a0, a1, a2) }
fn f3540(a0: &CertificateSlot) -> Vec<u8> { <CertificateSlot>::leaf(a0) }
fn f3541(x: Of<CertificateSlot>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone + Debug + ResolvesServerCert + ResolvesClientCert> { x }
fn f3542(a0: &str) -> Option<Vec<CertificateDer<'static>>> { wheelhouse_runtime::tls::certificates(a0) }
fn f3543(a0: &str) -> std::result::Result<RootCertStore, TlsError> { wheelhouse_runtime::tls::roots(a0) }
fn f3544(a0: CertificateSlot, a1: &[&[u8]]) -> std::result::Result<Arc<ServerConfig>, TlsError> { wheelhouse_runtime::tls::api_server_config(a0, a1) }
fn f3545(a0: CertificateSlot, a1: &[&[u8]]) -> std::result::Result<Arc<ServerConfig>, TlsError> { wheelhouse_runtime::tls::web_server_config(a0, a1) }
fn f3546(a0: CertificateSlot, a1: &str, a2: &[&[u8]]) -> std::result::Result<Arc<ServerConfig>, TlsError> { wheelhouse_runtime::tls::peer_server_config(a0, a1, a2) }
fn f3547(a0: CertificateSlot, a1: &str, a2: &[&[u8]]) -> std::result::Result<Arc<ServerConfig>, TlsError> { wheelhouse_runtime::tls::joining_server_config(a0, a1, a2) }
fn f3548(a0: &str, a1: Option<CertificateSlot>, a2: &[&[u8]]) -> std::result::Result<Arc<ClientConfig>, TlsError> { wheelhouse_runtime::tls::client_config(a0, a1, a2) }
fn f3549(a0: &str, a1: Option<CertificateSlot>, a2: &[&[u8]]) -> std::result::Result<Arc<ClientConfig>, TlsError> { wheelhouse_runtime::tls::tenant_client_config(a0, a1, a2) }
fn f3550(a0: &str, a1: &str, a2: &[&[u8]]) -> impl Send + Future<Output = std::io::Result<Vec<Vec<u8>>>> { wheelhouse_runtime::tls::shown_certificates(a0, a1, a2) }
fn f3551(a0: TcpStream, a1: &str, a2: &[&[u8]]) -> impl Send + Future<Output = std::io::Result<Vec<Vec<u8>>>> { wheelhouse_runtime::tls::certificates_shown_on(a0, a1, a2) }
fn f3552(a0: &[&[u8]]) -> std::result::Result<Arc<ClientConfig>, TlsError> { wheelhouse_runtime::tls::unverified_client_config(a0) }
fn f3553(a0: CertificateSlot, a1: &[&[u8]]) -> std::result::Result<Arc<ClientConfig>, TlsError> { wheelhouse_runtime::tls::unverified_client_config_with_identity(a0, a1) }
const _: &str = wheelhouse_runtime::trace_context::TRACEPARENT;
fn f3555() -> Option<String> { wheelhouse_runtime::trace_context::current() }
fn f3556(a0: &tracing::span::Span, a1: &str) { wheelhouse_runtime::trace_context::adopt(a0, a1) }
fn f3557(a0: &Struct, a1: &str) -> Option<Gate> { wheelhouse_schema::gated::gate_of(a0, a1) }
fn f3558(a0: &mut serde_json::value::Value, a1: Option<&serde_json::value::Value>, a2: &Schema, a3: Minor) { wheelhouse_schema::gated::drop_disabled(a0, a1, a2, a3) }
fn f3559(a0: &serde_json::value::Value, a1: &Schema, a2: Minor) -> Vec<(Gate, String)> { wheelhouse_schema::gated::in_use(a0, a1, a2) }
fn f3560(a0: &mut serde_json::value::Value, a1: &serde_json::value::Value, a2: &Schema, a3: Minor) { wheelhouse_schema::gated::restore_disabled(a0, a1, a2, a3) }
fn f3561(a0: &[&V3Part]) -> Option<Bytes> { <V3Part>::join(a0) }
fn f3562(x: Of<V3Part>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug> { x }
fn f3563(a0: &serde_json::value::Value) -> serde_json::value::Value { wheelhouse_schema::openapi::upgrade(a0) }
fn f3564(a0: &str, a1: &str) -> bool { wheelhouse_schema::openapi::returns_deleted(a0, a1) }
const _: &str = wheelhouse_schema::openapi::SELECTABLE_FIELDS;
fn f3566(x: wheelhouse_schema::openapi::Resource) { [x, wheelhouse_schema::openapi::Resource { group: any::<String>(), version: any::<String>(), kind: any::<String>(), plural: any::<String>(), namespaced: any::<bool>(), verbs: any::<Vec<String>>(), subresources: any::<Vec<wheelhouse_schema::openapi::Subresource>>(), schema: any::<Option<Schema>>(), props: any::<Option<serde_json::value::Value>>() }]; }
fn f3567(x: Of<wheelhouse_schema::openapi::Resource>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
fn f3568(x: wheelhouse_schema::openapi::Subresource) { [x, wheelhouse_schema::openapi::Subresource { name: any::<String>(), group: any::<String>(), version: any::<String>(), kind: any::<String>(), verbs: any::<Vec<String>>() }]; }
fn f3569(x: Of<wheelhouse_schema::openapi::Subresource>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
fn f3570(x: Document) { [x, Document { json: any::<Bytes>(), hash: any::<String>() }]; }
fn f3571(x: Of<Document>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
fn f3572(a0: &Documents, a1: wheelhouse_schema::openapi::Resource) -> V3Part { <Documents>::v3_part(a0, a1) }
fn f3573(a0: &Documents, a1: &str) -> Bytes { <Documents>::v3_group(a0, a1) }
fn f3574(a0: &Documents, a1: wheelhouse_schema::openapi::Resource) -> Addition { <Documents>::v2_part(a0, a1) }
fn f3575(a0: &str, a1: Vec<wheelhouse_schema::openapi::Resource>) -> Documents { <Documents>::new(a0, a1) }
fn f3576(a0: Minor, a1: Vec<wheelhouse_schema::openapi::Resource>) -> Documents { <Documents>::of(a0, a1) }
fn f3577<'this>(a0: &'this Documents) -> &'this Document { <Documents>::index(a0) }
fn f3578<'this>(a0: &'this Documents, a1: &str) -> Option<&'this Document> { <Documents>::v3(a0, a1) }
fn f3579<'this>(a0: &'this Documents, a1: &str) -> Option<&'this str> { <Documents>::v3_hash(a0, a1) }
fn f3580<'this>(a0: &'this Documents) -> &'this Document { <Documents>::v2(a0) }
fn f3581<'this>(a0: &'this Documents) -> &'this Document { <Documents>::v2_protobuf(a0) }
fn f3582(a0: &Documents, a1: &[&Addition], a2: bool) -> String { <Documents>::v2_hash_with(a0, a1, a2) }
fn f3583(a0: &Documents, a1: Vec<&str>, a2: bool) -> String { <Documents>::v2_hash_of(a0, a1, a2) }
fn f3584<'this>(a0: &'this Documents) -> [&'this [u8]; 3] { <Documents>::v2_sections(a0) }
fn f3585(a0: &Documents, a1: &[&Addition], a2: bool) -> Bytes { <Documents>::v2_with(a0, a1, a2) }
fn f3586<'this>(a0: &'this Documents, a1: &Documents) -> &'this Addition { <Documents>::addition(a0, a1) }
fn f3587(x: Of<Documents>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug> { x }
fn f3588(a0: serde_json::value::Value, a1: impl Fn(&str) -> bool, a2: &Documents) -> Addition { <Addition>::new(a0, a1, a2) }
fn f3589<'this>(a0: &'this Addition) -> &'this [u8] { <Addition>::paths(a0) }
fn f3590<'this>(a0: &'this Addition) -> &'this [u8] { <Addition>::definitions(a0) }
fn f3591<'this>(a0: &'this Addition) -> &'this [u8] { <Addition>::protobuf(a0) }
fn f3592<'this>(a0: &'this Addition) -> &'this str { <Addition>::hash(a0) }
fn f3593(x: Of<Addition>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug> { x }
const _: [&str; 2] = wheelhouse_schema::openapi::V2_PROTOBUF_ACCEPTED;
const _: &str = wheelhouse_schema::openapi::V2_PROTOBUF_CONTENT_TYPE;
const _: &[u8; 4] = wheelhouse_schema::protobuf::MAGIC;
fn f3597<'a>(x: Unknown<'a>) { [x, Unknown { api_version: any::<String>(), kind: any::<String>(), raw: any::<&'a [u8]>(), content_encoding: any::<String>(), content_type: any::<String>() }]; }
fn f3598<'a>(x: Of<Unknown<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq> { x }
fn f3599(a0: &serde_json::value::Value, a1: &Schema) -> std::result::Result<Vec<u8>, ProtobufError> { wheelhouse_schema::protobuf::encode_object(a0, a1) }
fn f3600(a0: &str, a1: &str, a2: &serde_json::value::Value, a3: usize) -> std::result::Result<[Vec<u8>; 2], ProtobufError> { wheelhouse_schema::protobuf::list_frame(a0, a1, a2, a3) }
fn f3601<'a>(a0: &str, a1: &str, a2: &serde_json::value::Value, a3: impl IntoIterator<Item = &'a [u8]>) -> std::result::Result<Vec<u8>, ProtobufError> { wheelhouse_schema::protobuf::list_object(a0, a1, a2, a3) }
fn f3602(a0: &[u8]) -> std::result::Result<Unknown<'_>, ProtobufError> { wheelhouse_schema::protobuf::open(a0) }
fn f3603(a0: &mut Vec<u8>, a1: &[u8]) { wheelhouse_schema::protobuf::put_list_item(a0, a1) }
fn f3604(a0: &str, a1: &str, a2: &[u8]) -> Vec<u8> { wheelhouse_schema::protobuf::seal(a0, a1, a2) }
fn f3605(a0: &str, a1: &[u8]) -> Vec<u8> { wheelhouse_schema::protobuf::watch_frame(a0, a1) }
fn f3606(a0: &[u8], a1: &Schema) -> std::result::Result<serde_json::value::Value, ProtobufError> { wheelhouse_schema::protobuf::decode(a0, a1) }
fn f3607(a0: &[u8], a1: &Schema) -> std::result::Result<(serde_json::value::Value, Wording), ProtobufError> { wheelhouse_schema::protobuf::decode_worded(a0, a1) }
fn f3608<'any>(a0: &Message<'any>) -> Vec<u8> { <Message<'any>>::to_vec(a0) }
fn f3609<'any>(a0: &Message<'any>, a1: &str, a2: &str) -> Vec<u8> { <Message<'any>>::seal(a0, a1, a2) }
fn f3610<'any>(a0: &Message<'any>, a1: &mut Vec<u8>) { <Message<'any>>::put_list_item(a0, a1) }
fn f3611<'any>(a0: &Message<'any>) -> usize { <Message<'any>>::list_item_len(a0) }
fn f3612<'a>(x: Of<Message<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f3613<'a>(a0: &'a [u8], a1: &'a str, a2: &Schema) -> Option<Message<'a>> { wheelhouse_schema::protobuf::transcode(a0, a1, a2) }
fn f3614<'a>(a0: &'a [u8], a1: &'a str) -> Option<Message<'a>> { wheelhouse_schema::protobuf::transcode_metadata(a0, a1) }
fn f3615<'a>(a0: &'a [u8], a1: &'a str) -> Option<Message<'a>> { wheelhouse_schema::protobuf::transcode_valid_metadata(a0, a1) }
fn f3616(a0: &serde_json::value::Value, a1: &Schema) -> std::result::Result<Vec<u8>, ProtobufError> { wheelhouse_schema::protobuf::encode(a0, a1) }
fn f3617(a0: &serde_json::value::Value, a1: &Schema, a2: &Wording) -> std::result::Result<Vec<u8>, ProtobufError> { wheelhouse_schema::protobuf::encode_worded(a0, a1, a2) }
fn f3618(x: ProtobufError) { [x, ProtobufError::Malformed(any::<&'static str>())]; }
fn f3619(x: ProtobufError) { [x, ProtobufError::NoMessage(any::<String>())]; }
fn f3620(x: ProtobufError) { [x, ProtobufError::Value { path: any::<String>(), reason: any::<String>() }]; }
fn f3621(x: ProtobufError) { match x { ProtobufError::Malformed { .. } | ProtobufError::NoMessage { .. } | ProtobufError::Value { .. } => {} } }
fn f3622(x: Of<ProtobufError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + std::error::Error + Display + PartialEq + Eq> { x }
const _: i32 = wheelhouse_schema::quantity::scale::NANO;
const _: i32 = wheelhouse_schema::quantity::scale::MICRO;
const _: i32 = wheelhouse_schema::quantity::scale::MILLI;
const _: i32 = wheelhouse_schema::quantity::scale::UNIT;
const _: i32 = wheelhouse_schema::quantity::scale::KILO;
fn f3628(x: ParseQuantityError) { match x { ParseQuantityError::Format | ParseQuantityError::Number | ParseQuantityError::Suffix => {} } }
fn f3629(x: Of<ParseQuantityError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + std::error::Error + Display> { x }
const _: [&str; 7] = wheelhouse_schema::quantity::BINARY_UNITS;
fn f3631(x: QuantityError) { match x { QuantityError::Format | QuantityError::Numeric | QuantityError::Suffix => {} } }
fn f3632(x: Of<QuantityError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f3633(a0: &str) -> std::result::Result<String, QuantityError> { wheelhouse_schema::quantity::canonical_quantity(a0) }
fn f3634(a0: i64) -> Option<&'static str> { wheelhouse_schema::quantity::decimal_unit(a0) }
fn f3635(x: wheelhouse_meta::quantity::Format) { match x { wheelhouse_meta::quantity::Format::DecimalExponent | wheelhouse_meta::quantity::Format::BinarySi | wheelhouse_meta::quantity::Format::DecimalSi => {} } }
fn f3636(x: Of<wheelhouse_meta::quantity::Format>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + Hash + Default> { x }
fn f3637(a0: i64, a1: wheelhouse_meta::quantity::Format) -> wheelhouse_meta::quantity::Quantity { <wheelhouse_meta::quantity::Quantity>::new(a0, a1) }
fn f3638(a0: i64) -> wheelhouse_meta::quantity::Quantity { <wheelhouse_meta::quantity::Quantity>::from_milli(a0) }
fn f3639(a0: wheelhouse_meta::quantity::Format) -> wheelhouse_meta::quantity::Quantity { <wheelhouse_meta::quantity::Quantity>::zero(a0) }
fn f3640(a0: &str) -> std::result::Result<wheelhouse_meta::quantity::Quantity, ParseQuantityError> { <wheelhouse_meta::quantity::Quantity>::parse(a0) }
fn f3641(a0: &serde_json::value::Value) -> std::result::Result<wheelhouse_meta::quantity::Quantity, ParseQuantityError> { <wheelhouse_meta::quantity::Quantity>::from_json(a0) }
fn f3642(a0: &wheelhouse_meta::quantity::Quantity) -> wheelhouse_meta::quantity::Format { <wheelhouse_meta::quantity::Quantity>::format(a0) }
fn f3643(a0: &wheelhouse_meta::quantity::Quantity) -> bool { <wheelhouse_meta::quantity::Quantity>::is_zero(a0) }
fn f3644(a0: &wheelhouse_meta::quantity::Quantity) -> i32 { <wheelhouse_meta::quantity::Quantity>::sign(a0) }
fn f3645(a0: &wheelhouse_meta::quantity::Quantity) -> i64 { <wheelhouse_meta::quantity::Quantity>::value(a0) }
fn f3646(a0: &wheelhouse_meta::quantity::Quantity) -> i64 { <wheelhouse_meta::quantity::Quantity>::milli_value(a0) }
fn f3647(a0: &wheelhouse_meta::quantity::Quantity, a1: i32) -> i64 { <wheelhouse_meta::quantity::Quantity>::scaled_value(a0, a1) }
fn f3648(a0: &wheelhouse_meta::quantity::Quantity) -> Option<i64> { <wheelhouse_meta::quantity::Quantity>::as_i64(a0) }
fn f3649(a0: &wheelhouse_meta::quantity::Quantity) -> f64 { <wheelhouse_meta::quantity::Quantity>::as_f64(a0) }
fn f3650(a0: &mut wheelhouse_meta::quantity::Quantity, a1: i32) -> bool { <wheelhouse_meta::quantity::Quantity>::round_up(a0, a1) }
fn f3651(a0: &mut wheelhouse_meta::quantity::Quantity, a1: &wheelhouse_meta::quantity::Quantity) { <wheelhouse_meta::quantity::Quantity>::add(a0, a1) }
fn f3652(a0: &mut wheelhouse_meta::quantity::Quantity, a1: &wheelhouse_meta::quantity::Quantity) { <wheelhouse_meta::quantity::Quantity>::sub(a0, a1) }
fn f3653(a0: &mut wheelhouse_meta::quantity::Quantity, a1: i64) -> bool { <wheelhouse_meta::quantity::Quantity>::mul(a0, a1) }
fn f3654(a0: &mut wheelhouse_meta::quantity::Quantity) { <wheelhouse_meta::quantity::Quantity>::neg(a0) }
fn f3655(a0: &wheelhouse_meta::quantity::Quantity, a1: i64) -> Ordering { <wheelhouse_meta::quantity::Quantity>::cmp_i64(a0, a1) }
fn f3656(a0: &wheelhouse_meta::quantity::Quantity) -> String { <wheelhouse_meta::quantity::Quantity>::canonical(a0) }
fn f3657(x: Of<wheelhouse_meta::quantity::Quantity>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + PartialOrd + Ord + Display + Serialize> { x }
fn f3658<'de>(x: Of<wheelhouse_meta::quantity::Quantity>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f3659(a0: u64) -> Sampler { <Sampler>::new(a0) }
fn f3660(a0: Sampler) -> Sampler { <Sampler>::with_defects(a0) }
fn f3661(a0: &mut Sampler, a1: &Schema) -> serde_json::value::Value { <Sampler>::value(a0, a1) }
fn f3662(a0: &mut Sampler, a1: &mut serde_json::value::Value, a2: &Schema) { <Sampler>::mutate(a0, a1, a2) }
fn f3663(a0: &mut Sampler, a1: usize) -> usize { <Sampler>::below(a0, a1) }
fn f3664(x: Of<Sampler>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f3665<'a>(x: wheelhouse_schema::scan::Token<'a>) { [x, wheelhouse_schema::scan::Token::String(any::<&'a [u8]>())]; }
fn f3666<'a>(x: wheelhouse_schema::scan::Token<'a>) { [x, wheelhouse_schema::scan::Token::Mark(any::<u8>())]; }
fn f3667<'a>(x: wheelhouse_schema::scan::Token<'a>) { match x { wheelhouse_schema::scan::Token::String { .. } | wheelhouse_schema::scan::Token::Mark { .. } => {} } }
fn f3668<'a>(x: Of<wheelhouse_schema::scan::Token<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f3669<'a>(a0: &'a [u8]) -> Scanner<'a> { <Scanner<'a>>::new(a0) }
fn f3670<'a>(a0: &Scanner<'a>) -> usize { <Scanner<'a>>::position(a0) }
fn f3671<'a>(a0: &Scanner<'a>) -> &'a [u8] { <Scanner<'a>>::rest(a0) }
fn f3672<'a>(a0: &Scanner<'a>) -> bool { <Scanner<'a>>::is_at_end(a0) }
fn f3673<'a>(a0: &mut Scanner<'a>, a1: u8) -> bool { <Scanner<'a>>::eat(a0, a1) }
fn f3674<'a>(a0: &mut Scanner<'a>, a1: u8, a2: &mut bool) -> Option<bool> { <Scanner<'a>>::has_next(a0, a1, a2) }
fn f3675<'a>(a0: &mut Scanner<'a>) -> Option<wheelhouse_schema::scan::Token<'a>> { <Scanner<'a>>::token(a0) }
fn f3676<'a>(a0: &mut Scanner<'a>) -> Option<&'a [u8]> { <Scanner<'a>>::skip_element(a0) }
fn f3677<'a>(a0: &mut Scanner<'a>) -> Option<()> { <Scanner<'a>>::skip_collection(a0) }
fn f3678<'a>(a0: &mut Scanner<'a>, a1: &[u8]) -> Option<bool> { <Scanner<'a>>::seek(a0, a1) }
fn f3679<'a>(a0: &mut Scanner<'a>) -> Option<serde_json::value::Value> { <Scanner<'a>>::value(a0) }
fn f3680<'a>(a0: &mut Scanner<'a>) -> Option<&'a [u8]> { <Scanner<'a>>::unescaped_string(a0) }
fn f3681<'a>(x: Of<Scanner<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
const _: &str = wheelhouse_schema::untrusted::RESERVED_KEY;
fn f3683<'a, T: Deserialize<'a>>(a0: &'a [u8]) -> serde_json::error::Result<T> { wheelhouse_schema::untrusted::from_slice::<T>(a0) }
fn f3684(a0: &[u8]) -> serde_json::error::Result<()> { wheelhouse_schema::untrusted::check(a0) }
fn f3685(a0: &serde_json::value::Value, a1: &Schema) -> bool { wheelhouse_schema::shortcuts::decode_in_place(a0, a1) }
fn f3686(a0: &[u8], a1: &Schema) -> bool { wheelhouse_schema::shortcuts::transcode(a0, a1) }
fn f3687(a0: &str) -> bool { wheelhouse_schema::shortcuts::plain_quantity(a0) }
fn f3688(a0: &Catalog) -> Minor { <Catalog>::minor(a0) }
fn f3689<'this>(a0: &'this Catalog, a1: &str, a2: &str, a3: &str) -> Option<&'this wheelhouse_schema::Kind> { <Catalog>::kind(a0, a1, a2, a3) }
fn f3690(a0: &Catalog, a1: &str) -> Option<Schema> { <Catalog>::definition(a0, a1) }
fn f3691(a0: &Catalog) -> Schema { <Catalog>::object_meta(a0) }
fn f3692(a0: &Catalog) -> Schema { <Catalog>::list_meta(a0) }
fn f3693<'this>(a0: &'this Catalog) -> &'this Schema { <Catalog>::partial_object(a0) }
fn f3694<'this>(a0: &'this Catalog) -> &'this [wheelhouse_schema::Kind] { <Catalog>::kinds(a0) }
fn f3695<'this>(a0: &'this Catalog) -> &'this [Struct] { <Catalog>::structs(a0) }
fn f3696(x: Of<Catalog>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f3697(x: wheelhouse_schema::Kind) { [x, wheelhouse_schema::Kind { group: any::<&'static str>(), version: any::<&'static str>(), kind: any::<&'static str>(), schema: any::<Schema>() }]; }
fn f3698(x: Of<wheelhouse_schema::Kind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
fn f3699() -> &'static Catalog { wheelhouse_schema::catalog() }
fn f3700(a0: Minor) -> &'static Catalog { wheelhouse_schema::catalog_of(a0) }
fn f3701(x: DecodeError) { [x, DecodeError::Syntax(any::<String>())]; }
fn f3702(x: DecodeError) { [x, DecodeError::Type(any::<String>())]; }
fn f3703(x: DecodeError) { match x { DecodeError::Syntax { .. } | DecodeError::Type { .. } | DecodeError::TooDeep => {} } }
fn f3704(x: Of<DecodeError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + std::error::Error + Display + PartialEq + Eq> { x }
fn f3705(x: Decoded) { [x, Decoded { value: any::<serde_json::value::Value>(), problems: any::<Vec<String>>() }]; }
fn f3706(x: Of<Decoded>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq> { x }
fn f3707(x: FieldValidation) { match x { FieldValidation::Ignore | FieldValidation::Warn | FieldValidation::Strict => {} } }
fn f3708(x: Of<FieldValidation>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + PartialEq + Eq> { x }
const _: usize = wheelhouse_schema::MAX_DEPTH;
const _: usize = wheelhouse_schema::MAX_PROBLEMS;
const _: usize = wheelhouse_schema::MAX_VALUES;
fn f3712(a0: &[u8], a1: &Schema, a2: FieldValidation) -> std::result::Result<Decoded, DecodeError> { wheelhouse_schema::decode(a0, a1, a2) }
fn f3713(a0: serde_json::value::Value, a1: &Schema, a2: FieldValidation) -> std::result::Result<Decoded, DecodeError> { wheelhouse_schema::decode_value(a0, a1, a2) }
fn f3714(a0: &serde_json::value::Value) -> &'static str { wheelhouse_schema::json_type(a0) }
fn f3715(a0: &mut serde_json::value::Value, a1: &Schema) { wheelhouse_schema::prune(a0, a1) }
fn f3716(a0: &[String]) -> Option<String> { wheelhouse_schema::strict_error(a0) }
fn f3717(x: Gate) { match x { Gate::AggregatedDiscoveryRemoveBetaType | Gate::AllowDNSOnlyNodeCSR | Gate::AllowInsecureKubeletCertificateSigningRequests | Gate::AllowOverwriteTerminationGracePeriodSeconds | Gate::AllowParsingUserUIDFromCertAuth | Gate::AllowServiceExternalIPs | Gate::AllowUnsafeMalformedObjectDeletion | Gate::AnonymousAuthConfigurableEndpoints | Gate::AnyVolumeDataSource | Gate::APIResponseCompression | Gate::APIServerIdentity | Gate::APIServerTracing | Gate::APIServerWebhookAuthenticationToken | Gate::APIServingWithRoutine | Gate::AtomicWriteVolumeUserFields | Gate::AuthorizeNodeWithSelectors | Gate::AuthorizePodWebsocketUpgradeCreatePermission | Gate::AuthorizeWithSelectors | Gate::BalancedAllocationDelta | Gate::BtreeWatchCache | Gate::CBORServingAndStorage | Gate::ChangeContainerStatusOnKubeletRestart | Gate::ClearingNominatedNodeNameAfterBinding | Gate::CloudControllerManagerWatchBasedRoutesReconciliation | Gate::CloudControllerManagerWebhook | Gate::ClusterTrustBundle | Gate::ClusterTrustBundleProjection | Gate::ComponentFlagz | Gate::ComponentStatusz | Gate::CompositePodGroup | Gate::ConcurrentWatchObjectDecode | Gate::ConsistentListFromCache | Gate::ConsistentListFromCacheSkipTimeoutFallback | Gate::ConstrainedImpersonation | Gate::ContainerCheckpoint | Gate::ContainerRestartRules | Gate::ContainerStopSignals | Gate::ContextualLogging | Gate::ControllerManagerReleaseLeaderElectionLockOnExit | Gate::CoordinatedLeaderElection | Gate::CPUCFSQuotaPeriod | Gate::CPUManagerPolicyAlphaOptions | Gate::CPUManagerPolicyBetaOptions | Gate::CPUManagerPolicyOptions | Gate::CRDMetadataNameCost | Gate::CRDNumericFormats | Gate::CRDObservedGenerationTracking | Gate::CRDSetItemsWarning | Gate::CRDTableColumns | Gate::CRDValidationRatcheting | Gate::CRIListStreaming | Gate::CrossNamespaceVolumeDataSource | Gate::CSIMigrationPortworx | Gate::CSIServiceAccountTokenSecrets | Gate::CSIVolumeHealth | Gate::CustomCPUCFSQuotaPeriod | Gate::CustomResourceFieldSelectors | Gate::DeclarativeValidation | Gate::DeclarativeValidationBeta | Gate::DeclarativeValidationTakeover | Gate::DefaultPodSysctls | Gate::DeploymentReplicaSetTerminatingReplicas | Gate::DetectCacheInconsistency | Gate::DisableAllocatorDualWrite | Gate::DisableCPUQuotaWithExclusiveCPUs | Gate::DisableNodeKubeProxyVersion | Gate::DRAAdminAccess | Gate::DRAConsumableCapacity | Gate::DRADerivedAttributes | Gate::DRADeviceBindingConditions | Gate::DRADeviceCompatibilityGroups | Gate::DRADeviceTaintRules | Gate::DRADeviceTaints | Gate::DRAExtendedResource | Gate::DRAFractionalCapacityRange | Gate::DRAListTypeAttributes | Gate::DRANodeAllocatableResources | Gate::DRAOptionalNodeOperations | Gate::DRAPartitionableDevices | Gate::DRAPartitionableDevicesType | Gate::DRAPrioritizedList | Gate::DRAResourceClaimDeviceStatus | Gate::DRAResourceClaimGranularStatusAuthorization | Gate::DRAResourceHealthV1 | Gate::DRAResourcePoolStatus | Gate::DRASchedulerFilterTimeout | Gate::DRAWorkloadResourceClaims | Gate::DynamicResourceAllocation | Gate::EmptyDirVolumeMode | Gate::EnvFiles | Gate::EtcdRangeStream | Gate::EventedPLEG | Gate::EvictionRequestAPI | Gate::ExcludeAdmissionWebhookVirtualResources | Gate::ExecProbeTimeout | Gate::ExtendWebSocketsToKubelet | Gate::ExternalServiceAccountTokenSigner | Gate::GangScheduling | Gate::GenericWorkload | Gate::GitRepoVolumeDriver | Gate::GracefulNodeShutdown | Gate::GracefulNodeShutdownBasedOnPodPriority | Gate::GRPCContainerProbeTLS | Gate::H2CContainerProbe | Gate::HonorPVReclaimPolicy | Gate::HostnameOverride | Gate::HPAConfigurableTolerance | Gate::HPAGeneration | Gate::HPAOptimizedSelectorStore | Gate::HPAScaleToZero | Gate::HugepageAwareEviction | Gate::ImageMaximumGCAge | Gate::ImageVolume | Gate::ImageVolumeLocality | Gate::ImageVolumeReferenceInTemplates | Gate::ImageVolumeWithDigest | Gate::InitContainerResizePolicyValidation | Gate::InPlacePodLevelResourcesVerticalScaling | Gate::InPlacePodVerticalScaling | Gate::InPlacePodVerticalScalingAllocatedStatus | Gate::InPlacePodVerticalScalingExclusiveCPUs | Gate::InPlacePodVerticalScalingExclusiveMemory | Gate::InPlacePodVerticalScalingInitContainers | Gate::InPlacePodVerticalScalingMemoryBackedVolumes | Gate::InPlacePodVerticalScalingSchedulerPreemption | Gate::InterPodAffinityHostnameFastPath | Gate::InTreePluginPortworxUnregister | Gate::JobBackoffLimitPerIndex | Gate::JobManagedBy | Gate::JobPodReplacementPolicy | Gate::JobSuccessPolicy | Gate::KMSv1 | Gate::KubeletAllocatedPodsEndpoint | Gate::KubeletCgroupDriverFromCRI | Gate::KubeletCrashLoopBackOffMax | Gate::KubeletEnsureSecretPulledImages | Gate::KubeletFineGrainedAuthz | Gate::KubeletInUserNamespace | Gate::KubeletPodResourcesDynamicResources | Gate::KubeletPodResourcesGet | Gate::KubeletPodResourcesListUseActivePods | Gate::KubeletPSI | Gate::KubeletRegistrationGetOnExistsOnly | Gate::KubeletSeparateDiskGC | Gate::KubeletServiceAccountTokenForCredentialProviders | Gate::KubeletTracing | Gate::KubeProxyIPVS | Gate::KubeProxyNFTablesLocalhostNodePorts | Gate::ListFromCacheSnapshot | Gate::LocalStorageCapacityIsolationFSQuotaMonitoring | Gate::LogarithmicScaleDown | Gate::LoggingAlphaOptions | Gate::LoggingBetaOptions | Gate::ManifestBasedAdmissionControlConfig | Gate::MatchLabelKeysInPodAffinity | Gate::MatchLabelKeysInPodTopologySpread | Gate::MatchLabelKeysInPodTopologySpreadSelectorMerge | Gate::MaxUnavailableStatefulSet | Gate::MemoryManager | Gate::MemoryQoS | Gate::MetricsAPIV1 | Gate::MultiCIDRServiceAllocator | Gate::MutableCSINodeAllocatableCount | Gate::MutablePodResourcesForSuspendedJobs | Gate::MutablePVNodeAffinity | Gate::MutableSchedulingDirectivesForSuspendedJobs | Gate::MutatingAdmissionPolicy | Gate::NativeHistograms | Gate::NFTablesNetlink | Gate::NFTablesProxyMode | Gate::NodeControllerLeaseCircuitBreaker | Gate::NodeDeclaredFeatures | Gate::NodeInclusionPolicyInPodTopologySpread | Gate::NodeLifecycleConditions | Gate::NodeLogQuery | Gate::NodeSwap | Gate::NominatedNodeNameForExpectation | Gate::OpenAPIEnums | Gate::OpportunisticBatching | Gate::OrderedNamespaceDeletion | Gate::PersistentVolumeClaimUnusedSinceTime | Gate::PLEGOnDemandRelist | Gate::PodAndContainerStatsFromCRI | Gate::PodCertificateRequest | Gate::PodDeletionCost | Gate::PodGroupPreemptionPolicy | Gate::PodLevelResourceManagers | Gate::PodLevelResources | Gate::PodLevelResourcesFixDefaulting | Gate::PodLevelResourcesFixKubeletQOSClass | Gate::PodLifecycleSleepAction | Gate::PodLifecycleSleepActionAllowZero | Gate::PodLogsQuerySplitStreams | Gate::PodObservedGenerationTracking | Gate::PodReadyToStartContainersCondition | Gate::PodResizeValidator | Gate::PodsAPI | Gate::PodSchedulingReadiness | Gate::PodTopologyLabelsAdmission | Gate::PortForwardWebsockets | Gate::PreferSameTrafficDistribution | Gate::PreserveDRAPodStatus | Gate::PreventStaticPodAPIReferences | Gate::ProcMountType | Gate::QOSReserved | Gate::RecoverVolumeExpansionFailure | Gate::RecursiveReadOnlyMounts | Gate::ReduceDefaultCrashLoopBackOffDecay | Gate::RelaxedDNSSearchValidation | Gate::RelaxedEnvironmentVariableValidation | Gate::RelaxedNetworkPolicyUpdates | Gate::RelaxedServiceNameValidation | Gate::ReloadKubeletClientCAFile | Gate::ReloadKubeletServerCertificateFile | Gate::RemoteRequestHeaderUID | Gate::ResilientWatchCacheInitialization | Gate::ResourceHealthStatus | Gate::ResourceHealthStatusMessage | Gate::ResourceSlicePoolSelector | Gate::RestartAllContainersOnContainerExits | Gate::RetryGenerateName | Gate::RotateKubeletServerCertificate | Gate::RuntimeClassInImageCriAPI | Gate::RuntimeClassInImageCriApi | Gate::SafeTcpSysctls | Gate::SchedulerAsyncAPICalls | Gate::SchedulerAsyncPreemption | Gate::SchedulerPopFromBackoffQ | Gate::SchedulerPreQueueingHints | Gate::SchedulerQueueingHints | Gate::SELinuxChangePolicy | Gate::SELinuxMount | Gate::SELinuxMountReadWriteOncePod | Gate::SeparateCacheWatchRPC | Gate::SeparateTaintEvictionController | Gate::ServiceAccountNodeAudienceRestriction | Gate::ServiceAccountTokenJTI | Gate::ServiceAccountTokenNodeBinding | Gate::ServiceAccountTokenNodeBindingValidation | Gate::ServiceAccountTokenPodNodeInfo | Gate::ServiceCIDRStatusFieldWiping | Gate::ServiceExternalIPsWarning | Gate::ServiceTrafficDistribution | Gate::ShardedListAndWatch | Gate::SidecarContainers | Gate::SizeBasedListCostEstimate | Gate::StaleControllerConsistencyDaemonSet | Gate::StaleControllerConsistencyHPA | Gate::StaleControllerConsistencyJob | Gate::StaleControllerConsistencyReplicaSet | Gate::StaleControllerConsistencyStatefulSet | Gate::StatefulSetRecreateStrategy | Gate::StatefulSetSemanticRevisionComparison | Gate::StaticSuffixWarning | Gate::StatusMetadataOwnership | Gate::StorageCapacityScoring | Gate::StorageClassEmptyParameters | Gate::StorageNamespaceIndex | Gate::StorageVersionAPI | Gate::StorageVersionHash | Gate::StorageVersionMigrator | Gate::StreamingCollectionEncodingToJSON | Gate::StreamingCollectionEncodingToProtobuf | Gate::StrictIPCIDRValidation | Gate::StructuredAuthenticationConfiguration | Gate::StructuredAuthenticationConfigurationEgressSelector | Gate::StructuredAuthenticationConfigurationJWKSMetrics | Gate::StructuredAuthorizationConfiguration | Gate::SupplementalGroupsPolicy | Gate::SystemdWatchdog | Gate::TaintTolerationComparisonOperators | Gate::TokenRequestServiceAccountUIDValidation | Gate::TopologyAwareHints | Gate::TopologyAwareWorkloadScheduling | Gate::TopologyManagerPolicyAlphaOptions | Gate::TopologyManagerPolicyBetaOptions | Gate::TopologyManagerPolicyOptions | Gate::TranslateStreamCloseWebsocketRequests | Gate::UnauthenticatedHTTP2DOSMitigation | Gate::UnknownVersionInteroperabilityProxy | Gate::UnsignedContainerUserID | Gate::UserNamespacesHostNetworkSupport | Gate::UserNamespacesSupport | Gate::VolumeAttributesClass | Gate::VolumeBindMountOptions | Gate::VolumeLimitScaling | Gate::WatchCacheInitializationPostStartHook | Gate::WatchFromStorageWithoutResourceVersion | Gate::WatchList | Gate::WatchListCompression | Gate::WebhookRoundTripLoadBalancing | Gate::WindowsCPUAndMemoryAffinity | Gate::WindowsGracefulNodeShutdown | Gate::WindowsHostNetwork | Gate::WinDSR | Gate::WinOverlay | Gate::WorkloadAwarePreemption | Gate::WorkloadWithJob => {} } }
fn f3718() -> impl Send + Iterator<Item = Gate> + Clone { <Gate>::all() }
const fn f3719(a0: Gate) -> &'static str { <Gate>::name(a0) }
fn f3720(a0: &str) -> Option<Gate> { <Gate>::from_name(a0) }
fn f3721(x: Of<Gate>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + PartialOrd + Ord + Hash + Display> { x }
const _: u32 = wheelhouse_schema::MAX_KUBELET_SKEW;
const fn f3723(a0: Minor, a1: Gate) -> bool { <Minor>::has(a0, a1) }
fn f3724() -> usize { <Minor>::COUNT }
fn f3725() -> Minor { <Minor>::OLDEST }
fn f3726() -> Minor { <Minor>::NEWEST }
fn f3727() -> Minor { <Minor>::FOR_NEW_CLUSTERS }
fn f3728() -> Minor { <Minor>::UNRECORDED }
fn f3729() -> impl Send + DoubleEndedIterator<Item = Minor> + Clone { <Minor>::all() }
fn f3730(a0: u32) -> Option<Minor> { <Minor>::from_number(a0) }
fn f3731(a0: u32) -> Minor { <Minor>::nearest(a0) }
const fn f3732(a0: Minor) -> u32 { <Minor>::number(a0) }
const fn f3733(a0: Minor) -> usize { <Minor>::index(a0) }
fn f3734(a0: Minor) -> Option<Minor> { <Minor>::next(a0) }
fn f3735(a0: Minor) -> Option<Minor> { <Minor>::previous(a0) }
const fn f3736(a0: Minor) -> &'static str { <Minor>::name(a0) }
const fn f3737(a0: Minor) -> &'static str { <Minor>::git_version(a0) }
fn f3738(x: Of<Minor>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + Hash + Serialize + Default + FromStr<Err = UnknownMinor> + TryFrom<String, Error = UnknownMinor> + Display + Debug> { x }
fn f3739<'de>(x: Of<Minor>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f3740(x: Of<&'static str>) -> Of<impl ?Sized + From<Minor>> { x }
fn f3741(x: UnknownMinor) { [x, UnknownMinor(any::<String>())]; }
fn f3742(x: Of<UnknownMinor>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f3743(a0: &str) -> Option<u32> { wheelhouse_schema::minor_number(a0) }
fn f3744(a0: &mut serde_json::value::Value, a1: &Schema) { wheelhouse_schema::normalise(a0, a1) }
fn f3745(a0: &str) -> bool { wheelhouse_schema::is_base64_error(a0) }
fn f3746(a0: &[u8]) -> Option<String> { wheelhouse_schema::json_syntax_error(a0) }
fn f3747(x: ApiTime) { [x, ApiTime { seconds: any::<i64>(), nanos: any::<u32>() }]; }
fn f3748(a0: &str, a1: Layout) -> std::result::Result<ApiTime, wheelhouse_schema::TimeError> { <ApiTime>::parse(a0, a1) }
fn f3749(a0: &ApiTime, a1: Layout) -> String { <ApiTime>::format(a0, a1) }
fn f3750(x: Of<ApiTime>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + PartialOrd + Ord + Display> { x }
fn f3751(x: Layout) { match x { Layout::Seconds | Layout::Micros => {} } }
fn f3752(x: Of<Layout>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f3753(x: Of<wheelhouse_schema::TimeError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + std::error::Error + Display> { x }
fn f3754(x: Choice) { match x { Choice::SchemaOrArray | Choice::SchemaOrBool | Choice::SchemaOrStringArray => {} } }
fn f3755(x: Of<Choice>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + Hash> { x }
fn f3756(x: wheelhouse_schema::Field) { [x, wheelhouse_schema::Field { name: any::<Name>(), schema: any::<Schema>(), go_type: any::<Option<Name>>(), presence: any::<Presence>(), pointer: any::<bool>(), declared_atomic: any::<bool>(), required: any::<bool>(), nullable: any::<bool>(), default: any::<Option<Arc<serde_json::value::Value>>>(), values: any::<Vec<Name>>(), patch: any::<wheelhouse_schema::PatchStrategy>(), merge_key: any::<Option<Name>>() }]; }
fn f3757(a0: &wheelhouse_schema::Field, a1: &serde_json::value::Value) -> bool { <wheelhouse_schema::Field>::is_unset(a0, a1) }
fn f3758(a0: &wheelhouse_schema::Field) -> Option<serde_json::value::Value> { <wheelhouse_schema::Field>::written_when_unset(a0) }
fn f3759(a0: impl Into<Name>, a1: Schema) -> wheelhouse_schema::Field { <wheelhouse_schema::Field>::verbatim(a0, a1) }
fn f3760(x: Of<wheelhouse_schema::Field>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
fn f3761(x: List) { [x, List { items: any::<Schema>(), kind: any::<ListKind>(), declared: any::<bool>(), keys: any::<Vec<Name>>(), nullable_items: any::<bool>(), wrapped: any::<bool>() }]; }
fn f3762(x: Of<List>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
fn f3763(x: ListKind) { match x { ListKind::Atomic | ListKind::Set | ListKind::Map => {} } }
fn f3764(x: Of<ListKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + Hash> { x }
fn f3765(x: wheelhouse_schema::Map) { [x, wheelhouse_schema::Map { values: any::<Schema>(), atomic: any::<bool>(), granular: any::<bool>() }]; }
fn f3766(x: Of<wheelhouse_schema::Map>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
fn f3767(x: Of<Name>) -> Of<Cow<'static, str>> { x }
fn f3768(x: wheelhouse_schema::PatchStrategy) { [x, wheelhouse_schema::PatchStrategy { merge: any::<bool>(), replace: any::<bool>(), retain_keys: any::<bool>() }]; }
fn f3769(x: Of<wheelhouse_schema::PatchStrategy>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + PartialEq + Eq + Hash> { x }
fn f3770(x: Presence) { match x { Presence::Always | Presence::OmitEmpty | Presence::OmitZero | Presence::Verbatim => {} } }
fn f3771(x: Of<Presence>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + Hash> { x }
fn f3772(x: wheelhouse_schema::Scalar) { match x { wheelhouse_schema::Scalar::String | wheelhouse_schema::Scalar::Bool | wheelhouse_schema::Scalar::Int32 | wheelhouse_schema::Scalar::Int64 | wheelhouse_schema::Scalar::Float | wheelhouse_schema::Scalar::Bytes | wheelhouse_schema::Scalar::Quantity | wheelhouse_schema::Scalar::IntOrString | wheelhouse_schema::Scalar::Time | wheelhouse_schema::Scalar::MicroTime | wheelhouse_schema::Scalar::RawObject | wheelhouse_schema::Scalar::FieldsV1 => {} } }
fn f3773(x: Of<wheelhouse_schema::Scalar>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq + Hash> { x }
fn f3774(x: Schema) { [x, Schema::Scalar(any::<wheelhouse_schema::Scalar>())]; }
fn f3775(x: Schema) { [x, Schema::Struct(any::<StructRef>())]; }
fn f3776(x: Schema) { [x, Schema::List(any::<Arc<List>>())]; }
fn f3777(x: Schema) { [x, Schema::Map(any::<Arc<wheelhouse_schema::Map>>())]; }
fn f3778(x: Schema) { [x, Schema::Choice(any::<Choice>())]; }
fn f3779(x: Schema) { match x { Schema::Any | Schema::Scalar { .. } | Schema::Struct { .. } | Schema::List { .. } | Schema::Map { .. } | Schema::Choice { .. } => {} } }
fn f3780(a0: Schema, a1: ListKind, a2: Vec<Name>) -> Schema { <Schema>::list(a0, a1, a2) }
fn f3781(a0: Schema, a1: bool) -> Schema { <Schema>::map(a0, a1) }
fn f3782<'this>(a0: &'this Schema, a1: &str) -> Option<&'this wheelhouse_schema::Field> { <Schema>::field(a0, a1) }
fn f3783<'this>(a0: &'this Schema, a1: &str) -> Option<&'this Schema> { <Schema>::child(a0, a1) }
fn f3784<'this>(a0: &'this Schema) -> Option<&'this Schema> { <Schema>::items(a0) }
fn f3785<'this>(a0: &'this Schema) -> Option<&'this List> { <Schema>::as_list(a0) }
fn f3786<'this>(a0: &'this Schema) -> Option<&'this wheelhouse_schema::Map> { <Schema>::as_map(a0) }
fn f3787<'this>(a0: &'this Schema) -> Option<&'this Struct> { <Schema>::as_struct(a0) }
fn f3788(a0: &Schema) -> bool { <Schema>::is_raw(a0) }
fn f3789(a0: &Schema) -> bool { <Schema>::is_atomic(a0) }
fn f3790(x: Of<Schema>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + From<Struct>> { x }
fn f3791(x: Slot) { [x, Slot::Field { number: any::<u32>(), field: any::<u16>() }]; }
fn f3792(x: Slot) { [x, Slot::Embedded { number: any::<u32>(), slots: any::<Vec<Slot>>() }]; }
fn f3793(x: Slot) { match x { Slot::Field { .. } | Slot::Embedded { .. } => {} } }
fn f3794(a0: &Slot) -> u32 { <Slot>::number(a0) }
fn f3795(x: Of<Slot>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug> { x }
fn f3796(x: Struct) { [x, Struct { go_name: any::<Name>(), definition: any::<Name>(), unions: any::<Option<&'static str>>(), fields: any::<Vec<wheelhouse_schema::Field>>(), by_hash: any::<Vec<u16>>(), never_omitted: any::<Vec<u16>>(), atomic: any::<bool>(), preserve_unknown: any::<bool>(), embedded_resource: any::<bool>(), layout: any::<Vec<Slot>>() }]; }
fn f3797(a0: Vec<wheelhouse_schema::Field>) -> Struct { <Struct>::new(a0) }
fn f3798(a0: &mut Struct) { <Struct>::index(a0) }
fn f3799(a0: &Struct, a1: &str) -> Option<usize> { <Struct>::position(a0, a1) }
fn f3800<'this>(a0: &'this Struct, a1: &str) -> Option<&'this wheelhouse_schema::Field> { <Struct>::field(a0, a1) }
fn f3801(x: Of<Struct>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default> { x }
fn f3802(x: Of<Schema>) -> Of<impl ?Sized + From<Struct>> { x }
fn f3803(x: StructRef) { [x, StructRef::Builtin(any::<u16>())]; }
fn f3804(x: StructRef) { [x, StructRef::Owned(any::<Arc<Struct>>())]; }
fn f3805(x: StructRef) { match x { StructRef::Builtin { .. } | StructRef::Owned { .. } => {} } }
fn f3806(x: Of<StructRef>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Deref<Target = Struct> + Debug> { x }
fn f3807(a0: &[u8], a1: &Schema) -> Wording { <Wording>::of_json(a0, a1) }
fn f3808(a0: &Wording, a1: &serde_json::value::Value) -> String { <Wording>::text(a0, a1) }
fn f3809(a0: Wording, a1: Wording) -> Wording { <Wording>::or(a0, a1) }
fn f3810(a0: &Wording) -> bool { <Wording>::is_empty(a0) }
fn f3811(a0: &Wording, a1: &mut Vec<u8>, a2: &serde_json::value::Value, a3: &Schema) { <Wording>::write(a0, a1, a2, a3) }
fn f3812(x: Of<Wording>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq> { x }
fn f3813(a0: &Schema) -> bool { wheelhouse_schema::embeds(a0) }
const _: &str = wheelhouse_streaming::carry::TUNNELLED_PORT_FORWARD;
fn f3815(a0: impl AsyncRead + AsyncWrite + Unpin, a1: impl AsyncRead + AsyncWrite + Unpin) -> impl Future<Output = std::io::Result<()>> { wheelhouse_streaming::carry::bytes(a0, a1) }
fn f3816(a0: impl AsyncRead + AsyncWrite + Send, a1: impl AsyncRead + AsyncWrite + Send) -> impl Send + Future<Output = std::io::Result<()>> { wheelhouse_streaming::carry::websocket(a0, a1) }
fn f3817(x: Form) { match x { Form::Binary | Form::Base64 => {} } }
fn f3818(a0: &[&str]) -> Option<(Form, &'static str)> { <Form>::choose(a0) }
fn f3819(x: Of<Form>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f3820(a0: impl AsyncRead + AsyncWrite + Send, a1: impl futures::stream::Stream<Item = Bytes> + Send, a2: Form) -> impl Send + Future<Output = std::io::Result<()>> { wheelhouse_streaming::carry::pieces(a0, a1, a2) }
const _: u8 = wheelhouse_streaming::channels::STDIN;
const _: u8 = wheelhouse_streaming::channels::STDOUT;
const _: u8 = wheelhouse_streaming::channels::STDERR;
const _: u8 = wheelhouse_streaming::channels::ERROR;
const _: u8 = wheelhouse_streaming::channels::RESIZE;
fn f3826(x: Protocol) { match x { Protocol::V5 | Protocol::V4 => {} } }
fn f3827(a0: Protocol) -> &'static str { <Protocol>::name(a0) }
fn f3828(a0: &[&str]) -> Option<Protocol> { <Protocol>::choose(a0) }
fn f3829(a0: Protocol, a1: &Bytes) -> FromClient { <Protocol>::read(a0, a1) }
fn f3830(x: Of<Protocol>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f3831(x: FromClient) { [x, FromClient::Stdin(any::<Bytes>())]; }
fn f3832(x: FromClient) { [x, FromClient::Resize(any::<Bytes>())]; }
fn f3833(x: FromClient) { match x { FromClient::Stdin { .. } | FromClient::Resize { .. } | FromClient::CloseStdin | FromClient::Other => {} } }
fn f3834(x: Of<FromClient>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + PartialEq + Eq> { x }
fn f3835(a0: u8, a1: &[u8]) -> Bytes { wheelhouse_streaming::channels::message(a0, a1) }
const _: [&str; 2] = wheelhouse_streaming::exec::STREAM_PROTOCOLS;
fn f3837(x: Wanted) { [x, Wanted { stdin: any::<bool>(), stdout: any::<bool>(), stderr: any::<bool>(), tty: any::<bool>() }]; }
fn f3838(x: Of<Wanted>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + PartialEq + Eq> { x }
fn f3839<C, K>(a0: C, a1: Protocol, a2: K, a3: Wanted) -> impl Send + Future<Output = std::io::Result<()>> where C: AsyncRead + AsyncWrite + Send, K: AsyncRead + AsyncWrite + Send + 'static { wheelhouse_streaming::exec::translate::<C, K>(a0, a1, a2, a3) }
const _: usize = wheelhouse_streaming::spdy::frame::MAX_PAYLOAD;
fn f3841(x: wheelhouse_streaming::spdy::frame::Frame) { [x, wheelhouse_streaming::spdy::frame::Frame::SynStream { stream: any::<u32>(), fin: any::<bool>(), headers: any::<Headers>() }]; }
fn f3842(x: wheelhouse_streaming::spdy::frame::Frame) { [x, wheelhouse_streaming::spdy::frame::Frame::SynReply { stream: any::<u32>(), fin: any::<bool>(), headers: any::<Headers>() }]; }
fn f3843(x: wheelhouse_streaming::spdy::frame::Frame) { [x, wheelhouse_streaming::spdy::frame::Frame::Reset { stream: any::<u32>(), status: any::<u32>() }]; }
fn f3844(x: wheelhouse_streaming::spdy::frame::Frame) { [x, wheelhouse_streaming::spdy::frame::Frame::Ping { id: any::<u32>() }]; }
fn f3845(x: wheelhouse_streaming::spdy::frame::Frame) { [x, wheelhouse_streaming::spdy::frame::Frame::Data { stream: any::<u32>(), fin: any::<bool>(), payload: any::<Bytes>() }]; }
fn f3846(x: wheelhouse_streaming::spdy::frame::Frame) { match x { wheelhouse_streaming::spdy::frame::Frame::SynStream { .. } | wheelhouse_streaming::spdy::frame::Frame::SynReply { .. } | wheelhouse_streaming::spdy::frame::Frame::Reset { .. } | wheelhouse_streaming::spdy::frame::Frame::Ping { .. } | wheelhouse_streaming::spdy::frame::Frame::GoAway | wheelhouse_streaming::spdy::frame::Frame::Data { .. } | wheelhouse_streaming::spdy::frame::Frame::Ignored => {} } }
fn f3847(x: Of<wheelhouse_streaming::spdy::frame::Frame>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f3848(x: wheelhouse_streaming::spdy::frame::FrameError) { [x, wheelhouse_streaming::spdy::frame::FrameError::Version(any::<u16>())]; }
fn f3849(x: wheelhouse_streaming::spdy::frame::FrameError) { [x, wheelhouse_streaming::spdy::frame::FrameError::TooLarge(any::<usize>())]; }
fn f3850(x: wheelhouse_streaming::spdy::frame::FrameError) { match x { wheelhouse_streaming::spdy::frame::FrameError::Version { .. } | wheelhouse_streaming::spdy::frame::FrameError::TooLarge { .. } | wheelhouse_streaming::spdy::frame::FrameError::Short | wheelhouse_streaming::spdy::frame::FrameError::Headers => {} } }
fn f3851(x: Of<wheelhouse_streaming::spdy::frame::FrameError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + std::error::Error + Display + PartialEq + Eq> { x }
fn f3852(a0: &mut BytesMut, a1: &mut Decoder) -> std::result::Result<Option<wheelhouse_streaming::spdy::frame::Frame>, wheelhouse_streaming::spdy::frame::FrameError> { wheelhouse_streaming::spdy::frame::decode(a0, a1) }
fn f3853(a0: &wheelhouse_streaming::spdy::frame::Frame, a1: &mut Encoder, a2: &mut BytesMut) { wheelhouse_streaming::spdy::frame::encode(a0, a1, a2) }
fn f3854(x: Of<Headers>) -> Of<Vec<(String, String)>> { x }
fn f3855(a0: &mut Encoder, a1: &[(String, String)]) -> Vec<u8> { <Encoder>::encode(a0, a1) }
fn f3856(x: Of<Encoder>) -> Of<impl ?Sized + Send + Sync + Unpin + RefUnwindSafe + Default> { x }
fn f3857(a0: &mut Decoder, a1: &[u8]) -> std::result::Result<Headers, wheelhouse_streaming::spdy::frame::FrameError> { <Decoder>::decode(a0, a1) }
fn f3858(x: Of<Decoder>) -> Of<impl ?Sized + Send + Sync + Unpin + RefUnwindSafe + Default> { x }
fn f3859(x: wheelhouse_streaming::spdy::session::Role) { match x { wheelhouse_streaming::spdy::session::Role::Client | wheelhouse_streaming::spdy::session::Role::Server => {} } }
fn f3860(x: Of<wheelhouse_streaming::spdy::session::Role>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f3861<IO>(a0: IO, a1: wheelhouse_streaming::spdy::session::Role) -> (Session, impl Future<Output = std::io::Result<()>> + Send) where IO: AsyncRead + AsyncWrite + Send + 'static { <Session>::start::<IO>(a0, a1) }
fn f3862(a0: &Session, a1: &[(&str, &str)]) -> impl Send + Future<Output = std::io::Result<wheelhouse_streaming::spdy::session::Stream>> { <Session>::open(a0, a1) }
fn f3863(a0: &mut Session) -> impl Send + Future<Output = Option<wheelhouse_streaming::spdy::session::Stream>> { <Session>::accept(a0) }
fn f3864(x: Of<Session>) -> Of<impl ?Sized + Send + Sync + Unpin> { x }
fn f3865(x: wheelhouse_streaming::spdy::session::Stream) { [x, wheelhouse_streaming::spdy::session::Stream { headers: any::<Headers>(), reader: any::<StreamReader>(), writer: any::<StreamWriter>() }]; }
fn f3866(x: Of<wheelhouse_streaming::spdy::session::Stream>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f3867(a0: &mut StreamReader) -> impl Send + Future<Output = Option<Bytes>> { <StreamReader>::read(a0) }
fn f3868(a0: &mut StreamReader, a1: usize) -> impl Send + Future<Output = Vec<u8>> { <StreamReader>::read_all(a0, a1) }
fn f3869(x: Of<StreamReader>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
fn f3870(a0: &StreamWriter, a1: Bytes) -> impl Send + Future<Output = std::io::Result<()>> { <StreamWriter>::write(a0, a1) }
fn f3871(a0: StreamWriter) -> impl Send + Future<Output = std::io::Result<()>> { <StreamWriter>::close(a0) }
fn f3872(a0: StreamWriter) -> impl Send + Future<Output = std::io::Result<()>> { <StreamWriter>::reset(a0) }
fn f3873(x: Of<StreamWriter>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> { x }
const _: usize = wheelhouse_streaming::websocket::frame::MAX_PAYLOAD;
fn f3875(x: Opcode) { match x { Opcode::Continuation | Opcode::Text | Opcode::Binary | Opcode::Close | Opcode::Ping | Opcode::Pong => {} } }
fn f3876(a0: Opcode) -> bool { <Opcode>::is_control(a0) }
fn f3877(x: Of<Opcode>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f3878(x: wheelhouse_streaming::websocket::frame::Frame) { [x, wheelhouse_streaming::websocket::frame::Frame { fin: any::<bool>(), opcode: any::<Opcode>(), payload: any::<Bytes>() }]; }
fn f3879(a0: Bytes) -> wheelhouse_streaming::websocket::frame::Frame { <wheelhouse_streaming::websocket::frame::Frame>::binary(a0) }
fn f3880(a0: u16) -> wheelhouse_streaming::websocket::frame::Frame { <wheelhouse_streaming::websocket::frame::Frame>::close(a0) }
fn f3881(x: Of<wheelhouse_streaming::websocket::frame::Frame>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq> { x }
fn f3882(x: wheelhouse_streaming::websocket::frame::FrameError) { [x, wheelhouse_streaming::websocket::frame::FrameError::TooLarge(any::<u64>())]; }
fn f3883(x: wheelhouse_streaming::websocket::frame::FrameError) { [x, wheelhouse_streaming::websocket::frame::FrameError::Opcode(any::<u8>())]; }
fn f3884(x: wheelhouse_streaming::websocket::frame::FrameError) { match x { wheelhouse_streaming::websocket::frame::FrameError::TooLarge { .. } | wheelhouse_streaming::websocket::frame::FrameError::Opcode { .. } | wheelhouse_streaming::websocket::frame::FrameError::Reserved | wheelhouse_streaming::websocket::frame::FrameError::Unmasked | wheelhouse_streaming::websocket::frame::FrameError::Control | wheelhouse_streaming::websocket::frame::FrameError::Order => {} } }
fn f3885(x: Of<wheelhouse_streaming::websocket::frame::FrameError>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + std::error::Error + Display + PartialEq + Eq> { x }
fn f3886(a0: &mut BytesMut, a1: bool) -> std::result::Result<Option<wheelhouse_streaming::websocket::frame::Frame>, wheelhouse_streaming::websocket::frame::FrameError> { wheelhouse_streaming::websocket::frame::decode(a0, a1) }
fn f3887(a0: &wheelhouse_streaming::websocket::frame::Frame, a1: bool, a2: &mut BytesMut) { wheelhouse_streaming::websocket::frame::encode_head(a0, a1, a2) }
fn f3888(a0: &wheelhouse_streaming::websocket::frame::Frame, a1: Option<[u8; 4]>, a2: &mut BytesMut) { wheelhouse_streaming::websocket::frame::encode(a0, a1, a2) }
fn f3889(x: wheelhouse_streaming::websocket::socket::Event) { [x, wheelhouse_streaming::websocket::socket::Event::Message(any::<Bytes>())]; }
fn f3890(x: wheelhouse_streaming::websocket::socket::Event) { [x, wheelhouse_streaming::websocket::socket::Event::Ping(any::<Bytes>())]; }
fn f3891(x: wheelhouse_streaming::websocket::socket::Event) { match x { wheelhouse_streaming::websocket::socket::Event::Message { .. } | wheelhouse_streaming::websocket::socket::Event::Ping { .. } | wheelhouse_streaming::websocket::socket::Event::Closed => {} } }
fn f3892(x: Of<wheelhouse_streaming::websocket::socket::Event>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + PartialEq + Eq> { x }
fn f3893<R: AsyncRead + Unpin>(a0: &mut Reader<R>) -> impl Future<Output = std::io::Result<wheelhouse_streaming::websocket::socket::Event>> { <Reader<R>>::next(a0) }
fn f3894<R>(x: Of<Reader<R>>) -> Of<impl ?Sized + Send> where R: Send { x }
fn f3895<R>(x: Of<Reader<R>>) -> Of<impl ?Sized + Sync> where R: Sync { x }
fn f3896<R>(x: Of<Reader<R>>) -> Of<impl ?Sized + Unpin> where R: Unpin { x }
fn f3897<R>(x: Of<Reader<R>>) -> Of<impl ?Sized + UnwindSafe> where R: UnwindSafe { x }
fn f3898<R>(x: Of<Reader<R>>) -> Of<impl ?Sized + RefUnwindSafe> where R: RefUnwindSafe { x }
fn f3899<W: AsyncWrite + Unpin>(a0: &mut Writer<W>, a1: &wheelhouse_streaming::websocket::frame::Frame) -> impl Future<Output = std::io::Result<()>> { <Writer<W>>::send(a0, a1) }
fn f3900<W: AsyncWrite + Unpin>(a0: &mut Writer<W>, a1: u16) -> impl Future<Output = std::io::Result<()>> { <Writer<W>>::close(a0, a1) }
fn f3901<W>(x: Of<Writer<W>>) -> Of<impl ?Sized + Send> where W: Send { x }
fn f3902<W>(x: Of<Writer<W>>) -> Of<impl ?Sized + Sync> where W: Sync { x }
fn f3903<W>(x: Of<Writer<W>>) -> Of<impl ?Sized + Unpin> where W: Unpin { x }
fn f3904<W>(x: Of<Writer<W>>) -> Of<impl ?Sized + UnwindSafe> where W: UnwindSafe { x }
fn f3905<W>(x: Of<Writer<W>>) -> Of<impl ?Sized + RefUnwindSafe> where W: RefUnwindSafe { x }
fn f3906<IO: AsyncRead + AsyncWrite>(a0: IO) -> (Reader<ReadHalf<IO>>, Writer<WriteHalf<IO>>) { wheelhouse_streaming::websocket::socket::split::<IO>(a0) }
fn f3907(a0: Bytes) -> wheelhouse_streaming::websocket::frame::Frame { wheelhouse_streaming::websocket::socket::pong(a0) }
fn f3908(a0: &HeaderMap) -> bool { wheelhouse_streaming::websocket::is_upgrade(a0) }
fn f3909(a0: &HeaderMap) -> Vec<&str> { wheelhouse_streaming::websocket::offered(a0) }
fn f3910(a0: &HeaderMap) -> Option<HeaderValue> { wheelhouse_streaming::websocket::accept(a0) }
fn f3911(a0: &str) -> String { wheelhouse_streaming::websocket::accept_key(a0) }
const _: usize = wheelhouse_streaming::CHUNK;
fn f3913(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<Agents>, ApiError>> { <wheelhouse_tenant_client::Api>::agents(a0, a1) }
fn f3914(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &AgentUpgradeRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<AgentUpgrade>, ApiError>> { <wheelhouse_tenant_client::Api>::upgrade_agents(a0, a1, a2) }
fn f3915(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<JoinScript>, ApiError>> { <wheelhouse_tenant_client::Api>::join_script(a0, a1) }
fn f3916(a0: impl Into<Overrides>) -> std::result::Result<wheelhouse_tenant_client::Api, ApiError> { <wheelhouse_tenant_client::Api>::connect(a0) }
fn f3917(a0: &wheelhouse_tenant_client::Profile) -> std::result::Result<wheelhouse_tenant_client::Api, ApiError> { <wheelhouse_tenant_client::Api>::with_profile(a0) }
fn f3918(a0: wheelhouse_tenant_client::Api, a1: &'static str) -> wheelhouse_tenant_client::Api { <wheelhouse_tenant_client::Api>::user_agent(a0, a1) }
fn f3919<'this>(a0: &'this wheelhouse_tenant_client::Api) -> &'this str { <wheelhouse_tenant_client::Api>::address(a0) }
fn f3920(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<serde_json::value::Value, ApiError>> { <wheelhouse_tenant_client::Api>::get(a0, a1) }
fn f3921(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &serde_json::value::Value) -> impl Send + Future<Output = std::result::Result<serde_json::value::Value, ApiError>> { <wheelhouse_tenant_client::Api>::post(a0, a1, a2) }
fn f3922(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &serde_json::value::Value, a3: &str) -> impl Send + Future<Output = std::result::Result<serde_json::value::Value, ApiError>> { <wheelhouse_tenant_client::Api>::post_once(a0, a1, a2, a3) }
fn f3923(a0: &wheelhouse_tenant_client::Api, a1: &str) -> std::result::Result<wheelhouse_tenant_client::Api, ApiError> { <wheelhouse_tenant_client::Api>::once(a0, a1) }
fn f3924(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &serde_json::value::Value) -> impl Send + Future<Output = std::result::Result<serde_json::value::Value, ApiError>> { <wheelhouse_tenant_client::Api>::patch(a0, a1, a2) }
fn f3925(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &serde_json::value::Value) -> impl Send + Future<Output = std::result::Result<serde_json::value::Value, ApiError>> { <wheelhouse_tenant_client::Api>::put(a0, a1, a2) }
fn f3926(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<(), ApiError>> { <wheelhouse_tenant_client::Api>::delete(a0, a1) }
fn f3927(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<Vec<serde_json::value::Value>, ApiError>> { <wheelhouse_tenant_client::Api>::list(a0, a1) }
fn f3928(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<String, ApiError>> { <wheelhouse_tenant_client::Api>::text(a0, a1) }
fn f3929(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: Option<&serde_json::value::Value>) -> impl Send + Future<Output = std::result::Result<Download, ApiError>> { <wheelhouse_tenant_client::Api>::download(a0, a1, a2) }
fn f3930(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: Duration, a3: &str, a4: impl FnMut(&serde_json::value::Value), a5: impl Fn(Option<&serde_json::value::Value>) -> bool) -> impl Future<Output = std::result::Result<Option<serde_json::value::Value>, ApiError>> { <wheelhouse_tenant_client::Api>::follow(a0, a1, a2, a3, a4, a5) }
fn f3931(a0: &wheelhouse_tenant_client::Api, a1: Option<&str>, a2: &AuditQuery) -> impl Send + Future<Output = std::result::Result<AuditPage, ApiError>> { <wheelhouse_tenant_client::Api>::audit(a0, a1, a2) }
fn f3932(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::AuditPolicy>, ApiError>> { <wheelhouse_tenant_client::Api>::audit_policy(a0, a1) }
fn f3933(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &AuditPolicyRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::AuditPolicy>, ApiError>> { <wheelhouse_tenant_client::Api>::set_audit_policy(a0, a1, a2) }
fn f3934(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<(), ApiError>> { <wheelhouse_tenant_client::Api>::reset_audit_policy(a0, a1) }
fn f3935(a0: &wheelhouse_tenant_client::Api, a1: &DestinationRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Destination>, ApiError>> { <wheelhouse_tenant_client::Api>::create_destination(a0, a1) }
fn f3936(a0: &wheelhouse_tenant_client::Api) -> impl Send + Future<Output = std::result::Result<Vec<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Destination>>, ApiError>> { <wheelhouse_tenant_client::Api>::destinations(a0) }
fn f3937(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Destination>, ApiError>> { <wheelhouse_tenant_client::Api>::destination(a0, a1) }
fn f3938(a0: &wheelhouse_tenant_client::Api, a1: &DestinationRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Destination>, ApiError>> { <wheelhouse_tenant_client::Api>::replace_destination(a0, a1) }
fn f3939(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<(), ApiError>> { <wheelhouse_tenant_client::Api>::delete_destination(a0, a1) }
fn f3940(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<DestinationTest>, ApiError>> { <wheelhouse_tenant_client::Api>::test_destination(a0, a1) }
fn f3941(a0: &wheelhouse_tenant_client::Api) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::oauth::Metadata>, ApiError>> { <wheelhouse_tenant_client::Api>::oauth_metadata(a0) }
fn f3942(a0: &wheelhouse_tenant_client::Api, a1: &wheelhouse_tenant_types::oauth::TokenRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::oauth::Token>, ApiError>> { <wheelhouse_tenant_client::Api>::oauth_token(a0, a1) }
fn f3943(a0: &wheelhouse_tenant_client::Api) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Identity>, ApiError>> { <wheelhouse_tenant_client::Api>::whoami(a0) }
fn f3944(a0: &wheelhouse_tenant_client::Api) -> impl Send + Future<Output = std::result::Result<(), ApiError>> { <wheelhouse_tenant_client::Api>::log_out(a0) }
fn f3945(a0: &wheelhouse_tenant_client::Api, a1: &RoleKeyRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<NewApiKey>, ApiError>> { <wheelhouse_tenant_client::Api>::create_role_key(a0, a1) }
fn f3946(a0: &wheelhouse_tenant_client::Api, a1: Option<&str>) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<IssuedCredentials>, ApiError>> { <wheelhouse_tenant_client::Api>::credentials(a0, a1) }
fn f3947(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<IssuedCredentials>, ApiError>> { <wheelhouse_tenant_client::Api>::revoke_credentials(a0, a1) }
fn f3948(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<(), ApiError>> { <wheelhouse_tenant_client::Api>::revoke_logins(a0, a1) }
fn f3949(a0: &wheelhouse_tenant_client::Api) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<Settings>, ApiError>> { <wheelhouse_tenant_client::Api>::settings(a0) }
fn f3950(a0: &wheelhouse_tenant_client::Api, a1: &SettingsPatch) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<Settings>, ApiError>> { <wheelhouse_tenant_client::Api>::patch_settings(a0, a1) }
fn f3951(a0: &wheelhouse_tenant_client::Api, a1: &MemberRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Member>, ApiError>> { <wheelhouse_tenant_client::Api>::add_member(a0, a1) }
fn f3952(a0: &wheelhouse_tenant_client::Api) -> impl Send + Future<Output = std::result::Result<Vec<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Member>>, ApiError>> { <wheelhouse_tenant_client::Api>::members(a0) }
fn f3953(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<(), ApiError>> { <wheelhouse_tenant_client::Api>::remove_member(a0, a1) }
fn f3954(a0: &wheelhouse_tenant_client::Api, a1: &IdentityProviderRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<IdentityProvider>, ApiError>> { <wheelhouse_tenant_client::Api>::create_identity_provider(a0, a1) }
fn f3955(a0: &wheelhouse_tenant_client::Api) -> impl Send + Future<Output = std::result::Result<Vec<wheelhouse_tenant_client::Reply<IdentityProvider>>, ApiError>> { <wheelhouse_tenant_client::Api>::identity_providers(a0) }
fn f3956(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<IdentityProvider>, ApiError>> { <wheelhouse_tenant_client::Api>::identity_provider(a0, a1) }
fn f3957(a0: &wheelhouse_tenant_client::Api, a1: &IdentityProviderRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<IdentityProvider>, ApiError>> { <wheelhouse_tenant_client::Api>::replace_identity_provider(a0, a1) }
fn f3958(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<(), ApiError>> { <wheelhouse_tenant_client::Api>::delete_identity_provider(a0, a1) }
fn f3959(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<ProviderWarnings>, ApiError>> { <wheelhouse_tenant_client::Api>::identity_provider_warnings(a0, a1) }
fn f3960(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &str) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<ProviderTest>, ApiError>> { <wheelhouse_tenant_client::Api>::test_identity_provider(a0, a1, a2) }
fn f3961(a0: &wheelhouse_tenant_client::Api, a1: &ClusterAccessRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Cluster>, ApiError>> { <wheelhouse_tenant_client::Api>::create_cluster_with_access(a0, a1) }
fn f3962(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::ClusterToken>, ApiError>> { <wheelhouse_tenant_client::Api>::create_cluster_token(a0, a1) }
fn f3963(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Connection>, ApiError>> { <wheelhouse_tenant_client::Api>::connection(a0, a1) }
fn f3964(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Cluster>, ApiError>> { <wheelhouse_tenant_client::Api>::rotate_issuer(a0, a1) }
fn f3965(a0: &wheelhouse_tenant_client::Api) -> impl Send + Future<Output = std::result::Result<Vec<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Notification>>, ApiError>> { <wheelhouse_tenant_client::Api>::notifications(a0) }
fn f3966(a0: &wheelhouse_tenant_client::Api, a1: &wheelhouse_tenant_types::Cluster, a2: Duration, a3: impl FnMut(&wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Cluster>)) -> impl Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Cluster>, ApiError>> { <wheelhouse_tenant_client::Api>::follow_restore(a0, a1, a2, a3) }
fn f3967(a0: &wheelhouse_tenant_client::Api, a1: &serde_json::value::Value, a2: Duration, a3: impl FnMut(&serde_json::value::Value)) -> impl Future<Output = std::result::Result<serde_json::value::Value, ApiError>> { <wheelhouse_tenant_client::Api>::restored(a0, a1, a2, a3) }
fn f3968(a0: &wheelhouse_tenant_client::Api) -> impl Send + Future<Output = std::result::Result<(), ApiError>> { <wheelhouse_tenant_client::Api>::healthz(a0) }
fn f3969(a0: &wheelhouse_tenant_client::Api) -> impl Send + Future<Output = std::result::Result<(), ApiError>> { <wheelhouse_tenant_client::Api>::readyz(a0) }
fn f3970(a0: &wheelhouse_tenant_client::Api) -> impl Send + Future<Output = std::result::Result<serde_json::value::Value, ApiError>> { <wheelhouse_tenant_client::Api>::openapi(a0) }
fn f3971(a0: &wheelhouse_tenant_client::Api) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Versions>, ApiError>> { <wheelhouse_tenant_client::Api>::versions(a0) }
fn f3972(a0: &wheelhouse_tenant_client::Api) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<Providers>, ApiError>> { <wheelhouse_tenant_client::Api>::providers(a0) }
fn f3973(a0: &wheelhouse_tenant_client::Api) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<Offers>, ApiError>> { <wheelhouse_tenant_client::Api>::provider_offers(a0) }
fn f3974(a0: &wheelhouse_tenant_client::Api, a1: &MonthQuery) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<MonthlyUsage>, ApiError>> { <wheelhouse_tenant_client::Api>::monthly_usage(a0, a1) }
fn f3975(a0: &wheelhouse_tenant_client::Api, a1: &SignUp) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<NewTenant>, ApiError>> { <wheelhouse_tenant_client::Api>::sign_up(a0, a1) }
fn f3976(a0: &wheelhouse_tenant_client::Api) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Tenant>, ApiError>> { <wheelhouse_tenant_client::Api>::account(a0) }
fn f3977(a0: &wheelhouse_tenant_client::Api) -> impl Send + Future<Output = std::result::Result<(), ApiError>> { <wheelhouse_tenant_client::Api>::delete_account(a0) }
fn f3978(a0: &wheelhouse_tenant_client::Api, a1: &ApiKeyRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<NewApiKey>, ApiError>> { <wheelhouse_tenant_client::Api>::create_api_key(a0, a1) }
fn f3979(a0: &wheelhouse_tenant_client::Api) -> impl Send + Future<Output = std::result::Result<Vec<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::ApiKey>>, ApiError>> { <wheelhouse_tenant_client::Api>::api_keys(a0) }
fn f3980(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<(), ApiError>> { <wheelhouse_tenant_client::Api>::revoke_api_key(a0, a1) }
fn f3981(a0: &wheelhouse_tenant_client::Api, a1: &ClusterRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Cluster>, ApiError>> { <wheelhouse_tenant_client::Api>::create_cluster(a0, a1) }
fn f3982(a0: &wheelhouse_tenant_client::Api) -> impl Send + Future<Output = std::result::Result<Vec<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Cluster>>, ApiError>> { <wheelhouse_tenant_client::Api>::clusters(a0) }
fn f3983(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Cluster>, ApiError>> { <wheelhouse_tenant_client::Api>::cluster(a0, a1) }
fn f3984(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Cluster>, ApiError>> { <wheelhouse_tenant_client::Api>::cluster_by_name_or_id(a0, a1) }
fn f3985(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &ClusterPatch) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Cluster>, ApiError>> { <wheelhouse_tenant_client::Api>::patch_cluster(a0, a1, a2) }
fn f3986(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<SettingValues>, ApiError>> { <wheelhouse_tenant_client::Api>::cluster_settings(a0, a1) }
fn f3987(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &SettingValues) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<SettingValues>, ApiError>> { <wheelhouse_tenant_client::Api>::patch_cluster_settings(a0, a1, a2) }
fn f3988(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<(), ApiError>> { <wheelhouse_tenant_client::Api>::delete_cluster(a0, a1) }
fn f3989(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: Duration, a3: &str, a4: impl FnMut(&wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Cluster>), a5: impl Fn(Option<&wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Cluster>>) -> bool) -> impl Future<Output = std::result::Result<Option<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Cluster>>, ApiError>> { <wheelhouse_tenant_client::Api>::follow_cluster(a0, a1, a2, a3, a4, a5) }
fn f3990(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &UpgradeRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<UpgradeResult>, ApiError>> { <wheelhouse_tenant_client::Api>::upgrade(a0, a1, a2) }
fn f3991(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &UpgradeRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<UpgradeResult>, ApiError>> { <wheelhouse_tenant_client::Api>::rollback(a0, a1, a2) }
fn f3992(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Usage>, ApiError>> { <wheelhouse_tenant_client::Api>::usage(a0, a1) }
fn f3993(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &CredentialRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<NewKubeconfig>, ApiError>> { <wheelhouse_tenant_client::Api>::create_kubeconfig(a0, a1, a2) }
fn f3994(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<Vec<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Credential>>, ApiError>> { <wheelhouse_tenant_client::Api>::kubeconfigs(a0, a1) }
fn f3995(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &str) -> impl Send + Future<Output = std::result::Result<(), ApiError>> { <wheelhouse_tenant_client::Api>::revoke_kubeconfig(a0, a1, a2) }
fn f3996(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &NodeTokenRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<NewNodeToken>, ApiError>> { <wheelhouse_tenant_client::Api>::create_node_token(a0, a1, a2) }
fn f3997(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<Vec<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Credential>>, ApiError>> { <wheelhouse_tenant_client::Api>::node_tokens(a0, a1) }
fn f3998(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &str) -> impl Send + Future<Output = std::result::Result<(), ApiError>> { <wheelhouse_tenant_client::Api>::revoke_node_token(a0, a1, a2) }
fn f3999(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &NodeGroupRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::NodeGroup>, ApiError>> { <wheelhouse_tenant_client::Api>::create_node_group(a0, a1, a2) }
fn f4000(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<Vec<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::NodeGroup>>, ApiError>> { <wheelhouse_tenant_client::Api>::node_groups(a0, a1) }
fn f4001(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &str) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::NodeGroup>, ApiError>> { <wheelhouse_tenant_client::Api>::node_group(a0, a1, a2) }
fn f4002(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &str, a3: &NodeGroupPatch) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::NodeGroup>, ApiError>> { <wheelhouse_tenant_client::Api>::patch_node_group(a0, a1, a2, a3) }
fn f4003(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &str) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::NodeGroup>, ApiError>> { <wheelhouse_tenant_client::Api>::roll_node_group(a0, a1, a2) }
fn f4004(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &str) -> impl Send + Future<Output = std::result::Result<(), ApiError>> { <wheelhouse_tenant_client::Api>::cancel_node_group_roll(a0, a1, a2) }
fn f4005(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &str) -> impl Send + Future<Output = std::result::Result<(), ApiError>> { <wheelhouse_tenant_client::Api>::delete_node_group(a0, a1, a2) }
fn f4006(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &str, a3: Duration, a4: &str, a5: impl FnMut(&wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::NodeGroup>), a6: impl Fn(Option<&wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::NodeGroup>>) -> bool) -> impl Future<Output = std::result::Result<Option<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::NodeGroup>>, ApiError>> { <wheelhouse_tenant_client::Api>::follow_node_group(a0, a1, a2, a3, a4, a5, a6) }
fn f4007(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Backup>, ApiError>> { <wheelhouse_tenant_client::Api>::backup(a0, a1) }
fn f4008(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &ExportQuery) -> impl Send + Future<Output = std::result::Result<Download, ApiError>> { <wheelhouse_tenant_client::Api>::export(a0, a1, a2) }
fn f4009(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &DiffQuery) -> impl Send + Future<Output = std::result::Result<Download, ApiError>> { <wheelhouse_tenant_client::Api>::diff(a0, a1, a2) }
fn f4010(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &UndoRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<RestoredObjects>, ApiError>> { <wheelhouse_tenant_client::Api>::undo(a0, a1, a2) }
fn f4011(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &RestoreObjectsRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<RestoredObjects>, ApiError>> { <wheelhouse_tenant_client::Api>::restore_objects(a0, a1, a2) }
fn f4012(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &RestoreRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Cluster>, ApiError>> { <wheelhouse_tenant_client::Api>::restore(a0, a1, a2) }
fn f4013(a0: &wheelhouse_tenant_client::Api, a1: &str) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Cluster>, ApiError>> { <wheelhouse_tenant_client::Api>::release(a0, a1) }
fn f4014(a0: &wheelhouse_tenant_client::Api) -> impl Send + Future<Output = std::result::Result<Vec<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::DeletedCluster>>, ApiError>> { <wheelhouse_tenant_client::Api>::deleted_clusters(a0) }
fn f4015(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &UndeleteRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Cluster>, ApiError>> { <wheelhouse_tenant_client::Api>::undelete(a0, a1, a2) }
fn f4016(a0: &wheelhouse_tenant_client::Api, a1: &ImportRequest) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Import>, ApiError>> { <wheelhouse_tenant_client::Api>::create_import(a0, a1) }
fn f4017(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &ImportStart) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<ImportAttempt>, ApiError>> { <wheelhouse_tenant_client::Api>::start_import(a0, a1, a2) }
fn f4018(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &ImportBatch) -> impl Send + Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<ImportReport>, ApiError>> { <wheelhouse_tenant_client::Api>::import_objects(a0, a1, a2) }
fn f4019(a0: &wheelhouse_tenant_client::Api, a1: &str, a2: &ImportAttempt) -> impl Send + Future<Output = std::result::Result<(), ApiError>> { <wheelhouse_tenant_client::Api>::finish_import(a0, a1, a2) }
fn f4020(a0: &wheelhouse_tenant_client::Api, a1: &wheelhouse_tenant_types::Cluster, a2: Duration, a3: impl FnMut(&wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Cluster>)) -> impl Future<Output = std::result::Result<wheelhouse_tenant_client::Reply<wheelhouse_tenant_types::Cluster>, ApiError>> { <wheelhouse_tenant_client::Api>::follow_upgrade(a0, a1, a2, a3) }
fn f4021(x: Of<wheelhouse_tenant_client::Api>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone> { x }
fn f4022(a0: &mut Download) -> impl Send + Future<Output = std::result::Result<Option<Bytes>, ApiError>> { <Download>::chunk(a0) }
fn f4023(a0: Download) -> impl Send + Future<Output = std::result::Result<serde_json::value::Value, ApiError>> { <Download>::json(a0) }
fn f4024(x: Of<Download>) -> Of<impl ?Sized + Send + Unpin> { x }
fn f4025(x: ApiError) { [x, ApiError::Refused { code: any::<u16>(), problem: any::<wheelhouse_tenant_client::Problem>(), retry_after: any::<Option<u64>>() }]; }
fn f4026(x: ApiError) { [x, ApiError::Unreachable { address: any::<String>(), reason: any::<String>(), sent: any::<bool>() }]; }
fn f4027(x: ApiError) { [x, ApiError::Slow { address: any::<String>(), seconds: any::<u64>() }]; }
fn f4028(x: ApiError) { [x, ApiError::Settings(any::<String>())]; }
fn f4029(x: ApiError) { [x, ApiError::Answer(any::<String>())]; }
fn f4030(x: ApiError) { [x, ApiError::TimedOut { what: any::<String>(), seconds: any::<u64>() }]; }
fn f4031(x: ApiError) { [x, ApiError::Profile(any::<ProfileError>())]; }
fn f4032(x: ApiError) { match x { ApiError::Refused { .. } | ApiError::Unreachable { .. } | ApiError::Slow { .. } | ApiError::Settings { .. } | ApiError::Answer { .. } | ApiError::TimedOut { .. } | ApiError::Profile { .. } => {} } }
fn f4033(a0: &ApiError) -> u16 { <ApiError>::code(a0) }
fn f4034(a0: &ApiError) -> bool { <ApiError>::may_pass(a0) }
fn f4035(x: Of<ApiError>) -> Of<impl ?Sized + Send + Sync + Unpin + Debug + std::error::Error + Display + From<ProfileError>> { x }
fn f4036(x: wheelhouse_tenant_client::Problem) { [x, wheelhouse_tenant_client::Problem { detail: any::<String>(), errors: any::<Vec<FieldProblem>>() }]; }
fn f4037(x: Of<wheelhouse_tenant_client::Problem>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq> { x }
fn f4038<'de>(x: Of<wheelhouse_tenant_client::Problem>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4039(a0: &serde_json::value::Value) -> bool { wheelhouse_tenant_client::is_settled_but_degraded(a0) }
fn f4040(x: Config) { [x, Config { current: any::<String>(), profiles: any::<BTreeMap<String, wheelhouse_tenant_client::Profile>>() }]; }
fn f4041() -> std::result::Result<Config, ProfileError> { <Config>::load() }
fn f4042() -> std::result::Result<(Config, File), ProfileError> { <Config>::load_locked() }
fn f4043(a0: &Config) -> std::result::Result<PathBuf, ProfileError> { <Config>::save(a0) }
fn f4044(a0: &Config, a1: &Overrides) -> std::result::Result<wheelhouse_tenant_client::Profile, ProfileError> { <Config>::profile(a0, a1) }
fn f4045(x: Of<Config>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug + Default + Serialize> { x }
fn f4046<'de>(x: Of<Config>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4047(x: Overrides) { [x, Overrides { endpoint: any::<Option<String>>(), api_key: any::<Option<String>>(), ca: any::<Option<PathBuf>>(), profile: any::<Option<String>>() }]; }
fn f4048(x: Of<Overrides>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq> { x }
fn f4049(x: wheelhouse_tenant_client::Profile) { [x, wheelhouse_tenant_client::Profile { endpoint: any::<String>(), ca: any::<String>(), api_key: any::<String>() }]; }
fn f4050(x: Of<wheelhouse_tenant_client::Profile>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f4051<'de>(x: Of<wheelhouse_tenant_client::Profile>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4052(x: ProfileError) { [x, ProfileError::Damaged { path: any::<String>(), source: any::<serde_json::error::Error>() }]; }
fn f4053(x: ProfileError) { [x, ProfileError::File { path: any::<String>(), source: any::<std::io::Error>() }]; }
fn f4054(x: ProfileError) { [x, ProfileError::Unknown { name: any::<String>(), known: any::<String>() }]; }
fn f4055(x: ProfileError) { match x { ProfileError::NoHome | ProfileError::Damaged { .. } | ProfileError::File { .. } | ProfileError::Unknown { .. } => {} } }
fn f4056(x: Of<ProfileError>) -> Of<impl ?Sized + Send + Sync + Unpin + Debug + std::error::Error + Display> { x }
fn f4057(x: Of<ApiError>) -> Of<impl ?Sized + From<ProfileError>> { x }
fn f4058(a0: &Overrides) -> std::result::Result<wheelhouse_tenant_client::Profile, ProfileError> { wheelhouse_tenant_client::resolve(a0) }
fn f4059<T>(x: wheelhouse_tenant_client::Reply<T>) { [x, wheelhouse_tenant_client::Reply { value: any::<T>(), json: any::<serde_json::value::Value>() }]; }
fn f4060<T: DeserializeOwned>(a0: serde_json::value::Value) -> std::result::Result<wheelhouse_tenant_client::Reply<T>, ApiError> { <wheelhouse_tenant_client::Reply<T>>::decode(a0) }
fn f4061<T>(x: Of<wheelhouse_tenant_client::Reply<T>>) -> Of<impl ?Sized + Send> where T: Send { x }
fn f4062<T>(x: Of<wheelhouse_tenant_client::Reply<T>>) -> Of<impl ?Sized + Sync> where T: Sync { x }
fn f4063<T>(x: Of<wheelhouse_tenant_client::Reply<T>>) -> Of<impl ?Sized + Unpin> where T: Unpin { x }
fn f4064<T>(x: Of<wheelhouse_tenant_client::Reply<T>>) -> Of<impl ?Sized + UnwindSafe> where T: UnwindSafe { x }
fn f4065<T>(x: Of<wheelhouse_tenant_client::Reply<T>>) -> Of<impl ?Sized + RefUnwindSafe> where T: RefUnwindSafe { x }
fn f4066<T: Clone>(x: Of<wheelhouse_tenant_client::Reply<T>>) -> Of<impl ?Sized + Clone> { x }
fn f4067<T: Debug>(x: Of<wheelhouse_tenant_client::Reply<T>>) -> Of<impl ?Sized + Debug> { x }
fn f4068<T: Default>(x: Of<wheelhouse_tenant_client::Reply<T>>) -> Of<impl ?Sized + Default> { x }
fn f4069<T>(x: Of<wheelhouse_tenant_client::Reply<T>>) -> Of<impl ?Sized + Deref<Target = T> + Serialize> { x }
fn f4070(a0: &serde_json::value::Value) -> Option<&str> { wheelhouse_tenant_client::load_failure(a0) }
fn f4071(a0: &str, a1: &[(&str, String)]) -> String { wheelhouse_tenant_client::with_query(a0, a1) }
const _: &str = wheelhouse_tenant_types::agent_protocol::PATH;
const _: &str = wheelhouse_tenant_types::agent_protocol::DIGEST_HEADER;
const _: &str = wheelhouse_tenant_types::agent_protocol::REPORT_ANNOTATION;
const _: &str = wheelhouse_tenant_types::agent_protocol::REQUEST_ANNOTATION;
const _: &str = wheelhouse_tenant_types::agent_protocol::PROGRESS_NAME;
const _: &str = wheelhouse_tenant_types::agent_protocol::PROGRESS_KEY;
const _: u32 = wheelhouse_tenant_types::agent_protocol::DOWNLOAD_SECONDS;
fn f4079(a0: u32) -> u32 { wheelhouse_tenant_types::agent_protocol::trial_limit_seconds(a0) }
fn f4080(x: Order) { [x, Order { id: any::<String>(), builds: any::<Vec<AgentBuild>>(), trial_seconds: any::<u32>(), expires: any::<i64>() }]; }
fn f4081(a0: &ClusterSettings) -> Option<Order> { <Order>::of(a0) }
fn f4082(a0: &Order, a1: Option<&ConfigMap>) -> wheelhouse_tenant_types::agent_protocol::Progress { <Order>::progress(a0, a1) }
fn f4083(a0: &Order, a1: Option<&ConfigMap>, a2: i64) -> AgentUpgrade { <Order>::status(a0, a1, a2) }
fn f4084(x: Of<Order>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f4085<'de>(x: Of<Order>) -> Of<impl ?Sized + Deserialize<'de>> where Order: Default { x }
fn f4086(x: wheelhouse_tenant_types::agent_protocol::Progress) { [x, wheelhouse_tenant_types::agent_protocol::Progress { order: any::<String>(), wave: any::<Vec<String>>(), deadline: any::<i64>(), finished: any::<bool>(), failure: any::<Option<String>>() }]; }
fn f4087(x: Of<wheelhouse_tenant_types::agent_protocol::Progress>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f4088<'de>(x: Of<wheelhouse_tenant_types::agent_protocol::Progress>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::agent_protocol::Progress: Default { x }
fn f4089(x: wheelhouse_tenant_types::agent_protocol::Request) { [x, wheelhouse_tenant_types::agent_protocol::Request { order: any::<String>(), sha256: any::<String>(), trial_seconds: any::<u32>(), deadline: any::<i64>() }]; }
fn f4090(x: Of<wheelhouse_tenant_types::agent_protocol::Request>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f4091<'de>(x: Of<wheelhouse_tenant_types::agent_protocol::Request>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::agent_protocol::Request: Default { x }
fn f4092(x: wheelhouse_tenant_types::agent_protocol::Report) { [x, wheelhouse_tenant_types::agent_protocol::Report { version: any::<String>(), architecture: any::<String>(), sha256: any::<String>(), no_self_upgrade: any::<bool>(), on_trial: any::<bool>(), order: any::<String>(), failure: any::<Option<String>>() }]; }
fn f4093<'a>(a0: &wheelhouse_tenant_types::agent_protocol::Report, a1: &'a [AgentBuild]) -> Option<&'a AgentBuild> { <wheelhouse_tenant_types::agent_protocol::Report>::build_in(a0, a1) }
fn f4094(x: Of<wheelhouse_tenant_types::agent_protocol::Report>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f4095<'de>(x: Of<wheelhouse_tenant_types::agent_protocol::Report>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::agent_protocol::Report: Default { x }
fn f4096(x: AgentNode) { [x, AgentNode { name: any::<String>(), is_ready: any::<bool>(), report: any::<Option<wheelhouse_tenant_types::agent_protocol::Report>>(), request: any::<Option<wheelhouse_tenant_types::agent_protocol::Request>>() }]; }
fn f4097(a0: &k8s_openapi::api::core::v1::Node) -> AgentNode { <AgentNode>::of(a0) }
fn f4098<'this>(a0: &'this AgentNode, a1: &str) -> Option<&'this wheelhouse_tenant_types::agent_protocol::Report> { <AgentNode>::result_of(a0, a1) }
fn f4099(a0: &AgentNode) -> Option<i64> { <AgentNode>::upgrading_until(a0) }
fn f4100(a0: &AgentNode, a1: &[AgentBuild]) -> (AgentState, String) { <AgentNode>::state(a0, a1) }
fn f4101(x: Of<AgentNode>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + From<k8s_openapi::api::core::v1::Node>> { x }
fn f4102<'de>(x: Of<AgentNode>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4103(a0: Vec<AgentBuild>, a1: Vec<AgentNode>, a2: Option<AgentUpgrade>) -> Agents { wheelhouse_tenant_types::agent_protocol::agents(a0, a1, a2) }
fn f4104(a0: impl Read, a1: &str, a2: &str) -> std::io::Result<AgentBuild> { wheelhouse_tenant_types::agent_protocol::describe(a0, a1, a2) }
fn f4105(a0: impl Read) -> std::io::Result<String> { wheelhouse_tenant_types::agent_protocol::sha256(a0) }
fn f4106(a0: &str) -> bool { wheelhouse_tenant_types::agent_protocol::is_sha256(a0) }
fn f4107(a0: &str, a1: &str) -> String { wheelhouse_tenant_types::agent_protocol::with_url_check(a0, a1) }
const _: &str = wheelhouse_tenant_types::group_volumes::HOLDS_VOLUMES;
const _: &str = wheelhouse_tenant_types::group_volumes::MACHINES_RETAINED;
const _: &str = wheelhouse_tenant_types::group_volumes::RETAINED_PREFIX;
const _: &str = wheelhouse_tenant_types::group_volumes::DISCARDS_ANNOTATION;
const _: i64 = wheelhouse_tenant_types::group_volumes::RETENTION_DAYS;
fn f4113(a0: &str, a1: &[String]) -> String { wheelhouse_tenant_types::group_volumes::entry(a0, a1) }
fn f4114(a0: &str, a1: i64) -> String { wheelhouse_tenant_types::group_volumes::retention(a0, a1) }
fn f4115(a0: &[String]) -> String { wheelhouse_tenant_types::group_volumes::holders_message(a0) }
fn f4116(a0: &[String], a1: &str, a2: &str) -> String { wheelhouse_tenant_types::group_volumes::retained_message(a0, a1, a2) }
fn f4117(a0: &[Condition]) -> impl Send + Iterator<Item = (&str, &str)> { wheelhouse_tenant_types::group_volumes::retentions(a0) }
fn f4118<'a>(a0: &'a [Condition], a1: &'a str) -> impl Send + Iterator<Item = &'a str> { wheelhouse_tenant_types::group_volumes::entries(a0, a1) }
fn f4119(a0: &wheelhouse_tenant_types::NodeGroup, a1: i64) -> Option<String> { wheelhouse_tenant_types::group_volumes::shrink_warning(a0, a1) }
fn f4120(a0: &wheelhouse_tenant_types::NodeGroup) -> Option<String> { wheelhouse_tenant_types::group_volumes::deletion_warning(a0) }
const _: &str = wheelhouse_tenant_types::oauth::METADATA_PATH;
const _: &str = wheelhouse_tenant_types::oauth::TOKEN_PATH;
const _: &str = wheelhouse_tenant_types::oauth::CLIENT_ID;
const _: &str = wheelhouse_tenant_types::oauth::AUTHORIZATION_CODE;
const _: &str = wheelhouse_tenant_types::oauth::TOKEN_EXCHANGE;
const _: &str = wheelhouse_tenant_types::oauth::ID_TOKEN;
fn f4127(a0: &str) -> String { wheelhouse_tenant_types::oauth::challenge_of(a0) }
fn f4128(x: wheelhouse_tenant_types::oauth::Metadata) { [x, wheelhouse_tenant_types::oauth::Metadata { issuer: any::<String>(), authorization_endpoint: any::<String>(), token_endpoint: any::<String>() }]; }
fn f4129(x: Of<wheelhouse_tenant_types::oauth::Metadata>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f4130<'de>(x: Of<wheelhouse_tenant_types::oauth::Metadata>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::oauth::Metadata: Default { x }
fn f4131(x: wheelhouse_tenant_types::oauth::TokenRequest) { [x, wheelhouse_tenant_types::oauth::TokenRequest { grant_type: any::<String>(), client_id: any::<String>(), code: any::<String>(), code_verifier: any::<String>(), redirect_uri: any::<String>(), subject_token: any::<String>(), subject_token_type: any::<String>(), account: any::<String>(), provider: any::<String>() }]; }
fn f4132(a0: &str, a1: &str, a2: &str) -> wheelhouse_tenant_types::oauth::TokenRequest { <wheelhouse_tenant_types::oauth::TokenRequest>::of_code(a0, a1, a2) }
fn f4133(a0: &str, a1: &str, a2: &str) -> wheelhouse_tenant_types::oauth::TokenRequest { <wheelhouse_tenant_types::oauth::TokenRequest>::of_id_token(a0, a1, a2) }
fn f4134(x: Of<wheelhouse_tenant_types::oauth::TokenRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Default + PartialEq + Serialize> { x }
fn f4135<'de>(x: Of<wheelhouse_tenant_types::oauth::TokenRequest>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::oauth::TokenRequest: Default { x }
fn f4136(x: wheelhouse_tenant_types::oauth::Token) { [x, wheelhouse_tenant_types::oauth::Token { access_token: any::<String>(), token_type: any::<String>(), expires_in: any::<u64>(), issued_token_type: any::<String>(), account: any::<String>(), user: any::<String>(), groups: any::<Vec<String>>() }]; }
fn f4137(x: Of<wheelhouse_tenant_types::oauth::Token>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f4138<'de>(x: Of<wheelhouse_tenant_types::oauth::Token>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4139(x: wheelhouse_tenant_types::oauth::Error) { [x, wheelhouse_tenant_types::oauth::Error { error: any::<String>(), error_description: any::<String>() }]; }
fn f4140(x: Of<wheelhouse_tenant_types::oauth::Error>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f4141<'de>(x: Of<wheelhouse_tenant_types::oauth::Error>) -> Of<impl ?Sized + Deserialize<'de>> { x }
const _: &str = wheelhouse_tenant_types::offer::LEASE_PREFIX;
const _: &str = wheelhouse_tenant_types::offer::ANNOTATION;
fn f4144(x: Offers) { if let Offers { items: y, .. } = &x { let _: *const Vec<Offer> = y; } }
fn f4145(x: Of<Offers>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema + From<Vec<Offer>>> { x }
fn f4146<'de>(x: Of<Offers>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4147(x: Offer) { if let Offer { name: y, .. } = &x { let _: *const String = y; } }
fn f4148(x: Offer) { if let Offer { types: y, .. } = &x { let _: *const Vec<MachineType> = y; } }
fn f4149(x: Offer) { if let Offer { images: y, .. } = &x { let _: *const Vec<String> = y; } }
fn f4150(a0: &Offer) -> String { <Offer>::describe_types(a0) }
fn f4151(a0: &Offer, a1: &[String], a2: &str) -> std::result::Result<(), (&'static str, String)> { <Offer>::check(a0, a1, a2) }
fn f4152(x: Of<Offer>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4153<'de>(x: Of<Offer>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4154(x: MachineType) { if let MachineType { name: y, .. } = &x { let _: *const String = y; } }
fn f4155(x: MachineType) { if let MachineType { cpus: y, .. } = &x { let _: *const u32 = y; } }
fn f4156(x: MachineType) { if let MachineType { memory_mib: y, .. } = &x { let _: *const u32 = y; } }
fn f4157(x: Of<MachineType>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4158<'de>(x: Of<MachineType>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4159(x: Registration) { if let Registration { offer: y, .. } = &x { let _: *const Offer = y; } }
fn f4160(x: Registration) { if let Registration { tenants: y, .. } = &x { let _: *const Vec<String> = y; } }
fn f4161(a0: &str, a1: Vec<String>) -> Registration { <Registration>::new(a0, a1) }
fn f4162(a0: &Registration, a1: &str) -> bool { <Registration>::admits(a0, a1) }
fn f4163(x: Of<Registration>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize> { x }
fn f4164<'de>(x: Of<Registration>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4165(a0: &str) -> Option<Duration> { wheelhouse_tenant_client::duration(a0) }
const _: usize = wheelhouse_tenant_types::parse::KEY_SUFFIX_LENGTH;
fn f4167<'a>(x: wheelhouse_tenant_types::parse::Key<'a>) { [x, wheelhouse_tenant_types::parse::Key { text: any::<&'a str>(), scope: any::<wheelhouse_tenant_types::Scope>(), id: any::<&'a str>() }]; }
fn f4168<'any>(a0: &wheelhouse_tenant_types::parse::Key<'any>) -> bool { <wheelhouse_tenant_types::parse::Key<'any>>::has_role(a0) }
fn f4169<'a>(x: Of<wheelhouse_tenant_types::parse::Key<'a>>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy> { x }
const _: &str = wheelhouse_tenant_types::parse::ROLE_KEY_PREFIX;
const _: usize = wheelhouse_tenant_types::parse::TENANT_ID_LENGTH;
fn f4172(a0: &str) -> std::result::Result<wheelhouse_tenant_types::parse::Key<'_>, String> { wheelhouse_tenant_types::parse::api_key(a0) }
fn f4173(a0: &str) -> Option<&str> { wheelhouse_tenant_types::parse::bearer(a0) }
fn f4174(a0: &str) -> bool { wheelhouse_tenant_types::parse::is_account_id(a0) }
const _: &str = wheelhouse_tenant_types::parse::MOMENT_HELP;
fn f4176(a0: &str, a1: jiff::Timestamp, a2: impl FnOnce() -> std::result::Result<TimeZone, String>) -> std::result::Result<Moment, String> { wheelhouse_tenant_types::parse::moment(a0, a1, a2) }
fn f4177(a0: &str) -> std::result::Result<serde_json::value::Value, String> { wheelhouse_tenant_types::parse::audit_policy(a0) }
fn f4178(a0: &str) -> &str { wheelhouse_tenant_types::parse::trim(a0) }
fn f4179(a0: &str) -> std::result::Result<&str, String> { wheelhouse_tenant_types::parse::cluster_name(a0) }
fn f4180(a0: &str) -> std::result::Result<&str, String> { wheelhouse_tenant_types::parse::node_group_name(a0) }
fn f4181(a0: &str) -> std::result::Result<&str, String> { wheelhouse_tenant_types::parse::account_name(a0) }
fn f4182(a0: char) -> bool { wheelhouse_tenant_types::parse::is_unprintable(a0) }
fn f4183(a0: &str) -> String { wheelhouse_tenant_types::parse::version(a0) }
fn f4184(a0: &str) -> Option<u32> { wheelhouse_tenant_types::parse::minor(a0) }
const _: &str = wheelhouse_tenant_types::scaling::ENABLED_ANNOTATION;
const _: &str = wheelhouse_tenant_types::scaling::DELAY_ANNOTATION;
const _: &str = wheelhouse_tenant_types::scaling::REMOVALS_ANNOTATION;
const _: i64 = wheelhouse_tenant_types::scaling::DEFAULT_DELAY_SECONDS;
const _: RangeInclusive<i64> = wheelhouse_tenant_types::scaling::DELAY_SECONDS;
const _: &str = wheelhouse_tenant_types::scaling::CLUSTER_SUSPENDED;
const _: &str = wheelhouse_tenant_types::scaling::ALWAYS_ON;
fn f4192(a0: &wheelhouse_kinds::fleet::node_group::NodeGroup) -> bool { wheelhouse_tenant_types::scaling::is_enabled(a0) }
fn f4193(a0: &str) -> Option<i64> { wheelhouse_tenant_types::scaling::parse_delay(a0) }
fn f4194(a0: &wheelhouse_kinds::fleet::node_group::NodeGroup) -> Duration { wheelhouse_tenant_types::scaling::scale_down_delay(a0) }
fn f4195(a0: &wheelhouse_kinds::fleet::node_group::NodeGroup) -> BTreeSet<&str> { wheelhouse_tenant_types::scaling::removals(a0) }
fn f4196(a0: &wheelhouse_kinds::fleet::node_group::NodeGroup, a1: &[String]) -> String { wheelhouse_tenant_types::scaling::removals_with(a0, a1) }
fn f4197(a0: wheelhouse_kinds::fleet::node_group::Provider, a1: &str, a2: &str) -> String { wheelhouse_tenant_types::scaling::provider_id(a0, a1, a2) }
fn f4198(a0: &str, a1: &str, a2: &str) -> String { wheelhouse_tenant_types::scaling::node_provider_id(a0, a1, a2) }
fn f4199(a0: &str, a1: &[(&str, impl AsRef<str>)]) -> String { wheelhouse_tenant_types::url::with_query(a0, a1) }
fn f4200(a0: &[(&str, impl AsRef<str>)]) -> String { wheelhouse_tenant_types::url::form(a0) }
fn f4201(x: wheelhouse_tenant_types::ApiKey) { [x, wheelhouse_tenant_types::ApiKey { id: any::<String>(), description: any::<String>(), scope: any::<wheelhouse_tenant_types::Scope>(), created_at: any::<Option<String>>(), role: any::<Option<String>>(), clusters: any::<Vec<String>>(), user: any::<Option<String>>(), groups: any::<Vec<String>>(), created_by: any::<Option<String>>(), expires_at: any::<Option<String>>(), last_used_at: any::<Option<String>>() }]; }
fn f4202(x: Of<wheelhouse_tenant_types::ApiKey>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4203<'de>(x: Of<wheelhouse_tenant_types::ApiKey>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::ApiKey: Default { x }
fn f4204(x: ApiKeyRequest) { [x, ApiKeyRequest { description: any::<String>(), scope: any::<wheelhouse_tenant_types::Scope>() }]; }
fn f4205(x: Of<ApiKeyRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4206<'de>(x: Of<ApiKeyRequest>) -> Of<impl ?Sized + Deserialize<'de>> where ApiKeyRequest: Default { x }
fn f4207(x: FirstApiKey) { [x, FirstApiKey { id: any::<String>(), key: any::<String>() }]; }
fn f4208(x: Of<FirstApiKey>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4209<'de>(x: Of<FirstApiKey>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4210(x: NewApiKey) { [x, NewApiKey { key: any::<wheelhouse_tenant_types::ApiKey>(), text: any::<String>() }]; }
fn f4211(x: Of<NewApiKey>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4212<'de>(x: Of<NewApiKey>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4213(x: NewTenant) { [x, NewTenant { tenant: any::<wheelhouse_tenant_types::Tenant>(), api_key: any::<FirstApiKey>() }]; }
fn f4214(x: Of<NewTenant>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4215<'de>(x: Of<NewTenant>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4216(x: wheelhouse_tenant_types::Quota) { [x, wheelhouse_tenant_types::Quota { clusters: any::<i64>(), nodes: any::<i64>() }]; }
fn f4217(x: Of<wheelhouse_tenant_types::Quota>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize + ComposeSchema + ToSchema> { x }
fn f4218<'de>(x: Of<wheelhouse_tenant_types::Quota>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::Quota: Default { x }
fn f4219(x: RoleKeyRequest) { [x, RoleKeyRequest { key: any::<ApiKeyRequest>(), role: any::<Option<wheelhouse_kinds::fleet::role::Role>>(), clusters: any::<Option<Vec<String>>>(), ttl_seconds: any::<Option<u64>>() }]; }
fn f4220(x: Of<RoleKeyRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4221<'de>(x: Of<RoleKeyRequest>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4222(x: wheelhouse_tenant_types::Scope) { match x { wheelhouse_tenant_types::Scope::Account | wheelhouse_tenant_types::Scope::Kubernetes | wheelhouse_tenant_types::Scope::Unknown => {} } }
fn f4223(a0: wheelhouse_tenant_types::Scope) -> &'static str { <wheelhouse_tenant_types::Scope>::prefix(a0) }
fn f4224(a0: wheelhouse_tenant_types::Scope) -> &'static str { <wheelhouse_tenant_types::Scope>::as_str(a0) }
fn f4225(x: Of<wheelhouse_tenant_types::Scope>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + PartialEq + Eq + Serialize + ComposeSchema + ToSchema> { x }
fn f4226<'de>(x: Of<wheelhouse_tenant_types::Scope>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4227(x: SignUp) { [x, SignUp { name: any::<String>(), email: any::<String>(), invitation: any::<Option<String>>() }]; }
fn f4228(x: Of<SignUp>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4229<'de>(x: Of<SignUp>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4230(x: wheelhouse_tenant_types::Tenant) { [x, wheelhouse_tenant_types::Tenant { id: any::<String>(), name: any::<String>(), email: any::<String>(), quota: any::<wheelhouse_tenant_types::Quota>(), suspended: any::<bool>(), created_at: any::<Option<String>>() }]; }
fn f4231(x: Of<wheelhouse_tenant_types::Tenant>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4232<'de>(x: Of<wheelhouse_tenant_types::Tenant>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::Tenant: Default { x }
fn f4233(x: AgentBuild) { if let AgentBuild { architecture: y, .. } = &x { let _: *const String = y; } }
fn f4234(x: AgentBuild) { if let AgentBuild { sha256: y, .. } = &x { let _: *const String = y; } }
fn f4235(x: AgentBuild) { if let AgentBuild { version: y, .. } = &x { let _: *const String = y; } }
fn f4236(x: AgentBuild) { if let AgentBuild { glibc: y, .. } = &x { let _: *const String = y; } }
fn f4237(x: Of<AgentBuild>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4238<'de>(x: Of<AgentBuild>) -> Of<impl ?Sized + Deserialize<'de>> where AgentBuild: Default { x }
fn f4239(x: AgentState) { [x, AgentState::Other(any::<String>())]; }
fn f4240(x: AgentState) { match x { AgentState::Current | AgentState::Outdated | AgentState::Unchecked | AgentState::Trial | AgentState::Manual | AgentState::Other { .. } | _ => {} } }
fn f4241<'this>(a0: &'this AgentState) -> &'this str { <AgentState>::as_str(a0) }
fn f4242(x: Of<AgentState>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize + Default + From<String> + Display + PartialSchema + ToSchema> { x }
fn f4243<'de>(x: Of<AgentState>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4244(x: Of<String>) -> Of<impl ?Sized + From<AgentState>> { x }
fn f4245(x: AgentUpgrade) { if let AgentUpgrade { id: y, .. } = &x { let _: *const String = y; } }
fn f4246(x: AgentUpgrade) { if let AgentUpgrade { phase: y, .. } = &x { let _: *const wheelhouse_tenant_types::UpgradePhase = y; } }
fn f4247(x: AgentUpgrade) { if let AgentUpgrade { message: y, .. } = &x { let _: *const String = y; } }
fn f4248(x: Of<AgentUpgrade>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4249<'de>(x: Of<AgentUpgrade>) -> Of<impl ?Sized + Deserialize<'de>> where AgentUpgrade: Default { x }
fn f4250(x: AgentUpgradeRequest) { if let AgentUpgradeRequest { trial_seconds: y, .. } = &x { let _: *const Option<u32> = y; } }
fn f4251(a0: Option<u32>) -> AgentUpgradeRequest { <AgentUpgradeRequest>::with_trial_seconds(a0) }
fn f4252(x: Of<AgentUpgradeRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4253<'de>(x: Of<AgentUpgradeRequest>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4254(x: Agents) { if let Agents { builds: y, .. } = &x { let _: *const Vec<AgentBuild> = y; } }
fn f4255(x: Agents) { if let Agents { nodes: y, .. } = &x { let _: *const Vec<NodeAgent> = y; } }
fn f4256(x: Agents) { if let Agents { upgrade: y, .. } = &x { let _: *const Option<AgentUpgrade> = y; } }
fn f4257(a0: &Agents) -> bool { <Agents>::is_upgrading(a0) }
fn f4258(a0: &Agents) -> String { <Agents>::summary(a0) }
fn f4259(x: Of<Agents>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4260<'de>(x: Of<Agents>) -> Of<impl ?Sized + Deserialize<'de>> where Agents: Default { x }
fn f4261(x: NodeAgent) { if let NodeAgent { name: y, .. } = &x { let _: *const String = y; } }
fn f4262(x: NodeAgent) { if let NodeAgent { version: y, .. } = &x { let _: *const String = y; } }
fn f4263(x: NodeAgent) { if let NodeAgent { sha256: y, .. } = &x { let _: *const String = y; } }
fn f4264(x: NodeAgent) { if let NodeAgent { state: y, .. } = &x { let _: *const AgentState = y; } }
fn f4265(x: NodeAgent) { if let NodeAgent { message: y, .. } = &x { let _: *const String = y; } }
fn f4266(x: Of<NodeAgent>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4267<'de>(x: Of<NodeAgent>) -> Of<impl ?Sized + Deserialize<'de>> where NodeAgent: Default { x }
fn f4268(x: AuditEvent) { if let AuditEvent { audit_id: y, .. } = &x { let _: *const String = y; } }
fn f4269(x: AuditEvent) { if let AuditEvent { stage: y, .. } = &x { let _: *const String = y; } }
fn f4270(x: AuditEvent) { if let AuditEvent { request_uri: y, .. } = &x { let _: *const String = y; } }
fn f4271(x: AuditEvent) { if let AuditEvent { verb: y, .. } = &x { let _: *const String = y; } }
fn f4272(x: AuditEvent) { if let AuditEvent { source_ips: y, .. } = &x { let _: *const Vec<String> = y; } }
fn f4273(x: AuditEvent) { if let AuditEvent { user_agent: y, .. } = &x { let _: *const String = y; } }
fn f4274(x: AuditEvent) { if let AuditEvent { stage_timestamp: y, .. } = &x { let _: *const String = y; } }
fn f4275<'this>(a0: &'this AuditEvent, a1: &str) -> Option<&'this str> { <AuditEvent>::annotation(a0, a1) }
fn f4276(a0: &AuditEvent) -> Option<u16> { <AuditEvent>::code(a0) }
fn f4277<'this>(a0: &'this AuditEvent) -> &'this str { <AuditEvent>::principal(a0) }
fn f4278(a0: &AuditEvent) -> String { <AuditEvent>::author(a0) }
fn f4279(a0: &AuditEvent) -> String { <AuditEvent>::object(a0) }
fn f4280(a0: &AuditEvent) -> String { <AuditEvent>::note(a0) }
fn f4281(a0: &AuditEvent, a1: &str) -> Option<String> { <AuditEvent>::undo(a0, a1) }
fn f4282(x: Of<AuditEvent>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq> { x }
fn f4283<'de>(x: Of<AuditEvent>) -> Of<impl ?Sized + Deserialize<'de>> where AuditEvent: Default { x }
fn f4284(x: AuditPage) { [x, AuditPage { items: any::<Vec<Box<RawValue>>>(), after: any::<u64>(), before: any::<Option<u64>>(), more: any::<bool>(), expired: any::<bool>() }]; }
fn f4285(a0: &AuditPage) -> Vec<AuditEvent> { <AuditPage>::events(a0) }
fn f4286(x: Of<AuditPage>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + Serialize + ComposeSchema + ToSchema> { x }
fn f4287<'de>(x: Of<AuditPage>) -> Of<impl ?Sized + Deserialize<'de>> where AuditPage: Default { x }
fn f4288(x: wheelhouse_tenant_types::AuditPolicy) { [x, wheelhouse_tenant_types::AuditPolicy { policy: any::<serde_json::value::Value>(), custom: any::<bool>(), strict: any::<bool>() }]; }
fn f4289(x: Of<wheelhouse_tenant_types::AuditPolicy>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4290<'de>(x: Of<wheelhouse_tenant_types::AuditPolicy>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::AuditPolicy: Default { x }
fn f4291(x: AuditPolicyRequest) { [x, AuditPolicyRequest { policy: any::<Option<serde_json::value::Value>>(), strict: any::<bool>() }]; }
fn f4292(x: Of<AuditPolicyRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4293<'de>(x: Of<AuditPolicyRequest>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4294(x: AuditQuery) { [x, AuditQuery { from: any::<Option<String>>(), to: any::<Option<String>>(), user: any::<Option<String>>(), group: any::<Option<String>>(), verb: any::<Option<String>>(), namespace: any::<Option<String>>(), resource: any::<Option<String>>(), cluster: any::<Option<String>>(), denied: any::<Option<bool>>(), writes: any::<Option<bool>>(), clients: any::<Option<bool>>(), notifications: any::<Option<bool>>(), after: any::<Option<u64>>(), limit: any::<Option<u32>>(), wait: any::<Option<u32>>(), last: any::<Option<u32>>(), before: any::<Option<u64>>() }]; }
fn f4295(a0: &AuditQuery) -> Vec<(&'static str, String)> { <AuditQuery>::pairs(a0) }
fn f4296(x: Of<AuditQuery>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + IntoParams> { x }
fn f4297<'de>(x: Of<AuditQuery>) -> Of<impl ?Sized + Deserialize<'de>> where AuditQuery: Default { x }
const _: &str = wheelhouse_tenant_types::ISSUED_BY_GROUP;
fn f4299(x: Author) { [x, Author { user: any::<String>(), impersonated_user: any::<Option<String>>(), issued_by: any::<Option<String>>(), verb: any::<String>(), subresource: any::<Option<String>>(), time: any::<String>(), audit_id: any::<String>(), revision: any::<u64>() }]; }
fn f4300(x: Of<Author>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize + ComposeSchema + ToSchema> { x }
fn f4301<'de>(x: Of<Author>) -> Of<impl ?Sized + Deserialize<'de>> where Author: Default { x }
fn f4302(x: AuthoredChange) { [x, AuthoredChange { change: any::<ChangeKind>(), object: any::<ObjectName>(), by: any::<Vec<String>>(), authors: any::<Vec<Author>>(), before: any::<Option<serde_json::value::Value>>(), after: any::<Option<serde_json::value::Value>>() }]; }
fn f4303(a0: &AuthoredChange) -> String { <AuthoredChange>::author_names(a0) }
fn f4304(x: Of<AuthoredChange>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4305<'de>(x: Of<AuthoredChange>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4306(x: wheelhouse_tenant_types::Backup) { [x, wheelhouse_tenant_types::Backup { enabled: any::<bool>(), spans: any::<Vec<wheelhouse_base::Span>>(), lag_seconds: any::<f64>() }]; }
fn f4307(x: Of<wheelhouse_tenant_types::Backup>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4308<'de>(x: Of<wheelhouse_tenant_types::Backup>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4309(x: wheelhouse_tenant_types::Change) { [x, wheelhouse_tenant_types::Change { change: any::<ChangeKind>(), object: any::<ObjectName>(), by: any::<Vec<String>>(), before: any::<Option<serde_json::value::Value>>(), after: any::<Option<serde_json::value::Value>>() }]; }
fn f4310(x: Of<wheelhouse_tenant_types::Change>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4311<'de>(x: Of<wheelhouse_tenant_types::Change>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4312(x: ChangeKind) { [x, ChangeKind::Other(any::<String>())]; }
fn f4313(x: ChangeKind) { match x { ChangeKind::Created | ChangeKind::Changed | ChangeKind::Deleted | ChangeKind::Other { .. } => {} } }
fn f4314<'this>(a0: &'this ChangeKind) -> &'this str { <ChangeKind>::as_str(a0) }
fn f4315(x: Of<ChangeKind>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize + Default + From<String> + Display + PartialSchema + ToSchema> { x }
fn f4316<'de>(x: Of<ChangeKind>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4317(x: Of<String>) -> Of<impl ?Sized + From<ChangeKind>> { x }
fn f4318(x: wheelhouse_tenant_types::DeletedCluster) { [x, wheelhouse_tenant_types::DeletedCluster { name: any::<String>(), id: any::<String>(), deleted_at: any::<String>(), expires_at: any::<String>() }]; }
fn f4319(x: Of<wheelhouse_tenant_types::DeletedCluster>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4320<'de>(x: Of<wheelhouse_tenant_types::DeletedCluster>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4321(x: DeletedClusters) { [x, DeletedClusters { items: any::<Vec<wheelhouse_tenant_types::DeletedCluster>>() }]; }
fn f4322(x: Of<DeletedClusters>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4323<'de>(x: Of<DeletedClusters>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4324(x: Diff) { [x, Diff { from: any::<Point>(), to: any::<Point>(), changes: any::<Vec<wheelhouse_tenant_types::Change>>() }]; }
fn f4325(x: Of<Diff>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4326<'de>(x: Of<Diff>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4327(x: Export) { [x, Export { at: any::<Point>(), items: any::<Vec<serde_json::value::Value>>() }]; }
fn f4328(x: Of<Export>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4329<'de>(x: Of<Export>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4330(x: ObjectName) { [x, ObjectName { api_version: any::<String>(), kind: any::<String>(), namespace: any::<String>(), name: any::<String>() }]; }
fn f4331(x: Of<ObjectName>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize + ComposeSchema + ToSchema> { x }
fn f4332<'de>(x: Of<ObjectName>) -> Of<impl ?Sized + Deserialize<'de>> where ObjectName: Default { x }
fn f4333(x: RestoreAction) { [x, RestoreAction::Other(any::<String>())]; }
fn f4334(x: RestoreAction) { match x { RestoreAction::Create | RestoreAction::Update | RestoreAction::Replace | RestoreAction::Unchanged | RestoreAction::Failed | RestoreAction::Other { .. } => {} } }
fn f4335<'this>(a0: &'this RestoreAction) -> &'this str { <RestoreAction>::as_str(a0) }
fn f4336(x: Of<RestoreAction>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize + Default + From<String> + Display + PartialSchema + ToSchema> { x }
fn f4337<'de>(x: Of<RestoreAction>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4338(x: Of<String>) -> Of<impl ?Sized + From<RestoreAction>> { x }
fn f4339(x: RestoreObjectsRequest) { [x, RestoreObjectsRequest { at: any::<String>(), namespace: any::<Option<String>>(), kinds: any::<Vec<String>>(), replace: any::<bool>(), dry_run: any::<bool>() }]; }
fn f4340(x: Of<RestoreObjectsRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4341<'de>(x: Of<RestoreObjectsRequest>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4342(x: RestoreRequest) { [x, RestoreRequest { at: any::<Option<String>>(), lost: any::<bool>() }]; }
fn f4343(x: Of<RestoreRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4344<'de>(x: Of<RestoreRequest>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4345(x: RestoredObject) { [x, RestoredObject { action: any::<RestoreAction>(), object: any::<ObjectName>(), message: any::<String>() }]; }
fn f4346(x: Of<RestoredObject>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4347<'de>(x: Of<RestoredObject>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4348(x: RestoredObjects) { [x, RestoredObjects { at: any::<Point>(), dry_run: any::<bool>(), objects: any::<Vec<RestoredObject>>(), created_since: any::<Vec<ObjectName>>() }]; }
fn f4349(x: Of<RestoredObjects>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4350<'de>(x: Of<RestoredObjects>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4351(x: UndeleteRequest) { [x, UndeleteRequest { name: any::<Option<String>>() }]; }
fn f4352(x: Of<UndeleteRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4353<'de>(x: Of<UndeleteRequest>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4354(x: UndoRequest) { if let UndoRequest { request: y, .. } = &x { let _: *const String = y; } }
fn f4355(x: UndoRequest) { if let UndoRequest { revision: y, .. } = &x { let _: *const u64 = y; } }
fn f4356(x: UndoRequest) { if let UndoRequest { through: y, .. } = &x { let _: *const Option<u64> = y; } }
fn f4357(x: UndoRequest) { if let UndoRequest { replace: y, .. } = &x { let _: *const bool = y; } }
fn f4358(x: UndoRequest) { if let UndoRequest { dry_run: y, .. } = &x { let _: *const bool = y; } }
fn f4359(a0: &str, a1: u64) -> UndoRequest { <UndoRequest>::new(a0, a1) }
fn f4360(x: Of<UndoRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4361<'de>(x: Of<UndoRequest>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4362(x: CloneSource) { [x, CloneSource { cluster: any::<String>(), at: any::<Option<String>>() }]; }
fn f4363(x: Of<CloneSource>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4364<'de>(x: Of<CloneSource>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4365(x: wheelhouse_tenant_types::Cluster) { [x, wheelhouse_tenant_types::Cluster { name: any::<String>(), id: any::<String>(), state: any::<wheelhouse_tenant_types::ClusterState>(), replicas: any::<i64>(), ready_replicas: any::<usize>(), version: any::<String>(), version_state: any::<VersionState>(), upgrade: any::<Option<wheelhouse_tenant_types::Upgrade>>(), rollback_until: any::<Option<String>>(), network: any::<wheelhouse_tenant_types::Network>(), additional_pod_cidrs: any::<Vec<String>>(), issuer: any::<String>(), public_issuer: any::<bool>(), issuer_rotation: any::<String>(), allowed_addresses: any::<Vec<String>>(), suspended: any::<bool>(), held: any::<bool>(), deletion_protection: any::<bool>(), restore: any::<Option<wheelhouse_tenant_types::Restore>>(), endpoint: any::<String>(), server_name: any::<String>(), conditions: any::<Vec<Condition>>(), usage: any::<Vec<wheelhouse_kinds::fleet::limits::Usage>>(), created_at: any::<Option<String>>(), generation: any::<i64>(), resource_version: any::<Option<String>>() }]; }
fn f4366(a0: &wheelhouse_tenant_types::Cluster) -> bool { <wheelhouse_tenant_types::Cluster>::is_settled_but_degraded(a0) }
fn f4367<'this>(a0: &'this wheelhouse_tenant_types::Cluster) -> Option<&'this str> { <wheelhouse_tenant_types::Cluster>::load_failure(a0) }
fn f4368(x: Of<wheelhouse_tenant_types::Cluster>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4369<'de>(x: Of<wheelhouse_tenant_types::Cluster>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::Cluster: Default { x }
fn f4370(x: ClusterAccessRequest) { [x, ClusterAccessRequest { cluster: any::<ClusterRequest>(), public_issuer: any::<Option<bool>>(), allowed_addresses: any::<Option<Vec<String>>>() }]; }
fn f4371(x: Of<ClusterAccessRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4372<'de>(x: Of<ClusterAccessRequest>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4373(x: ClusterPatch) { [x, ClusterPatch { replicas: any::<Option<i64>>(), suspended: any::<Option<bool>>(), deletion_protection: any::<Option<bool>>(), additional_pod_cidrs: any::<Option<Vec<String>>>(), public_issuer: any::<Option<bool>>(), allowed_addresses: any::<Option<Vec<String>>>(), force: any::<Option<bool>>() }]; }
fn f4374(a0: Vec<String>, a1: &str) -> std::result::Result<ClusterPatch, String> { <ClusterPatch>::adding_pod_cidr(a0, a1) }
fn f4375(x: Of<ClusterPatch>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4376<'de>(x: Of<ClusterPatch>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4377(x: ClusterRequest) { [x, ClusterRequest { name: any::<String>(), replicas: any::<Option<i64>>(), version: any::<Option<String>>(), network: any::<Option<NetworkRequest>>(), additional_pod_cidrs: any::<Option<Vec<String>>>(), from: any::<Option<CloneSource>>(), deletion_protection: any::<Option<bool>>() }]; }
fn f4378(x: Of<ClusterRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4379<'de>(x: Of<ClusterRequest>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4380(x: wheelhouse_tenant_types::ClusterState) { match x { wheelhouse_tenant_types::ClusterState::Ready | wheelhouse_tenant_types::ClusterState::Suspended | wheelhouse_tenant_types::ClusterState::Deleting | wheelhouse_tenant_types::ClusterState::Pending => {} } }
fn f4381(a0: wheelhouse_tenant_types::ClusterState) -> &'static str { <wheelhouse_tenant_types::ClusterState>::as_str(a0) }
fn f4382(x: Of<wheelhouse_tenant_types::ClusterState>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + PartialEq + Eq + Serialize + ComposeSchema + ToSchema + Display> { x }
fn f4383<'de>(x: Of<wheelhouse_tenant_types::ClusterState>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4384(x: wheelhouse_tenant_types::Network) { [x, wheelhouse_tenant_types::Network { pod_cidr: any::<String>(), service_cidr: any::<String>(), dns: any::<String>() }]; }
fn f4385(x: Of<wheelhouse_tenant_types::Network>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize + ComposeSchema + ToSchema> { x }
fn f4386<'de>(x: Of<wheelhouse_tenant_types::Network>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::Network: Default { x }
fn f4387(x: NetworkRequest) { [x, NetworkRequest { pod_cidr: any::<Option<String>>(), service_cidr: any::<Option<String>>(), dns: any::<Option<String>>() }]; }
fn f4388(x: Of<NetworkRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize + ComposeSchema + ToSchema> { x }
fn f4389<'de>(x: Of<NetworkRequest>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4390(x: wheelhouse_tenant_types::Restore) { [x, wheelhouse_tenant_types::Restore { id: any::<String>(), phase: any::<RestorePhase>(), restored: any::<Option<Point>>(), message: any::<String>() }]; }
fn f4391(x: Of<wheelhouse_tenant_types::Restore>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4392<'de>(x: Of<wheelhouse_tenant_types::Restore>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4393(x: wheelhouse_tenant_types::Usage) { [x, wheelhouse_tenant_types::Usage { items: any::<Vec<UsageSample>>() }]; }
fn f4394(x: Of<wheelhouse_tenant_types::Usage>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4395<'de>(x: Of<wheelhouse_tenant_types::Usage>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4396(x: UsageSample) { [x, UsageSample { time: any::<String>(), requests: any::<u32>(), cpu_millicores: any::<Option<u32>>(), cpu_allocatable_millicores: any::<Option<u32>>(), memory_mib: any::<Option<u32>>(), memory_allocatable_mib: any::<Option<u32>>() }]; }
fn f4397(x: Of<UsageSample>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4398<'de>(x: Of<UsageSample>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4399(x: Version) { [x, Version { version: any::<String>(), state: any::<VersionState>(), released_in: any::<String>(), deprecated_on: any::<String>(), expires_on: any::<String>() }]; }
fn f4400(x: Of<Version>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4401<'de>(x: Of<Version>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4402(x: wheelhouse_tenant_types::Versions) { [x, wheelhouse_tenant_types::Versions { items: any::<Vec<Version>>(), default: any::<String>() }]; }
fn f4403(x: Of<wheelhouse_tenant_types::Versions>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4404<'de>(x: Of<wheelhouse_tenant_types::Versions>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4405(x: wheelhouse_tenant_types::ClusterToken) { [x, wheelhouse_tenant_types::ClusterToken { token: any::<String>(), expires_at: any::<String>() }]; }
fn f4406(x: Of<wheelhouse_tenant_types::ClusterToken>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4407<'de>(x: Of<wheelhouse_tenant_types::ClusterToken>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4408(x: wheelhouse_tenant_types::Connection) { [x, wheelhouse_tenant_types::Connection { id: any::<String>(), server: any::<String>(), tls_server_name: any::<String>(), ca_certificate: any::<String>() }]; }
fn f4409(x: Of<wheelhouse_tenant_types::Connection>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4410<'de>(x: Of<wheelhouse_tenant_types::Connection>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::Connection: Default { x }
fn f4411(x: wheelhouse_tenant_types::Credential) { [x, wheelhouse_tenant_types::Credential { id: any::<String>(), created_at: any::<Option<String>>(), expires_at: any::<String>(), description: any::<String>() }]; }
fn f4412(x: Of<wheelhouse_tenant_types::Credential>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4413<'de>(x: Of<wheelhouse_tenant_types::Credential>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::Credential: Default { x }
fn f4414(x: CredentialRequest) { [x, CredentialRequest { ttl_seconds: any::<Option<u64>>(), description: any::<String>() }]; }
fn f4415(x: Of<CredentialRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4416<'de>(x: Of<CredentialRequest>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4417(x: NewKubeconfig) { [x, NewKubeconfig { credential: any::<wheelhouse_tenant_types::Credential>(), kubeconfig: any::<String>(), ca_certificate: any::<String>(), client_certificate: any::<String>(), client_key: any::<String>() }]; }
fn f4418(x: Of<NewKubeconfig>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4419<'de>(x: Of<NewKubeconfig>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4420(x: NewNodeToken) { [x, NewNodeToken { credential: any::<wheelhouse_tenant_types::Credential>(), token: any::<String>(), ca_cert_hash: any::<String>(), join_command: any::<String>() }]; }
fn f4421(x: Of<NewNodeToken>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4422<'de>(x: Of<NewNodeToken>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4423(x: NodeTokenRequest) { [x, NodeTokenRequest { ttl_seconds: any::<Option<u64>>(), description: any::<String>() }]; }
fn f4424(x: Of<NodeTokenRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4425<'de>(x: Of<NodeTokenRequest>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4426(x: wheelhouse_tenant_types::Destination) { [x, wheelhouse_tenant_types::Destination { name: any::<String>(), send: any::<Vec<String>>(), clusters: any::<Vec<String>>(), account: any::<bool>(), webhook: any::<Option<WebhookTarget>>(), s3: any::<Option<S3Target>>(), otlp: any::<Option<OtlpTarget>>(), updated: any::<String>(), status: any::<Option<DestinationStatus>>() }]; }
fn f4427<'this>(a0: &'this wheelhouse_tenant_types::Destination) -> (&'this str, &'this str) { <wheelhouse_tenant_types::Destination>::target(a0) }
fn f4428(x: Of<wheelhouse_tenant_types::Destination>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4429<'de>(x: Of<wheelhouse_tenant_types::Destination>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::Destination: Default { x }
fn f4430(x: DestinationRequest) { [x, DestinationRequest { name: any::<String>(), send: any::<Option<Vec<String>>>(), clusters: any::<Option<Vec<String>>>(), account: any::<Option<bool>>(), webhook: any::<Option<WebhookRequest>>(), s3: any::<Option<S3Request>>(), otlp: any::<Option<OtlpRequest>>() }]; }
fn f4431(x: Of<DestinationRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4432<'de>(x: Of<DestinationRequest>) -> Of<impl ?Sized + Deserialize<'de>> where DestinationRequest: Default { x }
fn f4433(x: DestinationState) { [x, DestinationState::Other(any::<String>())]; }
fn f4434(x: DestinationState) { match x { DestinationState::Healthy | DestinationState::Failing | DestinationState::Unknown | DestinationState::Other { .. } => {} } }
fn f4435<'this>(a0: &'this DestinationState) -> &'this str { <DestinationState>::as_str(a0) }
fn f4436(x: Of<DestinationState>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize + Default + From<String> + Display + PartialSchema + ToSchema> { x }
fn f4437<'de>(x: Of<DestinationState>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4438(x: Of<String>) -> Of<impl ?Sized + From<DestinationState>> { x }
fn f4439(x: DestinationStatus) { [x, DestinationStatus { state: any::<DestinationState>(), lag_seconds: any::<u64>(), last_delivered: any::<Option<String>>(), error: any::<String>() }]; }
fn f4440(x: Of<DestinationStatus>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4441<'de>(x: Of<DestinationStatus>) -> Of<impl ?Sized + Deserialize<'de>> where DestinationStatus: Default { x }
fn f4442(x: DestinationTest) { [x, DestinationTest { accepted: any::<bool>(), message: any::<String>() }]; }
fn f4443(x: Of<DestinationTest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4444<'de>(x: Of<DestinationTest>) -> Of<impl ?Sized + Deserialize<'de>> where DestinationTest: Default { x }
fn f4445(x: OtlpRequest) { [x, OtlpRequest { url: any::<String>(), ca: any::<String>(), headers: any::<BTreeMap<String, String>>() }]; }
fn f4446(x: Of<OtlpRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4447<'de>(x: Of<OtlpRequest>) -> Of<impl ?Sized + Deserialize<'de>> where OtlpRequest: Default { x }
fn f4448(x: OtlpTarget) { [x, OtlpTarget { url: any::<String>(), ca: any::<String>(), header_names: any::<Vec<String>>() }]; }
fn f4449(x: Of<OtlpTarget>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4450<'de>(x: Of<OtlpTarget>) -> Of<impl ?Sized + Deserialize<'de>> where OtlpTarget: Default { x }
fn f4451(x: S3Request) { [x, S3Request { url: any::<String>(), region: any::<String>(), endpoint: any::<String>(), access_key_id: any::<String>(), secret_access_key: any::<String>() }]; }
fn f4452(x: Of<S3Request>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4453<'de>(x: Of<S3Request>) -> Of<impl ?Sized + Deserialize<'de>> where S3Request: Default { x }
fn f4454(x: S3Target) { [x, S3Target { url: any::<String>(), region: any::<String>(), endpoint: any::<String>(), access_key_id: any::<String>() }]; }
fn f4455(x: Of<S3Target>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4456<'de>(x: Of<S3Target>) -> Of<impl ?Sized + Deserialize<'de>> where S3Target: Default { x }
fn f4457(x: WebhookRequest) { [x, WebhookRequest { url: any::<String>(), ca: any::<String>(), headers: any::<BTreeMap<String, String>>(), secret: any::<String>(), format: any::<String>() }]; }
fn f4458(x: Of<WebhookRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4459<'de>(x: Of<WebhookRequest>) -> Of<impl ?Sized + Deserialize<'de>> where WebhookRequest: Default { x }
fn f4460(x: WebhookTarget) { [x, WebhookTarget { url: any::<String>(), ca: any::<String>(), header_names: any::<Vec<String>>(), format: any::<String>() }]; }
fn f4461(x: Of<WebhookTarget>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4462<'de>(x: Of<WebhookTarget>) -> Of<impl ?Sized + Deserialize<'de>> where WebhookTarget: Default { x }
fn f4463(x: IdentityProvider) { [x, IdentityProvider { name: any::<String>(), issuer: any::<wheelhouse_kinds::fleet::account_settings::Issuer>(), claim_validation_rules: any::<Vec<ClaimValidationRule>>(), claim_mappings: any::<ClaimMappings>(), user_validation_rules: any::<Vec<UserValidationRule>>(), login: any::<Option<ProviderLogin>>(), jwks: any::<Option<serde_json::value::Value>>(), in_clusters: any::<bool>() }]; }
fn f4464(a0: &IdentityProvider) -> Vec<String> { <IdentityProvider>::warnings(a0) }
fn f4465(a0: &IdentityProvider, a1: &wheelhouse_tenant_types::Member) -> Option<String> { <IdentityProvider>::warning_about(a0, a1) }
fn f4466(a0: &wheelhouse_kinds::fleet::account_settings::Provider, a1: &str) -> IdentityProvider { <IdentityProvider>::of(a0, a1) }
fn f4467(x: Of<IdentityProvider>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4468<'de>(x: Of<IdentityProvider>) -> Of<impl ?Sized + Deserialize<'de>> where IdentityProvider: Default { x }
fn f4469(x: IdentityProviderRequest) { [x, IdentityProviderRequest { name: any::<String>(), issuer: any::<wheelhouse_kinds::fleet::account_settings::Issuer>(), claim_validation_rules: any::<Vec<ClaimValidationRule>>(), claim_mappings: any::<ClaimMappings>(), user_validation_rules: any::<Vec<UserValidationRule>>(), login: any::<Option<ProviderLoginRequest>>(), jwks: any::<Option<serde_json::value::Value>>(), in_clusters: any::<bool>() }]; }
fn f4470(a0: IdentityProviderRequest) -> (wheelhouse_kinds::fleet::account_settings::Provider, Option<String>) { <IdentityProviderRequest>::into_provider(a0) }
fn f4471(x: Of<IdentityProviderRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4472<'de>(x: Of<IdentityProviderRequest>) -> Of<impl ?Sized + Deserialize<'de>> where IdentityProviderRequest: Default { x }
fn f4473() -> &'static [&'static str] { <Preset>::NAMES }
fn f4474(a0: &str) -> std::result::Result<Preset, String> { <Preset>::named(a0) }
fn f4475(a0: Preset, a1: &str, a2: &mut IdentityProviderRequest) -> std::result::Result<(), String> { <Preset>::apply(a0, a1, a2) }
fn f4476(x: Of<Preset>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + PartialEq + Eq> { x }
fn f4477(x: ProviderLogin) { [x, ProviderLogin { client_id: any::<String>(), has_client_secret: any::<bool>(), scopes: any::<Vec<String>>(), hours: any::<u32>(), redirect_uri: any::<String>() }]; }
fn f4478(x: Of<ProviderLogin>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4479<'de>(x: Of<ProviderLogin>) -> Of<impl ?Sized + Deserialize<'de>> where ProviderLogin: Default { x }
fn f4480(x: ProviderLoginRequest) { [x, ProviderLoginRequest { client_id: any::<String>(), client_secret: any::<Option<String>>(), scopes: any::<Vec<String>>(), hours: any::<Option<u32>>() }]; }
fn f4481(x: Of<ProviderLoginRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4482<'de>(x: Of<ProviderLoginRequest>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4483(x: ProviderTest) { [x, ProviderTest { accepted: any::<bool>(), user: any::<String>(), groups: any::<Vec<String>>(), grants: any::<Vec<wheelhouse_tenant_types::Grant>>(), rule: any::<String>(), message: any::<String>() }]; }
fn f4484(x: Of<ProviderTest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4485<'de>(x: Of<ProviderTest>) -> Of<impl ?Sized + Deserialize<'de>> where ProviderTest: Default { x }
fn f4486(x: ProviderTestRequest) { [x, ProviderTestRequest { token: any::<String>() }]; }
fn f4487(x: Of<ProviderTestRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4488<'de>(x: Of<ProviderTestRequest>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4489(x: ProviderWarnings) { if let ProviderWarnings { warnings: y, .. } = &x { let _: *const Vec<String> = y; } }
fn f4490(x: Of<ProviderWarnings>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4491<'de>(x: Of<ProviderWarnings>) -> Of<impl ?Sized + Deserialize<'de>> where ProviderWarnings: Default { x }
fn f4492(x: wheelhouse_tenant_types::Import) { [x, wheelhouse_tenant_types::Import { cluster: any::<wheelhouse_tenant_types::Cluster>(), server: any::<String>(), tls_server_name: any::<String>() }]; }
fn f4493(x: Of<wheelhouse_tenant_types::Import>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4494<'de>(x: Of<wheelhouse_tenant_types::Import>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4495(x: ImportAttempt) { [x, ImportAttempt { attempt: any::<String>() }]; }
fn f4496(x: Of<ImportAttempt>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4497<'de>(x: Of<ImportAttempt>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4498(x: ImportBatch) { [x, ImportBatch { attempt: any::<String>(), records: any::<Vec<ImportRecord>>() }]; }
fn f4499(x: Of<ImportBatch>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4500<'de>(x: Of<ImportBatch>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4501(x: ImportKeys) { [x, ImportKeys { ca_certificate: any::<String>(), ca_key: any::<String>(), client_ca_certificates: any::<String>(), service_account_key: any::<String>() }]; }
fn f4502(x: Of<ImportKeys>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Default + PartialEq + Eq + Serialize + ComposeSchema + ToSchema + Debug> { x }
fn f4503<'de>(x: Of<ImportKeys>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4504(x: ImportRecord) { [x, ImportRecord { key: any::<String>(), value: any::<String>() }]; }
fn f4505(x: Of<ImportRecord>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4506<'de>(x: Of<ImportRecord>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4507(x: ImportReport) { [x, ImportReport { imported: any::<usize>(), skipped: any::<BTreeMap<String, usize>>(), invalid: any::<BTreeMap<String, String>>() }]; }
fn f4508(x: Of<ImportReport>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4509<'de>(x: Of<ImportReport>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4510(x: ImportRequest) { [x, ImportRequest { name: any::<String>(), replicas: any::<Option<i64>>(), network: any::<Option<wheelhouse_tenant_types::Network>>(), additional_pod_cidrs: any::<Option<Vec<String>>>(), issuer: any::<Option<String>>(), keys: any::<Option<ImportKeys>>(), version: any::<Option<String>>() }]; }
fn f4511(x: Of<ImportRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4512<'de>(x: Of<ImportRequest>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4513(x: ImportStart) { [x, ImportStart { revision: any::<u64>() }]; }
fn f4514(x: Of<ImportStart>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4515<'de>(x: Of<ImportStart>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4516(x: CreatorQuery) { if let CreatorQuery { user: y, .. } = &x { let _: *const Option<String> = y; } }
fn f4517(x: Of<CreatorQuery>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + IntoParams> { x }
fn f4518<'de>(x: Of<CreatorQuery>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4519(x: IssuedCredential) { if let IssuedCredential { kind: y, .. } = &x { let _: *const String = y; } }
fn f4520(x: IssuedCredential) { if let IssuedCredential { id: y, .. } = &x { let _: *const String = y; } }
fn f4521(x: IssuedCredential) { if let IssuedCredential { cluster: y, .. } = &x { let _: *const String = y; } }
fn f4522(x: IssuedCredential) { if let IssuedCredential { created_by: y, .. } = &x { let _: *const String = y; } }
fn f4523(x: IssuedCredential) { if let IssuedCredential { expires_at: y, .. } = &x { let _: *const String = y; } }
fn f4524(x: IssuedCredential) { if let IssuedCredential { description: y, .. } = &x { let _: *const String = y; } }
fn f4525(x: Of<IssuedCredential>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema + Display> { x }
fn f4526<'de>(x: Of<IssuedCredential>) -> Of<impl ?Sized + Deserialize<'de>> where IssuedCredential: Default { x }
fn f4527(x: IssuedCredentials) { if let IssuedCredentials { items: y, .. } = &x { let _: *const Vec<IssuedCredential> = y; } }
fn f4528(x: IssuedCredentials) { if let IssuedCredentials { revoked: y, .. } = &x { let _: *const Vec<IssuedCredential> = y; } }
fn f4529(x: IssuedCredentials) { if let IssuedCredentials { kept: y, .. } = &x { let _: *const Vec<IssuedCredential> = y; } }
fn f4530(x: IssuedCredentials) { if let IssuedCredentials { unattributed: y, .. } = &x { let _: *const Vec<IssuedCredential> = y; } }
fn f4531(x: IssuedCredentials) { if let IssuedCredentials { failures: y, .. } = &x { let _: *const Vec<String> = y; } }
fn f4532(x: Of<IssuedCredentials>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4533<'de>(x: Of<IssuedCredentials>) -> Of<impl ?Sized + Deserialize<'de>> where IssuedCredentials: Default { x }
fn f4534(x: JoinScript) { if let JoinScript { script: y, .. } = &x { let _: *const String = y; } }
fn f4535(a0: &str, a1: &str, a2: &str, a3: &str, a4: &[AgentBuild]) -> JoinScript { <JoinScript>::new(a0, a1, a2, a3, a4) }
fn f4536(a0: &JoinScript, a1: &str, a2: &[String]) -> String { <JoinScript>::with_token(a0, a1, a2) }
fn f4537(a0: &JoinScript, a1: &str, a2: &[String]) -> String { <JoinScript>::cloud_init(a0, a1, a2) }
fn f4538(x: Of<JoinScript>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4539<'de>(x: Of<JoinScript>) -> Of<impl ?Sized + Deserialize<'de>> where JoinScript: Default { x }
fn f4540(x: Of<ApiKeyList>) -> Of<Items<wheelhouse_tenant_types::ApiKey>> { x }
fn f4541(x: Of<ClusterList>) -> Of<Items<wheelhouse_tenant_types::Cluster>> { x }
fn f4542(x: Of<CredentialList>) -> Of<Items<wheelhouse_tenant_types::Credential>> { x }
fn f4543<T>(x: Items<T>) { [x, Items { items: any::<Vec<T>>(), next: any::<Option<String>>() }]; }
fn f4544<T>(x: Of<Items<T>>) -> Of<impl ?Sized + Send> where T: Send { x }
fn f4545<T>(x: Of<Items<T>>) -> Of<impl ?Sized + Sync> where T: Sync { x }
fn f4546<T>(x: Of<Items<T>>) -> Of<impl ?Sized + Unpin> where T: Unpin { x }
fn f4547<T>(x: Of<Items<T>>) -> Of<impl ?Sized + UnwindSafe> where T: UnwindSafe { x }
fn f4548<T>(x: Of<Items<T>>) -> Of<impl ?Sized + RefUnwindSafe> where T: RefUnwindSafe { x }
fn f4549<T: Clone>(x: Of<Items<T>>) -> Of<impl ?Sized + Clone> { x }
fn f4550<T: Debug>(x: Of<Items<T>>) -> Of<impl ?Sized + Debug> { x }
fn f4551<T: Default>(x: Of<Items<T>>) -> Of<impl ?Sized + Default> { x }
fn f4552<T: PartialEq>(x: Of<Items<T>>) -> Of<impl ?Sized + PartialEq> { x }
fn f4553<T>(x: Of<Items<T>>) -> Of<impl ?Sized + Serialize> where T: Serialize { x }
fn f4554<'de, T>(x: Of<Items<T>>) -> Of<impl ?Sized + Deserialize<'de>> where T: Deserialize<'de> { x }
fn f4555<T: ToSchema>(x: Of<Items<T>>) -> Of<impl ?Sized + ToSchema + PartialSchema> { x }
fn f4556(x: Of<NodeGroupList>) -> Of<Items<wheelhouse_tenant_types::NodeGroup>> { x }
fn f4557(x: wheelhouse_tenant_types::Grant) { [x, wheelhouse_tenant_types::Grant { role: any::<String>(), clusters: any::<Vec<String>>() }]; }
fn f4558(a0: &wheelhouse_kinds::fleet::role::Grant) -> wheelhouse_tenant_types::Grant { <wheelhouse_tenant_types::Grant>::of(a0) }
fn f4559(x: Of<wheelhouse_tenant_types::Grant>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4560<'de>(x: Of<wheelhouse_tenant_types::Grant>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::Grant: Default { x }
fn f4561(x: wheelhouse_tenant_types::Identity) { [x, wheelhouse_tenant_types::Identity { account: any::<String>(), key_id: any::<String>(), user: any::<String>(), groups: any::<Vec<String>>(), grants: any::<Vec<wheelhouse_tenant_types::Grant>>(), expires_at: any::<Option<String>>() }]; }
fn f4562(x: Of<wheelhouse_tenant_types::Identity>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4563<'de>(x: Of<wheelhouse_tenant_types::Identity>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::Identity: Default { x }
fn f4564(x: wheelhouse_tenant_types::Member) { [x, wheelhouse_tenant_types::Member { id: any::<String>(), user: any::<Option<String>>(), group: any::<Option<String>>(), role: any::<String>(), clusters: any::<Vec<String>>() }]; }
fn f4565(a0: &wheelhouse_kinds::fleet::account_settings::Member) -> wheelhouse_tenant_types::Member { <wheelhouse_tenant_types::Member>::of(a0) }
fn f4566(x: Of<wheelhouse_tenant_types::Member>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4567<'de>(x: Of<wheelhouse_tenant_types::Member>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::Member: Default { x }
fn f4568(x: MemberRequest) { [x, MemberRequest { user: any::<Option<String>>(), group: any::<Option<String>>(), role: any::<wheelhouse_kinds::fleet::role::Role>(), clusters: any::<Option<Vec<String>>>() }]; }
fn f4569(a0: MemberRequest) -> wheelhouse_kinds::fleet::account_settings::Member { <MemberRequest>::into_member(a0) }
fn f4570(x: Of<MemberRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4571<'de>(x: Of<MemberRequest>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4572(x: Settings) { [x, Settings { max_credential_days: any::<Option<u32>>() }]; }
fn f4573(x: Of<Settings>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4574<'de>(x: Of<Settings>) -> Of<impl ?Sized + Deserialize<'de>> where Settings: Default { x }
fn f4575(x: SettingsPatch) { [x, SettingsPatch { max_credential_days: any::<Option<u32>>() }]; }
fn f4576(x: Of<SettingsPatch>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4577<'de>(x: Of<SettingsPatch>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4578(x: MeteredCluster) { [x, MeteredCluster { id: any::<String>(), name: any::<String>(), hours: any::<UsageHours>() }]; }
fn f4579(x: Of<MeteredCluster>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4580<'de>(x: Of<MeteredCluster>) -> Of<impl ?Sized + Deserialize<'de>> where MeteredCluster: Default { x }
fn f4581(x: MonthQuery) { [x, MonthQuery { month: any::<Option<String>>() }]; }
fn f4582(a0: &MonthQuery) -> Vec<(&'static str, String)> { <MonthQuery>::pairs(a0) }
fn f4583(a0: &MonthQuery, a1: wheelhouse_base::Timestamp) -> std::result::Result<Month, String> { <MonthQuery>::month(a0, a1) }
fn f4584(x: Of<MonthQuery>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema + IntoParams> { x }
fn f4585<'de>(x: Of<MonthQuery>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4586(x: MonthlyUsage) { [x, MonthlyUsage { id: any::<String>(), name: any::<String>(), email: any::<String>(), month: any::<String>(), until: any::<String>(), clusters: any::<Vec<MeteredCluster>>(), total: any::<UsageHours>() }]; }
fn f4587(a0: MeterSpec, a1: wheelhouse_base::Timestamp) -> MonthlyUsage { <MonthlyUsage>::of(a0, a1) }
fn f4588(a0: &[MonthlyUsage]) -> String { <MonthlyUsage>::csv(a0) }
fn f4589(x: Of<MonthlyUsage>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4590<'de>(x: Of<MonthlyUsage>) -> Of<impl ?Sized + Deserialize<'de>> where MonthlyUsage: Default { x }
fn f4591(x: UsageHours) { [x, UsageHours { running_replicas: any::<f64>(), suspended_replicas: any::<f64>(), nodes: any::<BTreeMap<String, f64>>(), stored_gib: any::<f64>(), archived_gib: any::<f64>(), audit_gib: any::<f64>() }]; }
fn f4592(a0: &UsageHours) -> f64 { <UsageHours>::all_nodes(a0) }
fn f4593(x: Of<UsageHours>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4594<'de>(x: Of<UsageHours>) -> Of<impl ?Sized + Deserialize<'de>> where UsageHours: Default { x }
fn f4595(x: wheelhouse_tenant_types::Blocker) { [x, wheelhouse_tenant_types::Blocker { reason: any::<String>(), message: any::<String>() }]; }
fn f4596(x: Of<wheelhouse_tenant_types::Blocker>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize + ComposeSchema + ToSchema> { x }
fn f4597<'de>(x: Of<wheelhouse_tenant_types::Blocker>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::Blocker: Default { x }
fn f4598(x: Instance) { [x, Instance { id: any::<String>(), ordinal: any::<i64>(), node: any::<String>(), state: any::<InstanceState>(), instance_type: any::<String>(), zone: any::<String>(), updated: any::<bool>(), reason: any::<String>() }]; }
fn f4599(x: Of<Instance>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize + ComposeSchema + ToSchema> { x }
fn f4600<'de>(x: Of<Instance>) -> Of<impl ?Sized + Deserialize<'de>> where Instance: Default { x }
fn f4601(x: InstanceState) { [x, InstanceState::Other(any::<String>())]; }
fn f4602(x: InstanceState) { match x { InstanceState::Pending | InstanceState::Joining | InstanceState::Ready | InstanceState::NotReady | InstanceState::Stopped | InstanceState::Starting | InstanceState::Draining | InstanceState::Terminating | InstanceState::Other { .. } => {} } }
fn f4603<'this>(a0: &'this InstanceState) -> &'this str { <InstanceState>::as_str(a0) }
fn f4604(x: Of<InstanceState>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize + Default + From<String> + Display + PartialSchema + ToSchema> { x }
fn f4605<'de>(x: Of<InstanceState>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4606(x: Of<String>) -> Of<impl ?Sized + From<InstanceState>> { x }
fn f4607(x: JoinFailure) { [x, JoinFailure { instance: any::<String>(), at: any::<Option<String>>(), message: any::<String>() }]; }
fn f4608(x: Of<JoinFailure>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize + ComposeSchema + ToSchema> { x }
fn f4609<'de>(x: Of<JoinFailure>) -> Of<impl ?Sized + Deserialize<'de>> where JoinFailure: Default { x }
fn f4610(x: wheelhouse_tenant_types::NodeGroup) { [x, wheelhouse_tenant_types::NodeGroup { name: any::<String>(), cluster: any::<String>(), provider: any::<String>(), state: any::<NodeGroupState>(), instance_types: any::<Vec<String>>(), subnets: any::<Vec<String>>(), image: any::<String>(), disk_gib: any::<i64>(), min: any::<i64>(), desired: any::<i64>(), max: any::<i64>(), autoscaling: any::<bool>(), scale_down_delay_seconds: any::<i64>(), labels: any::<BTreeMap<String, String>>(), taints: any::<Vec<Taint>>(), max_unavailable: any::<i64>(), spot: any::<bool>(), join_deadline_seconds: any::<i64>(), drain_timeout_seconds: any::<i64>(), ready: any::<i64>(), updated: any::<i64>(), instances: any::<Vec<Instance>>(), blocked_by: any::<Vec<wheelhouse_tenant_types::Blocker>>(), last_failure: any::<Option<JoinFailure>>(), conditions: any::<Vec<Condition>>(), created_at: any::<Option<String>>(), generation: any::<i64>(), observed_generation: any::<i64>(), resource_version: any::<Option<String>>() }]; }
fn f4611(x: Of<wheelhouse_tenant_types::NodeGroup>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4612<'de>(x: Of<wheelhouse_tenant_types::NodeGroup>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::NodeGroup: Default { x }
fn f4613(x: NodeGroupPatch) { [x, NodeGroupPatch { instance_types: any::<Option<Vec<String>>>(), subnets: any::<Option<Vec<String>>>(), image: any::<Option<String>>(), disk_gib: any::<Option<i64>>(), min: any::<Option<i64>>(), desired: any::<Option<i64>>(), max: any::<Option<i64>>(), labels: any::<Option<BTreeMap<String, String>>>(), taints: any::<Option<Vec<Taint>>>(), max_unavailable: any::<Option<i64>>(), spot: any::<Option<bool>>(), join_deadline_seconds: any::<Option<i64>>(), drain_timeout_seconds: any::<Option<i64>>(), autoscaling: any::<Option<bool>>(), scale_down_delay_seconds: any::<Option<i64>>(), remove_instances: any::<Option<Vec<String>>>() }]; }
fn f4614(x: Of<NodeGroupPatch>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4615<'de>(x: Of<NodeGroupPatch>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4616(x: NodeGroupRequest) { [x, NodeGroupRequest { name: any::<String>(), provider: any::<Option<String>>(), settings: any::<NodeGroupPatch>() }]; }
fn f4617(x: Of<NodeGroupRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4618<'de>(x: Of<NodeGroupRequest>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4619(x: NodeGroupState) { [x, NodeGroupState::Other(any::<String>())]; }
fn f4620(x: NodeGroupState) { match x { NodeGroupState::Pending | NodeGroupState::Ready | NodeGroupState::Updating | NodeGroupState::Blocked | NodeGroupState::Deleting | NodeGroupState::Other { .. } => {} } }
fn f4621<'this>(a0: &'this NodeGroupState) -> &'this str { <NodeGroupState>::as_str(a0) }
fn f4622(x: Of<NodeGroupState>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize + Default + From<String> + Display + PartialSchema + ToSchema> { x }
fn f4623<'de>(x: Of<NodeGroupState>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4624(x: Of<String>) -> Of<impl ?Sized + From<NodeGroupState>> { x }
fn f4625(x: wheelhouse_tenant_types::Provider) { [x, wheelhouse_tenant_types::Provider { name: any::<String>() }]; }
fn f4626(x: Of<wheelhouse_tenant_types::Provider>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4627<'de>(x: Of<wheelhouse_tenant_types::Provider>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4628(x: Providers) { [x, Providers { items: any::<Vec<wheelhouse_tenant_types::Provider>>() }]; }
fn f4629(x: Of<Providers>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4630<'de>(x: Of<Providers>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4631(x: wheelhouse_tenant_types::Notification) { [x, wheelhouse_tenant_types::Notification { id: any::<String>(), kind: any::<String>(), state: any::<String>(), object: any::<String>(), cluster: any::<String>(), message: any::<String>(), sent_at: any::<String>() }]; }
fn f4632(x: Of<wheelhouse_tenant_types::Notification>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4633<'de>(x: Of<wheelhouse_tenant_types::Notification>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::Notification: Default { x }
fn f4634(x: FieldProblem) { [x, FieldProblem { field: any::<String>(), message: any::<String>() }]; }
fn f4635(x: Of<FieldProblem>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize + ComposeSchema + ToSchema> { x }
fn f4636<'de>(x: Of<FieldProblem>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4637(x: wheelhouse_tenant_types::Problem) { [x, wheelhouse_tenant_types::Problem { r#type: any::<String>(), title: any::<String>(), status: any::<u16>(), detail: any::<String>(), errors: any::<Vec<FieldProblem>>() }]; }
fn f4638(x: Of<wheelhouse_tenant_types::Problem>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize + ComposeSchema + ToSchema> { x }
fn f4639<'de>(x: Of<wheelhouse_tenant_types::Problem>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::Problem: Default { x }
fn f4640(x: DiffQuery) { [x, DiffQuery { from: any::<String>(), to: any::<Option<String>>(), namespace: any::<Option<String>>(), kinds: any::<Vec<String>>() }]; }
fn f4641(a0: &DiffQuery) -> Vec<(&'static str, String)> { <DiffQuery>::pairs(a0) }
fn f4642(x: Of<DiffQuery>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema + IntoParams> { x }
fn f4643<'de>(x: Of<DiffQuery>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4644(x: ExportQuery) { [x, ExportQuery { at: any::<String>(), namespace: any::<Option<String>>(), kinds: any::<Vec<String>>() }]; }
fn f4645(a0: &ExportQuery) -> Vec<(&'static str, String)> { <ExportQuery>::pairs(a0) }
fn f4646(x: Of<ExportQuery>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema + IntoParams> { x }
fn f4647<'de>(x: Of<ExportQuery>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4648(x: PageQuery) { [x, PageQuery { limit: any::<Option<u32>>(), continue_token: any::<String>() }]; }
fn f4649(a0: &PageQuery) -> Vec<(&'static str, String)> { <PageQuery>::pairs(a0) }
fn f4650(x: Of<PageQuery>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema + IntoParams> { x }
fn f4651<'de>(x: Of<PageQuery>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4652(x: UserQuery) { [x, UserQuery { user: any::<String>() }]; }
fn f4653(a0: &UserQuery) -> Vec<(&'static str, String)> { <UserQuery>::pairs(a0) }
fn f4654(x: Of<UserQuery>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema + IntoParams> { x }
fn f4655<'de>(x: Of<UserQuery>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4656(x: WaitQuery) { [x, WaitQuery { after: any::<Option<String>>(), timeout_seconds: any::<Option<u64>>() }]; }
fn f4657(a0: &WaitQuery) -> Vec<(&'static str, String)> { <WaitQuery>::pairs(a0) }
fn f4658(x: Of<WaitQuery>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema + IntoParams> { x }
fn f4659<'de>(x: Of<WaitQuery>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4660(x: SettingValues) { if let SettingValues { values: y, .. } = &x { let _: *const BTreeMap<String, serde_json::value::Value> = y; } }
fn f4661(x: Of<SettingValues>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Eq + Serialize + PartialSchema + ToSchema> { x }
fn f4662<'de>(x: Of<SettingValues>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4663<Name: Into<String>>(x: Of<SettingValues>) -> Of<impl ?Sized + FromIterator<(Name, serde_json::value::Value)>> { x }
fn f4664(x: wheelhouse_tenant_types::Finding) { [x, wheelhouse_tenant_types::Finding { severity: any::<wheelhouse_tenant_types::Severity>(), reason: any::<String>(), object: any::<String>(), message: any::<String>() }]; }
fn f4665(x: Of<wheelhouse_tenant_types::Finding>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4666<'de>(x: Of<wheelhouse_tenant_types::Finding>) -> Of<impl ?Sized + Deserialize<'de>> where wheelhouse_tenant_types::Finding: Default { x }
fn f4667(x: wheelhouse_tenant_types::Severity) { [x, wheelhouse_tenant_types::Severity::Other(any::<String>())]; }
fn f4668(x: wheelhouse_tenant_types::Severity) { match x { wheelhouse_tenant_types::Severity::Warning | wheelhouse_tenant_types::Severity::Blocks | wheelhouse_tenant_types::Severity::AlwaysBlocks | wheelhouse_tenant_types::Severity::Other { .. } => {} } }
fn f4669<'this>(a0: &'this wheelhouse_tenant_types::Severity) -> &'this str { <wheelhouse_tenant_types::Severity>::as_str(a0) }
fn f4670(x: Of<wheelhouse_tenant_types::Severity>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize + Default + From<String> + Display + PartialSchema + ToSchema> { x }
fn f4671<'de>(x: Of<wheelhouse_tenant_types::Severity>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4672(x: Of<String>) -> Of<impl ?Sized + From<wheelhouse_tenant_types::Severity>> { x }
fn f4673(x: wheelhouse_tenant_types::Upgrade) { [x, wheelhouse_tenant_types::Upgrade { id: any::<String>(), from: any::<String>(), to: any::<String>(), phase: any::<wheelhouse_tenant_types::UpgradePhase>(), message: any::<String>() }]; }
fn f4674(a0: &wheelhouse_tenant_types::Upgrade) -> &'static str { <wheelhouse_tenant_types::Upgrade>::noun(a0) }
fn f4675(x: Of<wheelhouse_tenant_types::Upgrade>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4676<'de>(x: Of<wheelhouse_tenant_types::Upgrade>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4677(x: wheelhouse_tenant_types::UpgradePhase) { [x, wheelhouse_tenant_types::UpgradePhase::Other(any::<String>())]; }
fn f4678(x: wheelhouse_tenant_types::UpgradePhase) { match x { wheelhouse_tenant_types::UpgradePhase::Running | wheelhouse_tenant_types::UpgradePhase::Succeeded | wheelhouse_tenant_types::UpgradePhase::Failed | wheelhouse_tenant_types::UpgradePhase::Other { .. } => {} } }
fn f4679<'this>(a0: &'this wheelhouse_tenant_types::UpgradePhase) -> &'this str { <wheelhouse_tenant_types::UpgradePhase>::as_str(a0) }
fn f4680(x: Of<wheelhouse_tenant_types::UpgradePhase>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + PartialEq + Eq + Serialize + Default + From<String> + Display + PartialSchema + ToSchema> { x }
fn f4681<'de>(x: Of<wheelhouse_tenant_types::UpgradePhase>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4682(x: Of<String>) -> Of<impl ?Sized + From<wheelhouse_tenant_types::UpgradePhase>> { x }
fn f4683(x: UpgradeRequest) { [x, UpgradeRequest { to: any::<Option<String>>(), force: any::<bool>(), dry_run: any::<bool>() }]; }
fn f4684(x: Of<UpgradeRequest>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4685<'de>(x: Of<UpgradeRequest>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4686(x: UpgradeResult) { [x, UpgradeResult { from: any::<String>(), to: any::<String>(), dry_run: any::<bool>(), blocked: any::<bool>(), deletes_objects: any::<bool>(), findings: any::<Vec<wheelhouse_tenant_types::Finding>>(), cluster: any::<wheelhouse_tenant_types::Cluster>() }]; }
fn f4687(a0: &UpgradeResult) -> bool { <UpgradeResult>::is_ordered(a0) }
fn f4688(x: Of<UpgradeResult>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Debug + Default + PartialEq + Serialize + ComposeSchema + ToSchema> { x }
fn f4689<'de>(x: Of<UpgradeResult>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4690(x: VersionState) { match x { VersionState::Preview | VersionState::Deprecated | VersionState::Expired | VersionState::Supported => {} } }
fn f4691(a0: VersionState) -> &'static str { <VersionState>::as_str(a0) }
fn f4692(x: Of<VersionState>) -> Of<impl ?Sized + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Clone + Copy + Debug + Default + PartialEq + Eq + Serialize + ComposeSchema + ToSchema + Display> { x }
fn f4693<'de>(x: Of<VersionState>) -> Of<impl ?Sized + Deserialize<'de>> { x }
fn f4694(a0: &str, a1: &[&str]) -> Option<PathBuf> { wheelhouse_test_support::installed(a0, a1) }
fn f4695(a0: Range<u64>) -> Range<u64> { wheelhouse_test_support::seeds(a0) }
fn f4696(a0: &str) { wheelhouse_test_support::skip(a0) }
