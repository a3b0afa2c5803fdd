"""The inputs of the encoder, with the parameters of the model's processor_config.json."""

from typing import Any

import numpy as np
from numpy.typing import NDArray

RATE, FFT_SIZE, WINDOW_SIZE, HOP_SIZE, BANDS, PRE_EMPHASIS = 16000, 512, 400, 160, 128, 0.97
SUBSAMPLING, WIDTH, HEADS = 8, 1024, 8
FRAME_SECONDS = SUBSAMPLING * HOP_SIZE / RATE


def mel_filters() -> NDArray[Any]:
    """Triangles of equal area on Slaney's scale, which is linear up to 15 mel (1 kHz) and logarithmic above."""
    step = np.log(6.4) / 27
    mels = np.linspace(0, 15 + np.log(RATE / 2 / 1000) / step, BANDS + 2)
    edges = np.where(mels < 15, mels * 1000 / 15, 1000 * np.exp((mels - 15) * step))
    hertz = np.fft.rfftfreq(FFT_SIZE, 1 / RATE)
    triangles = [np.interp(hertz, edges[i : i + 3], [0, 2 / (edges[i + 2] - edges[i]), 0]) for i in range(BANDS)]
    return np.array(triangles, np.float32).T


FILTERS = mel_filters()
WINDOW = np.pad(np.hanning(WINDOW_SIZE), (FFT_SIZE - WINDOW_SIZE) // 2).astype(np.float32)


def spectrogram(samples: NDArray[Any]) -> NDArray[Any]:
    """Returns the logarithm of each band's power, normalised over the utterance."""
    x = samples.astype(np.float32) / 32768
    x = np.pad(np.append(x[:1], x[1:] - PRE_EMPHASIS * x[:-1]), FFT_SIZE // 2)
    frames = np.lib.stride_tricks.sliding_window_view(x, FFT_SIZE)[::HOP_SIZE][: len(samples) // HOP_SIZE]
    bands = np.log(np.abs(np.fft.rfft(frames * WINDOW)) ** 2 @ FILTERS + 2**-24)
    return np.asarray((bands - bands.mean(axis=0)) / (bands.std(axis=0, ddof=1) + 1e-5), np.float32)


def encoder_inputs(samples: NDArray[Any]) -> dict[str, NDArray[Any]]:
    """positions encodes each distance between two frames, and distances has its row for each pair of frames."""
    bands = spectrogram(samples)
    n = -(-len(bands) // SUBSAMPLING)
    angles = np.outer(np.arange(n - 1, -n, -1), 10000 ** (-np.arange(0, WIDTH, 2) / WIDTH)).astype(np.float32)
    rows = n - 1 - np.arange(n)[:, None] + np.arange(n)
    return {
        "spectrogram": bands[None, None],
        "positions": np.stack([np.sin(angles), np.cos(angles)], axis=-1).reshape(-1, WIDTH),
        "distances": np.tile(rows.astype(np.int64), (HEADS, 1, 1)),
    }
