// SPDX-License-Identifier: Apache-2.0
//! Spin's Rust SDK 1.4 and 1.5 use this version of wit-bindgen, which writes an old encoding of the module's world.
wit_bindgen::generate!({ inline: "
    package fermyon:spin
    interface config {
        variant error { provider(string), invalid-key(string), invalid-schema(string), other(string) }
        get-config: func(key: string) -> result<string, error>
    }
    interface http-types {
        type pairs = list<tuple<string, string>>
        enum method { get, post, put, delete, patch, head, options }
        record request { method: method, uri: string, headers: pairs, params: pairs, body: option<list<u8>> }
        record response { status: u16, headers: option<pairs>, body: option<list<u8>> }
    }
    interface inbound-http {
        use http-types.{request, response}
        handle-request: func(req: request) -> response
    }
    world reactor { import config export inbound-http }
" });
use exports::fermyon::spin::inbound_http::{InboundHttp, Request, Response};

struct Handler;
export_reactor!(Handler);

impl InboundHttp for Handler {
    fn handle_request(request: Request) -> Response {
        let value = fermyon::spin::config::get_config(&request.uri[1..]);
        Response { status: 200, headers: None, body: value.ok().map(String::into_bytes) }
    }
}
