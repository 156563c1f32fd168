// SPDX-License-Identifier: Apache-2.0
//! Spin's runtime configuration.
use crate::ffi::Config;

pub fn load(_: &[Config]) -> wasmtime::Result<()> {
    wasmtime::ensure!(!std::fs::exists("/runtime-config.toml")?, "/runtime-config.toml is not supported yet");
    Ok(())
}
