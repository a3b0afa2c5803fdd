"""The graphs of a FastConformer encoder (arXiv:2305.05084), which Canary and Parakeet both have.

They take one utterance at a time, so they need no batch dimension.
"""

from typing import Any

import numpy as np
from features import HEAD_WIDTH, HEADS, MAX_FRAMES, WIDTH, sinusoids
from graph import NORM_EPSILON, Graph
from onnx import TensorProto

STAGE_LAYERS, KERNEL_SIZE = 2, 9
# These are features.encoder_inputs. The input of a later stage is the output of the previous one.
INPUTS = {"input": TensorProto.FLOAT} | dict.fromkeys(("first", "last", "distances"), TensorProto.INT64)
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


def subsample(g: Graph, x: str, prefix: str) -> str:
    """Turns eight frames of the spectrogram into one vector."""

    def convolve(x: str, layer: int, **attributes: Any) -> str:
        name = f"{prefix}.subsampling.layers.{layer}"
        return g.op("Conv", x, g.weights[name + ".weight"], g.weights[name + ".bias"], **attributes)

    halve = {"strides": [2, 2], "pads": [1, 1, 1, 1]}
    x = g.op("Relu", convolve(x, 0, **halve))
    for layer in (2, 5):
        x = g.op("Relu", convolve(convolve(x, layer, group=256, **halve), layer + 1))
    return g.linear(g.reshape(g.op("Transpose", x, perm=[0, 2, 1, 3]), -1, 4096), prefix + ".subsampling.linear")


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
    bias = w[name + ".norm.bias"] + (g.bias(name + ".depthwise_conv") - w[name + ".norm.running_mean"]) * scale
    x = g.op("Conv", x, kernel, bias, group=WIDTH, pads=[0, KERNEL_SIZE // 2, 0, KERNEL_SIZE // 2])
    return g.linear(g.silu(g.op("Transpose", g.reshape(x, WIDTH, -1))), name + ".pointwise_conv2")


def encoder_stage(g: Graph, prefix: str, stage: int) -> str:
    """Returns the output of STAGE_LAYERS layers. prefix is the encoder's name in the checkpoint."""
    x = subsample(g, "input", prefix) if stage == 0 else "input"
    for i in range(stage * STAGE_LAYERS, (stage + 1) * STAGE_LAYERS):
        layer = f"{prefix}.layers.{i}"
        for module, name, norm in (
            (feed_forward, "feed_forward1", "feed_forward1"), (relative_attention, "self_attn", "self_att"),
            (convolution, "conv", "conv"), (feed_forward, "feed_forward2", "feed_forward2"),
        ):
            x = g.op("Add", x, module(g, g.norm(x, f"{layer}.norm_{norm}"), f"{layer}.{name}"))
        x = g.norm(x, layer + ".norm_out")
    return x
