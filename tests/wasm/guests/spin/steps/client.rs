// SPDX-License-Identifier: Apache-2.0
//! The steps that send requests with bodies, or with deadlines.
use super::{describe, finish, request_for, write};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use wasip2::clocks::monotonic_clock::subscribe_duration;
use wasip2::http::outgoing_handler::handle;
use wasip2::http::types::*;

/// Zero means no timeout.
static TIMEOUT_NS: AtomicU64 = AtomicU64::new(0);

pub fn set_timeouts(ms: u64) {
    TIMEOUT_NS.store(ms * 1_000_000, Relaxed);
}

pub fn options() -> Option<RequestOptions> {
    let timeout = Some(TIMEOUT_NS.load(Relaxed)).filter(|ns| *ns > 0)?;
    let options = RequestOptions::new();
    options.set_connect_timeout(Some(timeout)).unwrap();
    options.set_first_byte_timeout(Some(timeout)).unwrap();
    options.set_between_bytes_timeout(Some(timeout)).unwrap();
    Some(options)
}

/// Gives a request up when the timeout has passed, as SDKs do that have their own timers.
pub fn cancel(url: &str) {
    let pending = handle(request_for(url, Fields::new()), None).unwrap();
    subscribe_duration(TIMEOUT_NS.load(Relaxed)).block();
    drop(pending);
}

fn receive(pending: FutureIncomingResponse) -> Result<IncomingResponse, ErrorCode> {
    pending.subscribe().block();
    pending.get().unwrap().unwrap()
}

fn begin(url: &str, headers: &[(&str, &str)]) -> (Option<(OutputStream, OutgoingBody)>, FutureIncomingResponse) {
    let fields = Fields::new();
    headers.iter().for_each(|(name, value)| fields.append(name, value.as_bytes()).unwrap());
    let request = request_for(url, fields);
    request.set_method(&Method::Post).unwrap();
    let body = request.body().map(|body| (body.write().unwrap(), body)).ok();
    (body, handle(request, None).unwrap())
}

/// Sends "data". With the header content-length, it waits for the response without finishing the body.
pub fn post(url: &str, headers: &[(&str, &str)]) -> String {
    let (mut body, pending) = begin(url, headers);
    // A failed request has closed the stream, and its response has the cause.
    let is_written = body.as_ref().unwrap().0.blocking_write_and_flush(b"data").is_ok();
    if is_written && headers.iter().all(|(name, _)| *name != "content-length") {
        finish(&mut body);
    }
    describe(receive(pending))
}

fn read_exactly(stream: &InputStream, count: usize) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    while bytes.len() < count {
        bytes.extend(stream.blocking_read((count - bytes.len()) as u64).ok()?);
    }
    Some(bytes)
}

fn read_message(stream: &InputStream) -> Option<String> {
    let prefix = read_exactly(stream, 5)?;
    let length = u32::from_be_bytes(prefix[1..].try_into().unwrap());
    String::from_utf8(read_exactly(stream, length as usize)?).ok()
}

/// Calls a bidirectional method. Each of three messages waits for the reply to the one before it.
pub fn grpc(url: &str) -> Result<String, ErrorCode> {
    let message = |text: &str| [&[0][..], &(text.len() as u32).to_be_bytes(), text.as_bytes()].concat();
    let (mut request, pending) = begin(url, &[("content-type", "application/grpc"), ("te", "trailers")]);
    write(&mut request, &message("one"));
    let body = receive(pending)?.consume().unwrap();
    let (stream, mut words) = (body.stream().unwrap(), Vec::new());
    for next in ["two", "three"] {
        words.extend(read_message(&stream));
        write(&mut request, &message(next));
    }
    finish(&mut request);
    words.extend(std::iter::from_fn(|| read_message(&stream)));
    drop(stream);
    let trailers = IncomingBody::finish(body);
    trailers.subscribe().block();
    let trailers = trailers.get().unwrap().unwrap()?.map(|fields| fields.entries()).unwrap_or_default();
    words.extend(trailers.iter().map(|(name, value)| format!("{name}={}", String::from_utf8_lossy(value))));
    Ok(words.join(" "))
}
