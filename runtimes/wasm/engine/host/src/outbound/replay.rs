// SPDX-License-Identifier: Apache-2.0
//! Records the start of a request's body, so that the request can be sent again on another connection.
use bytes::Bytes;
use http::{Method, header, request};
use hyper::body::{Body, Frame, SizeHint};
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, ready};
use tokio::sync::oneshot;
use wasmtime_wasi_http::{Error, WasiBody};

const RECORDED_BYTES: usize = 256 << 10;
/// A recorded frame costs about this much beyond its data.
const FRAME_BYTES: usize = 128;

struct Recording {
    source: WasiBody,
    has_ended: bool,
    /// These are all frames that the source has yielded, unless `is_complete` is false.
    frames: Vec<Frame<Bytes>>,
    bytes: usize,
    is_complete: bool,
    /// Only the body of the latest attempt may read.
    attempt: u32,
}

fn copy(frame: &Frame<Bytes>) -> Frame<Bytes> {
    match frame.data_ref() {
        Some(data) => Frame::data(data.clone()),
        None => Frame::trailers(frame.trailers_ref().cloned().unwrap_or_default()),
    }
}

impl Recording {
    fn poll_frame(&mut self, index: usize, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        if let Some(frame) = self.frames.get(index) {
            return Poll::Ready(Some(Ok(copy(frame))));
        }
        if self.has_ended {
            return Poll::Ready(None);
        }
        let next = ready!(Pin::new(&mut self.source).poll_frame(cx));
        match &next {
            Some(Ok(frame)) => self.record(frame),
            Some(Err(_)) => self.is_complete = false,
            None => self.has_ended = true,
        }
        Poll::Ready(next)
    }

    fn record(&mut self, frame: &Frame<Bytes>) {
        self.bytes = self.bytes.saturating_add(FRAME_BYTES + frame.data_ref().map_or(0, Bytes::len));
        self.is_complete &= self.bytes <= RECORDED_BYTES;
        if self.is_complete {
            self.frames.push(copy(frame));
        } else {
            self.frames = Vec::new();
        }
    }
}

/// Returns the length of a body if the request's head determines it. HTTP/1.1 sends no more than that, and so it needs
/// no guest to finish its body before it waits for the response. HTTP/2 gets the same tolerance.
fn declared_length(head: &request::Parts, source: &WasiBody) -> Option<u64> {
    let declared = head.headers.get(header::CONTENT_LENGTH).and_then(|value| value.to_str().ok()?.parse().ok());
    let has_no_body = source.is_end_stream() || [Method::GET, Method::HEAD].contains(&head.method);
    declared.or(source.size_hint().exact()).or(has_no_body.then_some(0))
}

pub struct Replay {
    recording: Arc<Mutex<Recording>>,
    length: Option<u64>,
}

/// This completes when the connection has sent the body, or has given up.
pub type Sent = oneshot::Receiver<()>;

impl Replay {
    pub fn new(head: &request::Parts, source: WasiBody) -> Replay {
        let length = declared_length(head, &source);
        let recording =
            Recording { source, has_ended: false, frames: Vec::new(), bytes: 0, is_complete: true, attempt: 0 };
        Replay { recording: Arc::new(recording.into()), length }
    }

    /// Stops the last attempt from reading, and returns true if all that it has read can be sent again.
    pub fn rewind(&self) -> bool {
        let mut recording = self.recording.lock().unwrap();
        recording.attempt += 1;
        recording.is_complete
    }

    /// Returns the body for the current attempt.
    pub fn body(&self) -> (ReplayBody, Sent) {
        let (sending, sent) = oneshot::channel();
        let body = ReplayBody {
            recording: self.recording.clone(),
            attempt: self.recording.lock().unwrap().attempt,
            next_frame: 0,
            remaining: self.length,
            _sending: sending,
        };
        (body, sent)
    }
}

pub struct ReplayBody {
    recording: Arc<Mutex<Recording>>,
    attempt: u32,
    next_frame: usize,
    remaining: Option<u64>,
    _sending: oneshot::Sender<()>,
}

impl Body for ReplayBody {
    type Data = Bytes;
    type Error = Error;

    fn poll_frame(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        let this = self.get_mut();
        if this.is_end_stream() {
            return Poll::Ready(None);
        }
        let mut recording = this.recording.lock().unwrap();
        if recording.attempt != this.attempt {
            return Poll::Ready(Some(Err(Error::ConnectionTerminated)));
        }
        let next = ready!(recording.poll_frame(this.next_frame, cx));
        this.next_frame += 1;
        if let (Some(Ok(frame)), Some(remaining)) = (&next, &mut this.remaining) {
            *remaining = remaining.saturating_sub(frame.data_ref().map_or(0, Bytes::len) as u64);
        }
        Poll::Ready(next)
    }

    fn is_end_stream(&self) -> bool {
        self.remaining == Some(0)
    }

    fn size_hint(&self) -> SizeHint {
        self.remaining.map_or_else(SizeHint::new, SizeHint::with_exact)
    }
}
