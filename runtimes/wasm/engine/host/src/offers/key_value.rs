// SPDX-License-Identifier: Apache-2.0
//! Spin's key-value interfaces and wasi:keyvalue. A label names the same store in all of them.
use super::fermyon::{spin::key_value as v1, spin2_0_0::key_value as v2};
use super::spin::key_value::key_value as v3;
use super::wasi::{keyvalue0_2_0_draft as draft1, keyvalue0_2_0_draft2 as draft2};
use super::{HasOffers, Offers, ResultSize, Streamed, blocking, streamed, with};
use crate::ffi::Config;
use crate::keyvalue::backend::{Bucket, Pairs};
use crate::keyvalue::{Fault, Store, StoreResult, sqlite::SqliteStore};
use crate::{runtime_config, trace};
use draft2::atomics::CasError;
use std::sync::Arc;
use wasmtime::component::{Accessor, Resource};

type Handle = Resource<Bucket>;

/// A compare-and-swap operation, with the value that it expects.
pub struct Swap {
    bucket: Bucket,
    key: String,
    old: Option<Vec<u8>>,
}

async fn open(config: &Config, label: String) -> StoreResult<Bucket> {
    config.may_open(&label).then_some(()).ok_or(Fault::Denied)?;
    Ok(trace::clients::bucket(match runtime_config::store(&label) {
        Some(bucket) => bucket,
        None if config.has_private_stores() => Arc::new(SqliteStore::private(label)),
        None => Arc::new(blocking(move || Store::open(&label)).await?),
    }))
}

async fn get_many(bucket: Bucket, keys: Vec<String>) -> StoreResult<Vec<(String, Option<Vec<u8>>)>> {
    let (mut found, mut size) = (Vec::new(), ResultSize::default());
    for key in keys {
        let value = bucket.clone().get(key.clone()).await?;
        size.add(value.as_ref().map_or(0, Vec::len)).map_err(Fault::Other)?;
        found.push((key, value));
    }
    Ok(found)
}

async fn increment<N: Into<i128> + TryFrom<i128>>(bucket: Bucket, key: String, delta: N) -> StoreResult<N> {
    let sum = bucket.increment(key, delta.into()).await?;
    N::try_from(sum).map_err(|_| Fault::Other(format!("the sum {sum} is out of range")))
}

macro_rules! errors {
    ($($error:ty: $other:ident),*) => {$(
        impl From<Fault> for $error {
            fn from(fault: Fault) -> Self {
                match fault {
                    Fault::Missing => Self::NoSuchStore,
                    Fault::Denied => Self::AccessDenied,
                    other => Self::$other(other.into()),
                }
            }
        }
    )*};
}
errors!(v1::Error: Io, v2::Error: Other, draft1::store::Error: Other, draft2::store::Error: Other);

impl Offers<'_> {
    fn numbered_bucket(&self, handle: u32) -> Result<Bucket, v1::Error> {
        self.state.get(handle).ok_or(v1::Error::InvalidStore)
    }
    async fn begin_swap(&mut self, bucket: Bucket, key: String) -> StoreResult<Resource<Swap>> {
        let old = bucket.clone().get(key.clone()).await?;
        self.push(Swap { bucket, key, old })
    }
}

impl v1::Host for Offers<'_> {
    async fn open(&mut self, label: String) -> Result<u32, v1::Error> {
        Ok(self.state.open(open(self.config, label).await?)?)
    }
    async fn get(&mut self, handle: u32, key: String) -> Result<Vec<u8>, v1::Error> {
        self.numbered_bucket(handle)?.get(key).await?.ok_or(v1::Error::NoSuchKey)
    }
    async fn set(&mut self, handle: u32, key: String, value: Vec<u8>) -> Result<(), v1::Error> {
        Ok(self.numbered_bucket(handle)?.set(vec![(key, value)]).await?)
    }
    async fn delete(&mut self, handle: u32, key: String) -> Result<(), v1::Error> {
        Ok(self.numbered_bucket(handle)?.delete(vec![key]).await?)
    }
    async fn exists(&mut self, handle: u32, key: String) -> Result<bool, v1::Error> {
        Ok(self.numbered_bucket(handle)?.exists(key).await?)
    }
    async fn get_keys(&mut self, handle: u32) -> Result<Vec<String>, v1::Error> {
        Ok(self.numbered_bucket(handle)?.keys().await?)
    }
    async fn close(&mut self, handle: u32) {
        self.state.close::<Bucket>(handle);
    }
}

/// Implements the methods that the store resources of WASI 0.2 have in common.
macro_rules! methods {
    ($error:ty) => {
        async fn get(&mut self, b: Handle, key: String) -> Result<Option<Vec<u8>>, $error> {
            Ok(self.cloned(&b)?.get(key).await?)
        }
        async fn set(&mut self, b: Handle, key: String, value: Vec<u8>) -> Result<(), $error> {
            Ok(self.cloned(&b)?.set(vec![(key, value)]).await?)
        }
        async fn delete(&mut self, b: Handle, key: String) -> Result<(), $error> {
            Ok(self.cloned(&b)?.delete(vec![key]).await?)
        }
        async fn exists(&mut self, b: Handle, key: String) -> Result<bool, $error> {
            Ok(self.cloned(&b)?.exists(key).await?)
        }
        destructor!(Bucket);
    };
}

