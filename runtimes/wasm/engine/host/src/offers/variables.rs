// SPDX-License-Identifier: Apache-2.0
//! Spin's variables, wasi:config and wasi:logging.
use super::fermyon::{spin::config as v1, spin2_0_0::variables as v2};
use super::spin::variables::variables as v3;
use super::wasi::{config::store as config, logging::logging};
use super::{HasOffers, Offers, with};
use crate::ffi::Config;
use crate::variables::expand;
use wasmtime::component::Accessor;

fn is_valid(name: &str) -> bool {
    let is_word = |word: &str| !word.is_empty() && word.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit());
    name.starts_with(|c: char| c.is_ascii_lowercase()) && name.split('_').all(is_word)
}

/// The variables of a Spin component are templates.
async fn value_of(config: &Config, text: String) -> Result<String, String> {
    if config.is_application() { expand(&text).await } else { Ok(text) }
}

async fn variable(config: &Config, name: String) -> Result<String, v2::Error> {
    match config.variable(&name) {
        Some(text) => value_of(config, text).await.map_err(v2::Error::Provider),
        None if config.is_application() && !is_valid(&name) => Err(v2::Error::InvalidName(name)),
        None => Err(v2::Error::Undefined(name)),
    }
}

impl v1::Host for Offers<'_> {
    async fn get_config(&mut self, name: String) -> Result<String, v1::Error> {
        variable(self.config, name.clone()).await.map_err(|e| match e {
            v2::Error::InvalidName(_) => v1::Error::InvalidKey(name),
            v2::Error::Provider(reason) => v1::Error::Other(reason),
            _ => v1::Error::Provider(format!("the variable {name:?} is not defined")),
        })
    }
}

impl v2::Host for Offers<'_> {
    async fn get(&mut self, name: String) -> Result<String, v2::Error> {
        variable(self.config, name).await
    }
}

impl v3::Host for Offers<'_> {}
impl<T: Send> v3::HostWithStore<T> for HasOffers {
    async fn get(a: &Accessor<T, Self>, name: String) -> Result<String, v2::Error> {
        variable(with(a, |o| o.config), name).await
    }
}

impl config::Host for Offers<'_> {
    async fn get(&mut self, name: String) -> Result<Option<String>, config::Error> {
        let Some(text) = self.config.variable(&name) else { return Ok(None) };
        value_of(self.config, text).await.map(Some).map_err(config::Error::Upstream)
    }
    async fn get_all(&mut self) -> Result<Vec<(String, String)>, config::Error> {
        let mut all = Vec::new();
        for (name, text) in self.config.variables() {
            all.push((name, value_of(self.config, text).await.map_err(config::Error::Upstream)?));
        }
        Ok(all)
    }
}

impl logging::Host for Offers<'_> {
    async fn log(&mut self, level: logging::Level, context: String, message: String) {
        let gap = if context.is_empty() { "" } else { " " };
        eprintln!("{}{gap}{context}: {message}", format!("{level:?}").trim_start_matches("Level::").to_lowercase());
    }
}
