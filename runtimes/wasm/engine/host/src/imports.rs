// SPDX-License-Identifier: Apache-2.0
//! What a component imports, and who answers.
//!
//! Toolkits import whole worlds, called or not. So what is known but not to be had here may be imported, and ends the
//! request that calls it. Which names are known is decided before a component is compiled (wasm/scan).
use crate::guest::Guest;
use crate::snapshots::released;
use crate::{offers, outbound, snapshots, spin_http};
use wasmtime::Result;
use wasmtime::component::types::ComponentItem as Item;
use wasmtime::component::{Component, Linker, ResourceType};

/// A resource of an interface that is not to be had: there is never one.
struct Nothing;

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

/// True: it asks for stores.
pub fn link(linker: &mut Linker<Guest>, component: &Component) -> Result<bool> {
    let (engine, world) = (component.engine(), component.component_type());
    let (mut denied, mut resources) = (Vec::new(), Vec::new());
    let mut stores = false;
    for (name, import) in world.imports(engine) {
        let Item::ComponentInstance(instance) = import.ty else { continue };
        stores |= ["key-value", "keyvalue", "sqlite", "blobstore"].iter().any(|s| name.contains(s));
        if link_wasi(linker, name)?
            || spin_http::add_to_linker(linker, name)?
            || offers::add_to_linker(linker, name, Guest::offers)?
        {
            outbound::accept_relative_urls(linker, name)?;
            let exports = instance.exports(engine);
            resources.extend(exports.filter_map(|(_, e)| if let Item::Resource(r) = e.ty { Some(r) } else { None }));
        } else {
            denied.push((name, instance));
        }
    }
    for (name, instance) in denied {
        let mut here = linker.instance(name)?;
        for (export, item) in instance.exports(engine) {
            let message = format!("{name}#{export} is not to be had on this node");
            match item.ty {
                /* One that an interface above has, too, is known under that one's name. */
                Item::Resource(r) if resources.contains(&r) => (),
                Item::Resource(_) => here.resource(export, ResourceType::host::<Nothing>(), |_, _| Ok(()))?,
                Item::ComponentFunc(f) if f.async_() => here.func_new_concurrent(export, move |_, _, _, _| {
                    let message = message.clone();
                    Box::pin(async move { Err(wasmtime::Error::msg(message)) })
                })?,
                Item::ComponentFunc(_) => {
                    here.func_new(export, move |_, _, _, _| Err(wasmtime::Error::msg(message.clone())))?
                }
                _ => (),
            }
        }
    }
    Ok(stores)
}
