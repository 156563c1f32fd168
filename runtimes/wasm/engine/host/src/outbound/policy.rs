// SPDX-License-Identifier: Apache-2.0
//! What the runtime configuration says about guests' connections: blocked networks, TLS settings and concurrency.
use super::endpoint::Endpoint;
use crate::ffi::Config;
use crate::runtime_config::read_file;
use crate::{log, tls};
use ipnet::IpNet;
use rustls::ClientConfig;
use rustls::pki_types::{CertificateDer, pem::PemObject};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use tokio::sync::{Semaphore, SemaphorePermit};
use wasmtime::{Result, format_err};

/// Spin reads one HOST:PORT from this variable. Here it can list several, with commas between them.
const HTTP2_VARIABLE: &str = "SPIN_OUTBOUND_H2C_PRIOR_KNOWLEDGE";
/// The keyword "private" stands for the networks that are not globally routable.
const PRIVATE: &str = "0.0.0.0/8 10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 169.254.0.0/16 172.16.0.0/12 192.0.0.0/24 \
    192.0.2.0/24 192.168.0.0/16 198.18.0.0/15 198.51.100.0/24 203.0.113.0/24 240.0.0.0/4 \
    ::/127 2001:db8::/32 fc00::/7 fe80::/9 ff00::/8";

pub struct ClientTls {
    pub components: Vec<String>,
    pub hosts: Vec<String>,
    pub default_roots: bool,
    pub roots: Option<PathBuf>,
    /// These are the client's certificate chain and its key.
    pub identity: Option<(PathBuf, PathBuf)>,
}

#[derive(Default)]
pub struct Settings {
    pub blocked: Vec<IpNet>,
    pub tls: Vec<ClientTls>,
    pub max_requests: Option<usize>,
    pub disables_pooling: bool,
}

struct Policy {
    blocked: Vec<IpNet>,
    tls: Vec<(Arc<ClientConfig>, ClientTls)>,
    requests: Option<Semaphore>,
    disables_pooling: bool,
}

static POLICY: OnceLock<Policy> = OnceLock::new();
static HTTP2_SERVERS: OnceLock<Vec<Endpoint>> = OnceLock::new();

pub fn parse_networks(entry: &str) -> Option<Vec<IpNet>> {
    (if entry == "private" { PRIVATE } else { entry }).split(' ').map(|network| network.parse().ok()).collect()
}

/// Returns at least one item.
fn read_pem<T: PemObject>(path: &Path, kind: &str) -> Result<Vec<T>> {
    let text = read_file(path).map_err(|e| e.context(format!("cannot read {path:?}")))?.replace('\u{feff}', "");
    let items = T::pem_slice_iter(text.as_bytes()).collect::<Result<Vec<_>, _>>().ok();
    items.filter(|items| !items.is_empty()).ok_or_else(|| format_err!("{path:?} contains no valid PEM {kind}"))
}

fn load_tls(settings: ClientTls) -> Result<(Arc<ClientConfig>, ClientTls)> {
    Ok((read_tls(settings.roots.as_slice(), settings.default_roots, &settings.identity)?, settings))
}

pub fn read_tls(
    roots: &[PathBuf], default_roots: bool, identity: &Option<(PathBuf, PathBuf)>,
) -> Result<Arc<ClientConfig>> {
    let roots = roots.iter().map(|path| read_pem(path, "certificate")).collect::<Result<Vec<Vec<CertificateDer>>>>()?;
    let builder = tls::trusting(&roots.concat(), default_roots)?;
    Ok(Arc::new(match identity {
        Some((chain, key)) => {
            builder.with_client_auth_cert(read_pem(chain, "certificate")?, read_pem(key, "private key")?.remove(0))?
        }
        None => builder.with_no_client_auth(),
    }))
}

pub fn configure(settings: Settings) -> Result<()> {
    let tls = settings.tls.into_iter().map(load_tls).collect::<Result<_>>().map_err(|e| e.context("client_tls"))?;
    POLICY.get_or_init(|| Policy {
        blocked: settings.blocked,
        tls,
        requests: settings.max_requests.map(Semaphore::new),
        disables_pooling: settings.disables_pooling,
    });
    Ok(())
}

/// Call this with the address that is then connected to, so that a second name lookup cannot evade it.
pub fn permits(address: IpAddr) -> bool {
    let embedded = if let IpAddr::V6(address) = address { address.to_ipv4().map(IpAddr::V4) } else { None };
    let contains = |network: &IpNet| network.contains(&address) || embedded.is_some_and(|v4| network.contains(&v4));
    let is_blocked = POLICY.get().is_some_and(|policy| policy.blocked.iter().any(contains));
    if is_blocked {
        log::limited(format!("outbound connection denied: {address} is in block_networks"));
    }
    !is_blocked
}

/// The first matching entry applies.
pub fn tls_config(config: &Config, host: &str) -> Arc<ClientConfig> {
    let applies = |entry: &ClientTls| {
        entry.components.contains(&config.id()) && entry.hosts.iter().any(|name| name.eq_ignore_ascii_case(host))
    };
    let found = POLICY.get().and_then(|policy| policy.tls.iter().find(|(_, entry)| applies(entry)));
    found.map_or_else(tls::client_config, |(config, _)| config.clone())
}

pub async fn request_permit() -> Option<SemaphorePermit<'static>> {
    POLICY.get()?.requests.as_ref()?.acquire().await.ok()
}

/// Returns how many idle connections `max_connections` allows beside those of the running requests.
pub fn spare_connections() -> Option<usize> {
    Some(POLICY.get()?.requests.as_ref()?.available_permits())
}

pub fn allows_pooling() -> bool {
    !POLICY.get().is_some_and(|policy| policy.disables_pooling)
}

fn parse_http2_server(entry: &str) -> Option<Endpoint> {
    let url = format!("http://{}", entry.trim_start_matches("http://"));
    let endpoint = url.parse().ok().and_then(|uri| Endpoint::of(&uri).ok());
    if endpoint.is_none() {
        eprintln!("{HTTP2_VARIABLE}: {entry:?} is ignored, because it is not of the form HOST:PORT");
    }
    endpoint
}

/// Reads the container's environment. Only the first call has an effect.
pub fn read_environment(env: impl IntoIterator<Item = (String, String)>) {
    HTTP2_SERVERS.get_or_init(|| {
        let value = env.into_iter().filter(|(name, _)| name == HTTP2_VARIABLE).last().unwrap_or_default().1;
        value.split(',').map(str::trim).filter(|entry| !entry.is_empty()).filter_map(parse_http2_server).collect()
    });
}

pub fn is_known_for_http2(endpoint: &Endpoint) -> bool {
    HTTP2_SERVERS.get().is_some_and(|servers| servers.contains(endpoint))
}
