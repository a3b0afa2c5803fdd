"""The graphs of NVIDIA's Parakeet: a FastConformer encoder and a token-and-duration transducer (arXiv:2304.06795)."""

import numpy as np
from conformer_graphs import INPUTS, encoder_stage
from features import PARAKEET_STAGES
from graph import Graph
from onnx import TensorProto


def encoder(g: Graph, stage: int) -> None:
    x = encoder_stage(g, "encoder", stage)
    g.save(INPUTS, [g.linear(x, "encoder_projector") if stage == PARAKEET_STAGES - 1 else x])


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
