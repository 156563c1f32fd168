// SPDX-License-Identifier: Apache-2.0
//! Calls Redis, PostgreSQL and MySQL.
use crate::sdk::fermyon::{spin as v1, spin2_0_0 as v2};
use crate::sdk::spin::{postgres3_0_0::postgres as pg3, postgres4_0_0::postgres as pg4};
use crate::{Calls, Outcome, each, show, strings};

macro_rules! redis {
    ($calls:ident, $types:path, $($api:ident)::+, $on:expr) => {{
        use $types as types;
        let on = $on;
        let argument = |word: &&str| {
            word.parse().map_or(types::RedisParameter::Binary(word.as_bytes().into()), types::RedisParameter::Int64)
        };
        each($calls, |words| match words {
            ["publish", channel, text] => show($($api)::+::publish(on, channel, &text.as_bytes().to_vec())),
            ["get", key] => show($($api)::+::get(on, key)),
            ["set", key, text] => show($($api)::+::set(on, key, &text.as_bytes().to_vec())),
            ["incr", key] => show($($api)::+::incr(on, key)),
            ["del", keys @ ..] => show($($api)::+::del(on, &strings(keys))),
            ["sadd", key, values @ ..] => show($($api)::+::sadd(on, key, &strings(values))),
            ["srem", key, values @ ..] => show($($api)::+::srem(on, key, &strings(values))),
            ["smembers", key] => show($($api)::+::smembers(on, key)),
            _ => show($($api)::+::execute(on, words[0], &words[1..].iter().map(argument).collect::<Vec<_>>())),
        })
    }};
}

/// The call "echo" passes the first row of one query as the parameters of a second query. "bad" passes a fixed parameter.
macro_rules! sql {
    ($calls:ident, $types:path, $($api:ident)::+, $on:expr, $bad:expr, $($case:ident)*) => {{
        use $types as types;
        use types::{DbValue, ParameterValue::*};
        let on = $on;
        let parameter = |value| match value {
            DbValue::Boolean(value) => Boolean(value),
            DbValue::Int32(value) => Int32(value),
            DbValue::Str(value) => Str(value),
            $(DbValue::$case(value) => $case(value),)*
            _ => DbNull,
        };
        let rows = |sql: &str, values: &[_]| $($api)::+::query(on, sql, values).map(|all| all.rows);
        each($calls, |words| match words {
            ["execute", sql] => show($($api)::+::execute(on, sql, &[])),
            ["columns", sql] => show($($api)::+::query(on, sql, &[]).map(|all| all.columns)),
            ["echo", first, second] => show(rows(first, &[]).and_then(|mut found| {
                rows(second, &found.remove(0).into_iter().map(parameter).collect::<Vec<_>>())
            })),
            ["bad", sql] => show(rows(sql, &[$bad])),
            _ => show(rows(words[0], &[])),
        })
    }};
}

#[rustfmt::skip]
pub fn run(interface: &str, address: &str, calls: Calls) -> Outcome {
    use v2::{mysql::Connection as Mysql, postgres::Connection as Postgres, redis::Connection as Redis};
    match interface {
        "redis1" => redis!(calls, v1::redis, v1::redis, address),
        "redis2" => redis!(calls, v2::redis, Redis, &Redis::open(address).map_err(show)?),
        "mysql1" => sql!(calls, v1::rdbms_types, v1::mysql, address, DbNull,),
        "mysql2" => sql!(calls, v2::rdbms_types, Mysql, &Mysql::open(address).map_err(show)?, DbNull,
            Int8 Int16 Int64 Uint8 Uint16 Uint32 Uint64 Floating32 Floating64 Binary),
        "pg1" => sql!(calls, v1::rdbms_types, v1::postgres, address, Uint8(1),),
        "pg2" => sql!(calls, v2::rdbms_types, Postgres, &Postgres::open(address).map_err(show)?, Uint8(1),),
        "pg3" => sql!(calls, pg3, pg3::Connection, &pg3::Connection::open(address).map_err(show)?, Date((2023, 2, 29)), Date),
        "pg4" => sql!(calls, pg4, pg4::Connection, &pg4::Connection::open(address).map_err(show)?, Decimal("1,2".into()),
            Int16 Int64 Floating32 Floating64 Binary Date Time Datetime Uuid Jsonb Decimal RangeInt32 RangeInt64
            RangeDecimal ArrayInt32 ArrayInt64 ArrayDecimal ArrayStr Interval),
        _ => unreachable!(),
    }
}
