// SPDX-License-Identifier: Apache-2.0
//! One guest: its view of the world, and the limits that its caller has set.
use crate::ffi::Config;
use crate::imports;
use crate::offers::Offers;
use crate::serve::Server;
use std::sync::{Arc, OnceLock, Weak};
use tokio::sync::Semaphore;
use wasmtime::component::{Component, InstancePre, Linker, ResourceTable};
use wasmtime::{Engine, Result, Store, StoreLimits, StoreLimitsBuilder};
use wasmtime_wasi::{FsPerms, WasiCtx, WasiCtxBuilder, WasiCtxView, WasiView};
use wasmtime_wasi_http::{Error, RequestOptions, WasiBody, WasiHttpCtx, WasiHttpCtxView, WasiHttpHooks, WasiHttpView};

/// Compiled code with all its imports found, ready for instances.
pub struct Loaded {
    pub engine: Engine,
    pub pre: Vec<InstancePre<Guest>>,
    pub stores: bool, /* one of them asks for some */
}

impl Loaded {
    /// The files were made by our own compiler and never change: that is the caller's word.
    pub fn new(paths: &[String], config: &wasmtime::Config) -> Result<Loaded> {
        let engine = Engine::new(config)?;
        let mut stores = false;
        let load = |path: &String| {
            let component = unsafe { Component::deserialize_file(&engine, path)? };
            let mut linker = Linker::new(&engine);
            stores |= imports::link(&mut linker, &component)?;
            linker.instantiate_pre(&component)
        };
        let pre = paths.iter().map(load).collect::<Result<_>>()?;
        Ok(Loaded { engine, pre, stores })
    }
}

pub struct Guest {
    wasi: WasiCtx,
    http: WasiHttpCtx,
    table: ResourceTable,
    limits: StoreLimits,
    outbound: Outbound,
}

impl Guest {
    pub fn offers(&mut self) -> Offers<'_> {
        Offers { table: &mut self.table, config: self.outbound.config }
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

/// Where requests may go is asked of C; how many at a time is counted here.
#[derive(Clone)]
pub struct Outbound {
    config: &'static Config,
    permits: Arc<Semaphore>,
    pub inside: Arc<OnceLock<Weak<Server>>>, /* where the application's other components are */
}

impl Outbound {
    pub fn new(config: &'static Config) -> Outbound {
        let max = if config.outbound_max > 0 { config.outbound_max as usize } else { Semaphore::MAX_PERMITS };
        Outbound { config, permits: Arc::new(Semaphore::new(max)), inside: Arc::default() }
    }

    fn allows(&self, uri: &http::Uri) -> bool {
        let https = uri.scheme() == Some(&http::uri::Scheme::HTTPS);
        let port = uri.port_u16().unwrap_or(if https { 443 } else { 80 });
        uri.host().is_some_and(|host| self.config.may_send(host.trim_matches(['[', ']']), port, https))
    }
}

type Transfer = Box<dyn Future<Output = Result<(), Error>> + Send>;
type Sent = Box<dyn Future<Output = Result<(http::Response<WasiBody>, Transfer), Error>> + Send>;

impl WasiHttpHooks for Outbound {
    fn send_request(&mut self, request: http::Request<WasiBody>, options: Option<RequestOptions>, _: Transfer) -> Sent {
        let (allowed, permits) = (self.allows(request.uri()), self.permits.clone());
        let inside = request.uri().host().is_some_and(|host| host.ends_with(".spin.internal"));
        let server = self.inside.get().filter(|_| inside).and_then(Weak::upgrade);
        Box::new(async move {
            if !allowed {
                return Err(Error::HttpRequestDenied);
            }
            if let Some(server) = server {
                let answer = server.handle(request, None).await;
                return Ok((answer.map(http_body_util::BodyExt::boxed_unsync), Box::new(async { Ok(()) }) as Transfer));
            }
            let permit = permits.acquire_owned().await;
            let (response, transfer) = wasmtime_wasi_http::default_send_request(request, options).await?;
            let transfer: Transfer = Box::new(async move {
                let _held = permit;
                transfer.await
            });
            Ok((response.map(http_body_util::BodyExt::boxed_unsync), transfer))
        })
    }
}

/// A store for one instance.
pub fn store(engine: &Engine, outbound: &Outbound, stdin: bool) -> Result<Store<Guest>> {
    let config = outbound.config;
    let mut builder = WasiCtxBuilder::new();
    builder.inherit_stdout().inherit_stderr().args(&config.args()).envs(&config.env());
    if stdin {
        builder.inherit_stdin().allow_blocking_current_thread(true);
    }
    for (host, guest, writable) in config.dirs() {
        let perms = if writable { FsPerms::ReadWrite } else { FsPerms::ReadOnly };
        builder.preopened_dir(&host, &guest, perms).map_err(|e| e.context(format!("directory {guest}")))?;
    }
    if let Some(cwd) = config.cwd() {
        builder.initial_cwd(cwd);
    }
    // A guest with a list of hosts gets no name lookups and no sockets. A query carries data to a name server, and an
    // accepted connection carries data to any peer.
    builder.allow_ip_name_lookup(config.may_connect).allow_tcp(true).allow_udp(true);
    builder.socket_addr_check(move |_, _| Box::pin(async move { config.may_connect }));
    let memory_bytes = if config.memory_bytes > 0 { config.memory_bytes as usize } else { usize::MAX };
    let guest = Guest {
        wasi: builder.build(),
        http: WasiHttpCtx::new(),
        table: ResourceTable::new(),
        limits: StoreLimitsBuilder::new().memory_size(memory_bytes).build(),
        outbound: outbound.clone(),
    };
    let mut store = Store::new(engine, guest);
    store.limiter(|g| &mut g.limits);
    Ok(store)
}