impl v2::Host for Offers<'_> {}
impl v2::HostStore for Offers<'_> {
    async fn open(&mut self, label: String) -> Result<Handle, v2::Error> {
        Ok(self.push(open(self.config, label).await?)?)
    }
    async fn get_keys(&mut self, b: Handle) -> Result<Vec<String>, v2::Error> {
        Ok(self.cloned(&b)?.keys().await?)
    }
    methods!(v2::Error);
}

impl v3::Host for Offers<'_> {}
impl v3::HostStore for Offers<'_> {
    destructor!(Bucket);
}
impl<T: Send> v3::HostStoreWithStore<T> for HasOffers {
    async fn open(a: &Accessor<T, Self>, label: String) -> Result<Handle, v2::Error> {
        let bucket = open(with(a, |o| o.config), label).await?;
        Ok(with(a, |o| o.push(bucket))?)
    }
    async fn get(a: &Accessor<T, Self>, b: Handle, key: String) -> Result<Option<Vec<u8>>, v2::Error> {
        Ok(with(a, |o| o.cloned(&b))?.get(key).await?)
    }
    async fn set(a: &Accessor<T, Self>, b: Handle, key: String, value: Vec<u8>) -> Result<(), v2::Error> {
        Ok(with(a, |o| o.cloned(&b))?.set(vec![(key, value)]).await?)
    }
    async fn delete(a: &Accessor<T, Self>, b: Handle, key: String) -> Result<(), v2::Error> {
        Ok(with(a, |o| o.cloned(&b))?.delete(vec![key]).await?)
    }
    async fn exists(a: &Accessor<T, Self>, b: Handle, key: String) -> Result<bool, v2::Error> {
        Ok(with(a, |o| o.cloned(&b))?.exists(key).await?)
    }
    async fn get_keys(a: &Accessor<T, Self>, b: Handle) -> wasmtime::Result<Streamed<String, v2::Error>> {
        match with(a, |o| o.table.get(&b).cloned())?.keys().await {
            Ok(keys) => streamed(a, keys, Ok(())),
            Err(fault) => streamed(a, vec![], Err(fault.into())),
        }
    }
}

/// The two drafts of wasi:keyvalue differ in the type of a cursor, and in the entries that get-many returns.
macro_rules! keyvalue {
    ($draft:ident, $cursor:ty, $entry:ty, $to_entry:expr) => {
        impl $draft::store::Host for Offers<'_> {
            async fn open(&mut self, label: String) -> Result<Handle, $draft::store::Error> {
                Ok(self.push(open(self.config, label).await?)?)
            }
        }
        impl $draft::store::HostBucket for Offers<'_> {
            async fn list_keys(
                &mut self, b: Handle, _: Option<$cursor>,
            ) -> Result<$draft::store::KeyResponse, $draft::store::Error> {
                Ok($draft::store::KeyResponse { keys: self.cloned(&b)?.keys().await?, cursor: None })
            }
            methods!($draft::store::Error);
        }
        impl $draft::batch::Host for Offers<'_> {
            async fn get_many(&mut self, b: Handle, keys: Vec<String>) -> Result<Vec<$entry>, $draft::store::Error> {
                Ok(get_many(self.cloned(&b)?, keys).await?.into_iter().map($to_entry).collect())
            }
            async fn set_many(&mut self, b: Handle, pairs: Pairs) -> Result<(), $draft::store::Error> {
                Ok(self.cloned(&b)?.set(pairs).await?)
            }
            async fn delete_many(&mut self, b: Handle, keys: Vec<String>) -> Result<(), $draft::store::Error> {
                Ok(self.cloned(&b)?.delete(keys).await?)
            }
        }
    };
}
keyvalue!(draft1, u64, Option<(String, Vec<u8>)>, |(key, value)| Some((key, value?)));
keyvalue!(draft2, String, (String, Option<Vec<u8>>), |entry| entry);

impl draft1::atomics::Host for Offers<'_> {
    async fn increment(&mut self, b: Handle, key: String, delta: u64) -> Result<u64, draft1::store::Error> {
        Ok(increment(self.cloned(&b)?, key, delta).await?)
    }
}

impl From<Fault> for CasError {
    fn from(fault: Fault) -> CasError {
        CasError::StoreError(fault.into())
    }
}
impl draft2::atomics::Host for Offers<'_> {
    async fn increment(&mut self, b: Handle, key: String, delta: i64) -> Result<i64, draft2::store::Error> {
        Ok(increment(self.cloned(&b)?, key, delta).await?)
    }
    async fn swap(&mut self, s: Resource<Swap>, value: Vec<u8>) -> Result<(), CasError> {
        let Swap { bucket, key, old } = self.table.delete(s).map_err(Fault::from)?;
        if bucket.clone().swap(key.clone(), old, value).await? {
            return Ok(());
        }
        Err(CasError::CasFailed(self.begin_swap(bucket, key).await?))
    }
}
impl draft2::atomics::HostCas for Offers<'_> {
    async fn new(&mut self, b: Handle, key: String) -> Result<Resource<Swap>, draft2::store::Error> {
        Ok(self.begin_swap(self.cloned(&b)?, key).await?)
    }
    async fn current(&mut self, s: Resource<Swap>) -> Result<Option<Vec<u8>>, draft2::store::Error> {
        Ok(self.table.get(&s).map_err(Fault::from)?.old.clone())
    }
    destructor!(Swap);
}
