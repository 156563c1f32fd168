// SPDX-License-Identifier: Apache-2.0
//! The libSQL client, which speaks Hrana 3 over HTTP.
//!
//! A guest's connection is a stream on the server. Each response has a baton, with which the next request continues the
//! stream. The server expires idle streams. A lost stream is replaced only outside a transaction, because the rest of a
//! transaction would otherwise be committed without its beginning.
use super::service::{ACCEPT_JSON, Address, Profile, Response, Service, below};
use crate::keyvalue::{Fault, StoreResult};
use crate::offers::RESULT_BYTES;
use crate::sql::{Backend, Counters, Database, Rows};
use base64::prelude::{BASE64_STANDARD_NO_PAD as BASE64, Engine};
use rusqlite::types::Value as Stored;
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::Mutex;
use wasmtime_wasi::async_trait;

static PROFILE: Profile = Profile {
    name: "libSQL",
    credential: ("authorization", "Bearer "),
    header: ACCEPT_JSON,
    time: Duration::from_secs(30),
    bytes: RESULT_BYTES,
};

/// A server soon forgets an expired stream, and then rejects its baton with an error that has no code.
const BATON_LIFETIME: Duration = Duration::from_secs(60);

pub trait Server: Send + Sync {
    fn open(&self) -> Database;
}

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "lowercase")]
enum WireValue {
    Null,
    Integer { value: String },
    Float { value: f64 },
    Text { value: String },
    Blob { base64: String },
}

fn encode(value: Stored) -> Value {
    match value {
        Stored::Null => json!({ "type": "null" }),
        Stored::Integer(n) => json!({ "type": "integer", "value": n.to_string() }),
        Stored::Real(n) if n.is_nan() => encode(Stored::Null), // SQLite does the same.
        Stored::Real(n) => json!({ "type": "float", "value": n }),
        Stored::Text(text) => json!({ "type": "text", "value": text }),
        Stored::Blob(bytes) => json!({ "type": "blob", "base64": BASE64.encode(bytes) }),
    }
}

fn decode(value: WireValue) -> Option<Stored> {
    Some(match value {
        WireValue::Null => Stored::Null,
        WireValue::Integer { value } => Stored::Integer(value.parse().ok()?),
        WireValue::Float { value } => Stored::Real(value),
        WireValue::Text { value } => Stored::Text(value),
        WireValue::Blob { base64 } => Stored::Blob(BASE64.decode(base64.trim_end_matches('=')).ok()?),
    })
}

#[derive(Deserialize)]
struct Column {
    name: Option<String>,
}

#[derive(Deserialize)]
struct StatementResult {
    cols: Vec<Column>,
    rows: Vec<Vec<WireValue>>,
    affected_row_count: u64,
    last_insert_rowid: Option<String>,
}

#[derive(Deserialize)]
struct Executed {
    result: StatementResult,
}

#[derive(Deserialize)]
struct Autocommit {
    is_autocommit: bool,
}

#[derive(Deserialize)]
struct Failure {
    message: String,
    code: Option<String>,
}

#[derive(Deserialize)]
struct Outcome<T> {
    response: Option<T>,
    error: Option<Failure>,
}

#[derive(Deserialize)]
struct Pipeline {
    baton: Option<String>,
    base_url: Option<String>,
    results: (Outcome<Executed>, Outcome<Autocommit>),
}

struct Stream {
    service: Arc<Service>,
    baton: Option<String>,
    last_use: Instant,
    in_transaction: bool,
    counters: Counters,
}

async fn post(service: &Service, body: &Value) -> Result<Response, String> {
    service.send(&below(&service.address.url, "v3/pipeline"), Some(body)).await
}

impl Stream {
    /// A server behind a load balancer names the instance that holds the stream.
    fn move_to(&mut self, base_url: &str) -> Result<(), String> {
        let service = self.service.redirected(base_url)?;
        if service.address.url != self.service.address.url {
            self.service = Arc::new(service);
        }
        Ok(())
    }

