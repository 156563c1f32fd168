// SPDX-License-Identifier: Apache-2.0
//! The MySQL driver. As in Spin, each open makes a new connection.
use super::pool::{self, Permit};
use super::wit::rdbms::{Column, DbDataType, DbValue, Error, ParameterValue, RowSet};
use super::{ConnectError, Kind, Mysql, MysqlClient, check_allowed};
use crate::ffi::Config;
use crate::offers::ResultSize;
use mysql_async::consts::{ColumnFlags, ColumnType};
use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Opts, OptsBuilder, Params, SslOpts, Value, from_value_opt};
use std::sync::Arc;
use tokio::sync::Mutex;
use wasmtime_wasi::async_trait;

struct Session {
    /// A call takes the connection out while it runs. So a cancelled call closes it, and leaves no half-read result.
    connection: Mutex<Option<Conn>>,
    _permit: Permit,
}

/// Spin adds the parameter ssl-mode to those of the client crate. Every mode but "disabled" requires verified TLS.
fn parse(address: &str) -> Result<(Opts, Option<SslOpts>), ConnectError> {
    let mut url = url::Url::parse(address).map_err(ConnectError::invalid)?;
    let is_mode = |(key, _): &(String, String)| matches!(key.to_ascii_lowercase().as_str(), "ssl-mode" | "sslmode");
    let (modes, others): (Vec<_>, Vec<_>) = url.query_pairs().into_owned().partition(is_mode);
    url.query_pairs_mut().clear().extend_pairs(others);
    let options = Opts::from_url(url.as_str()).map_err(ConnectError::invalid)?;
    if options.socket().is_some() {
        return Err(ConnectError::invalid("Unix sockets are not supported"));
    }
    let required = modes.iter().any(|(_, mode)| !mode.eq_ignore_ascii_case("disabled"));
    let tls = options.ssl_opts().cloned().or_else(|| required.then(SslOpts::default));
    Ok((options, tls))
}

/// The client crate fails on a certificate that it cannot parse, but one such entry must not disable a whole CA bundle.
fn with_container_roots(tls: SslOpts) -> SslOpts {
    tls.with_root_certs(crate::tls::extra_roots().iter().map(|root| root.to_vec().into()).collect())
}

pub async fn open(config: &Config, address: &str) -> Result<Mysql, ConnectError> {
    let (options, tls) = parse(address)?;
    check_allowed(config, "mysql", options.ip_or_hostname(), options.tcp_port())?;
    let tls = tls.map(with_container_roots);
    let options = OptsBuilder::from_opts(options).prefer_socket(false).ssl_opts(tls);
    let _permit = pool::permit(Kind::Mysql).await?;
    let connect = async { Conn::new(options).await.map_err(|e| ConnectError::Failed(e.to_string())) };
    Ok(Arc::new(Session { connection: Mutex::new(Some(pool::connect_in_time(connect).await?)), _permit }))
}

fn describe(column: &mysql_async::Column) -> Column {
    use {ColumnType::*, DbDataType::*};
    let choose = |flag, with, without| if column.flags().contains(flag) { with } else { without };
    let data_type = match column.column_type() {
        MYSQL_TYPE_TINY => choose(ColumnFlags::UNSIGNED_FLAG, Uint8, Int8),
        MYSQL_TYPE_SHORT => choose(ColumnFlags::UNSIGNED_FLAG, Uint16, Int16),
        MYSQL_TYPE_INT24 | MYSQL_TYPE_LONG => choose(ColumnFlags::UNSIGNED_FLAG, Uint32, Int32),
        MYSQL_TYPE_LONGLONG => choose(ColumnFlags::UNSIGNED_FLAG, Uint64, Int64),
        MYSQL_TYPE_FLOAT => Floating32,
        MYSQL_TYPE_DOUBLE => Floating64,
        MYSQL_TYPE_STRING | MYSQL_TYPE_VAR_STRING | MYSQL_TYPE_BLOB | MYSQL_TYPE_MEDIUM_BLOB | MYSQL_TYPE_LONG_BLOB => {
            choose(ColumnFlags::BINARY_FLAG, Binary, Str)
        }
        _ => Other,
    };
    Column { name: column.name_str().into_owned(), data_type }
}

macro_rules! conversions {
    ($($case:ident)*) => {
        fn encode(value: ParameterValue) -> Value {
            match value {
                $(ParameterValue::$case(value) => value.into(),)*
                ParameterValue::DbNull => Value::NULL,
            }
        }
        fn decode(value: Value, column: &Column) -> Result<DbValue, Error> {
            let decoded = match column.data_type {
                _ if value == Value::NULL => Ok(DbValue::DbNull),
                $(DbDataType::$case => from_value_opt(value).map(DbValue::$case).map_err(|_| "the value is invalid"),)*
                DbDataType::Other => Err("the interface does not have this type; cast it to CHAR"),
            };
            decoded.map_err(|reason| Error::ValueConversionFailed(format!("column {:?}: {reason}", column.name)))
        }
    };
}
conversions!(Boolean Int8 Int16 Int32 Int64 Uint8 Uint16 Uint32 Uint64 Floating32 Floating64 Str Binary);

fn size_of_value(value: &Value) -> usize {
    size_of::<DbValue>() + if let Value::Bytes(bytes) = value { bytes.len() } else { 0 }
}

async fn run(connection: &mut Conn, sql: String, values: Params, with_rows: bool) -> Result<RowSet, Error> {
    let failed = |e| Error::QueryFailed(format!("{e:?}"));
    let mut result = connection.exec_iter(sql, values).await.map_err(failed)?;
    let columns: Vec<_> = result.columns_ref().iter().map(describe).collect();
    let (mut rows, mut size) = (Vec::new(), ResultSize::default());
    while with_rows && let Some(row) = result.next().await.map_err(|e| Error::Other(e.to_string()))? {
        let values = row.unwrap();
        size.add(values.iter().map(size_of_value).sum()).map_err(Error::Other)?;
        rows.push(values.into_iter().zip(&columns).map(|(v, column)| decode(v, column)).collect::<Result<_, _>>()?);
    }
    result.drop_result().await.map_err(failed)?;
    Ok(RowSet { columns, rows })
}

impl Session {
    async fn call(&self, sql: String, values: Vec<ParameterValue>, with_rows: bool) -> Result<RowSet, Error> {
        let mut slot = self.connection.lock().await;
        let closed = || Error::ConnectionFailed("a cancelled call has closed the connection".into());
        let mut connection = slot.take().ok_or_else(closed)?;
        let values = Params::Positional(values.into_iter().map(encode).collect());
        let result = run(&mut connection, sql, values, with_rows).await;
        *slot = Some(connection);
        result
    }
}

#[async_trait]
impl MysqlClient for Session {
    async fn execute(&self, sql: String, values: Vec<ParameterValue>) -> Result<(), Error> {
        self.call(sql, values, false).await.map(drop)
    }
    async fn query(&self, sql: String, values: Vec<ParameterValue>) -> Result<RowSet, Error> {
        self.call(sql, values, true).await
    }
}
