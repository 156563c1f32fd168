// SPDX-License-Identifier: Apache-2.0
//! The compiler's library contains the engine's C API and the conversions of `compile/convert.h`.
pub use wasmtime_c_api::*;

mod componentize;
mod core_module;
mod ffi;
mod legacy;
mod relocate;
mod toml_json;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;
