// SPDX-License-Identifier: Apache-2.0
//! Sends one HTTP/1.1 request over a new connection. The engine's own client cannot trust additional authorities.
use super::Transfer;
use crate::serve::has_valid_port;
use crate::tls;
use http::{Request, Response, Uri};
use http_body_util::{BodyExt, StreamBody};
use rustls::pki_types::ServerName;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;
use wasmtime_wasi_http::io::TokioIo;
use wasmtime_wasi_http::{Error, RequestOptions, WasiBody};

/// This applies to each phase for which the guest sets no timeout, as in Spin.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(600);

trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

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

    async fn connect(&self) -> Result<Box<dyn Stream>, Error> {
        let addresses = tokio::net::lookup_host((self.host.as_str(), self.port)).await;
        let addresses = addresses.map_err(|e| Error::DnsError { rcode: Some(e.to_string()), info_code: None })?;
        let stream = TcpStream::connect(addresses.collect::<Vec<_>>().as_slice()).await.map_err(Error::Connect)?;
        let _ = stream.set_nodelay(true);
        if self.scheme == "http" {
            return Ok(Box::new(stream));
        }
        let connector = tokio_rustls::TlsConnector::from(tls::client_config());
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
    endpoint: &Endpoint, mut request: Request<WasiBody>, options: RequestOptions,
) -> Result<(Response<WasiBody>, Transfer), Error> {
    let stream = timeout(options.connect_timeout.unwrap_or(DEFAULT_TIMEOUT), endpoint.connect()).await;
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
