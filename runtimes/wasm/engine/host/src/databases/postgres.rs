// SPDX-License-Identifier: Apache-2.0
//! The PostgreSQL driver. Connections are pooled, because the server starts a process for each one.
use super::pool::{self, CHECK_TIME, IoTask, Permit, Pool, Reusable};
use super::postgres_decode::{decode_row, describe};
use super::postgres_encode::encode_all;
use super::wit::postgres4::{Column, DbError, DbValue, Error, ParameterValue, QueryError, RowSet};
use super::{ConnectError, Kind, Postgres, PostgresClient, PostgresTarget, RowStream, check_allowed};
use crate::ffi::Config;
use crate::offers::ResultSize;
use futures::{FutureExt, TryStreamExt};
use rustls::{ClientConfig, RootCertStore};
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use tokio::sync::mpsc;
use tokio_postgres::config::Host;
use tokio_postgres::{Client, SimpleQueryMessage};
use tokio_postgres_rustls::MakeRustlsConnect;
use wasmtime_wasi::async_trait;

const POOLS: usize = 16;
const ROWS_AHEAD: usize = 4;

/// The two times are equal only if no transaction was open before this command. The other statements do what DISCARD ALL
/// does, but keep the prepared statements with which the client looks up types. A connection on which the guest
/// has prepared its own is therefore not reused.
const RESET: &str = "SELECT pg_catalog.now() = pg_catalog.statement_timestamp() \
    AND NOT EXISTS (SELECT FROM pg_catalog.pg_prepared_statements WHERE from_sql), pg_catalog.pg_advisory_unlock_all(); \
    CLOSE ALL; RESET SESSION AUTHORIZATION; RESET ROLE; RESET ALL; UNLISTEN *; DISCARD TEMP; DISCARD SEQUENCES";

type Rows = Pin<Box<tokio_postgres::RowStream>>;

#[derive(Clone)]
struct Connection {
    client: Arc<Client>,
    _io: Arc<IoTask>,
}

impl Reusable for Connection {
    fn is_closed(&self) -> bool {
        self.client.is_closed()
    }
    async fn ping(&self) -> bool {
        self.client.check_connection().await.is_ok()
    }
}

impl Connection {
    /// Clears the state of the session. Returns false if the connection must be closed, which rolls back its transaction.
    async fn reset(&self) -> bool {
        let Ok(Ok(messages)) = tokio::time::timeout(CHECK_TIME, self.client.simple_query(RESET)).await else {
            return false;
        };
        messages.iter().any(|m| matches!(m, SimpleQueryMessage::Row(row) if matches!(row.try_get(0), Ok(Some("t")))))
    }
}

struct Session {
    connection: Connection,
    pool: Arc<Pool<Connection>>,
    permits: Option<[Permit; 2]>,
}

impl Drop for Session {
    fn drop(&mut self) {
        let Ok(runtime) = tokio::runtime::Handle::try_current() else { return };
        let (connection, pool, permits) = (self.connection.clone(), self.pool.clone(), self.permits.take());
        runtime.spawn(async move {
            if connection.reset().await {
                pool.put(connection);
            }
            drop(permits);
        });
    }
}

/// Returns the pool of a target, and forgets the least recently used pool if there are too many.
fn pool_of(target: &PostgresTarget) -> Arc<Pool<Connection>> {
    static ALL: Mutex<Vec<(PostgresTarget, Arc<Pool<Connection>>)>> = Mutex::new(Vec::new());
    let mut all = ALL.lock().unwrap();
    let entry = match all.iter().position(|(known, _)| known == target) {
        Some(index) => all.remove(index),
        None => (target.clone(), Arc::new(Pool::new())),
    };
    all.insert(0, entry);
    all.truncate(POOLS);
    all[0].1.clone()
}

/// Checks every host that the client may try. The parameter hostaddr overrides a host's address.
fn check_hosts(config: &Config, options: &tokio_postgres::Config) -> Result<(), ConnectError> {
    let ports = options.get_ports();
    let check = |i: usize, host: &str| {
        check_allowed(config, "postgres", host, *ports.get(i).or(ports.first()).unwrap_or(&5432))
    };
    for (i, host) in options.get_hosts().iter().enumerate() {
        let Host::Tcp(host) = host else { return Err(ConnectError::invalid("Unix sockets are not supported")) };
        check(i, host)?;
    }
    options.get_hostaddrs().iter().enumerate().try_for_each(|(i, address)| check(i, &address.to_string()))
}

fn tls_config(target: &PostgresTarget) -> wasmtime::Result<ClientConfig> {
    if target.roots.is_empty() {
        return Ok(Arc::unwrap_or_clone(crate::tls::client_config()));
    }
    target.roots.iter().try_for_each(|root| RootCertStore::empty().add(root.clone()))?;
    Ok(crate::tls::client_config_with(&target.roots))
}

/// The client's own message names only the step that failed. Its source has the reason.
fn connect_error(e: tokio_postgres::Error) -> ConnectError {
    ConnectError::Failed(std::error::Error::source(&e).map_or_else(|| e.to_string(), |reason| format!("{e}: {reason}")))
}

