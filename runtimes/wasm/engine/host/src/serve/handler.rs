// SPDX-License-Identifier: Apache-2.0
//! Calls a component for one request, through whichever HTTP interface it exports. Only WASI 0.3 instances are reused.
use super::body::{buffer_limit, collect, plain};
use super::cpu::Budget;
use super::pool::Instance;
use super::{Caller, wagi};
use crate::ffi::{Config, Routed};
use crate::guest::{self, Guest};
use crate::outbound::Outbound;
use crate::{command, exports, spin_http};
use http::{Request, Response, StatusCode, request};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use tokio::sync::oneshot;
use wasmtime::component::{Accessor, ComponentExportIndex, InstancePre, Resource};
use wasmtime::{Result, bail, ensure, format_err};
use wasmtime_wasi::p2::pipe::{MemoryInputPipe, MemoryOutputPipe};
use wasmtime_wasi::{I32Exit, WasiCtxBuilder};
use wasmtime_wasi_http::p2::bindings::http::types::{ErrorCode, Scheme};
use wasmtime_wasi_http::{WasiBody, WasiHttpView, p3};

pub type Outcome = Result<Response<WasiBody>, ErrorCode>;
/// A handler sends its response here, and may then keep running.
pub type Responder = oneshot::Sender<Outcome>;

#[derive(Clone, Copy)]
enum Interface {
    Wasi3,
    Wasi2,
    Spin1,
    Wagi,
}

/// A component is called through the first of these that it exports.
const ENTRY_POINTS: [(Interface, &str, &str); 4] = [
    (Interface::Wasi3, "wasi:http/handler", "handle"),
    (Interface::Wasi2, "wasi:http/incoming-handler", "handle"),
    (Interface::Spin1, "fermyon:spin/inbound-http", "handle-request"),
    (Interface::Wagi, "wasi:cli/run", "run"),
];

pub struct Handler {
    pub pre: InstancePre<Guest>,
    entry_points: Vec<(Interface, ComponentExportIndex)>,
    pub outbound: Outbound,
    /// runwasi numbers the requests of a WASI 0.2 handler in the variable REQUEST_ID.
    request_ids: Option<AtomicU64>,
}

impl Handler {
    pub fn new(pre: &InstancePre<Guest>, config: &'static Config) -> Result<Handler> {
        let find = |(interface, name, function)| Some((interface, exports::find(pre.component(), name, function)?));
        let entry_points: Vec<_> = ENTRY_POINTS.into_iter().filter_map(find).collect();
        ensure!(config.is_application() || !entry_points.is_empty(), "the component exports no HTTP handler");
        let is_numbered = !config.is_application() && config.env().iter().all(|(name, _)| name != "REQUEST_ID");
        let request_ids = is_numbered.then(AtomicU64::default);
        Ok(Handler { pre: pre.clone(), entry_points, outbound: Outbound::new(config), request_ids })
    }

    fn wasi2_context(&self) -> WasiCtxBuilder {
        let mut context = guest::process_context(self.outbound.config);
        if let Some(next) = &self.request_ids {
            context.env("REQUEST_ID", next.fetch_add(1, Relaxed).to_string());
        }
        context
    }
}

pub struct Invocation {
    pub caller: Caller,
    pub route: Routed,
    pub client: SocketAddr,
    pub budget: Arc<Budget>,
}

