// SPDX-License-Identifier: Apache-2.0
//! Sizes the engine's pool of instances. Each of its memories takes 4 GiB of addresses, and a process has only 512 GiB
//! on the 39-bit kernels of many boards.
use super::slots::Shares;
use crate::ffi::Limits;
use wasmtime::component::Component;
use wasmtime::{Engine, PoolingAllocationConfig, Result, ensure};

/// The compiler assumes that each memory has this much address space.
const RESERVED_BYTES: usize = 4 << 30;
const GUARD_BYTES: usize = 32 << 20;
/// A component that needs more than these handles fewer requests at a time.
const MEMORIES_EACH: u32 = 2;
const TABLES_EACH: u32 = 4;
const TABLE_ELEMENTS: usize = 100_000;
const KEEP_RESIDENT_BYTES: usize = 64 << 10;

/// The engine's pool has room for this many of each.
#[derive(Clone, Copy, Default)]
pub struct Capacity {
    instances: u32,
    memories: u32,
}

fn requested_shares(limits: &Limits) -> Shares {
    Shares::new(limits.requests as usize, limits.chaining)
}

/// The settings must match those of engine/config for HTTP handlers, or the engine rejects the compiled code.
fn engine_config(Capacity { instances, memories }: Capacity, limits: &Limits, memory_bytes: u64) -> wasmtime::Config {
    let mut pool = PoolingAllocationConfig::default();
    pool.total_component_instances(instances)
        .total_core_instances(u32::MAX)
        .total_memories(memories)
        .total_tables(instances * TABLES_EACH)
        .table_elements(TABLE_ELEMENTS)
        // A WASI 0.3 instance needs a second stack while one of its tasks blocks.
        .total_stacks(instances + instances.min(limits.requests))
        .total_gc_heaps(instances)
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

/// Returns how many memories fit into the largest free range of addresses, up to `max`. The room of one more is left for
/// tables, stacks, code and threads.
fn fitting_memories(max: u32) -> u32 {
    let counts: Vec<usize> = (1..=max as usize).collect();
    counts.partition_point(|count| can_reserve((count + 1) * (RESERVED_BYTES + GUARD_BYTES))) as u32
}

/// Creates an engine with the requested pool, or else with the largest one that fits.
pub fn create_engine(limits: &Limits, memory_bytes: u64) -> Result<(Engine, Capacity)> {
    let instances = requested_shares(limits).total() as u32;
    let requested = Capacity { instances, memories: instances * MEMORIES_EACH };
    if let Ok(engine) = Engine::new(&engine_config(requested, limits, memory_bytes)) {
        return Ok((engine, requested));
    }
    let memories = fitting_memories(requested.memories);
    ensure!(memories > 0, "the process has too little address space; each instance of a handler needs 4 GiB of it");
    let capacity = Capacity { instances: instances.min(memories), memories };
    Ok((Engine::new(&engine_config(capacity, limits, memory_bytes))?, capacity))
}

impl Capacity {
    fn instances_of(self, component: &Component) -> u32 {
        let Some(needs) = component.resources_required() else { return self.instances };
        let by_memories = self.memories / needs.num_memories.max(1);
        let by_tables = self.instances * TABLES_EACH / needs.num_tables.max(1);
        self.instances.min(by_memories).min(by_tables)
    }

    /// Returns the slots that fit into the pool if every request runs the largest component.
    pub fn shares<'a>(self, components: impl Iterator<Item = &'a Component>, limits: &Limits) -> Shares {
        let fitting = components.map(|component| self.instances_of(component)).min().unwrap_or(self.instances);
        requested_shares(limits).scaled_to(fitting as usize)
    }

    /// Tells the owner if the address space has cost slots.
    pub fn report<'a>(self, components: impl Iterator<Item = &'a Component>, limits: &Limits) {
        let (clients, requested) = (self.shares(components, limits).clients(), requested_shares(limits));
        if (self.memories as usize) < requested.total() * MEMORIES_EACH as usize && clients < requested.clients() {
            let requested = requested.clients();
            eprintln!("this machine's address space allows {clients} concurrent requests instead of {requested}");
        }
    }
}
