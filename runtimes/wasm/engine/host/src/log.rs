// SPDX-License-Identifier: Apache-2.0
//! Limits the log lines that a guest can cause with each of its requests.
use std::sync::Mutex;
use std::time::{Duration, Instant};

/// Within one period, each line is written once.
const PERIOD: Duration = Duration::from_secs(10);
const LINES_MAX: usize = 50;

struct Period {
    start: Instant,
    lines: Vec<String>,
    omitted: u64,
}

pub fn limited(line: String) {
    static CURRENT: Mutex<Option<Period>> = Mutex::new(None);
    let mut current = CURRENT.lock().unwrap();
    if let Some(ended) = current.take_if(|period| period.start.elapsed() >= PERIOD)
        && ended.omitted > 0
    {
        eprintln!("{} more failures or denials of outbound connections were not logged", ended.omitted);
    }
    let period = current.get_or_insert_with(|| Period { start: Instant::now(), lines: Vec::new(), omitted: 0 });
    if period.lines.len() == LINES_MAX || period.lines.contains(&line) {
        period.omitted += 1;
        return;
    }
    eprintln!("{line}");
    period.lines.push(line);
}
