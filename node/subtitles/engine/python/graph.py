"""Writes ONNX graphs with integer weights."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray
from onnx import TensorProto, helper, numpy_helper

NORM_EPSILON = 1e-5
# Weights have 7 bits, because without VNNI an x86 CPU adds two products in 16 bits, which 8 bits could overflow.
MAX_WEIGHT = 63
# Larger constants go to a file beside the graph, so that the conversion holds only one of them in memory.
INLINE_SIZE = 1024
PAGE_SIZE = 4096


class Graph:
    """Builds NAME.onnx and NAME.data. Methods take and return the names of values."""

    def __init__(self, weights: Mapping[str, NDArray[Any]], directory: Path, name: str) -> None:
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

    def bias(self, name: str) -> NDArray[Any]:
        """Returns zeros for a layer that has no bias."""
        bias = self.weights.get(name + ".bias")
        return np.zeros(len(self.weights[name + ".weight"]), np.float32) if bias is None else bias

    def linear(self, x: str, *names: str, scale: float = 1) -> str:
        """Returns the outputs of the named layers side by side."""
        product = self.multiply(x, np.concatenate([self.weights[name + ".weight"] for name in names]) * scale)
        bias = np.concatenate([self.bias(name) for name in names])
        return self.op("Add", product, bias * scale) if bias.any() else product

    def norm(self, x: str, name: str) -> str:
        weight, bias = self.weights[name + ".weight"], self.weights[name + ".bias"]
        return self.op("LayerNormalization", x, weight, bias, epsilon=NORM_EPSILON)

    def silu(self, x: str) -> str:
        return self.op("Mul", x, self.op("Sigmoid", x))

    def save(self, inputs: Mapping[str, int], outputs: list[str]) -> None:
        graph = helper.make_graph(
            self.nodes, self.path.stem, [helper.make_tensor_value_info(n, kind, None) for n, kind in inputs.items()],
            [helper.make_tensor_value_info(n, TensorProto.FLOAT, None) for n in outputs], self.constants,
        )
        versions = [helper.make_opsetid("", 18), helper.make_opsetid("com.microsoft", 1)]
        self.path.write_bytes(helper.make_model(graph, opset_imports=versions, ir_version=8).SerializeToString())
        self.data.close()
