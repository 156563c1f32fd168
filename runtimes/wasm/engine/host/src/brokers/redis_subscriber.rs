// SPDX-License-Identifier: Apache-2.0
//! Receives the messages of Redis channels.
use super::{CONNECT_TIME, Inbox, PING_INTERVAL, Refused, within};
use crate::databases::redis::Address;
use redis::{Cmd, Value, cmd, parse_redis_value_async};
use std::collections::BTreeSet;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use wasmtime::{Error, Result, ensure};

pub struct Subscriber {
    pub address: Address,
    pub channels: BTreeSet<String>,
}

async fn send(writer: &mut (impl AsyncWrite + Unpin), command: &Cmd) -> Result<()> {
    writer.write_all(&command.get_packed_command()).await?;
    Ok(writer.flush().await?)
}

fn handshake_error(code: &str, details: &str, password: Option<&str>) -> Error {
    // A server that lacks a command repeats its arguments, perhaps in part.
    let mut reason = format!("{code} {}", details.split(", with args").next().unwrap_or_default());
    if let Some(password) = password.filter(|password| !password.is_empty()) {
        reason = reason.replace(password, "<redacted>");
    }
    let is_permanent = matches!(code, "WRONGPASS" | "NOAUTH" | "NOPERM" | "DENIED" | "ERR");
    if is_permanent && !details.starts_with("max number") { Refused(reason).into() } else { Error::msg(reason) }
}

async fn receive(reader: impl AsyncRead + Unpin, password: Option<&str>, inbox: &Inbox) -> Result<()> {
    let (mut reader, mut decoder) = (reader.take(0), Default::default());
    loop {
        reader.set_limit(inbox.message_bytes as u64);
        let value = inbox.expect(async { Ok(parse_redis_value_async(&mut decoder, &mut reader).await?) }).await;
        ensure!(value.is_ok() || reader.limit() > 0, "a message has more than {} bytes", inbox.message_bytes);
        let mut items = match value? {
            Value::Array(items) => items,
            // Later errors only say that the user may not send PING.
            Value::ServerError(e) if inbox.subscribed_at.get().is_none() => {
                return Err(handshake_error(e.code(), e.details().unwrap_or_default(), password));
            }
            _ => continue,
        };
        let [Value::BulkString(kind), Value::BulkString(channel), last] = &mut items[..] else { continue };
        let channel = String::from_utf8_lossy(channel);
        match (&kind[..], last) {
            (b"subscribe", _) => inbox.report_subscribed(&channel),
            (b"message", Value::BulkString(data)) => inbox.push(channel.into(), std::mem::take(data).into()).await?,
            _ => (),
        }
    }
}

impl Subscriber {
    /// Channels belong to no database, so none is selected.
    async fn send_commands(&self, mut writer: impl AsyncWrite + Unpin, inbox: &Inbox) -> Result<()> {
        if let Some(password) = self.address.settings.password() {
            send(&mut writer, cmd("AUTH").arg(self.address.settings.username()).arg(password)).await?;
        }
        send(&mut writer, cmd("SUBSCRIBE").arg(&self.channels)).await?;
        while inbox.pause(PING_INTERVAL).await {
            send(&mut writer, &cmd("PING")).await?;
        }
        // The server sends its pending messages before it closes the connection.
        send(&mut writer, &cmd("QUIT")).await
    }

    /// Only the reader ends a session, because messages can still be buffered when a write fails.
    pub async fn session(&self, inbox: &Inbox) -> Result<()> {
        let transport = inbox.expect(within(CONNECT_TIME, self.address.endpoint.connect())).await?;
        let (reader, writer) = tokio::io::split(transport);
        let commands = async {
            let _ = self.send_commands(writer, inbox).await;
            std::future::pending().await
        };
        tokio::select! {
            result = receive(reader, self.address.settings.password(), inbox) => result,
            never = commands => never,
        }
    }
}
