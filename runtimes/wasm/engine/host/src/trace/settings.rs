// SPDX-License-Identifier: Apache-2.0
//! Reads the OTEL_* environment variables. This file is pure.
//!
//! A mistake in them is a warning and never stops the application. Warnings quote no value, which may be a credential.
use crate::remote::service::{below, parse_url};
use http::{HeaderMap, HeaderName, HeaderValue};
use std::collections::BTreeMap;
use std::time::Duration;

pub struct Export {
    pub url: url::Url,
    pub grpc: bool,
    pub headers: HeaderMap,
    pub resource: BTreeMap<String, String>,
    pub timeout: Duration,
    pub delay: Duration,
    pub queue_spans: usize,
    pub batch_spans: usize,
}

pub struct Sampler {
    follows_parent: bool,
    ratio: f64,
}

impl Sampler {
    pub fn samples(&self, trace_id: u128, parent_is_sampled: Option<bool>) -> bool {
        let by_ratio = (trace_id as u64 >> 1) < (self.ratio * (1u64 << 63) as f64) as u64;
        parent_is_sampled.filter(|_| self.follows_parent).unwrap_or(by_ratio)
    }
}

/// Parses "key=value,key=value" with percent-encoded values.
fn pairs(text: &str) -> Option<Vec<(String, String)>> {
    let pair = |entry: &str| {
        let (key, value) = entry.split_once('=')?;
        Some((key.trim().into(), percent_encoding::percent_decode_str(value.trim()).decode_utf8().ok()?.into()))
    };
    text.split(',').filter(|entry| !entry.trim().is_empty()).map(pair).collect()
}

fn headers(text: &str) -> Option<HeaderMap> {
    let mut headers = HeaderMap::new();
    for (name, value) in pairs(text)? {
        headers.try_insert(HeaderName::try_from(name).ok()?, HeaderValue::try_from(value).ok()?).ok()?;
    }
    Some(headers)
}

/// Kubernetes sets such variables for a Service with a name like "otel-collector".
fn is_service_link(name: &str, value: &str) -> bool {
    ["_SERVICE_HOST", "_SERVICE_PORT", "_PORT_"].iter().any(|part| name.contains(part))
        || (name.ends_with("_PORT") && value.contains("://"))
}

struct Reader<'a> {
    unread: BTreeMap<&'a str, &'a str>,
    warnings: Vec<String>,
}

impl Reader<'_> {
    fn take<T>(&mut self, name: &str, expected: &str, parse: impl Fn(&str) -> Option<T>) -> Option<T> {
        let value = parse(self.unread.remove(name)?);
        if value.is_none() {
            self.warnings.push(format!("{name} is ignored: it must be {expected}"));
        }
        value
    }

    fn number(&mut self, name: &str, default: u32) -> u32 {
        self.take(name, "a positive number", |text| text.parse().ok().filter(|&n| n > 0)).unwrap_or(default)
    }

    fn is_one_of(&mut self, name: &str, yes: &str, no: &str) -> Option<bool> {
        let parse = |text: &str| [no, yes].iter().position(|known| text.eq_ignore_ascii_case(known)).map(|i| i == 1);
        self.take(name, &format!("{yes} or {no}"), parse)
    }

    /// Returns the variable that applies. The one for traces overrides the one for all signals.
    fn otlp(&mut self, suffix: &str) -> String {
        let [general, specific] = ["", "TRACES_"].map(|signal| format!("OTEL_EXPORTER_OTLP_{signal}{suffix}"));
        if !self.unread.contains_key(&*specific) {
            return general;
        }
        self.unread.remove(&*general);
        specific
    }

    fn sampler(&mut self) -> Sampler {
        let parse = |text: &str| {
            let root = text.strip_prefix("parentbased_");
            let ratio = match root.unwrap_or(text) {
                "always_on" => Some(1.0),
                "always_off" => Some(0.0),
                "traceidratio" => None,
                _ => return None,
            };
            Some((root.is_some(), ratio))
        };
        let expected = "always_on, always_off or traceidratio, optionally after parentbased_";
        let (follows_parent, ratio) = self.take("OTEL_TRACES_SAMPLER", expected, parse).unwrap_or((true, Some(1.0)));
        let fraction = |text: &str| text.parse().ok().filter(|ratio| (0.0..=1.0).contains(ratio));
        let argument = self.take("OTEL_TRACES_SAMPLER_ARG", "a number from 0 to 1", fraction);
        Sampler { follows_parent, ratio: ratio.or(argument).unwrap_or(1.0) }
    }

    fn resource(&mut self) -> BTreeMap<String, String> {
        let mut resource = BTreeMap::from([("service.name".into(), "spin".into())]);
        resource.extend(self.take("OTEL_RESOURCE_ATTRIBUTES", "a list of key=value", pairs).unwrap_or_default());
        resource.extend(self.unread.remove("OTEL_SERVICE_NAME").map(|name| ("service.name".into(), name.into())));
        resource
    }

    fn export(&mut self) -> Option<Export> {
        if self.unread.contains_key("OTEL_EXPORTER_OTLP_ENDPOINT") {
            self.warnings.push("OTEL_EXPORTER_OTLP_ENDPOINT: only traces are exported, not metrics or logs".into());
        }
        let endpoint = self.otlp("ENDPOINT");
        let url = self.take(&endpoint, "an http:// or https:// URL without a user", |text| parse_url(text).ok())?;
        let [protocol, header_list, timeout] = ["PROTOCOL", "HEADERS", "TIMEOUT"].map(|suffix| self.otlp(suffix));
        let grpc = self.is_one_of(&protocol, "grpc", "http/protobuf").unwrap_or(false);
        let queue_spans = self.number("OTEL_BSP_MAX_QUEUE_SIZE", 2048);
        self.take("OTEL_PROPAGATORS", "tracecontext", |text| (text == "tracecontext").then_some(()));
        Some(Export {
            url: if endpoint.contains("TRACES") { url } else { below(&url, "v1/traces") },
            grpc,
            headers: self.take(&header_list, "a list of name=value", headers).unwrap_or_default(),
            resource: self.resource(),
            timeout: Duration::from_millis(self.number(&timeout, 10_000).into()),
            delay: Duration::from_millis(self.number("OTEL_BSP_SCHEDULE_DELAY", 5000).into()),
            queue_spans: queue_spans as usize,
            batch_spans: self.number("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", 512).min(queue_spans) as usize,
        })
    }
}

/// Returns the settings if tracing is on, and the warnings.
pub fn parse(env: &BTreeMap<String, String>) -> (Option<(Export, Sampler)>, Vec<String>) {
    let is_setting =
        |&(name, value): &(&str, &str)| name.starts_with("OTEL_") && !value.is_empty() && !is_service_link(name, value);
    let unread = env.iter().map(|(name, value)| (name.as_str(), value.trim())).filter(is_setting).collect();
    let mut reader = Reader { unread, warnings: vec![] };
    if reader.unread.remove("OTEL_SDK_DISABLED").is_some_and(|value| !value.eq_ignore_ascii_case("false")) {
        return (None, vec![]);
    }
    let is_wanted = reader.is_one_of("OTEL_TRACES_EXPORTER", "otlp", "none").unwrap_or(true);
    let settings = is_wanted.then(|| Some((reader.export()?, reader.sampler()))).flatten();
    let reason = if settings.is_some() { "it is not supported" } else { "only traces are supported, and they are off" };
    reader.warnings.extend(reader.unread.keys().map(|name| format!("{} is ignored: {reason}", name.escape_debug())));
    (settings, reader.warnings)
}
