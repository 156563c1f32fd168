// SPDX-License-Identifier: Apache-2.0
//! A handler for the WASI snapshot of October 2023. The path selects an operation, and the query is its argument.
mod sockets;

use futures::{SinkExt, StreamExt};
use spin_sdk::http::{self, Fields, IncomingRequest, Method, OutgoingResponse, Request, Response, ResponseOutparam};
use spin_sdk::wit::wasi::clocks::monotonic_clock;
use spin_sdk::wit::wasi::filesystem::preopens;
use spin_sdk::wit::wasi::filesystem::types::{Descriptor, DescriptorFlags, ErrorCode, Modes, OpenFlags, PathFlags};
use spin_sdk::wit::wasi::http::outgoing_handler;
use spin_sdk::wit::wasi::http::types::{IncomingBody, OutgoingBody, OutgoingRequest, RequestOptions, Scheme};
use spin_sdk::wit::wasi::io::poll::{poll_list, poll_one};

#[spin_sdk::http_component]
async fn handle(request: IncomingRequest, out: ResponseOutparam) {
    let target = request.path_with_query().unwrap();
    let (path, argument) = target.split_once('?').unwrap_or((&target, ""));
    let (mut status, headers) = (200, Fields::new(&[]));
    let text = match path {
        "/echo" => return echo(request, out).await,
        "/forward" | "/splice" => return copy(request, out, path == "/forward"),
        "/fetch" => fetch(argument, request.into_body().await.unwrap()).await,
        "/timeout" => fetch_with_timeout(argument),
        "/trailers" => trailers(request),
        "/file" => open(argument).map_or_else(|code| code.name().into(), |file| text(&file.read(100, 0).unwrap().0)),
        "/lock" => open(argument).unwrap().lock_shared().unwrap_err().name().into(),
        "/timers" => timers(),
        "/tcp" => sockets::tcp(),
        "/udp" => sockets::udp(),
        "/lookup" => sockets::lookup(argument),
        _ => {
            match path {
                "/status" => status = argument.parse().unwrap(),
                "/header" => headers.append(argument, b"100"),
                "/immutable" => request.headers().delete(argument),
                _ => (),
            }
            "hello".into()
        }
    };
    out.set_with_body(OutgoingResponse::new(status, &headers), text.into()).await.unwrap();
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into()
}

async fn echo(request: IncomingRequest, out: ResponseOutparam) {
    let headers = Fields::new(&["x-kept", "x-deleted", "x-echo"].map(|name| (name.into(), b"initial".into())));
    headers.delete("x-deleted");
    headers.set("x-echo", &request.headers().get("x-echo"));
    headers.append("x-echo", b"appended");
    let response = OutgoingResponse::new(201, &headers);
    let (mut input, mut output) = (request.into_body_stream(), response.take_body());
    out.set(response);
    while let Some(chunk) = input.next().await {
        output.send(chunk.unwrap()).await.unwrap();
    }
}

fn copy(request: IncomingRequest, out: ResponseOutparam, all: bool) {
    let response = OutgoingResponse::new(200, &Fields::new(&[]));
    let (incoming, outgoing) = (request.consume().unwrap(), response.write().unwrap());
    out.set(response);
    let (input, output) = (incoming.stream().unwrap(), outgoing.write().unwrap());
    let copied = if all { output.forward(input) } else { output.blocking_splice(input, 1) };
    // This traps unless the host has dropped the input stream.
    drop(incoming);
    output.blocking_write_and_flush(format!(" {}", copied.unwrap()).as_bytes()).unwrap();
    drop(output);
    OutgoingBody::finish(outgoing, None);
}

async fn fetch(url: &str, body: Vec<u8>) -> String {
    let request = Request::builder().method(Method::Post).uri(url).body(body).build();
    match http::send::<_, Response>(request).await {
        Ok(response) => format!("{} {}", response.status(), text(response.body())),
        Err(error) => format!("{error:?}"),
    }
}

/// The argument is AUTHORITY,MILLISECONDS.
fn fetch_with_timeout(argument: &str) -> String {
    let (authority, timeout) = argument.split_once(',').unwrap();
    let request =
        OutgoingRequest::new(&Method::Get, Some("/"), Some(&Scheme::Http), Some(authority), &Fields::new(&[]));
    let first_byte_timeout_ms = timeout.parse().ok();
    let options = RequestOptions { connect_timeout_ms: None, first_byte_timeout_ms, between_bytes_timeout_ms: None };
    let future = outgoing_handler::handle(request, Some(options)).unwrap();
    poll_one(&future.subscribe());
    format!("{:?}", future.get().unwrap().unwrap().map(|response| response.status()))
}

fn trailers(request: IncomingRequest) -> String {
    let future = IncomingBody::finish(request.consume().unwrap());
    poll_one(&future.subscribe());
    text(&future.get().unwrap().unwrap().get("x-sum").concat())
}

fn open(path: &str) -> Result<Descriptor, ErrorCode> {
    let (root, _) = preopens::get_directories().into_iter().find(|(_, name)| name == "/").unwrap();
    root.open_at(PathFlags::empty(), path, OpenFlags::empty(), DescriptorFlags::READ, Modes::READABLE)
}

/// Waits for a short duration, and then lists which of a distant and a past instant has arrived.
fn timers() -> String {
    let start = monotonic_clock::now();
    poll_one(&monotonic_clock::subscribe(1_000_000, false));
    let timers = [start + 3_600_000_000_000, start].map(|instant| monotonic_clock::subscribe(instant, true));
    format!("{:?}", poll_list(&timers.each_ref()))
}
