// SPDX-License-Identifier: Apache-2.0
//! Calls the asynchronous interfaces of Spin. Requests are scripts, as for the guest "services".
use spin_sdk::http::{IntoResponse, Request, body::IncomingBodyExt};
use spin_sdk::llm::{self, EmbeddingModel, InferencingModel, InferencingParams};
use spin_sdk::mqtt::{self, Qos};
use spin_sdk::{key_value::wit::key_value, mysql::wit::mysql, redis::wit::redis, sqlite::wit::sqlite, wit_bindgen};

mod triggers;
include!(concat!(env!("OUT_DIR"), "/postgres.rs"));
use spin::postgres::postgres;

fn show(value: impl std::fmt::Debug) -> String {
    format!("{value:?}")
}

/// Reads all rows of a query, and then its final result.
macro_rules! rows {
    ($query:expr) => {
        show(match $query.await {
            Ok((_, rows, end)) => {
                let rows = rows.collect().await;
                end.await.map(|()| rows)
            }
            Err(e) => Err(e),
        })
    };
}

/// Opens a connection, and runs each call on it.
macro_rules! script {
    ($calls:ident, $on:ident = $open:expr, $($words:pat => $call:expr,)*) => {{
        let ($on, mut text) = ($open.await.map_err(show)?, String::new());
        for words in $calls {
            text += &match words[..] {
                $($words => $call,)*
                _ => unreachable!(),
            };
            text += "\n";
        }
        Ok(text)
    }};
}

async fn open_postgres(address: String, pem_lines: &[&str]) -> Result<postgres::Connection, postgres::Error> {
    if pem_lines.is_empty() {
        return postgres::Connection::open_async(address).await;
    }
    let builder = postgres::ConnectionBuilder::new(&address);
    builder.set_ca_root(&pem_lines.join("\n"))?;
    builder.build()?;
    builder.build_async().await
}

async fn count_rows(connection: &postgres::Connection, sql: &str) -> Result<u32, postgres::Error> {
    let ((_, mut rows, end), mut count) = (connection.query_async(sql.into(), vec![]).await?, 0);
    while rows.next().await.is_some() {
        count += 1;
    }
    end.await.map(|()| count)
}

fn one_of_each_type() -> Vec<sqlite::Value> {
    use sqlite::Value::*;
    vec![Integer(i64::MIN), Real(0.5), Text("é\"".into()), Blob(vec![0, 255]), Null]
}

fn use_model(model: &str, words: &[&str]) -> String {
    match *words {
        ["infer", prompt] => show(llm::infer(InferencingModel::Other(model), prompt)),
        ["infer", prompt, tokens] => {
            let options = InferencingParams { max_tokens: tokens.parse().unwrap(), top_k: 1, ..Default::default() };
            show(llm::infer_with_options(InferencingModel::Other(model), prompt, options))
        }
        _ => {
            let texts: Vec<_> = words[1..].iter().map(|text| text.to_string()).collect();
            show(llm::generate_embeddings(EmbeddingModel::Other(model), &texts))
        }
    }
}

async fn run(first: &[&str], calls: &[Vec<&str>]) -> Result<String, String> {
    let name = first[1].to_owned();
    let strings = |words: &[&str]| words.iter().map(|word| word.to_string()).collect();
    let binary = |word: &&str| redis::RedisParameter::Binary(word.as_bytes().into());
    match first[0] {
        "pg-async" => script! { calls, c = open_postgres(name, &first[2..]),
            ["execute", sql] => show(c.execute_async(sql.into(), vec![]).await),
            ["count", sql] => show(count_rows(&c, sql).await),
            ["abandon", sql] => show(c.query_async(sql.into(), vec![]).await.map(drop)),
            [sql] => rows!(c.query_async(sql.into(), vec![])),
        },
        "mysql-async" => script! { calls, c = mysql::Connection::open(name),
            ["execute", sql] => show(c.execute(sql.into(), vec![]).await),
            [sql] => rows!(c.query(sql.into(), vec![])),
        },
        "sqlite-async" => script! { calls, c = sqlite::Connection::open_async(name),
            ["counters"] => show((c.last_insert_rowid_async().await, c.changes_async().await)),
            ["types", sql] => rows!(c.execute_async(sql.into(), one_of_each_type())),
            [sql] => rows!(c.execute_async(sql.into(), vec![])),
        },
        "mqtt-async" => script! { calls, c = mqtt::Connection::open(name, "app", "s3cret", 30),
            [topic, text, "0"] => show(c.publish(topic, text.as_bytes().to_vec(), Qos::AtMostOnce).await),
            [topic, text, "1"] => show(c.publish(topic, text.as_bytes().to_vec(), Qos::AtLeastOnce).await),
            [topic, text, "2"] => show(c.publish(topic, text.as_bytes().to_vec(), Qos::ExactlyOnce).await),
        },
        "variable-async" => Ok(show(spin_sdk::variables::get(name).await)),
        "llm-async" => Ok(calls.iter().map(|words| use_model(&name, words) + "\n").collect()),
        "kv-async" => script! { calls, c = key_value::Store::open(name),
            ["set", key, text] => show(c.set(key.into(), text.into()).await),
            ["keys"] => show(c.get_keys().await.0.collect().await),
        },
        _ => script! { calls, c = redis::Connection::open(name),
            ["publish", channel, text] => show(c.publish(channel.into(), text.into()).await),
            ["get", key] => show(c.get(key.into()).await),
            ["set", key, text] => show(c.set(key.into(), text.into()).await),
            ["incr", key] => show(c.incr(key.into()).await),
            ["del", ref keys @ ..] => show(c.del(strings(keys)).await),
            ["sadd", key, ref values @ ..] => show(c.sadd(key.into(), strings(values)).await),
            ["srem", key, ref values @ ..] => show(c.srem(key.into(), strings(values)).await),
            ["smembers", key] => show(c.smembers(key.into()).await),
            [command, ref rest @ ..] => show(c.execute(command.into(), rest.iter().map(binary).collect()).await),
        },
    }
}

async fn run_script(script: &str) -> Result<String, String> {
    let lines: Vec<Vec<&str>> = script.lines().map(|line| line.split('\t').collect()).collect();
    run(&lines[0], &lines[1..]).await
}

#[spin_sdk::http_service]
async fn handle(request: Request) -> impl IntoResponse {
    let script = request.into_body().bytes().await.unwrap();
    let (Ok(text) | Err(text)) = run_script(str::from_utf8(&script).unwrap()).await;
    text
}
