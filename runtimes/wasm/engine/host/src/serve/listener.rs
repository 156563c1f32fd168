// SPDX-License-Identifier: Apache-2.0
//! Accepts connections, speaks HTTP/1 or cleartext HTTP/2 on them, and shuts them down.
use super::activity::{Connected, LINGER, Step};
use super::cpu::TICK;
use super::half_close::ClientSocket;
use super::{Server, millis, triggers};
use crate::ffi::Socket;
use futures::FutureExt;
use futures::future::BoxFuture;
use http::{HeaderValue, Request, Version, header};
use http_body_util::BodyExt;
use hyper::body::{Body, Incoming};
use hyper::server::conn::{http1, http2};
use hyper_util::rt::{TokioExecutor, TokioTimer};
use std::net::SocketAddr;
use std::os::fd::{AsRawFd, FromRawFd};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, Instant};
use tokio::io::AsyncReadExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::{Notify, Semaphore, watch};
use tokio::time::{sleep, timeout};
use wasmtime::Result;
use wasmtime_wasi_http::io::TokioIo;

/// This many connections are accepted beyond the limit, and wait. In the kernel's backlog they would block the probes.
const WAITING_MAX: usize = 8192;
const PEEK_BYTES: usize = 1024;
/// No SIGKILL follows a shutdown that a trigger has started, so it needs its own limit.
const DRAIN_MAX: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, PartialEq)]
enum Opening {
    Http1,
    Http2,
    Probe,
}

fn classify(first_bytes: &[u8]) -> Opening {
    const PROBE: &[u8] = b"\r\nuser-agent: kube-probe/";
    if first_bytes.starts_with(b"PRI ") {
        Opening::Http2
    } else if first_bytes.windows(PROBE.len()).any(|window| window.eq_ignore_ascii_case(PROBE)) {
        Opening::Probe
    } else {
        Opening::Http1
    }
}

struct Listener {
    server: &'static Server,
    /// An application without an HTTP trigger has no socket.
    socket: Option<std::net::TcpListener>,
    accepted: Semaphore,
    served: Semaphore,
    /// Each message closes the connections after their current request. It is true once the server has stopped
    /// listening.
    closing: watch::Sender<bool>,
}

/// Drives a connection to its end, and starts its graceful shutdown when `close` completes.
fn drive<'a, C: Future<Output: Send> + Send + 'a>(
    connection: C, close: impl Future<Output = ()> + Send + 'a, shut_down: fn(Pin<&mut C>),
) -> BoxFuture<'a, C::Output> {
    Box::pin(async move {
        let mut connection = pin!(connection);
        tokio::select! {
            biased;
            result = connection.as_mut() => return result,
            () = close => shut_down(connection.as_mut()),
        }
        connection.await
    })
}

/// Closing a socket with unread input resets the connection, and the client can lose the response (RFC 9112, section
/// 9.6).
async fn discard_input(mut stream: TcpStream) {
    let mut buffer = vec![0; 16 << 10];
    while let Ok(Ok(1..)) = timeout(LINGER / 2, stream.read(&mut buffer)).await {}
}

impl Listener {
    /// Completes when a client has had enough time to send its first request.
    async fn first_request_timeout(&self) {
        let stopped = async {
            let _ = self.closing.subscribe().wait_for(|stopped| *stopped).await;
            sleep(LINGER / 2).await;
        };
        let _ = timeout(millis(self.server.limits.header_ms), stopped).await;
    }

    async fn speak_http(&'static self, stream: TcpStream, client: SocketAddr, opening: Opening, keep_alive: bool) {
        let socket = Arc::new(ClientSocket::new(stream));
        let (server, header_timeout) = (self.server, millis(self.server.limits.header_ms));
        let (requested, is_http10, has_body) = (Notify::new(), AtomicBool::new(false), AtomicBool::new(false));
        let service = hyper::service::service_fn(|request: Request<Incoming>| {
            requested.notify_one();
            is_http10.store(request.version() == Version::HTTP_10, Relaxed);
            has_body.store(!request.body().is_end_stream(), Relaxed);
            let request = request.map(|body| body.map_err(wasmtime_wasi_http::Error::from).boxed_unsync());
            let socket = socket.clone();
            async move {
                socket.set_owes_response(true);
                let mut response = server.handle_client(request, client).await;
                socket.set_owes_response(false);
                if opening != Opening::Http2 && server.activity.is_terminating() {
                    response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
                }
                Ok::<_, std::convert::Infallible>(response)
            }
        });
        // Clients retry a request only on a connection that they have used before, so a new one is never closed early.
        let close = async {
            tokio::select! {
                biased;
                () = requested.notified() => (),
                () = self.first_request_timeout() => return,
            }
            let mut closing = self.closing.subscribe();
            if !*closing.borrow() {
                let _ = closing.changed().await;
            }
        };
        let io = TokioIo::new(&*socket);
        let connection = if opening == Opening::Http2 {
            let mut builder = http2::Builder::new(TokioExecutor::new());
            builder.timer(TokioTimer::new()).keep_alive_interval(header_timeout);
            drive(builder.serve_connection(io, service), close, http2::Connection::graceful_shutdown)
        } else {
            let mut builder = http1::Builder::new();
            builder.timer(TokioTimer::new()).header_read_timeout(header_timeout).keep_alive(keep_alive);
            builder.half_close(true);
            drive(builder.serve_connection(io, service), close, http1::Connection::graceful_shutdown)
        };
        let result = tokio::select! {
            biased;
            result = connection => result,
            () = socket.abandoned(), if opening != Opening::Http2 => Ok(()),
        };
        // The tasks of HTTP/2 requests may still refer to the socket.
        let Some(stream) = Arc::into_inner(socket).map(ClientSocket::into_stream) else { return };
        // HTTP/1.0 ends a body by closing the connection, so only a reset shows that the body is incomplete.
        if result.is_err_and(|e| e.is_user()) && is_http10.load(Relaxed) {
            let _ = stream.set_zero_linger();
        } else if has_body.load(Relaxed) {
            let _ = timeout(header_timeout, discard_input(stream)).await;
        }
    }

