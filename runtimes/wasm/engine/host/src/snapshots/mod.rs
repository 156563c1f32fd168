// SPDX-License-Identifier: Apache-2.0
//! The release candidates of WASI that published Spin applications import.
//!
//! The component model compares types by structure. An interface of a snapshot is therefore wasmtime's final interface
//! under the old name, with the functions that differ replaced. All versions share their code and their resources.
mod filesystem;
mod http;
mod io;
pub mod released;
mod sockets;

use crate::guest::Guest;
use wasmtime::Result;
use wasmtime::component::{ComponentNamedList, Lift, Linker, LinkerInstance, Lower, Resource};
use wasmtime_wasi::TrappableError;

type Instance<'a> = LinkerInstance<'a, Guest>;

/// Links one imported interface, and leaves shadowing disabled. Returns false if it belongs to no supported snapshot.
pub fn add_to_linker(linker: &mut Linker<Guest>, import_name: &str) -> Result<bool> {
    let Some((interface, version)) = import_name.strip_prefix("wasi:").and_then(|name| name.split_once('@')) else {
        return Ok(false);
    };
    let link = match version {
        "0.2.0-rc-2023-10-18" => link_october_2023,
        "0.2.0-rc-2023-11-10" => link_november_2023,
        "0.3.0-rc-2026-03-15" => released::link_p3,
        _ => return Ok(false),
    };
    let linked = link(&mut linker.allow_shadowing(true).instance(import_name)?, interface);
    linker.allow_shadowing(false);
    linked
}

fn link_october_2023(instance: &mut Instance, interface: &str) -> Result<bool> {
    let known = released::link_p2(instance, interface)?;
    match interface {
        "clocks/monotonic-clock" => io::october_clock(instance)?,
        "filesystem/types" => filesystem::october_types(instance)?,
        "http/outgoing-handler" => http::october_handler(instance)?,
        "http/types" => http::october_types(instance)?,
        "io/poll" => io::october_poll(instance)?,
        "io/streams" => io::october_streams(instance)?,
        "sockets/ip-name-lookup" => sockets::october_lookup(instance)?,
        "sockets/tcp" => sockets::october_tcp(instance)?,
        "sockets/udp" => sockets::october_udp(instance)?,
        _ => (),
    }
    Ok(known)
}

fn link_november_2023(instance: &mut Instance, interface: &str) -> Result<bool> {
    let known = released::link_p2(instance, interface)?;
    match interface {
        "http/types" => http::november_types(instance)?,
        "sockets/tcp" => sockets::november_tcp(instance)?,
        "sockets/udp" => sockets::november_udp(instance)?,
        _ => (),
    }
    Ok(known)
}

/// Defines a function that has a result. Because it takes a pointer, functions of one type share their glue code.
fn define<P, R>(instance: &mut Instance, name: &str, function: fn(&mut Guest, P) -> Result<R>) -> Result<()>
where
    P: ComponentNamedList + Lift + 'static,
    R: Lower + 'static,
{
    instance.func_wrap(name, move |mut store, params| Ok((function(store.data_mut(), params)?,)))
}

/// Separates the error code, which the guest receives, from a trap.
pub fn catch<T, E>(result: Result<T, TrappableError<E>>) -> Result<Result<T, E>>
where
    E: std::error::Error + Send + Sync + 'static,
{
    match result {
        Ok(value) => Ok(Ok(value)),
        Err(error) => error.downcast().map(Err),
    }
}

fn borrow<T: 'static>(resource: &Resource<T>) -> Resource<T> {
    Resource::new_borrow(resource.rep())
}
