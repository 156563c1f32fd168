// SPDX-License-Identifier: Apache-2.0
//! Converts TOML to JSON. Keys keep their order. Dates, `inf` and `nan` become strings, because JSON has no such values.
use crate::Result;
use serde_json::{Number, Value};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

struct Converter<'a> {
    source: &'a [u8],
    max_depth: usize,
}

impl Converter<'_> {
    fn error(&self, offset: usize, reason: &str) -> String {
        let before = String::from_utf8_lossy(&self.source[..offset.min(self.source.len())]);
        let line = before.matches('\n').count() + 1;
        let column = before.chars().rev().take_while(|&c| c != '\n').count() + 1;
        format!("line {line}, column {column}: {reason}")
    }

    fn table(&self, table: &DeTable, depth: usize) -> Result<String> {
        let mut entries: Vec<_> = table.iter().collect();
        entries.sort_by_key(|(key, _)| key.span().start);
        let mut members = Vec::new();
        for (key, value) in entries {
            members.push(format!("{}:{}", Value::from(key.get_ref().to_string()), self.value(value, depth + 1)?));
        }
        Ok(format!("{{{}}}", members.join(",")))
    }

    fn value(&self, value: &Spanned<DeValue>, depth: usize) -> Result<String> {
        let error = |reason: &str| self.error(value.span().start, reason);
        let scalar = match value.get_ref() {
            DeValue::Table(_) | DeValue::Array(_) if depth > self.max_depth => {
                return Err(error(&format!("more than {} levels of nesting", self.max_depth)).into());
            }
            DeValue::Table(table) => return self.table(table, depth),
            DeValue::Array(array) => {
                let items = array.iter().map(|item| self.value(item, depth + 1)).collect::<Result<Vec<_>>>()?;
                return Ok(format!("[{}]", items.join(",")));
            }
            DeValue::String(text) => Value::from(text.to_string()),
            DeValue::Boolean(flag) => Value::from(*flag),
            DeValue::Datetime(date) => Value::from(date.to_string()),
            DeValue::Integer(digits) => Value::from(
                i64::from_str_radix(digits.as_str(), digits.radix()).map_err(|_| error("not a 64-bit integer"))?,
            ),
            DeValue::Float(digits) => {
                let number = digits.as_str().parse::<f64>().map_err(|_| error("not a number"))?;
                Number::from_f64(number).map_or_else(|| Value::from(digits.as_str()), Value::Number)
            }
        };
        Ok(scalar.to_string())
    }
}

pub fn convert(toml: &[u8], max_depth: usize) -> Result<String> {
    // A byte order mark does not count as a column.
    let source = toml.strip_prefix("\u{feff}".as_bytes()).unwrap_or(toml);
    let converter = Converter { source, max_depth };
    let text = std::str::from_utf8(source).map_err(|e| converter.error(e.valid_up_to(), "invalid UTF-8"))?;
    let root = DeTable::parse(text).map_err(|e| match e.span() {
        Some(span) => converter.error(span.start, e.message()),
        None => e.message().to_owned(),
    })?;
    converter.table(root.get_ref(), 1)
}
