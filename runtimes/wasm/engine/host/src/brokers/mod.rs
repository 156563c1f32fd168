// SPDX-License-Identifier: Apache-2.0
//! Subscriptions to Redis and MQTT brokers, which outlast their connections, and outbound MQTT.
//!
//! Brokers drop messages for a slow subscriber, so a subscriber reads ahead of its handlers, into a queue. The client
//! crates' own subscribers cannot pause for a full queue while they keep the connection alive. Only their codecs are
//! used.
pub mod mqtt;
pub mod mqtt_publisher;
pub mod mqtt_subscriber;
pub mod redis_subscriber;

use crate::databases::transport::Endpoint;
use bytes::Bytes;
use std::cell::Cell;
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, Instant};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch};
use tokio::time::{sleep, timeout};
use wasmtime::{Result, bail, format_err};

/// All queues together hold this much, or less in a small container.
const QUEUE_BYTES: usize = 16 << 20;
/// A queued message costs about this much beyond its topic and payload.
const OVERHEAD_BYTES: usize = 192;
const RETRY_MIN: Duration = Duration::from_millis(250);
const RETRY_MAX: Duration = Duration::from_secs(10);
const CONNECT_TIME: Duration = Duration::from_secs(10);
/// A broker that starts together with the application has this much time.
const FIRST_SUBSCRIPTION_TIME: Duration = Duration::from_secs(5);
const PING_INTERVAL: Duration = Duration::from_secs(30);
const SILENCE_MAX: Duration = Duration::from_secs(45);
const SILENCE_MAX_AT_SHUTDOWN: Duration = Duration::from_secs(2);

fn random() -> u64 {
    RandomState::new().hash_one(())
}

async fn within<T>(limit: Duration, work: impl Future<Output = Result<T>>) -> Result<T> {
    timeout(limit, work).await.map_err(|_| format_err!("no response within {} s", limit.as_secs()))?
}

/// The broker has rejected the credentials or the subscription.
#[derive(Debug)]
struct Refused(String);

impl std::error::Error for Refused {}
impl std::fmt::Display for Refused {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "refused: {}", self.0)
    }
}

pub struct Message {
    pub topic: String,
    pub payload: Bytes,
    _space: OwnedSemaphorePermit,
}

/// A subscriber's end of its queue.
pub struct Inbox {
    name: String,
    message_bytes: usize,
    queue_bytes: usize,
    has_been_full: Cell<bool>,
    queue: mpsc::UnboundedSender<Message>,
    space: Arc<Semaphore>,
    stopping: watch::Receiver<bool>,
    subscribed_at: Cell<Option<Instant>>,
    /// The first subscription lowers this count.
    awaited: Cell<Option<&'static AtomicUsize>>,
}

impl Inbox {
    pub fn new(
        name: String, message_bytes: usize, queues: usize, stopping: watch::Receiver<bool>,
        awaited: &'static AtomicUsize,
    ) -> (Inbox, mpsc::UnboundedReceiver<Message>) {
        let (queue, messages) = mpsc::unbounded_channel();
        let queue_bytes = QUEUE_BYTES.min(message_bytes).div_ceil(queues);
        let space = Arc::new(Semaphore::new(queue_bytes));
        let (has_been_full, subscribed_at) = Default::default();
        let awaited = Cell::new(Some(awaited));
        let inbox =
            Inbox { name, message_bytes, queue_bytes, has_been_full, queue, space, stopping, subscribed_at, awaited };
        (inbox, messages)
    }

    async fn push(&self, topic: String, payload: Bytes) -> Result<()> {
        let bytes = (OVERHEAD_BYTES + 2 * topic.len() + payload.len()).min(self.queue_bytes);
        if self.space.available_permits() < bytes && !self.has_been_full.replace(true) {
            eprintln!("{}: the handlers are falling behind, so the broker may drop messages", self.name);
        }
        let _space = self.space.clone().acquire_many_owned(bytes as u32).await?;
        Ok(self.queue.send(Message { topic, payload, _space })?)
    }

    fn report_subscribed(&self, topic: &str) {
        if let Some(awaited) = self.awaited.take() {
            awaited.fetch_sub(1, Relaxed);
        }
        eprintln!("{}: subscribed to {topic:?}", self.name);
        self.subscribed_at.set(Some(Instant::now()));
    }

    async fn stopped(&self) {
        let _ = self.stopping.clone().wait_for(|stopping| *stopping).await;
    }

    /// Limits the wait for the broker's next packet.
    async fn expect<T>(&self, read: impl Future<Output = Result<T>>) -> Result<T> {
        let shutdown = async {
            self.stopped().await;
            sleep(SILENCE_MAX_AT_SHUTDOWN).await;
        };
        tokio::select! {
            biased;
            result = within(SILENCE_MAX, read) => result,
            () = shutdown => bail!("no response at shutdown"),
        }
    }

    /// Returns false as soon as the application stops.
    async fn pause(&self, duration: Duration) -> bool {
        timeout(duration, self.stopped()).await.is_err()
    }
}

pub enum Subscriber {
    Redis(redis_subscriber::Subscriber),
    Mqtt(mqtt_subscriber::Subscriber),
}

impl Subscriber {
    pub fn endpoint(&self) -> &Endpoint {
        match self {
            Subscriber::Redis(redis) => &redis.address.endpoint,
            Subscriber::Mqtt(mqtt) => &mqtt.options.endpoint,
        }
    }

    /// Fills the inbox until the application stops. It is an error if the first subscription is refused or does not
    /// succeed in time, so that wrong credentials or a wrong address fail a rollout. Later failures are retried.
    pub async fn run(&self, inbox: Inbox) -> Result<()> {
        let (mut delay, mut has_subscribed) = (RETRY_MIN, false);
        let start = Instant::now();
        loop {
            let result = match self {
                Subscriber::Redis(redis) => redis.session(&inbox).await,
                Subscriber::Mqtt(mqtt) => mqtt.session(&inbox).await,
            };
            let Some(e) = result.err().filter(|_| !*inbox.stopping.borrow()) else { return Ok(()) };
            let uptime = inbox.subscribed_at.take().map(|since| since.elapsed());
            has_subscribed |= uptime.is_some();
            if !has_subscribed && (e.is::<Refused>() || start.elapsed() >= FIRST_SUBSCRIPTION_TIME) {
                return Err(e.context(inbox.name));
            }
            if uptime > Some(RETRY_MAX) {
                delay = RETRY_MIN;
            }
            // The jitter keeps replicas from reconnecting together.
            let pause = delay * (75 + (random() % 26) as u32) / 100;
            eprintln!("{}: {e:#}; retrying in {} ms", inbox.name, pause.as_millis());
            if !inbox.pause(pause).await {
                return Ok(());
            }
            delay = RETRY_MAX.min(2 * delay);
        }
    }
}
