// SPDX-License-Identifier: Apache-2.0
//! Exchanges JSON with one server, over pooled connections and within limits on time and size.
use crate::databases::ConnectError;
use crate::databases::pool::{IoTask, Pool, Reusable};
use crate::{tls, trace};
use bytes::Bytes;
use http::{HeaderValue, Method, Request, StatusCode, header};
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1::{SendRequest, handshake};
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::time::Duration;
use url::{Position, Url};
use wasmtime::{Result, ensure, format_err};

const MESSAGE_BYTES: usize = 500;
pub const ACCEPT_JSON: (&str, &str) = ("accept", "application/json");
pub const USER_AGENT: &str = "oarsman";

#[derive(Clone)]
pub struct Address {
    pub url: Url,
    pub token: String,
    /// None selects the container's settings.
    pub tls: Option<std::sync::Arc<rustls::ClientConfig>>,
}

/// The error does not quote the text, which may contain a password.
pub fn parse_url(text: &str) -> Result<Url, &'static str> {
    let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    let url = url.ok_or("must be a valid URL that starts with http:// or https://")?;
    if !url.username().is_empty() || url.password().is_some() {
        return Err("must not contain a user name or password");
    }
    Ok(url)
}

/// Appends to the path, and keeps the query.
pub fn below(base: &Url, path: &str) -> Url {
    let mut url = base.clone();
    url.set_path(&format!("{}/{path}", base.path().trim_end_matches('/')));
    url
}

pub struct Profile {
    pub name: &'static str,
    /// These are the header that carries the token, and the text before the token.
    pub credential: (&'static str, &'static str),
    pub header: (&'static str, &'static str),
    pub time: Duration,
    /// This limits a request, and also its response.
    pub bytes: usize,
}

struct Connection {
    sender: SendRequest<Full<Bytes>>,
    _io: IoTask,
}

impl Reusable for Connection {
    fn is_closed(&self) -> bool {
        self.sender.is_closed()
    }
    /// A server may be closing an idle connection, and a request that fails there cannot be repeated safely.
    async fn ping(&self) -> bool {
        false
    }
}

pub struct Response {
    pub status: StatusCode,
    pub location: Option<String>,
    body: Vec<u8>,
}

impl Response {
    /// Returns the first of these fields that an error response has. A large body is not worth parsing.
    pub fn error_field(&self, pointers: &[&str]) -> Option<String> {
        let json: Value = serde_json::from_slice(self.body.get(..64 << 10).unwrap_or(&self.body)).ok()?;
        pointers.iter().find_map(|pointer| json.pointer(pointer)?.as_str().map(String::from))
    }
}

pub struct Service {
    pub address: Address,
    profile: &'static Profile,
    pool: Pool<Connection>,
}

impl Service {
    pub fn new(address: Address, profile: &'static Profile) -> Service {
        Service { address, profile, pool: Pool::new() }
    }

    /// Builds the message that a guest gets and may log. A server may have quoted the token in the reason.
    pub fn error(&self, reason: &str) -> String {
        let Address { url, token, .. } = &self.address;
        let reason = if token.is_empty() { reason.into() } else { reason.replace(token, "<token>") };
        let words: Vec<_> = reason[..reason.floor_char_boundary(MESSAGE_BYTES)].split_whitespace().collect();
        format!("{} at {}: {}", self.profile.name, url.authority(), words.join(" "))
    }

    /// Returns a client for another instance of the server, which the server has named.
    pub fn redirected(&self, location: &str) -> Result<Service, String> {
        let old = &self.address.url;
        let url = old.join(location).ok().and_then(|url| parse_url(url.as_str()).ok());
        let url = url.filter(|url| url.scheme() == "https" || old.scheme() == "http");
        let url = url.ok_or_else(|| self.error("it redirects to a URL that is invalid or lacks TLS"))?;
        Ok(Service::new(Address { url, ..self.address.clone() }, self.profile))
    }

    async fn connect(&self) -> Result<Connection> {
        let tls = || self.address.tls.clone().unwrap_or_else(tls::client_config);
        let stream = super::connect(&self.address.url, tls).await?;
        let (sender, io) = handshake(stream).await?;
        Ok(Connection { sender, _io: IoTask::spawn(async { drop(io.await) }) })
    }

    fn request(&self, url: &Url, body: Option<&Value>) -> Result<Request<Full<Bytes>>> {
        let mut request = Request::get(&url[Position::BeforePath..Position::AfterQuery])
            .header(header::HOST, url.authority())
            .header(header::USER_AGENT, USER_AGENT)
            .header(self.profile.header.0, self.profile.header.1);
        if body.is_some() {
            request = request.method(Method::POST).header(header::CONTENT_TYPE, "application/json");
        }
        if !self.address.token.is_empty() {
            let (name, scheme) = self.profile.credential;
            request = request.header(name, HeaderValue::try_from(format!("{scheme}{}", self.address.token))?);
        }
        let body = body.map(Value::to_string).unwrap_or_default();
        ensure!(body.len() <= self.profile.bytes, "the request has more than {} bytes", self.profile.bytes);
        let mut request = request.body(body.into())?;
        trace::inject(trace::current(), request.headers_mut());
        Ok(request)
    }

    async fn exchange(&self, url: &Url, body: Option<&Value>) -> Result<Response> {
        let (request, limit) = (self.request(url, body)?, self.profile.bytes);
        let connect = async { self.connect().await.map_err(ConnectError::failed) };
        let (mut connection, _permit) = self.pool.take(connect).await.map_err(|e| format_err!(String::from(e)))?;
        let mut response = connection.sender.send_request(request).await?;
        let mut body = Vec::new();
        while let Some(frame) = response.frame().await {
            let data = frame?.into_data().unwrap_or_default();
            ensure!(body.len() + data.len() <= limit, "the response has more than {limit} bytes");
            body.extend_from_slice(&data);
        }
        if connection.sender.ready().await.is_ok() {
            self.pool.put(connection);
        }
        let location = response.headers().get(header::LOCATION).and_then(|value| Some(value.to_str().ok()?.into()));
        Ok(Response { status: response.status(), location, body })
    }

    /// Sends a POST request, or a GET request if there is no body. The URL must have the service's origin.
    pub async fn send(&self, url: &Url, body: Option<&Value>) -> Result<Response, String> {
        match tokio::time::timeout(self.profile.time, self.exchange(url, body)).await {
            Ok(result) => result.map_err(|e| self.error(&format!("{e:#}"))),
            Err(_) => Err(self.error(&format!("no complete response within {} s", self.profile.time.as_secs()))),
        }
    }

    pub fn decode<T: DeserializeOwned>(&self, response: &Response) -> Result<T, String> {
        let message = || response.error_field(&["/error/message", "/error", "/errors/0", "/message"]);
        if !response.status.is_success() {
            let message = message().unwrap_or_else(|| String::from_utf8_lossy(&response.body).into());
            return Err(self.error(&format!("{}: {message}", response.status)));
        }
        serde_json::from_slice(&response.body).map_err(|e| {
            // The parser's other messages quote values, which may be secrets.
            let reason = message().or(Some(e.to_string()).filter(|reason| reason.starts_with("missing field")));
            let reason =
                reason.unwrap_or_else(|| format!("unexpected data at line {} column {}", e.line(), e.column()));
            self.error(&format!("invalid response: {reason}"))
        })
    }
}
