// SPDX-License-Identifier: Apache-2.0
//! Counts the instances in the engine's pool, and keeps those of WASI 0.3 for another request.
use super::slots::Shares;
use crate::guest::Guest;
use std::sync::Mutex;
use std::time::{Duration, Instant};
use tokio::sync::{Semaphore, SemaphorePermit};
use wasmtime::Store;

const USES_MAX: u32 = 128;
const IDLE_MAX: Duration = Duration::from_secs(1);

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