async fn connect(options: &tokio_postgres::Config, target: &PostgresTarget) -> Result<Connection, ConnectError> {
    let tls = MakeRustlsConnect::new(tls_config(target).map_err(ConnectError::failed)?);
    let (client, io) = options.connect(tls).await.map_err(connect_error)?;
    Ok(Connection { client: Arc::new(client), _io: Arc::new(IoTask::spawn(io.map(drop))) })
}

pub async fn open(config: &Config, target: PostgresTarget) -> Result<Postgres, ConnectError> {
    let options: tokio_postgres::Config = target.address.parse().map_err(connect_error)?;
    check_hosts(config, &options)?;
    let (permit, pool) = (pool::permit(Kind::Postgres).await?, pool_of(&target));
    let (connection, pool_permit) = pool.take(connect(&options, &target)).await?;
    Ok(Arc::new(Session { connection, pool, permits: Some([permit, pool_permit]) }))
}

/// The text is the error's debug form, as in Spin, because guests of older interfaces search it for the error code.
fn query_error(error: tokio_postgres::Error) -> Error {
    let as_text = format!("{error:?}");
    let Some(e) = error.as_db_error() else { return Error::QueryFailed(QueryError::Text(as_text)) };
    let line = e.line().map(|line| line.to_string());
    let extras = [
        ("column", e.column()),
        ("constraint", e.constraint()),
        ("routine", e.routine()),
        ("hint", e.hint()),
        ("table", e.table()),
        ("datatype", e.datatype()),
        ("schema", e.schema()),
        ("file", e.file()),
        ("line", line.as_deref()),
        ("where_", e.where_()),
    ];
    Error::QueryFailed(QueryError::DbError(DbError {
        as_text,
        severity: e.severity().into(),
        code: e.code().code().into(),
        message: e.message().into(),
        detail: e.detail().map(String::from),
        extras: extras.into_iter().filter_map(|(name, value)| Some((name.into(), value?.into()))).collect(),
    }))
}

async fn next_row(rows: &mut Rows, size: &mut ResultSize) -> Result<Option<Vec<DbValue>>, Error> {
    let Some(row) = rows.try_next().await.map_err(query_error)? else { return Ok(None) };
    let counted = size.add(row.raw_size_bytes() + (row.len() + 1) * size_of::<DbValue>());
    counted.and_then(|()| decode_row(&row)).map(Some).map_err(|e| Error::QueryFailed(QueryError::Text(e)))
}

impl Session {
    async fn start(&self, sql: &str, values: Vec<ParameterValue>) -> Result<(Vec<Column>, Rows), Error> {
        let values = encode_all(values).map_err(Error::BadParameter)?;
        let statement = self.connection.client.prepare(sql).await.map_err(query_error)?;
        let rows = self.connection.client.query_raw(&statement, values).await.map_err(query_error)?;
        Ok((statement.columns().iter().map(describe).collect(), Box::pin(rows)))
    }

    /// Keeps the session until the last row, even if the guest drops it. The size limit applies to each row.
    async fn forward(self: Arc<Self>, mut rows: Rows, guest: mpsc::Sender<Vec<DbValue>>) -> Result<(), Error> {
        loop {
            let mut size = ResultSize::default();
            let row = tokio::select! {
                row = next_row(&mut rows, &mut size) => row?,
                () = guest.closed() => None,
            };
            let Some(row) = row else { return Ok(()) };
            if guest.send(row).await.is_err() {
                return Ok(());
            }
        }
    }
}

#[async_trait]
impl PostgresClient for Session {
    async fn execute(&self, sql: String, values: Vec<ParameterValue>) -> Result<u64, Error> {
        let values = encode_all(values).map_err(Error::ValueConversionFailed)?;
        self.connection.client.execute_raw(&sql, values).await.map_err(query_error)
    }
    async fn query(&self, sql: String, values: Vec<ParameterValue>) -> Result<RowSet, Error> {
        let (columns, mut source) = self.start(&sql, values).await?;
        let (mut rows, mut size) = (Vec::new(), ResultSize::default());
        while let Some(row) = next_row(&mut source, &mut size).await? {
            rows.push(row);
        }
        Ok(RowSet { columns, rows })
    }
    async fn stream(self: Arc<Self>, sql: String, values: Vec<ParameterValue>) -> Result<RowStream, Error> {
        let (columns, mut source) = self.start(&sql, values).await?;
        // A guest may drop the rows of a statement that writes, and must still learn that the statement failed.
        let first = next_row(&mut source, &mut ResultSize::default()).await;
        let (guest, rows) = mpsc::channel(ROWS_AHEAD);
        let end = tokio::spawn(async move {
            let Some(first) = first? else { return Ok(()) };
            if guest.send(first).await.is_ok() { self.forward(source, guest).await } else { Ok(()) }
        });
        Ok(RowStream { columns, rows, end })
    }
    fn is_closed(&self) -> bool {
        self.connection.is_closed()
    }
}
