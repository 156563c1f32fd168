// SPDX-License-Identifier: Apache-2.0
//! The engine's pool of instances, and the WASI 0.3 instances that wait in it for another request.
use super::slots::Shares;
use crate::ffi::Limits;
use crate::guest::{Guest, Loaded};
use std::sync::Mutex;
use std::time::{Duration, Instant};
use tokio::sync::{Semaphore, SemaphorePermit};
use wasmtime::{PoolingAllocationConfig, Store};

const USES_MAX: u32 = 128;
const IDLE_MAX: Duration = Duration::from_secs(1);
/// The compiler assumes that each memory has this much address space.
const RESERVED_BYTES: usize = 4 << 30;
/// A component that needs more than these handles fewer requests at a time.
const MEMORIES_EACH: u32 = 2;
const TABLES_EACH: u32 = 4;
const TABLE_ELEMENTS: usize = 100_000;
const KEEP_RESIDENT_BYTES: usize = 64 << 10;

fn requested_shares(limits: &Limits) -> Shares {
    Shares::new(limits.requests as usize, limits.chaining)
}

/// The settings must match those of engine/config for HTTP handlers, or the engine rejects the compiled code.
pub fn engine_config(limits: &Limits, memory_bytes: u64) -> wasmtime::Config {
    let mut pool = PoolingAllocationConfig::default();
    let instances = requested_shares(limits).total() as u32;
    pool.total_component_instances(instances)
        .total_core_instances(u32::MAX)
        .total_memories(instances * MEMORIES_EACH)
        .total_tables(instances * TABLES_EACH)
        .table_elements(TABLE_ELEMENTS)
        // A WASI 0.3 instance needs a second stack while one of its tasks blocks.
        .total_stacks(instances + limits.requests)
        .total_gc_heaps(instances)
        .linear_memory_keep_resident(KEEP_RESIDENT_BYTES);
    if memory_bytes > 0 {
        pool.max_memory_size(RESERVED_BYTES.min(memory_bytes as usize));
    }
    let mut config = wasmtime::Config::new();
    config.wasm_component_model(true).epoch_interruption(true).allocation_strategy(pool);
    config
}

/// Returns the slots that fit into the pool if every request runs the largest component.
pub fn shares(loaded: &Loaded, limits: &Limits) -> Shares {
    let requested = requested_shares(limits);
    let total = requested.total() as u32;
    let needs = loaded.pre.iter().filter_map(|pre| pre.component().resources_required());
    let fitting =
        needs.map(|n| (total * MEMORIES_EACH / n.num_memories.max(1)).min(total * TABLES_EACH / n.num_tables.max(1)));
    requested.scaled_to(fitting.min().unwrap_or(total) as usize)
}

pub struct Instance {
    pub store: Store<Guest>,
    pub exports: wasmtime::component::Instance,
    pub component: usize,
    pub uses: u32,
    /// This field must be dropped after the store.
    pub _capacity: SemaphorePermit<'static>,
}

#[derive(Default)]
struct Idle {
    instances: Vec<(Instant, Instance)>,
    is_expiring: bool,
}

pub struct Pool {
    capacity: Semaphore,
    idle: Mutex<Idle>,
}

impl Pool {
    pub fn new(shares: Shares) -> Pool {
        Pool { capacity: Semaphore::new(shares.total()), idle: Mutex::default() }
    }

    /// Reserves the capacity for a new instance. The caller has a slot, so only idle instances can be in its way.
    pub fn reserve(&'static self) -> Option<SemaphorePermit<'static>> {
        let idle = &mut self.idle.lock().unwrap().instances;
        if self.capacity.available_permits() == 0 && !idle.is_empty() {
            idle.remove(0);
        }
        self.capacity.try_acquire().ok()
    }

    /// Takes the most recently used instance, so that the others expire when the load drops.
    pub fn take_idle(&self, component: usize) -> Option<Instance> {
        let idle = &mut self.idle.lock().unwrap().instances;
        idle.iter().rposition(|(_, instance)| instance.component == component).map(|index| idle.remove(index).1)
    }

    pub fn put_idle(&'static self, mut instance: Instance) {
        instance.uses += 1;
        if instance.uses == USES_MAX {
            return;
        }
        let mut idle = self.idle.lock().unwrap();
        idle.instances.push((Instant::now(), instance));
        if !std::mem::replace(&mut idle.is_expiring, true) {
            tokio::spawn(self.expire());
        }
    }

    async fn expire(&self) {
        loop {
            tokio::time::sleep(IDLE_MAX).await;
            let mut idle = self.idle.lock().unwrap();
            idle.instances.retain(|(since, _)| since.elapsed() < IDLE_MAX);
            idle.is_expiring = !idle.instances.is_empty();
            if !idle.is_expiring {
                return;
            }
        }
    }
}
