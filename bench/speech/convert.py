"""Converts a Whisper model for whisper.cpp, or a SmolLM2 model for llama.cpp, without PyTorch.

Usage: convert.py HUGGING_FACE_DIRECTORY OUTPUT
"""

import json
import struct
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

GGML_TYPES = {"F32": 0, "F16": 1, "BF16": 30}
GGUF_ALIGNMENT = 32

# Replacements in tensor names, applied in order.
WHISPER_NAMES = {
    "layers": "blocks", "self_attn": "attn", "encoder_attn": "cross_attn",
    "q_proj": "query", "k_proj": "key", "v_proj": "value", "out_proj": "out", "fc1": "mlp.0", "fc2": "mlp.2",
    "layer_norm": "ln", "final_ln": "mlp_ln", "encoder.ln": "encoder.ln_post",
    "embed_positions.weight": "positional_embedding", "embed_tokens": "token_embedding",
}
LLAMA_NAMES = {
    "layers": "blk", "embed_tokens": "token_embd", "model.norm": "output_norm",
    "input_layernorm": "attn_norm", "post_attention_layernorm": "ffn_norm",
    "self_attn.o": "attn_output", "self_attn.": "attn_", "mlp.": "ffn_", "_proj": "",
}


@dataclass
class Tensor:
    name: str
    dtype: str
    shape: list[int]
    data: bytes


def read_json(path: Path) -> Any:
    return json.loads(path.read_bytes())


def read_tensors(directory: Path, renames: dict[str, str]) -> Iterator[Tensor]:
    content = (directory / "model.safetensors").read_bytes()
    base = 8 + int.from_bytes(content[:8], "little")
    index = json.loads(content[8:base])
    index.pop("__metadata__", None)
    for name, entry in index.items():
        for old, new in renames.items():
            name = name.replace(old, new)
        start, end = entry["data_offsets"]
        yield Tensor(name.removeprefix("model."), entry["dtype"], entry["shape"], content[base + start : base + end])


def pack(code: str, *values: float) -> bytes:
    return struct.pack(f"<{len(values)}{code}", *values)


def whisper(directory: Path, config: dict[str, Any]) -> Iterator[bytes]:
    """Yields the input of whisper-quantize, which leaves the convolutions as they are."""
    sizes = ["vocab_size", "max_source_positions", "d_model", "encoder_attention_heads", "encoder_layers"]
    sizes += ["max_target_positions", "d_model", "decoder_attention_heads", "decoder_layers", "num_mel_bins"]
    yield b"lmgg" + pack("i", *(config[key] for key in sizes), GGML_TYPES["F16"])

    filters = read_json(directory / "preprocessor_config.json")["mel_filters"]
    yield pack("i", len(filters), len(filters[0]))
    yield from (pack("f", *row) for row in filters)

    # Byte-level BPE writes the invisible bytes as the code points from 256 on.
    invisible = dict(enumerate((byte for byte in range(256) if byte == ord(" ") or not chr(byte).isprintable()), 256))
    vocabulary = read_json(directory / "vocab.json")
    yield pack("i", len(vocabulary))
    for token in sorted(vocabulary, key=vocabulary.get):
        yield pack("i", len(token)) + token.translate(invisible).encode("latin-1")

    for t in read_tensors(directory, WHISPER_NAMES):
        if ".conv" in t.name and t.name.endswith(".bias"):
            t.shape.append(1)
        elif ".conv" in t.name:
            t.dtype, t.data = "F16", pack("e", *memoryview(t.data).cast("f"))
        yield pack("i", len(t.shape), len(t.name), GGML_TYPES[t.dtype], *reversed(t.shape)) + t.name.encode() + t.data


def gguf_string(text: str) -> bytes:
    return pack("Q", len(text.encode())) + text.encode()


