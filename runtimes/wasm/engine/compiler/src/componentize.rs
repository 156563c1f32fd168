// SPDX-License-Identifier: Apache-2.0
//! Turns a core module of a Spin application into a component, with wasmtime's adapter for WASI 0.1.
use crate::core_module::CoreModule;
use crate::{Result, legacy, relocate};
use wasi_preview1_component_adapter_provider::{
    WASI_SNAPSHOT_PREVIEW1_ADAPTER_NAME, WASI_SNAPSHOT_PREVIEW1_COMMAND_ADAPTER, WASI_SNAPSHOT_PREVIEW1_REACTOR_ADAPTER,
};
use wit_component::ComponentEncoder;

/// With `command`, `_start` becomes `wasi:cli/run`. A handler's `_start` is never called, as in Spin.
///
/// A module without an entry point for its role is returned unchanged, so that the scanner can list its exports.
pub fn convert(bytes: &[u8], command: bool) -> Result<Vec<u8>> {
    let module = CoreModule::parse(bytes)?;
    let exports_run = module.exports.iter().any(|export| export.name.contains("wasi:cli/run"));
    let calls_start = command && !exports_run && module.exported_function("_start").is_some();
    let legacy_handler = legacy::find_handler(&module).filter(|_| !command);
    if !(calls_start || legacy_handler.is_some() || module.has_world) {
        return Ok(bytes.to_vec());
    }
    let rewritten = if calls_start && relocate::applies_to(&module) {
        relocate::rewrite(&module)?
    } else {
        legacy::rewrite(&module, legacy_handler)?
    };
    let adapter =
        if calls_start { WASI_SNAPSHOT_PREVIEW1_COMMAND_ADAPTER } else { WASI_SNAPSHOT_PREVIEW1_REACTOR_ADAPTER };
    Ok(ComponentEncoder::default()
        .module(&rewritten)?
        .adapter(WASI_SNAPSHOT_PREVIEW1_ADAPTER_NAME, adapter)?
        .encode()?)
}
