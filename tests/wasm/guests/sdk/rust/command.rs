// SPDX-License-Identifier: Apache-2.0
//! A command of WASI 0.3: it waits a moment, prints its arguments, and fails if one of them is "fail".
use wasip3::cli::{environment, stdout};

struct Command;
wasip3::cli::command::export!(Command);

impl wasip3::exports::cli::run::Guest for Command {
    async fn run() -> Result<(), ()> {
        let arguments = environment::get_arguments();
        let (mut to, from) = wasip3::wit_stream::new();
        let written = stdout::write_via_stream(from);
        wasip3::clocks::monotonic_clock::wait_for(1_000_000).await;
        to.write_all(format!("{}\n", arguments[1..].join(" ")).into_bytes()).await;
        drop(to);
        written.await.map_err(drop)?;
        if arguments.iter().any(|each| each == "fail") { Err(()) } else { Ok(()) }
    }
}
