// SPDX-License-Identifier: Apache-2.0
//! Maps the ABI of wit-bindgen 0.2 to the unversioned `fermyon:spin` interfaces.
//!
//! Both lay out values in the same way, so the imports and the handler only need new names and a world. The old ABI
//! expects the host to free the response. That is left out, because an instance handles only one request.
use crate::Result;
use crate::core_module::CoreModule;
use std::collections::{BTreeSet, HashSet};
use std::ops::Range;
use wasm_encoder::reencode::{Reencode, RoundtripReencoder};
use wasm_encoder::{ExportSection, ImportSection, Module, RawSection};
use wasmparser::{Operator, Parser, Payload};
use wit_component::StringEncoding;
use wit_parser::Resolve;

/// Each entry has an old export, and the interface and the function that replace it.
const HANDLERS: [(&str, &str, &str); 2] = [
    ("handle-http-request", "inbound-http", "handle-request"),
    ("handle-redis-message", "inbound-redis", "handle-message"),
];
const ALLOCATOR: &str = "canonical_abi_realloc";

/// Returns the name of an old handler that the module exports.
pub fn find_handler(module: &CoreModule) -> Option<&'static str> {
    HANDLERS.into_iter().map(|(name, ..)| name).find(|name| module.exported_function(name).is_some())
}

/// Returns the interface and the function that replace an old import.
fn replacement<'a>(module: &'a str, function: &'a str) -> Option<(&'a str, &'a str)> {
    match module {
        "wasi-outbound-http" if function == "request" => Some(("http", "send-request")),
        "spin-config" => Some(("config", function)),
        "outbound-redis" => Some(("redis", function)),
        "outbound-pg" => Some(("postgres", function)),
        "outbound-mysql" => Some(("mysql", function)),
        "key-value" | "sqlite" | "llm" => Some((module, function)),
        _ => None,
    }
}

/// Lists an export's unconditional calls to functions without parameters and results, with their positions.
fn plain_calls(module: &CoreModule, export: &str) -> Result<Vec<(u32, Range<usize>)>> {
    let mut calls = Vec::new();
    let Some(body) = module.exported_function(export).and_then(|function| module.body(function)) else {
        return Ok(calls);
    };
    let mut reader = body.get_operators_reader()?;
    let mut depth = 0;
    while !reader.eof() {
        match reader.read_with_offset()? {
            (Operator::Block { .. } | Operator::Loop { .. } | Operator::If { .. } | Operator::TryTable { .. }, _) => {
                depth += 1
            }
            (Operator::End, _) => depth -= 1,
            (Operator::Call { function_index }, start) if depth == 0 => {
                let signature = module.signature(function_index);
                if signature.params().is_empty() && signature.results().is_empty() {
                    calls.push((function_index, start..reader.original_position()));
                }
            }
            _ => (),
        }
    }
    Ok(calls)
}

/// Unless it links a reactor, wasm-ld makes every export run libc's constructors and destructors. They call WASI, which
/// a component must not do while the host allocates in it. They are recognized as the plain calls that the allocator
/// has in common with the entry point, which still runs them.
fn remove_constructors_from_allocator(module: &CoreModule, entry: &str) -> Result<Vec<u8>> {
    const NOP: u8 = 0x01;
    let in_entry: HashSet<u32> = plain_calls(module, entry)?.into_iter().map(|(callee, _)| callee).collect();
    let mut bytes = module.bytes.to_vec();
    for (callee, instruction) in plain_calls(module, ALLOCATOR)? {
        if in_entry.contains(&callee) {
            bytes[instruction].fill(NOP);
        }
    }
    Ok(bytes)
}

fn embed_world(module: &mut Vec<u8>, items: BTreeSet<String>) -> Result<()> {
    let mut resolve = Resolve::default();
    let text = format!("{}world legacy {{ {} }}", include_str!("../wit/legacy.wit"), String::from_iter(items));
    let package = resolve.push_source("legacy.wit", &text)?;
    let world = resolve.select_world(&[package], None)?;
    Ok(wit_component::embed_component_metadata(module, &resolve, world, StringEncoding::UTF8)?)
}

/// Renames the old imports and, with `handler`, the old exports. A module without them stays as it is.
pub fn rewrite(module: &CoreModule, handler: Option<&str>) -> Result<Vec<u8>> {
    let (mut imports, mut exports, mut world) = (ImportSection::new(), ExportSection::new(), BTreeSet::new());
    for import in &module.imports {
        let ty = RoundtripReencoder.entity_type(import.ty)?;
        if let Some((interface, function)) = replacement(import.module, import.name) {
            world.insert(format!("import {interface};"));
            imports.import(&format!("fermyon:spin/{interface}"), function, ty);
        } else {
            imports.import(import.module, import.name, ty);
        }
    }
    for export in &module.exports {
        let mut name = export.name.to_owned();
        if let Some((_, interface, function)) = handler.and(HANDLERS.iter().find(|(old, ..)| *old == name)) {
            world.insert(format!("export {interface};"));
            name = format!("fermyon:spin/{interface}#{function}");
        }
        exports.export(&name, RoundtripReencoder.export_kind(export.kind)?, export.index);
    }
    if world.is_empty() {
        return Ok(module.bytes.to_vec());
    }
    let bytes = remove_constructors_from_allocator(module, handler.unwrap_or("_start"))?;
    let mut renamed = Module::new();
    for payload in Parser::new(0).parse_all(&bytes) {
        let payload = payload?;
        let Some((id, range)) = payload.as_section() else { continue };
        match payload {
            Payload::ImportSection(_) => renamed.section(&imports),
            Payload::ExportSection(_) => renamed.section(&exports),
            _ => renamed.section(&RawSection { id, data: &bytes[range] }),
        };
    }
    let mut renamed = renamed.finish();
    embed_world(&mut renamed, world)?;
    Ok(renamed)
}
