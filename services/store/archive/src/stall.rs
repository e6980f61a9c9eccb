//! An HTTP client whose requests fail when they stall, not when they are long.
//!
//! | What stalls | Who notices, and when |
//! |---|---|
//! | A response, or its body | This client, after [`STALL_TIMEOUT`] without a byte |
//! | An upload that the store does not take | The kernel, after 30 s: reqwest sets `TCP_USER_TIMEOUT` and keep-alives |
//! | An upload that the store takes and never answers | This client, once it would have arrived at [`SLOWEST_UPLOAD`] |
//!
//! An upload's own progress cannot be observed here, because the buffers of a socket or a proxy take a whole object at once.

use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpResponseBody, HttpService, ReqwestConnector,
};
use object_store::{ClientConfigKey, ClientOptions};
use tokio::time::{Instant, Sleep, sleep, timeout};

const STALL_TIMEOUT: Duration = Duration::from_secs(30);

/// In bytes a second, for one request.
const SLOWEST_UPLOAD: u64 = 4 << 10;

/// Replaces the library's deadline for a whole request, unless the operator has set one, as with `AWS_TIMEOUT`.
#[derive(Debug)]
pub(crate) struct StallConnector;

impl HttpConnector for StallConnector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let deadline = |options: &ClientOptions| options.get_config_value(&ClientConfigKey::Timeout);
        if deadline(options) != deadline(&ClientOptions::new()) {
            return ReqwestConnector::default().connect(options);
        }
        Ok(HttpClient::new(StallClient(ReqwestConnector::default().connect(&options.clone().with_timeout_disabled())?)))
    }
}

#[derive(Debug)]
struct StallClient(HttpClient);

#[async_trait]
impl HttpService for StallClient {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let sending = Duration::from_secs(request.body().content_length() as u64 / SLOWEST_UPLOAD);
        let response = timeout(STALL_TIMEOUT + sending, self.0.execute(request)).await.map_err(|_| stalled())??;
        Ok(response.map(|body| HttpResponseBody::new(StallBody { body, silence: Box::pin(sleep(STALL_TIMEOUT)) })))
    }
}

struct StallBody {
    body: HttpResponseBody,
    silence: Pin<Box<Sleep>>,
}

impl Body for StallBody {
    type Data = Bytes;
    type Error = HttpError;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, HttpError>>> {
        if let Poll::Ready(frame) = Pin::new(&mut self.body).poll_frame(context) {
            self.silence.as_mut().reset(Instant::now() + STALL_TIMEOUT);
            return Poll::Ready(frame);
        }
        ready!(self.silence.as_mut().poll(context));
        Poll::Ready(Some(Err(stalled())))
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

fn stalled() -> HttpError {
    HttpError::new_boxed(HttpErrorKind::Timeout, "the transfer has stalled".into())
}

#[cfg(test)]
mod tests {
    use tokio::sync::mpsc;

    use super::*;

    /// Answers after `head` seconds, and then sends a byte after each of the `pauses`.
    #[derive(Debug)]
    struct Store {
        head: u64,
        pauses: Vec<u64>,
    }

    struct Trickle(mpsc::Receiver<Bytes>);

    impl Body for Trickle {
        type Data = Bytes;
        type Error = HttpError;

        fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, HttpError>>> {
            self.0.poll_recv(context).map(|bytes| bytes.map(|bytes| Ok(Frame::data(bytes))))
        }
    }

    #[async_trait]
    impl HttpService for Store {
        async fn call(&self, _: HttpRequest) -> Result<HttpResponse, HttpError> {
            sleep(Duration::from_secs(self.head)).await;
            let ((sender, receiver), pauses) = (mpsc::channel(1), self.pauses.clone());
            tokio::spawn(async move {
                for pause in pauses {
                    sleep(Duration::from_secs(pause)).await;
                    let _ = sender.send(Bytes::from_static(b"x")).await;
                }
            });
            Ok(HttpResponse::new(HttpResponseBody::new(Trickle(receiver))))
        }
    }

    /// The length of the response, and the seconds that the request took.
    async fn transfer(upload: usize, store: Store) -> (Result<usize, HttpErrorKind>, u64) {
        let (client, began) = (StallClient(HttpClient::new(store)), Instant::now());
        let body = async { client.call(HttpRequest::new(vec![0; upload].into())).await?.into_body().bytes().await };
        (body.await.map(|body| body.len()).map_err(|error| error.kind()), began.elapsed().as_secs())
    }

    #[tokio::test(start_paused = true)]
    async fn download_lasts_as_long_as_bytes_arrive() {
        assert_eq!(transfer(0, Store { head: 0, pauses: vec![20; 180] }).await, (Ok(180), 3600));
        assert_eq!(transfer(0, Store { head: 0, pauses: vec![20, 20, 9999] }).await, (Err(HttpErrorKind::Timeout), 70));
        assert_eq!(transfer(0, Store { head: 9999, pauses: vec![] }).await, (Err(HttpErrorKind::Timeout), 30));
    }

    #[tokio::test(start_paused = true)]
    async fn upload_waits_for_its_response_according_to_its_size() {
        assert_eq!(transfer(4 << 20, Store { head: 1000, pauses: vec![] }).await, (Ok(0), 1000));
        assert_eq!(transfer(4 << 20, Store { head: 9999, pauses: vec![] }).await, (Err(HttpErrorKind::Timeout), 1054));
        assert_eq!(transfer(100, Store { head: 9999, pauses: vec![] }).await, (Err(HttpErrorKind::Timeout), 30));
    }
}
