// SPDX-License-Identifier: Apache-2.0
//! The open connections that further requests can use: idle ones with HTTP/1.1, and all with HTTP/2.
use super::connection::{Connection, Destination};
use std::sync::Mutex;
use std::thread::{self, ThreadId};
use std::time::{Duration, Instant};

const CONNECTIONS_MAX: usize = 1024;
const IDLE_MAX: Duration = Duration::from_secs(30);
/// A Service balances connections and not requests, so only new connections reach its new endpoints.
const AGE_MAX: Duration = Duration::from_secs(60);
/// An HTTP/1.1 server may close an idle connection while a request is on its way. Common servers wait for 2 s or more.
const TRUSTED_IDLE_TIME: Duration = Duration::from_secs(1);
const SWEEP_INTERVAL: Duration = Duration::from_secs(2);

struct Entry {
    connection: Connection,
    destination: Destination,
    /// Only this thread uses the connection, because its runtime does the I/O.
    thread: ThreadId,
    last_use: Instant,
}

impl Entry {
    fn is_alive(&self, now: Instant) -> bool {
        !self.connection.is_closed() && now - self.last_use < IDLE_MAX && now - self.connection.opened < AGE_MAX
    }

    fn can_carry(&self, is_repeatable: bool, now: Instant) -> bool {
        if self.connection.is_http2() {
            return self.connection.requests() < self.connection.requests_max();
        }
        is_repeatable || now - self.last_use < TRUSTED_IDLE_TIME
    }
}

struct Pool {
    /// The oldest entry is the first.
    entries: Vec<Entry>,
    is_sweeping: bool,
}

static POOL: Mutex<Pool> = Mutex::new(Pool { entries: Vec::new(), is_sweeping: false });

/// Prefers the newest entry, so that the others expire when the load drops.
pub fn take(destination: &Destination, is_repeatable: bool) -> Option<Connection> {
    let thread = thread::current().id();
    let now = Instant::now();
    let entries = &mut POOL.lock().unwrap().entries;
    let index = entries.iter().rposition(|entry| {
        let is_own = entry.thread == thread && entry.destination == *destination;
        is_own && entry.is_alive(now) && entry.can_carry(is_repeatable, now)
    })?;
    if entries[index].connection.is_http2() {
        entries[index].last_use = now;
        return entries[index].connection.share();
    }
    Some(entries.remove(index).connection)
}

pub fn put(destination: Destination, connection: Connection) {
    let mut pool = POOL.lock().unwrap();
    if pool.entries.len() == CONNECTIONS_MAX {
        pool.entries.remove(0);
    }
    pool.entries.push(Entry { connection, destination, thread: thread::current().id(), last_use: Instant::now() });
    if !pool.is_sweeping {
        pool.is_sweeping = true;
        tokio::spawn(sweep());
    }
}

/// The connection closes when its running requests have ended.
pub fn remove(connection: &Connection) {
    POOL.lock().unwrap().entries.retain(|entry| !entry.connection.is_shared_with(connection));
}

/// Closes the oldest idle connections, until at most this many are left.
pub fn limit_idle(max: usize) {
    let is_idle = |entry: &Entry| entry.connection.requests() == 0;
    let entries = &mut POOL.lock().unwrap().entries;
    let excess = entries.iter().filter(|entry| is_idle(entry)).count().saturating_sub(max);
    entries.extract_if(.., |entry| is_idle(entry)).take(excess).for_each(drop);
}

async fn sweep() {
    loop {
        tokio::time::sleep(SWEEP_INTERVAL).await;
        let mut pool = POOL.lock().unwrap();
        let now = Instant::now();
        pool.entries.retain(|entry| entry.is_alive(now));
        pool.is_sweeping = !pool.entries.is_empty();
        if !pool.is_sweeping {
            return;
        }
    }
}
