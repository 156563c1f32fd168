// SPDX-License-Identifier: Apache-2.0
//! A handler for the WASI snapshot of November 2023. The path selects an operation, and the query is its argument.
wit_bindgen::generate!({ path: "handler.wit", world: "oarsman:test/handler", generate_all });
use wasi::http::outgoing_handler;
use wasi::http::types::*;

struct Handler;
export!(Handler);

impl exports::wasi::http::incoming_handler::Guest for Handler {
    fn handle(request: IncomingRequest, out: ResponseOutparam) {
        let target = request.path_with_query().unwrap();
        let text = match target.split_once('?').unwrap_or((&target, "")) {
            ("/timeout", argument) => fetch_with_timeout(argument).into(),
            ("/trailers", _) => trailers(request),
            _ => options().into(),
        };
        let response = OutgoingResponse::new(Fields::new());
        let body = response.body().unwrap();
        ResponseOutparam::set(out, Ok(response));
        body.write().unwrap().blocking_write_and_flush(&text).unwrap();
        OutgoingBody::finish(body, None).unwrap();
    }
}

fn options() -> String {
    let options = RequestOptions::new();
    options.set_connect_timeout_ms(Some(1)).unwrap();
    options.set_first_byte_timeout_ms(Some(2)).unwrap();
    options.set_between_bytes_timeout_ms(Some(3)).unwrap();
    format!("{:?}", [options.connect_timeout_ms(), options.first_byte_timeout_ms(), options.between_bytes_timeout_ms()])
}

/// The argument is AUTHORITY,MILLISECONDS.
fn fetch_with_timeout(argument: &str) -> String {
    let (authority, timeout) = argument.split_once(',').unwrap();
    let (request, options) = (OutgoingRequest::new(Fields::new()), RequestOptions::new());
    request.set_scheme(Some(&Scheme::Http)).unwrap();
    request.set_authority(Some(authority)).unwrap();
    request.set_path_with_query(Some("/")).unwrap();
    options.set_first_byte_timeout_ms(Some(timeout.parse::<u64>().unwrap() * 1_000_000)).unwrap();
    let future = outgoing_handler::handle(request, Some(options)).unwrap();
    future.subscribe().block();
    format!("{:?}", future.get().unwrap().unwrap().map(|response| response.status()))
}

fn trailers(request: IncomingRequest) -> Vec<u8> {
    let future = IncomingBody::finish(request.consume().unwrap());
    future.subscribe().block();
    future.get().unwrap().unwrap().map(|fields| fields.get("x-sum").concat()).unwrap_or_default()
}
