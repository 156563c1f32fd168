// SPDX-License-Identifier: Apache-2.0
//! OpenTelemetry traces of a Spin application. Most spans have the same names as in Spin.
//!
//! A handler's task carries the current context, which makes its host calls children of its span. While tracing is off,
//! a span is a null pointer. Spans contain no key, statement, prompt, query string or error text of a guest.
pub mod clients;
mod context;
pub mod http;
pub mod protobuf;
pub mod settings;

use context::Context;
use futures::future::Either;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::{Arc, OnceLock};
use std::time::SystemTime;

const TEXT_BYTES: usize = 1024;

/// The numbers are those of OTLP.
#[derive(Clone, Copy)]
pub enum Kind {
    Internal = 1,
    Server = 2,
    Client = 3,
    Consumer = 5,
}

pub enum Attribute {
    Text(String),
    Number(u16),
}

pub struct Record {
    context: Arc<Context>,
    parent_id: Option<u64>,
    name: String,
    kind: Kind,
    start: SystemTime,
    end: SystemTime,
    attributes: Vec<(&'static str, Attribute)>,
    error: Option<&'static str>,
}

pub trait Exporter: Send + Sync {
    /// Queues a span without waiting for the collector.
    fn export(self: Arc<Self>, span: &Record);
    fn flush(&self);
}

struct Tracer {
    sampler: settings::Sampler,
    exporter: Arc<dyn Exporter>,
}

pub type Parent = Option<Arc<Context>>;

static TRACER: OnceLock<Tracer> = OnceLock::new();
tokio::task_local!(static CURRENT: Parent);

pub fn configure(env: &BTreeMap<String, String>) -> wasmtime::Result<()> {
    let (settings, warnings) = settings::parse(env);
    warnings.iter().for_each(|warning| eprintln!("warning: {warning}"));
    if let Some((export, sampler)) = settings {
        let exporter = (crate::remote::clients()?.exporter)(export);
        TRACER.get_or_init(|| Tracer { sampler, exporter });
    }
    Ok(())
}

/// Waits briefly until the queued spans are exported. Call it before the process exits.
pub fn flush() {
    if let Some(tracer) = TRACER.get() {
        tracer.exporter.flush();
    }
}

fn is_on() -> bool {
    TRACER.get().is_some()
}

pub fn current() -> Parent {
    CURRENT.try_with(Parent::clone).ok().flatten()
}

pub fn scope<F: Future>(parent: Parent, work: F) -> impl Future<Output = F::Output> {
    CURRENT.scope(parent, work)
}

pub fn inject(parent: Parent, headers: &mut ::http::HeaderMap) {
    if let Some(context) = parent {
        context.set_headers(headers);
    }
}

/// Records a guest's call to the host.
pub fn call<T, E>(name: &'static str, work: impl Future<Output = Result<T, E>>) -> impl Future<Output = Result<T, E>> {
    let Some(parent) = current() else { return Either::Left(work) };
    Either::Right(Box::pin(Span::new(Some(&parent), Kind::Client, || name.into()).run(work)))
}

fn truncated(mut text: String) -> String {
    text.truncate(text.floor_char_boundary(TEXT_BYTES));
    text
}

fn random_id() -> u64 {
    getrandom::u64().unwrap_or_default().max(1)
}

/// A span ends when it is dropped.
#[derive(Default)]
pub struct Span(Option<Box<Record>>);

impl Span {
    fn new(parent: Option<&Context>, kind: Kind, name: impl FnOnce() -> String) -> Span {
        TRACER.get().map_or(Span(None), |tracer| Span::start(tracer, parent, kind, name()))
    }

    fn start(tracer: &Tracer, parent: Option<&Context>, kind: Kind, name: String) -> Span {
        let new_trace = || u128::from(random_id()) << 64 | u128::from(random_id());
        let (trace_id, now) = (parent.map_or_else(new_trace, |parent| parent.trace_id), SystemTime::now());
        let context = Context {
            trace_id,
            span_id: random_id(),
            sampled: tracer.sampler.samples(trace_id, parent.map(|parent| parent.sampled)),
            state: parent.map(|parent| parent.state.clone()).unwrap_or_default(),
        };
        Span(Some(Box::new(Record {
            context: context.into(),
            parent_id: parent.map(|parent| parent.span_id),
            name: truncated(name),
            kind,
            start: now,
            end: now,
            attributes: vec![],
            error: None,
        })))
    }

    pub fn message(system: &str, topic: &str) -> Span {
        let mut span = Span::new(None, Kind::Consumer, || format!("{topic} receive"));
        span.text("messaging.system", system);
        span.text("messaging.operation", "receive");
        span
    }

    /// Starts the span of a component's execution, which may outlast the response.
    pub fn component(parent: Parent, config: &crate::ffi::Config) -> Span {
        Span::new(parent.as_deref(), Kind::Internal, || format!("execute_wasm_component {}", config.id()))
    }

    pub fn context(&self) -> Parent {
        self.0.as_ref().map(|record| record.context.clone())
    }

    pub fn text(&mut self, key: &'static str, value: impl Display) {
        if let Some(record) = &mut self.0 {
            record.attributes.push((key, Attribute::Text(truncated(value.to_string()))));
        }
    }

    fn number(&mut self, key: &'static str, value: u16) {
        if let Some(record) = &mut self.0 {
            record.attributes.push((key, Attribute::Number(value)));
        }
    }

    pub fn set_error(&mut self, error: Option<&'static str>) {
        if let Some(record) = &mut self.0 {
            record.error = error;
        }
    }

    /// Runs the work within this span, and ends the span with its result.
    pub async fn run<T, E>(mut self, work: impl Future<Output = Result<T, E>>) -> Result<T, E> {
        self.set_error(Some("cancelled"));
        let result = scope(self.context(), work).await;
        self.set_error(result.is_err().then_some("failed"));
        result
    }
}

impl Drop for Span {
    fn drop(&mut self) {
        if let Some(record) = self.0.as_mut().filter(|record| record.context.sampled)
            && let Some(tracer) = TRACER.get()
        {
            record.end = SystemTime::now().max(record.start);
            tracer.exporter.clone().export(record);
        }
    }
}
