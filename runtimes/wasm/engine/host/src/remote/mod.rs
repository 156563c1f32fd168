// SPDX-License-Identifier: Apache-2.0
//! The services that the host calls over HTTP: language models, libSQL, Vault and the trace collector.
//!
//! Only `enable` refers to the clients. The linker removes them from a program that does not call it.
pub mod libsql;
pub mod llm;
mod otlp;
pub mod service;
pub mod vault;

use crate::ffi::PodHosts;
use crate::outbound::endpoint::{Endpoint, Stream};
use crate::trace;
use service::Address;
use std::sync::{Arc, OnceLock};
use wasmtime::{Result, ensure, format_err};
use wasmtime_wasi_http::io::TokioIo;

/// No constructor connects to its server.
pub struct Clients {
    pub libsql: fn(Address) -> Box<dyn libsql::Server>,
    pub llm: fn(Address, llm::Protocol) -> Box<dyn llm::Engine>,
    pub vault: vault::Constructor,
    pub exporter: fn(trace::settings::Export) -> Arc<dyn trace::Exporter>,
}

static POD_HOSTS: OnceLock<PodHosts> = OnceLock::new();
static CLIENTS: OnceLock<Clients> = OnceLock::new();

pub fn enable() {
    CLIENTS.get_or_init(|| Clients { libsql: libsql::new, llm: llm::new, vault: vault::new, exporter: otlp::new });
}

pub fn clients() -> Result<&'static Clients> {
    CLIENTS.get().ok_or_else(|| format_err!("this program has no clients for remote services"))
}

pub fn restrict(hosts: PodHosts) {
    POD_HOSTS.get_or_init(|| hosts);
}

/// As in Spin, a component's allowed hosts do not apply. The pod's do, because an image can bring these settings.
async fn connect(url: &url::Url, tls: impl FnOnce() -> Arc<rustls::ClientConfig>) -> Result<TokioIo<Box<dyn Stream>>> {
    let to = Endpoint::of_url(url);
    let is_allowed = POD_HOSTS.get().is_some_and(|hosts| hosts.allow(to.scheme, &to.host, to.port));
    ensure!(is_allowed, "it is not among the pod's allowed hosts");
    let stream = to.connect_tcp(|_| true).await?;
    if !to.has_tls() {
        return Ok(TokioIo::new(Box::new(stream)));
    }
    Ok(TokioIo::new(Box::new(to.start_tls(stream, tls()).await?)))
}
