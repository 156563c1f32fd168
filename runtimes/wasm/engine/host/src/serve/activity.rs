// SPDX-License-Identifier: Apache-2.0
//! Tracks the server's connections and requests, and decides from them when it sleeps or terminates.
use std::sync::{Arc, Mutex};
use std::task::Poll;
use std::time::{Duration, Instant};

/// Proxies send requests to a pod until they learn that it is terminating. After SIGTERM the server therefore listens
/// until no request has arrived for `LINGER`, but for at most `LINGER_MAX`. A server that has had no client stops at
/// once.
pub const LINGER: Duration = Duration::from_secs(1);
const LINGER_MAX: Duration = Duration::from_secs(5);
/// The server checks this often whether the last requests have ended.
const RECHECK: Duration = Duration::from_millis(20);
const FAILING_PROBES_MAX: usize = 16;

#[derive(Clone, Copy, PartialEq)]
pub enum Step {
    Wait(Duration),
    /// Close idle connections, but accept new ones, and check again after the duration.
    CloseConnections(Duration),
    StopListening,
    Exit,
}

struct State {
    accepting: bool,
    connections: usize,
    /// A request counts until its handler has returned and its response has been sent.
    requests: usize,
    /// The next two fields ignore probes.
    last_arrival: Option<Instant>,
    idle_since: Instant,
    failing_probes: Vec<String>,
    sigterm: Option<Instant>,
}

impl State {
    fn plan_termination(&self, sigterm: Instant, now: Instant) -> Step {
        if !self.accepting {
            return if self.connections + self.requests == 0 { Step::Exit } else { Step::Wait(RECHECK) };
        }
        let end = self.last_arrival.map_or(now, |arrival| (arrival.max(sigterm) + LINGER).min(sigterm + LINGER_MAX));
        if now < end { Step::Wait(end - now) } else { Step::StopListening }
    }

    fn plan_sleep(&self, idle_limit: Duration, now: Instant) -> Step {
        if idle_limit.is_zero() {
            return Step::Wait(Duration::MAX);
        }
        match idle_limit.checked_sub(now - self.idle_since) {
            Some(left) => Step::Wait(left),
            None if self.requests > 0 || !self.failing_probes.is_empty() => Step::Wait(5 * RECHECK),
            None if self.connections > 0 => Step::CloseConnections(RECHECK),
            None => Step::Exit,
        }
    }
}

pub struct Activity(Mutex<State>);

/// The server does not exit while a connection or a request holds one of these.
pub struct Connected(&'static Activity);
pub struct Active {
    activity: &'static Activity,
    is_probe: bool,
}

impl Activity {
    pub fn new() -> Activity {
        Activity(Mutex::new(State {
            accepting: true,
            connections: 0,
            requests: 0,
            last_arrival: None,
            idle_since: Instant::now(),
            failing_probes: Vec::new(),
            sigterm: None,
        }))
    }

    /// An `idle_limit` of zero means that the server never sleeps.
    pub fn next_step(&self, idle_limit: Duration) -> Step {
        let mut state = self.0.lock().unwrap();
        let step = match state.sigterm {
            Some(sigterm) => state.plan_termination(sigterm, Instant::now()),
            None => state.plan_sleep(idle_limit, Instant::now()),
        };
        state.accepting &= !matches!(step, Step::StopListening | Step::Exit);
        step
    }

    pub fn record_sigterm(&self) {
        self.0.lock().unwrap().sigterm.get_or_insert_with(Instant::now);
    }

    pub fn is_terminating(&self) -> bool {
        self.0.lock().unwrap().sigterm.is_some()
    }

    /// Completes when a terminating server has finished its last request, or has had enough time for it.
    pub async fn requests_drained(&self) {
        let deadline = Instant::now() + 2 * LINGER_MAX;
        while Instant::now() < deadline && self.0.lock().is_ok_and(|state| state.accepting || state.requests > 0) {
            tokio::time::sleep(RECHECK).await;
        }
    }

    /// Calls `accept` under the lock, so that no thread takes a connection after the decision to exit.
    pub fn poll_accept<T>(&'static self, accept: impl FnOnce() -> Poll<T>) -> Poll<(T, Connected)> {
        let mut state = self.0.lock().unwrap();
        let accepted = if state.accepting { accept() } else { Poll::Pending };
        state.connections += usize::from(accepted.is_ready());
        accepted.map(|connection| (connection, Connected(self)))
    }

    pub fn add_connection(&'static self) -> Connected {
        self.0.lock().unwrap().connections += 1;
        Connected(self)
    }

    pub fn add_request(&'static self, is_probe: bool) -> Arc<Active> {
        let mut state = self.0.lock().unwrap();
        state.requests += 1;
        if !is_probe {
            state.last_arrival = Some(Instant::now());
        }
        Arc::new(Active { activity: self, is_probe })
    }

    /// A sleeping handler passes all probes, so the server stays awake while one of them fails.
    pub fn record_probe(&self, path: &str, healthy: bool) {
        let failing = &mut self.0.lock().unwrap().failing_probes;
        failing.retain(|other| other != path);
        if !healthy && failing.len() < FAILING_PROBES_MAX {
            failing.push(path.to_owned());
        }
    }
}

impl Drop for Connected {
    fn drop(&mut self) {
        self.0.0.lock().unwrap().connections -= 1;
    }
}

impl Drop for Active {
    fn drop(&mut self) {
        let mut state = self.activity.0.lock().unwrap();
        state.requests -= 1;
        if !self.is_probe {
            state.idle_since = Instant::now();
        }
    }
}
