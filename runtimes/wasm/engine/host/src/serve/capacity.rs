// SPDX-License-Identifier: Apache-2.0
//! Sizes the engine's pool of instances. Each of its memories takes 4 GiB of addresses, and a process has only 512 GiB
//! on the 39-bit kernels of many boards.
use super::slots::Shares;
use crate::ffi::Limits;
use crate::guest::Loaded;
use wasmtime::component::Component;
use wasmtime::{Engine, PoolingAllocationConfig, Result, ensure};

/// The compiler assumes that each memory has this much address space.
const RESERVED_BYTES: usize = 4 << 30;
const GUARD_BYTES: usize = 32 << 20;
/// A component that needs more than these handles fewer requests at a time. The heap of the garbage collector takes a
/// memory too, but the engine does not count it among a component's needs.
const MEMORIES_EACH: u32 = 2;
const TABLES_EACH: u32 = 4;
const TABLE_ELEMENTS: usize = 100_000;
const KEEP_RESIDENT_BYTES: usize = 64 << 10;
/// Clearing a table's first page is cheaper than returning it to the kernel and faulting it in again.
const TABLE_KEEP_RESIDENT_BYTES: usize = 4 << 10;

/// The settings must match those of engine/config for HTTP handlers, or the engine rejects the compiled code.
fn engine_config(instances: u32, limits: &Limits, memory_bytes: u64) -> wasmtime::Config {
    let mut pool = PoolingAllocationConfig::default();
    pool.total_component_instances(instances)
        .total_core_instances(u32::MAX)
        .total_memories(instances * MEMORIES_EACH)
        .total_tables(instances * TABLES_EACH)
        .table_elements(TABLE_ELEMENTS)
        // A WASI 0.3 instance needs a second stack while one of its tasks blocks.
        .total_stacks(instances + instances.min(limits.requests))
        .total_gc_heaps(instances)
        .table_keep_resident(TABLE_KEEP_RESIDENT_BYTES)
        .linear_memory_keep_resident(KEEP_RESIDENT_BYTES);
    if memory_bytes > 0 {
        pool.max_memory_size(RESERVED_BYTES.min(memory_bytes as usize));
    }
    let mut config = wasmtime::Config::new();
    config.wasm_component_model(true).epoch_interruption(true).allocation_strategy(pool);
    config
}

fn can_reserve(bytes: usize) -> bool {
    let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_NORESERVE;
    let address = unsafe { libc::mmap(std::ptr::null_mut(), bytes, libc::PROT_NONE, flags, -1, 0) };
    address != libc::MAP_FAILED && unsafe { libc::munmap(address, bytes) } == 0
}

/// Returns how many instances fit into the largest free range of addresses, up to `max`. The room of one more memory is
/// left for tables, stacks, code and threads.
fn fitting_instances(max: u32) -> u32 {
    let bytes_for = |instances: u32| (instances * MEMORIES_EACH + 1) as usize * (RESERVED_BYTES + GUARD_BYTES);
    let counts: Vec<u32> = (1..=max).collect();
    counts.partition_point(|count| can_reserve(bytes_for(*count))) as u32
}

/// Creates an engine with the requested pool, or else with the largest one that fits. Returns the size of that pool.
fn create_engine(requested: u32, limits: &Limits, memory_bytes: u64) -> Result<(Engine, u32)> {
    if let Ok(engine) = Engine::new(&engine_config(requested, limits, memory_bytes)) {
        return Ok((engine, requested));
    }
    let instances = fitting_instances(requested);
    ensure!(instances > 0, "the process has too little address space; each instance of a handler needs 8 GiB of it");
    Ok((Engine::new(&engine_config(instances, limits, memory_bytes))?, instances))
}

/// Returns how many instances of the component fit into a pool for that many ordinary ones.
fn instances_of(component: &Component, pool: u32) -> u32 {
    let Some(needs) = component.resources_required() else { return pool };
    let by_memories = pool * MEMORIES_EACH / needs.num_memories.max(MEMORIES_EACH);
    let by_tables = pool * TABLES_EACH / needs.num_tables.max(TABLES_EACH);
    by_memories.min(by_tables)
}

/// Loads handlers, with the slots that fit into the pool if every request runs the largest of them.
pub fn load(paths: &[String], limits: &Limits, memory_bytes: u64) -> Result<Loaded> {
    let requested = Shares::new(limits.requests as usize, limits.chaining);
    let (engine, pool) = create_engine(requested.total() as u32, limits, memory_bytes)?;
    let mut loaded = Loaded::new(paths, engine)?;
    let fitting = loaded.pre.iter().map(|pre| instances_of(pre.component(), pool)).min().unwrap_or(pool);
    loaded.shares = requested.scaled_to(fitting as usize);

    let (allowed, wanted) = (loaded.shares.clients(), requested.clients());
    if (pool as usize) < requested.total() && allowed < wanted {
        eprintln!("this machine's address space allows {allowed} concurrent requests instead of {wanted}");
    }
    Ok(loaded)
}
