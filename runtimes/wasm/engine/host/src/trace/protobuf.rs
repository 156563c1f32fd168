// SPDX-License-Identifier: Apache-2.0
//! Encodes spans as the messages of opentelemetry/proto/trace/v1/trace.proto. This file is pure.
use super::{Attribute, Record};
use std::collections::BTreeMap;
use std::time::{SystemTime, UNIX_EPOCH};

const VARINT: u64 = 0;
const FIXED64: u64 = 1;
const LENGTH_DELIMITED: u64 = 2;
const STATUS_CODE_ERROR: u64 = 2;

#[derive(Default)]
struct Message(Vec<u8>);

impl Message {
    fn raw(mut self, bytes: &[u8]) -> Message {
        self.0.extend_from_slice(bytes);
        self
    }
    fn varint(mut self, mut value: u64) -> Message {
        while value >= 0x80 {
            self.0.push(value as u8 | 0x80);
            value >>= 7;
        }
        self.raw(&[value as u8])
    }
    fn number(self, field: u64, value: u64) -> Message {
        self.varint(field << 3 | VARINT).varint(value)
    }
    fn time(self, field: u64, time: SystemTime) -> Message {
        let nanoseconds = time.duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos() as u64;
        self.varint(field << 3 | FIXED64).raw(&nanoseconds.to_le_bytes())
    }
    fn bytes(self, field: u64, value: impl AsRef<[u8]>) -> Message {
        self.varint(field << 3 | LENGTH_DELIMITED).varint(value.as_ref().len() as u64).raw(value.as_ref())
    }
}

fn key_value(key: &str, value: &Attribute) -> Vec<u8> {
    let value = match value {
        Attribute::Text(text) => Message::default().bytes(1, text),
        Attribute::Number(number) => Message::default().number(3, (*number).into()),
    };
    Message::default().bytes(1, key).bytes(2, value.0).0
}

pub fn span(span: &Record) -> Vec<u8> {
    let mut message = Message::default()
        .bytes(1, span.context.trace_id.to_be_bytes())
        .bytes(2, span.context.span_id.to_be_bytes())
        .bytes(3, &span.context.state)
        .bytes(5, &span.name)
        .number(6, span.kind as u64)
        .time(7, span.start)
        .time(8, span.end);
    if let Some(parent_id) = span.parent_id {
        message = message.bytes(4, parent_id.to_be_bytes());
    }
    if let Some(error) = span.error {
        message = message.bytes(15, Message::default().bytes(2, error).number(3, STATUS_CODE_ERROR).0);
    }
    span.attributes.iter().fold(message, |message, (key, value)| message.bytes(9, key_value(key, value))).0
}

/// Returns an ExportTraceServiceRequest.
pub fn export_request(resource: &BTreeMap<String, String>, spans: &[Vec<u8>]) -> Vec<u8> {
    let attributes = resource.iter().map(|(key, value)| key_value(key, &Attribute::Text(value.clone())));
    let resource = attributes.fold(Message::default(), |message, attribute| message.bytes(1, attribute));
    let scope = Message::default().bytes(1, "oarsman");
    let scope_spans = spans.iter().fold(Message::default().bytes(1, scope.0), |message, span| message.bytes(2, span));
    let resource_spans = Message::default().bytes(1, resource.0).bytes(2, scope_spans.0);
    Message::default().bytes(1, resource_spans.0).0
}
