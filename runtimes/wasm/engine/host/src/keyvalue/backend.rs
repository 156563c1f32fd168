// SPDX-License-Identifier: Apache-2.0
//! The operations that every type of key-value store provides.
use super::{Store, StoreResult};
use crate::offers::blocking;
use std::sync::Arc;
use wasmtime_wasi::async_trait;

pub type Bucket = Arc<dyn Backend>;
pub type Pairs = Vec<(String, Vec<u8>)>;

#[async_trait]
pub trait Backend: Send + Sync {
    async fn get(self: Arc<Self>, key: String) -> StoreResult<Option<Vec<u8>>>;
    async fn exists(self: Arc<Self>, key: String) -> StoreResult<bool>;
    async fn set(self: Arc<Self>, pairs: Pairs) -> StoreResult<()>;
    async fn delete(self: Arc<Self>, keys: Vec<String>) -> StoreResult<()>;
    async fn keys(self: Arc<Self>) -> StoreResult<Vec<String>>;
    /// Adds atomically to a counter, which starts at zero, and returns the sum.
    async fn increment(self: Arc<Self>, key: String, delta: i128) -> StoreResult<i128>;
    /// Sets the value and returns true if the key still has the old value.
    async fn swap(self: Arc<Self>, key: String, old: Option<Vec<u8>>, value: Vec<u8>) -> StoreResult<bool>;
}

#[async_trait]
impl Backend for Store {
    async fn get(self: Arc<Self>, key: String) -> StoreResult<Option<Vec<u8>>> {
        blocking(move || Store::get(&self, &key)).await
    }
    async fn exists(self: Arc<Self>, key: String) -> StoreResult<bool> {
        blocking(move || Store::exists(&self, &key)).await
    }
    async fn set(self: Arc<Self>, pairs: Pairs) -> StoreResult<()> {
        blocking(move || pairs.iter().try_for_each(|(key, value)| Store::set(&self, key, value))).await
    }
    async fn delete(self: Arc<Self>, keys: Vec<String>) -> StoreResult<()> {
        blocking(move || keys.iter().try_for_each(|key| Store::delete(&self, key))).await
    }
    async fn keys(self: Arc<Self>) -> StoreResult<Vec<String>> {
        blocking(move || Store::keys(&self)).await
    }
    async fn increment(self: Arc<Self>, key: String, delta: i128) -> StoreResult<i128> {
        blocking(move || self.add(&key, delta)).await
    }
    async fn swap(self: Arc<Self>, key: String, old: Option<Vec<u8>>, value: Vec<u8>) -> StoreResult<bool> {
        blocking(move || Store::swap(&self, &key, &old, &value)).await
    }
}
