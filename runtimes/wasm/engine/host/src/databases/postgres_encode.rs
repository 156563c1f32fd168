// SPDX-License-Identifier: Apache-2.0
//! Converts a guest's parameters for PostgreSQL. This file is pure.
use super::wit::postgres4::{Bound, Date, Interval, ParameterValue, Time};
use bytes::BytesMut;
use chrono::{DateTime, NaiveDate, NaiveTime};
use tokio_postgres::types::{Format, IsNull, ToSql, Type, to_sql_checked};

type Parameter = Box<dyn ToSql + Send + Sync>;

/// A value in PostgreSQL's text format, with the types that it may be bound to. NULL may be bound to any type.
#[derive(Debug)]
struct Literal(Option<(String, Vec<Type>)>);

impl ToSql for Literal {
    fn to_sql(&self, expected: &Type, out: &mut BytesMut) -> Result<IsNull, Box<dyn std::error::Error + Send + Sync>> {
        let Some((text, types)) = &self.0 else { return Ok(IsNull::Yes) };
        if !types.contains(expected) {
            return Err(format!("the statement expects {expected}, but the parameter is {}", types[0]).into());
        }
        out.extend_from_slice(text.as_bytes());
        Ok(IsNull::No)
    }
    fn accepts(_: &Type) -> bool {
        true
    }
    fn encode_format(&self, _: &Type) -> Format {
        Format::Text
    }
    to_sql_checked!();
}

fn literal(text: String, types: &[Type]) -> Parameter {
    Box::new(Literal(Some((text, types.into()))))
}

fn date((year, month, day): Date) -> Result<NaiveDate, &'static str> {
    NaiveDate::from_ymd_opt(year, month.into(), day.into()).ok_or("invalid date")
}

fn time((hour, minute, second, nanosecond): Time) -> Result<NaiveTime, &'static str> {
    NaiveTime::from_hms_nano_opt(hour.into(), minute.into(), second.into(), nanosecond).ok_or("invalid time")
}

fn uuid(text: &str) -> Result<String, &'static str> {
    let digits = text.trim_start_matches("urn:uuid:").trim_matches(['{', '}']).replace('-', "");
    (digits.len() == 32 && digits.bytes().all(|b| b.is_ascii_hexdigit())).then_some(digits).ok_or("invalid UUID")
}

/// A valid decimal needs no quoting inside an array or a range.
fn decimal(text: String) -> Result<String, &'static str> {
    let text = text.replace('_', "");
    text.parse::<f64>().map(|_| text).map_err(|_| "invalid decimal")
}

type Limit<N> = Option<(N, Bound)>;

fn range<N: ToString>((lower, upper): (Limit<N>, Limit<N>)) -> Result<String, &'static str> {
    let open = if matches!(lower, Some((_, Bound::Inclusive))) { '[' } else { '(' };
    let close = if matches!(upper, Some((_, Bound::Inclusive))) { ']' } else { ')' };
    let text = |limit: Limit<N>| limit.map_or(Ok(String::new()), |(number, _)| decimal(number.to_string()));
    Ok(format!("{open}{},{}{close}", text(lower)?, text(upper)?))
}

fn encode(value: ParameterValue) -> Result<Parameter, &'static str> {
    use ParameterValue as P;
    Ok(match value {
        P::Boolean(v) => Box::new(v),
        P::Int8(v) => Box::new(v),
        P::Int16(v) => Box::new(v),
        P::Int32(v) => Box::new(v),
        P::Int64(v) => Box::new(v),
        P::Floating32(v) => Box::new(v),
        P::Floating64(v) => Box::new(v),
        P::Str(v) => Box::new(v),
        P::Binary(v) => Box::new(v),
        P::Date(v) => Box::new(date(v)?),
        P::Time(v) => Box::new(time(v)?),
        P::Datetime(v) => Box::new(date((v.0, v.1, v.2))?.and_time(time((v.3, v.4, v.5, v.6))?)),
        P::Timestamp(seconds) => Box::new(DateTime::from_timestamp(seconds, 0).ok_or("invalid timestamp")?),
        P::Uuid(v) => literal(uuid(&v)?, &[Type::UUID]),
        P::Jsonb(v) => literal(String::from_utf8(v).map_err(|_| "invalid JSON")?, &[Type::JSONB, Type::JSON]),
        P::Decimal(v) => literal(decimal(v)?, &[Type::NUMERIC]),
        P::RangeInt32(v) => literal(range(v)?, &[Type::INT4_RANGE]),
        P::RangeInt64(v) => literal(range(v)?, &[Type::INT8_RANGE]),
        P::RangeDecimal(v) => literal(range(v)?, &[Type::NUM_RANGE]),
        P::ArrayInt32(v) => Box::new(v),
        P::ArrayInt64(v) => Box::new(v),
        P::ArrayStr(v) => Box::new(v),
        P::ArrayDecimal(v) => {
            let items: Result<Vec<_>, _> = v.into_iter().map(|item| item.map_or(Ok("NULL".into()), decimal)).collect();
            literal(format!("{{{}}}", items?.join(",")), &[Type::NUMERIC_ARRAY])
        }
        P::Interval(Interval { micros, days, months }) => {
            // Servers before version 15 limit each field to 32 bits.
            let (hours, millis, micros) = (micros / 3_600_000_000, micros % 3_600_000_000 / 1000, micros % 1000);
            literal(
                format!("{months:+} mons {days:+} days {hours:+} hours {millis:+} ms {micros:+} us"),
                &[Type::INTERVAL],
            )
        }
        P::DbNull => Box::new(Literal(None)),
    })
}

pub fn encode_all(values: Vec<ParameterValue>) -> Result<Vec<Parameter>, String> {
    (1..).zip(values).map(|(n, value)| encode(value).map_err(|reason| format!("parameter ${n}: {reason}"))).collect()
}
