// SPDX-License-Identifier: Apache-2.0
//! Typed access to the values of a TOML file. This file is pure.
//!
//! Errors become events, which more people can read than the Secret. So they name keys and types, but no other value.
use std::path::{Path, PathBuf};
use toml::Spanned;
use toml::de::{DeTable, DeValue};
use wasmtime::{Error, Result, format_err};

fn line_at(text: &str, offset: usize) -> usize {
    1 + text.bytes().take(offset).filter(|&byte| byte == b'\n').count()
}

/// A value, with its position for error messages.
pub struct Node<'a> {
    text: &'a str,
    path: String,
    value: &'a Spanned<DeValue<'a>>,
}

impl<'a> Node<'a> {
    pub fn error(&self, reason: &str) -> Error {
        format_err!("line {}: {}: {reason}", line_at(self.text, self.value.span().start), self.path)
    }

    pub fn entries(&self) -> Result<Vec<(&'a str, Node<'a>)>> {
        let table = self.value.get_ref().as_table().ok_or_else(|| self.error("must be a table"))?;
        let dot = if self.path.is_empty() { "" } else { "." };
        let entry = |key: &'a str, value| {
            (key, Node { path: format!("{}{dot}{}", self.path, key.escape_debug()), value, ..*self })
        };
        Ok(table.iter().map(|(key, value)| entry(key.get_ref(), value)).collect())
    }

    pub fn items(&self) -> Result<Vec<Node<'a>>> {
        let array = self.value.get_ref().as_array().ok_or_else(|| self.error("must be an array"))?;
        Ok(array.iter().map(|value| Node { path: self.path.clone(), value, ..*self }).collect())
    }

    /// Returns the values of these keys, and rejects any other key.
    pub fn fields<const N: usize>(&self, keys: [&str; N]) -> Result<[Option<Node<'a>>; N]> {
        let mut fields = [const { None }; N];
        for (key, node) in self.entries()? {
            let index = keys.iter().position(|known| *known == key);
            let index =
                index.ok_or_else(|| node.error(&format!("unsupported key (supported: {})", keys.join(", "))))?;
            fields[index] = Some(node);
        }
        Ok(fields)
    }

    /// Returns the type of a table, which must be a supported one.
    pub fn type_among(&self, supported: &[&str]) -> Result<&'a str> {
        let node = self.required("type")?;
        let name = node.string()?;
        if supported.contains(&name) {
            return Ok(name);
        }
        let shown = if name.bytes().all(|b| b.is_ascii_alphabetic() || b == b'_') { name } else { "..." };
        Err(node.error(&format!("unsupported type \"{shown}\" (supported: {})", supported.join(", "))))
    }

    pub fn required(&self, key: &str) -> Result<Node<'a>> {
        let found = self.entries()?.into_iter().find(|(name, _)| *name == key);
        found.map(|(_, node)| node).ok_or_else(|| self.error(&format!("{key} is missing")))
    }

    pub fn strings(&self) -> Result<Vec<String>> {
        let strings = self.items()?.iter().map(|item| Ok(item.string()?.into())).collect::<Result<Vec<_>>>()?;
        if strings.is_empty() { Err(self.error("must not be empty")) } else { Ok(strings) }
    }

    pub fn number(&self, min: u64, max: u64) -> Result<u64> {
        let number = self.value.get_ref().as_integer().and_then(|n| u64::from_str_radix(n.as_str(), n.radix()).ok());
        let number = number.filter(|n| (min..=max).contains(n));
        number.ok_or_else(|| self.error(&format!("must be a number from {min} to {max}")))
    }

    pub fn string(&self) -> Result<&'a str> {
        self.value.get_ref().as_str().ok_or_else(|| self.error("must be a string"))
    }

    pub fn boolean(&self) -> Result<bool> {
        self.value.get_ref().as_bool().ok_or_else(|| self.error("must be true or false"))
    }

    pub fn count(&self) -> Result<usize> {
        Ok(self.number(1, u16::MAX.into())? as usize)
    }

    pub fn file(&self, base: &Path) -> Result<PathBuf> {
        match self.string()? {
            "" => Err(self.error("must not be empty")),
            path => Ok(base.join(path)),
        }
    }

    /// A table is blank if all of its values are.
    pub fn is_blank(&self) -> bool {
        match self.value.get_ref() {
            DeValue::Array(items) => items.is_empty(),
            DeValue::String(text) => text.is_empty(),
            _ => self.entries().is_ok_and(|entries| entries.iter().all(|(_, node)| node.is_blank())),
        }
    }
}

pub fn with_root<T>(text: &str, read: impl FnOnce(Node) -> Result<T>) -> Result<T> {
    let text = text.trim_start_matches('\u{feff}');
    let table = DeTable::parse(text).map_err(|e| {
        format_err!("line {}: invalid TOML: {}", line_at(text, e.span().map_or(0, |span| span.start)), e.message())
    })?;
    let root = Spanned::new(table.span(), DeValue::Table(table.into_inner()));
    read(Node { text, path: String::new(), value: &root })
}
