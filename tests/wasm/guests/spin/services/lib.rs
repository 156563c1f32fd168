// SPDX-License-Identifier: Apache-2.0
//! Calls the synchronous interfaces of Spin and wasmCloud. A request is a script whose lines have tab-separated words. The
//! first line names an interface and the thing to open. Each further line is a call, and yields one line of the response.
use std::io::{Read, Write};
use wasip2::http::types::{Fields, IncomingRequest, OutgoingBody, OutgoingResponse, ResponseOutparam};

include!(concat!(env!("OUT_DIR"), "/bindings.rs"));
mod databases;
mod stores;
mod triggers;

type Calls<'a> = &'a [Vec<&'a str>];
type Outcome = Result<String, String>;

fn show(value: impl std::fmt::Debug) -> String {
    format!("{value:?}")
}

fn strings(words: &[&str]) -> Vec<String> {
    words.iter().map(|word| word.to_string()).collect()
}

fn each(calls: Calls, mut call: impl FnMut(&[&str]) -> String) -> Outcome {
    Ok(calls.iter().map(|words| call(words) + "\n").collect())
}

fn telemetry() -> String {
    use otel::wasi::otel::{metrics, tracing, types};
    let context = tracing::outer_span_context();
    tracing::on_start(&context);
    let resource = types::Resource { attributes: vec![], schema_url: None };
    show((context.span_id, metrics::export(&metrics::ResourceMetrics { resource, scope_metrics: vec![] })))
}

fn publish(address: &str, calls: Calls) -> Outcome {
    use sdk::fermyon::spin2_0_0::mqtt::{Connection, Qos};
    let connection = Connection::open(address, "app", "s3cret", 30).map_err(show)?;
    let qos = |level: &str| [Qos::AtMostOnce, Qos::AtLeastOnce, Qos::ExactlyOnce][level.parse::<usize>().unwrap()];
    each(calls, |words| show(connection.publish(words[0], &words[1].as_bytes().to_vec(), qos(words[2]))))
}

fn run(interface: &str, name: &str, calls: Calls) -> Outcome {
    match interface {
        "config1" => Ok(show(sdk::fermyon::spin::config::get_config(name))),
        "config" => Ok(show(cloud::wasi::config::runtime::get_all())),
        "llm1" => each(calls, |words| show(sdk::fermyon::spin::llm::infer(name, words[1], None))),
        "otel" => Ok(telemetry()),
        "mqtt" => publish(name, calls),
        "kv1" => stores::key_value(name, calls),
        "keyvalue" => stores::bucket(name, calls),
        "sqlite1" => stores::sqlite(name, calls),
        "blobstore" => each(calls, |words| stores::blob(name, words).unwrap_or_else(|e| format!("Err({e})"))),
        _ => databases::run(interface, name, calls),
    }
}

fn run_script(script: &str) -> Outcome {
    let lines: Vec<Vec<&str>> = script.lines().map(|line| line.split('\t').collect()).collect();
    run(lines[0][0], lines[0][1], &lines[1..])
}

struct Services;
wasip2::http::proxy::export!(Services);

impl wasip2::exports::http::incoming_handler::Guest for Services {
    fn handle(request: IncomingRequest, out: ResponseOutparam) {
        let mut script = String::new();
        request.consume().unwrap().stream().unwrap().read_to_string(&mut script).unwrap();
        let (Ok(text) | Err(text)) = run_script(&script);
        let response = OutgoingResponse::new(Fields::new());
        let body = response.body().unwrap();
        ResponseOutparam::set(out, Ok(response));
        body.write().unwrap().write_all(text.as_bytes()).unwrap();
        OutgoingBody::finish(body, None).unwrap();
    }
}
