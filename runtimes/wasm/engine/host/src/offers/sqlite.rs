// SPDX-License-Identifier: Apache-2.0
//! Spin's SQLite interfaces.
use super::fermyon::{spin::sqlite as v1, spin2_0_0::sqlite as v2};
use super::spin::sqlite::sqlite as v3;
use super::{HasOffers, Offers, blocking, streamed, with};
use crate::ffi::Config;
use crate::keyvalue::{Fault, StoreResult};
use crate::sql::{Counters, Database, DatabaseFile};
use crate::{runtime_config, trace};
use rusqlite::types::Value as Stored;
use v2::{Error, QueryResult, RowResult, Value};
use wasmtime::component::{Accessor, FutureReader, Resource, StreamReader};

impl From<Fault> for Error {
    fn from(fault: Fault) -> Error {
        match fault {
            Fault::Missing => Error::NoSuchDatabase,
            Fault::Denied => Error::AccessDenied,
            Fault::Full => Error::DatabaseFull,
            Fault::Other(text) => Error::Io(text),
        }
    }
}

fn to_stored(value: Value) -> Stored {
    match value {
        Value::Integer(n) => Stored::Integer(n),
        Value::Real(n) => Stored::Real(n),
        Value::Text(text) => Stored::Text(text),
        Value::Blob(bytes) => Stored::Blob(bytes),
        Value::Null => Stored::Null,
    }
}

fn from_stored(value: Stored) -> Value {
    match value {
        Stored::Integer(n) => Value::Integer(n),
        Stored::Real(n) => Value::Real(n),
        Stored::Text(text) => Value::Text(text),
        Stored::Blob(bytes) => Value::Blob(bytes),
        Stored::Null => Value::Null,
    }
}

async fn open(config: &Config, label: String) -> StoreResult<Database> {
    config.may_query(&label).then_some(()).ok_or(Fault::Denied)?;
    match runtime_config::remote_database(&label) {
        Some(database) => Ok(database),
        None => blocking(move || DatabaseFile::open(&label, runtime_config::database(&label))).await,
    }
}

async fn execute(database: Database, statement: String, parameters: Vec<Value>) -> Result<QueryResult, Error> {
    let query = database.execute(statement, parameters.into_iter().map(to_stored).collect());
    let all = trace::call("spin_sqlite.execute", query).await?;
    let rows = all.rows.into_iter().map(|row| RowResult { values: row.into_iter().map(from_stored).collect() });
    Ok(QueryResult { columns: all.columns, rows: rows.collect() })
}

/// The interface cannot report an error.
async fn counters(database: StoreResult<Database>) -> Counters {
    let Ok(database) = database else { return Counters::default() };
    database.counters().await
}

impl v1::Host for Offers<'_> {
    async fn open(&mut self, label: String) -> Result<u32, Error> {
        Ok(self.state.open(open(self.config, label).await?)?)
    }
    async fn execute(&mut self, handle: u32, statement: String, parameters: Vec<Value>) -> Result<QueryResult, Error> {
        execute(self.state.get(handle).ok_or(Error::InvalidConnection)?, statement, parameters).await
    }
    async fn close(&mut self, handle: u32) {
        self.state.close::<Database>(handle);
    }
}

macro_rules! connection {
    () => {
        async fn open(&mut self, label: String) -> Result<Resource<Database>, Error> {
            Ok(self.push(open(self.config, label).await?)?)
        }
        async fn execute(
            &mut self, d: Resource<Database>, sql: String, values: Vec<Value>,
        ) -> Result<QueryResult, Error> {
            execute(self.cloned(&d)?, sql, values).await
        }
        destructor!(Database);
    };
}

impl v2::Host for Offers<'_> {}
impl v2::HostConnection for Offers<'_> {
    connection!();
}

impl v3::Host for Offers<'_> {}
impl v3::HostConnection for Offers<'_> {
    connection!();

    async fn last_insert_rowid(&mut self, d: Resource<Database>) -> i64 {
        counters(self.cloned(&d)).await.last_insert_rowid
    }
    async fn changes(&mut self, d: Resource<Database>) -> u64 {
        counters(self.cloned(&d)).await.changes
    }
}

type Executed = (Vec<String>, StreamReader<RowResult>, FutureReader<Result<(), Error>>);
impl<T: Send> v3::HostConnectionWithStore<T> for HasOffers {
    async fn open_async(a: &Accessor<T, Self>, label: String) -> Result<Resource<Database>, Error> {
        let database = open(with(a, |o| o.config), label).await?;
        Ok(with(a, |o| o.push(database))?)
    }
    async fn execute_async(
        a: &Accessor<T, Self>, d: Resource<Database>, statement: String, parameters: Vec<Value>,
    ) -> Result<Executed, Error> {
        let all = execute(with(a, |o| o.cloned(&d))?, statement, parameters).await?;
        let (rows, end) = streamed(a, all.rows, Ok(())).map_err(|e| Error::Io(e.to_string()))?;
        Ok((all.columns, rows, end))
    }
    async fn last_insert_rowid_async(a: &Accessor<T, Self>, d: Resource<Database>) -> i64 {
        counters(with(a, |o| o.cloned(&d))).await.last_insert_rowid
    }
    async fn changes_async(a: &Accessor<T, Self>, d: Resource<Database>) -> u64 {
        counters(with(a, |o| o.cloned(&d))).await.changes
    }
}
