"""Converts the downloaded models to ONNX graphs.

usage: convert.py DOWNLOADS DIRECTORY
"""

import shutil
import sys
import zipfile
from pathlib import Path
from typing import Any

import canary_graphs
import janet_graph
import numpy as np
import parakeet_graphs
from checkpoints import Safetensors, torch_archive, torch_checkpoint
from features import CANARY_STAGES, PARAKEET_STAGES
from graph import Graph
from numpy.typing import NDArray
from onnx import TensorProto

VOICE_LAYERS, VOICE_WIDTH = 3, 256


def voice(g: Graph) -> None:
    """Resemblyzer's speaker encoder (arXiv:1710.10467). Its input has the axes time, window and band."""

    def gates(name: str) -> NDArray[Any]:
        admit, forget, candidate, output = np.split(g.weights[name], 4)
        return np.concatenate([admit, output, forget, candidate])[None]  # the order of ONNX

    x = "bands"
    for i in range(VOICE_LAYERS):
        bias = np.hstack([gates(f"lstm.bias_ih_l{i}"), gates(f"lstm.bias_hh_l{i}")])
        x = g.op("LSTM", x, gates(f"lstm.weight_ih_l{i}"), gates(f"lstm.weight_hh_l{i}"), bias, hidden_size=VOICE_WIDTH)
        x = g.op("Squeeze", x, np.array([1], np.int64))
    x = g.op("Gemm", g.op("Gather", x, np.array(-1, np.int64)), g.weights["linear.weight"], g.weights["linear.bias"],
             transB=1)
    g.save({"bands": TensorProto.FLOAT}, [g.op("Relu", x)])


def canary(downloads: Path, directory: Path) -> None:
    shutil.copyfile(downloads / "canary-1b-v2-tokenizer.json", directory / "tokenizer.json")
    weights = Safetensors(downloads / "canary-1b-v2-model.safetensors")
    for stage in range(CANARY_STAGES):
        canary_graphs.encoder(Graph(weights, directory, f"encoder{stage}"), stage)
    canary_graphs.decoder(Graph(weights, directory, "decoder"))


def parakeet(downloads: Path, directory: Path) -> None:
    directory.mkdir()
    shutil.copyfile(downloads / "parakeet-tdt-0.6b-v3-tokenizer.json", directory / "tokenizer.json")
    weights = Safetensors(downloads / "parakeet-tdt-0.6b-v3-model.safetensors")
    for stage in range(PARAKEET_STAGES):
        parakeet_graphs.encoder(Graph(weights, directory, f"encoder{stage}"), stage)
    parakeet_graphs.predictor(Graph(weights, directory, "predictor"))
    parakeet_graphs.joint(Graph(weights, directory, "joint"))


def main(downloads: Path, directory: Path) -> None:
    canary(downloads, directory)
    parakeet(downloads, directory / "parakeet")
    shutil.copyfile(downloads / "pyannote-segmentation-3.0-model.onnx", directory / "segmentation.onnx")
    with zipfile.ZipFile(downloads / "Resemblyzer-0.1.4-py3-none-any.whl") as wheel:
        voice(Graph(torch_checkpoint(wheel.read("resemblyzer/pretrained.pt"), "model_state"), directory, "voice"))
    with zipfile.ZipFile(downloads / "jadia-0.1.1-py3-none-any.whl") as wheel:
        janet_graph.encoder(Graph(torch_archive(wheel.read("jadia/assets/lite_v2.pt")), directory, "janet"))


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
