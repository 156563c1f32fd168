// SPDX-License-Identifier: Apache-2.0
//! The driver for outbound MQTT. As in Spin, the first message opens the connection.
//!
//! A broker disconnects a client when another one uses its id. Concurrent requests with the same options therefore
//! share a connection.
use super::mqtt::{self, Connection, Incoming, Options};
use super::{random, within};
use crate::databases::pool::{self, Permit};
use crate::databases::wit::mqtt2::{Error, Qos};
use crate::databases::{Kind, Mqtt, MqttClient, MqttTarget, check_allowed};
use crate::ffi::Config;
use crate::offers::RESULT_BYTES;
use crate::runtime_config;
use futures::FutureExt;
use rumqttc::{Packet, PubRel, Publish, QoS};
use std::sync::{Arc, Mutex, Weak};
use std::time::{Duration, Instant};
use tokio::io::AsyncBufReadExt;
use wasmtime::Result;
use wasmtime_wasi::async_trait;

const PUBLISH_TIME: Duration = Duration::from_secs(30);

struct Publisher {
    options: Options,
    /// A call takes the connection out, so that a failure or a cancellation closes it.
    idle: tokio::sync::Mutex<Option<(Connection, Instant)>>,
}

async fn await_acknowledgement(connection: &mut Connection, id: u16) -> Result<()> {
    loop {
        let Incoming::Packet(packet) = mqtt::receive(connection, 0).await? else { continue };
        match packet {
            Packet::PubRec(receipt) => mqtt::send(connection, Packet::PubRel(PubRel::new(receipt.pkid))).await?,
            Packet::PubAck(done) if done.pkid == id => return Ok(()),
            Packet::PubComp(done) if done.pkid == id => return Ok(()),
            _ => (),
        }
    }
}

impl Publisher {
    fn shared(options: Options) -> Arc<Publisher> {
        static OPEN: Mutex<Vec<Weak<Publisher>>> = Mutex::new(Vec::new());
        let mut open = OPEN.lock().unwrap();
        open.retain(|publisher| publisher.strong_count() > 0);
        let found = open.iter().filter_map(Weak::upgrade).find(|publisher| publisher.options == options);
        found.unwrap_or_else(|| {
            let publisher = Arc::new(Publisher { options, idle: Default::default() });
            open.push(Arc::downgrade(&publisher));
            publisher
        })
    }

    /// No pings are sent, so a connection expires after its keep-alive interval. A readable one has been closed.
    fn reuse(&self, (mut connection, since): (Connection, Instant)) -> Option<Connection> {
        let keep_alive_s = u64::from(self.options.keep_alive_s);
        let has_keep_alive = keep_alive_s > 0;
        if has_keep_alive && since.elapsed().as_secs() >= keep_alive_s {
            return None;
        }
        let is_readable = connection.fill_buf().now_or_never().is_some();
        if is_readable {
            return None;
        }
        Some(connection)
    }

    async fn publish(&self, topic: String, payload: Vec<u8>, qos: QoS) -> Result<()> {
        let mut idle = self.idle.lock().await;
        let mut connection = match idle.take().and_then(|idle| self.reuse(idle)) {
            Some(connection) => connection,
            None => self.options.connect().await?,
        };
        // A persistent session may still hold the id of an interrupted message.
        let pkid = if qos == QoS::AtMostOnce { 0 } else { (random() as u16).max(1) };
        mqtt::send(&mut connection, Packet::Publish(Publish { pkid, ..Publish::new(topic, qos, payload) })).await?;
        if qos != QoS::AtMostOnce {
            await_acknowledgement(&mut connection, pkid).await?;
        }
        *idle = Some((connection, Instant::now()));
        Ok(())
    }
}

impl Drop for Publisher {
    fn drop(&mut self) {
        if let Some((connection, _)) = self.idle.get_mut() {
            mqtt::send(connection, Packet::Disconnect).now_or_never();
        }
    }
}

struct Session {
    publisher: Arc<Publisher>,
    _permit: Permit,
}

pub async fn open(config: &Config, target: MqttTarget) -> Result<Mqtt, Error> {
    let keep_alive_s = target.keep_alive_s.try_into().unwrap_or(u16::MAX);
    let options = Options::parse(&target.address, &target.username, &target.password, keep_alive_s).map_err(|e| {
        eprintln!("outbound MQTT: invalid address: {e}");
        Error::InvalidAddress
    })?;
    check_allowed(config, &options.endpoint.scheme, &options.endpoint.host, options.endpoint.port)?;
    let _permit = pool::permit(Kind::Mqtt).await?;
    Ok(Arc::new(Session { publisher: Publisher::shared(options), _permit }))
}

#[async_trait]
impl MqttClient for Session {
    async fn publish(&self, topic: String, payload: Vec<u8>, qos: Qos) -> Result<(), Error> {
        let limit = runtime_config::mqtt_payload_bytes().unwrap_or(RESULT_BYTES);
        if payload.len() > limit {
            return Err(Error::Other(format!("the payload has more than {limit} bytes")));
        }
        if topic.is_empty() || !rumqttc::valid_topic(&topic) || !mqtt::is_valid_string(&topic) {
            return Err(Error::Other("the topic is empty or too long, or contains a wildcard or NUL".into()));
        }
        let qos = match qos {
            Qos::AtMostOnce => QoS::AtMostOnce,
            Qos::AtLeastOnce => QoS::AtLeastOnce,
            Qos::ExactlyOnce => QoS::ExactlyOnce,
        };
        let result = within(PUBLISH_TIME, self.publisher.publish(topic, payload, qos)).await;
        result.map_err(|e| Error::ConnectionFailed(format!("{}: {e:#}", self.publisher.options.endpoint)))
    }
}
