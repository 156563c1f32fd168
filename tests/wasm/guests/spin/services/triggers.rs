// SPDX-License-Identifier: Apache-2.0
//! Runs a message, or a command's last argument, as a script. "$topic" stands for the topic or the command's name.
use crate::inbound::exports::fermyon::spin::inbound_redis;
use crate::{Services, inbound, run_script};

// The MQTT trigger's SDK is not published as a crate. This is its interface up to version 0.7.
wit_bindgen::generate!({
    inline: "package spin:mqtt-trigger;
        interface spin-mqtt-types { variant error { other(string) } record metadata { topic: string } }
        world spin-mqtt {
            use spin-mqtt-types.{error, metadata};
            export handle-message: func(message: list<u8>, metadata: metadata) -> result<_, error>;
        }",
});

fn handle(script: &[u8], topic: &str) -> Result<(), String> {
    run_script(&str::from_utf8(script).unwrap().replace("$topic", topic)).map(drop)
}

export!(Services);
impl Guest for Services {
    fn handle_message(message: Vec<u8>, metadata: Metadata) -> Result<(), Error> {
        handle(&message, &metadata.topic).map_err(Error::Other)
    }
}

inbound::export!(Services with_types_in inbound);
impl inbound_redis::Guest for Services {
    fn handle_message(message: Vec<u8>) -> Result<(), inbound_redis::Error> {
        handle(&message, "").map_err(|_| inbound_redis::Error::Error)
    }
}

wasip2::cli::command::export!(Services);
impl wasip2::exports::cli::run::Guest for Services {
    fn run() -> Result<(), ()> {
        let arguments = wasip2::cli::environment::get_arguments();
        handle(arguments.last().unwrap().as_bytes(), &arguments[0]).map_err(drop)
    }
}
