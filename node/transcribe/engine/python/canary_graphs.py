"""The graphs of NVIDIA's Canary: a FastConformer encoder (arXiv:2305.05084) and a Transformer decoder.

They take one utterance at a time, so they need no batch dimension.
"""

from typing import Any

import numpy as np
from features import ENCODER_STAGES, HEAD_WIDTH, HEADS, MAX_FRAMES, WIDTH, sinusoids
from graph import NORM_EPSILON, Graph
from onnx import TensorProto

ENCODER_LAYERS, DECODER_LAYERS, KERNEL_SIZE = 32, 8, 9
ATTENTION_SCALE = np.array(HEAD_WIDTH**-0.5, np.float32)
# The axes of queries and values are head, time and feature. Keys have the last two swapped.
VALUE_AXES, KEY_AXES = [1, 0, 2], [1, 2, 0]


def heads(g: Graph, x: str, axes: list[int]) -> str:
    return g.op("Transpose", g.reshape(x, -1, HEADS, HEAD_WIDTH), perm=axes)


def project(g: Graph, x: str, name: str, parts: str) -> list[str]:
    """Returns those of the query, key and value whose initials are in parts."""
    outputs = g.split(g.linear(x, *(f"{name}.{part}_proj" for part in parts)), len(parts))
    return [heads(g, x, KEY_AXES if part == "k" else VALUE_AXES) for part, x in zip(parts, outputs, strict=True)]


def attend(g: Graph, scores: str, values: str, name: str) -> tuple[str, str]:
    """Returns the output of an attention module, and its weights."""
    weights = g.op("Softmax", g.op("Mul", scores, ATTENTION_SCALE))
    mixed = g.op("Transpose", g.op("MatMul", weights, values), perm=VALUE_AXES)
    return g.linear(g.reshape(mixed, -1, WIDTH), name + ".o_proj"), weights


def subsample(g: Graph, x: str) -> str:
    """Turns eight frames of the spectrogram into one vector."""

    def convolve(x: str, layer: int, **attributes: Any) -> str:
        name = f"model.encoder.subsampling.layers.{layer}"
        return g.op("Conv", x, g.weights[name + ".weight"], g.weights[name + ".bias"], **attributes)

    halve = {"strides": [2, 2], "pads": [1, 1, 1, 1]}
    x = g.op("Relu", convolve(x, 0, **halve))
    for layer in (2, 5):
        x = g.op("Relu", convolve(convolve(x, layer, group=256, **halve), layer + 1))
    return g.linear(g.reshape(g.op("Transpose", x, perm=[0, 2, 1, 3]), -1, 4096), "model.encoder.subsampling.linear")


def feed_forward(g: Graph, x: str, name: str) -> str:
    return g.linear(g.silu(g.linear(x, name + ".linear1")), name + ".linear2", scale=0.5)


def relative_attention(g: Graph, x: str, name: str) -> str:
    """Self-attention with relative positions (arXiv:1901.02860, section 3.3), whose keys are computed here."""
    query, keys, values = project(g, x, name, "qkv")

    def scores(bias: str, keys: str) -> str:
        return g.op("MatMul", g.op("Add", query, g.weights[f"{name}.{bias}"][:, None, :]), keys)

    positions = np.stack(sinusoids(np.arange(MAX_FRAMES - 1, -MAX_FRAMES, -1)), axis=-1).reshape(-1, WIDTH)
    table = (g.weights[name + ".relative_k_proj.weight"] @ positions.T).reshape(HEADS, HEAD_WIDTH, -1)
    by_distance = scores("bias_v", g.op("Slice", table, "first", "last", np.array([2], np.int64)))
    total = g.op("Add", scores("bias_u", keys), g.op("GatherElements", by_distance, "distances", axis=2))
    return attend(g, total, values, name)[0]


