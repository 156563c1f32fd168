// SPDX-License-Identifier: Apache-2.0
//! A handler made with Spin's SDK, for WASI 0.3. The last part of the path says what it does.
use spin_sdk::http::{IntoResponse, Request};
use spin_sdk::{http_service, key_value::Store, redis, sqlite, variables};
use std::sync::atomic::{AtomicU32, Ordering};

static ANSWERED: AtomicU32 = AtomicU32::new(0);

#[http_service]
async fn answer(request: Request) -> anyhow::Result<impl IntoResponse> {
    let argument = request.uri().query().unwrap_or_default().to_owned();
    let verb = request.uri().path().rsplit('/').next().unwrap_or_default().to_owned();
    let answered = ANSWERED.fetch_add(1, Ordering::Relaxed) + 1;
    Ok(match verb.as_str() {
        "count" => count().await?,
        "instance" => answered.to_string(),
        "store" => format!("{:?}", Store::open(argument).await.map(drop)),
        "fetch" => format!("{:?}", spin_sdk::http::get(argument).await.map(|answer| answer.status())),
        "redis" => format!("{:?}", redis::Connection::open("redis://localhost").await.is_ok()),
        "sql" => add_row().await?,
        "hog" => Vec::<u8>::new().try_reserve_exact(argument.parse::<usize>()? << 20).is_ok().to_string(),
        _ => "hello".to_owned(),
    })
}

async fn count() -> anyhow::Result<String> {
    let store = Store::open_default().await?;
    let before = String::from_utf8(store.get("visits").await?.unwrap_or(b"0".to_vec()))?;
    let visits = before.parse::<u64>()? + 1;
    store.set("visits", visits.to_string().as_bytes()).await?;
    Ok(format!("{} {visits}", variables::get("greeting").await?))
}

async fn add_row() -> anyhow::Result<String> {
    let database = sqlite::Connection::open_default().await?;
    for statement in ["CREATE TABLE IF NOT EXISTS visits (n)", "INSERT INTO visits VALUES (1)"] {
        database.execute(statement, []).await?.collect().await?;
    }
    let rows = database.execute("SELECT count(*) FROM visits", []).await?.collect().await?;
    Ok(format!("{} rows", rows[0].get::<i64>(0).unwrap_or_default()))
}
