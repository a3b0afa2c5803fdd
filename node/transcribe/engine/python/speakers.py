"""Finds speech with pyannote's segmentation model (arXiv:2310.13025), and describes its voices."""

import base64
from collections.abc import Callable
from itertools import pairwise
from typing import Any, TypedDict

import numpy as np
from features import RATE, WINDOW_SIZE, band_powers, mel_filters
from numpy.typing import NDArray

# The segmentation has a frame for every STEP samples, from OFFSET. Its classes are these sets of three speakers.
STEP, OFFSET = 270, 360
CLASSES = np.array([[0, 0, 0], [1, 0, 0], [0, 1, 0], [0, 0, 1], [1, 1, 0], [1, 0, 1], [0, 1, 1]], np.float32)
# A speaker's activity is averaged over a quarter of a second, which is about a syllable.
SMOOTHING_FRAMES = 15
# The segmentation can miss a change of speaker, so a long turn gets a voice print for about every 3 s.
TURN_FRAMES = 3 * RATE // STEP
# A voice print leaves out overlapping speech, unless less than half a second would remain.
MIN_CLEAN_FRAMES, MIN_PRINT_FRAMES = 30, 6
# The speaker encoder was trained on 40 bands in windows of 1.6 s. It is not indifferent to the level, here -25 dBov.
PRINT_FILTERS, PRINT_WINDOW = mel_filters(40, WINDOW_SIZE), np.hanning(WINDOW_SIZE + 1)[:-1].astype(np.float32)
PRINT_ROWS, PRINT_LEVEL = 160, 10 ** (-25 / 20)


class Speech(TypedDict):
    start: float
    end: float
    probability: float  # the highest of its frames


class Turn(TypedDict):
    start: float
    end: float
    speaker: int  # only holds within the utterance
    print: str  # a byte for each dimension, in base64; empty if the turn is too short
    print_seconds: float


def seconds(frame: int) -> float:
    return round((OFFSET + int(frame) * STEP) / RATE, 2)


def runs(values: NDArray[Any]) -> list[tuple[int, int]]:
    """Returns the start and the end of each run of equal values."""
    return list(pairwise([0, *(np.flatnonzero(values[1:] != values[:-1]) + 1), len(values)]))


def speech_in(classes: NDArray[Any]) -> list[Speech]:
    probability = 1 - classes[:, 0]
    return [
        {"start": seconds(start), "end": seconds(end), "probability": round(float(probability[start:end].max()), 2)}
        for start, end in runs(probability > 0.5)
        if probability[start] > 0.5
    ]


class Speakers:
    def __init__(self, load: Callable[[str], Any]) -> None:
        self.segmentation, self.encoder = load("segmentation"), load("voice")

    def classify(self, samples: NDArray[Any]) -> NDArray[Any]:
        """Returns the probabilities of CLASSES for each frame."""
        return np.asarray(np.exp(self.segmentation.run({"input_values": samples[None, None]})[0][0]))

    def voice_print(self, samples: NDArray[Any]) -> str:
        level = np.sqrt(np.mean(samples**2) + 1e-12)
        bands = band_powers(samples * (PRINT_LEVEL / level), PRINT_WINDOW, PRINT_FILTERS)
        rows = min(PRINT_ROWS, len(bands))
        starts = np.linspace(0, len(bands) - rows, 1 + -(-2 * (len(bands) - rows) // PRINT_ROWS)).astype(int)
        vectors = self.encoder.run({"bands": np.stack([bands[i : i + rows] for i in starts], axis=1)})[0]
        mean = (vectors / (np.linalg.norm(vectors, axis=1, keepdims=True) + 1e-12)).mean(axis=0)
        return base64.b64encode(np.rint(255 * mean / (mean.max() + 1e-12)).astype(np.uint8).tobytes()).decode()

    def turns(self, samples: NDArray[Any], classes: NDArray[Any]) -> list[Turn]:
        """Divides an utterance that contains speech. A pause belongs to the nearest speaker."""
        padded = np.pad(classes @ CLASSES, [(SMOOTHING_FRAMES // 2,) * 2, (0, 0)], mode="edge")
        activity = np.lib.stride_tricks.sliding_window_view(padded, SMOOTHING_FRAMES, axis=0).mean(axis=-1)
        spoken = classes[:, 0] < 0.5
        clean = spoken & (np.sort(activity, axis=1)[:, -2] < 0.5)
        at = np.flatnonzero(spoken)
        speakers = activity.argmax(axis=1)[at[np.abs(np.arange(len(classes))[:, None] - at).argmin(axis=1)]]
        audio = samples[OFFSET : OFFSET + len(classes) * STEP].reshape(-1, STEP)
        turns: list[Turn] = []
        for start, end in runs(speakers):
            for frames in np.array_split(np.arange(start, end), max(1, round((end - start) / TURN_FRAMES))):
                used = frames[(clean if clean[frames].sum() >= MIN_CLEAN_FRAMES else spoken)[frames]]
                turns.append({
                    "start": seconds(frames[0]), "end": seconds(frames[-1] + 1), "speaker": int(speakers[start]),
                    "print": self.voice_print(audio[used].ravel()) if len(used) >= MIN_PRINT_FRAMES else "",
                    "print_seconds": round(len(used) * STEP / RATE, 2),
                })
        return turns
