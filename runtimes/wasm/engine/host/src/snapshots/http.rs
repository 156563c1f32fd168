// SPDX-License-Identifier: Apache-2.0
//! The functions of 2023 for HTTP that differ from WASI 0.2.
//!
//! Most functions of October 2023 cannot return an error. As in Spin, they trap where WASI 0.2 returns one: for a
//! forbidden header, a change to immutable headers, or a body that does not match its Content-Length.
use super::{Instance, borrow, define};
use crate::guest::Guest;
use std::time::Duration;
use wasmtime::component::{ComponentType, Lift, Lower, Resource};
use wasmtime::error::Context;
use wasmtime::{Result, format_err};
use wasmtime_wasi_http::p2::bindings::http::outgoing_handler::Host as _;
use wasmtime_wasi_http::p2::bindings::http::types::{
    ErrorCode, FutureTrailers, HostFields, HostFutureIncomingResponse, HostFutureTrailers, HostOutgoingBody,
    HostOutgoingRequest, HostOutgoingResponse, HostRequestOptions, HostResponseOutparam, Method, OutgoingRequest,
    Scheme,
};
use wasmtime_wasi_http::{FieldMap, FieldMapError, RequestOptions, WasiHttpHooks, WasiHttpView};

type Fields = Resource<FieldMap>;

/// The error type of October 2023.
#[derive(ComponentType, Lift, Lower, Debug)]
#[component(variant)]
enum Error {
    #[component(name = "invalid-url")]
    InvalidUrl(String),
    #[component(name = "timeout-error")]
    Timeout(String),
    #[component(name = "protocol-error")]
    Protocol(String),
    #[component(name = "unexpected-error")]
    Unexpected(String),
}

impl From<ErrorCode> for Error {
    /// Spin reports every failure in this form, so applications can only match on the text.
    fn from(code: ErrorCode) -> Error {
        Error::Unexpected(code.to_string())
    }
}

/// The request options of October 2023, in milliseconds.
#[derive(ComponentType, Lift, Default)]
#[component(record)]
struct Timeouts {
    #[component(name = "connect-timeout-ms")]
    connect: Option<u32>,
    #[component(name = "first-byte-timeout-ms")]
    first_byte: Option<u32>,
    #[component(name = "between-bytes-timeout-ms")]
    between_bytes: Option<u32>,
}

impl From<Timeouts> for RequestOptions {
    fn from(timeouts: Timeouts) -> RequestOptions {
        let duration = |milliseconds: u32| Duration::from_millis(milliseconds.into());
        RequestOptions {
            connect_timeout: timeouts.connect.map(duration),
            first_byte_timeout: timeouts.first_byte.map(duration),
            between_bytes_timeout: timeouts.between_bytes.map(duration),
        }
    }
}

pub fn october_handler(instance: &mut Instance) -> Result<()> {
    define(instance, "handle", |guest, (request, timeouts): (_, Option<Timeouts>)| {
        let mut http = guest.http();
        let options = http.table.push(RequestOptions::from(timeouts.unwrap_or_default()))?;
        let response = http.handle(request, Some(borrow(&options)));
        http.table.delete(options)?;
        match response {
            Ok(response) => Ok(Ok(response)),
            Err(error) => Ok(Err(Error::from(error.downcast()?))),
        }
    })
}

pub fn october_types(instance: &mut Instance) -> Result<()> {
    october_fields(instance)?;
    define(instance, "[constructor]outgoing-request", new_request)?;
    define(instance, "[method]outgoing-request.write", |guest, (request,)| {
        HostOutgoingRequest::body(&mut guest.http(), request)
    })?;
    define(instance, "[constructor]outgoing-response", |guest, (status, headers): (u16, _)| {
        let http = &mut guest.http();
        let headers = HostFields::clone(http, headers)?;
        let response = HostOutgoingResponse::new(http, headers)?;
        let valid = http.set_status_code(borrow(&response), status)?;
        valid.map(|()| response).map_err(|()| format_err!("outgoing response: invalid status code {status}"))
    })?;
    define(instance, "[method]outgoing-response.write", |guest, (response,)| {
        HostOutgoingResponse::body(&mut guest.http(), response)
    })?;
    instance.func_wrap("[static]response-outparam.set", |mut store, (outparam, response): (_, Result<_, Error>)| {
        let response = response.map_err(|error| ErrorCode::InternalError(Some(format!("{error:?}"))));
        HostResponseOutparam::set(&mut store.data_mut().http(), outparam, response)
    })?;
    instance.func_wrap("[static]outgoing-body.finish", |mut store, (body, trailers)| {
        let finished = HostOutgoingBody::finish(&mut store.data_mut().http(), body, trailers);
        finished.map_err(|error| format_err!("cannot finish the outgoing body: {error}"))
    })?;
    define(instance, "[method]future-incoming-response.get", |guest, (future,)| {
        let ready = HostFutureIncomingResponse::get(&mut guest.http(), future)?;
        Ok(ready.map(|taken| taken.map(|response| response.map_err(Error::from))))
    })?;
    define(instance, "[method]future-trailers.get", |guest, params| {
        Ok(match take_trailers(guest, params)? {
            None => None,
            Some(Ok(Some(trailers))) => Some(Ok(trailers)),
            Some(Ok(None)) => Some(Ok(HostFields::new(&mut guest.http())?)),
            Some(Err(code)) => Some(Err(Error::from(code))),
        })
    })
}

