// SPDX-License-Identifier: Apache-2.0
//! Receives the messages of an MQTT topic filter. As in Spin, a message is acknowledged before it is handled.
use super::mqtt::{self, Connection, Incoming, Options};
use super::{Inbox, PING_INTERVAL, Refused};
use rumqttc::{Packet, PubAck, PubComp, PubRec, QoS, Subscribe, SubscribeReasonCode, Unsubscribe};
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::io::{ReadHalf, WriteHalf};
use tokio::sync::Mutex;
use wasmtime::{Result, ensure};

const SUBSCRIBE_ID: u16 = 1;
const UNSUBSCRIBE_ID: u16 = 2;

struct Writer(Mutex<WriteHalf<Connection>>);

impl Writer {
    /// The reader notices a broken connection, after it has read the messages that are still buffered.
    async fn send(&self, packet: Packet) {
        let _ = mqtt::send(&mut *self.0.lock().await, packet).await;
    }
}

pub struct Subscriber {
    pub options: Options,
    filter: String,
    qos: QoS,
}

impl Subscriber {
    pub fn new(options: Options, filter: &str, qos: u8) -> Result<Subscriber> {
        ensure!(rumqttc::valid_filter(filter) && mqtt::is_valid_string(filter), "{filter:?} is not a valid topic");
        Ok(Subscriber { options, filter: filter.into(), qos: rumqttc::qos(qos)? })
    }

    async fn send_requests(&self, writer: &Writer, inbox: &Inbox) -> ! {
        let interval = match self.options.keep_alive_s {
            0 => PING_INTERVAL,
            seconds => PING_INTERVAL.min(Duration::from_secs(seconds.into()) / 2),
        };
        let subscribe = Subscribe { pkid: SUBSCRIBE_ID, ..Subscribe::new(&self.filter, self.qos) };
        writer.send(Packet::Subscribe(subscribe)).await;
        while inbox.pause(interval).await {
            writer.send(Packet::PingReq).await;
        }
        writer.send(Packet::Unsubscribe(Unsubscribe { pkid: UNSUBSCRIBE_ID, ..Unsubscribe::new(&self.filter) })).await;
        // The reader may still have to wait for space in the queue.
        loop {
            tokio::time::sleep(interval).await;
            writer.send(Packet::PingReq).await;
        }
    }

    async fn receive(&self, mut reader: ReadHalf<Connection>, writer: &Writer, inbox: &Inbox) -> Result<()> {
        let respond = |packet| {
            inbox.expect(async {
                writer.send(packet).await;
                Ok(())
            })
        };
        // The broker may repeat these messages of QoS 2.
        let mut unreleased = BTreeSet::new();
        loop {
            let (message, fits) = match inbox.expect(mqtt::receive(&mut reader, inbox.message_bytes)).await? {
                Incoming::Packet(Packet::Publish(message)) => (message, true),
                Incoming::TooLarge(message) => (message, false),
                Incoming::Packet(Packet::SubAck(response)) => {
                    if response.return_codes.contains(&SubscribeReasonCode::Failure) {
                        return Err(Refused(format!("the subscription to {:?}", self.filter)).into());
                    }
                    inbox.report_subscribed(&self.filter);
                    continue;
                }
                Incoming::Packet(Packet::PubRel(release)) => {
                    unreleased.remove(&release.pkid);
                    respond(Packet::PubComp(PubComp::new(release.pkid))).await?;
                    continue;
                }
                Incoming::Packet(Packet::UnsubAck(_)) if *inbox.stopping.borrow() => {
                    return respond(Packet::Disconnect).await;
                }
                Incoming::Packet(_) => continue,
            };
            if !fits {
                let (name, limit) = (&inbox.name, inbox.message_bytes);
                eprintln!("{name}: dropped a message for {:?}, which has more than {limit} bytes", message.topic);
            } else if message.qos != QoS::ExactlyOnce || unreleased.insert(message.pkid) {
                inbox.push(message.topic, message.payload).await?;
            }
            match message.qos {
                QoS::AtMostOnce => (),
                QoS::AtLeastOnce => respond(Packet::PubAck(PubAck::new(message.pkid))).await?,
                QoS::ExactlyOnce => respond(Packet::PubRec(PubRec::new(message.pkid))).await?,
            }
        }
    }

    pub async fn session(&self, inbox: &Inbox) -> Result<()> {
        let (reader, writer) = tokio::io::split(inbox.expect(self.options.connect()).await?);
        let writer = Writer(Mutex::new(writer));
        tokio::select! {
            result = self.receive(reader, &writer, inbox) => result,
            never = self.send_requests(&writer, inbox) => never,
        }
    }
}
