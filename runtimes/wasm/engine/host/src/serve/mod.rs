// SPDX-License-Identifier: Apache-2.0
//! The HTTP server for handler components and Spin applications. This file routes the requests.
mod activity;
pub mod body;
mod capacity;
mod cpu;
mod half_close;
mod handler;
mod listener;
mod message;
mod pool;
mod slots;
mod task;
mod triggers;
mod upload;
mod wagi;

pub use capacity::load;
pub use slots::Shares;
pub use triggers::enable as enable_triggers;

use crate::ffi::{Config, IDLE, Limits, RouteFn, Socket, Triggers};
use crate::guest::Loaded;
use crate::trace::Span;
use activity::Activity;
use body::plain;
use handler::{Handler, Invocation};
use http::uri::{Authority, PathAndQuery, Scheme};
use http::{Request, Response, StatusCode, Uri, header};
use slots::{Position, Slots};
use std::net::{Ipv4Addr, SocketAddr};
use std::os::fd::FromRawFd;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;
use tokio::sync::watch;
use wasmtime::Result;
use wasmtime_wasi_http::{Error, WasiBody};

fn millis(count: u32) -> Duration {
    Duration::from_millis(count.into())
}

/// Returns true for NAME.spin.internal, by which the components of an application address each other.
pub fn is_chaining_host(host: &str) -> bool {
    host.split_once('.').is_some_and(|(_, domain)| domain.eq_ignore_ascii_case("spin.internal"))
}

/// The parser accepts any text as a port, and then reports that there is none.
pub fn has_valid_port(authority: &Authority) -> bool {
    let host_and_port = authority.as_str().rsplit('@').next().unwrap_or_default();
    authority.port().is_some() || host_and_port.trim_end_matches(':') == authority.host()
}

/// Returns None if a client's request names an invalid host. HTTP/1.0 needs none, but guests do.
fn authority_of(request: &Request<WasiBody>) -> Option<Authority> {
    let named = match (request.uri().authority(), request.headers().get(header::HOST)) {
        (Some(authority), _) => Some(authority.clone()),
        (None, Some(host)) if !host.is_empty() => Some(Authority::try_from(host.as_bytes()).ok()?),
        _ => None,
    };
    let is_valid = |named: &Authority| !named.as_str().contains('@') && has_valid_port(named);
    if request.headers().get_all(header::HOST).iter().count() > 1 || !named.as_ref().is_none_or(is_valid) {
        return None;
    }
    // A component may trust a request for its internal name, so a client must not use one.
    Some(named.filter(|named| !is_chaining_host(named.host())).unwrap_or(Authority::from_static("localhost")))
}

/// Gives a request the absolute URI and the Host header that guests expect.
fn set_authority(request: &mut Request<WasiBody>, authority: Authority) -> Option<()> {
    request.headers_mut().try_insert(header::HOST, authority.as_str().parse().ok()?).ok()?;
    request.headers_mut().remove(header::CONNECTION);
    let target = request.uri().path_and_query().cloned().unwrap_or(PathAndQuery::from_static("/"));
    *request.uri_mut() =
        Uri::builder().scheme(Scheme::HTTP).authority(authority).path_and_query(target).build().ok()?;
    Some(())
}

/// The server lives as long as the process.
struct Server {
    handlers: Vec<Handler>,
    config: &'static Config,
    route: RouteFn,
    limits: Limits,
    own_authority: Authority,
    activity: Activity,
    clock: cpu::Clock,
    pool: pool::Pool,
    slots: Slots,
    /// This many connections of triggers have not subscribed yet.
    awaited_brokers: AtomicUsize,
    stopping: watch::Sender<bool>,
    exit_status: OnceLock<(i32, String)>,
}

/// A component calls its own application through the request that it is handling.
#[derive(Clone, Copy)]
pub struct Caller {
    server: &'static Server,
    position: Position,
}

