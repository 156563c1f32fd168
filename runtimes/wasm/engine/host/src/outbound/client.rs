// SPDX-License-Identifier: Apache-2.0
//! Sends a request over a pooled or a new connection, and retries it where that is safe.
//!
//! The engine's own client has no pool, and hyper-util's repeats no request that a closing connection has swallowed.
use super::connection::{Connection, Destination, Protocol, SendResult};
use super::endpoint::Endpoint;
use super::failure::{self, Progress};
use super::replay::{Replay, ReplayBody};
use super::response::Exchange;
use super::{Permits, Transfer, policy, pool};
use crate::ffi::Config;
use http::{Request, Response, header, request, response};
use http_body_util::{BodyExt, StreamBody};
use std::time::Duration;
use tokio::time::timeout;
use wasmtime_wasi_http::{Error, RequestOptions, WasiBody};

/// This applies to each phase for which the guest sets no timeout, as in Spin.
pub const DEFAULT_TIMEOUT: Duration = Duration::from_secs(600);
const ATTEMPTS_MAX: usize = 4;

fn with_read_timeout(body: WasiBody, limit: Duration) -> WasiBody {
    let frames = futures::stream::unfold(body, move |mut body| async move {
        let frame = match timeout(limit, body.frame()).await {
            Ok(frame) => frame?,
            Err(_) => Err(Error::ConnectionReadTimeout),
        };
        Some((frame, body))
    });
    StreamBody::new(futures::StreamExt::fuse(frames)).boxed_unsync()
}

/// Applies the guest's timeouts to a response.
pub async fn receive(
    response: impl Future<Output = Result<Response<WasiBody>, Error>>, options: RequestOptions,
) -> Result<Response<WasiBody>, Error> {
    let response = timeout(options.first_byte_timeout.unwrap_or(DEFAULT_TIMEOUT), response).await;
    let response = response.map_err(|_| Error::ConnectionReadTimeout)??;
    Ok(response.map(|body| with_read_timeout(body, options.between_bytes_timeout.unwrap_or(DEFAULT_TIMEOUT))))
}

/// gRPC-Web, which works with HTTP/1.1, has the type application/grpc-web.
fn is_grpc(head: &request::Parts) -> bool {
    let content_type = head.headers.get(header::CONTENT_TYPE).map(|value| value.as_bytes());
    let rest = content_type.and_then(|value| value.strip_prefix(b"application/grpc"));
    rest.is_some_and(|rest| matches!(rest.first(), None | Some(b'+' | b';')))
}

fn choose_protocol(endpoint: &Endpoint, head: &request::Parts) -> Protocol {
    if endpoint.has_tls() {
        Protocol::Negotiated
    } else if is_grpc(head) || policy::is_known_for_http2(endpoint) {
        Protocol::Http2
    } else {
        Protocol::Http1
    }
}

/// Returns true if it does no harm when the server gets the request twice.
fn is_repeatable(head: &request::Parts) -> bool {
    head.method.is_safe() || head.headers.contains_key("idempotency-key")
}

async fn open(destination: &Destination, options: RequestOptions) -> Result<Connection, Error> {
    if let Some(spare) = policy::spare_connections() {
        pool::limit_idle(spare);
    }
    // The box keeps the future of a request on a pooled connection small.
    let opening = Box::pin(Connection::open(destination));
    let connection = timeout(options.connect_timeout.unwrap_or(DEFAULT_TIMEOUT), opening).await;
    let connection = connection.map_err(|_| Error::ConnectionTimeout)??;
    if policy::allows_pooling()
        && let Some(shared) = connection.share()
    {
        pool::put(destination.clone(), shared);
    }
    Ok(connection)
}

/// An HTTP/2 connection stays in the pool while it carries requests. If a request times out or is cancelled before its
/// response, the connection may be dead, and it must not take the guest's next attempt.
struct Unanswered<'a> {
    connection: &'a mut Connection,
}

impl Drop for Unanswered<'_> {
    fn drop(&mut self) {
        pool::remove(self.connection);
    }
}

async fn send_once(connection: &mut Connection, request: Request<ReplayBody>) -> SendResult {
    let unanswered = Unanswered { connection };
    let result = unanswered.connection.send(request).await;
    std::mem::forget(unanswered);
    result
}

async fn send_with_retries(
    mut destination: Destination, head: request::Parts, body: WasiBody, options: RequestOptions,
) -> Result<(response::Parts, Exchange), Error> {
    let replay = Replay::new(&head, body);
    let is_repeatable = is_repeatable(&head);
    let mut attempts = 0;
    let mut may_reuse = true;
    loop {
        let pooled = if may_reuse { pool::take(&destination, is_repeatable) } else { None };
        let is_reused = pooled.is_some();
        let mut connection = match pooled {
            Some(connection) => connection,
            None => open(&destination, options).await?,
        };

        let (body, request_sent) = replay.body();
        let response = send_once(&mut connection, Request::from_parts(head.clone(), body));
        let response = timeout(options.first_byte_timeout.unwrap_or(DEFAULT_TIMEOUT), response).await;
        let mut error = match response.map_err(|_| Error::ConnectionReadTimeout)? {
            Ok(response) => {
                let (head, body) = response.into_parts();
                return Ok((head, Exchange { destination, connection, request_sent, body }));
            }
            Err(error) => error,
        };

        let is_unsent = error.take_message().is_some();
        let error = error.into_error();
        let progress = failure::progress(&error);
        let may_retry = match progress {
            _ if is_unsent => is_reused,
            Progress::NotProcessed | Progress::NeedsHttp1 => true,
            Progress::Unknown => is_reused && is_repeatable,
            Progress::Rejected => false,
        };
        if progress != Progress::Rejected {
            pool::remove(&connection);
        }
        attempts += 1;
        let can_rewind = replay.rewind();
        if !may_retry || !can_rewind || attempts == ATTEMPTS_MAX {
            return Err(error.into());
        }
        if progress == Progress::NeedsHttp1 {
            destination.protocol = Protocol::Http1;
        }
        // An HTTP/1.1 server has probably closed its other idle connections too.
        may_reuse = connection.is_http2();
    }
}

/// Returns the response, and a future that must be kept until the guest is done with both bodies.
pub async fn send(
    component: &'static Config, endpoint: Endpoint, request: Request<WasiBody>, options: RequestOptions,
    permits: Permits,
) -> Result<(Response<WasiBody>, Transfer), Error> {
    let (head, body) = request.into_parts();
    let destination =
        Destination { component, protocol: choose_protocol(&endpoint, &head), endpoint: endpoint.clone() };
    let result = send_with_retries(destination, head, body, options).await;
    let (head, exchange) = result.map_err(|error| failure::report(&endpoint, error))?;
    let (body, transfer) = exchange.relay(permits);
    let body = with_read_timeout(body, options.between_bytes_timeout.unwrap_or(DEFAULT_TIMEOUT));
    // The exchange has reported all other failures.
    let body = body.map_err(move |error| match error {
        Error::ConnectionReadTimeout => failure::report(&endpoint, error),
        other => other,
    });
    Ok((Response::from_parts(head, body.boxed_unsync()), transfer))
}
