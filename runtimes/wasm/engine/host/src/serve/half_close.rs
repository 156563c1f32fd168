// SPDX-License-Identifier: Apache-2.0
//! Tells an HTTP/1 client that has only closed its sending side from one that has left.
//!
//! Both send a FIN, but only the second one's kernel answers further data with a reset. Every response begins with the
//! same byte, so the server sends that byte ahead of the response.
use futures::FutureExt;
use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Mutex;
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::sleep;

const FIRST_BYTE: &[u8] = b"H";
/// The checks for a reset start with this interval, which then doubles.
const CHECK_INTERVAL_MIN: Duration = Duration::from_millis(10);
const CHECK_INTERVAL_MAX: Duration = Duration::from_secs(1);
/// A client that closes its sending side does so right after its request. A later FIN ends a response that has begun.
const HALF_CLOSE_TIME: Duration = Duration::from_millis(500);

struct State {
    stream: TcpStream,
    /// This is when the client last sent data, or None if no request has arrived.
    last_input: Option<Instant>,
    owes_response: bool,
    is_flushed: bool,
    has_sent_first_byte: bool,
}

pub struct ClientSocket(Mutex<State>);

impl State {
    /// hyper reads any data that waits, and its task then polls this again.
    fn poll_end_of_input(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        match ready!(self.stream.poll_peek(cx, &mut ReadBuf::new(&mut [0]))) {
            Ok(0) | Err(_) => Poll::Ready(()),
            Ok(_) => Poll::Pending,
        }
    }

    /// Unlike a read, this also sees a FIN or a reset that follows unread data.
    fn is_read_closed(&self) -> bool {
        let readiness = self.stream.ready(Interest::READABLE).now_or_never();
        readiness.is_some_and(|ready| ready.is_ok_and(|ready| ready.is_read_closed()))
    }

    fn send_first_byte(&mut self) {
        if self.owes_response && self.is_flushed && !self.has_sent_first_byte {
            self.has_sent_first_byte = self.stream.try_write(FIRST_BYTE).is_ok();
        }
    }

    fn is_reset(&self) -> bool {
        self.stream.peer_addr().is_err()
    }
}

impl ClientSocket {
    pub fn new(stream: TcpStream) -> ClientSocket {
        let state =
            State { stream, last_input: None, owes_response: false, is_flushed: true, has_sent_first_byte: false };
        ClientSocket(state.into())
    }

    pub fn into_stream(self) -> TcpStream {
        self.0.into_inner().unwrap().stream
    }

    /// This is true from the arrival of a request until its response goes to hyper.
    pub fn set_owes_response(&self, owes_response: bool) {
        self.0.lock().unwrap().owes_response = owes_response;
    }

    /// Completes when the client has left. It must be polled in the same task as the connection, and after it.
    pub async fn abandoned(&self) {
        let closed_with_unread_input = async {
            loop {
                sleep(CHECK_INTERVAL_MAX).await;
                if self.0.lock().unwrap().is_read_closed() {
                    return;
                }
            }
        };
        let has_read_all = tokio::select! {
            biased;
            () = poll_fn(|cx| self.0.lock().unwrap().poll_end_of_input(cx)) => true,
            () = closed_with_unread_input => false,
        };
        if has_read_all {
            let state = self.0.lock().unwrap();
            let is_late = state.last_input.is_none_or(|input| input.elapsed() > HALF_CLOSE_TIME);
            if is_late && !state.owes_response {
                return;
            }
        }
        let mut interval = CHECK_INTERVAL_MIN;
        while !self.0.lock().unwrap().is_reset() {
            self.0.lock().unwrap().send_first_byte();
            sleep(interval).await;
            interval = CHECK_INTERVAL_MAX.min(2 * interval);
        }
    }
}

impl AsyncRead for &ClientSocket {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let (mut state, filled) = (self.0.lock().unwrap(), buffer.filled().len());
        ready!(Pin::new(&mut state.stream).poll_read(cx, buffer))?;
        if buffer.filled().len() > filled {
            state.last_input = Some(Instant::now());
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for &ClientSocket {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, data: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(data)])
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>, cx: &mut Context<'_>, slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let mut state = self.0.lock().unwrap();
        state.is_flushed = false;
        if std::mem::take(&mut state.has_sent_first_byte) {
            return Poll::Ready(Ok(FIRST_BYTE.len()));
        }
        Pin::new(&mut state.stream).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.0.lock().unwrap().is_flushed = true;
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0.lock().unwrap().stream).poll_shutdown(cx)
    }
}