    /// The baton is gone if this fails or is cancelled.
    async fn send(&mut self, statement: Value) -> Result<Pipeline, String> {
        if self.in_transaction && self.baton.is_none() {
            return Err(self.service.error("the transaction was interrupted; run ROLLBACK"));
        }
        let requests = json!([{ "type": "execute" }, { "type": "get_autocommit" }]);
        let mut body = json!({ "baton": self.baton.take(), "requests": requests });
        body["requests"][0]["stmt"] = statement;
        let mut response = post(&self.service, &body).await?;
        let expired =
            response.status.is_client_error() && response.error_field(&["/code"]).as_deref() == Some("STREAM_EXPIRED");
        if expired && !self.in_transaction {
            body["baton"] = Value::Null;
            response = post(&self.service, &body).await?;
        }
        self.service.decode(&response)
    }

    fn accept(&mut self, result: StatementResult) -> Option<Rows> {
        self.counters.changes = result.affected_row_count;
        if let Some(rowid) = result.last_insert_rowid {
            self.counters.last_insert_rowid = rowid.parse().ok()?;
        }
        Some(Rows {
            columns: result.cols.into_iter().map(|column| column.name.unwrap_or_default()).collect(),
            rows: result.rows.into_iter().map(|row| row.into_iter().map(decode).collect()).collect::<Option<_>>()?,
        })
    }

    async fn execute(&mut self, sql: String, parameters: Vec<Stored>) -> Result<Rows, String> {
        let words = sql.trim_end().trim_end_matches(';').trim();
        let is_rollback = ["ROLLBACK", "ROLLBACK TRANSACTION"].iter().any(|form| words.eq_ignore_ascii_case(form));
        if !self.in_transaction && self.last_use.elapsed() > BATON_LIFETIME {
            self.baton = None;
        }
        // ROLLBACK ends the transaction even if it fails, because nothing can commit a lost stream.
        let ends_transaction = is_rollback && std::mem::take(&mut self.in_transaction);
        if ends_transaction && self.baton.is_none() {
            return Ok(Rows::default());
        }
        let mut statement = json!({ "sql": sql, "want_rows": true });
        statement["args"] = parameters.into_iter().map(encode).collect();
        let Pipeline { baton, base_url, results: (executed, autocommit) } = self.send(statement).await?;
        self.in_transaction = !autocommit.response.is_some_and(|response| response.is_autocommit);
        if let Some(base_url) = base_url {
            self.move_to(&base_url)?;
        }
        (self.baton, self.last_use) = (baton, Instant::now());
        if let Some(Failure { message, code }) = executed.error {
            if ends_transaction && !self.in_transaction {
                return Ok(Rows::default()); // The stream had expired, and its transaction with it.
            }
            if code.as_deref() == Some("TRANSACTION_TIMEOUT") && !is_rollback {
                (self.baton, self.in_transaction) = (None, true); // The server has rolled it back.
            }
            return Err(self.service.error(&message));
        }
        let rows = executed.response.and_then(|response| self.accept(response.result));
        rows.ok_or_else(|| self.service.error("invalid response: the result is missing or malformed"))
    }
}

/// Closing the stream rolls back its transaction, which would block other writers until it expires.
impl Drop for Stream {
    fn drop(&mut self) {
        let (Some(baton), Ok(runtime)) = (self.baton.take(), tokio::runtime::Handle::try_current()) else { return };
        let (service, body) = (self.service.clone(), json!({ "baton": baton, "requests": [{ "type": "close" }] }));
        runtime.spawn(async move { drop(post(&service, &body).await) });
    }
}

#[async_trait]
impl Backend for Mutex<Stream> {
    async fn execute(self: Arc<Self>, statement: String, parameters: Vec<Stored>) -> StoreResult<Rows> {
        self.lock().await.execute(statement, parameters).await.map_err(Fault::Other)
    }
    async fn counters(self: Arc<Self>) -> Counters {
        self.lock().await.counters
    }
}

impl Server for Arc<Service> {
    fn open(&self) -> Database {
        let counters = Counters::default();
        Arc::new(Mutex::new(Stream {
            service: self.clone(),
            baton: None,
            last_use: Instant::now(),
            in_transaction: false,
            counters,
        }))
    }
}

pub fn new(address: Address) -> Box<dyn Server> {
    Box::new(Arc::new(Service::new(address, &PROFILE)))
}
