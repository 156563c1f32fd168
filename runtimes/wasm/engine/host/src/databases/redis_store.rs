// SPDX-License-Identifier: Apache-2.0
//! A key-value store in Redis. As in Spin, keys have no prefix and values are plain strings.
use super::ConnectError;
use super::pool::Pool;
use super::redis::{Address, Connection};
use crate::keyvalue::backend::{Backend, Bucket, Pairs};
use crate::keyvalue::{Fault, StoreResult};
use crate::offers::ResultSize;
use redis::aio::MultiplexedConnection;
use redis::{Cmd, FromRedisValue, RedisResult, Value, cmd};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use wasmtime_wasi::async_trait;

const RESPONSE_TIME: Duration = Duration::from_secs(30);
const SCAN_COUNT: usize = 1000;

struct RedisStore {
    address: Address,
    pool: Pool<Connection>,
}

pub fn open(url: &str) -> Result<Bucket, ConnectError> {
    Ok(Arc::new(RedisStore { address: Address::parse(url)?, pool: Pool::new() }))
}

impl RedisStore {
    /// Lends a connection to one operation. A failed operation is not repeated, because the server may have applied it.
    /// Its connection is closed, so that the next operation reaches the new server after a restart or a failover.
    async fn run<T, F: Future<Output = RedisResult<T>>>(
        &self, work: impl FnOnce(MultiplexedConnection) -> F,
    ) -> StoreResult<T> {
        let (connection, _permit) = self.pool.take(self.address.connect()).await.map_err(|e| Fault::Other(e.into()))?;
        let mut client = connection.client.clone();
        client.set_response_timeout(RESPONSE_TIME);
        let result = work(client).await.map_err(|e| Fault::Other(format!("Redis: {e}")))?;
        self.pool.put(connection);
        Ok(result)
    }

    async fn query<T: FromRedisValue>(&self, command: &Cmd) -> StoreResult<T> {
        let value: Value = self.run(|mut client| async move { command.query_async(&mut client).await }).await?;
        T::from_redis_value(value).map_err(|e| Fault::Other(format!("Redis: {e}")))
    }
}

#[async_trait]
impl Backend for RedisStore {
    async fn get(self: Arc<Self>, key: String) -> StoreResult<Option<Vec<u8>>> {
        self.query(cmd("GET").arg(key)).await
    }
    async fn exists(self: Arc<Self>, key: String) -> StoreResult<bool> {
        self.query(cmd("EXISTS").arg(key)).await
    }
    async fn set(self: Arc<Self>, pairs: Pairs) -> StoreResult<()> {
        match pairs.len() {
            0 => Ok(()),
            1 => self.query(cmd("SET").arg(pairs)).await,
            _ => self.query(cmd("MSET").arg(pairs)).await,
        }
    }
    async fn delete(self: Arc<Self>, keys: Vec<String>) -> StoreResult<()> {
        if keys.is_empty() { Ok(()) } else { self.query(cmd("DEL").arg(keys)).await }
    }
    /// SCAN does not block the server as KEYS does, but it may return a key twice.
    async fn keys(self: Arc<Self>) -> StoreResult<Vec<String>> {
        let (mut keys, mut size, mut cursor) = (BTreeSet::new(), ResultSize::default(), 0u64);
        loop {
            let page: Vec<String>;
            (cursor, page) = self.query(cmd("SCAN").arg(cursor).arg("COUNT").arg(SCAN_COUNT)).await?;
            size.add(page.iter().map(|key| size_of::<String>() + key.len()).sum()).map_err(Fault::Other)?;
            keys.extend(page);
            if cursor == 0 {
                return Ok(keys.into_iter().collect());
            }
        }
    }
    async fn increment(self: Arc<Self>, key: String, delta: i128) -> StoreResult<i128> {
        self.query::<i64>(cmd("INCRBY").arg(key).arg(delta.to_string())).await.map(i128::from)
    }
    async fn swap(self: Arc<Self>, key: String, old: Option<Vec<u8>>, value: Vec<u8>) -> StoreResult<bool> {
        self.run(|mut client| async move {
            cmd("WATCH").arg(&key).exec_async(&mut client).await?;
            if cmd("GET").arg(&key).query_async::<Option<Vec<u8>>>(&mut client).await? != old {
                return cmd("UNWATCH").exec_async(&mut client).await.map(|()| false);
            }
            Ok(redis::pipe().atomic().set(key, value).query_async::<Value>(&mut client).await? != Value::Nil)
        })
        .await
    }
}
