// SPDX-License-Identifier: Apache-2.0
//! Writes blobs without ever calling finish, as wasmCloud's examples do. The path names the blob, and says in which order
//! the value and its stream are dropped. /read/NAME returns a blob.
use cloud::wasi::blobstore::blobstore;
use cloud::wasi::blobstore::types::{IncomingValue, OutgoingValue};
use wasip2::http::types::{Fields, IncomingRequest, OutgoingBody, OutgoingResponse, ResponseOutparam};

include!(concat!(env!("OUT_DIR"), "/bindings.rs"));

fn write(name: &str) {
    let value = OutgoingValue::new_outgoing_value();
    let stream = value.outgoing_value_write_body().unwrap();
    blobstore::create_container("c").unwrap().write_data(name, &value).unwrap();
    stream.blocking_write_and_flush(b"hel").unwrap();
    let value = Some(value).filter(|_| name != "value-first");
    stream.blocking_write_and_flush(b"lo").unwrap();
    match name {
        "trap" => std::process::abort(),
        "neither" => std::mem::forget((stream, value)),
        _ => drop((stream, value)),
    }
}

fn read(name: &str) -> Result<Vec<u8>, String> {
    IncomingValue::incoming_value_consume_sync(blobstore::get_container("c")?.get_data(name, 0, u64::MAX)?)
}

struct Blobs;
wasip2::http::proxy::export!(Blobs);

impl wasip2::exports::http::incoming_handler::Guest for Blobs {
    fn handle(request: IncomingRequest, out: ResponseOutparam) {
        let path = request.path_with_query().unwrap();
        let content = path.strip_prefix("/read/").map(|name| read(name).unwrap_or_default());
        if content.is_none() {
            write(&path[1..]);
        }
        let response = OutgoingResponse::new(Fields::new());
        let body = response.body().unwrap();
        ResponseOutparam::set(out, Ok(response));
        body.write().unwrap().blocking_write_and_flush(&content.unwrap_or_default()).unwrap();
        OutgoingBody::finish(body, None).unwrap();
    }
}
