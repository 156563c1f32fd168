// SPDX-License-Identifier: Apache-2.0
//! Calls a component for one Redis or MQTT message, through whichever interface it exports.
use super::pool::Instance;
use crate::brokers::Message;
use crate::databases::wit::{redis1, redis2};
use crate::exports;
use wasmtime::component::types::ComponentItem;
use wasmtime::component::{Component, ComponentExportIndex, ComponentNamedList, ComponentType, Lift, Lower};
use wasmtime::{Result, format_err};

const FUNCTION: &str = "handle-message";

#[derive(ComponentType, Lower)]
#[component(record)]
struct MqttMetadata {
    topic: String,
}

#[derive(ComponentType, Lift, Debug)]
#[component(variant)]
enum MqttError {
    #[component(name = "other")]
    Other(#[allow(dead_code)] String), // It is only logged.
}

#[derive(Clone, Copy)]
pub enum EntryPoint {
    Redis1(ComponentExportIndex),
    Redis3(ComponentExportIndex),
    /// The synchronous and the asynchronous version have the same name and types.
    Mqtt(ComponentExportIndex),
}

async fn call_with<E: Lift + std::fmt::Debug + 'static>(
    instance: &mut Instance, entry: ComponentExportIndex, arguments: impl ComponentNamedList + Lower,
) -> Result<()> {
    let Instance { store, exports, .. } = instance;
    let handle = exports.get_typed_func::<_, (Result<(), E>,)>(&mut *store, &entry)?;
    let (result,) = handle.call_async(&mut *store, arguments).await?;
    store.data_mut().returned = true;
    result.map_err(|e| format_err!("it returned {e:?}"))
}

impl EntryPoint {
    pub fn find(component: &Component, mqtt: bool) -> Option<EntryPoint> {
        if mqtt {
            // The first versions of the SDK had no metadata, and Spin no longer runs them either.
            let (ComponentItem::ComponentFunc(ty), entry) = component.get_export(None, FUNCTION)? else { return None };
            return (ty.params().len() == 2).then_some(EntryPoint::Mqtt(entry));
        }
        let newest = exports::find(component, "spin:redis/inbound-redis", FUNCTION).map(EntryPoint::Redis3);
        newest.or_else(|| exports::find(component, "fermyon:spin/inbound-redis", FUNCTION).map(EntryPoint::Redis1))
    }

    pub async fn call(self, instance: &mut Instance, message: &Message) -> Result<()> {
        let payload = &message.payload[..];
        match self {
            EntryPoint::Redis1(entry) => call_with::<redis1::Error>(instance, entry, (payload,)).await,
            EntryPoint::Redis3(entry) => call_with::<redis2::Error>(instance, entry, (payload,)).await,
            EntryPoint::Mqtt(entry) => {
                call_with::<MqttError>(instance, entry, (payload, MqttMetadata { topic: message.topic.clone() })).await
            }
        }
    }
}
