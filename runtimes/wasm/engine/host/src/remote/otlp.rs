// SPDX-License-Identifier: Apache-2.0
//! Exports spans in batches with OTLP, over HTTP or gRPC.
//!
//! The exporter has its own thread, so neither a slow collector nor a busy guest delays the other. The first span
//! starts it, which is after the process has forked and loaded its seccomp filter.
use super::service::USER_AGENT;
use crate::databases::pool::IoTask;
use crate::tls;
use crate::trace::settings::Export;
use crate::trace::{Exporter, Record, protobuf};
use bytes::Bytes;
use http::{Request, Response, header};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper::client::conn::{http1, http2};
use std::sync::{Arc, Condvar, Mutex, Once};
use std::time::Duration;
use url::Position;
use wasmtime::{Result, ensure, format_err};

const GRPC_METHOD: &str = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";
const RESPONSE_BYTES: usize = 64 << 10;
const FLUSH_TIME: Duration = Duration::from_secs(2);

async fn post_http(to: &Export, request: Request<Full<Bytes>>) -> Result<(Response<Incoming>, IoTask)> {
    let stream = super::connect(&to.url, tls::client_config).await?;
    let (mut sender, io) = http1::handshake(stream).await?;
    let io = IoTask::spawn(async { drop(io.await) });
    Ok((sender.send_request(request).await?, io))
}

async fn post_grpc(to: &Export, request: Request<Full<Bytes>>) -> Result<(Response<Incoming>, IoTask)> {
    let with_alpn = || {
        let mut config = tls::client_config();
        Arc::make_mut(&mut config).alpn_protocols = vec![b"h2".into()];
        config
    };
    let stream = super::connect(&to.url, with_alpn).await?;
    let (mut sender, io) = http2::handshake(hyper_util::rt::TokioExecutor::new(), stream).await?;
    let io = IoTask::spawn(async { drop(io.await) });
    Ok((sender.send_request(request).await?, io))
}

fn request(to: &Export, message: Vec<u8>) -> Result<Request<Full<Bytes>>> {
    let mut request = if to.grpc {
        let frame = [&[0][..], &u32::try_from(message.len())?.to_be_bytes(), &message].concat();
        Request::post(to.url.join(GRPC_METHOD)?.as_str())
            .header(header::CONTENT_TYPE, "application/grpc")
            .header(header::TE, "trailers")
            .body(frame.into())?
    } else {
        Request::post(&to.url[Position::BeforePath..Position::AfterQuery])
            .header(header::CONTENT_TYPE, "application/x-protobuf")
            .header(header::HOST, to.url.authority())
            .body(message.into())?
    };
    request.headers_mut().insert(header::USER_AGENT, USER_AGENT.try_into()?);
    request.headers_mut().extend(to.headers.clone());
    Ok(request)
}

/// An error omits the collector's own text, which may quote a credential.
async fn send(to: &Export, message: Vec<u8>) -> Result<()> {
    let request = request(to, message)?;
    let (response, _io) = if to.grpc { post_grpc(to, request).await? } else { post_http(to, request).await? };
    let (head, body) = response.into_parts();
    ensure!(head.status.is_success(), "{}", head.status);
    let body = Limited::new(body, RESPONSE_BYTES).collect().await.map_err(|e| format_err!("{e}"))?;
    if to.grpc {
        let status = body.trailers().unwrap_or(&head.headers).get("grpc-status");
        let status = status.and_then(|status| status.to_str().ok()?.parse::<u8>().ok());
        let status = status.ok_or_else(|| format_err!("the response has no gRPC status"))?;
        ensure!(status == 0, "gRPC status {status}");
    }
    Ok(())
}

/// Each batch has its own runtime, so no task or socket outlives its deadline.
fn send_in_time(to: &Export, spans: &[Vec<u8>]) -> Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let message = protobuf::export_request(&to.resource, spans);
    let result = runtime.block_on(async { tokio::time::timeout(to.timeout, send(to, message)).await });
    runtime.shutdown_background();
    result.map_err(|_| format_err!("no response within {} ms", to.timeout.as_millis()))?
}

#[derive(Default)]
struct Queue {
    spans: Vec<Vec<u8>>,
    sending: bool,
    flushing: bool,
}

struct Batcher {
    to: Export,
    queue: Mutex<Queue>,
    changed: Condvar,
    thread: Once,
    overflow_warning: Once,
}

impl Batcher {
    fn next_batch(&self) -> Vec<Vec<u8>> {
        let mut queue = self.queue.lock().unwrap();
        queue.sending = false;
        self.changed.notify_all();
        queue = self.changed.wait_while(queue, |queue| queue.spans.is_empty()).unwrap();
        let is_filling = |queue: &mut Queue| queue.spans.len() < self.to.batch_spans && !queue.flushing;
        queue = self.changed.wait_timeout_while(queue, self.to.delay, is_filling).unwrap().0;
        queue.sending = true;
        let count = queue.spans.len().min(self.to.batch_spans);
        queue.spans.drain(..count).collect()
    }

    /// A failed batch is dropped, as in Spin. Only the beginning and the end of an outage are logged.
    fn run(&self) {
        let (collector, mut was_failing) = (self.to.url.authority(), false);
        loop {
            let result = send_in_time(&self.to, &self.next_batch());
            match (&result, was_failing) {
                (Err(e), false) => eprintln!("cannot export traces to {collector}, so spans are dropped: {e:#}"),
                (Ok(()), true) => eprintln!("traces are exported to {collector} again"),
                _ => (),
            }
            was_failing = result.is_err();
        }
    }
}

impl Exporter for Batcher {
    fn export(self: Arc<Self>, span: &Record) {
        self.thread.call_once(|| {
            let batcher = self.clone();
            if let Err(e) = std::thread::Builder::new().spawn(move || batcher.run()) {
                eprintln!("cannot start the trace exporter: {e}");
            }
        });
        let (span, mut queue) = (protobuf::span(span), self.queue.lock().unwrap());
        if queue.spans.len() == self.to.queue_spans {
            let warn = || eprintln!("the trace queue is full, so spans are dropped; see OTEL_BSP_MAX_QUEUE_SIZE");
            return self.overflow_warning.call_once(warn);
        }
        queue.spans.push(span);
        if [1, self.to.batch_spans].contains(&queue.spans.len()) {
            self.changed.notify_all();
        }
    }

    fn flush(&self) {
        let mut queue = self.queue.lock().unwrap();
        queue.flushing = true;
        self.changed.notify_all();
        let is_busy = |queue: &mut Queue| queue.sending || !queue.spans.is_empty();
        if self.changed.wait_timeout_while(queue, FLUSH_TIME, is_busy).unwrap().1.timed_out() {
            eprintln!("the last spans were not exported within {} s", FLUSH_TIME.as_secs());
        }
    }
}

pub fn new(to: Export) -> Arc<dyn Exporter> {
    let (thread, overflow_warning) = (Once::new(), Once::new());
    Arc::new(Batcher { to, queue: Mutex::default(), changed: Condvar::new(), thread, overflow_warning })
}
