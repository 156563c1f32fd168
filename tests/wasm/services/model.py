# SPDX-License-Identifier: Apache-2.0
"""model.py OUT: downloads SmolLM2 and converts it for llama.cpp, whose own converter needs PyTorch."""

import json
import sys
import tempfile
from pathlib import Path

import gguf
import numpy
from huggingface_hub import hf_hub_download


def download(name):
    with tempfile.TemporaryDirectory() as directory:
        return Path(hf_hub_download("HuggingFaceTB/SmolLM2-135M-Instruct", name, local_dir=directory)).read_bytes()


def add_vocabulary(out, tokenizer):
    vocabulary, special = tokenizer["model"]["vocab"], {token["content"] for token in tokenizer["added_tokens"]}
    tokens = sorted(vocabulary, key=vocabulary.get)
    out.add_tokenizer_model("gpt2")
    out.add_tokenizer_pre("smollm")
    out.add_token_list(tokens)
    out.add_token_types([gguf.TokenType.CONTROL if token in special else gguf.TokenType.NORMAL for token in tokens])
    out.add_token_merges(tokenizer["model"]["merges"])


def add_tensors(out, config, safetensors):
    names = gguf.get_tensor_name_map(gguf.MODEL_ARCH.LLAMA, config["num_hidden_layers"])
    heads = {"q_proj": config["num_attention_heads"], "k_proj": config["num_key_value_heads"]}
    start = 8 + int.from_bytes(safetensors[:8], "little")
    header = json.loads(safetensors[8:start])
    header.pop("__metadata__", None)
    for name, entry in header.items():
        bfloats = numpy.ndarray(entry["shape"], "<u2", safetensors, start + entry["data_offsets"][0])
        tensor = (bfloats.astype("<u4") << 16).view("<f4")
        if count := heads.get(name.split(".")[-2]):  # llama.cpp interleaves the two halves of each rotary head.
            tensor = tensor.reshape(count, 2, -1, tensor.shape[1]).swapaxes(1, 2).reshape(tensor.shape)
        out.add_tensor(names.get_name(name, (".weight",)), tensor if tensor.ndim == 1 else tensor.astype("<f2"))


def main():
    config, out = json.loads(download("config.json")), gguf.GGUFWriter(sys.argv[1], "llama")
    out.add_context_length(config["max_position_embeddings"])
    out.add_embedding_length(config["hidden_size"])
    out.add_feed_forward_length(config["intermediate_size"])
    out.add_block_count(config["num_hidden_layers"])
    out.add_head_count(config["num_attention_heads"])
    out.add_head_count_kv(config["num_key_value_heads"])
    out.add_layer_norm_rms_eps(config["rms_norm_eps"])
    out.add_rope_freq_base(config["rope_theta"])
    out.add_bos_token_id(config["bos_token_id"])
    out.add_eos_token_id(config["eos_token_id"])
    add_vocabulary(out, json.loads(download("tokenizer.json")))
    add_tensors(out, config, download("model.safetensors"))
    out.write_header_to_file()
    out.write_kv_data_to_file()
    out.write_tensors_to_file()
    out.close()


main()
