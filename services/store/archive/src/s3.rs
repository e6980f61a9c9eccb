//! The S3 client's settings, where the library's defaults do not work with real stores.

use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey, Checksum};
use object_store::{Certificate, ClientOptions};

use crate::OpenError;
use crate::stall::StallConnector;

/// Amazon S3 refuses an upload without a checksum if the bucket has Object Lock.
pub(crate) const CHECKSUM: Checksum = Checksum::SHA256;

/// For the service's bucket and for tenants'. Some stores lack `DeleteObjects`, and the archive deletes one object at a time anyway.
pub(crate) fn builder() -> AmazonS3Builder {
    AmazonS3Builder::new().with_disable_bulk_delete(true).with_http_connector(StallConnector)
}

/// Reads the `AWS_` variables as the library does, and in addition:
///
/// - Blanks around a value are ignored, such as the carriage return of a file from Windows.
/// - `AWS_CA_BUNDLE` names a file with further trusted CAs, as for the AWS CLI.
/// - An endpoint that starts with `http://` needs no `AWS_ALLOW_HTTP`.
/// - `AWS_CHECKSUM_ALGORITHM=none` omits the checksum, for a store that refuses it.
pub(crate) fn from_variables(variables: impl Iterator<Item = (String, String)>) -> Result<AmazonS3Builder, OpenError> {
    let variables: Vec<_> = variables.filter(|(name, _)| name.starts_with("AWS_")).map(|(name, value)| (name, value.trim().to_owned())).collect();
    let is_read = |name: &str| name.to_ascii_lowercase().parse::<AmazonS3ConfigKey>().is_ok();
    // The library panics on a value that does not fit into a header.
    if let Some((name, _)) = variables.iter().find(|(name, value)| is_read(name) && value.contains(char::is_control)) {
        return Err(OpenError::ControlCharacter(name.clone()));
    }
    let mut options = ClientOptions::new();
    if let Some((_, path)) = variables.iter().find(|(name, path)| name == "AWS_CA_BUNDLE" && !path.is_empty()) {
        let pem = wheelhouse_runtime::files::read_certificates(path).map_err(|error| OpenError::CaBundle(path.clone(), error))?;
        options = Certificate::from_pem_bundle(pem.as_bytes())?.into_iter().fold(options, ClientOptions::with_root_certificate);
    }
    let parse = |(name, value): (String, String)| Some((name.to_ascii_lowercase().parse::<AmazonS3ConfigKey>().ok()?, value));
    let mut settings: Vec<_> = variables.into_iter().filter_map(parse).collect();
    let is_endpoint = |key: &AmazonS3ConfigKey| matches!(key, AmazonS3ConfigKey::Endpoint | AmazonS3ConfigKey::S3Endpoint);
    let allows_http = settings.iter().any(|(key, value)| is_endpoint(key) && value.starts_with("http://"));
    let mut builder = builder().with_client_options(options.with_allow_http(allows_http));
    match settings.iter().position(|(key, value)| *key == AmazonS3ConfigKey::Checksum && value.eq_ignore_ascii_case("none")) {
        Some(position) => drop(settings.remove(position)),
        None => builder = builder.with_checksum_algorithm(CHECKSUM),
    }
    Ok(settings.into_iter().fold(builder, |builder, (key, value)| builder.with_config(key, value)))
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, Write};
    use std::net::TcpListener;
    use std::sync::Arc;

    use object_store::{ClientConfigKey, ObjectStoreExt, PutPayload};
    use rustls::pki_types::PrivateKeyDer;
    use rustls::{ServerConfig, ServerConnection, StreamOwned};

    use super::*;

    fn setting(variables: &[(&str, &str)], key: AmazonS3ConfigKey) -> Option<String> {
        let variables = variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        from_variables(variables).unwrap().get_config_value(&key)
    }

    #[test]
    fn http_is_allowed_for_an_http_endpoint_unless_it_is_forbidden() {
        let allows_http = |variables: &[(&str, &str)]| setting(variables, AmazonS3ConfigKey::Client(ClientConfigKey::AllowHttp)).unwrap();
        let endpoint = ("AWS_ENDPOINT", "http://127.0.0.1:9000");
        assert_eq!([allows_http(&[]), allows_http(&[endpoint]), allows_http(&[("AWS_ALLOW_HTTP", "false"), endpoint])], ["false", "true", "false"]);
    }

    #[test]
    fn checksum_is_sent_unless_it_is_turned_off() {
        assert_eq!(setting(&[], AmazonS3ConfigKey::Checksum).as_deref(), Some("sha256"));
        assert_eq!(setting(&[("AWS_CHECKSUM_ALGORITHM", "none")], AmazonS3ConfigKey::Checksum), None);
    }

    #[test]
    fn a_carriage_return_is_ignored_at_the_end_of_a_value_and_named_inside_it() {
        assert_eq!(setting(&[("AWS_REGION", "eu-central-1\r")], AmazonS3ConfigKey::Region).as_deref(), Some("eu-central-1"));
        let variables = [("AWS_ACCESS_KEY_ID".to_owned(), "a\rb".to_owned())];
        assert!(matches!(from_variables(variables.into_iter()), Err(OpenError::ControlCharacter(name)) if name == "AWS_ACCESS_KEY_ID"));
    }

    #[test]
    fn missing_ca_bundle_is_an_error() {
        let folder = tempfile::tempdir().unwrap();
        let variables = [("AWS_CA_BUNDLE".to_owned(), folder.path().join("ca.pem").display().to_string())];
        assert!(matches!(from_variables(variables.into_iter()), Err(OpenError::CaBundle(..))));
    }

    /// Starts a server on loopback that accepts empty uploads. Returns its URL and its self-signed certificate.
    fn private_store() -> (String, String) {
        let issued = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
        let key = PrivateKeyDer::Pkcs8(issued.signing_key.serialize_der().into());
        let config = Arc::new(ServerConfig::builder().with_no_client_auth().with_single_cert(vec![issued.cert.der().clone()], key).unwrap());
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("https://{}", listener.local_addr().unwrap());
        std::thread::spawn(move || {
            for socket in listener.incoming() {
                let mut stream = StreamOwned::new(ServerConnection::new(Arc::clone(&config)).unwrap(), socket.unwrap());
                if BufReader::new(&mut stream).lines().map_while(Result::ok).any(|line| line.is_empty()) {
                    stream.write_all(b"HTTP/1.1 200 OK\r\netag: 1\r\ncontent-length: 0\r\n\r\n").unwrap();
                }
            }
        });
        (url, issued.cert.pem())
    }

    #[tokio::test]
    async fn private_certificate_is_trusted_only_through_the_ca_bundle() {
        let (url, certificate) = private_store();
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, certificate).unwrap();
        for bundle in ["", file.path().to_str().unwrap()] {
            let variables =
                [("AWS_ENDPOINT", url.as_str()), ("AWS_ACCESS_KEY_ID", "id"), ("AWS_SECRET_ACCESS_KEY", "key"), ("AWS_CA_BUNDLE", bundle)];
            let builder = from_variables(variables.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned()))).unwrap();
            let store = builder.with_bucket_name("backups").with_retry(crate::objects::retries()).build().unwrap();
            let uploaded = store.put(&"object".into(), PutPayload::new()).await;
            assert_eq!(uploaded.is_err(), bundle.is_empty(), "{uploaded:?}");
        }
    }
}