fn october_fields(instance: &mut Instance) -> Result<()> {
    define(instance, "[constructor]fields", |guest, (entries,): (Vec<(String, Vec<u8>)>,)| {
        let fields = HostFields::new(&mut guest.http())?;
        for (name, value) in entries {
            change(guest, &fields, name, |map, hooks, name| map.append(hooks, name, value))?;
        }
        Ok(fields)
    })?;
    instance.func_wrap("[method]fields.set", |mut store, (fields, name, values): (Fields, _, _)| {
        change(store.data_mut(), &fields, name, |map, hooks, name| map.set(hooks, name, values))
    })?;
    instance.func_wrap("[method]fields.append", |mut store, (fields, name, value): (Fields, _, _)| {
        change(store.data_mut(), &fields, name, |map, hooks, name| map.append(hooks, name, value))
    })?;
    instance.func_wrap("[method]fields.delete", |mut store, (fields, name): (Fields, _)| {
        change(store.data_mut(), &fields, name, |map, hooks, name| map.remove_all(hooks, name))
    })
}

/// Changes one header, and names it if that fails.
fn change<T>(
    guest: &mut Guest, fields: &Fields, name: String,
    operation: impl FnOnce(&mut FieldMap, &mut dyn WasiHttpHooks, String) -> Result<T, FieldMapError>,
) -> Result<()> {
    let http = guest.http();
    let changed = operation(http.table.get_mut(fields)?, http.hooks, name.clone());
    changed.map(drop).map_err(|error| format_err!("header {:?}: {error}", format!("{name:.100}")))
}

type RequestParams = (Method, Option<String>, Option<Scheme>, Option<String>, Fields);

fn new_request(guest: &mut Guest, params: RequestParams) -> Result<Resource<OutgoingRequest>> {
    let (method, path, scheme, authority, headers) = params;
    // Without an authority, the request goes to the application itself. WASI 0.2 needs Spin's name for that.
    let authority = authority.filter(|authority| !authority.is_empty()).unwrap_or_else(|| "self.alt".into());
    let http = &mut guest.http();
    let headers = HostFields::clone(http, headers)?;
    let request = HostOutgoingRequest::new(http, headers)?;
    http.set_method(borrow(&request), method)?.ok().context("outgoing request: invalid method")?;
    http.set_path_with_query(borrow(&request), path)?.ok().context("outgoing request: invalid path")?;
    http.set_scheme(borrow(&request), scheme)?.ok().context("outgoing request: invalid scheme")?;
    http.set_authority(borrow(&request), Some(authority))?.ok().context("outgoing request: invalid authority")?;
    Ok(request)
}

type Trailers = Result<Option<Fields>, ErrorCode>;

fn take_trailers(guest: &mut Guest, (future,): (Resource<FutureTrailers>,)) -> Result<Option<Trailers>> {
    HostFutureTrailers::get(&mut guest.http(), future)?.transpose().ok().context("the trailers were read twice")
}

pub fn november_types(instance: &mut Instance) -> Result<()> {
    // Despite their names, the timeouts have the type `duration`, and Spin counts them in nanoseconds.
    define(instance, "[method]request-options.connect-timeout-ms", |guest, (options,)| {
        guest.http().connect_timeout(options)
    })?;
    define(instance, "[method]request-options.set-connect-timeout-ms", |guest, (options, timeout)| {
        guest.http().set_connect_timeout(options, timeout)
    })?;
    define(instance, "[method]request-options.first-byte-timeout-ms", |guest, (options,)| {
        guest.http().first_byte_timeout(options)
    })?;
    define(instance, "[method]request-options.set-first-byte-timeout-ms", |guest, (options, timeout)| {
        guest.http().set_first_byte_timeout(options, timeout)
    })?;
    define(instance, "[method]request-options.between-bytes-timeout-ms", |guest, (options,)| {
        guest.http().between_bytes_timeout(options)
    })?;
    define(instance, "[method]request-options.set-between-bytes-timeout-ms", |guest, (options, timeout)| {
        guest.http().set_between_bytes_timeout(options, timeout)
    })?;
    define(instance, "[method]future-trailers.get", take_trailers)
}
