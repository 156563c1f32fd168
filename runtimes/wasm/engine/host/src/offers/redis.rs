// SPDX-License-Identifier: Apache-2.0
//! Spin's interfaces for outbound Redis.
use super::{HasOffers, Offers, with};
use crate::databases::wit::{redis1 as v1, redis2 as v2, redis3 as v3};
use crate::databases::{ConnectError, Redis, drivers};
use crate::ffi::Config;
use crate::keyvalue::Fault;
use v2::{Error, RedisParameter, RedisResult};
use wasmtime::component::{Accessor, Resource};

impl From<ConnectError> for Error {
    fn from(e: ConnectError) -> Error {
        match e {
            ConnectError::Address(_) => Error::InvalidAddress,
            ConnectError::TooMany => Error::TooManyConnections,
            ConnectError::Failed(text) => Error::Other(text),
        }
    }
}

impl From<Fault> for Error {
    fn from(fault: Fault) -> Error {
        Error::Other(fault.into())
    }
}

impl From<Error> for v1::Error {
    fn from(_: Error) -> v1::Error {
        v1::Error::Error
    }
}

async fn open(config: &Config, address: String) -> Result<Redis, Error> {
    Ok(drivers()?.redis(config, &address).await?)
}

/// Runs a command that returns a number.
async fn number<N: TryFrom<i64>>(
    redis: Redis, command: &str, key: Option<String>, rest: Vec<String>,
) -> Result<N, Error> {
    let arguments = key.into_iter().chain(rest).map(String::into_bytes).collect();
    match redis.command(command, arguments).await?[..] {
        [RedisResult::Int64(n)] => N::try_from(n).map_err(|_| Error::TypeError),
        _ => Err(Error::TypeError),
    }
}

fn bytes(result: RedisResult) -> Option<Vec<u8>> {
    match result {
        RedisResult::Nil => None,
        RedisResult::Status(text) => Some(text.into()),
        RedisResult::Int64(n) => Some(n.to_string().into()),
        RedisResult::Binary(bytes) => Some(bytes),
    }
}

async fn publish(redis: Redis, channel: String, payload: Vec<u8>) -> Result<(), Error> {
    redis.command("PUBLISH", vec![channel.into(), payload]).await.map(drop)
}
async fn get(redis: Redis, key: String) -> Result<Option<Vec<u8>>, Error> {
    Ok(redis.command("GET", vec![key.into()]).await?.pop().and_then(bytes))
}
async fn set(redis: Redis, key: String, value: Vec<u8>) -> Result<(), Error> {
    redis.command("SET", vec![key.into(), value]).await.map(drop)
}
async fn incr(redis: Redis, key: String) -> Result<i64, Error> {
    number(redis, "INCRBY", Some(key), vec!["1".into()]).await
}
async fn del(redis: Redis, keys: Vec<String>) -> Result<u32, Error> {
    number(redis, "DEL", None, keys).await
}
async fn sadd(redis: Redis, key: String, values: Vec<String>) -> Result<u32, Error> {
    number(redis, "SADD", Some(key), values).await
}
async fn srem(redis: Redis, key: String, values: Vec<String>) -> Result<u32, Error> {
    number(redis, "SREM", Some(key), values).await
}
async fn smembers(redis: Redis, key: String) -> Result<Vec<String>, Error> {
    let members = redis.command("SMEMBERS", vec![key.into()]).await?.into_iter().filter_map(bytes);
    members.map(|member| String::from_utf8(member).map_err(|e| Error::Other(e.to_string()))).collect()
}
async fn execute(redis: Redis, command: String, arguments: Vec<RedisParameter>) -> Result<Vec<RedisResult>, Error> {
    let encode = |argument| match argument {
        RedisParameter::Int64(n) => n.to_string().into(),
        RedisParameter::Binary(bytes) => bytes,
    };
    redis.command(&command, arguments.into_iter().map(encode).collect()).await
}

/// Implements the three versions from one list. After "=>" follow the unversioned result and the conversion to it.
macro_rules! commands {
    ($($name:ident($($arg:ident: $type:ty),*) -> $result:ty => $old:ty $(, $convert:path)?;)*) => {
        impl v1::Host for Offers<'_> {
            $(async fn $name(&mut self, address: String, $($arg: $type),*) -> Result<$old, v1::Error> {
                Ok($name(open(self.config, address).await?, $($arg),*).await$(.map($convert))??)
            })*
        }
        impl v2::HostConnection for Offers<'_> {
            async fn open(&mut self, address: String) -> Result<Resource<Redis>, Error> {
                Ok(self.push(open(self.config, address).await?)?)
            }
            $(async fn $name(&mut self, c: Resource<Redis>, $($arg: $type),*) -> Result<$result, Error> {
                $name(self.cloned(&c)?, $($arg),*).await
            })*
            destructor!(Redis);
        }
        impl<T: Send> v3::HostConnectionWithStore<T> for HasOffers {
            async fn open(a: &Accessor<T, Self>, address: String) -> Result<Resource<Redis>, Error> {
                let redis = open(with(a, |o| o.config), address).await?;
                Ok(with(a, |o| o.push(redis))?)
            }
            $(async fn $name(a: &Accessor<T, Self>, c: Resource<Redis>, $($arg: $type),*) -> Result<$result, Error> {
                $name(with(a, |o| o.cloned(&c))?, $($arg),*).await
            })*
        }
    };
}
commands! {
    publish(channel: String, payload: Vec<u8>) -> () => ();
    get(key: String) -> Option<Vec<u8>> => Vec<u8>, Option::unwrap_or_default;
    set(key: String, value: Vec<u8>) -> () => ();
    incr(key: String) -> i64 => i64;
    del(keys: Vec<String>) -> u32 => i64, i64::from;
    sadd(key: String, values: Vec<String>) -> u32 => i64, i64::from;
    srem(key: String, values: Vec<String>) -> u32 => i64, i64::from;
    smembers(key: String) -> Vec<String> => Vec<String>;
    execute(command: String, arguments: Vec<RedisParameter>) -> Vec<RedisResult> => Vec<RedisResult>;
}

impl v2::Host for Offers<'_> {}
impl v3::Host for Offers<'_> {}
impl v3::HostConnection for Offers<'_> {
    destructor!(Redis);
}
