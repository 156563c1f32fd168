// SPDX-License-Identifier: Apache-2.0
//! Runs the Redis, MQTT and command triggers of a Spin application beside its HTTP server, on the main thread.
//!
//! As in Spin, each Redis address and each MQTT trigger has one connection, whose messages are handled in order and
//! without a time limit. Only `enable` refers to this code, so the linker removes it from the smaller program.
use super::body::buffer_limit;
use super::cpu::Budget;
use super::handler::{Handler, Invocation};
use super::message::EntryPoint;
use super::pool::Instance;
use super::{Caller, Server, millis};
use crate::brokers::{Inbox, Message, Subscriber, mqtt, mqtt_subscriber, redis_subscriber};
use crate::databases::redis::Address;
use crate::ffi::{Routed, Subscription, Triggers};
use crate::trace::{self, Span};
use crate::{command, exports, guest, variables};
use futures::FutureExt;
use futures::future::{LocalBoxFuture, join_all};
use std::net::Ipv4Addr;
use std::pin::pin;
use std::sync::OnceLock;
use std::sync::atomic::Ordering::Relaxed;
use tokio::sync::watch;
use wasmtime::component::ComponentExportIndex;
use wasmtime::{Error, Result, ensure, format_err};
use wasmtime_wasi::WasiCtxBuilder;

const FAILED: i32 = 1;

