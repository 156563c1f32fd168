// SPDX-License-Identifier: Apache-2.0
//! Wraps the clients of stores and databases, so that each of their calls is a span.
use super::{call, is_on};
use crate::databases::wit::{postgres4 as pg, rdbms, redis2};
use crate::databases::{MysqlClient, PostgresClient, RedisClient, RowStream};
use crate::keyvalue::StoreResult;
use crate::keyvalue::backend::{Backend, Pairs};
use std::sync::Arc;
use wasmtime_wasi::async_trait;

struct Traced<C: ?Sized>(Arc<C>);

macro_rules! wrappers {
    ($($name:ident: $client:ident),*) => {$(
        pub fn $name(client: Arc<dyn $client>) -> Arc<dyn $client> {
            if is_on() { Arc::new(Traced(client)) } else { client }
        }
    )*};
}
wrappers!(bucket: Backend, redis: RedisClient, postgres: PostgresClient, mysql: MysqlClient);

#[async_trait]
impl Backend for Traced<dyn Backend> {
    async fn get(self: Arc<Self>, key: String) -> StoreResult<Option<Vec<u8>>> {
        call("spin_key_value.get", self.0.clone().get(key)).await
    }
    async fn exists(self: Arc<Self>, key: String) -> StoreResult<bool> {
        call("spin_key_value.exists", self.0.clone().exists(key)).await
    }
    async fn set(self: Arc<Self>, pairs: Pairs) -> StoreResult<()> {
        call("spin_key_value.set", self.0.clone().set(pairs)).await
    }
    async fn delete(self: Arc<Self>, keys: Vec<String>) -> StoreResult<()> {
        call("spin_key_value.delete", self.0.clone().delete(keys)).await
    }
    async fn keys(self: Arc<Self>) -> StoreResult<Vec<String>> {
        call("spin_key_value.get_keys", self.0.clone().keys()).await
    }
    async fn increment(self: Arc<Self>, key: String, delta: i128) -> StoreResult<i128> {
        call("spin_key_value.increment", self.0.clone().increment(key, delta)).await
    }
    async fn swap(self: Arc<Self>, key: String, old: Option<Vec<u8>>, value: Vec<u8>) -> StoreResult<bool> {
        call("spin_key_value.swap", self.0.clone().swap(key, old, value)).await
    }
}

#[async_trait]
impl RedisClient for Traced<dyn RedisClient> {
    async fn command(&self, name: &str, arguments: Vec<Vec<u8>>) -> Result<Vec<redis2::RedisResult>, redis2::Error> {
        call("spin_outbound_redis.execute", self.0.command(name, arguments)).await
    }
}

#[async_trait]
impl PostgresClient for Traced<dyn PostgresClient> {
    async fn execute(&self, sql: String, values: Vec<pg::ParameterValue>) -> Result<u64, pg::Error> {
        call("spin_outbound_pg.execute", self.0.execute(sql, values)).await
    }
    async fn query(&self, sql: String, values: Vec<pg::ParameterValue>) -> Result<pg::RowSet, pg::Error> {
        call("spin_outbound_pg.query", self.0.query(sql, values)).await
    }
    async fn stream(self: Arc<Self>, sql: String, values: Vec<pg::ParameterValue>) -> Result<RowStream, pg::Error> {
        call("spin_outbound_pg.query_async", self.0.clone().stream(sql, values)).await
    }
    fn is_closed(&self) -> bool {
        self.0.is_closed()
    }
}

#[async_trait]
impl MysqlClient for Traced<dyn MysqlClient> {
    async fn execute(&self, sql: String, values: Vec<rdbms::ParameterValue>) -> Result<(), rdbms::Error> {
        call("spin_outbound_mysql.execute", self.0.execute(sql, values)).await
    }
    async fn query(&self, sql: String, values: Vec<rdbms::ParameterValue>) -> Result<rdbms::RowSet, rdbms::Error> {
        call("spin_outbound_mysql.query", self.0.query(sql, values)).await
    }
}
