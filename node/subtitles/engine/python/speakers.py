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
# The segmentation can miss a change of speaker, so a long turn gets a voice print for about every 1.5 s.
TURN_FRAMES = 1.5 * RATE // STEP
# A voice print leaves out overlapping speech, unless less than half a second would remain.
MIN_CLEAN_FRAMES, MIN_PRINT_FRAMES = 30, 6
# A voice print combines two speaker encoders, because they make different errors. They were trained on these bands, and
# on windows of this many rows. Each averages several windows.
PRINT_WINDOW = np.hanning(WINDOW_SIZE + 1)[:-1].astype(np.float32)
RESEMBLYZER_FILTERS, RESEMBLYZER_ROWS, RESEMBLYZER_WINDOWS = mel_filters(40, WINDOW_SIZE), 160, 3
JANET_FILTERS, JANET_ROWS, JANET_WINDOWS = mel_filters(80, WINDOW_SIZE), 192, 2
# Both depend on the level, here about -20 dBov: as the mean sum of a row's bands, and as the RMS of the samples.
RESEMBLYZER_LEVEL, JANET_LEVEL = 6, 0.1
# Resemblyzer takes powers, not logarithms, so loud syllables hide the others. Gain control over 150 ms evens them out,
# down to this share of the mean power.
GAIN_ROWS, GAIN_FLOOR = 15, 0.1


class Speech(TypedDict):
    start: float
    end: float
    probability: float  # the highest of its frames


class Turn(TypedDict):
    start: float
    end: float
    speaker: int  # only holds within the utterance
    print: str  # the result of packed, in base64; empty if the turn is too short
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


def moving_average(rows: NDArray[Any], size: int) -> NDArray[Any]:
    padded = np.pad(rows, [(size // 2,) * 2, (0, 0)], mode="edge")
    return np.asarray(np.lib.stride_tricks.sliding_window_view(padded, size, axis=0).mean(axis=-1))


def windows(bands: NDArray[Any], count: int, rows: int) -> NDArray[Any]:
    """Repeats the audio to fill each window. In shorter windows, all voices resemble each other."""
    starts = np.arange(count) * len(bands) // count
    return np.asarray(bands[(starts[:, None] + np.arange(rows)) % len(bands)], np.float32)


def resemblyzer_input(samples: NDArray[Any]) -> NDArray[Any]:
    bands = band_powers(samples, PRINT_WINDOW, RESEMBLYZER_FILTERS) + 1e-14
    power = moving_average(bands.sum(axis=1, keepdims=True), GAIN_ROWS)
    bands /= power + GAIN_FLOOR * power.mean()
    bands *= RESEMBLYZER_LEVEL / bands.sum(axis=1).mean()
    return windows(bands, RESEMBLYZER_WINDOWS, RESEMBLYZER_ROWS).swapaxes(0, 1)


def janet_input(samples: NDArray[Any]) -> NDArray[Any]:
    """JaNet takes Whisper's spectrogram, which has a range of 80 dB."""
    bands = np.log10(band_powers(samples * (JANET_LEVEL / (samples.std() + 1e-6)), PRINT_WINDOW, JANET_FILTERS) + 1e-10)
    return windows(np.maximum(bands, bands.max() - 8) / 4 + 1, JANET_WINDOWS, JANET_ROWS).swapaxes(1, 2)[:, None]


def unit(vectors: NDArray[Any]) -> NDArray[Any]:
    return np.asarray(vectors / (np.linalg.norm(vectors, axis=-1, keepdims=True) + 1e-12))


def packed(vector: NDArray[Any]) -> bytes:
    """Gives each dimension 4 bits in two's complement, the high ones first, because a journal's size is limited."""
    values = np.rint(7 * vector / (np.abs(vector).max() + 1e-12)).astype(int) & 15
    return bytes((values[::2] << 4 | values[1::2]).tolist())


class Speakers:
    def __init__(self, load: Callable[[str], Any]) -> None:
        self.segmentation = load("segmentation")
        self.encoders = [(load("voice"), resemblyzer_input), (load("janet"), janet_input)]

    def classify(self, samples: NDArray[Any]) -> NDArray[Any]:
        """Returns the probabilities of CLASSES for each frame."""
        return np.asarray(np.exp(self.segmentation.run({"input_values": samples[None, None]})[0][0]))

    def voice_print(self, samples: NDArray[Any]) -> str:
        outputs = [encoder.run({"bands": features(samples)})[0] for encoder, features in self.encoders]
        return base64.b64encode(packed(np.concatenate([unit(unit(o).mean(axis=0)) for o in outputs]))).decode()

    def turns(self, samples: NDArray[Any], classes: NDArray[Any]) -> list[Turn]:
        """Divides an utterance that contains speech. A pause belongs to the nearest speaker."""
        activity = moving_average(classes @ CLASSES, SMOOTHING_FRAMES)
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
