// SPDX-License-Identifier: Apache-2.0
//! The functions of October 2023 for polling, timers and streams that differ from WASI 0.2.
use super::{Instance, borrow, define, released};
use wasmtime::Result;
use wasmtime::component::{Resource, ResourceTable};
use wasmtime_wasi::WasiView;
use wasmtime_wasi::clocks::WasiClocksView;
use wasmtime_wasi::p2::bindings::clocks::monotonic_clock::Host as _;
use wasmtime_wasi::p2::bindings::io::poll::{self, HostPollable};
use wasmtime_wasi::p2::bindings::io::streams::{self, Host as _, HostInputStream, HostOutputStream};
use wasmtime_wasi::p2::{DynInputStream, DynOutputStream, StreamError, StreamResult};

type Input = Resource<DynInputStream>;
type Output = Resource<DynOutputStream>;

const FORWARD_CHUNK_BYTES: usize = 64 * 1024;

pub fn october_clock(instance: &mut Instance) -> Result<()> {
    define(instance, "subscribe", |guest, (when, absolute)| {
        if absolute { guest.clocks().subscribe_instant(when) } else { guest.clocks().subscribe_duration(when) }
    })
}

pub fn october_poll(instance: &mut Instance) -> Result<()> {
    instance.func_wrap_async("poll-list", |mut store, (pollables,)| {
        Box::new(async move { Ok((poll::Host::poll(store.data_mut().ctx().table, pollables).await?,)) })
    })?;
    instance.func_wrap_async("poll-one", |mut store, (pollable,)| {
        Box::new(async move { store.data_mut().ctx().table.block(pollable).await })
    })
}

pub fn october_streams(instance: &mut Instance) -> Result<()> {
    // The resource `error` had no interface of its own yet.
    released::link_p2(instance, "io/error")?;
    for (name, blocking) in [("[method]output-stream.splice", false), ("[method]output-stream.blocking-splice", true)] {
        instance.func_wrap_async(name, move |mut store, (output, input, length): (Output, Input, u64)| {
            Box::new(async move {
                let table = store.data_mut().ctx().table;
                let copied = if blocking {
                    table.blocking_splice(output, borrow(&input), length).await
                } else {
                    table.splice(output, borrow(&input), length)
                };
                Ok((finish_copy(table, input, copied).await?,))
            })
        })?;
    }
    instance.func_wrap_async("[method]output-stream.forward", |mut store, (output, input): (Output, Input)| {
        Box::new(async move {
            let table = store.data_mut().ctx().table;
            let copied = forward(table, &output, &input).await;
            Ok((finish_copy(table, input, copied).await?,))
        })
    })
}

async fn forward(table: &mut ResourceTable, output: &Output, input: &Input) -> StreamResult<u64> {
    let mut copied = 0;
    loop {
        let chunk = match table.get_mut(input)?.blocking_read(FORWARD_CHUNK_BYTES).await {
            Err(StreamError::Closed) => return Ok(copied),
            chunk => chunk?,
        };
        copied += chunk.len() as u64;
        table.get_mut(output)?.blocking_write_and_flush(chunk).await?;
    }
}

/// Drops the source of a copy, which these functions own and WASI 0.2 only borrows.
async fn finish_copy(
    table: &mut ResourceTable, input: Input, copied: StreamResult<u64>,
) -> Result<Result<u64, streams::StreamError>> {
    // The linker's type check does not tell `own` from `borrow`.
    if input.owned() {
        HostInputStream::drop(table, input).await?;
    }
    match copied {
        Ok(bytes) => Ok(Ok(bytes)),
        Err(error) => table.convert_stream_error(error).map(Err),
    }
}
