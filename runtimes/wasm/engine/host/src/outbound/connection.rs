// SPDX-License-Identifier: Apache-2.0
//! One connection to an HTTP server, which speaks HTTP/1.1 or HTTP/2.
use super::endpoint::{Endpoint, Stream};
use super::policy;
use super::replay::ReplayBody;
use crate::ffi::Config;
use futures::FutureExt;
use http::uri::PathAndQuery;
use http::{Request, Response, Uri, header};
use hyper::body::Incoming;
use hyper::client::conn::{TrySendError, http1, http2};
use hyper_util::rt::TokioExecutor;
use std::future::poll_fn;
use std::os::fd::AsRawFd;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, ready};
use std::time::Instant;
use tokio::net::TcpStream;
use wasmtime_wasi::runtime::{AbortOnDropJoinHandle, spawn};
use wasmtime_wasi_http::Error;
use wasmtime_wasi_http::io::TokioIo;

/// A server may allow fewer.
const STREAMS_MAX: usize = 100;
const STREAM_WINDOW_BYTES: u32 = 1 << 20;
/// This is more than all streams can use, so that responses that nobody reads do not stall the others.
const CONNECTION_WINDOW_BYTES: u32 = 1 << 30;
/// hyper accepts about as much with HTTP/1.1.
const HEADERS_BYTES: u32 = 400 << 10;
/// gRPC's clients use the same limit.
const UNACKNOWLEDGED_MS: libc::c_uint = 20_000;

#[derive(Clone, Copy, PartialEq)]
pub enum Protocol {
    Http1,
    /// The server chooses during the TLS handshake.
    Negotiated,
    /// The client knows that a server without TLS speaks HTTP/2.
    Http2,
}

/// Only requests with equal destinations share a connection.
#[derive(Clone)]
pub struct Destination {
    /// Components have their own client certificates, and servers may tie a login to a connection.
    pub component: &'static Config,
    pub endpoint: Endpoint,
    pub protocol: Protocol,
}

impl PartialEq for Destination {
    fn eq(&self, other: &Destination) -> bool {
        let is_same_component = std::ptr::eq(self.component, other.component);
        is_same_component && self.protocol == other.protocol && self.endpoint == other.endpoint
    }
}

/// Dropping the handle of this task closes the connection.
type IoTask = AbortOnDropJoinHandle<hyper::Result<()>>;

pub type SendResult = Result<Response<Incoming>, TrySendError<Request<ReplayBody>>>;

type Http2Io = http2::Connection<TokioIo<Box<dyn Stream>>, ReplayBody, TokioExecutor>;

/// The pool and each running request have a reference to this.
struct Http2Shared {
    /// The task polls this, and only this knows the server's settings.
    io: Arc<Mutex<Option<Http2Io>>>,
    _task: IoTask,
}

enum Sender {
    Http1(http1::SendRequest<ReplayBody>, IoTask),
    Http2(http2::SendRequest<ReplayBody>, Arc<Http2Shared>),
}

pub struct Connection {
    sender: Sender,
    pub opened: Instant,
}

/// A server that has vanished would stall all requests on its connection for minutes. An HTTP/1.1 connection gets no
/// such limit, because it would also end an upload that the server reads slowly.
fn limit_unacknowledged_time(stream: &TcpStream) {
    let (value, size) = (UNACKNOWLEDGED_MS, size_of::<libc::c_uint>() as libc::socklen_t);
    let value = (&raw const value).cast();
    unsafe { libc::setsockopt(stream.as_raw_fd(), libc::IPPROTO_TCP, libc::TCP_USER_TIMEOUT, value, size) };
}

/// Returns the stream, and whether it speaks HTTP/2.
async fn open_stream(to: &Destination) -> Result<(Box<dyn Stream>, bool), Error> {
    let stream = to.endpoint.connect_tcp(policy::permits).await?;
    if !to.endpoint.has_tls() {
        let is_http2 = to.protocol == Protocol::Http2;
        if is_http2 {
            limit_unacknowledged_time(&stream);
        }
        return Ok((Box::new(stream), is_http2));
    }
    let mut config = policy::tls_config(to.component, &to.endpoint.host);
    if to.protocol == Protocol::Negotiated {
        Arc::make_mut(&mut config).alpn_protocols = vec![b"h2".into(), b"http/1.1".into()];
    }
    let stream = to.endpoint.start_tls(stream, config).await?;
    let (socket, session) = stream.get_ref();
    let is_http2 = session.alpn_protocol() == Some(b"h2");
    if is_http2 {
        limit_unacknowledged_time(socket);
    }
    Ok((Box::new(stream), is_http2))
}