    async fn serve_connection(&'static self, stream: TcpStream, _connected: Connected) -> Option<()> {
        let client = stream.peer_addr().ok()?;
        let client = SocketAddr::new(client.ip().to_canonical(), client.port());
        let _ = stream.set_nodelay(true);
        let mut first_bytes = [0; PEEK_BYTES];
        let len = tokio::select! {
            biased;
            len = stream.peek(&mut first_bytes) => len.ok().filter(|len| *len > 0)?,
            () = self.first_request_timeout() => return None,
        };
        let opening = classify(&first_bytes[..len]);
        let permit = match opening {
            Opening::Probe => self.served.try_acquire().ok(),
            _ => self.served.acquire().await.ok(),
        };
        // The box keeps the task of a waiting connection small.
        Box::pin(self.speak_http(stream, client, opening, permit.is_some())).await;
        Some(())
    }

    /// Serves a connection that was accepted outside the runtime.
    fn adopt(&'static self, stream: std::net::TcpStream) -> Result<()> {
        stream.set_nonblocking(true)?;
        tokio::spawn(self.serve_connection(TcpStream::from_std(stream)?, self.server.activity.add_connection()));
        Ok(())
    }

    async fn accept_forever(&'static self, socket: TcpListener) {
        loop {
            let permit = self.accepted.acquire().await;
            match std::future::poll_fn(|cx| self.server.activity.poll_accept(|| socket.poll_accept(cx))).await {
                (Ok((stream, _)), connected) => {
                    tokio::spawn(async move {
                        let _held = permit;
                        self.serve_connection(stream, connected).await
                    });
                }
                // The process has no free descriptor at the moment.
                (Err(_), _) => sleep(TICK).await,
            }
        }
    }

    /// Takes the connections that the kernel has already established, and refuses later ones.
    fn stop_listening(&'static self) {
        let Some(socket) = &self.socket else { return };
        for stream in socket.incoming().map_while(|stream| stream.ok()).take(WAITING_MAX) {
            let _ = self.adopt(stream);
        }
        // Closing is not enough, because the parent of a handler that can sleep has the socket open, too.
        unsafe { libc::shutdown(socket.as_raw_fd(), libc::SHUT_RD) };
        self.closing.send_replace(true);
    }

    async fn supervise(&'static self) -> Result<()> {
        let activity = &self.server.activity;
        let mut sigterm = handle_sigterm()?;
        let mut stopping = self.server.stopping.subscribe();
        let mut deadline = None;
        while deadline.is_none_or(|deadline| Instant::now() < deadline) {
            let delay = match activity.next_step(millis(self.server.limits.idle_ms)) {
                Step::Exit => return Ok(()),
                Step::Wait(delay) => delay,
                Step::CloseConnections(delay) => {
                    self.closing.send_replace(false);
                    delay
                }
                Step::StopListening => {
                    self.stop_listening();
                    continue;
                }
            };
            tokio::select! {
                _ = sigterm.recv() => {
                    self.server.stop((0, String::new()));
                    stopping.mark_unchanged();
                }
                _ = stopping.changed() => deadline = Some(Instant::now() + DRAIN_MAX),
                () = sleep(delay) => (),
            }
        }
        eprintln!("handlers cancelled: they were still running {} s after the shutdown began", DRAIN_MAX.as_secs());
        Ok(())
    }

    /// Creates one thread's runtime. All threads accept from the same socket.
    fn new_runtime(&'static self) -> Result<tokio::runtime::Runtime> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        if let Some(socket) = &self.socket {
            let _context = runtime.enter();
            socket.set_nonblocking(true)?;
            runtime.spawn(self.accept_forever(TcpListener::from_std(socket.try_clone()?)?));
        }
        Ok(runtime)
    }
}

fn handle_sigterm() -> Result<Signal> {
    let sigterm = signal(SignalKind::terminate())?;
    let mut set = std::mem::MaybeUninit::uninit();
    unsafe {
        libc::sigemptyset(set.as_mut_ptr());
        libc::sigaddset(set.as_mut_ptr(), libc::SIGTERM);
        libc::pthread_sigmask(libc::SIG_UNBLOCK, set.as_ptr(), std::ptr::null_mut());
    }
    Ok(sigterm)
}

/// Serves until the server terminates or sleeps. The other threads are idle by then.
pub fn run(
    server: &'static Server, socket: Option<std::net::TcpListener>, inherited: &Socket, triggers: triggers::Running,
) -> Result<()> {
    let threads = if socket.is_some() { server.limits.threads } else { 1 };
    let connections = server.limits.connections as usize;
    let listener: &Listener = Box::leak(Box::new(Listener {
        server,
        socket,
        accepted: Semaphore::new(connections + WAITING_MAX),
        served: Semaphore::new(connections),
        closing: watch::Sender::new(false),
    }));
    for _ in 1..threads {
        let runtime = listener.new_runtime()?;
        std::thread::Builder::new().spawn(move || runtime.block_on(std::future::pending::<()>()))?;
    }
    let runtime = listener.new_runtime()?;
    let result = runtime.block_on(async {
        for fd in inherited.connections() {
            listener.adopt(unsafe { std::net::TcpStream::from_raw_fd(*fd) })?;
        }
        tokio::select! {
            biased;
            result = listener.supervise() => result,
            never = triggers.then(|()| std::future::pending()) => never,
        }
    });
    runtime.shutdown_background();
    result
}