impl Caller {
    async fn dispatch(self, request: Request<WasiBody>, client: SocketAddr, chained: bool) -> Response<WasiBody> {
        let (server, is_probe) = (self.server, self.position.is_probe);
        let active = server.activity.add_request(is_probe);
        let route = server.config.route(server.route, request.uri(), client, chained);
        let span = Span::inbound(&request, &route.headers, client);
        if let Some((status, text)) = route.static_response {
            span.end_with(status);
            return crate::spin_http::buffered_response(status, route.headers, text.into());
        }
        let budget = cpu::Budget::new(is_probe);
        let invocation = Invocation { caller: self, route, client, budget };
        let response = task::respond(invocation, request, active, span.context()).await;
        span.end_with(response.status());
        response
    }

    /// Handles a nested request: for NAME.spin.internal if `chained` is set, and otherwise for the application's
    /// routes.
    pub async fn call(self, mut request: Request<WasiBody>, chained: bool) -> Result<Response<WasiBody>, Error> {
        if self.position.depth == slots::DEPTH_MAX {
            eprintln!("nested request denied: components have called each other {} levels deep", slots::DEPTH_MAX);
            return Err(Error::LoopDetected);
        }
        let (authority, client) = match request.uri().authority() {
            Some(authority) if chained => (authority.clone(), Ipv4Addr::UNSPECIFIED),
            _ => (self.server.own_authority.clone(), Ipv4Addr::LOCALHOST),
        };
        set_authority(&mut request, authority).ok_or(Error::HttpRequestUriInvalid)?;
        Ok(Caller { position: self.position.nested(), ..self }.dispatch(request, (client, 0).into(), chained).await)
    }
}

impl Server {
    /// Starts the graceful shutdown. The first caller sets the exit code and the termination message.
    fn stop(&self, exit_status: (i32, String)) {
        self.exit_status.get_or_init(|| exit_status);
        self.activity.record_sigterm();
        self.stopping.send_replace(true);
    }

    async fn handle_client(&'static self, mut request: Request<WasiBody>, client: SocketAddr) -> Response<WasiBody> {
        if authority_of(&request).and_then(|authority| set_authority(&mut request, authority)).is_none() {
            return plain(StatusCode::BAD_REQUEST, b"the Host header is invalid\n");
        }
        let agent = request.headers().get(header::USER_AGENT);
        let probed = agent.filter(|agent| agent.as_bytes().starts_with(b"kube-probe/")).map(|_| request.uri().clone());
        if probed.is_some() && self.awaited_brokers.load(Relaxed) > 0 {
            return plain(StatusCode::SERVICE_UNAVAILABLE, b"a trigger has not subscribed to its broker yet\n");
        }
        let position = self.slots.new_chain(probed.is_some());
        if let Some(uri) = &probed {
            // This result stands if the prober gives up, which drops this future.
            self.activity.record_probe(uri.path(), false);
        }
        let response = Caller { server: self, position }.dispatch(request, client, false).await;
        if let Some(uri) = &probed {
            self.activity
                .record_probe(uri.path(), response.status().is_success() || response.status().is_redirection());
        }
        response
    }
}

/// Returns the exit code and the termination message.
pub fn serve(
    loaded: &Loaded, socket: &Socket, triggers: Option<&Triggers>, configs: &'static [Config], route: RouteFn,
    limits: Limits,
) -> Result<(i32, String)> {
    let listener = (socket.listen_fd >= 0).then(|| unsafe { std::net::TcpListener::from_raw_fd(socket.listen_fd) });
    let port = listener.as_ref().map_or(Ok(0), |listener| listener.local_addr().map(|address| address.port()))?;
    let server: &Server = Box::leak(Box::new(Server {
        handlers: loaded
            .pre
            .iter()
            .zip(configs)
            .map(|(pre, config)| Handler::new(pre, config))
            .collect::<Result<_>>()?,
        config: &configs[0],
        route,
        limits,
        own_authority: format!("127.0.0.1:{port}").parse()?,
        activity: Activity::new(),
        clock: cpu::Clock::default(),
        pool: pool::Pool::new(loaded.shares),
        slots: Slots::new(loaded.shares),
        awaited_brokers: AtomicUsize::new(0),
        stopping: watch::Sender::new(false),
        exit_status: OnceLock::new(),
    }));
    let triggers = triggers::prepare(server, triggers)?;
    server.config.before()?;
    server.clock.start(&loaded.engine)?;
    listener::run(server, listener, socket, triggers)?;
    Ok(server.exit_status.get().cloned().unwrap_or((IDLE, String::new())))
}
