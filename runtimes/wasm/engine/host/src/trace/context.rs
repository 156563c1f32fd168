// SPDX-License-Identifier: Apache-2.0
//! W3C Trace Context: the headers traceparent and tracestate. This file is pure.
use http::{HeaderMap, HeaderValue};

const STATE_BYTES: usize = 1024;

pub struct Context {
    pub trace_id: u128,
    pub span_id: u64,
    pub sampled: bool,
    pub state: String,
}

impl Context {
    /// Returns None for an invalid header, so that a new trace begins.
    pub fn from_headers(headers: &HeaderMap) -> Option<Context> {
        let mut fields = headers.get("traceparent")?.to_str().ok()?.split('-');
        let mut hex = |digits: usize| {
            let field = fields.next().filter(|field| field.bytes().all(|b| matches!(b, b'0'..=b'9' | b'a'..=b'f')))?;
            u128::from_str_radix(field, 16).ok().filter(|_| field.len() == digits)
        };
        let (version, trace_id, span_id, flags) = (hex(2)?, hex(32)?, hex(16)? as u64, hex(2)?);
        if version == 0xff || (version == 0 && fields.next().is_some()) || trace_id == 0 || span_id == 0 {
            return None;
        }
        let state: Vec<_> = headers.get_all("tracestate").iter().filter_map(|value| value.to_str().ok()).collect();
        let state = Some(state.join(",")).filter(|state| state.len() <= STATE_BYTES).unwrap_or_default();
        Some(Context { trace_id, span_id, sampled: flags & 1 == 1, state })
    }

    pub fn set_headers(&self, headers: &mut HeaderMap) {
        let parent = format!("00-{:032x}-{:016x}-{:02x}", self.trace_id, self.span_id, u8::from(self.sampled));
        for (name, value) in [("traceparent", &parent), ("tracestate", &self.state)] {
            match HeaderValue::try_from(value) {
                Ok(value) if !value.is_empty() => drop(headers.try_insert(name, value)),
                _ => drop(headers.remove(name)),
            }
        }
    }
}
