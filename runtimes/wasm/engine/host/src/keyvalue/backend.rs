// SPDX-License-Identifier: Apache-2.0
//! The operations that every type of key-value store provides.
use super::{Answer, Store};
use crate::offers::blocking;
use std::sync::Arc;
use wasmtime_wasi::async_trait;

pub type Bucket = Arc<dyn Backend>;
pub type Pairs = Vec<(String, Vec<u8>)>;

#[async_trait]
pub trait Backend: Send + Sync {
    async fn get(self: Arc<Self>, key: String) -> Answer<Option<Vec<u8>>>;
    async fn exists(self: Arc<Self>, key: String) -> Answer<bool>;
    async fn set(self: Arc<Self>, pairs: Pairs) -> Answer<()>;
    async fn delete(self: Arc<Self>, keys: Vec<String>) -> Answer<()>;
    async fn keys(self: Arc<Self>) -> Answer<Vec<String>>;
    /// Adds atomically to a counter, which starts at zero, and returns the sum.
    async fn increment(self: Arc<Self>, key: String, delta: i128) -> Answer<i128>;
    /// Sets the value and returns true if the key still has the old value.
    async fn swap(self: Arc<Self>, key: String, old: Option<Vec<u8>>, value: Vec<u8>) -> Answer<bool>;
}

#[async_trait]
impl Backend for Store {
    async fn get(self: Arc<Self>, key: String) -> Answer<Option<Vec<u8>>> {
        blocking(move || Store::get(&self, &key)).await
    }
    async fn exists(self: Arc<Self>, key: String) -> Answer<bool> {
        blocking(move || Store::exists(&self, &key)).await
    }
    async fn set(self: Arc<Self>, pairs: Pairs) -> Answer<()> {
        blocking(move || pairs.iter().try_for_each(|(key, value)| Store::set(&self, key, value))).await
    }
    async fn delete(self: Arc<Self>, keys: Vec<String>) -> Answer<()> {
        blocking(move || keys.iter().try_for_each(|key| Store::delete(&self, key))).await
    }
    async fn keys(self: Arc<Self>) -> Answer<Vec<String>> {
        blocking(move || Store::keys(&self)).await
    }
    async fn increment(self: Arc<Self>, key: String, delta: i128) -> Answer<i128> {
        blocking(move || self.add(&key, delta)).await
    }
    async fn swap(self: Arc<Self>, key: String, old: Option<Vec<u8>>, value: Vec<u8>) -> Answer<bool> {
        blocking(move || Store::swap(&self, &key, &old, &value)).await
    }
}
