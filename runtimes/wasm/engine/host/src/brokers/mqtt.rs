// SPDX-License-Identifier: Apache-2.0
//! Addresses, packets and the handshake of MQTT 3.1.1.
use super::{CONNECT_TIME, Refused, random, within};
use crate::databases::transport::{Endpoint, Transport};
use bytes::BytesMut;
use percent_encoding::percent_decode_str;
use rumqttc::{Connect, ConnectReturnCode, FixedHeader, Login, Packet, PacketType, Publish};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use wasmtime::{Result, bail, ensure, format_err};

const STRING_BYTES: usize = u16::MAX as usize;
/// This much of a message holds its topic and its packet identifier.
const HEAD_BYTES: usize = STRING_BYTES + 4;
const LENGTH_BYTES: usize = 4;
/// These parameters of an address size the queues of Spin's client. This client has no queues.
const TUNING: [&str; 6] = [
    "inflight_num",
    "max_incoming_packet_size_bytes",
    "max_outgoing_packet_size_bytes",
    "max_request_batch_num",
    "pending_throttle_usecs",
    "request_channel_capacity_num",
];

pub type Connection = BufReader<Transport>;

/// The codec does not check that a string fits its length field.
pub fn is_valid_string(text: &str) -> bool {
    text.len() <= STRING_BYTES && !text.contains('\0')
}

#[derive(PartialEq)]
pub struct Options {
    pub endpoint: Endpoint,
    pub keep_alive_s: u16,
    login: Login,
    client_id: Option<String>,
    clean_session: bool,
}

impl Options {
    /// The errors never quote the address, which may include a password.
    pub fn parse(address: &str, username: &str, password: &str, keep_alive_s: u16) -> Result<Options> {
        let url = url::Url::parse(&format!("{}{address}", if address.contains("://") { "" } else { "mqtt://" }))?;
        let (tls, default_port) = match url.scheme() {
            "mqtt" | "tcp" => (false, 1883),
            "mqtts" | "ssl" => (true, 8883),
            "ws" | "wss" => bail!("MQTT over WebSocket is not supported"),
            _ => bail!("it must start with mqtt:// or mqtts://"),
        };
        let decode = |text| percent_decode_str(text).decode_utf8_lossy();
        let login = match username {
            "" => Login::new(decode(url.username()), decode(url.password().unwrap_or_default())),
            _ => Login::new(username, password),
        };
        let endpoint = Endpoint::new(&url, default_port, tls);
        ensure!(!endpoint.host.is_empty(), "it has no host");
        let mut options = Options { endpoint, keep_alive_s, login, client_id: None, clean_session: true };
        for (name, value) in url.query_pairs() {
            match &*name {
                "client_id" => options.client_id = Some(value.into()),
                "clean_session" => {
                    options.clean_session = value.parse().map_err(|_| format_err!("{name} must be true or false"))?
                }
                "keep_alive_secs" => (), // As in Spin, the argument overrides it.
                name => ensure!(TUNING.contains(&name), "it has an unknown parameter"),
            }
        }
        let strings = [&*options.login.username, &options.login.password, options.client_id.as_deref().unwrap_or("")];
        ensure!(strings.iter().all(|text| text.len() <= STRING_BYTES), "the login or the client id is too long");
        Ok(options)
    }

    async fn handshake(&self) -> Result<Connection> {
        let mut connection = BufReader::new(self.endpoint.connect().await?);
        // Every broker must accept an id of 23 letters and digits.
        let request = Connect {
            keep_alive: self.keep_alive_s,
            clean_session: self.clean_session,
            login: Some(self.login.clone()),
            ..Connect::new(self.client_id.clone().unwrap_or_else(|| format!("oarsman{:016x}", random())))
        };
        send(&mut connection, Packet::Connect(request)).await?;
        let Incoming::Packet(Packet::ConnAck(response)) = receive(&mut connection, 0).await? else {
            bail!("the server is not an MQTT broker")
        };
        match response.code {
            ConnectReturnCode::Success => Ok(connection),
            ConnectReturnCode::ServiceUnavailable => bail!("the broker is unavailable"),
            code => Err(Refused(format!("{code:?}")).into()),
        }
    }

    pub async fn connect(&self) -> Result<Connection> {
        within(CONNECT_TIME, self.handshake()).await
    }
}

pub async fn send(writer: &mut (impl AsyncWrite + Unpin), packet: Packet) -> Result<()> {
    let mut bytes = BytesMut::new();
    packet.write(&mut bytes, usize::MAX)?;
    writer.write_all(&bytes).await?;
    Ok(writer.flush().await?)
}

pub enum Incoming {
    Packet(Packet),
    /// Most of this message's payload was skipped. Disconnecting would not help, because it may be a retained message.
    TooLarge(Publish),
}

pub async fn receive(reader: &mut (impl AsyncRead + Unpin), max_bytes: usize) -> Result<Incoming> {
    let (mut frame, mut len) = (BytesMut::from(&[reader.read_u8().await?][..]), 0);
    for position in 0.. {
        ensure!(position < LENGTH_BYTES, "the broker sent a malformed packet");
        let byte = reader.read_u8().await?;
        frame.extend_from_slice(&[byte]);
        len |= usize::from(byte & 0x7f) << (7 * position);
        if byte < 0x80 {
            break;
        }
    }
    let (start, kept) = (frame.len(), if len > max_bytes { len.min(HEAD_BYTES) } else { len });
    frame.resize(start + kept, 0);
    reader.read_exact(&mut frame[start..]).await?;
    if kept == len {
        return Ok(Incoming::Packet(Packet::read(&mut frame, len)?));
    }
    let header = FixedHeader::new(frame[0], start - 1, kept);
    ensure!(header.packet_type()? == PacketType::Publish, "the broker sent a malformed packet");
    tokio::io::copy(&mut reader.take((len - kept) as u64), &mut tokio::io::sink()).await?;
    Ok(Incoming::TooLarge(Publish::read(header, frame.freeze())?))
}
