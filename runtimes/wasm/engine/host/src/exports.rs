// SPDX-License-Identifier: Apache-2.0
//! Finds a component's entry points.
use wasmtime::component::{Component, ComponentExportIndex};

/// Orders the names of one interface by age: 0.2 before 0.3, and release candidates before their release.
fn version_order(name: &str) -> (bool, bool, &str) {
    (name.contains("@0.3."), !name.contains("-rc-"), name)
}

/// Finds a function of an exported interface. If `interface` has no version, the newest exported one is used, because a
/// toolchain for WASI 0.3 also exports a stub for WASI 0.2.
pub fn find(component: &Component, interface: &str, function: &str) -> Option<ComponentExportIndex> {
    let world = component.component_type();
    let names = world.exports(component.engine()).map(|(name, _)| name);
    let versions = names.filter(|name| *name == interface || name.split('@').next() == Some(interface));
    let instance = component.get_export_index(None, versions.max_by_key(|name| version_order(name))?)?;
    component.get_export_index(Some(&instance), function)
}
