/* SPDX-License-Identifier: Apache-2.0 */
/*
 * convert.h - the conversions that engine/compiler implements in Rust.
 *
 * Each function borrows its input. It stores its output in ret, or an error message if it returns false. The caller
 * frees ret with wasm_byte_vec_delete().
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include <wasm.h>

/* Turns a core module into a command component or a handler. A module without such an entry point stays unchanged. */
bool convert_to_component(const wasm_byte_vec_t *module, bool command, wasm_byte_vec_t *ret);
bool convert_toml_to_json(const wasm_byte_vec_t *toml, size_t max_depth, wasm_byte_vec_t *ret);