impl Invocation {
    fn handler(&self) -> &'static Handler {
        &self.caller.server.handlers[self.route.component]
    }

    pub fn config(&self) -> &'static Config {
        self.handler().outbound.config
    }

    fn attach(&self, store: &mut wasmtime::Store<Guest>) {
        store.data_mut().outbound.caller = Some(self.caller);
        self.budget.clone().enforce(store);
    }

    pub async fn instantiate(&self, context: WasiCtxBuilder) -> Result<Instance> {
        let Handler { pre, outbound, .. } = self.handler();
        let capacity =
            self.caller.server.pool.reserve().ok_or_else(|| format_err!("the instance pool is exhausted"))?;
        let mut store = guest::store(pre.engine(), outbound.clone(), context)?;
        self.attach(&mut store);
        let exports = pre.instantiate_async(&mut store).await?;
        Ok(Instance { store, exports, component: self.route.component, uses: 0, _capacity: capacity })
    }

    async fn call_wasi2(
        &self, entry: ComponentExportIndex, request: Request<WasiBody>, responder: Responder,
    ) -> Result<()> {
        let Instance { store, exports, .. } = &mut self.instantiate(self.handler().wasi2_context()).await?;
        let mut http = store.data_mut().http();
        let arguments = (http.new_incoming_request(Scheme::Http, request)?, http.new_response_outparam(responder)?);
        exports.get_typed_func::<_, ()>(&mut *store, &entry)?.call_async(&mut *store, arguments).await?;
        store.data_mut().returned = true;
        Ok(())
    }

    async fn call_wasi3(
        &self, entry: ComponentExportIndex, request: Request<WasiBody>, responder: Responder,
    ) -> Result<()> {
        type Results = (Result<Resource<p3::Response>, p3::bindings::http::types::ErrorCode>,);
        let pool = &self.caller.server.pool;
        let mut instance = match pool.take_idle(self.route.component) {
            Some(mut instance) => {
                self.attach(&mut instance.store);
                instance
            }
            None => self.instantiate(guest::process_context(self.config())).await?,
        };
        let handle =
            instance.exports.get_typed_func::<(Resource<p3::Request>,), Results>(&mut instance.store, &entry)?;
        let (request, io) = p3::Request::from_http(instance.store.data_mut().http().hooks, request);
        let io: Pin<Box<dyn Future<Output = _> + Send>> = Box::pin(io);
        let request = instance.store.data_mut().http().table.push(request)?;
        let call = async |accessor: &Accessor<Guest>| -> Result<()> {
            let response = match handle.call_concurrent(accessor, (request,)).await?.0 {
                Ok(response) => Ok(accessor.with(|mut store| -> Result<_> {
                    store.data_mut().http().table.delete(response)?.into_http(&mut store, io)
                })?),
                Err(code) => Err(ErrorCode::InternalError(Some(format!("{code:?}")))),
            };
            let _ = responder.send(response);
            std::future::poll_fn(|context| accessor.poll_no_interesting_tasks(context)).await;
            Ok(())
        };
        instance.store.run_concurrent(call).await??;
        pool.put_idle(instance);
        Ok(())
    }

    async fn call_spin1(
        &self, entry: ComponentExportIndex, head: request::Parts, body: Vec<u8>,
    ) -> Result<Response<WasiBody>> {
        let Some(request) = spin_http::Request::from_http(&head, body) else {
            return Ok(plain(StatusCode::METHOD_NOT_ALLOWED, b""));
        };
        let Instance { store, exports, .. } = &mut self.instantiate(guest::process_context(self.config())).await?;
        let handle = exports.get_typed_func::<_, (spin_http::Response,)>(&mut *store, &entry)?;
        handle.call_async(store, (request,)).await?.0.into_http()
    }

    async fn call_wagi(
        &self, entry: ComponentExportIndex, head: request::Parts, body: Vec<u8>,
    ) -> Result<Response<WasiBody>> {
        let limit = buffer_limit(self.config());
        let output = MemoryOutputPipe::new(limit);
        let mut environment = self.config().env();
        environment.extend(wagi::environment(&head, &self.route.headers, self.client, body.len()));
        let mut context = WasiCtxBuilder::new();
        context.args(&wagi::arguments(self.route.wagi_argv.as_deref().unwrap_or_default(), &head.uri));
        context.envs(&environment).stdin(MemoryInputPipe::new(body)).stdout(output.clone()).inherit_stderr();
        let Instance { store, exports, .. } = &mut self.instantiate(context).await?;
        match command::call_run(store, *exports, entry).await {
            Err(e) if !matches!(e.downcast_ref(), Some(I32Exit(0))) => return Err(e),
            Ok(Err(())) => bail!("the Wagi program returned an error"),
            _ => (),
        }
        let output = output.contents();
        ensure!(output.len() < limit, "the Wagi program's output has reached the limit of {limit} bytes");
        wagi::response(&output)
    }

    pub async fn run(mut self, mut request: Request<WasiBody>, responder: Responder) -> Result<()> {
        let is_wagi = self.route.wagi_argv.is_some();
        let found =
            self.handler().entry_points.iter().find(|(interface, _)| matches!(interface, Interface::Wagi) == is_wagi);
        let Some(&(interface, entry)) = found else {
            bail!("the component does not support the executor of its route")
        };
        if !is_wagi {
            request.headers_mut().extend(std::mem::take(&mut self.route.headers));
        }
        let (head, body) = match interface {
            Interface::Wasi3 => return Box::pin(self.call_wasi3(entry, request, responder)).await,
            Interface::Wasi2 => return Box::pin(self.call_wasi2(entry, request, responder)).await,
            Interface::Spin1 | Interface::Wagi => request.into_parts(),
        };
        let response = match collect(body, self.config()).await? {
            None => plain(StatusCode::PAYLOAD_TOO_LARGE, b"the request body is too large\n"),
            Some(body) if is_wagi => Box::pin(self.call_wagi(entry, head, body)).await?,
            Some(body) => Box::pin(self.call_spin1(entry, head, body)).await?,
        };
        let _ = responder.send(Ok(response));
        Ok(())
    }
}
