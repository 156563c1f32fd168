// SPDX-License-Identifier: Apache-2.0
//! A WASI 0.2 handler that runs the steps in its query, such as "?respond=204&finish&get=URL". Steps append to an output,
//! which becomes the response unless a step has sent one. A URL cannot contain "&", so a nested query uses ";".
mod client;

use wasip2::http::types::*;
use wasip2::sockets::network::{IpAddressFamily, IpSocketAddress, Ipv4SocketAddress};
use wasip2::sockets::{instance_network::instance_network, ip_name_lookup, tcp_create_socket};

fn write(body: &mut Option<(OutputStream, OutgoingBody)>, bytes: &[u8]) {
    for chunk in bytes.chunks(4096) {
        body.as_ref().unwrap().0.blocking_write_and_flush(chunk).unwrap();
    }
}

fn finish(body: &mut Option<(OutputStream, OutgoingBody)>) {
    if let Some((stream, body)) = body.take() {
        drop(stream);
        OutgoingBody::finish(body, None).unwrap();
    }
}

/// The argument is "STATUS" or "STATUS,LENGTH".
fn respond(out: ResponseOutparam, argument: &str) -> Option<(OutputStream, OutgoingBody)> {
    let (status, length) = argument.split_once(',').unwrap_or((argument, ""));
    let headers = Fields::new();
    if !length.is_empty() {
        headers.append("content-length", length.as_bytes()).unwrap();
    }
    let response = OutgoingResponse::new(headers);
    response.set_status_code(status.parse().unwrap()).unwrap();
    let body = response.body().unwrap();
    ResponseOutparam::set(out, Ok(response));
    Some((body.write().unwrap(), body))
}

fn request_for(url: &str, headers: Fields) -> OutgoingRequest {
    let (request, url) = (OutgoingRequest::new(headers), url.replace(';', "&"));
    let mut target = url.as_str();
    if let Some((scheme, rest)) = url.split_once("://").filter(|_| !url.starts_with('/')) {
        let authority;
        (authority, target) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        request.set_scheme(Some(&if scheme == "https" { Scheme::Https } else { Scheme::Http })).unwrap();
        request.set_authority(Some(authority)).unwrap();
    }
    request.set_path_with_query(Some(target)).unwrap();
    request
}

fn send(url: &str) -> Result<IncomingResponse, ErrorCode> {
    let pending = wasip2::http::outgoing_handler::handle(request_for(url, Fields::new()), client::options())?;
    pending.subscribe().block();
    pending.get().unwrap().unwrap()
}

fn read(body: IncomingBody) -> String {
    let (stream, mut text) = (body.stream().unwrap(), String::new());
    loop {
        match stream.blocking_read(1 << 16) {
            Ok(bytes) => text += &String::from_utf8_lossy(&bytes),
            Err(wasip2::io::streams::StreamError::Closed) => return text,
            Err(_) => return text + " (broken)",
        }
    }
}

fn describe(response: Result<IncomingResponse, ErrorCode>) -> String {
    response.map_or_else(|error| format!("{error:?}"), |response| read(response.consume().unwrap()))
}

fn use_socket(step: &str, argument: &str) -> Result<(), wasip2::sockets::network::ErrorCode> {
    if step == "resolve" {
        let addresses = ip_name_lookup::resolve_addresses(&instance_network(), argument)?;
        addresses.subscribe().block();
        return addresses.resolve_next_address().map(drop);
    }
    let parsed: std::net::SocketAddrV4 = argument.parse().unwrap();
    let address =
        IpSocketAddress::Ipv4(Ipv4SocketAddress { port: parsed.port(), address: parsed.ip().octets().into() });
    let socket = tcp_create_socket::create_tcp_socket(IpAddressFamily::Ipv4)?;
    if step == "listen" {
        socket.start_bind(&instance_network(), address)?;
        socket.finish_bind()?;
        socket.start_listen()?;
        return socket.finish_listen();
    }
    socket.start_connect(&instance_network(), address)?;
    socket.subscribe().block();
    socket.finish_connect().map(drop)
}

struct Steps;
wasip2::http::proxy::export!(Steps);

impl wasip2::exports::http::incoming_handler::Guest for Steps {
    fn handle(request: IncomingRequest, out: ResponseOutparam) {
        let target = request.path_with_query().unwrap();
        let (mut out, mut body, mut output) = (Some(out), None, String::new());
        for step in target.split_once('?').unwrap_or_default().1.split_terminator('&') {
            match step.split_once('=').unwrap_or((step, "")) {
                ("print", text) => output += text,
                ("authority", _) => output += &request.authority().unwrap(),
                ("directories", _) => output
                    .extend(wasip2::filesystem::preopens::get_directories().into_iter().map(|(_, name)| name + " ")),
                ("respond", argument) => body = respond(out.take().unwrap(), argument),
                ("write", count) => write(&mut body, &vec![b'x'; count.parse().unwrap()]),
                ("finish", _) => finish(&mut body),
                ("leak", _) => std::mem::forget(body.take()),
                ("log-body", _) => {
                    let line = read(request.consume().unwrap()) + "\n";
                    wasip2::cli::stdout::get_stdout().blocking_write_and_flush(line.as_bytes()).unwrap();
                }
                ("timeout", ms) => client::set_timeouts(ms.parse().unwrap()),
                ("cancel", url) => client::cancel(url),
                ("get", url) => output += &describe(send(url)),
                ("status", url) => output += &send(url).map_or(0, |response| response.status()).to_string(),
                ("post", url) => output += &client::post(url, &[]),
                ("post-idempotent", url) => output += &client::post(url, &[("idempotency-key", "1")]),
                ("post-unfinished", url) => output += &client::post(url, &[("content-length", "4")]),
                ("grpc", url) => output += &client::grpc(url).unwrap_or_else(|error| format!("{error:?}")),
                ("recurse", _) => output += &describe(send(&target)),
                // All three responses are open before the first one is read.
                ("fan", url) => output += &[url; 3].map(send).map(describe).concat().len().to_string(),
                ("upload", url) => {
                    let request = request_for(url, Fields::new());
                    request.set_method(&Method::Post).unwrap();
                    body = request.body().map(|body| (body.write().unwrap(), body)).ok();
                    std::mem::forget(wasip2::http::outgoing_handler::handle(request, None));
                }
                (step @ ("connect" | "listen" | "resolve"), argument) => {
                    output += use_socket(step, argument).map_or_else(|error| error.name(), |()| "ok")
                }
                ("trap", _) => std::process::abort(),
                (unknown, _) => output += &format!("unknown step {unknown}"),
            }
        }
        if let Some(out) = out {
            body = respond(out, "200");
            write(&mut body, output.as_bytes());
        }
        finish(&mut body);
    }
}
