// SPDX-License-Identifier: Apache-2.0
//! The task that runs a handler, and the deadlines that cancel it. None applies while a client waits for the handler.
//!
//! The task outlives the response and the connection, because a handler may still have work to do: a webhook responds
//! first, and a client may leave between two writes to a database.
use super::activity::Active;
use super::body::{self, Delivery, plain};
use super::cpu::Budget;
use super::handler::{Invocation, Outcome};
use super::upload::Upload;
use super::{Caller, millis};
use crate::trace::{Parent, Span};
use futures::FutureExt;
use http::{Request, Response, StatusCode};
use http_body_util::BodyExt;
use std::future::pending;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};
use wasmtime_wasi_http::WasiBody;

/// A handler whose client has left keeps its slot for at least this long, even if other requests are waiting.
const ABANDONED_GRACE: Duration = Duration::from_secs(1);
/// If the client has left before the response, the handler may finish its I/O, but not a long computation.
const ABANDONED_CPU: Duration = Duration::from_secs(1);
const DISCARDED_BYTES: usize = 1 << 20;

/// Reads an unused body, because its guest would take a closed stream for an error and skip its remaining
/// work.
async fn discard(mut body: WasiBody) {
    let mut bytes = 0;
    while bytes < DISCARDED_BYTES
        && let Some(Ok(frame)) = body.frame().await
    {
        bytes += frame.data_ref().map_or(0, |data| data.len());
    }
}

/// Completes when a handler without a complete response must give its slot to another request.
async fn preemption(caller: Caller, delivery: Delivery, budget: &Budget) {
    let slot_needed = async {
        sleep(ABANDONED_GRACE).await;
        caller.server.slots.offer(caller.position).await;
    };
    let response_complete = async {
        match delivery {
            Delivery::Complete(rest) => drop(tokio::spawn(discard(rest))),
            Delivery::HeadOnly(rest) => discard(rest).await,
            // A client that only wants the status leaves a finished body unread. Any other stream is closed.
            Delivery::ClientLeft(rest) => {
                if discard(rest).now_or_never().is_none() {
                    pending::<()>().await;
                }
            }
            Delivery::NotStarted(response) => {
                budget.limit_remainder(ABANDONED_CPU);
                if let Ok(Ok(response)) = response.await {
                    discard(response.into_body()).await;
                }
            }
        }
    };
    tokio::select! {
        () = response_complete => pending().await,
        () = slot_needed => (),
    }
}

/// Completes, with the reason, when a handler that is still running must be cancelled.
async fn cancellation(caller: Caller, delivery: oneshot::Receiver<Delivery>, budget: &Budget) -> String {
    let server = caller.server;
    let Ok(delivery) = delivery.await else { return "its request has failed".into() };
    let (grace_ms, has_responded) = (server.limits.grace_ms, matches!(delivery, Delivery::Complete(_)));
    if timeout(millis(grace_ms), preemption(caller, delivery, budget)).await.is_ok() {
        return "its client has left, and other requests are waiting".into();
    }
    if !has_responded {
        return format!("it was still running {grace_ms} ms after its client had left");
    }
    server.slots.offer(caller.position).await;
    format!("it was still running {grace_ms} ms after its response, and other requests are waiting")
}

/// Hands the wait for a response over to the handler's task if the client leaves first.
struct Awaited(Option<(oneshot::Receiver<Outcome>, oneshot::Sender<Delivery>)>);

impl Drop for Awaited {
    fn drop(&mut self) {
        if let Some((response, delivery)) = self.0.take() {
            let _ = delivery.send(Delivery::NotStarted(response));
        }
    }
}

/// Waits for a slot, starts the handler, and returns its response or an error response.
pub async fn respond(
    invocation: Invocation, mut request: Request<WasiBody>, active: Arc<Active>, parent: Parent,
) -> Response<WasiBody> {
    let (caller, method) = (invocation.caller, request.method().clone());
    let Caller { server, position } = caller;
    let slot = tokio::select! {
        biased;
        slot = server.slots.acquire(position) => slot,
        // Callers have no deadline, and may together need more slots than there are.
        () = sleep(millis(server.limits.grace_ms)), if position.depth > 0 => {
            eprintln!("nested request failed: all instances are in use; raise wasm.oarsman.dev/max-concurrent-requests");
            return plain(StatusCode::SERVICE_UNAVAILABLE, b"the application is overloaded\n");
        }
    };
    let upload = Upload::observe(&mut request);
    // A bidirectional stream may pause for long, so it is cancelled only if its slot is needed.
    let preempted = upload.stall(millis(server.limits.grace_ms), move || server.slots.offer(position));
    let (responder, response) = oneshot::channel();
    let (report_delivery, delivery) = oneshot::channel();
    let held = (slot, active.clone(), server.clock.keep_ticking());
    tokio::spawn(async move {
        let (_held, budget) = (held, invocation.budget.clone());
        let span = Span::component(parent, invocation.config());
        let handler = pin!(invocation.run(request, responder));
        let handler = pin!(span.run(handler));
        tokio::select! {
            biased;
            result = budget.charge(handler) => result.unwrap_or_else(|e| eprintln!("request failed: {e:?}")),
            reason = cancellation(caller, delivery, &budget) => eprintln!("handler cancelled: {reason}"),
            () = preempted => eprintln!("handler cancelled: its upload has stalled, and other requests are waiting"),
        }
    });
    let mut awaited = Awaited(None);
    let (response, _) = awaited.0.insert((response, report_delivery));
    let outcome = response.await;
    let failure = |cause: &str| {
        eprintln!("request failed: the handler {cause}");
        plain(StatusCode::INTERNAL_SERVER_ERROR, b"the handler failed\n")
    };
    let response = match outcome {
        Ok(Ok(response)) => response,
        Ok(Err(code)) => failure(&format!("returned {code:?}")),
        Err(_) => failure("sent no response"),
    };
    let (_, report_delivery) = awaited.0.take().expect("it was inserted above");
    body::track(response, &method, report_delivery, active)
}
