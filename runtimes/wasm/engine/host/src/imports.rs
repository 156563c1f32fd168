// SPDX-License-Identifier: Apache-2.0
//! Links a component's imports to their implementations.
//!
//! Toolchains import whole worlds, including unused interfaces. A known but unsupported interface is therefore linked
//! to stubs that trap when called. wasm/scan decides which names are known, before the component is compiled.
use crate::guest::Guest;
use crate::snapshots::released;
use crate::{offers, outbound, snapshots, spin_http};
use wasmtime::Result;
use wasmtime::component::types::ComponentItem as Item;
use wasmtime::component::{Component, Linker, ResourceType};

/// The resource type of unsupported interfaces. It is never instantiated.
struct StubResource;

/// Links one interface of WASI. Linking all of them would take 0.4 ms.
fn link_wasi(linker: &mut Linker<Guest>, name: &str) -> Result<bool> {
    let Some((interface, version)) = name.strip_prefix("wasi:").and_then(|name| name.split_once('@')) else {
        return Ok(false);
    };
    match version.get(..4) {
        _ if version.contains('-') => snapshots::add_to_linker(linker, name),
        Some("0.2.") => released::link_p2(&mut linker.instance(name)?, interface),
        Some("0.3.") => released::link_p3(&mut linker.instance(name)?, interface),
        _ => Ok(false),
    }
}

/// Links all imports. Returns true if the component imports a key-value, SQLite or blob store.
pub fn link(linker: &mut Linker<Guest>, component: &Component) -> Result<bool> {
    let (engine, world) = (component.engine(), component.component_type());
    let (mut unsupported, mut resources) = (Vec::new(), Vec::new());
    let mut stores = false;
    for (name, import) in world.imports(engine) {
        let Item::ComponentInstance(instance) = import.ty else { continue };
        stores |= ["key-value", "keyvalue", "sqlite", "blobstore"].iter().any(|s| name.contains(s));
        if link_wasi(linker, name)?
            || spin_http::add_to_linker(linker, name)?
            || offers::add_to_linker(linker, name, Guest::offers)?
        {
            outbound::accept_relative_urls(linker, name)?;
            offers::waive_finish(linker, name, instance.exports(engine).map(|(function, _)| function))?;
            let exports = instance.exports(engine);
            resources.extend(exports.filter_map(|(_, e)| if let Item::Resource(r) = e.ty { Some(r) } else { None }));
        } else {
            unsupported.push((name, instance));
        }
    }
    for (name, instance) in unsupported {
        let mut stubs = linker.instance(name)?;
        for (export, item) in instance.exports(engine) {
            let message = format!("{name}#{export} is not supported on this node");
            match item.ty {
                // A resource that a supported interface also exports is already defined there.
                Item::Resource(r) if resources.contains(&r) => (),
                Item::Resource(_) => stubs.resource(export, ResourceType::host::<StubResource>(), |_, _| Ok(()))?,
                Item::ComponentFunc(f) if f.async_() => stubs.func_new_concurrent(export, move |_, _, _, _| {
                    let message = message.clone();
                    Box::pin(async move { Err(wasmtime::Error::msg(message)) })
                })?,
                Item::ComponentFunc(_) => {
                    stubs.func_new(export, move |_, _, _, _| Err(wasmtime::Error::msg(message.clone())))?
                }
                _ => (),
            }
        }
    }
    Ok(stores)
}
