// SPDX-License-Identifier: Apache-2.0
//! Converts PostgreSQL's binary values for a guest. This file is pure.
use super::wit::postgres4::{Bound, Column, Date, DbDataType, DbValue, Interval, Time};
use crate::offers::ResultSize;
use bytes::Buf;
use chrono::{Datelike, NaiveDate, NaiveDateTime, NaiveTime, Timelike};
use postgres_protocol::types::{Range, RangeBound, int4_from_sql, int8_from_sql, range_from_sql, uuid_from_sql};
use tokio_postgres::Row;
use tokio_postgres::types::{FromSql, Type};

type Decoded<T> = Result<T, Box<dyn std::error::Error + Send + Sync>>;
type Limit<N> = Option<(N, Bound)>;

/// The bytes of a value of any type.
struct Raw<'a>(&'a [u8]);

impl<'a> FromSql<'a> for Raw<'a> {
    fn from_sql(_: &Type, bytes: &'a [u8]) -> Decoded<Raw<'a>> {
        Ok(Raw(bytes))
    }
    fn accepts(_: &Type) -> bool {
        true
    }
}

fn date(date: NaiveDate) -> Date {
    (date.year(), date.month() as u8, date.day() as u8)
}

fn time(time: NaiveTime) -> Time {
    (time.hour() as u8, time.minute() as u8, time.second() as u8, time.nanosecond())
}

fn datetime(both: NaiveDateTime) -> (i32, u8, u8, u8, u8, u8, u32) {
    let (date, time) = (date(both.date()), time(both.time()));
    (date.0, date.1, date.2, time.0, time.1, time.2, time.3)
}

