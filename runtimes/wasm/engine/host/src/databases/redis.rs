// SPDX-License-Identifier: Apache-2.0
//! The Redis driver. It opens the socket itself, to use the container's TLS settings and to limit the size of responses.
use super::pool::{self, IoTask, Permit, Reusable};
use super::transport::{Endpoint, Transport};
use super::wit::redis2::{Error, RedisResult};
use super::{ConnectError, Kind, Redis, RedisClient, check_allowed};
use crate::ffi::Config;
use crate::offers::ResultSize;
use redis::aio::MultiplexedConnection;
use redis::{AsyncConnectionConfig, IntoConnectionInfo, RedisConnectionInfo, Value};
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use wasmtime_wasi::async_trait;

/// A transport that fails if too much data follows the last command.
struct Limited {
    transport: Transport,
    received: ResultSize,
}

impl AsyncRead for Limited {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        ready!(self.transport.as_mut().poll_read(cx, buffer))?;
        let counted = self.received.add(buffer.filled().len() - before);
        Poll::Ready(counted.map_err(|e| io::Error::new(io::ErrorKind::ConnectionAborted, e)))
    }
}

impl AsyncWrite for Limited {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.received = ResultSize::default();
        self.transport.as_mut().poll_write(cx, bytes)
    }
    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.transport.as_mut().poll_flush(cx)
    }
    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.transport.as_mut().poll_shutdown(cx)
    }
}

pub struct Address {
    pub endpoint: Endpoint,
    pub settings: RedisConnectionInfo,
}

impl Address {
    pub fn parse(text: &str) -> Result<Address, ConnectError> {
        let mut url = url::Url::parse(text).map_err(ConnectError::invalid)?;
        let tls = matches!(url.scheme(), "rediss" | "valkeys");
        let endpoint = Endpoint::new(&url, 6379, tls);
        // The crate is built without TLS, so it parses only the plain scheme.
        if !(tls || matches!(url.scheme(), "redis" | "valkey")) || url.set_scheme("redis").is_err() {
            return Err(ConnectError::invalid("it must start with redis:// or rediss://"));
        }
        if tls && url.fragment().is_some() {
            return Err(ConnectError::invalid("#insecure is not supported; mount the server's CA certificate instead"));
        }
        let settings = url.as_str().into_connection_info().map_err(ConnectError::invalid)?.redis_settings().clone();
        Ok(Address { endpoint, settings })
    }

    async fn handshake(&self) -> wasmtime::Result<Connection> {
        let transport = Limited { transport: self.endpoint.connect().await?, received: ResultSize::default() };
        // Commands such as BLPOP wait for as long as the guest chooses.
        let config = AsyncConnectionConfig::new().set_response_timeout(None);
        let (client, io) = MultiplexedConnection::new_with_config(&self.settings, transport, config).await?;
        Ok(Connection { client, io: IoTask::spawn(io) })
    }

    pub async fn connect(&self) -> Result<Connection, ConnectError> {
        let Endpoint { host, port, .. } = &self.endpoint;
        self.handshake().await.map_err(|e| ConnectError::Failed(format!("Redis at {host}:{port}: {e}")))
    }
}

pub struct Connection {
    pub client: MultiplexedConnection,
    io: IoTask,
}

impl Reusable for Connection {
    fn is_closed(&self) -> bool {
        self.io.is_finished()
    }
    async fn ping(&self) -> bool {
        redis::cmd("PING").exec_async(&mut self.client.clone()).await.is_ok()
    }
}

/// A guest's connection is never reused, because commands such as SELECT and MULTI change its state.
struct Session {
    connection: Connection,
    _permit: Permit,
}

pub async fn open(config: &Config, address: &str) -> Result<Redis, ConnectError> {
    let mut address = Address::parse(address)?;
    address.endpoint.chosen_by_guest = true;
    check_allowed(config, &address.endpoint.scheme, &address.endpoint.host, address.endpoint.port)?;
    let _permit = pool::permit(Kind::Redis).await?;
    Ok(Arc::new(Session { connection: pool::connect_in_time(address.connect()).await?, _permit }))
}

fn flatten(value: Value, results: &mut Vec<RedisResult>) -> Result<(), Error> {
    let result = match value {
        Value::Array(items) | Value::Set(items) => return items.into_iter().try_for_each(|v| flatten(v, results)),
        Value::Nil => RedisResult::Nil,
        Value::Okay => RedisResult::Status("OK".into()),
        Value::SimpleString(text) => RedisResult::Status(text),
        Value::Int(n) => RedisResult::Int64(n),
        Value::Boolean(b) => RedisResult::Int64(b.into()),
        Value::BulkString(bytes) | Value::BigNumber(bytes) => RedisResult::Binary(bytes),
        Value::Double(n) => RedisResult::Binary(n.to_string().into()),
        _ => return Err(Error::Other("the response has a RESP3 type that the interface cannot represent".into())),
    };
    results.push(result);
    Ok(())
}

#[async_trait]
impl RedisClient for Session {
    async fn command(&self, name: &str, arguments: Vec<Vec<u8>>) -> Result<Vec<RedisResult>, Error> {
        let response = redis::cmd(name).arg(arguments).query_async(&mut self.connection.client.clone()).await;
        let mut results = Vec::new();
        flatten(response.map_err(|e| Error::Other(e.to_string()))?, &mut results)?;
        Ok(results)
    }
}
