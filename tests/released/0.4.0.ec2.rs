// Written by tools/release/public-api. Do not edit.
#![cfg_attr(rustfmt, rustfmt::skip)]
struct Of<T: ?Sized>(*mut T); fn any<T>() -> T { loop {} }
use aws_sdk_ec2::client::Client;
use aws_sdk_ec2::error::SdkError;
use aws_sdk_ec2::types::Filter;
use aws_sdk_ec2::types::Image;
use aws_sdk_ec2::types::ResourceType;
use aws_sdk_ec2::types::Tag;
use aws_sdk_ec2::types::TagSpecification;
use aws_smithy_runtime_api::client::http::HttpClient;
use aws_smithy_runtime_api::client::http::HttpConnector;
use aws_smithy_types::error::metadata::ProvideErrorMetadata;
use clap::Args;
use clap::CommandFactory;
use clap::FromArgMatches;
use clap::Parser;
use std::clone::Clone;
use std::collections::BTreeMap;
use std::default::Default;
use std::fmt::Debug;
use std::future::Future;
use std::marker::Send;
use std::marker::Sync;
use std::marker::Unpin;
use std::option::Option;
use std::path::PathBuf;
use std::result::Result;
use std::string::String;
use std::vec::Vec;
use wheelhouse_ec2::config::Config;
use wheelhouse_ec2::config::Scope;
use wheelhouse_ec2::config::Settings;
use wheelhouse_ec2::http::Http;
use wheelhouse_ec2::provider::Ec2;
use wheelhouse_kinds::fleet::node_group::Launch;
use wheelhouse_kinds::fleet::node_group::NodeGroupSpec;
use wheelhouse_node_groups::cluster::Join;
use wheelhouse_node_groups::provider::Owner;
use wheelhouse_node_groups::provider::Provider;
use wheelhouse_node_groups::provider::ProviderError;
use wheelhouse_node_groups::world::Notice;
const _: () = { use wheelhouse_ec2::{config, error, http, notices, places, provider, tags, template}; };
const _: () = { use wheelhouse_ec2::config::{Config, Scope, Settings}; };
const _: () = { use wheelhouse_ec2::error::{code_of, explain, is_missing}; };
const _: () = { use wheelhouse_ec2::http::{Http}; };
const _: () = { use wheelhouse_ec2::notices::{read}; };
const _: () = { use wheelhouse_ec2::places::{check_subnets, count, image, of, subnets}; };
const _: () = { use wheelhouse_ec2::provider::{Ec2, client_token}; };
const _: () = { use wheelhouse_ec2::tags::{CLUSTER, FINGERPRINT, GROUP, ORDINAL, RETAINED_UNTIL, SERVICE, SERVICE_ID, TENANT, UID, filter, of, of_group, of_service, specification}; };
const _: () = { use wheelhouse_ec2::template::{name, prepare, remove}; };
fn f0(x: Config) { if let Config { kubeconfig: y, .. } = &x { let _: *const PathBuf = y; } }
fn f1(x: Config) { if let Config { settings: y, .. } = &x { let _: *const Settings = y; } }
fn f2(x: Config) { if let Config { scope: y, .. } = &x { let _: *const Scope = y; } }
fn f3(x: Config) { if let Config { endpoint_url: y, .. } = &x { let _: *const Option<String> = y; } }
fn f4(x: Config) { if let Config { ca_file: y, .. } = &x { let _: *const PathBuf = y; } }
fn f5(x: Config) { if let Config { json_logs: y, .. } = &x { let _: *const bool = y; } }
fn f6(x: Of<Config>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone + Debug + Parser + CommandFactory + FromArgMatches + Args> { x }
fn f7(x: Scope) { if let Scope { name: y, .. } = &x { let _: *const Option<String> = y; } }
fn f8(x: Scope) { if let Scope { tenants: y, .. } = &x { let _: *const Vec<String> = y; } }
fn f9(x: Scope) { if let Scope { instance_profile: y, .. } = &x { let _: *const Option<String> = y; } }
fn f10(x: Of<Scope>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone + Debug + Default + FromArgMatches + Args> { x }
fn f11(x: Settings) { if let Settings { service: y, .. } = &x { let _: *const String = y; } }
fn f12(x: Settings) { if let Settings { subnets: y, .. } = &x { let _: *const Vec<String> = y; } }
fn f13(x: Settings) { if let Settings { image: y, .. } = &x { let _: *const String = y; } }
fn f14(x: Settings) { if let Settings { security_groups: y, .. } = &x { let _: *const Vec<String> = y; } }
fn f15(x: Settings) { if let Settings { node_binary_url: y, .. } = &x { let _: *const String = y; } }
fn f16(x: Of<Settings>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone + Debug + Default + FromArgMatches + Args> { x }
fn f17(a0: Option<&str>) -> bool { wheelhouse_ec2::error::is_missing(a0) }
fn f18<E: ProvideErrorMetadata>(a0: &SdkError<E>) -> Option<&str> { wheelhouse_ec2::error::code_of::<E>(a0) }
fn f19<E>(a0: &str, a1: &SdkError<E>) -> ProviderError where E: ProvideErrorMetadata + std::error::Error + Send + Sync + 'static { wheelhouse_ec2::error::explain::<E>(a0, a1) }
fn f20(a0: &[u8]) -> Result<Http, rustls::Error> { <Http>::new(a0) }
fn f21(x: Of<Http>) -> Of<impl ?Sized + Send + Sync + Unpin + Clone + Debug + HttpConnector + HttpClient> { x }
fn f22(a0: &Client, a1: &[String], a2: &[String]) -> impl Send + Future<Output = Result<BTreeMap<String, Notice>, ProviderError>> { wheelhouse_ec2::notices::read(a0, a1, a2) }
fn f23(a0: &Settings, a1: &NodeGroupSpec) -> i64 { wheelhouse_ec2::places::count(a0, a1) }
fn f24(a0: &Settings, a1: &NodeGroupSpec, a2: &Launch) -> (String, Option<String>) { wheelhouse_ec2::places::of(a0, a1, a2) }
fn f25<'a>(a0: &'a Settings, a1: &'a NodeGroupSpec) -> &'a [String] { wheelhouse_ec2::places::subnets(a0, a1) }
fn f26(a0: &Client, a1: &Settings, a2: &Owner, a3: &NodeGroupSpec) -> impl Send + Future<Output = Result<(), ProviderError>> { wheelhouse_ec2::places::check_subnets(a0, a1, a2, a3) }
fn f27(a0: &Client, a1: &Settings, a2: &Owner, a3: &NodeGroupSpec) -> impl Send + Future<Output = Result<Image, ProviderError>> { wheelhouse_ec2::places::image(a0, a1, a2, a3) }
fn f28(a0: Client, a1: Settings) -> Ec2 { <Ec2>::new(a0, a1) }
fn f29(a0: Ec2, a1: Scope) -> Ec2 { <Ec2>::with_scope(a0, a1) }
fn f30(a0: Ec2, a1: String) -> Ec2 { <Ec2>::with_identity(a0, a1) }
fn f31(x: Of<Ec2>) -> Of<impl ?Sized + Send + Sync + Unpin + Provider> { x }
fn f32(a0: &[&str]) -> String { wheelhouse_ec2::provider::client_token(a0) }
const _: &str = wheelhouse_ec2::tags::SERVICE;
const _: &str = wheelhouse_ec2::tags::SERVICE_ID;
const _: &str = wheelhouse_ec2::tags::RETAINED_UNTIL;
const _: &str = wheelhouse_ec2::tags::TENANT;
const _: &str = wheelhouse_ec2::tags::CLUSTER;
const _: &str = wheelhouse_ec2::tags::GROUP;
const _: &str = wheelhouse_ec2::tags::UID;
const _: &str = wheelhouse_ec2::tags::ORDINAL;
const _: &str = wheelhouse_ec2::tags::FINGERPRINT;
fn f42<'a>(a0: &'a [Tag], a1: &str) -> Option<&'a str> { wheelhouse_ec2::tags::of(a0, a1) }
fn f43(a0: &str, a1: &str) -> Filter { wheelhouse_ec2::tags::filter(a0, a1) }
fn f44(a0: &str) -> Filter { wheelhouse_ec2::tags::of_service(a0) }
fn f45(a0: &Owner) -> Filter { wheelhouse_ec2::tags::of_group(a0) }
fn f46(a0: ResourceType, a1: &str, a2: &Owner, a3: &[(&str, &str)]) -> TagSpecification { wheelhouse_ec2::tags::specification(a0, a1, a2, a3) }
fn f47(a0: &Owner) -> String { wheelhouse_ec2::template::name(a0) }
fn f48(a0: &Client, a1: &Settings, a2: &Owner, a3: &NodeGroupSpec, a4: &Join) -> impl Send + Future<Output = Result<String, ProviderError>> { wheelhouse_ec2::template::prepare(a0, a1, a2, a3, a4) }
fn f49(a0: &Client, a1: &Owner) -> impl Send + Future<Output = Result<(), ProviderError>> { wheelhouse_ec2::template::remove(a0, a1) }
