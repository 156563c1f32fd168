// SPDX-License-Identifier: Apache-2.0
//! Limits the number of running instances without starving probes or deadlocking components that call each other.
//!
//! A *chain* is a client's request together with all nested requests that it causes. A nested request waits while its
//! callers hold slots, so the shared slots can fill up with requests that cannot finish. Two reserves resolve that:
//!
//! - Each depth has one slot of its own. That suffices for requests that only wait for their callees.
//! - The chain reserve belongs to one chain at a time. It serves a caller that opens several responses before it reads
//!   one.
//!
//! Free slots go to the oldest chain, so that chains finish and the reserves are needed only briefly.
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::{Notify, Semaphore, SemaphorePermit};

/// Each of the two reserves has this many slots.
const RESERVE: usize = 16;
pub const DEPTH_MAX: usize = 2 * RESERVE;
const PROBES: usize = 8;
/// A waiting request tries this often to get the slot of a handler whose client has left.
const PREEMPTION_INTERVAL: Duration = Duration::from_millis(250);

/// The number of slots of each kind.
#[derive(Clone, Copy, Default)]
pub struct Shares {
    clients: usize,
    probes: usize,
    nested: usize,
    reserve: usize,
}

impl Shares {
    pub fn new(requests: usize, chaining: bool) -> Shares {
        let (probes, nested, reserve) = if chaining { (2 * PROBES, requests, RESERVE) } else { (PROBES, 0, 0) };
        Shares { clients: requests, probes, nested, reserve }
    }

    pub fn total(self) -> usize {
        self.clients + self.probes + self.nested + 2 * self.reserve
    }

    pub fn clients(self) -> usize {
        self.clients
    }

    /// Shrinks all shares in proportion, for a small pool or for components that need more of it than most.
    pub fn scaled_to(self, total: usize) -> Shares {
        let scale = |share: usize| (share * total / self.total()).max(1).min(share);
        let [clients, probes, nested, reserve] = [self.clients, self.probes, self.nested, self.reserve].map(scale);
        Shares { clients, probes, nested, reserve }
    }
}

/// A request's position in its chain. A client's request has depth 0.
#[derive(Clone, Copy)]
pub struct Position {
    chain: u64,
    pub depth: usize,
    pub is_probe: bool,
}

impl Position {
    pub fn nested(self) -> Position {
        Position { depth: self.depth + 1, ..self }
    }
}

/// Nested requests are served in the order of their keys.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    chain: u64,
    depth: Reverse<usize>,
    serial: u64,
}

/// These are indexes of `NestedQueue::free`. The slots of the depths follow them.
const SHARED: usize = 0;
const CHAIN_RESERVE: usize = 1;

#[derive(Default)]
struct NestedQueue {
    free: Vec<usize>,
    reserve: usize,
    /// This chain owns the chain reserve while any of those slots is in use.
    owner: u64,
    waiting: BTreeMap<Key, Arc<Notify>>,
    running: BTreeMap<Key, usize>,
}

impl NestedQueue {
    fn source_for(&self, key: Key) -> Option<usize> {
        let may_own = self.owner == key.chain || self.free[CHAIN_RESERVE] == self.reserve;
        let mut sources = [SHARED, CHAIN_RESERVE + key.depth.0].into_iter().chain(may_own.then_some(CHAIN_RESERVE));
        sources.find(|source| self.free.get(*source).is_some_and(|free| *free > 0))
    }

    fn grant(&mut self) {
        while let Some((key, source)) = self.waiting.keys().find_map(|key| Some((*key, self.source_for(*key)?))) {
            self.free[source] -= 1;
            if source == CHAIN_RESERVE {
                self.owner = key.chain;
            }
            self.running.insert(key, source);
            self.waiting.remove(&key).inspect(|granted| granted.notify_one());
        }
    }

    fn add(&mut self, key: Key, granted: Arc<Notify>) {
        self.waiting.insert(key, granted);
        self.grant();
    }

    fn remove(&mut self, key: Key) {
        self.waiting.remove(&key);
        if let Some(source) = self.running.remove(&key) {
            self.free[source] += 1;
            self.grant();
        }
    }
}

/// The requests that wait for one kind of slot.
#[derive(Default)]
struct Demand {
    waiters: AtomicUsize,
    preempt: Notify,
}

pub struct Slots {
    clients: Semaphore,
    probes: Semaphore,
    nested: Mutex<NestedQueue>,
    serial: AtomicU64,
    demand: [Demand; 2],
}

/// A nested request's entry in the queue, both while it waits and while it runs.
pub struct Ticket(&'static Slots, Key);

pub enum Slot {
    Counted { _permit: SemaphorePermit<'static> },
    Nested { _ticket: Ticket },
}

struct Waiter(&'static Demand);

async fn take(semaphore: &'static Semaphore) -> Slot {
    Slot::Counted { _permit: semaphore.acquire().await.expect("the semaphores are never closed") }
}

impl Slots {
    pub fn new(shares: Shares) -> Slots {
        let Shares { clients, probes, nested, reserve } = shares;
        let free = [nested, reserve].into_iter().chain(std::iter::repeat_n(1, reserve)).collect();
        Slots {
            clients: Semaphore::new(clients),
            probes: Semaphore::new(probes),
            nested: Mutex::new(NestedQueue { free, reserve, ..Default::default() }),
            serial: AtomicU64::new(0),
            demand: Default::default(),
        }
    }

    pub fn new_chain(&self, is_probe: bool) -> Position {
        Position { chain: self.serial.fetch_add(1, Relaxed), depth: 0, is_probe }
    }

    fn demand_at(&self, position: Position) -> &Demand {
        &self.demand[position.depth.min(1)]
    }

    /// Completes when a waiting request claims the caller's slot. Each claim goes to the caller that has offered
    /// longest.
    pub async fn offer(&self, position: Position) {
        let demand = self.demand_at(position);
        loop {
            demand.preempt.notified().await;
            if demand.waiters.load(Relaxed) > 0 {
                return;
            }
        }
    }

    async fn take_ordinary(&'static self, Position { chain, depth, .. }: Position) -> Slot {
        if depth == 0 {
            return take(&self.clients).await;
        }
        let key = Key { chain, depth: Reverse(depth), serial: self.serial.fetch_add(1, Relaxed) };
        let (ticket, granted) = (Ticket(self, key), Arc::new(Notify::new()));
        self.nested.lock().unwrap().add(key, granted.clone());
        granted.notified().await;
        Slot::Nested { _ticket: ticket }
    }

    async fn keep_claiming(&'static self, position: Position) -> Slot {
        let waiter = Waiter(self.demand_at(position));
        waiter.0.waiters.fetch_add(1, Relaxed);
        loop {
            waiter.0.preempt.notify_one();
            tokio::time::sleep(PREEMPTION_INTERVAL).await;
        }
    }

    pub async fn acquire(&'static self, position: Position) -> Slot {
        tokio::select! {
            biased;
            slot = self.take_ordinary(position) => slot,
            slot = take(&self.probes), if position.is_probe => slot,
            never = self.keep_claiming(position) => never,
        }
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        self.0.nested.lock().unwrap().remove(self.1);
    }
}

impl Drop for Waiter {
    fn drop(&mut self) {
        self.0.waiters.fetch_sub(1, Relaxed);
    }
}
