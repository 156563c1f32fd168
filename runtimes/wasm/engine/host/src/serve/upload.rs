// SPDX-License-Identifier: Apache-2.0
//! Observes the body of a request, so that a client that stops sending cannot hold an instance forever.
use bytes::Bytes;
use http::Request;
use http_body_util::BodyExt;
use hyper::body::{Body, Frame, SizeHint};
use std::future::pending;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::sleep;
use wasmtime_wasi_http::{Error, WasiBody};

struct ObservedBody {
    inner: WasiBody,
    is_waiting: watch::Sender<bool>,
}

impl Body for ObservedBody {
    type Data = Bytes;
    type Error = Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        let poll = Pin::new(&mut self.inner).poll_frame(cx);
        self.is_waiting.send_if_modified(|is_waiting| {
            let was_waiting = std::mem::replace(is_waiting, poll.is_pending());
            !was_waiting || poll.is_ready()
        });
        poll
    }

    fn is_end_stream(&self) -> bool {
        self.inner.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.inner.size_hint()
    }
}

/// The channel reports each read, and whether the handler now waits for the client. An empty body has no channel.
pub struct Upload(Option<watch::Receiver<bool>>);

impl Upload {
    pub fn observe(request: &mut Request<WasiBody>) -> Upload {
        if request.body().is_end_stream() {
            return Upload(None);
        }
        let (is_waiting, receiver) = watch::channel(false);
        *request.body_mut() = ObservedBody { inner: std::mem::take(request.body_mut()), is_waiting }.boxed_unsync();
        Upload(Some(receiver))
    }

    /// Waits for the next read or for the end of the body. Returns whether the handler now waits for the client.
    async fn next_read(&mut self) -> bool {
        let Some(receiver) = &mut self.0 else { return pending().await };
        if receiver.changed().await.is_ok() {
            return *receiver.borrow_and_update();
        }
        self.0 = None;
        false
    }

    /// Completes if the handler waits for the client for this long, and then until `afterwards` completes.
    pub async fn stall<F: Future<Output = ()>>(mut self, limit: Duration, afterwards: impl Fn() -> F) {
        let mut is_waiting = false;
        loop {
            let afterwards = afterwards();
            let expiry = async move {
                sleep(limit).await;
                afterwards.await;
            };
            tokio::select! {
                biased;
                state = self.next_read() => is_waiting = state,
                () = expiry, if is_waiting => return,
            }
        }
    }
}
