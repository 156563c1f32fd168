// SPDX-License-Identifier: Apache-2.0
//! These functions mirror `compile/convert.h`.
use crate::{Result, componentize, toml_json};
use std::error::Error;
use wasmtime_c_api::wasm_byte_vec_t;

fn finish(result: Result<Vec<u8>>, ret: &mut wasm_byte_vec_t) -> bool {
    let succeeded = result.is_ok();
    ret.set_buffer(result.unwrap_or_else(|error| {
        let causes = std::iter::successors(Some(&*error as &(dyn Error + 'static)), |&cause| cause.source());
        causes.map(ToString::to_string).collect::<Vec<_>>().join(": ").into_bytes()
    }));
    succeeded
}

#[unsafe(no_mangle)]
pub extern "C" fn convert_to_component(module: &wasm_byte_vec_t, command: bool, ret: &mut wasm_byte_vec_t) -> bool {
    finish(componentize::convert(module.as_slice(), command), ret)
}

#[unsafe(no_mangle)]
pub extern "C" fn convert_toml_to_json(toml: &wasm_byte_vec_t, max_depth: usize, ret: &mut wasm_byte_vec_t) -> bool {
    finish(toml_json::convert(toml.as_slice(), max_depth).map(String::into_bytes), ret)
}
