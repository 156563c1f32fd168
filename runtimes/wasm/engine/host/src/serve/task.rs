// SPDX-License-Identifier: Apache-2.0
//! The task that runs a handler, and the deadlines that cancel it.
//!
//! The task outlives the response and the connection, because a handler may still have work to do: a webhook responds first,
//! and a client may leave between two writes to a database.
use super::activity::Active;
use super::body::{self, Delivery, plain};
use super::cpu::Budget;
use super::handler::Invocation;
use super::{Server, millis};
use futures::FutureExt;
use http::{Request, Response, StatusCode};
use http_body_util::BodyExt;
use hyper::body::Body;
use std::future::pending;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, oneshot};
use tokio::time::{sleep, timeout};
use wasmtime_wasi_http::WasiBody;

/// A handler whose client has left keeps its slot for at least this long, even if other requests are waiting.
const ABANDONED_GRACE: Duration = Duration::from_secs(1);
/// If the client has left before the response, the handler may finish its I/O, but not a long computation.
const ABANDONED_CPU: Duration = Duration::from_millis(200);

async fn discard(mut body: WasiBody) {
    while let Some(Ok(_)) = body.frame().await {}
}

/// Completes when a handler without a complete response must give its slot to another request.
async fn preemption(server: &Server, delivery: Option<Delivery>) {
    let slot_needed = async {
        sleep(ABANDONED_GRACE).await;
        server.slots.contended().await;
    };
    match delivery {
        // The rest is read, because a guest would take a closed stream for an error.
        Some(Delivery::Complete(rest)) => discard(rest).await,
        Some(Delivery::HeadOnly(rest)) => tokio::select! {
            () = discard(rest) => (),
            () = slot_needed => return,
        },
        // A client that only wants the status leaves a finished body unread.
        Some(Delivery::ClientLeft(rest)) => {
            if discard(rest).now_or_never().is_none() {
                return slot_needed.await;
            }
        }
        None => return slot_needed.await,
    }
    pending().await
}

/// Completes, with the reason, when a handler that is still running must be cancelled.
async fn cancellation(server: &Server, delivery: oneshot::Receiver<Delivery>, budget: &Budget) -> String {
    let delivery = delivery.await.ok();
    if delivery.is_none() {
        budget.limit_remainder(ABANDONED_CPU);
    }
    match timeout(millis(server.limits.answer_ms), preemption(server, delivery)).await {
        Ok(()) => "its client has left, and other requests are waiting".into(),
        Err(_) => format!("it was still running {} ms after the end of its request", server.limits.answer_ms),
    }
}

/// Makes a request's body notify the returned object whenever the handler reads from it.
fn watch_upload(request: &mut Request<WasiBody>) -> Arc<Notify> {
    let progress = Arc::new(Notify::new());
    if !request.body().is_end_stream() {
        let progress = progress.clone();
        let body = std::mem::take(request.body_mut()).map_frame(move |frame| {
            progress.notify_one();
            frame
        });
        *request.body_mut() = body.boxed_unsync();
    }
    progress
}

/// Waits for a slot, starts the handler, and returns its response or an error response.
pub async fn respond(
    invocation: Invocation, mut request: Request<WasiBody>, active: Arc<Active>,
) -> Response<WasiBody> {
    let (server, method) = (invocation.caller.server, request.method().clone());
    let slot = invocation.caller.chain.acquire(invocation.caller.depth > 0).await;
    let progress = watch_upload(&mut request);
    let (responder, response) = oneshot::channel();
    let (report_delivery, delivery) = oneshot::channel();
    let held = (slot, active.clone(), server.clock.keep_ticking());
    let task = tokio::spawn(async move {
        let (_held, budget) = (held, invocation.budget.clone());
        let handler = pin!(invocation.run(request, responder));
        tokio::select! {
            biased;
            result = budget.charge(handler) => result.unwrap_or_else(|e| eprintln!("request failed: {e:?}")),
            reason = cancellation(server, delivery, &budget) => eprintln!("handler cancelled: {reason}"),
        }
    });
    let stalled = async { while timeout(millis(server.limits.answer_ms), progress.notified()).await.is_ok() {} };
    let outcome = tokio::select! {
        biased;
        outcome = response => outcome,
        () = stalled => {
            task.abort();
            eprintln!("no answer within {} ms: the request was ended", server.limits.answer_ms);
            return plain(StatusCode::GATEWAY_TIMEOUT, b"the handler took too long\n");
        }
    };
    let failure = |cause: &str| {
        eprintln!("request failed: the handler {cause}");
        plain(StatusCode::INTERNAL_SERVER_ERROR, b"the handler failed\n")
    };
    let response = match outcome {
        Ok(Ok(response)) => response,
        Ok(Err(code)) => failure(&format!("returned {code:?}")),
        Err(_) => failure("sent no response"),
    };
    body::track(response, &method, report_delivery, active)
}
