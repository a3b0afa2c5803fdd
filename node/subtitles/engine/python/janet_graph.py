"""JaNet, the convolutional speaker encoder of the package jadia."""

import numpy as np
from graph import Graph
from onnx import TensorProto

# The 192 rows of a spectrogram are this many steps at the second convolution.
STEPS = 32


def encoder(g: Graph) -> None:
    """The input has the axes window, channel, band and time.

    The output is the last hidden layer before its activation, as for x-vectors. It confuses fewer distant voices than
    the model's own output.
    """

    def layer(kind: str, x: str, name: str, **attributes: object) -> str:
        return g.op(kind, x, g.weights[name + ".weight"], g.weights[name + ".bias"], **attributes)

    def batch_norm(x: str, name: str) -> str:
        parts = (".weight", ".bias", ".running_mean", ".running_var")
        return g.op("BatchNormalization", x, *(g.weights[name + part] for part in parts))

    def halve(x: str) -> str:
        return g.op("AveragePool", x, kernel_shape=[2, 2], strides=[2, 2])

    x = g.op("Relu", layer("Conv", "bands", "conv1.0", strides=[1, 3], pads=[1, 3, 1, 3]))
    x = layer("Conv", halve(batch_norm(x, "conv1.2")), "conv2.conv", pads=[1, 1, 1, 1])
    x = g.op("Relu", batch_norm(x, "conv2.bn"))
    correlations = g.op("MatMul", x, g.op("Transpose", x, perm=[0, 1, 3, 2]))
    weighted = g.op("Mul", correlations, g.weights["conv2.alignment.weights"] / STEPS**0.5)
    x = halve(batch_norm(g.op("Add", x, g.op("ReduceSum", weighted, np.array([-1], np.int64))), "conv2.bn2"))
    x = g.norm(g.op("Add", g.reshape(x, 0, 0, -1), g.weights["positional_embedding"]), "ln_post")
    x = g.reshape(g.op("MatMul", x, g.weights["collapsing_weights"]), 0, -1)
    g.save({"bands": TensorProto.FLOAT}, [layer("Gemm", x, "classification_head.0", transB=1)])
