// SPDX-License-Identifier: Apache-2.0
//! The spans of HTTP requests. They end with the head of the response.
use super::{Context, Kind, Span, current, inject, is_on};
use crate::outbound::endpoint::Endpoint;
use http::{HeaderMap, Request, StatusCode};
use std::net::SocketAddr;
use wasmtime_wasi_http::WasiBody;

impl Span {
    /// Continues the client's trace. `routed` has the headers that routing has produced.
    pub fn inbound(request: &Request<WasiBody>, routed: &HeaderMap, client: SocketAddr) -> Span {
        if !is_on() {
            return Span::default();
        }
        let (method, route) = (request.method(), routed.get("spin-matched-route").and_then(|r| r.to_str().ok()));
        let name = || route.map_or_else(|| method.to_string(), |route| format!("{method} {route}"));
        let mut span = Span::new(Context::from_headers(request.headers()).as_ref(), Kind::Server, name);
        span.begin_request(request);
        span.text("network.peer.address", client.ip().to_canonical());
        span.number("network.peer.port", client.port());
        if let Some(route) = route {
            span.text("http.route", route);
        }
        span
    }

    /// Also sets the request's traceparent.
    pub fn outbound(request: &mut Request<WasiBody>) -> Span {
        let Some(parent) = current() else { return Span::default() };
        let mut span = Span::new(Some(&parent), Kind::Client, || request.method().to_string());
        span.begin_request(request);
        if let Ok(Endpoint { host, port, .. }) = Endpoint::of(request.uri()) {
            span.text("server.address", host);
            span.number("server.port", port);
        }
        inject(span.context(), request.headers_mut());
        span
    }

    fn begin_request(&mut self, request: &Request<WasiBody>) {
        self.text("http.request.method", request.method());
        self.text("url.scheme", request.uri().scheme_str().unwrap_or_default());
        self.text("url.path", request.uri().path());
        self.set_error(Some("no response"));
    }

    pub fn end_with(mut self, status: StatusCode) {
        self.number("http.response.status_code", status.as_u16());
        self.set_error(status.is_server_error().then_some("server error"));
    }
}