def gguf_value(value: int | float | str | list[str] | list[int]) -> bytes:
    """Returns a GGUF type code followed by the value."""
    if isinstance(value, int):
        return pack("I", 4, value)
    if isinstance(value, float):
        return pack("I", 6) + pack("f", value)
    if isinstance(value, str):
        return pack("I", 8) + gguf_string(value)
    items = b"".join(gguf_string(item) if isinstance(item, str) else pack("i", item) for item in value)
    return pack("I", 9, 8 if isinstance(value[0], str) else 5) + pack("Q", len(value)) + items


def llama_metadata(directory: Path, config: dict[str, Any]) -> dict[str, Any]:
    tokenizer = read_json(directory / "tokenizer.json")
    vocabulary = tokenizer["model"]["vocab"]
    special = {token["id"] for token in tokenizer["added_tokens"]}
    normal, control = 1, 3
    return {
        "general.architecture": "llama",
        "llama.context_length": config["max_position_embeddings"],
        "llama.embedding_length": config["hidden_size"],
        "llama.block_count": config["num_hidden_layers"],
        "llama.feed_forward_length": config["intermediate_size"],
        "llama.attention.head_count": config["num_attention_heads"],
        "llama.attention.head_count_kv": config["num_key_value_heads"],
        "llama.attention.layer_norm_rms_epsilon": config["rms_norm_eps"],
        "llama.rope.freq_base": float(config["rope_theta"]),
        "tokenizer.ggml.model": "gpt2",
        "tokenizer.ggml.pre": "smollm",
        "tokenizer.ggml.tokens": sorted(vocabulary, key=vocabulary.get),
        "tokenizer.ggml.token_type": [control if i in special else normal for i in range(len(vocabulary))],
        "tokenizer.ggml.merges": tokenizer["model"]["merges"],
        "tokenizer.ggml.bos_token_id": config["bos_token_id"],
        "tokenizer.ggml.eos_token_id": config["eos_token_id"],
        "tokenizer.chat_template": read_json(directory / "tokenizer_config.json")["chat_template"],
    }


def interleave_heads(t: Tensor, head_size: int) -> bytes:
    """Reorders rows for rotary embeddings: Transformers pairs the two halves of a head, and llama.cpp adjacent rows."""
    row_size, half = len(t.data) // t.shape[0], head_size // 2
    rows = (head + i + side for head in range(0, t.shape[0], head_size) for i in range(half) for side in (0, half))
    return b"".join(t.data[row * row_size : (row + 1) * row_size] for row in rows)


def aligned(data: bytes) -> bytes:
    return data + bytes(-len(data) % GGUF_ALIGNMENT)


def llama(directory: Path, config: dict[str, Any]) -> Iterator[bytes]:
    """Yields a GGUF file of version 3."""
    metadata, tensors = llama_metadata(directory, config), list(read_tensors(directory, LLAMA_NAMES))
    header = [b"GGUF", pack("I", 3), pack("Q", len(tensors), len(metadata))]
    header += (gguf_string(key) + gguf_value(value) for key, value in metadata.items())
    offset = 0
    for t in tensors:
        if len(t.shape) == 1:  # norms must be F32, whose upper half is BF16
            t.dtype, t.data = "F32", pack("I", *(bits << 16 for bits in memoryview(t.data).cast("H")))
        elif ".attn_q." in t.name or ".attn_k." in t.name:
            t.data = interleave_heads(t, config["hidden_size"] // config["num_attention_heads"])
        t.data = aligned(t.data)
        header += [gguf_string(t.name), pack("I", len(t.shape)), pack("Q", *reversed(t.shape))]
        header += [pack("I", GGML_TYPES[t.dtype]), pack("Q", offset)]
        offset += len(t.data)
    yield aligned(b"".join(header))
    yield from (t.data for t in tensors)


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    directory = Path(sys.argv[1])
    config = read_json(directory / "config.json")
    with open(sys.argv[2], "wb") as output:
        output.writelines({"whisper": whisper, "llama": llama}[config["model_type"]](directory, config))


if __name__ == "__main__":
    main()
