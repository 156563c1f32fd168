// SPDX-License-Identifier: Apache-2.0
//! Connections to Redis, PostgreSQL, MySQL and MQTT brokers.
//!
//! Only `enable_drivers` refers to the client crates. The linker removes them from a program that does not call it.
#![allow(clippy::result_large_err)] // The PostgreSQL interface defines the error type.
mod mysql;
pub mod pool;
mod postgres;
mod postgres_decode;
mod postgres_encode;
pub mod redis;
mod redis_store;
pub mod transport;
#[allow(missing_docs)]
pub mod wit;

use crate::ffi::Config;
use crate::keyvalue::backend::Bucket;
use crate::trace::clients as traced;
use rustls::pki_types::CertificateDer;
use std::sync::{Arc, OnceLock};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use wasmtime_wasi::async_trait;
use wit::{mqtt2, postgres4 as pg, rdbms, redis2};

pub type Redis = Arc<dyn RedisClient>;
pub type Postgres = Arc<dyn PostgresClient>;
pub type Mysql = Arc<dyn MysqlClient>;
pub type Mqtt = Arc<dyn MqttClient>;

#[derive(Clone, Copy)]
pub enum Kind {
    Redis,
    Postgres,
    Mysql,
    Mqtt,
}

/// The messages never contain a whole address, which may include a password.
pub enum ConnectError {
    /// The address is invalid or not allowed.
    Address(String),
    TooMany,
    Failed(String),
}

impl ConnectError {
    pub fn failed(e: wasmtime::Error) -> ConnectError {
        ConnectError::Failed(format!("{e:#}"))
    }
    fn invalid(reason: impl std::fmt::Display) -> ConnectError {
        ConnectError::Address(format!("invalid address: {reason}"))
    }
}

impl From<ConnectError> for String {
    fn from(e: ConnectError) -> String {
        match e {
            ConnectError::Address(text) | ConnectError::Failed(text) => text,
            ConnectError::TooMany => "too many connections".into(),
        }
    }
}

#[derive(Clone, PartialEq)]
pub struct PostgresTarget {
    pub address: String,
    /// The guest trusts these authorities in addition to the container's.
    pub roots: Vec<CertificateDer<'static>>,
}

impl From<String> for PostgresTarget {
    fn from(address: String) -> PostgresTarget {
        PostgresTarget { address, roots: vec![] }
    }
}

pub struct MqttTarget {
    pub address: String,
    pub username: String,
    pub password: String,
    pub keep_alive_s: u64,
}

pub struct RowStream {
    pub columns: Vec<pg::Column>,
    pub rows: mpsc::Receiver<Vec<pg::DbValue>>,
    pub end: JoinHandle<Result<(), pg::Error>>,
}

#[async_trait]
pub trait RedisClient: Send + Sync {
    /// Returns the response, with nested arrays flattened.
    async fn command(&self, name: &str, arguments: Vec<Vec<u8>>) -> Result<Vec<redis2::RedisResult>, redis2::Error>;
}

#[async_trait]
pub trait PostgresClient: Send + Sync {
    async fn execute(&self, sql: String, values: Vec<pg::ParameterValue>) -> Result<u64, pg::Error>;
    async fn query(&self, sql: String, values: Vec<pg::ParameterValue>) -> Result<pg::RowSet, pg::Error>;
    async fn stream(self: Arc<Self>, sql: String, values: Vec<pg::ParameterValue>) -> Result<RowStream, pg::Error>;
    fn is_closed(&self) -> bool;
}

#[async_trait]
pub trait MysqlClient: Send + Sync {
    async fn execute(&self, sql: String, values: Vec<rdbms::ParameterValue>) -> Result<(), rdbms::Error>;
    async fn query(&self, sql: String, values: Vec<rdbms::ParameterValue>) -> Result<rdbms::RowSet, rdbms::Error>;
}

#[async_trait]
pub trait MqttClient: Send + Sync {
    async fn publish(&self, topic: String, payload: Vec<u8>, qos: mqtt2::Qos) -> Result<(), mqtt2::Error>;
}

#[async_trait]
pub trait Drivers: Sync {
    async fn redis(&self, config: &Config, address: &str) -> Result<Redis, ConnectError>;
    async fn postgres(&self, config: &Config, target: PostgresTarget) -> Result<Postgres, ConnectError>;
    async fn mysql(&self, config: &Config, address: &str) -> Result<Mysql, ConnectError>;
    async fn mqtt(&self, config: &Config, target: MqttTarget) -> Result<Mqtt, mqtt2::Error>;
    /// Returns a key-value store that connects on its first use. The allowed hosts do not apply to it.
    fn redis_store(&self, url: &str) -> Result<Bucket, ConnectError>;
}

struct Linked;

#[async_trait]
impl Drivers for Linked {
    async fn redis(&self, config: &Config, address: &str) -> Result<Redis, ConnectError> {
        redis::open(config, address).await.map(traced::redis)
    }
    async fn postgres(&self, config: &Config, target: PostgresTarget) -> Result<Postgres, ConnectError> {
        postgres::open(config, target).await.map(traced::postgres)
    }
    async fn mysql(&self, config: &Config, address: &str) -> Result<Mysql, ConnectError> {
        mysql::open(config, address).await.map(traced::mysql)
    }
    async fn mqtt(&self, config: &Config, target: MqttTarget) -> Result<Mqtt, mqtt2::Error> {
        crate::brokers::mqtt_publisher::open(config, target).await
    }
    fn redis_store(&self, url: &str) -> Result<Bucket, ConnectError> {
        redis_store::open(url)
    }
}

static DRIVERS: OnceLock<&'static dyn Drivers> = OnceLock::new();

pub fn enable_drivers() {
    DRIVERS.get_or_init(|| &Linked);
}

/// A container runs without the drivers only if its allowed hosts cannot match a database.
pub fn drivers() -> Result<&'static dyn Drivers, ConnectError> {
    let denied = || {
        ConnectError::Address("the address is not permitted: no database or broker is among the allowed hosts".into())
    };
    DRIVERS.get().copied().ok_or_else(denied)
}

/// Each driver checks the host that its own parser found, so the check and the connection cannot disagree.
pub fn check_allowed(config: &Config, scheme: &str, host: &str, port: u16) -> Result<(), ConnectError> {
    if config.may_send(scheme, host.trim_matches(['[', ']']), port) {
        return Ok(());
    }
    Err(ConnectError::Address(format!("address {scheme}://{host}:{port} is not permitted")))
}