/// This future completes when the server is stopping and all received messages are handled.
pub type Running = LocalBoxFuture<'static, ()>;
type Prepare = fn(&'static Server, &Triggers) -> Result<Running>;
static PREPARE: OnceLock<Prepare> = OnceLock::new();

pub fn enable() {
    PREPARE.get_or_init(|| prepare_enabled);
}

/// Checks the triggers. They start when the future is first polled.
pub fn prepare(server: &'static Server, triggers: Option<&Triggers>) -> Result<Running> {
    let Some(triggers) = triggers else { return Ok(async {}.boxed_local()) };
    PREPARE.get().ok_or_else(|| format_err!("this program supports only HTTP triggers"))?(server, triggers)
}

fn handler(server: &Server, component: usize) -> Result<&Handler> {
    server.handlers.get(component).ok_or_else(|| format_err!("there is no component {component}"))
}

/// Waits for a slot, as a request does, and calls a new instance.
async fn invoke<T>(
    server: &'static Server, component: usize, context: WasiCtxBuilder,
    call: impl AsyncFnOnce(&mut Instance) -> Result<T>,
) -> Result<T> {
    let position = server.slots.new_chain(false);
    let _held = (server.slots.acquire(position).await, server.clock.keep_ticking());
    let invocation = Invocation {
        caller: Caller { server, position },
        route: Routed { component, ..Routed::default() },
        client: (Ipv4Addr::UNSPECIFIED, 0).into(),
        budget: Budget::new(false),
    };
    let work = pin!(async { call(&mut invocation.instantiate(context).await?).await });
    Span::component(trace::current(), invocation.config()).run(invocation.budget.charge(work)).await
}

/// As in Spin's shim, the application ends with its command, and SIGTERM cancels the command.
async fn run_command(server: &'static Server, component: usize, entry: ComponentExportIndex) {
    let mut context = guest::process_context(server.handlers[component].outbound.config);
    context.inherit_stdin();
    let run = async |instance: &mut Instance| command::call_run(&mut instance.store, instance.exports, entry).await;
    let mut stopping = server.stopping.subscribe();
    tokio::select! {
        result = invoke(server, component, context, run) => {
            let (code, message) = command::exit_status(result);
            eprintln!("shutting down: the command has exited with {code}");
            server.stop((code, message));
        }
        () = stopping.wait_for(|stopping| *stopping).map(drop) => (),
    }
}

struct Target {
    subscription: Subscription,
    entry: EntryPoint,
}

impl Target {
    async fn handle(&self, server: &'static Server, message: &Message) {
        let Subscription { id, component, topic, mqtt, .. } = &self.subscription;
        let context = guest::process_context(server.handlers[*component].outbound.config);
        let call = pin!(invoke(server, *component, context, async |instance| self.entry.call(instance, message).await));
        let mut call = pin!(Span::message(if *mqtt { "mqtt" } else { "redis" }, topic).run(call));
        let patience = millis(server.limits.grace_ms);
        let result = match tokio::time::timeout(patience, &mut call).await {
            Ok(result) => result,
            Err(_) => {
                eprintln!("trigger {id}: a message has taken {} s so far; later ones wait", patience.as_secs());
                call.await
            }
        };
        if let Err(e) = result {
            eprintln!("trigger {id}: the handler failed: {e:?}");
        }
    }
}

/// One connection, and the triggers that get its messages.
struct Source {
    subscriber: Subscriber,
    targets: Vec<Target>,
}

impl Source {
    async fn run(self, server: &'static Server, sources: usize) {
        let (name, leaving) = (self.subscriber.endpoint(), watch::Sender::new(false));
        let (inbox, mut messages) = Inbox::new(
            name.to_string(),
            buffer_limit(server.config),
            sources,
            leaving.subscribe(),
            &server.awaited_brokers,
        );
        // The last requests may still publish to the application's own topics.
        let leave = async {
            let _ = server.stopping.subscribe().wait_for(|stopping| *stopping).await;
            server.activity.requests_drained().await;
            leaving.send_replace(true);
        };
        let receive = async {
            if let Err(e) = self.subscriber.run(inbox).await {
                eprintln!("shutting down: a trigger cannot subscribe to {name}");
                server.stop((FAILED, format!("{e:#}")));
            }
        };
        let handle = async {
            let mut has_reported = false;
            while let Some(message) = messages.recv().await {
                if *leaving.borrow() && !std::mem::replace(&mut has_reported, true) {
                    eprintln!("{name}: messages to handle before the shutdown: {}", messages.len() + 1);
                }
                let matches = |target: &&Target| target.subscription.mqtt || target.subscription.topic == message.topic;
                join_all(self.targets.iter().filter(matches).map(|target| target.handle(server, &message))).await;
                tokio::task::yield_now().await;
            }
        };
        tokio::join!(leave, receive, handle);
    }
}

fn subscriber_for(s: &Subscription) -> Result<Subscriber> {
    if s.mqtt {
        // One variable often serves outbound MQTT too. With its client_id, the connections would evict each other.
        let (address, parameters) = s.address.split_once('?').unwrap_or((&s.address, ""));
        if !parameters.is_empty() {
            eprintln!("trigger {}: the parameters of its address have no effect", s.id);
        }
        let options = mqtt::Options::parse(address, &s.username, &s.password, s.keep_alive_s);
        let options = options.map_err(|e| e.context("invalid address"))?;
        return Ok(Subscriber::Mqtt(mqtt_subscriber::Subscriber::new(options, &s.topic, s.qos)?));
    }
    let address = Address::parse(&s.address).map_err(|e| Error::msg(String::from(e)))?;
    Ok(Subscriber::Redis(redis_subscriber::Subscriber { address, channels: [s.topic.clone()].into() }))
}

fn subscribe(sources: &mut Vec<Source>, server: &Server, all: &Triggers, mut subscription: Subscription) -> Result<()> {
    let Subscription { address, username, password, topic, .. } = &mut subscription;
    for template in [address, username, password, topic] {
        *template = variables::expand_blocking(template)?;
    }
    let entry = EntryPoint::find(handler(server, subscription.component)?.pre.component(), subscription.mqtt);
    let entry = entry.ok_or_else(|| format_err!("its component exports no handler for this type of trigger"))?;
    let subscriber = subscriber_for(&subscription)?;
    ensure!(all.may_connect(subscriber.endpoint()), "{} is not among the pod's allowed hosts", subscriber.endpoint());
    match sources.iter_mut().find(|source| source.targets[0].subscription.address == subscription.address) {
        Some(Source { subscriber: Subscriber::Redis(redis), targets }) => {
            redis.channels.insert(subscription.topic.clone());
            targets.push(Target { subscription, entry });
        }
        _ => sources.push(Source { subscriber, targets: vec![Target { subscription, entry }] }),
    }
    Ok(())
}

fn prepare_enabled(server: &'static Server, triggers: &Triggers) -> Result<Running> {
    let mut sources = Vec::new();
    for subscription in triggers.subscriptions() {
        let name = format!("trigger {}", subscription.id);
        subscribe(&mut sources, server, triggers, subscription).map_err(|e| e.context(name))?;
    }
    let count = sources.len();
    server.awaited_brokers.store(count, Relaxed);
    let mut tasks: Vec<Running> = sources.into_iter().map(|source| source.run(server, count).boxed_local()).collect();
    if let Ok(component) = usize::try_from(triggers.command) {
        let entry = exports::find(handler(server, component)?.pre.component(), "wasi:cli/run", "run");
        let entry = entry.ok_or_else(|| format_err!("the command trigger's component does not export wasi:cli/run"))?;
        tasks.push(run_command(server, component, entry).boxed_local());
    }
    let connected = server.activity.add_connection();
    Ok(join_all(tasks).map(|_| drop(connected)).boxed_local())
}
