"""Converts NVIDIA's Parakeet TDT from safetensors to ONNX graphs with integer weights.

usage: convert.py MODEL.safetensors DIRECTORY

The encoder is a FastConformer (arXiv:2305.05084), and the decoder a token-and-duration transducer (arXiv:2304.06795).
The graphs take one utterance at a time, so they need neither a batch dimension nor masks.
"""

import json
import sys
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray
from onnx import TensorProto, helper, numpy_helper

LAYERS, WIDTH, HEADS, HEAD_WIDTH, KERNEL_SIZE = 24, 1024, 8, 128, 9
NORM_EPSILON = 1e-5
# Weights have 7 bits, because without VNNI an x86 CPU adds two products in 16 bits, which 8 bits could overflow.
MAX_WEIGHT = 63
# Larger constants go to a file beside the graph, so that the conversion holds only one of them in memory.
INLINE_SIZE = 1024
PAGE_SIZE = 4096


class Weights:
    """The float32 tensors of a safetensors file."""

    def __init__(self, path: Path) -> None:
        self.path = path
        with path.open("rb") as file:
            size = int.from_bytes(file.read(8), "little")
            self.index, self.start = json.loads(file.read(size)), 8 + size

    def __getitem__(self, name: str) -> NDArray[Any]:
        begin, end = self.index[name]["data_offsets"]
        values = np.fromfile(self.path, "<f4", count=(end - begin) // 4, offset=self.start + begin)
        return values.reshape(self.index[name]["shape"])


class Graph:
    """Builds NAME.onnx and NAME.data. Methods take and return the names of values."""

    def __init__(self, weights: Weights, directory: Path, name: str) -> None:
        self.weights, self.path = weights, directory / f"{name}.onnx"
        self.data = self.path.with_suffix(".data").open("wb")
        self.nodes: list[Any] = []
        self.constants: list[Any] = []

    def constant(self, value: NDArray[Any]) -> str:
        name = f"c{len(self.constants)}"
        if value.nbytes <= INLINE_SIZE:
            self.constants.append(numpy_helper.from_array(value, name))
            return name
        tensor = TensorProto(name=name, dims=value.shape, data_type=helper.np_dtype_to_tensor_dtype(value.dtype))
        tensor.data_location = TensorProto.EXTERNAL
        self.data.write(bytes(-self.data.tell() % PAGE_SIZE))
        place = {"location": Path(self.data.name).name, "offset": self.data.tell(), "length": value.nbytes}
        for key, field in place.items():
            tensor.external_data.add(key=key, value=str(field))
        self.data.write(value.tobytes())
        self.constants.append(tensor)
        return name

    def op(self, kind: str, *inputs: str | NDArray[Any], **attributes: Any) -> str:
        names = [i if isinstance(i, str) else self.constant(i) for i in inputs]
        output = f"v{len(self.nodes)}"
        self.nodes.append(helper.make_node(kind, names, [output], **attributes))
        return output

    def split(self, x: str, parts: int) -> list[str]:
        outputs = [f"v{len(self.nodes)}_{i}" for i in range(parts)]
        self.nodes.append(helper.make_node("Split", [x], outputs, axis=-1, num_outputs=parts))
        return outputs

    def reshape(self, x: str, *shape: int) -> str:
        return self.op("Reshape", x, np.array(shape, np.int64))

    def multiply(self, x: str, weight: NDArray[Any]) -> str:
        """Returns x times the transpose of weight, in integers.

        The operator quantises all of x with one scale, so its rows are normalised first. Otherwise a frame with an
        outlier would cost all frames their precision.
        """
        columns = weight.reshape(len(weight), -1).T
        scales = np.maximum(np.abs(columns).max(axis=0) / MAX_WEIGHT, 1e-12)
        peaks = self.op("ReduceMax", self.op("Abs", x), np.array([-1], np.int64))
        peaks = self.op("Max", peaks, np.array(1e-12, np.float32))
        product = self.op(
            "DynamicQuantizeMatMul", self.op("Div", x, peaks), np.rint(columns / scales).astype(np.int8), scales,
            domain="com.microsoft",
        )
        return self.op("Mul", product, peaks)

    def linear(self, x: str, name: str) -> str:
        x = self.multiply(x, self.weights[name + ".weight"])
        return self.op("Add", x, self.weights[name + ".bias"]) if name + ".bias" in self.weights.index else x

    def norm(self, x: str, name: str) -> str:
        weight, bias = self.weights[name + ".weight"], self.weights[name + ".bias"]
        return self.op("LayerNormalization", x, weight, bias, epsilon=NORM_EPSILON)

    def silu(self, x: str) -> str:
        return self.op("Mul", x, self.op("Sigmoid", x))

    def save(self, inputs: dict[str, int], outputs: list[str]) -> None:
        graph = helper.make_graph(
            self.nodes, self.path.stem, [helper.make_tensor_value_info(n, kind, None) for n, kind in inputs.items()],
            [helper.make_tensor_value_info(n, TensorProto.FLOAT, None) for n in outputs], self.constants,
        )
        versions = [helper.make_opsetid("", 18), helper.make_opsetid("com.microsoft", 1)]
        self.path.write_bytes(helper.make_model(graph, opset_imports=versions, ir_version=8).SerializeToString())
        self.data.close()


def subsample(g: Graph, x: str) -> str:
    """Turns eight frames of the spectrogram into one vector."""

    def convolve(x: str, layer: int, **attributes: Any) -> str:
        name = f"encoder.subsampling.layers.{layer}"
        return g.op("Conv", x, g.weights[name + ".weight"], g.weights[name + ".bias"], **attributes)

    halve = {"strides": [2, 2], "pads": [1, 1, 1, 1]}
    x = g.op("Relu", convolve(x, 0, **halve))
    for layer in (2, 5):
        x = g.op("Relu", convolve(convolve(x, layer, group=256, **halve), layer + 1))
    return g.linear(g.reshape(g.op("Transpose", x, perm=[0, 2, 1, 3]), -1, 4096), "encoder.subsampling.linear")


def feed_forward(g: Graph, x: str, name: str) -> str:
    return g.multiply(g.silu(g.linear(x, name + ".linear1")), g.weights[name + ".linear2.weight"] / 2)


def attention(g: Graph, x: str, name: str) -> str:
    """Self-attention with relative positions (arXiv:1901.02860, section 3.3)."""

    def heads(x: str, projection: str, order: list[int]) -> str:
        return g.op("Transpose", g.reshape(g.linear(x, f"{name}.{projection}"), -1, HEADS, HEAD_WIDTH), perm=order)

    query = heads(x, "q_proj", [1, 0, 2])

    def scores(bias: str, keys: str) -> str:
        return g.op("MatMul", g.op("Add", query, g.weights[f"{name}.{bias}"][:, None, :]), keys)

    by_distance = scores("bias_v", heads("positions", "relative_k_proj", [1, 2, 0]))
    by_content = scores("bias_u", heads(x, "k_proj", [1, 2, 0]))
    total = g.op("Add", by_content, g.op("GatherElements", by_distance, "distances", axis=2))
    weights = g.op("Softmax", g.op("Mul", total, np.array(HEAD_WIDTH**-0.5, np.float32)))
    mixed = g.op("Transpose", g.op("MatMul", weights, heads(x, "v_proj", [1, 0, 2])), perm=[1, 0, 2])
    return g.linear(g.reshape(mixed, -1, WIDTH), name + ".o_proj")


def convolution(g: Graph, x: str, name: str) -> str:
    """The batch normalisation is folded into the depthwise convolution."""
    w = g.weights
    value, gate = g.split(g.linear(x, name + ".pointwise_conv1"), 2)
    x = g.reshape(g.op("Transpose", g.op("Mul", value, g.op("Sigmoid", gate))), 1, WIDTH, 1, -1)
    scale = w[name + ".norm.weight"] / np.sqrt(w[name + ".norm.running_var"] + NORM_EPSILON)
    kernel = (w[name + ".depthwise_conv.weight"] * scale[:, None, None])[:, :, None, :]
    bias = w[name + ".norm.bias"] - w[name + ".norm.running_mean"] * scale
    x = g.op("Conv", x, kernel, bias, group=WIDTH, pads=[0, KERNEL_SIZE // 2, 0, KERNEL_SIZE // 2])
    return g.linear(g.silu(g.op("Transpose", g.reshape(x, WIDTH, -1))), name + ".pointwise_conv2")


def encoder(g: Graph) -> None:
    x = subsample(g, "spectrogram")
    for i in range(LAYERS):
        for module, name, norm in (
            (feed_forward, "feed_forward1", "feed_forward1"), (attention, "self_attn", "self_att"),
            (convolution, "conv", "conv"), (feed_forward, "feed_forward2", "feed_forward2"),
        ):
            x = g.op("Add", x, module(g, g.norm(x, f"encoder.layers.{i}.norm_{norm}"), f"encoder.layers.{i}.{name}"))
        x = g.norm(x, f"encoder.layers.{i}.norm_out")
    inputs = {"spectrogram": TensorProto.FLOAT, "positions": TensorProto.FLOAT, "distances": TensorProto.INT64}
    g.save(dict(inputs), [g.linear(x, "encoder_projector")])


def predictor(g: Graph) -> None:
    """One step of the two LSTM layers. The state is the output and the cell of each."""
    x, state = g.op("Gather", g.weights["decoder.embedding.weight"], "token"), g.split("state", 4)
    for i in range(2):
        w = {part: g.weights[f"decoder.lstm.{part}_l{i}"] for part in ("weight_ih", "weight_hh", "bias_ih", "bias_hh")}
        product = g.multiply(g.op("Concat", x, state[2 * i], axis=-1), np.hstack([w["weight_ih"], w["weight_hh"]]))
        admit, forget, candidate, output = g.split(g.op("Add", product, w["bias_ih"] + w["bias_hh"]), 4)
        kept = g.op("Mul", g.op("Sigmoid", forget), state[2 * i + 1])
        cell = g.op("Add", kept, g.op("Mul", g.op("Sigmoid", admit), g.op("Tanh", candidate)))
        x = g.op("Mul", g.op("Sigmoid", output), g.op("Tanh", cell))
        state[2 * i : 2 * i + 2] = x, cell
    outputs = [g.linear(x, "decoder.decoder_projector"), g.op("Concat", *state, axis=-1)]
    g.save({"token": TensorProto.INT64, "state": TensorProto.FLOAT}, outputs)


def joint(g: Graph) -> None:
    g.save({"sum": TensorProto.FLOAT}, [g.linear(g.op("Relu", "sum"), "joint.head")])


if __name__ == "__main__":
    for build in (encoder, predictor, joint):
        build(Graph(Weights(Path(sys.argv[1])), Path(sys.argv[2]), build.__name__))
