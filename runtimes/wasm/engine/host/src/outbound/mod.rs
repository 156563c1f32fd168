// SPDX-License-Identifier: Apache-2.0
//! Outbound HTTP: checks a guest's request, and sends it to the network or to a component of the same application.
mod client;
mod connection;
pub mod endpoint;
mod failure;
pub mod policy;
mod pool;
mod replay;
mod response;

use crate::ffi::Config;
use crate::guest::Guest;
use crate::log;
use crate::serve::{Caller, is_chaining_host};
use crate::snapshots::catch;
use crate::trace::Span;
use endpoint::Endpoint;
use futures::TryFutureExt;
use http::uri::{Authority, PathAndQuery};
use http::{Request, Response};
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit};
use tokio::time::timeout;
use wasmtime::component::{Accessor, Linker, Resource};
use wasmtime::{Result, StoreContextMut};
use wasmtime_wasi_http::p2::bindings::http::outgoing_handler;
use wasmtime_wasi_http::p2::types::HostOutgoingRequest;
use wasmtime_wasi_http::{Error, RequestOptions, WasiBody, WasiHttp, WasiHttpHooks, WasiHttpView, p3};

/// Spin reserves this name for the application's own routes.
pub const SELF_HOST: &str = "self.alt";

pub type Transfer = Box<dyn Future<Output = Result<(), Error>> + Send>;
type Outcome = Result<(Response<WasiBody>, Transfer), Error>;
/// A request holds these until it has ended. They are of its component, and of the whole application.
type Permits = (Option<OwnedSemaphorePermit>, Option<SemaphorePermit<'static>>);

#[derive(Clone)]
pub struct Outbound {
    pub config: &'static Config,
    permits: Arc<Semaphore>,
    /// This is the request that the instance is handling. A command has none.
    pub caller: Option<Caller>,
}

impl Outbound {
    pub fn new(config: &'static Config) -> Outbound {
        // The components of an application have their own environments, and component_configure() reads the container's.
        if !config.is_application() {
            policy::read_environment(config.env());
        }
        let max = if config.outbound_max > 0 { config.outbound_max as usize } else { Semaphore::MAX_PERMITS };
        Outbound { config, permits: Arc::new(Semaphore::new(max)), caller: None }
    }

    async fn send_inside(self, request: Request<WasiBody>, options: RequestOptions, chained: bool) -> Outcome {
        let response = self.caller.ok_or(Error::HttpRequestUriInvalid)?.call(request, chained);
        Ok((client::receive(response, options).await?, Box::new(async { Ok(()) })))
    }

    /// The span starts at once, because the engine polls the future in a task that lacks the handler's trace context.
    pub fn send(self, mut request: Request<WasiBody>, options: RequestOptions) -> impl Future<Output = Outcome> {
        let span = Span::outbound(&mut request);
        self.route(request, options).inspect_ok(|(response, _)| span.end_with(response.status()))
    }

    async fn route(self, request: Request<WasiBody>, options: RequestOptions) -> Outcome {
        let endpoint = Endpoint::of(request.uri())?;
        // For a relative URL, Spin's SDKs send an authority such as ":443".
        if endpoint.host.is_empty() || endpoint.host == SELF_HOST {
            if !self.config.is_application() {
                return Err(Error::HttpRequestUriInvalid);
            }
            if !self.config.may_call_self {
                log::limited("outbound request denied: http://self is not among the allowed hosts".into());
                return Err(Error::HttpRequestDenied);
            }
            return self.send_inside(request, options, false).await;
        }
        if !self.config.may_send(endpoint.scheme, &endpoint.host, endpoint.port) {
            return Err(Error::HttpRequestDenied);
        }
        if self.config.is_application() && is_chaining_host(&endpoint.host) {
            return self.send_inside(request, options, true).await;
        }
        // As in Spin, this wait counts as connecting.
        let permits = async { (self.permits.acquire_owned().await.ok(), policy::request_permit().await) };
        let permits = timeout(options.connect_timeout.unwrap_or(client::DEFAULT_TIMEOUT), permits).await;
        let permits = permits.map_err(|_| failure::report(&endpoint, Error::ConnectionLimitReached))?;
        client::send(self.config, endpoint, request, options, permits).await
    }
}

impl WasiHttpHooks for Outbound {
    fn send_request(
        &mut self, request: Request<WasiBody>, options: Option<RequestOptions>, _: Transfer,
    ) -> Box<dyn Future<Output = Outcome> + Send> {
        Box::new(self.clone().send(request, options.unwrap_or_default()))
    }
}

/// The engine rejects a request without an authority or a path before any hook sees it. If the import sends requests,
/// this function replaces it with one that supplies the defaults: the application itself, and "/".
pub fn accept_relative_urls(linker: &mut Linker<Guest>, import: &str) -> Result<()> {
    // This snapshot has another signature, and its own implementation.
    if import.ends_with("-rc-2023-10-18") {
        return Ok(());
    }
    linker.allow_shadowing(true);
    if import.starts_with("wasi:http/outgoing-handler@0.2.") {
        type Arguments = (Resource<HostOutgoingRequest>, Option<Resource<RequestOptions>>);
        linker.instance(import)?.func_wrap(
            "handle",
            |mut store: StoreContextMut<Guest>, (request, options): Arguments| {
                let mut http = store.data_mut().http();
                let HostOutgoingRequest { authority, path_with_query, .. } = http.table.get_mut(&request)?;
                authority.get_or_insert_with(|| SELF_HOST.into());
                path_with_query.get_or_insert_with(|| "/".into());
                match outgoing_handler::Host::handle(&mut http, request, options) {
                    Ok(response) => Ok((Ok(response),)),
                    Err(e) => Ok((Err(e.downcast()?),)),
                }
            },
        )?;
    } else if import.starts_with("wasi:http/client@0.3.") {
        linker.instance(import)?.func_wrap_concurrent("send", |store, (request,)| Box::pin(send_p3(store, request)))?;
    }
    linker.allow_shadowing(false);
    Ok(())
}

async fn send_p3(
    store: &Accessor<Guest>, request: Resource<p3::Request>,
) -> Result<(Result<Resource<p3::Response>, p3::bindings::http::types::ErrorCode>,)> {
    let store = store.with_getter::<WasiHttp>(Guest::http);
    store.with(|mut store| -> Result<()> {
        let p3::Request { authority, path_with_query, .. } = store.get().table.get_mut(&request)?;
        authority.get_or_insert(Authority::from_static(SELF_HOST));
        path_with_query.get_or_insert(PathAndQuery::from_static("/"));
        Ok(())
    })?;
    Ok((catch(p3::bindings::http::client::HostWithStore::send(&store, request).await)?,))
}