def convolution(g: Graph, x: str, name: str) -> str:
    """The batch normalisation is folded into the depthwise convolution."""
    w = g.weights
    value, gate = g.split(g.linear(x, name + ".pointwise_conv1"), 2)
    x = g.reshape(g.op("Transpose", g.op("Mul", value, g.op("Sigmoid", gate))), 1, WIDTH, 1, -1)
    scale = w[name + ".norm.weight"] / np.sqrt(w[name + ".norm.running_var"] + NORM_EPSILON)
    kernel = (w[name + ".depthwise_conv.weight"] * scale[:, None, None])[:, :, None, :]
    bias = w[name + ".norm.bias"] + (w[name + ".depthwise_conv.bias"] - w[name + ".norm.running_mean"]) * scale
    x = g.op("Conv", x, kernel, bias, group=WIDTH, pads=[0, KERNEL_SIZE // 2, 0, KERNEL_SIZE // 2])
    return g.linear(g.silu(g.op("Transpose", g.reshape(x, WIDTH, -1))), name + ".pointwise_conv2")


def encoder(g: Graph, stage: int) -> None:
    """Takes features.encoder_inputs, with the previous stage's output as its input.

    The last stage returns the keys and values of the audio for each layer of the decoder.
    """
    x, layers = subsample(g, "input") if stage == 0 else "input", ENCODER_LAYERS // ENCODER_STAGES
    for i in range(stage * layers, (stage + 1) * layers):
        layer = f"model.encoder.layers.{i}"
        for module, name, norm in (
            (feed_forward, "feed_forward1", "feed_forward1"), (relative_attention, "self_attn", "self_att"),
            (convolution, "conv", "conv"), (feed_forward, "feed_forward2", "feed_forward2"),
        ):
            x = g.op("Add", x, module(g, g.norm(x, f"{layer}.norm_{norm}"), f"{layer}.{name}"))
        x = g.norm(x, layer + ".norm_out")
    outputs = [x]
    if stage == ENCODER_STAGES - 1:
        names = [f"model.decoder.layers.{i}.encoder_attn" for i in range(DECODER_LAYERS)]
        outputs = [y for name in names for y in project(g, x, name, "kv")]
    g.save({"input": TensorProto.FLOAT} | dict.fromkeys(("first", "last", "distances"), TensorProto.INT64), outputs)


def decoder(g: Graph) -> None:
    """Takes the next tokens, the encoder's outputs (audioN), and the keys and values of the earlier tokens (textN).

    For each token, it returns the scores of its successors and its attention to the audio. The new textN follow.
    """
    x = g.op("Add", g.op("Gather", g.weights["model.decoder.embed_tokens.weight"], "tokens"), "positions")
    x, text, attention = g.norm(x, "model.decoder.embedding_layernorm"), [], []
    for i in range(DECODER_LAYERS):
        layer = f"model.decoder.layers.{i}"
        query, keys, values = project(g, g.norm(x, layer + ".input_layernorm"), layer + ".self_attn", "qkv")
        text += [g.op("Concat", f"text{2 * i}", keys, axis=2), g.op("Concat", f"text{2 * i + 1}", values, axis=1)]
        scores = g.op("Add", g.op("MatMul", query, text[-2]), "mask")
        x = g.op("Add", x, attend(g, scores, text[-1], layer + ".self_attn")[0])

        query = project(g, g.norm(x, layer + ".post_attention_layernorm"), layer + ".encoder_attn", "q")[0]
        y, weights = attend(g, g.op("MatMul", query, f"audio{2 * i}"), f"audio{2 * i + 1}", layer + ".encoder_attn")
        x = g.op("Add", x, y)
        attention.append(weights)

        y = g.op("Relu", g.linear(g.norm(x, layer + ".final_layernorm"), layer + ".mlp.fc1"))
        x = g.op("Add", x, g.linear(y, layer + ".mlp.fc2"))
    scores = g.op("LogSoftmax", g.linear(g.norm(x, "model.decoder.norm"), "proj_out"))
    floats = ["positions", "mask"] + [f"{kind}{i}" for kind in ("audio", "text") for i in range(2 * DECODER_LAYERS)]
    inputs = {"tokens": TensorProto.INT64} | dict.fromkeys(floats, TensorProto.FLOAT)
    g.save(inputs, [scores, g.op("Concat", *attention, axis=0), *text])
