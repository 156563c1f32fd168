// SPDX-License-Identifier: Apache-2.0
//! Classifies the failures of outbound requests: whether to retry, and which error code the guest gets.
use super::endpoint::Endpoint;
use crate::log;
use std::error::Error as StdError;
use std::io::{self, ErrorKind};
use wasmtime_wasi_http::Error;

/// This says what a server can have done with a request that has failed without a response.
#[derive(Clone, Copy, PartialEq)]
pub enum Progress {
    NotProcessed,
    /// The server has not processed it, and wants it over HTTP/1.1.
    NeedsHttp1,
    /// The connection has ended, before or after the server has read the request.
    Unknown,
    /// A retry would not help.
    Rejected,
}

fn causes<'a>(error: &'a (dyn StdError + 'static)) -> impl Iterator<Item = &'a (dyn StdError + 'static)> {
    std::iter::successors(Some(error), |error| (*error).source())
}

fn cause_of_type<T: StdError + 'static>(error: &hyper::Error) -> Option<&T> {
    causes(error).find_map(|cause| cause.downcast_ref())
}

fn is_disconnection(error: &hyper::Error) -> bool {
    let has_ended = error.is_incomplete_message() || error.is_canceled() || error.is_closed();
    let is_http2_io = cause_of_type::<h2::Error>(error).is_some_and(|error| error.is_io() || error.is_go_away());
    let is_io = cause_of_type::<io::Error>(error)
        .is_some_and(|error| !matches!(error.kind(), ErrorKind::InvalidData | ErrorKind::InvalidInput));
    !error.is_user() && (has_ended || is_http2_io || is_io)
}

pub fn progress(error: &hyper::Error) -> Progress {
    let from_server = cause_of_type::<h2::Error>(error).filter(|error| error.is_remote());
    match from_server.and_then(|error| Some((error.reason()?, error.is_go_away()))) {
        Some((h2::Reason::HTTP_1_1_REQUIRED, _)) => Progress::NeedsHttp1,
        Some((h2::Reason::REFUSED_STREAM, _)) => Progress::NotProcessed,
        // h2 reports this for the streams that are newer than the last one that the server has accepted.
        Some((h2::Reason::NO_ERROR, true)) => Progress::NotProcessed,
        _ if is_disconnection(error) => Progress::Unknown,
        _ => Progress::Rejected,
    }
}

fn connect_code(error: &io::Error) -> Error {
    match error.raw_os_error() {
        Some(libc::ECONNREFUSED) => Error::ConnectionRefused,
        Some(libc::ETIMEDOUT) => Error::ConnectionTimeout,
        Some(libc::ENETUNREACH | libc::EAFNOSUPPORT) => Error::DestinationIpUnroutable,
        Some(libc::EACCES | libc::EPERM) => Error::DestinationIpProhibited,
        Some(libc::EADDRNOTAVAIL | libc::EMFILE | libc::ENFILE) => Error::ConnectionLimitReached,
        _ => Error::DestinationUnavailable,
    }
}

fn tls_code(error: &io::Error) -> Option<Error> {
    Some(match error.get_ref()?.downcast_ref::<rustls::Error>()? {
        rustls::Error::InvalidCertificate(_) => Error::TlsCertificateError,
        rustls::Error::AlertReceived(alert) => {
            Error::TlsAlertReceived { alert_id: Some((*alert).into()), alert_message: Some(format!("{alert:?}")) }
        }
        _ => Error::TlsProtocolError,
    })
}

fn code_for_guest(error: Error) -> Error {
    match error {
        Error::Connect(cause) => connect_code(&cause),
        Error::Tls(cause) => tls_code(&cause).unwrap_or(Error::TlsProtocolError),
        // With TLS 1.3, a server rejects a client's certificate only after the handshake.
        Error::Hyper(cause) => match cause_of_type(&cause).and_then(tls_code) {
            Some(code) => code,
            None if is_disconnection(&cause) => Error::ConnectionTerminated,
            None => Error::Hyper(cause),
        },
        other => other,
    }
}

fn describe(error: &Error) -> String {
    match error {
        Error::Connect(cause) if cause.kind() == ErrorKind::AddrNotAvailable => {
            "the pod has no free port, or no address of that family".into()
        }
        Error::Connect(cause) => cause.to_string(),
        Error::ConnectionLimitReached => "other requests have used up max-outbound-requests or max_connections".into(),
        Error::DnsError { rcode: Some(cause), .. } => cause.clone(),
        Error::Hyper(cause) => causes(cause).map(ToString::to_string).collect::<Vec<_>>().join(": "),
        other => other.to_string(),
    }
}

/// Logs the cause, because guests rarely do. Returns the error for the guest.
pub fn report(to: &Endpoint, error: Error) -> Error {
    // The policy has logged its denial.
    if !matches!(error, Error::DestinationIpProhibited) {
        log::limited(format!("outbound request to {to} failed: {}", describe(&error).escape_debug()));
    }
    code_for_guest(error)
}
