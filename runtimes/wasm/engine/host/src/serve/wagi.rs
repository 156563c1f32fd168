// SPDX-License-Identifier: Apache-2.0
//! Wagi runs a command for each request, as CGI does (RFC 3875). These pure functions convert the messages.
use crate::spin_http::{buffered_response, from_pairs, to_pairs};
use bytes::Bytes;
use http::{HeaderMap, Response, StatusCode, Uri, header, request};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use wasmtime::{Result, bail, format_err};
use wasmtime_wasi_http::WasiBody;

pub fn arguments(template: &str, uri: &Uri) -> Vec<String> {
    let query = uri.query().unwrap_or_default().replace('&', " ");
    template.replace("${SCRIPT_NAME}", uri.path()).replace("${ARGS}", &query).split(' ').map(str::to_owned).collect()
}

/// `route` has the spin-* headers of the request, from which Spin derives the X_* variables.
pub fn environment(
    head: &request::Parts, route: &HeaderMap, client: SocketAddr, length: usize,
) -> BTreeMap<String, String> {
    let variable = |prefix: &str, name: &str| format!("{prefix}{}", name.to_ascii_uppercase().replace('-', "_"));
    let mut all = BTreeMap::new();
    // Libraries would take the header Proxy, as HTTP_PROXY, for their proxy server.
    let headers = to_pairs(&head.headers).into_iter().filter(|(name, _)| name != "authorization" && name != "proxy");
    all.extend(headers.map(|(name, value)| (variable("HTTP_", &name), value)));
    all.extend(
        to_pairs(route).into_iter().map(|(name, value)| (variable("X_", name.trim_start_matches("spin-")), value)),
    );
    let path_info = all.remove("X_PATH_INFO").unwrap_or_default();
    let [matched_route, content_type] =
        ["X_MATCHED_ROUTE", "HTTP_CONTENT_TYPE"].map(|name| all.get(name).cloned().unwrap_or_default());
    let standard = [
        ("AUTH_TYPE", ""),
        ("CONTENT_LENGTH", &length.to_string()),
        ("CONTENT_TYPE", &content_type),
        ("GATEWAY_INTERFACE", "CGI/1.1"),
        ("PATH_INFO", &path_info),
        ("PATH_TRANSLATED", &percent_encoding::percent_decode_str(&path_info).decode_utf8_lossy()),
        ("QUERY_STRING", head.uri.query().unwrap_or_default()),
        ("REMOTE_ADDR", &client.ip().to_string()),
        ("REMOTE_HOST", &client.ip().to_string()),
        ("REMOTE_USER", ""),
        ("REQUEST_METHOD", head.method.as_str()),
        ("SCRIPT_NAME", matched_route.trim_end_matches("/...")),
        ("SERVER_NAME", head.uri.host().unwrap_or_default()),
        ("SERVER_PORT", &head.uri.port_u16().unwrap_or(80).to_string()),
        ("SERVER_PROTOCOL", &format!("{:?}", head.version)),
        ("SERVER_SOFTWARE", "WAGI/1"),
        ("X_RAW_PATH_INFO", &path_info),
    ];
    all.extend(standard.map(|(name, value)| (name.to_owned(), value.to_owned())));
    all
}

fn status_of(headers: &mut HeaderMap) -> Result<StatusCode> {
    match headers.remove("status") {
        Some(status) => {
            let code = status.as_bytes().split(|byte| *byte == b' ').next().unwrap_or_default();
            Ok(StatusCode::from_bytes(code).unwrap_or(StatusCode::BAD_GATEWAY))
        }
        None if headers.contains_key(header::LOCATION) => Ok(StatusCode::FOUND),
        None if headers.contains_key(header::CONTENT_TYPE) => Ok(StatusCode::OK),
        None => bail!("the Wagi program printed none of the headers Content-Type, Location and Status"),
    }
}

/// Parses the program's standard output. Like Spin, it skips lines that are not headers.
pub fn response(output: &Bytes) -> Result<Response<WasiBody>> {
    let (mut pairs, mut offset) = (Vec::new(), 0);
    for line in output.split_inclusive(|byte| *byte == b'\n') {
        offset += line.len();
        if matches!(line, b"\n" | b"\r\n") && offset > line.len() {
            let mut headers = from_pairs(pairs)?;
            return Ok(buffered_response(status_of(&mut headers)?, headers, output.slice(offset..)));
        }
        let line = String::from_utf8_lossy(line);
        let pair = line.split_once(':').map(|(name, value)| (name.trim().to_owned(), value.trim().to_owned()));
        pairs.extend(pair.filter(|(name, _)| header::HeaderName::try_from(name).is_ok()));
    }
    Err(format_err!("the Wagi program printed no headers that end with an empty line"))
}
