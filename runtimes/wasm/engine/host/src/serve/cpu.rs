// SPDX-License-Identifier: Apache-2.0
//! Shares the CPU between requests. A request that computes yields at each tick of a clock, which stops while the
//! server is idle.
use crate::guest::Guest;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Condvar, Mutex};
use std::time::{Duration, Instant};
use tokio::sync::Semaphore;
use wasmtime::{Result, Store, UpdateDeadline, ensure};

pub const TICK: Duration = Duration::from_millis(10);

#[derive(Default)]
pub struct Clock {
    users: Mutex<usize>,
    in_use: Condvar,
}

/// The clock ticks while one of these exists.
pub struct Ticking(&'static Clock);

impl Clock {
    pub fn start(&'static self, engine: &wasmtime::Engine) -> Result<()> {
        let engine = engine.clone();
        let tick = move || loop {
            drop(self.in_use.wait_while(self.users.lock().unwrap(), |users| *users == 0));
            std::thread::sleep(TICK);
            engine.increment_epoch();
        };
        std::thread::Builder::new().stack_size(64 << 10).spawn(tick)?;
        Ok(())
    }

    pub fn keep_ticking(&'static self) -> Ticking {
        let mut users = self.users.lock().unwrap();
        *users += 1;
        if *users == 1 {
            self.in_use.notify_one();
        }
        Ticking(self)
    }
}

impl Drop for Ticking {
    fn drop(&mut self) {
        *self.0.users.lock().unwrap() -= 1;
    }
}

thread_local! {
    /// Long computations queue here, so that only one of them runs between two polls of the thread's sockets.
    static TURN: Arc<Semaphore> = Arc::new(Semaphore::new(1));
}

/// The CPU time of one request, in microseconds. It has no limit while the client waits.
pub struct Budget {
    spent: AtomicU64,
    limit: AtomicU64,
    is_probe: bool,
}

impl Budget {
    pub fn new(is_probe: bool) -> Arc<Budget> {
        Arc::new(Budget { spent: AtomicU64::new(0), limit: AtomicU64::new(u64::MAX), is_probe })
    }

    pub fn limit_remainder(&self, remainder: Duration) {
        self.limit.fetch_min(self.spent.load(Relaxed) + remainder.as_micros() as u64, Relaxed);
    }

    pub fn enforce(self: Arc<Self>, store: &mut Store<Guest>) {
        store.set_epoch_deadline(1);
        store.epoch_deadline_callback(move |_| {
            let spent = self.spent.load(Relaxed);
            ensure!(spent < self.limit.load(Relaxed), "the handler went on computing after its client had left");
            let queue = (!self.is_probe && spent > TICK.as_micros() as u64).then(|| TURN.with(Arc::clone));
            let pause = async move {
                let _turn = futures::future::OptionFuture::from(queue.map(Semaphore::acquire_owned)).await;
                // Unlike the engine's plain yield, this one lets the runtime poll its sockets.
                tokio::task::yield_now().await;
            };
            Ok(UpdateDeadline::YieldCustom(1, Box::pin(pause)))
        });
    }

    /// Charges the time that polling the future takes, so waiting and streaming are free.
    pub async fn charge<T>(&self, mut future: impl Future<Output = T> + Unpin) -> T {
        std::future::poll_fn(|context| {
            let (start, result) = (Instant::now(), std::pin::Pin::new(&mut future).poll(context));
            self.spent.fetch_add(start.elapsed().as_micros() as u64, Relaxed);
            result
        })
        .await
    }
}
