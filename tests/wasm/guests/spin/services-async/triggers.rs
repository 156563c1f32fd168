// SPDX-License-Identifier: Apache-2.0
//! Runs a message as a script, in which "$topic" stands for the topic.
use crate::run_script;
use spin_sdk::wit_bindgen;

#[spin_sdk::redis_subscriber]
async fn on_redis(message: Vec<u8>) -> Result<(), String> {
    run_script(&str::from_utf8(&message).unwrap().replace("$topic", "")).await.map(drop)
}

// The MQTT trigger's SDK is not published as a crate. This is its interface from version 0.8 on.
wit_bindgen::generate!({
    runtime_path: "spin_sdk::wit_bindgen::rt",
    inline: "package spin:mqtt-trigger@3.0.0;
        interface spin-mqtt-types { variant error { other(string) } record metadata { topic: string } }
        world spin-mqtt {
            use spin-mqtt-types.{error, metadata};
            export handle-message: async func(message: list<u8>, metadata: metadata) -> result<_, error>;
        }",
});

struct Mqtt;
export!(Mqtt);

impl Guest for Mqtt {
    async fn handle_message(message: Vec<u8>, metadata: Metadata) -> Result<(), Error> {
        let script = String::from_utf8(message).unwrap().replace("$topic", &metadata.topic);
        run_script(&script).await.map(drop).map_err(Error::Other)
    }
}
