// SPDX-License-Identifier: Apache-2.0
//! The HTTP interfaces of Spin 1, which pass whole messages: the export fermyon:spin/inbound-http and the import
//! fermyon:spin/http.
use crate::guest::Guest;
use crate::outbound::{Outbound, SELF_HOST};
use crate::serve::body::{collect, full};
use bytes::Bytes;
use http::header::{self, HeaderMap, HeaderName, HeaderValue};
use http::{StatusCode, request};
use url::{Position, Url};
use wasmtime::Result;
use wasmtime::component::{ComponentType, Lift, Linker, Lower};
use wasmtime_wasi_http::{Error, WasiBody};

const REDIRECTS_MAX: usize = 10;

type Pairs = Vec<(String, String)>;

#[derive(Clone, Copy, ComponentType, Lift, Lower)]
#[component(enum)]
#[repr(u8)]
pub enum Method {
    #[component(name = "get")]
    Get,
    #[component(name = "post")]
    Post,
    #[component(name = "put")]
    Put,
    #[component(name = "delete")]
    Delete,
    #[component(name = "patch")]
    Patch,
    #[component(name = "head")]
    Head,
    #[component(name = "options")]
    Options,
}

/// The rows have the order of `Method`.
const METHODS: [(Method, &str); 7] = [
    (Method::Get, "GET"),
    (Method::Post, "POST"),
    (Method::Put, "PUT"),
    (Method::Delete, "DELETE"),
    (Method::Patch, "PATCH"),
    (Method::Head, "HEAD"),
    (Method::Options, "OPTIONS"),
];

#[derive(ComponentType, Lift, Lower)]
#[component(record)]
pub struct Request {
    method: Method,
    uri: String,
    headers: Pairs,
    /// Spin neither fills nor reads this field.
    params: Pairs,
    body: Option<Vec<u8>>,
}

#[derive(ComponentType, Lift, Lower)]
#[component(record)]
pub struct Response {
    status: u16,
    headers: Option<Pairs>,
    body: Option<Vec<u8>>,
}

#[derive(Clone, Copy, ComponentType, Lower)]
#[component(enum)]
#[repr(u8)]
#[allow(dead_code, reason = "the interface has cases that this host never returns")]
enum Failure {
    #[component(name = "success")]
    Success,
    #[component(name = "destination-not-allowed")]
    DestinationNotAllowed,
    #[component(name = "invalid-url")]
    InvalidUrl,
    #[component(name = "request-error")]
    Request,
    #[component(name = "runtime-error")]
    Runtime,
    #[component(name = "too-many-requests")]
    TooManyRequests,
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        match error {
            Error::HttpRequestDenied => Failure::DestinationNotAllowed,
            Error::HttpRequestUriInvalid => Failure::InvalidUrl,
            other => {
                crate::log::limited(format!("outbound request failed: {other}"));
                Failure::Runtime
            }
        }
    }
}

pub fn to_pairs(headers: &HeaderMap) -> Pairs {
    headers.iter().map(|(name, value)| (name.to_string(), String::from_utf8_lossy(value.as_bytes()).into())).collect()
}

pub fn from_pairs(pairs: Pairs) -> Result<HeaderMap> {
    let mut headers = HeaderMap::new();
    for (name, value) in pairs {
        headers.try_append(HeaderName::try_from(name)?, HeaderValue::try_from(value)?)?;
    }
    headers.remove(header::TRANSFER_ENCODING);
    Ok(headers)
}

/// Builds a response whose framing matches its body, whatever length the guest has declared. The declared length of an
/// empty body stays, because the response may be for a HEAD request.
pub fn buffered_response(status: StatusCode, mut headers: HeaderMap, body: Bytes) -> http::Response<WasiBody> {
    if !body.is_empty() {
        headers.remove(header::CONTENT_LENGTH);
    }
    let mut response = http::Response::new(full(body));
    (*response.status_mut(), *response.headers_mut()) = (status, headers);
    response
}

impl Request {
    /// Returns None if the interface cannot express the method.
    pub fn from_http(head: &request::Parts, body: Vec<u8>) -> Option<Request> {
        let (method, _) = METHODS.into_iter().find(|(_, name)| head.method == *name)?;
        let uri = head.uri.path_and_query().map_or("/", |target| target.as_str()).to_owned();
        Some(Request { method, uri, headers: to_pairs(&head.headers), params: Vec::new(), body: Some(body) })
    }
}

