// SPDX-License-Identifier: Apache-2.0
//! One guest: its view of the world, and the limits that its caller has set.
use crate::ffi::Config;
use crate::imports;
use crate::offers::{self, Offers};
use crate::outbound::{Outbound, policy};
use crate::serve::Shares;
use std::net::SocketAddr;
use wasmtime::component::{Component, InstancePre, Linker, ResourceTable};
use wasmtime::{Engine, Result, Store, StoreLimits, StoreLimitsBuilder};
use wasmtime_wasi::sockets::SocketAddrUse;
use wasmtime_wasi::{FsPerms, WasiCtx, WasiCtxBuilder, WasiCtxView, WasiView};
use wasmtime_wasi_http::p2::body::{HostOutgoingBody, StreamContext};
use wasmtime_wasi_http::{WasiHttpCtx, WasiHttpCtxView, WasiHttpView};

/// Compiled code with all its imports found, ready for instances.
pub struct Loaded {
    pub engine: Engine,
    /// These are the slots for requests. A command has none.
    pub shares: Shares,
    pub pre: Vec<InstancePre<Guest>>,
    pub stores: bool, /* one of them asks for some */
}

impl Loaded {
    /// The files were made by our own compiler and never change: that is the caller's word.
    pub fn new(paths: &[String], engine: Engine) -> Result<Loaded> {
        let mut stores = false;
        let load = |path: &String| {
            let component = unsafe { Component::deserialize_file(&engine, path)? };
            let mut linker = Linker::new(&engine);
            stores |= imports::link(&mut linker, &component)?;
            linker.instantiate_pre(&component)
        };
        let pre = paths.iter().map(load).collect::<Result<_>>()?;
        Ok(Loaded { engine, shares: Shares::default(), pre, stores })
    }
}

pub struct Guest {
    wasi: WasiCtx,
    http: WasiHttpCtx,
    table: ResourceTable,
    limits: StoreLimits,
    offers: offers::State,
    pub outbound: Outbound,
    /// The guest's entry point has returned, so the guest has neither trapped nor been cancelled.
    pub returned: bool,
}

/// The engine ends an unfinished HTTP body cleanly when its store is dropped. That suits SDKs that never finish a body,
/// but after a trap the peer would take a part of a message for the whole.
impl Drop for Guest {
    fn drop(&mut self) {
        if self.returned {
            offers::store_unfinished_blobs(&mut self.table);
            return;
        }
        for body in self.table.iter_mut().filter_map(|entry| entry.downcast_mut::<HostOutgoingBody>()) {
            let (placeholder, _) = HostOutgoingBody::new(StreamContext::Response, None, 1, 1);
            std::mem::replace(body, placeholder).abort();
        }
    }
}

impl Guest {
    pub fn offers(&mut self) -> Offers<'_> {
        Offers { table: &mut self.table, config: self.outbound.config, state: &mut self.offers }
    }
}

impl WasiView for Guest {
    fn ctx(&mut self) -> WasiCtxView<'_> {
        WasiCtxView { ctx: &mut self.wasi, table: &mut self.table }
    }
}

impl WasiHttpView for Guest {
    fn http(&mut self) -> WasiHttpCtxView<'_> {
        WasiHttpCtxView { ctx: &mut self.http, table: &mut self.table, hooks: &mut self.outbound }
    }
}

fn allows_socket(config: &Config, address: SocketAddr, purpose: SocketAddrUse) -> bool {
    let host = address.ip().to_canonical().to_string();
    match purpose {
        SocketAddrUse::TcpConnect => config.may_send("tcp", &host, address.port()) && policy::permits(address.ip()),
        SocketAddrUse::UdpSend => config.may_send("udp", &host, address.port()) && policy::permits(address.ip()),
        SocketAddrUse::UdpReceive => config.allows("udp", &host, address.port()),
        // An outbound socket is first bound to the wildcard address.
        SocketAddrUse::TcpBind | SocketAddrUse::UdpBind => {
            config.may_listen || (address.ip().is_unspecified() && address.port() == 0)
        }
        SocketAddrUse::TcpListen | SocketAddrUse::TcpAccept => config.may_listen,
    }
}

/// Returns a builder with the container's arguments, environment and output streams.
pub fn process_context(config: &Config) -> WasiCtxBuilder {
    let mut builder = WasiCtxBuilder::new();
    builder.inherit_stdout().inherit_stderr().args(&config.args()).envs(&config.env());
    builder
}

/// Creates the store for one instance, with the guest's directories and network permissions.
pub fn store(engine: &Engine, outbound: Outbound, mut builder: WasiCtxBuilder) -> Result<Store<Guest>> {
    let config = outbound.config;
    for (host, guest, writable) in config.dirs() {
        let perms = if writable { FsPerms::ReadWrite } else { FsPerms::ReadOnly };
        builder.preopened_dir(&host, &guest, perms).map_err(|e| e.context(format!("directory {guest}")))?;
    }
    if let Some(cwd) = config.cwd() {
        builder.initial_cwd(cwd);
    }
    builder.allow_ip_name_lookup(config.may_resolve).allow_tcp(true).allow_udp(true);
    builder.socket_addr_check(move |address, purpose| Box::pin(async move { allows_socket(config, address, purpose) }));
    let memory_bytes = if config.memory_bytes > 0 { config.memory_bytes as usize } else { usize::MAX };
    let guest = Guest {
        wasi: builder.build(),
        http: WasiHttpCtx::new(),
        table: ResourceTable::new(),
        limits: StoreLimitsBuilder::new().memory_size(memory_bytes).build(),
        offers: offers::State::default(),
        outbound,
        returned: false,
    };
    let mut store = Store::new(engine, guest);
    store.limiter(|g| &mut g.limits);
    Ok(store)
}
