//! This host's way to the system API: whichever host serves it.
//!
//! Every host answers `h2` on its peers port if it runs a ready replica of the system cluster and refuses the protocol otherwise, so finding one
//! is trying them in turn, this host first (`failover`). A host's certificate is of the operator's authority, which is the system cluster's too.

mod failover;

use std::collections::HashMap;
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use http::{Request, Response};
use parking_lot::Mutex;
use wheelhouse_base::routes::peers_server_name;
use wheelhouse_client::{HttpsTransport, ResponseBody, Target, TlsOptions, Transport, TransportError};
use wheelhouse_runtime::tls::certificates;

use self::failover::Failover;
use crate::directory::{Directory, DirectoryError};
use crate::routes::Routes;

pub struct SystemTransport {
    directory: Directory,
    routes: Routes,
    base_domain: String,
    failover: Failover,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// By peers address.
    transports: HashMap<String, Arc<HttpsTransport>>,
    /// The certificate that the transports use; a renewed one makes new transports.
    certificate: String,
}

impl SystemTransport {
    pub fn new(directory: Directory, routes: Routes, base_domain: String) -> Arc<Self> {
        let failover = Failover::new(routes.own_peers_address());
        Arc::new(Self { directory, routes, base_domain, failover, state: Mutex::default() })
    }

    fn transport(&self, address: &str) -> Result<Arc<HttpsTransport>, TransportError> {
        let unusable = |reason: String| TransportError::Connect { address: address.to_owned(), source: std::io::Error::other(reason) };
        let read = |name: &str| self.directory.text(name).map_err(|e: DirectoryError| unusable(e.to_string()));
        let certificate = read("tls.crt")?;
        let mut state = self.state.lock();
        if state.certificate != certificate {
            state.transports.clear();
            state.certificate = certificate;
        }
        if let Some(transport) = state.transports.get(address) {
            return Ok(Arc::clone(transport));
        }
        let key =
            rustls::pki_types::pem::PemObject::from_pem_slice(read("tls.key")?.as_bytes()).map_err(|_| unusable("tls.key is malformed".into()))?;
        let chain = certificates(&state.certificate).ok_or_else(|| unusable("tls.crt is malformed".into()))?;
        let roots = certificates(&read("ca.crt")?).ok_or_else(|| unusable("ca.crt is malformed".into()))?;
        let target = Target { address: address.to_owned(), server_name: peers_server_name(&self.base_domain) };
        let transport = HttpsTransport::new(target, TlsOptions { roots, identity: Some((chain, key)) }).map_err(|e| unusable(e.to_string()))?;
        let transport = Arc::new(transport);
        state.transports.insert(address.to_owned(), Arc::clone(&transport));
        Ok(transport)
    }
}

#[async_trait]
impl Transport for SystemTransport {
    /// A request that was certainly not done, or that only reads, goes to the next host; of any other the outcome is the caller's to judge.
    async fn send(&self, request: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
        let addresses = self.routes.hosts().into_iter().map(|host| host.peers).collect();
        let send_to = |address: String| {
            let request = request.clone();
            async move { self.transport(&address)?.send(request).await }
        };
        self.failover.send(addresses, &request.method().clone(), send_to).await
    }
}
