// SPDX-License-Identifier: Apache-2.0
//! Reads variables from Vault's key-value engine, version 2. Each variable is a secret with the key "value".
use super::service::{Address, Profile, Service, below};
use crate::outbound::policy::read_tls;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use wasmtime::Result;
use wasmtime_wasi::async_trait;

static PROFILE: Profile = Profile {
    name: "Vault",
    credential: ("x-vault-token", ""),
    header: ("x-vault-request", "true"),
    time: Duration::from_secs(10),
    bytes: 2 << 20,
};

pub type Constructor = fn(Address, String, &BTreeMap<String, String>) -> Result<Box<dyn Secrets>>;

#[async_trait]
pub trait Secrets: Send + Sync {
    async fn get(&self, name: &str) -> Result<Option<String>, String>;
}

struct Vault {
    service: Service,
    directory: String,
}

#[derive(Deserialize)]
struct Envelope<T> {
    data: T,
}

#[derive(Deserialize)]
struct Secret {
    value: String,
}

#[async_trait]
impl Secrets for Vault {
    async fn get(&self, name: &str) -> Result<Option<String>, String> {
        let url = below(&self.service.address.url, &format!("v1/{}/{name}", self.directory));
        let mut response = self.service.send(&url, None).await?;
        // A standby node may redirect to the active one.
        if let Some(location) = response.location.take().filter(|_| response.status.is_redirection()) {
            let active = self.service.redirected(&location)?;
            response = active.send(&active.address.url, None).await?;
        }
        if response.status == http::StatusCode::NOT_FOUND {
            return Ok(None);
        }
        Ok(Some(self.service.decode::<Envelope<Envelope<Secret>>>(&response)?.data.data.value))
    }
}

/// Reads the environment variables that all of Vault's clients honour.
fn tls_settings(env: &BTreeMap<String, String>) -> Result<Arc<rustls::ClientConfig>> {
    let path = |name: &str| env.get(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let mut roots = Vec::from_iter(path("VAULT_CACERT"));
    if let Some(directory) = path("VAULT_CAPATH") {
        let entries = directory.read_dir().map_err(|e| wasmtime::format_err!("cannot read {directory:?}: {e}"))?;
        roots.extend(entries.flatten().map(|entry| entry.path()).filter(|path| path.is_file()));
    }
    if env.contains_key("VAULT_SKIP_VERIFY") {
        eprintln!("warning: VAULT_SKIP_VERIFY is ignored: set VAULT_CACERT instead");
    }
    read_tls(&roots, true, &path("VAULT_CLIENT_CERT").zip(path("VAULT_CLIENT_KEY")))
}

/// The directory has the form MOUNT/data/PREFIX.
pub fn new(mut address: Address, directory: String, env: &BTreeMap<String, String>) -> Result<Box<dyn Secrets>> {
    address.tls = Some(tls_settings(env).map_err(|e| e.context("the TLS settings in VAULT_*"))?);
    let segments: Vec<_> = directory.split('/').filter(|segment| !segment.is_empty()).collect();
    Ok(Box::new(Vault { service: Service::new(address, &PROFILE), directory: segments.join("/") }))
}
