// SPDX-License-Identifier: Apache-2.0
//! Relays a response's body to the guest, and then returns the connection to the pool.
use super::connection::{Connection, Destination};
use super::endpoint::Endpoint;
use super::replay::Sent;
use super::{Permits, Transfer, failure, policy, pool};
use bytes::Bytes;
use http_body_util::{BodyExt, StreamBody};
use hyper::body::{Body, Frame, Incoming};
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{sleep, timeout};
use wasmtime_wasi_http::{Error, WasiBody};

/// A guest that wants only the status leaves the body unread. Discarding a short rest keeps the connection usable.
const DISCARD_BYTES: usize = 256 << 10;
const DISCARD_TIME: Duration = Duration::from_millis(50);
/// A short response thereby frees its connection and its permits before the guest reads it.
const READ_AHEAD_FRAMES: usize = 2;

type Frames = mpsc::Sender<Result<Frame<Bytes>, Error>>;

/// This is what a request holds after its response has begun.
pub struct Exchange {
    pub destination: Destination,
    pub connection: Connection,
    pub request_sent: Sent,
    pub body: Incoming,
}

/// Returns when the body has ended or failed, or when the guest has dropped it.
async fn forward(body: &mut Incoming, guest: Frames, from: &Endpoint) {
    while !body.is_end_stream() {
        let frame = tokio::select! {
            biased;
            () = guest.closed() => return,
            frame = body.frame() => frame,
        };
        let Some(frame) = frame else { return };
        let frame = frame.map_err(|error| failure::report(from, error.into()));
        let has_failed = frame.is_err();
        let sent = guest.send(frame).await;
        if has_failed || sent.is_err() {
            return;
        }
    }
}

async fn discard(body: &mut Incoming) {
    let mut bytes = 0;
    while bytes <= DISCARD_BYTES
        && let Some(Ok(frame)) = body.frame().await
    {
        bytes += frame.data_ref().map_or(0, Bytes::len);
    }
}

impl Exchange {
    async fn run(mut self, guest: Frames) -> Result<(), Error> {
        forward(&mut self.body, guest, &self.destination.endpoint).await;
        if !self.body.is_end_stream() && !self.connection.is_http2() {
            let _ = timeout(DISCARD_TIME, discard(&mut self.body)).await;
        }
        drop(self.body);
        // A server may respond before it has read the whole request.
        let _ = self.request_sent.await;
        if let Some(connection) = self.connection.finish().await?
            && policy::allows_pooling()
        {
            pool::put(self.destination, connection);
        }
        Ok(())
    }

    /// Returns the body, and a future for the end of the exchange. Dropping that future cancels the exchange.
    pub fn relay(self, permits: Permits) -> (WasiBody, Transfer) {
        let (guest, mut frames) = mpsc::channel(READ_AHEAD_FRAMES);
        let (mut report, result) = oneshot::channel();
        let guest_reads = guest.downgrade();
        tokio::spawn(async move {
            let _held = permits;
            let abandoned = async {
                report.closed().await;
                // The guest must not take a cancelled body for a complete one.
                if let Some(guest) = guest_reads.upgrade() {
                    let _ = guest.send(Err(Error::ConnectionTerminated)).await;
                }
                sleep(2 * DISCARD_TIME).await;
            };
            let outcome = tokio::select! {
                biased;
                outcome = self.run(guest) => outcome,
                () = abandoned => return,
            };
            let _ = report.send(outcome);
        });
        let body = StreamBody::new(futures::stream::poll_fn(move |cx| frames.poll_recv(cx)));
        (body.boxed_unsync(), Box::new(async { result.await.unwrap_or(Ok(())) }))
    }
}
