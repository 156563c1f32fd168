// SPDX-License-Identifier: Apache-2.0
//! The release candidates of WASI that published Spin applications import.
use crate::guest::Guest;
use wasmtime::Result;
use wasmtime::component::Linker;

/// Links one imported interface. Returns false if it belongs to no supported snapshot.
pub fn add_to_linker(_linker: &mut Linker<Guest>, _import_name: &str) -> Result<bool> {
    Ok(false)
}
