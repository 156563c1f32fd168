// SPDX-License-Identifier: Apache-2.0
//! Limits the number of connections and the time to open one, and keeps idle connections for reuse.
use super::{ConnectError, Kind};
use crate::runtime_config;
use std::sync::{Arc, Mutex, OnceLock};
use std::thread::{self, ThreadId};
use std::time::{Duration, Instant};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

/// Guests hold at most this many connections of each kind, unless the runtime configuration sets another limit.
const CONNECTIONS: usize = 256;
const POOL_ACTIVE: usize = 64;
const POOL_IDLE: usize = 32;
const QUEUE_TIME: Duration = Duration::from_secs(30);
const CONNECT_TIME: Duration = Duration::from_secs(10);
/// A connection that was idle for longer is checked, because its server may have vanished without closing it.
const TRUSTED_IDLE_TIME: Duration = Duration::from_secs(1);
pub const CHECK_TIME: Duration = Duration::from_secs(2);

pub type Permit = OwnedSemaphorePermit;

async fn acquire(permits: &Arc<Semaphore>) -> Result<Permit, ConnectError> {
    timeout(QUEUE_TIME, permits.clone().acquire_owned()).await.ok().and_then(Result::ok).ok_or(ConnectError::TooMany)
}

pub async fn permit(kind: Kind) -> Result<Permit, ConnectError> {
    static PERMITS: [OnceLock<Arc<Semaphore>>; 4] = [const { OnceLock::new() }; 4];
    let create = || Arc::new(Semaphore::new(runtime_config::max_connections(kind).unwrap_or(CONNECTIONS)));
    acquire(PERMITS[kind as usize].get_or_init(create)).await
}

/// Limits the time for the name lookup, the connection, TLS and authentication together.
pub async fn connect_in_time<C>(connect: impl Future<Output = Result<C, ConnectError>>) -> Result<C, ConnectError> {
    let late = |_| ConnectError::Failed(format!("the server did not respond within {} s", CONNECT_TIME.as_secs()));
    timeout(CONNECT_TIME, connect).await.map_err(late)?
}

/// The task that does the I/O of a connection. It ends with its owner, even if the server never responds.
pub struct IoTask(tokio::task::JoinHandle<()>);

impl IoTask {
    pub fn spawn(io: impl Future<Output = ()> + Send + 'static) -> IoTask {
        IoTask(tokio::spawn(io))
    }
    pub fn is_finished(&self) -> bool {
        self.0.is_finished()
    }
}

impl Drop for IoTask {
    fn drop(&mut self) {
        self.0.abort();
    }
}

pub trait Reusable {
    fn is_closed(&self) -> bool;
    fn ping(&self) -> impl Future<Output = bool> + Send;
}

struct Idle<C> {
    connection: C,
    /// Only this thread reuses the connection, because its runtime does the I/O.
    thread: ThreadId,
    since: Instant,
}

/// The connections to one address.
pub struct Pool<C> {
    active: Arc<Semaphore>,
    idle: Mutex<Vec<Idle<C>>>,
}

impl<C: Reusable> Pool<C> {
    pub fn new() -> Pool<C> {
        Pool { active: Arc::new(Semaphore::new(POOL_ACTIVE)), idle: Mutex::default() }
    }

    fn pop(&self) -> Option<Idle<C>> {
        let mut idle = self.idle.lock().unwrap();
        idle.retain(|entry| !entry.connection.is_closed());
        let newest = idle.iter().rposition(|entry| entry.thread == thread::current().id())?;
        Some(idle.remove(newest))
    }

    /// Returns an idle connection, or else awaits `connect`.
    pub async fn take(
        &self, connect: impl Future<Output = Result<C, ConnectError>>,
    ) -> Result<(C, Permit), ConnectError> {
        let permit = acquire(&self.active).await?;
        if let Some(Idle { connection, since, .. }) = self.pop() {
            if since.elapsed() < TRUSTED_IDLE_TIME || timeout(CHECK_TIME, connection.ping()).await == Ok(true) {
                return Ok((connection, permit));
            }
            self.idle.lock().unwrap().retain(|entry| entry.since > since);
        }
        Ok((connect_in_time(connect).await?, permit))
    }

    pub fn put(&self, connection: C) {
        let mut idle = self.idle.lock().unwrap();
        if idle.len() == POOL_IDLE {
            idle.remove(0);
        }
        idle.push(Idle { connection, thread: thread::current().id(), since: Instant::now() });
    }
}
