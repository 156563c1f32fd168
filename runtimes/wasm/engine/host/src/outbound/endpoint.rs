// SPDX-License-Identifier: Apache-2.0
//! The address of an HTTP server, and how to open a TCP or TLS connection to it.
use crate::serve::has_valid_port;
use http::Uri;
use rustls::pki_types::ServerName;
use std::net::IpAddr;
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::client::TlsStream;
use wasmtime_wasi_http::Error;

pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// The permission check and the connection both use this, so they cannot disagree about a URI.
#[derive(Clone, PartialEq)]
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

    pub fn has_tls(&self) -> bool {
        self.scheme == "https"
    }

    /// Connects to the first permitted address of the host that accepts.
    pub async fn connect_tcp(&self, permits: fn(IpAddr) -> bool) -> Result<TcpStream, Error> {
        let addresses = tokio::net::lookup_host((self.host.as_str(), self.port)).await;
        let addresses = addresses.map_err(|e| Error::DnsError { rcode: Some(e.to_string()), info_code: None })?;
        let addresses: Vec<_> = addresses.filter(|address| permits(address.ip())).collect();
        if addresses.is_empty() {
            return Err(Error::DestinationIpProhibited);
        }
        let stream = TcpStream::connect(addresses.as_slice()).await.map_err(Error::Connect)?;
        let _ = stream.set_nodelay(true);
        Ok(stream)
    }

    pub async fn start_tls(
        &self, stream: TcpStream, config: Arc<rustls::ClientConfig>,
    ) -> Result<TlsStream<TcpStream>, Error> {
        let name = ServerName::try_from(self.host.clone())?;
        tokio_rustls::TlsConnector::from(config).connect(name, stream).await.map_err(Error::Tls)
    }
}

impl std::fmt::Display for Endpoint {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Endpoint { scheme, host, port } = self;
        if host.contains(':') { write!(f, "{scheme}://[{host}]:{port}") } else { write!(f, "{scheme}://{host}:{port}") }
    }
}
