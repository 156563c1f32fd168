// SPDX-License-Identifier: Apache-2.0
//! Opens a TCP connection, with the container's TLS settings if the address asks for TLS.
use crate::outbound::policy;
use std::pin::Pin;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

pub trait Stream: AsyncRead + AsyncWrite + Send {}
impl<T: AsyncRead + AsyncWrite + Send> Stream for T {}
pub type Transport = Pin<Box<dyn Stream>>;

/// The part of an address that may appear in messages.
#[derive(PartialEq)]
pub struct Endpoint {
    pub scheme: String,
    pub host: String,
    pub port: u16,
    tls: bool,
    /// The blocked networks apply only then.
    pub chosen_by_guest: bool,
}

impl Endpoint {
    pub fn new(url: &url::Url, default_port: u16, tls: bool) -> Endpoint {
        let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']).to_owned();
        Endpoint {
            scheme: url.scheme().into(),
            host,
            port: url.port().unwrap_or(default_port),
            tls,
            chosen_by_guest: false,
        }
    }

    pub async fn connect(&self) -> wasmtime::Result<Transport> {
        let addresses = tokio::net::lookup_host((self.host.as_str(), self.port)).await?;
        let addresses: Vec<_> = addresses.filter(|a| !self.chosen_by_guest || policy::permits(a.ip())).collect();
        wasmtime::ensure!(!addresses.is_empty(), "the address is prohibited by block_networks");
        let socket = TcpStream::connect(addresses.as_slice()).await?;
        socket.set_nodelay(true)?;
        if !self.tls {
            return Ok(Box::pin(socket));
        }
        let connector = TlsConnector::from(crate::tls::client_config());
        Ok(Box::pin(connector.connect(self.host.clone().try_into()?, socket).await?))
    }
}

impl std::fmt::Display for Endpoint {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Endpoint { scheme, host, port, .. } = self;
        if host.contains(':') { write!(f, "{scheme}://[{host}]:{port}") } else { write!(f, "{scheme}://{host}:{port}") }
    }
}