/// Drops the I/O when it has ended, which fails the requests that still wait in its queue.
fn poll_http2(io: &Mutex<Option<Http2Io>>, cx: &mut Context<'_>) -> Poll<hyper::Result<()>> {
    let mut io = io.lock().unwrap();
    let Some(running) = io.as_mut() else { return Poll::Ready(Ok(())) };
    let result = ready!(running.poll_unpin(cx));
    *io = None;
    Poll::Ready(result)
}

async fn start_http2(stream: TokioIo<Box<dyn Stream>>) -> hyper::Result<Sender> {
    let mut builder = http2::Builder::new(TokioExecutor::new());
    builder.initial_stream_window_size(STREAM_WINDOW_BYTES);
    builder.initial_connection_window_size(CONNECTION_WINDOW_BYTES);
    builder.max_header_list_size(HEADERS_BYTES);
    let (sender, io) = builder.handshake(stream).await?;
    let io = Arc::new(Mutex::new(Some(io)));
    let polled = io.clone();
    let task = spawn(poll_fn(move |cx| poll_http2(&polled, cx)));
    Ok(Sender::Http2(sender, Arc::new(Http2Shared { io, _task: task })))
}

/// Returns the path and the query. The conversion to text supplies the slash of an empty path.
fn target_of(uri: &Uri) -> PathAndQuery {
    let target = uri.path_and_query().and_then(|target| target.to_string().parse().ok());
    target.unwrap_or(PathAndQuery::from_static("/"))
}

impl Connection {
    pub async fn open(to: &Destination) -> Result<Connection, Error> {
        let (stream, is_http2) = open_stream(to).await?;
        let stream = TokioIo::new(stream);
        let sender = if is_http2 {
            start_http2(stream).await?
        } else {
            let (sender, io) = http1::handshake(stream).await?;
            Sender::Http1(sender, spawn(io))
        };
        Ok(Connection { sender, opened: Instant::now() })
    }

    pub fn is_http2(&self) -> bool {
        matches!(self.sender, Sender::Http2(..))
    }

    pub fn is_closed(&self) -> bool {
        match &self.sender {
            Sender::Http1(sender, _) => sender.is_closed(),
            Sender::Http2(sender, _) => sender.is_closed(),
        }
    }

    /// Returns another handle of an HTTP/2 connection.
    pub fn share(&self) -> Option<Connection> {
        let Sender::Http2(sender, shared) = &self.sender else { return None };
        Some(Connection { sender: Sender::Http2(sender.clone(), shared.clone()), opened: self.opened })
    }

    /// Returns the number of requests on a connection that is in the pool.
    pub fn requests(&self) -> usize {
        match &self.sender {
            Sender::Http1(..) => 0,
            Sender::Http2(_, shared) => Arc::strong_count(shared) - 1,
        }
    }

    /// Any further request would wait until one of these has ended, which a stream may never do.
    pub fn requests_max(&self) -> usize {
        let Sender::Http2(_, shared) = &self.sender else { return 1 };
        let io = shared.io.lock().unwrap();
        io.as_ref().map_or(0, Http2Io::current_max_send_streams).min(STREAMS_MAX)
    }

    pub fn is_shared_with(&self, other: &Connection) -> bool {
        matches!((&self.sender, &other.sender), (Sender::Http2(_, a), Sender::Http2(_, b)) if Arc::ptr_eq(a, b))
    }

    /// The request has an absolute URI and a Host header. Each version of HTTP needs only one of them.
    pub async fn send(&mut self, mut request: Request<ReplayBody>) -> SendResult {
        let target = target_of(request.uri());
        match &mut self.sender {
            Sender::Http1(sender, _) => {
                *request.uri_mut() = target.into();
                sender.try_send_request(request).await
            }
            Sender::Http2(sender, _) => {
                let mut parts = request.uri().clone().into_parts();
                parts.path_and_query = Some(target);
                *request.uri_mut() = Uri::from_parts(parts).unwrap_or_default();
                request.headers_mut().remove(header::HOST);
                sender.try_send_request(request).await
            }
        }
    }

    /// Waits until an HTTP/1.1 connection has finished its exchange. Returns it if it can carry another one.
    pub async fn finish(self) -> Result<Option<Connection>, Error> {
        let Sender::Http1(mut sender, io) = self.sender else { return Ok(None) };
        if sender.ready().await.is_ok() {
            return Ok(Some(Connection { sender: Sender::Http1(sender, io), opened: self.opened }));
        }
        io.await?;
        Ok(None)
    }
}
