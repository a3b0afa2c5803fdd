"""Reads the float32 tensors of the files in which models are published."""

import io
import json
import pickle
import zipfile
from collections import OrderedDict
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray


class Safetensors(Mapping[str, NDArray[Any]]):
    """Reads each tensor when it is needed."""

    def __init__(self, path: Path) -> None:
        self.path = path
        with path.open("rb") as file:
            size = int.from_bytes(file.read(8), "little")
            self.index: dict[str, Any] = json.loads(file.read(size))
            self.start = 8 + size

    def __getitem__(self, name: str) -> NDArray[Any]:
        begin, end = self.index[name]["data_offsets"]
        values = np.fromfile(self.path, "<f4", count=(end - begin) // 4, offset=self.start + begin)
        return values.reshape(self.index[name]["shape"])

    def __iter__(self) -> Iterator[str]:
        return iter(self.index)

    def __len__(self) -> int:
        return len(self.index)


class TensorUnpickler(pickle.Unpickler):
    """Turns a tensor into its storage's key, its offset and its shape. It imports nothing, so it runs no code."""

    def find_class(self, module: str, name: str) -> Any:
        return {
            "collections.OrderedDict": OrderedDict,
            "torch.FloatStorage": None,
            "torch.LongStorage": None,
            "torch._utils._rebuild_tensor_v2": lambda key, offset, shape, *_: (key, offset, shape),
        }[f"{module}.{name}"]

    def persistent_load(self, pid: Any) -> Any:
        return pid[2]


def torch_checkpoint(data: bytes, entry: str) -> dict[str, NDArray[Any]]:
    """Reads the format of PyTorch before 1.6: five pickles, and then each storage after its number of elements."""
    file = io.BytesIO(data)
    _magic, _version, _system, checkpoint, keys = (TensorUnpickler(file).load() for _ in range(5))
    storages = {key: np.frombuffer(file.read(4 * int.from_bytes(file.read(8), "little")), "<f4") for key in keys}
    return {
        name: storages[key][offset : offset + np.prod(shape)].reshape(shape)
        for name, (key, offset, shape) in checkpoint[entry].items()
    }


def torch_archive(data: bytes) -> dict[str, NDArray[Any]]:
    """Reads the ZIP format of PyTorch since 1.6. It omits the scalars, which are integer counters."""
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        files = {name.partition("/")[2]: archive.read(name) for name in archive.namelist()}
    return {
        name: np.frombuffer(files[f"data/{key}"], "<f4")[offset : offset + np.prod(shape)].reshape(shape)
        for name, (key, offset, shape) in TensorUnpickler(io.BytesIO(files["data.pkl"])).load().items()
        if shape
    }
