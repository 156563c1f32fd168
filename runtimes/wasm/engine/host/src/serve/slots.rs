// SPDX-License-Identifier: Apache-2.0
//! Limits the number of running instances without starving probes or deadlocking components that call each other.
//!
//! A *chain* is a client's request together with all nested requests that it causes. A nested request waits while its
//! callers hold slots, so those slots are granted by two rules. The oldest chain goes first, and the last `RESERVE` slots
//! belong to one chain at a time, which can therefore always finish.
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use tokio::sync::{Notify, Semaphore, SemaphorePermit, watch};

/// This is also the greatest depth of a chain.
pub const RESERVE: usize = 32;
const PROBES: usize = 8;

/// The number of slots of each kind.
#[derive(Clone, Copy)]
pub struct Shares {
    clients: usize,
    probes: usize,
    nested: usize,
    reserve: usize,
}

impl Shares {
    pub fn new(requests: usize, chaining: bool) -> Shares {
        let (nested, reserve) = if chaining { (requests, RESERVE) } else { (0, 0) };
        Shares { clients: requests, probes: PROBES, nested, reserve }
    }

    pub fn total(self) -> usize {
        self.clients + self.probes + self.nested + self.reserve
    }

    /// Shrinks all shares in proportion, for components that need more of the engine's pool than most.
    pub fn scaled_to(self, total: usize) -> Shares {
        let scale = |share: usize| (share * total / self.total()).max(1).min(share);
        let [clients, probes, nested, reserve] = [self.clients, self.probes, self.nested, self.reserve].map(scale);
        Shares { clients, probes, nested, reserve }
    }
}

/// The chains of probes sort first, and then the older ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    is_client: bool,
    serial: u64,
}

struct NestedQueue {
    free: usize,
    reserve: usize,
    reserve_owner: Option<Rank>,
    waiting: BTreeMap<(Rank, u64), Arc<Notify>>,
}

impl NestedQueue {
    /// Chooses the request that gets a slot now.
    fn next(&self) -> Option<(Rank, u64)> {
        let candidate = match self.reserve_owner {
            _ if self.free == 0 => None,
            Some(owner) if self.free < self.reserve => self.waiting.range((owner, 0)..=(owner, u64::MAX)).next(),
            _ => self.waiting.first_key_value(),
        };
        candidate.map(|(key, _)| *key)
    }

    fn grant(&mut self) {
        while let Some(((rank, _), granted)) = self.next().and_then(|key| self.waiting.remove_entry(&key)) {
            self.free -= 1;
            self.reserve_owner = (self.free < self.reserve).then_some(rank);
            granted.notify_one();
        }
    }
}

pub struct Slots {
    clients: Semaphore,
    probes: Semaphore,
    nested: Mutex<NestedQueue>,
    serial: AtomicU64,
    waiters: watch::Sender<usize>,
}

pub struct Chain {
    slots: &'static Slots,
    rank: Rank,
}

/// A nested request's entry in the queue. It stands for a slot once it has left the queue.
pub struct Ticket {
    slots: &'static Slots,
    key: (Rank, u64),
}

pub enum Slot {
    Outer { _permit: SemaphorePermit<'static> },
    Nested { _ticket: Ticket },
}

struct Waiter(&'static Slots);

impl Slots {
    pub fn new(shares: Shares) -> Slots {
        let Shares { clients, probes, nested, reserve } = shares;
        let queue = NestedQueue { free: nested + reserve, reserve, reserve_owner: None, waiting: BTreeMap::new() };
        Slots {
            clients: Semaphore::new(clients),
            probes: Semaphore::new(probes),
            nested: Mutex::new(queue),
            serial: AtomicU64::new(0),
            waiters: watch::Sender::new(0),
        }
    }

    pub fn new_chain(&'static self, is_probe: bool) -> Arc<Chain> {
        Arc::new(Chain { slots: self, rank: Rank { is_client: !is_probe, serial: self.serial.fetch_add(1, Relaxed) } })
    }

    /// Completes when some request is waiting for a slot.
    pub async fn contended(&self) {
        let _ = self.waiters.subscribe().wait_for(|waiters| *waiters > 0).await;
    }

    fn change_nested(&self, change: impl FnOnce(&mut NestedQueue)) {
        let mut queue = self.nested.lock().unwrap();
        change(&mut queue);
        queue.grant();
    }
}

impl Chain {
    pub fn is_probe(&self) -> bool {
        !self.rank.is_client
    }

    async fn wait_for_slot(&self, nested: bool) -> Slot {
        let slots = self.slots;
        if nested {
            let ticket = Ticket { slots, key: (self.rank, slots.serial.fetch_add(1, Relaxed)) };
            let granted = Arc::new(Notify::new());
            slots.change_nested(|queue| drop(queue.waiting.insert(ticket.key, granted.clone())));
            granted.notified().await;
            return Slot::Nested { _ticket: ticket };
        }
        let permit = tokio::select! {
            biased;
            permit = slots.clients.acquire() => permit,
            permit = slots.probes.acquire(), if self.is_probe() => permit,
        };
        Slot::Outer { _permit: permit.expect("the semaphores are never closed") }
    }

    pub async fn acquire(&self, nested: bool) -> Slot {
        let mut slot = std::pin::pin!(tokio::task::unconstrained(self.wait_for_slot(nested)));
        if let Some(slot) = futures::FutureExt::now_or_never(slot.as_mut()) {
            return slot;
        }
        self.slots.waiters.send_modify(|waiters| *waiters += 1);
        let _waiter = Waiter(self.slots);
        slot.await
    }

    /// Lets other chains use the rest of the reserve. A chain that streams its response may run for hours.
    pub fn release_reserve(&self) {
        self.slots.change_nested(|queue| _ = queue.reserve_owner.take_if(|owner| *owner == self.rank));
    }
}

impl Drop for Chain {
    fn drop(&mut self) {
        self.release_reserve();
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        self.slots.change_nested(|queue| queue.free += usize::from(queue.waiting.remove(&self.key).is_none()));
    }
}

impl Drop for Waiter {
    fn drop(&mut self) {
        self.0.waiters.send_modify(|waiters| *waiters -= 1);
    }
}