impl Response {
    pub fn into_http(self) -> Result<http::Response<WasiBody>> {
        let headers = from_pairs(self.headers.unwrap_or_default())?;
        Ok(buffered_response(StatusCode::from_u16(self.status)?, headers, self.body.unwrap_or_default().into()))
    }
}

/// An outbound request. This interface follows redirects, and each destination needs its own permission.
struct Attempt {
    method: Method,
    url: Url,
    headers: HeaderMap,
    body: Bytes,
}

impl Attempt {
    fn new(request: Request) -> Result<Attempt, Failure> {
        let Request { method, uri, headers, body, .. } = request;
        let absolute = if uri.starts_with('/') { format!("http://{SELF_HOST}{uri}") } else { uri };
        let url = Url::parse(&absolute).map_err(|_| Failure::InvalidUrl)?;
        let mut headers = from_pairs(headers).map_err(|_| Failure::Runtime)?;
        headers.remove(header::CONTENT_LENGTH);
        Ok(Attempt { method, url, headers, body: body.unwrap_or_default().into() })
    }

    fn to_http(&self) -> Result<http::Request<WasiBody>> {
        let (_, method) = METHODS[self.method as usize];
        let builder = http::Request::builder().method(method).uri(&self.url[..Position::AfterQuery]);
        let mut request = builder.body(full(self.body.clone()))?;
        let headers = request.headers_mut();
        headers.clone_from(&self.headers);
        headers.try_insert(header::HOST, self.url[Position::BeforeHost..Position::AfterPort].parse()?)?;
        if !headers.contains_key(header::ACCEPT) {
            headers.try_insert(header::ACCEPT, HeaderValue::from_static("*/*"))?;
        }
        Ok(request)
    }

    /// Returns None if the response is final.
    fn redirect(mut self, status: StatusCode, headers: &HeaderMap) -> Option<Attempt> {
        let url = self.url.join(headers.get(header::LOCATION)?.to_str().ok()?).ok()?;
        match (status.as_u16(), self.method) {
            (303, Method::Head) => (),
            (303, _) | (301 | 302, Method::Post) => {
                (self.method, self.body) = (Method::Get, Bytes::new());
                self.headers.remove(header::CONTENT_TYPE);
            }
            (301 | 302 | 307 | 308, _) => (),
            _ => return None,
        }
        if url.origin() != self.url.origin() {
            // Another server must not steer a request to the application's private routes.
            url.host_str().filter(|host| *host != SELF_HOST && !crate::serve::is_chaining_host(host))?;
            for name in [header::AUTHORIZATION, header::PROXY_AUTHORIZATION, header::COOKIE] {
                self.headers.remove(name);
            }
        }
        Some(Attempt { url, ..self })
    }
}

async fn send_request(outbound: Outbound, request: Request) -> Result<Response, Failure> {
    let mut attempt = Attempt::new(request)?;
    for _ in 0..=REDIRECTS_MAX {
        let request = attempt.to_http().map_err(|_| Failure::InvalidUrl)?;
        let (response, _connection) = outbound.clone().send(request, Default::default()).await?;
        let (head, body) = response.into_parts();
        let Some(next) = attempt.redirect(head.status, &head.headers) else {
            let body = collect(body, outbound.config).await?.ok_or(Error::HttpResponseBodySize(None))?;
            return Ok(Response {
                status: head.status.into(),
                headers: Some(to_pairs(&head.headers)),
                body: Some(body),
            });
        };
        attempt = next;
    }
    Err(Error::LoopDetected.into())
}

/// Returns false if the import is another interface.
pub fn add_to_linker(linker: &mut Linker<Guest>, import: &str) -> Result<bool> {
    if import != "fermyon:spin/http" {
        return Ok(false);
    }
    linker.instance(import)?.func_wrap_async("send-request", |store, (request,)| {
        let outbound = store.data().outbound.clone();
        Box::new(async move { Ok((send_request(outbound, request).await,)) })
    })?;
    Ok(true)
}
