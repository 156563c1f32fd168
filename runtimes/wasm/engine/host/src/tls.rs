// SPDX-License-Identifier: Apache-2.0
//! The certificate authorities that outbound connections trust: the built-in ones, and those in the container's bundle.
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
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

/// Also accepts a self-signed server certificate that is itself among the trusted ones, as OpenSSL does. `openssl req`
/// marks such a certificate as an authority, which the standard verifier rejects for a server.
#[derive(Debug)]
struct Verifier {
    standard: Arc<WebPkiServerVerifier>,
    trusted: Vec<CertificateDer<'static>>,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self, server: &CertificateDer, chain: &[CertificateDer], name: &ServerName, ocsp: &[u8], now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        match self.standard.verify_server_cert(server, chain, name, ocsp, now) {
            // The verifier has checked the validity period before it reports this.
            Err(Error::InvalidCertificate(CertificateError::Other(cause)))
                if cause.to_string() == "CaUsedAsEndEntity"
                    && self.trusted.iter().any(|trusted| trusted[..] == server[..]) =>
            {
                verify_server_name(&server.try_into()?, name).map(|()| ServerCertVerified::assertion())
            }
            result => result,
        }
    }

    fn verify_tls12_signature(
        &self, message: &[u8], server: &CertificateDer, signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.standard.verify_tls12_signature(message, server, signature)
    }

    fn verify_tls13_signature(
        &self, message: &[u8], server: &CertificateDer, signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.standard.verify_tls13_signature(message, server, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.standard.supported_verify_schemes()
    }
}

/// Begins a configuration that trusts the given authorities, and optionally the built-in ones and the container's.
pub fn trusting(
    more: &[CertificateDer<'static>], default_roots: bool,
) -> Result<rustls::ConfigBuilder<ClientConfig, rustls::client::WantsClientCert>> {
    let (mut roots, mut trusted) = (RootCertStore::empty(), more.to_vec());
    if default_roots {
        roots.roots = webpki_roots::TLS_SERVER_ROOTS.into();
        trusted.extend(extra_roots());
    }
    roots.add_parsable_certificates(trusted.iter().cloned());
    let standard = WebPkiServerVerifier::builder(roots.into()).build()?;
    Ok(ClientConfig::builder().dangerous().with_custom_certificate_verifier(Arc::new(Verifier { standard, trusted })))
}

/// Builds a configuration that also trusts the given authorities.
pub fn client_config_with(more: &[CertificateDer<'static>]) -> ClientConfig {
    trusting(more, true).expect("there are built-in roots").with_no_client_auth()
}

/// The bundle is read when the first connection needs it.
pub fn client_config() -> Arc<ClientConfig> {
    static CONFIG: OnceLock<Arc<ClientConfig>> = OnceLock::new();
    CONFIG.get_or_init(|| Arc::new(client_config_with(&[]))).clone()
}
