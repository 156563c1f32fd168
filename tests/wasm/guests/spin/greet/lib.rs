// SPDX-License-Identifier: Apache-2.0
//! A handler that logs the request's path and responds with the environment variable GREETING.

use wasip2::cli::{environment::get_environment, stdout::get_stdout};
use wasip2::http::types::{Fields, IncomingRequest, OutgoingBody, OutgoingResponse, ResponseOutparam};

struct Greet;
wasip2::http::proxy::export!(Greet);

impl wasip2::exports::http::incoming_handler::Guest for Greet {
    fn handle(request: IncomingRequest, out: ResponseOutparam) {
        let line = format!("{}\n", request.path_with_query().unwrap());
        get_stdout().blocking_write_and_flush(line.as_bytes()).unwrap();
        let (_, greeting) = get_environment().into_iter().find(|(name, _)| name == "GREETING").unwrap_or_default();
        let response = OutgoingResponse::new(Fields::new());
        let body = response.body().unwrap();
        ResponseOutparam::set(out, Ok(response));
        body.write().unwrap().blocking_write_and_flush(greeting.as_bytes()).unwrap();
        OutgoingBody::finish(body, None).unwrap();
    }
}
