//! Nodes' transfers of volume copies stay within their cluster's budget, and hold up no other request.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use futures::future::join_all;
use tokio::sync::watch;
use wheelhouse_apiserver::Limits;
use wheelhouse_apiserver::volumes::{VolumeRequest, VolumeRoutes};
use wheelhouse_client::Identity;
use wheelhouse_meta::Status;

use crate::common::{Harness, Options};

const MIB: usize = 1 << 20;
const PACK: &str = "/wheelhouse/volumes/copy/pvc-u/data/pack";

/// Answers nothing until it is open.
#[derive(Default)]
struct SlowBucket {
    arrived: watch::Sender<usize>,
    is_open: watch::Sender<bool>,
}

#[async_trait]
impl VolumeRoutes for SlowBucket {
    async fn serve(&self, request: VolumeRequest<'_>) -> Result<Bytes, Box<Status>> {
        self.arrived.send_modify(|count| *count += 1);
        drop(self.is_open.subscribe().wait_for(|is_open| *is_open).await);
        Ok(request.body.len().to_string().into())
    }
}

async fn upload(api: &Harness, bytes: usize) -> u16 {
    let node = Identity { user: "system:node:a".into(), groups: vec!["system:nodes".into(), "system:authenticated".into()] };
    api.call("POST", PACK, Options { body: &vec![0; bytes], user: Some(node), ..Options::default() }).await.code
}

#[tokio::test]
async fn uploads_to_a_slow_bucket_are_limited_and_other_requests_go_on() {
    // Two uploads use up the memory, and eight the transfers.
    for (count, bytes) in [(2, 7 * MIB), (8, MIB)] {
        let (api, bucket) = (Harness::with_limits(Limits { transit_bytes: 16 * MIB, ..Limits::default() }).await, Arc::new(SlowBucket::default()));
        api.server.set_volume_routes(bucket.clone());
        let meanwhile = async {
            drop(bucket.arrived.subscribe().wait_for(|arrived| *arrived == count).await);
            assert_eq!((api.server.transit().used(), upload(&api, bytes).await), (count * bytes, 429));
            api.post("/api/v1/namespaces/default/configmaps", &super::config_map("a", "b")).await.expect(201);
            api.get("/api/v1/namespaces/default/configmaps/a").await.expect(200);
            bucket.is_open.send_replace(true);
        };
        let (codes, ()) = tokio::join!(join_all((0..count).map(|_| upload(&api, bytes))), meanwhile);
        assert_eq!((codes, api.server.transit().used()), (vec![200; count], 0));
    }
}
