//! A webhook on loopback, as the suites of a test server run it.

use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;
use wheelhouse_apiserver::{ApiServer, Config, Credentials, Security, Shared};
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_kinds::registry::{Profile, Registry};
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_pki::{AltName, Leaf, SERVING_LIFE, Subject, Usage, Validity};
use wheelhouse_runtime::egress::{Egress, Filter};
use wheelhouse_runtime::tls::{CertificateSlot, api_server_config};

use super::*;
use crate::webhooks::{allowed, configure};

#[tokio::test]
async fn concurrent_calls_share_one_connection_of_http2() {
    let Harness { server, store } = Harness::start().await;
    let security = Security::new(store.clone(), Arc::new(SystemClock), Credentials::new(Vec::new(), server.token_issuer()));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let filter = Filter::from_flags(&[], &[listener.local_addr().unwrap().to_string()]).unwrap();
    let shared = Shared::with_egress(Catalogue::new(Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED)), Egress::new(filter));
    let h = Harness { server: ApiServer::new(Config::default(), store.clone(), shared, security), store };

    let (authority, validity) = (crate::certificates::authority(), Validity::lasting(SystemClock.now(), SERVING_LIFE));
    let leaf = Leaf { subject: Subject::new("hook", &[]), alt_names: vec![AltName::Ip([127, 0, 0, 1].into())], usage: Usage::Server, validity };
    let (certificate, key) = authority.issue_with_key(&leaf).unwrap();
    let tls = TlsAcceptor::from(api_server_config(CertificateSlot::from_pem(&certificate, &key).unwrap(), &[b"h2"]).unwrap());
    let url = format!("https://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        let stream = tls.accept(listener.accept().await.unwrap().0).await.unwrap();
        drop(listener);
        let answer = service_fn(|request: http::Request<Incoming>| async move {
            assert_eq!(request.uri().path_and_query().unwrap().as_str(), "/?timeout=10s");
            let review: Value = serde_json::from_slice(&request.into_body().collect().await?.to_bytes()).unwrap();
            let patch = json!([{"op": "add", "path": "/data", "value": {"a": "1"}}]);
            Ok::<_, hyper::Error>(http::Response::new(Full::new(Bytes::from(allowed(&review, Some(patch)).to_string()))))
        });
        let _ = http2::Builder::new(TokioExecutor::new()).serve_connection(TokioIo::new(stream), answer).await;
    });
    let hook = json!({
        "name": "local.example.com", "sideEffects": "None", "admissionReviewVersions": ["v1"],
        "clientConfig": {"url": url, "caBundle": STANDARD.encode(authority.certificate_pem())},
        "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"], "operations": ["CREATE"]}],
    });
    configure(&h, "MutatingWebhookConfiguration", json!([hook])).await;
    let map = json!({"metadata": {"generateName": "m-"}});
    h.post(MAPS, &map).await.expect(201);
    for answer in futures::future::join_all((0..10).map(|_| h.post(MAPS, &map))).await {
        assert_eq!(answer.expect(201)["data"], json!({"a": "1"}));
    }
}
