// SPDX-License-Identifier: Apache-2.0
//! The certificate authorities that outbound connections trust: the built-in ones, and those in the container's bundle.
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, RootCertStore};
use std::io::{ErrorKind, Read};
use std::os::unix::fs::OpenOptionsExt;
use std::sync::{Arc, OnceLock};
use wasmtime::{Result, ensure};

/// spin-operator mounts an executor's `caCertSecret` here.
const BUNDLE: &str = "/etc/ssl/certs/ca-certificates.crt";
const BUNDLE_BYTES: usize = 4 << 20;

fn read_bundle() -> Result<Vec<CertificateDer<'static>>> {
    let file = match std::fs::File::options().read(true).custom_flags(libc::O_NONBLOCK).open(BUNDLE) {
        Err(e) if matches!(e.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => return Ok(Vec::new()),
        other => other?,
    };
    let mut pem = Vec::new();
    file.take(BUNDLE_BYTES as u64 + 1).read_to_end(&mut pem)?;
    ensure!(pem.len() <= BUNDLE_BYTES, "the file is larger than {BUNDLE_BYTES} bytes");
    // A bundle that was concatenated from files that Windows saved has a byte order mark before each of them.
    let pem = String::from_utf8_lossy(&pem).replace('\u{feff}', "");
    let certificates = CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<Vec<_>, _>>()?;
    ensure!(!certificates.is_empty(), "the file contains no PEM certificate");
    Ok(certificates)
}

/// Returns the container's certificates. An unusable bundle is reported, and the built-in authorities still apply.
pub fn extra_roots() -> Vec<CertificateDer<'static>> {
    let mut roots =
        read_bundle().inspect_err(|e| eprintln!("cannot use the CA bundle {BUNDLE}: {e}")).unwrap_or_default();
    let total = roots.len();
    roots.retain(|root| RootCertStore::empty().add(root.clone()).is_ok());
    if roots.len() < total {
        eprintln!("the CA bundle {BUNDLE} has {} invalid certificates, which are not trusted", total - roots.len());
    }
    roots
}

/// Builds a configuration that also trusts the given authorities.
pub fn client_config_with(more: &[CertificateDer<'static>]) -> ClientConfig {
    let mut roots = RootCertStore { roots: webpki_roots::TLS_SERVER_ROOTS.into() };
    roots.add_parsable_certificates(extra_roots().iter().chain(more).cloned());
    ClientConfig::builder().with_root_certificates(roots).with_no_client_auth()
}

/// The bundle is read when the first connection needs it.
pub fn client_config() -> Arc<ClientConfig> {
    static CONFIG: OnceLock<Arc<ClientConfig>> = OnceLock::new();
    CONFIG.get_or_init(|| Arc::new(client_config_with(&[]))).clone()
}
