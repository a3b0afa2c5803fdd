"""Spectrograms, and the other inputs of the speech encoders, with the parameters of their processor_config.json."""

from typing import Any

import numpy as np
from numpy.typing import NDArray

RATE, FFT_SIZE, WINDOW_SIZE, HOP_SIZE, BANDS, PRE_EMPHASIS = 16000, 512, 400, 160, 128, 0.97
SUBSAMPLING, WIDTH, HEADS, HEAD_WIDTH = 8, 1024, 8, 128
FRAME_SECONDS = SUBSAMPLING * HOP_SIZE / RATE
# An encoder takes 20 s, which exceeds the longest utterance of a node.
MAX_FRAMES = 250
# It consists of this many graphs, so that an urgent request need not wait for all of it.
CANARY_STAGES, PARAKEET_STAGES = 16, 12


def mel_filters(bands: int, fft_size: int) -> NDArray[Any]:
    """Triangles of equal area on Slaney's scale, which is linear up to 15 mel (1 kHz) and logarithmic above."""
    step = np.log(6.4) / 27
    mels = np.linspace(0, 15 + np.log(RATE / 2 / 1000) / step, bands + 2)
    edges = np.where(mels < 15, mels * 1000 / 15, 1000 * np.exp((mels - 15) * step))
    hertz = np.fft.rfftfreq(fft_size, 1 / RATE)
    triangles = [np.interp(hertz, edges[i : i + 3], [0, 2 / (edges[i + 2] - edges[i]), 0]) for i in range(bands)]
    return np.array(triangles, np.float32).T


def band_powers(samples: NDArray[Any], window: NDArray[Any], filters: NDArray[Any]) -> NDArray[Any]:
    """Returns a row for every HOP_SIZE samples."""
    frames = np.lib.stride_tricks.sliding_window_view(np.pad(samples, len(window) // 2), len(window))
    spectra = np.fft.rfft(frames[::HOP_SIZE][: len(samples) // HOP_SIZE] * window)
    return np.asarray(np.abs(spectra) ** 2 @ filters, np.float32)


FILTERS = mel_filters(BANDS, FFT_SIZE)
WINDOW = np.pad(np.hanning(WINDOW_SIZE), (FFT_SIZE - WINDOW_SIZE) // 2).astype(np.float32)


def spectrogram(samples: NDArray[Any]) -> NDArray[Any]:
    """Returns the logarithm of each band's power, normalised over the utterance."""
    emphasised = np.append(samples[:1], samples[1:] - PRE_EMPHASIS * samples[:-1])
    bands = np.log(band_powers(emphasised, WINDOW, FILTERS) + 2**-24)
    return np.asarray((bands - bands.mean(axis=0)) / (bands.std(axis=0, ddof=1) + 1e-5), np.float32)


def sinusoids(positions: NDArray[Any]) -> list[NDArray[Any]]:
    """Returns the sines and the cosines that encode positions (arXiv:1706.03762, section 3.5)."""
    angles = np.outer(positions, 10000 ** (-np.arange(0, WIDTH, 2) / WIDTH))
    return [np.sin(angles).astype(np.float32), np.cos(angles).astype(np.float32)]


def encoder_inputs(samples: NDArray[Any]) -> dict[str, NDArray[Any]]:
    """first and last select the distances that occur between two frames, and distances has the one of each pair."""
    bands = spectrogram(samples)
    n = -(-len(bands) // SUBSAMPLING)
    rows = n - 1 - np.arange(n)[:, None] + np.arange(n)
    return {
        "input": bands[None, None],
        "first": np.array([MAX_FRAMES - n], np.int64),
        "last": np.array([MAX_FRAMES + n - 1], np.int64),
        "distances": np.tile(rows.astype(np.int64), (HEADS, 1, 1)),
    }


def encode(stages: list[Any], samples: NDArray[Any]) -> list[NDArray[Any]]:
    """Returns the outputs of an encoder's last stage."""
    inputs = encoder_inputs(samples)
    for stage in stages[:-1]:
        inputs["input"] = stage.run(inputs)[0]
    return list(stages[-1].run(inputs))
