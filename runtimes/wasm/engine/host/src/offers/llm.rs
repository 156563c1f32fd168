// SPDX-License-Identifier: Apache-2.0
//! Spin's interface for language models. Its two versions have the same functions and types.
use super::Offers;
pub use super::fermyon::spin2_0_0::llm as wit;
use crate::ffi::Config;
use crate::remote::llm::Engine;
use crate::{runtime_config, trace};
use wit::{EmbeddingsResult, Error, InferencingParams, InferencingResult};

const DEFAULTS: InferencingParams = InferencingParams {
    max_tokens: 100,
    repeat_penalty: 1.1,
    repeat_penalty_last_n_token_count: 64,
    temperature: 0.8,
    top_k: 40,
    top_p: 0.9,
};

fn engine(config: &Config, model: &str) -> Result<&'static dyn Engine, Error> {
    if !config.models().iter().any(|allowed| allowed == model) {
        let message = format!("the component may not use the model '{model}': add it to ai_models in spin.toml");
        return Err(Error::InvalidInput(message));
    }
    runtime_config::llm().ok_or_else(|| Error::RuntimeError(runtime_config::NO_LOCAL_MODELS.into()))
}

impl wit::Host for Offers<'_> {
    async fn infer(
        &mut self, model: String, prompt: String, params: Option<InferencingParams>,
    ) -> Result<InferencingResult, Error> {
        let request = engine(self.config, &model)?.infer(&model, &prompt, params.unwrap_or(DEFAULTS));
        trace::call("spin_llm.infer", request).await.map_err(Error::RuntimeError)
    }

    async fn generate_embeddings(&mut self, model: String, texts: Vec<String>) -> Result<EmbeddingsResult, Error> {
        let request = engine(self.config, &model)?.embed(&model, &texts);
        trace::call("spin_llm.generate_embeddings", request).await.map_err(Error::RuntimeError)
    }
}
