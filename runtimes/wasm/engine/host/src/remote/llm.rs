// SPDX-License-Identifier: Apache-2.0
//! Clients for language models. They send the same fields as Spin's, so a server that accepts Spin accepts them.
use super::service::{ACCEPT_JSON, Address, Profile, Service};
use crate::offers::llm::wit::{
    EmbeddingsResult, EmbeddingsUsage, InferencingParams, InferencingResult, InferencingUsage,
};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::time::Duration;
use wasmtime_wasi::async_trait;

/// Each protocol has servers that accept only one spelling of the scheme.
static SPIN: Profile = profile("bearer ");
static OPEN_AI: Profile = profile("Bearer ");

const fn profile(scheme: &'static str) -> Profile {
    let credential = ("authorization", scheme);
    Profile {
        name: "the language model server",
        credential,
        header: ACCEPT_JSON,
        time: Duration::from_secs(300),
        bytes: 32 << 20,
    }
}

#[derive(Clone, Copy)]
pub enum Protocol {
    Spin,
    OpenAi,
}

#[async_trait]
pub trait Engine: Send + Sync {
    async fn infer(&self, model: &str, prompt: &str, params: InferencingParams) -> Result<InferencingResult, String>;
    async fn embed(&self, model: &str, texts: &[String]) -> Result<EmbeddingsResult, String>;
}

/// Some servers do not count tokens.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Usage {
    #[serde(alias = "promptTokenCount")]
    prompt_tokens: u32,
    #[serde(alias = "generatedTokenCount")]
    completion_tokens: u32,
}

fn inferred(text: String, usage: Option<Usage>) -> InferencingResult {
    let Usage { prompt_tokens, completion_tokens } = usage.unwrap_or_default();
    let usage = InferencingUsage { prompt_token_count: prompt_tokens, generated_token_count: completion_tokens };
    InferencingResult { text, usage }
}

fn embedded(embeddings: Vec<Vec<f32>>, usage: Option<Usage>) -> EmbeddingsResult {
    let usage = EmbeddingsUsage { prompt_token_count: usage.unwrap_or_default().prompt_tokens };
    EmbeddingsResult { embeddings, usage }
}

/// A plain conversion would turn 1.1 into 1.100000023841858.
fn decimal(number: f32) -> Option<f64> {
    number.to_string().parse().ok()
}

/// As in Spin, the path replaces that of the configured URL.
async fn post<T: DeserializeOwned>(service: &Service, path: &str, body: Value) -> Result<T, String> {
    let url = service.address.url.join(path).map_err(|e| service.error(&e.to_string()))?;
    service.decode(&service.send(&url, Some(&body)).await?)
}

struct Spin(Service);

#[async_trait]
impl Engine for Spin {
    async fn infer(&self, model: &str, prompt: &str, params: InferencingParams) -> Result<InferencingResult, String> {
        #[derive(Deserialize)]
        struct Response {
            text: String,
            usage: Option<Usage>,
        }
        let options = json!({
            "maxTokens": params.max_tokens,
            "repeatPenalty": decimal(params.repeat_penalty),
            "repeatPenaltyLastNTokenCount": params.repeat_penalty_last_n_token_count,
            "temperature": decimal(params.temperature),
            "topK": params.top_k,
            "topP": decimal(params.top_p),
        });
        let request = json!({ "model": model, "prompt": prompt, "options": options });
        let Response { text, usage } = post(&self.0, "/infer", request).await?;
        Ok(inferred(text, usage))
    }

    async fn embed(&self, model: &str, texts: &[String]) -> Result<EmbeddingsResult, String> {
        #[derive(Deserialize)]
        struct Response {
            embeddings: Vec<Vec<f32>>,
            usage: Option<Usage>,
        }
        let Response { embeddings, usage } = post(&self.0, "/embed", json!({ "model": model, "input": texts })).await?;
        Ok(embedded(embeddings, usage))
    }
}

struct OpenAi(Service);

#[async_trait]
impl Engine for OpenAi {
    /// Spin omits the sampling parameters, which OpenAI's reasoning models reject.
    async fn infer(&self, model: &str, prompt: &str, params: InferencingParams) -> Result<InferencingResult, String> {
        #[derive(Deserialize)]
        struct Message {
            content: Option<String>,
        }
        #[derive(Deserialize)]
        struct Choice {
            message: Message,
        }
        #[derive(Deserialize)]
        struct Response {
            choices: Vec<Choice>,
            usage: Option<Usage>,
        }
        let request = json!({
            "model": model,
            "messages": [{ "role": "user", "content": prompt }],
            "max_completion_tokens": params.max_tokens,
            "frequency_penalty": decimal(params.repeat_penalty),
        });
        let Response { choices, usage } = post(&self.0, "/v1/chat/completions", request).await?;
        Ok(inferred(choices.into_iter().next().and_then(|choice| choice.message.content).unwrap_or_default(), usage))
    }

    async fn embed(&self, model: &str, texts: &[String]) -> Result<EmbeddingsResult, String> {
        #[derive(Deserialize)]
        struct Item {
            index: Option<usize>,
            embedding: Vec<f32>,
        }
        #[derive(Deserialize)]
        struct Response {
            data: Vec<Item>,
            usage: Option<Usage>,
        }
        let request = json!({ "model": model, "input": texts });
        let Response { mut data, usage } = post(&self.0, "/v1/embeddings", request).await?;
        data.sort_by_key(|item| item.index);
        Ok(embedded(data.into_iter().map(|item| item.embedding).collect(), usage))
    }
}

pub fn new(address: Address, protocol: Protocol) -> Box<dyn Engine> {
    match protocol {
        Protocol::Spin => Box::new(Spin(Service::new(address, &SPIN))),
        Protocol::OpenAi => Box::new(OpenAi(Service::new(address, &OPEN_AI))),
    }
}
