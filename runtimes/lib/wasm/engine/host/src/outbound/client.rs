// SPDX-License-Identifier: Apache-2.0
//! Sends one HTTP/1.1 request over a new connection. The engine's own client cannot trust additional authorities.
use super::{Transfer, policy};
use crate::ffi::Config;
use crate::serve::has_valid_port;
use http::{Request, Response, Uri};
use http_body_util::{BodyExt, StreamBody};
use rustls::pki_types::ServerName;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;
use wasmtime_wasi_http::io::TokioIo;
use wasmtime_wasi_http::{Error, RequestOptions, WasiBody};

/// This applies to each phase for which the guest sets no timeout, as in Spin.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(600);

pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// Connects to the first permitted address of a host that accepts.
async fn connect_tcp(host: &str, port: u16, permits: fn(IpAddr) -> bool) -> Result<TcpStream, Error> {
    let addresses = tokio::net::lookup_host((host, port)).await;
    let addresses = addresses.map_err(|e| Error::DnsError { rcode: Some(e.to_string()), info_code: None })?;
    let addresses: Vec<_> = addresses.filter(|address| permits(address.ip())).collect();
    if addresses.is_empty() {
        return Err(Error::DestinationIpProhibited);
    }
    let stream = TcpStream::connect(addresses.as_slice()).await.map_err(Error::Connect)?;
    let _ = stream.set_nodelay(true);
    Ok(stream)
}

/// The permission check and the connection both use this, so they cannot disagree about a URI.
pub struct Endpoint {
    pub scheme: &'static str,
    pub host: String,
    pub port: u16,
}

impl Endpoint {
    pub fn of(uri: &Uri) -> Result<Endpoint, Error> {
        let (scheme, default_port) = match uri.scheme_str() {
            Some("http") => ("http", 80),
            Some("https") => ("https", 443),
            _ => return Err(Error::HttpRequestUriInvalid),
        };
        uri.authority().filter(|authority| has_valid_port(authority)).ok_or(Error::HttpRequestUriInvalid)?;
        let host = uri.host().unwrap_or_default().trim_matches(['[', ']']).to_ascii_lowercase();
        Ok(Endpoint { scheme, host, port: uri.port_u16().unwrap_or(default_port) })
    }

    pub fn of_url(url: &url::Url) -> Endpoint {
        Endpoint {
            scheme: if url.scheme() == "http" { "http" } else { "https" },
            host: url.host_str().unwrap_or_default().trim_matches(['[', ']']).into(),
            port: url.port_or_known_default().unwrap_or_default(),
        }
    }

    pub async fn connect(
        &self, permits: fn(IpAddr) -> bool, tls: impl FnOnce() -> Arc<rustls::ClientConfig>,
    ) -> Result<Box<dyn Stream>, Error> {
        let stream = connect_tcp(&self.host, self.port, permits).await?;
        if self.scheme == "http" {
            return Ok(Box::new(stream));
        }
        let connector = tokio_rustls::TlsConnector::from(tls());
        let handshake = connector.connect(ServerName::try_from(self.host.clone())?, stream).await;
        let report = |e: &std::io::Error| eprintln!("TLS handshake with {}:{} failed: {e}", self.host, self.port);
        Ok(Box::new(handshake.inspect_err(report).map_err(Error::Tls)?))
    }
}

fn with_read_timeout(body: WasiBody, limit: Duration) -> WasiBody {
    let frames = futures::stream::unfold(body, move |mut body| async move {
        let frame = match timeout(limit, body.frame()).await {
            Ok(frame) => frame?,
            Err(_) => Err(Error::ConnectionReadTimeout),
        };
        Some((frame, body))
    });
    StreamBody::new(futures::StreamExt::fuse(frames)).boxed_unsync()
}

/// Applies the guest's timeouts to a response.
pub async fn receive(
    response: impl Future<Output = Result<Response<WasiBody>, Error>>, options: RequestOptions,
) -> Result<Response<WasiBody>, Error> {
    let response = timeout(options.first_byte_timeout.unwrap_or(DEFAULT_TIMEOUT), response).await;
    let response = response.map_err(|_| Error::ConnectionReadTimeout)??;
    Ok(response.map(|body| with_read_timeout(body, options.between_bytes_timeout.unwrap_or(DEFAULT_TIMEOUT))))
}

/// Returns the response, and the future that transfers the rest of both bodies.
pub async fn send(
    config: &Config, endpoint: &Endpoint, mut request: Request<WasiBody>, options: RequestOptions,
) -> Result<(Response<WasiBody>, Transfer), Error> {
    let connect = endpoint.connect(policy::permits, || policy::tls_config(config, &endpoint.host));
    let stream = timeout(options.connect_timeout.unwrap_or(DEFAULT_TIMEOUT), connect).await;
    let stream = TokioIo::new(stream.map_err(|_| Error::ConnectionTimeout)??);
    let (mut sender, connection) = hyper::client::conn::http1::handshake(stream).await?;
    // Dropping the task's handle closes the connection.
    let connection = wasmtime_wasi::runtime::spawn(connection);
    // The conversion to text supplies the slash of an empty path.
    let target = request.uri().path_and_query().map_or("/".into(), ToString::to_string);
    *request.uri_mut() = target.parse().map_err(|_| Error::HttpRequestUriInvalid)?;
    let response = sender.send_request(request);
    let response = async { Ok(response.await?.map(|body| body.map_err(Error::from).boxed_unsync())) };
    let response = receive(response, options).await?;
    Ok((response, Box::new(async { Ok(connection.await?) })))
}
