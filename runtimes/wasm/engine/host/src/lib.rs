// SPDX-License-Identifier: Apache-2.0
//! What runs: the C functions of the engine, and those of include/engine/component.h.
pub use wasmtime_c_api::*;

mod blobstore;
mod brokers;
mod command;
mod databases;
mod exports;
mod ffi;
mod guest;
mod imports;
mod keyvalue;
mod log;
mod offers;
mod outbound;
mod remote;
mod runtime_config;
mod serve;
mod snapshots;
mod spin_http;
mod sql;
mod tls;
mod trace;
mod variables;
