"""Transcribes utterances, one at a time, until standard input is closed.

usage: worker.py DIRECTORY THREADS

A request is a line of JSON with "samples" and "language", followed by that many 16-bit samples at 16 kHz. Its answer is
a line of JSON: a list of words with their start and end in seconds. The first line is an empty list, and means ready.
"""

import json
import sys
import unicodedata
from pathlib import Path
from typing import Any

import numpy as np
import onnxruntime
from features import FRAME_SECONDS, RATE, encoder_inputs
from numpy.typing import NDArray

# From the model's config.json. The scores of the durations, 0 to 4 frames, follow those of the tokens.
BLANK, STATE_SIZE, MAX_TOKENS_PER_FRAME = 8192, 4 * 640, 10
WORD_START = "▁"
MIN_SAMPLES = RATE // 10
# The model detects the language by itself, and can mistake a short word for Russian. A known language at least fixes
# the alphabet.
ALPHABETS = {"bg": "CYRILLIC", "ru": "CYRILLIC", "uk": "CYRILLIC", "el": "GREEK"}


class Model:
    def __init__(self, directory: Path, threads: int) -> None:
        def load(name: str, threads: int) -> Any:
            options = onnxruntime.SessionOptions()
            options.intra_op_num_threads = threads
            options.add_session_config_entry("session.intra_op.allow_spinning", "0")
            return onnxruntime.InferenceSession(directory / f"{name}.onnx", options, ["CPUExecutionProvider"])

        self.encoder, self.predictor, self.joint = load("encoder", threads), load("predictor", 1), load("joint", 1)
        vocabulary = json.loads((directory / "tokenizer.json").read_bytes())["model"]["vocab"]
        self.tokens: list[str] = sorted(vocabulary, key=vocabulary.get)
        self.foreign = [
            i for i, token in enumerate(self.tokens)
            if any(unicodedata.name(c, "").split(" ")[0] in ALPHABETS.values() for c in token)
        ]

    def decode(self, frames: NDArray[Any], excluded: list[int]) -> list[tuple[str, int, int]]:
        """Returns the most likely token of each step, with its first frame and the one after its last."""

        def predict(token: int, state: NDArray[Any]) -> Any:
            return self.predictor.run(None, {"token": np.array([token], np.int64), "state": state})

        prediction, state = predict(BLANK, np.zeros((1, STATE_SIZE), np.float32))
        found, at, in_frame = [], 0, 0
        while at < len(frames):
            scores = self.joint.run(None, {"sum": frames[at] + prediction})[0][0]
            scores[excluded] = -np.inf
            token, duration = int(scores[: BLANK + 1].argmax()), int(scores[BLANK + 1 :].argmax())
            if token != BLANK:
                found.append((self.tokens[token], at, at + max(duration, 1)))
                prediction, state = predict(token, state)
            in_frame += 1
            if duration > 0 or token == BLANK or in_frame == MAX_TOKENS_PER_FRAME:
                at, in_frame = at + max(duration, 1), 0
        return found

    def transcribe(self, samples: NDArray[Any], language: str) -> list[dict[str, Any]]:
        if len(samples) < MIN_SAMPLES:
            return []
        frames = self.encoder.run(None, encoder_inputs(samples))[0]
        words: list[dict[str, Any]] = []
        for token, start, end in self.decode(frames, self.foreign if language and language not in ALPHABETS else []):
            if token.startswith("<") and token.endswith(">"):
                continue
            if token.startswith(WORD_START) or not words:
                words.append({"word": "", "start": round(start * FRAME_SECONDS, 2), "end": 0})
            words[-1]["word"] += token.removeprefix(WORD_START)
            if any(c.isalnum() for c in token) or not words[-1]["end"]:  # punctuation can follow long after its word
                words[-1]["end"] = round(end * FRAME_SECONDS, 2)
        return words


def main() -> None:
    onnxruntime.disable_telemetry_events()
    model = Model(Path(sys.argv[1]), int(sys.argv[2]))
    print("[]", flush=True)
    while line := sys.stdin.buffer.readline():
        request = json.loads(line)
        samples = np.frombuffer(sys.stdin.buffer.read(2 * request["samples"]), "<i2")
        print(json.dumps(model.transcribe(samples, request["language"])), flush=True)


if __name__ == "__main__":
    main()
