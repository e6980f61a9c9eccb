//! The manual's profile for a tenant's account, as the SDK reads it.

#![expect(deprecated, reason = "the replacements of the types for profile files are in a crate that only the SDK uses")]

use aws_config::Region;
use aws_config::profile::ProfileFileCredentialsProvider;
use aws_config::profile::profile_file::{ProfileFileKind, ProfileFiles};
use aws_config::provider_config::ProviderConfig;
use aws_sdk_ec2::config::Credentials;
use aws_smithy_runtime_api::client::http::{HttpConnector, HttpConnectorFuture, SharedHttpConnector, http_client_fn};
use aws_smithy_runtime_api::client::orchestrator::HttpRequest;
use wheelhouse_ec2::http::Http;

const MANUAL: &str = include_str!("../../../../../docs/operator/aws.md");

/// Sends every request to one URL, because a profile's STS client does not take the test's endpoint.
#[derive(Clone, Debug)]
struct Redirected(Http, String);

impl HttpConnector for Redirected {
    fn call(&self, mut request: HttpRequest) -> HttpConnectorFuture {
        request.set_uri(self.1.as_str()).unwrap();
        request.headers_mut().remove("host");
        self.0.call(request)
    }
}

/// The credentials of the profile `acme` on an instance that has a role and no keys.
pub fn of_the_manual(moto: &str) -> ProfileFileCredentialsProvider {
    let (profile, _) = MANUAL.split_once("```ini\n").and_then(|(_, rest)| rest.split_once("```")).unwrap();
    let connector = SharedHttpConnector::new(Redirected(Http::new(b"").unwrap(), moto.to_owned()));
    let config = ProviderConfig::without_region().with_http_client(http_client_fn(move |_, _| connector.clone()));
    ProfileFileCredentialsProvider::builder()
        .configure(&config.with_region(Some(Region::new("us-east-1"))))
        .profile_files(ProfileFiles::builder().with_contents(ProfileFileKind::Config, profile).build())
        .profile_name("acme")
        .with_custom_provider("Ec2InstanceMetadata", Credentials::new("test", "test", None, None, "instance"))
        .build()
}
