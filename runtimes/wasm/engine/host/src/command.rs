// SPDX-License-Identifier: Apache-2.0
//! A component that runs once and ends.
use crate::exports;
use crate::ffi::{Config, TRAPPED};
use crate::guest::{self, Guest, Loaded};
use crate::outbound::Outbound;
use crate::trace::{self, Span};
use wasmtime::component::{ComponentExportIndex, Instance, Val};
use wasmtime::{Result, Store};
use wasmtime_wasi::I32Exit;

/// Equal to engine/config for this kind, else the artifact is refused.
fn engine_config() -> wasmtime::Config {
    let mut c = wasmtime::Config::new();
    c.wasm_component_model(true);
    c
}

pub fn load(paths: &[String]) -> Result<Loaded> {
    Loaded::new(paths, wasmtime::Engine::new(&engine_config())?)
}

/// Calls wasi:cli/run, which has the same signature in all versions.
pub async fn call_run(
    store: &mut Store<Guest>, instance: Instance, run: ComponentExportIndex,
) -> Result<Result<(), ()>> {
    let run = instance.get_typed_func::<(), (Result<(), ()>,)>(&mut *store, &run)?;
    Ok(run.call_async(store, ()).await?.0)
}

/// An error as the result of what is called is exit code 1.
async fn call(c: &Loaded, function: Option<&str>, store: &mut Store<Guest>) -> Result<Result<(), ()>> {
    let pre = &c.pre[0];
    let instance = pre.instantiate_async(&mut *store).await?;
    let Some(name) = function.filter(|name| !name.starts_with("wasi:cli/run@")) else {
        let run = exports::find(pre.component(), function.unwrap_or("wasi:cli/run"), "run");
        let run = run.ok_or_else(|| wasmtime::format_err!("the component does not export wasi:cli/run"))?;
        return call_run(store, instance, run).await;
    };
    let export = instance.get_func(&mut *store, name);
    let export = export.ok_or_else(|| wasmtime::format_err!("the component exports no function \"{name}\""))?;
    let mut results = vec![Val::Bool(false); export.ty(&*store).results().len()];
    export.call_async(&mut *store, &[], &mut results).await?;
    Ok(if matches!(results.first(), Some(Val::Result(Err(_)))) { Err(()) } else { Ok(()) })
}

/// The exit code, and of a trap the message.
pub fn run(c: &Loaded, function: Option<&str>, config: &'static Config) -> Result<(i32, String)> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let mut context = guest::process_context(config);
    context.inherit_stdin().allow_blocking_current_thread(true);
    let mut store = guest::store(&c.engine, Outbound::new(config), context)?;
    config.before()?;
    let mut span = Span::component(None, config);
    let result = runtime.block_on(trace::scope(span.context(), call(c, function, &mut store)));
    runtime.shutdown_background(); /* a read of standard input may never end */
    let (code, message) = exit_status(result);
    span.set_error((code != 0).then_some("failed"));
    Ok((code, message))
}

pub fn exit_status(result: Result<Result<(), ()>>) -> (i32, String) {
    match result {
        Ok(result) => (result.is_err().into(), String::new()),
        Err(e) => match e.downcast_ref::<I32Exit>() {
            Some(exit) => (exit.0, String::new()),
            None => (TRAPPED, format!("{e:?}")),
        },
    }
}
