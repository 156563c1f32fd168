// SPDX-License-Identifier: Apache-2.0
//! Parses and validates a core module, so that the conversions can trust its indices.
use crate::Result;
use wasmparser::types::Types;
use wasmparser::{Export, ExternalKind, FuncType, FunctionBody, Import, Parser, Payload, Validator, WasmFeatures};

pub struct CoreModule<'a> {
    pub bytes: &'a [u8],
    pub types: Types,
    pub imports: Vec<Import<'a>>,
    pub exports: Vec<Export<'a>>,
    /// A `component-type` section describes the module's imports and exports.
    pub has_world: bool,
    bodies: Vec<FunctionBody<'a>>,
}

impl<'a> CoreModule<'a> {
    pub fn parse(bytes: &'a [u8]) -> Result<Self> {
        let types = Validator::new_with_features(WasmFeatures::default()).validate_all(bytes)?;
        let mut module = Self { bytes, types, imports: vec![], exports: vec![], has_world: false, bodies: vec![] };
        for payload in Parser::new(0).parse_all(bytes) {
            match payload? {
                Payload::ImportSection(section) => {
                    module.imports = section.into_imports().collect::<wasmparser::Result<_>>()?
                }
                Payload::ExportSection(section) => {
                    module.exports = section.into_iter().collect::<wasmparser::Result<_>>()?
                }
                Payload::CodeSectionEntry(body) => module.bodies.push(body),
                Payload::CustomSection(section) => module.has_world |= section.name().starts_with("component-type"),
                _ => (),
            }
        }
        Ok(module)
    }

    pub fn exported_function(&self, name: &str) -> Option<u32> {
        self.exports.iter().find(|e| e.kind == ExternalKind::Func && e.name == name).map(|e| e.index)
    }

    pub fn function_count(&self) -> u32 {
        self.types.as_ref().function_count()
    }

    pub fn signature(&self, function: u32) -> &FuncType {
        self.types[self.types.as_ref().core_function_at(function)].unwrap_func()
    }

    /// Returns None for an imported function.
    pub fn body(&self, function: u32) -> Option<&FunctionBody<'a>> {
        let imported = self.function_count() as usize - self.bodies.len();
        self.bodies.get((function as usize).checked_sub(imported)?)
    }
}