fn uuid(bytes: &[u8]) -> Decoded<String> {
    let hex = format!("{:032x}", u128::from_be_bytes(uuid_from_sql(bytes)?));
    Ok([&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-"))
}

/// Removes the spaces between tokens, because Spin returns compact JSON.
fn json(bytes: &[u8]) -> Decoded<Vec<u8>> {
    let mut text = bytes.strip_prefix(&[1]).ok_or("unknown version of jsonb")?.to_vec();
    let (mut quoted, mut escaped) = (false, false);
    text.retain(|&byte| {
        quoted ^= byte == b'"' && !escaped;
        escaped = byte == b'\\' && !escaped;
        quoted || byte != b' '
    });
    Ok(text)
}

/// Prints `len` digits of base 10,000 from the index `first` on. Those that the list lacks are zeros.
fn print_digits(digits: &[u16], first: i32, len: usize) -> String {
    let mut text = "0000".repeat(len);
    for (position, digit) in (-first..).zip(digits) {
        if let Some(position) = usize::try_from(position).ok().filter(|position| *position < len) {
            text.replace_range(4 * position..4 * position + 4, &format!("{digit:04}"));
        }
    }
    text
}

/// A numeric has digits of base 10,000. The weight is the exponent of the first one, and the scale counts decimal places.
fn decimal(mut bytes: &[u8]) -> Decoded<String> {
    let (count, weight) = (bytes.try_get_u16()?, i32::from(bytes.try_get_i16()?));
    let (sign, scale) = (bytes.try_get_u16()?, bytes.try_get_u16()?);
    let digits = (0..count).map(|_| bytes.try_get_u16()).collect::<Result<Vec<_>, _>>()?;
    let sign = match sign {
        0x0000 => "",
        0x4000 => "-",
        0xC000 => return Ok("NaN".into()),
        0xD000 => return Ok("Infinity".into()),
        0xF000 => return Ok("-Infinity".into()),
        _ => return Err("invalid sign of a numeric".into()),
    };
    if digits.iter().any(|digit| *digit > 9999) {
        return Err("invalid digit of a numeric".into());
    }
    let first = digits.iter().position(|digit| *digit != 0).map_or(weight + 1, |index| index as i32);
    let whole = print_digits(&digits, first, usize::try_from(weight + 1 - first).unwrap_or(0));
    let fraction = print_digits(&digits, weight + 1, scale.div_ceil(4).into());
    let point = if scale > 0 { "." } else { "" };
    Ok(format!("{sign}{:0>1}{point}{}", whole.trim_start_matches('0'), &fraction[..scale.into()]))
}

/// Ten bytes can stand for 196,000 characters, so the size of the text is limited too.
fn decimals(items: Vec<Option<Raw<'_>>>) -> Decoded<Vec<Option<String>>> {
    let mut size = ResultSize::default();
    let mut texts = Vec::new();
    for item in items {
        let text = item.map(|raw| decimal(raw.0)).transpose()?;
        size.add(text.as_ref().map_or(0, String::len))?;
        texts.push(text);
    }
    Ok(texts)
}

/// The crate allocates memory for the declared length before it reads an element. Each element has at least four bytes.
fn array<'a, T: FromSql<'a>>(ty: &Type, bytes: &'a [u8]) -> Decoded<Vec<T>> {
    const LENGTH_OFFSET: usize = 12;
    let declared = bytes.get(LENGTH_OFFSET..).and_then(|mut rest| rest.try_get_u32().ok()).unwrap_or(0);
    if declared as usize > bytes.len() / 4 {
        return Err("the array is shorter than its declared length".into());
    }
    FromSql::from_sql(ty, bytes)
}

/// The interface cannot express an empty range. Spin returns it without limits.
fn range<N>(bytes: &[u8], number: fn(&[u8]) -> Decoded<N>) -> Decoded<(Limit<N>, Limit<N>)> {
    let Range::Nonempty(lower, upper) = range_from_sql(bytes)? else { return Ok((None, None)) };
    let limit = |bound| match bound {
        RangeBound::Inclusive(Some(bytes)) => number(bytes).map(|n| Some((n, Bound::Inclusive))),
        RangeBound::Exclusive(Some(bytes)) => number(bytes).map(|n| Some((n, Bound::Exclusive))),
        _ => Ok(None),
    };
    Ok((limit(lower)?, limit(upper)?))
}

fn interval(mut bytes: &[u8]) -> Decoded<Interval> {
    Ok(Interval { micros: bytes.try_get_i64()?, days: bytes.try_get_i32()?, months: bytes.try_get_i32()? })
}

/// Derives the type of a column and the decoder of its values from one table.
macro_rules! types {
    (|$type:ident, $bytes:ident| $($($name:ident)|+ => $case:ident($value:expr),)*) => {
        pub fn describe(column: &tokio_postgres::Column) -> Column {
            let data_type = match *column.type_() {
                $($(Type::$name)|+ => DbDataType::$case,)*
                _ => DbDataType::Other(column.type_().name().into()),
            };
            Column { name: column.name().into(), data_type }
        }
        fn decode($type: &Type, $bytes: &[u8]) -> Decoded<DbValue> {
            Ok(match *$type {
                $($(Type::$name)|+ => DbValue::$case($value),)*
                _ => DbValue::Unsupported($bytes.into()),
            })
        }
    };
}
types! { |ty, bytes|
    BOOL => Boolean(FromSql::from_sql(ty, bytes)?),
    INT2 => Int16(FromSql::from_sql(ty, bytes)?),
    INT4 => Int32(FromSql::from_sql(ty, bytes)?),
    INT8 => Int64(FromSql::from_sql(ty, bytes)?),
    FLOAT4 => Floating32(FromSql::from_sql(ty, bytes)?),
    FLOAT8 => Floating64(FromSql::from_sql(ty, bytes)?),
    TEXT | VARCHAR | BPCHAR => Str(FromSql::from_sql(ty, bytes)?),
    BYTEA => Binary(bytes.into()),
    DATE => Date(date(FromSql::from_sql(ty, bytes)?)),
    TIME => Time(time(FromSql::from_sql(ty, bytes)?)),
    TIMESTAMP | TIMESTAMPTZ => Datetime(datetime(FromSql::from_sql(ty, bytes)?)),
    INTERVAL => Interval(interval(bytes)?),
    UUID => Uuid(uuid(bytes)?),
    JSONB => Jsonb(json(bytes)?),
    NUMERIC => Decimal(decimal(bytes)?),
    INT4_RANGE => RangeInt32(range(bytes, int4_from_sql)?),
    INT8_RANGE => RangeInt64(range(bytes, int8_from_sql)?),
    NUM_RANGE => RangeDecimal(range(bytes, decimal)?),
    INT4_ARRAY => ArrayInt32(array(ty, bytes)?),
    INT8_ARRAY => ArrayInt64(array(ty, bytes)?),
    NUMERIC_ARRAY => ArrayDecimal(decimals(array(ty, bytes)?)?),
    TEXT_ARRAY | VARCHAR_ARRAY | BPCHAR_ARRAY => ArrayStr(array(ty, bytes)?),
}

pub fn decode_row(row: &Row) -> Result<Vec<DbValue>, String> {
    let value = |i: usize, ty| row.try_get::<_, Option<Raw>>(i)?.map_or(Ok(DbValue::DbNull), |raw| decode(ty, raw.0));
    let columns = row.columns().iter().enumerate();
    columns.map(|(i, c)| value(i, c.type_()).map_err(|e| format!("column {:?}: {e}", c.name()))).collect()
}
