// SPDX-License-Identifier: Apache-2.0
//! What a component imports, and who answers.
//!
//! Toolkits import whole worlds, called or not. So what is known but not to be had here may be imported, and ends the
//! request that calls it. Which names are known is decided before a component is compiled (wasm/scan).
use crate::guest::Guest;
use crate::{offers, outbound, snapshots, spin_http};
use wasmtime::Result;
use wasmtime::component::types::ComponentItem as Item;
use wasmtime::component::{Component, Linker, ResourceType};
use wasmtime_wasi_http::{p2 as http2, p3 as http3};

/// A resource of an interface that is not to be had: there is never one.
struct Nothing;

#[derive(Default)]
struct Families {
    wasi2: bool,
    http2: bool,
    wasi3: bool,
    http3: bool,
}

impl Families {
    /// Interfaces of the engine's own crates are linked by the package, and only what is asked for: all take 0.4 ms.
    fn take(&mut self, name: &str) -> bool {
        const PACKAGES: [&str; 7] = ["cli", "clocks", "filesystem", "http", "io", "random", "sockets"];
        let Some((package, rest)) = name.strip_prefix("wasi:").and_then(|rest| rest.split_once('/')) else {
            return false;
        };
        let (second, third) = (rest.contains("@0.2."), rest.contains("@0.3."));
        if !PACKAGES.contains(&package)
            || !(second || third)
            || rest.rsplit('@').next().is_some_and(|v| v.contains('-'))
        {
            return false;
        }
        self.wasi2 |= second;
        self.wasi3 |= third;
        self.http2 |= second && package == "http";
        self.http3 |= third && package == "http";
        true
    }

    fn link(&self, linker: &mut Linker<Guest>) -> Result<()> {
        if self.wasi2 {
            wasmtime_wasi::p2::add_to_linker_async(linker)?;
        }
        if self.http2 {
            http2::add_only_http_to_linker_async(linker)?;
        }
        if self.wasi3 {
            wasmtime_wasi::p3::add_to_linker(linker)?;
        }
        if self.http3 {
            http3::add_to_linker(linker)?;
        }
        Ok(())
    }
}

/// True: it asks for stores.
pub fn link(linker: &mut Linker<Guest>, component: &Component) -> Result<bool> {
    let (engine, world) = (component.engine(), component.component_type());
    let (mut families, mut denied, mut resources) = (Families::default(), Vec::new(), Vec::new());
    let mut stores = false;
    for (name, import) in world.imports(engine) {
        let Item::ComponentInstance(instance) = import.ty else { continue };
        stores |= ["key-value", "keyvalue", "sqlite", "blobstore"].iter().any(|s| name.contains(s));
        if families.take(name)
            || snapshots::add_to_linker(linker, name)?
            || spin_http::add_to_linker(linker, name)?
            || offers::add_to_linker(linker, name, Guest::offers)?
        {
            let exports = instance.exports(engine);
            resources.extend(exports.filter_map(|(_, e)| if let Item::Resource(r) = e.ty { Some(r) } else { None }));
        } else {
            denied.push((name, instance));
        }
    }
    families.link(linker)?;
    for (name, _) in world.imports(engine).filter(|(name, _)| denied.iter().all(|(other, _)| other != name)) {
        outbound::accept_relative_urls(linker, name)?;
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
