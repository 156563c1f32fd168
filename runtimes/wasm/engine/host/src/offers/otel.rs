// SPDX-License-Identifier: Apache-2.0
//! wasi:otel. A guest's own telemetry is discarded. Spin's shim does not offer this experimental interface.
use std::sync::Once;
use wasmtime::Result;
use wasmtime::component::{Linker, Val};

fn result_of(function: &str) -> Val {
    if function == "export" {
        return Val::Result(Ok(None));
    }
    // OpenTelemetry uses identifiers of zeros for the absence of a span.
    Val::Record(vec![
        ("trace-id".into(), Val::String("0".repeat(32))),
        ("span-id".into(), Val::String("0".repeat(16))),
        ("trace-flags".into(), Val::Flags(vec![])),
        ("is-remote".into(), Val::Bool(false)),
        ("trace-state".into(), Val::List(vec![])),
    ])
}

pub fn add_to_linker<T: 'static>(linker: &mut Linker<T>, name: &str) -> Result<bool> {
    static WARNING: Once = Once::new();
    let Some(interface) = name.strip_suffix("@0.2.0-rc.2") else { return Ok(false) };
    let functions: &[&str] = match interface {
        "wasi:otel/logs" => &["on-emit"],
        "wasi:otel/metrics" => &["export"],
        "wasi:otel/tracing" => &["on-start", "on-end", "outer-span-context"],
        _ => return Ok(false),
    };
    let mut instance = linker.instance(name)?;
    for &function in functions {
        instance.func_new(function, move |_, _, _, results| {
            WARNING.call_once(|| eprintln!("wasi:otel: a guest's own telemetry is discarded"));
            results.fill_with(|| result_of(function));
            Ok(())
        })?;
    }
    Ok(true)
}
