// SPDX-License-Identifier: Apache-2.0
//! Fuzzes the parsers that the engine's host has itself: PostgreSQL's binary values, MQTT's framing and addresses, the
//! output of a Wagi program, and trace headers. The first byte of the input selects one.
//!
//! Their files are compiled here beside stand-ins for the rest of the host, so that Wasmtime need not be built. No input
//! may panic, because that ends the application's process.
#![allow(dead_code)] // The files have more than their parsers.

extern crate self as tokio_postgres;
extern crate self as wasmtime_wasi_http;

#[path = "../../../../runtimes/wasm/engine/host/src/trace/context.rs"]
mod context;
#[path = "../../../../runtimes/wasm/engine/host/src/brokers/mqtt.rs"]
mod mqtt;
#[path = "../../../../runtimes/wasm/engine/host/src/databases/postgres_decode.rs"]
mod postgres_decode;
mod stand_ins;
#[path = "../../../../runtimes/wasm/engine/host/src/serve/wagi.rs"]
mod wagi;

use bytes::Bytes;
use futures::FutureExt;
use http::{HeaderMap, HeaderValue};
use mqtt::Incoming;
use rumqttc::Packet;
use stand_ins::*;
use tokio::io::AsyncReadExt;

const MQTT_MAX_BYTES: usize = 70_000;
static MQTT_PADDING: [u8; 2 * MQTT_MAX_BYTES] = [0; _];

/// The input is the OID of a type in two bytes, and a value.
fn fuzz_postgres(input: &[u8]) {
    let Some((oid, value)) = input.split_first_chunk() else { return };
    let Some(column_type) = types::Type::from_oid(u16::from_be_bytes(*oid).into()) else { return };
    let row = Row { column: Column(column_type), value: value.to_vec() };
    postgres_decode::describe(&row.column);
    match postgres_decode::decode_row(&row) {
        Ok(values) => assert_eq!(values.len(), 1),
        Err(message) => assert!(message.starts_with("column ")),
    }
}

/// Zeros follow the input, so that a short one can announce a large packet. No payload exceeds the limit.
fn fuzz_mqtt_packets(input: &[u8]) {
    let mut stream = input.chain(&MQTT_PADDING[..]);
    while let Ok(incoming) = mqtt::receive(&mut stream, MQTT_MAX_BYTES).now_or_never().expect("a slice never blocks") {
        if let Incoming::Packet(Packet::Publish(message)) | Incoming::TooLarge(message) = incoming {
            assert!(message.payload.len() <= MQTT_MAX_BYTES);
        }
    }
}

fn fuzz_mqtt_address(input: &[u8]) {
    if let Ok(options) = mqtt::Options::parse(&String::from_utf8_lossy(input), "", "", 0) {
        assert!(!options.endpoint.host.is_empty());
    }
}

fn fuzz_wagi(input: &[u8]) {
    if let Ok(response) = wagi::response(&Bytes::copy_from_slice(input)) {
        assert!(input.ends_with(response.body()) && !response.headers().contains_key("status"));
    }
}

/// The first line is traceparent, and the others are tracestate. An accepted context survives a round trip.
fn fuzz_trace_context(input: &[u8]) {
    let mut headers = HeaderMap::new();
    for (index, line) in input.split(|byte| *byte == b'\n').take(8).enumerate() {
        let Ok(value) = HeaderValue::from_bytes(line) else { return };
        headers.append(if index == 0 { "traceparent" } else { "tracestate" }, value);
    }
    let Some(first) = context::Context::from_headers(&headers) else { return };
    first.set_headers(&mut headers);
    let second = context::Context::from_headers(&headers).expect("our own headers are valid");
    assert_eq!((first.trace_id, first.span_id, first.sampled), (second.trace_id, second.span_id, second.sampled));
    assert_eq!(first.state, second.state);
}

/// # Safety
/// `data` points to `len` readable bytes.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn fuzz_spin_services(data: *const u8, len: usize) {
    // SAFETY: the caller guarantees it.
    match unsafe { std::slice::from_raw_parts(data, len) } {
        [b'p', input @ ..] => fuzz_postgres(input),
        [b'm', input @ ..] => fuzz_mqtt_packets(input),
        [b'a', input @ ..] => fuzz_mqtt_address(input),
        [b'w', input @ ..] => fuzz_wagi(input),
        [b't', input @ ..] => fuzz_trace_context(input),
        _ => (),
    }
}
