// SPDX-License-Identifier: Apache-2.0
//! Message bodies. A response body reports to its handler's task how the delivery has ended.
use super::activity::Active;
use super::handler::Outcome;
use crate::ffi::Config;
use bytes::Bytes;
use http::{Method, Response, StatusCode, header};
use http_body_util::{BodyExt, Full};
use hyper::body::{Body, Frame, SizeHint};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use tokio::sync::oneshot;
use wasmtime_wasi_http::{Error, WasiBody};

const BUFFERED_BYTES: usize = 128 << 20;

pub fn full(bytes: impl Into<Bytes>) -> WasiBody {
    Full::new(bytes.into()).map_err(|never| match never {}).boxed_unsync()
}

pub fn plain(status: StatusCode, text: &'static [u8]) -> Response<WasiBody> {
    let mut response = Response::new(full(text));
    *response.status_mut() = status;
    response
}

/// Returns the size limit of a body that is passed as a whole. Both the host and the guest hold a copy of it.
pub fn buffer_limit(config: &Config) -> usize {
    if config.memory_bytes > 0 { BUFFERED_BYTES.min(config.memory_bytes as usize / 2) } else { BUFFERED_BYTES }
}

/// Reads a whole body. Returns None if it is too large.
pub async fn collect(mut body: WasiBody, config: &Config) -> Result<Option<Vec<u8>>, Error> {
    let mut bytes = Vec::new();
    while let Some(frame) = body.frame().await {
        let data = frame?.into_data().unwrap_or_default();
        if bytes.len() + data.len() > buffer_limit(config) {
            return Ok(None);
        }
        bytes.extend_from_slice(&data);
    }
    Ok(Some(bytes))
}

/// How the delivery of a response has ended. Each case has the unread part of the body.
pub enum Delivery {
    Complete(WasiBody),
    /// The request was a HEAD request, and the handler may be writing an endless stream.
    HeadOnly(WasiBody),
    ClientLeft(WasiBody),
    /// The client has left before the handler has sent its response.
    NotStarted(oneshot::Receiver<Outcome>),
}

struct ResponseBody {
    inner: WasiBody,
    /// The client expects this many more bytes. hyper drops a body of known length without polling its end.
    remaining: Option<u64>,
    head_only: bool,
    error: Option<Error>,
    delivery: Option<oneshot::Sender<Delivery>>,
    _active: Arc<Active>,
}

/// Makes a handler's response report its delivery.
pub fn track(
    mut response: Response<WasiBody>, method: &Method, delivery: oneshot::Sender<Delivery>, active: Arc<Active>,
) -> Response<WasiBody> {
    let head_only = method == Method::HEAD;
    let remaining = if head_only || matches!(response.status(), StatusCode::NO_CONTENT | StatusCode::NOT_MODIFIED) {
        Some(0)
    } else if response.body().size_hint().exact() == Some(0) {
        // A client would wait for the bytes that this header announces.
        response.headers_mut().remove(header::CONTENT_LENGTH);
        Some(0)
    } else {
        let declared = || response.headers().get(header::CONTENT_LENGTH)?.to_str().ok()?.parse().ok();
        response.body().size_hint().exact().or_else(declared)
    };
    let delivery = Some(delivery);
    response.map(|inner| {
        ResponseBody { inner, remaining, head_only, error: None, delivery, _active: active }.boxed_unsync()
    })
}

impl Body for ResponseBody {
    type Data = Bytes;
    type Error = Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        if let Some(error) = self.error.take() {
            return Poll::Ready(Some(Err(error)));
        }
        let error = match ready!(Pin::new(&mut self.inner).poll_frame(cx)).transpose() {
            Err(error) => error,
            Ok(None) if self.remaining.is_some_and(|bytes| bytes > 0) => Error::HttpResponseIncomplete,
            Ok(frame) => {
                self.remaining = match frame.as_ref().and_then(Frame::data_ref) {
                    Some(data) => self.remaining.map(|bytes| bytes.saturating_sub(data.len() as u64)),
                    None => Some(0),
                };
                return Poll::Ready(frame.map(Ok));
            }
        };
        // The delay lets hyper flush the headers. A client that receives nothing may repeat a request that has had
        // effects.
        self.error = Some(error);
        cx.waker().wake_by_ref();
        Poll::Pending
    }

    fn size_hint(&self) -> SizeHint {
        self.inner.size_hint()
    }
}

impl Drop for ResponseBody {
    fn drop(&mut self) {
        let Some(sender) = self.delivery.take().filter(|sender| !sender.is_closed()) else { return };
        let rest = std::mem::take(&mut self.inner);
        let _ = sender.send(match self.remaining {
            _ if self.head_only => Delivery::HeadOnly(rest),
            Some(0) => Delivery::Complete(rest),
            _ => Delivery::ClientLeft(rest),
        });
    }
}
