// SPDX-License-Identifier: Apache-2.0
//! Spin's interfaces for outbound MQTT.
use super::{HasOffers, Offers, with};
use crate::databases::wit::{mqtt2 as v2, mqtt3 as v3};
use crate::databases::{ConnectError, Mqtt, MqttTarget, drivers};
use crate::keyvalue::Fault;
use crate::trace;
use v2::{Error, Qos};
use wasmtime::component::{Accessor, Resource};

impl From<ConnectError> for Error {
    fn from(e: ConnectError) -> Error {
        match e {
            ConnectError::TooMany => Error::TooManyConnections,
            ConnectError::Address(text) | ConnectError::Failed(text) => Error::ConnectionFailed(text),
        }
    }
}

impl From<Fault> for Error {
    fn from(fault: Fault) -> Error {
        Error::Other(fault.into())
    }
}

impl v2::Host for Offers<'_> {}
impl v2::HostConnection for Offers<'_> {
    async fn open(
        &mut self, address: String, username: String, password: String, keep_alive_s: u64,
    ) -> Result<Resource<Mqtt>, Error> {
        let mqtt = drivers()?.mqtt(self.config, MqttTarget { address, username, password, keep_alive_s }).await?;
        Ok(self.push(mqtt)?)
    }
    async fn publish(&mut self, c: Resource<Mqtt>, topic: String, payload: Vec<u8>, qos: Qos) -> Result<(), Error> {
        let mqtt = self.cloned(&c)?;
        trace::call("spin_outbound_mqtt.publish", mqtt.publish(topic, payload, qos)).await
    }
    destructor!(Mqtt);
}

impl v3::Host for Offers<'_> {}
impl v3::HostConnection for Offers<'_> {
    destructor!(Mqtt);
}
impl<T: Send> v3::HostConnectionWithStore<T> for HasOffers {
    async fn open(
        a: &Accessor<T, Self>, address: String, username: String, password: String, keep_alive_s: u64,
    ) -> Result<Resource<Mqtt>, Error> {
        let target = MqttTarget { address, username, password, keep_alive_s };
        let mqtt = drivers()?.mqtt(with(a, |o| o.config), target).await?;
        Ok(with(a, |o| o.push(mqtt))?)
    }
    async fn publish(
        a: &Accessor<T, Self>, c: Resource<Mqtt>, topic: String, payload: Vec<u8>, qos: Qos,
    ) -> Result<(), Error> {
        let mqtt = with(a, |o| o.cloned(&c))?;
        trace::call("spin_outbound_mqtt.publish", mqtt.publish(topic, payload, qos)).await
    }
}
