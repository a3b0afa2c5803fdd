"""Speech recognition with the graphs of parakeet_graphs.py."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
from features import FRAME_SECONDS, PARAKEET_STAGES, encode
from numpy.typing import NDArray
from vocabulary import Vocabulary, Word

# From the model's config.json. The scores of the durations, 0 to 4 frames, follow those of the tokens.
BLANK, STATE_SIZE, MAX_TOKENS_PER_FRAME = 8192, 4 * 640, 10


class Parakeet:
    def __init__(self, directory: Path, load: Callable[[str], Any]) -> None:
        self.stages = [load(f"parakeet/encoder{i}") for i in range(PARAKEET_STAGES)]
        self.predictor, self.joint = load("parakeet/predictor"), load("parakeet/joint")
        self.vocabulary = Vocabulary(directory / "parakeet/tokenizer.json")

    def predict(self, token: int, state: NDArray[Any]) -> Any:
        return self.predictor.run({"token": np.array([token], np.int64), "state": state})

    def transcribe(self, samples: NDArray[Any]) -> list[Word]:
        """Takes the most likely token of each step. The model cannot be told the language."""
        frames = encode(self.stages, samples)[0]
        prediction, state = self.predict(BLANK, np.zeros((1, STATE_SIZE), np.float32))
        tokens, times, scores = [], [], []
        at, in_frame = 0, 0
        while at < len(frames):
            by_token, by_duration = np.split(self.joint.run({"sum": frames[at] + prediction})[0][0], [BLANK + 1])
            token, duration = int(by_token.argmax()), int(by_duration.argmax())
            after = min(at + max(duration, 1), len(frames))
            if token != BLANK:
                prediction, state = self.predict(token, state)
            if token != BLANK and not self.vocabulary.is_special(token):
                tokens.append(token)
                times.append((at * FRAME_SECONDS, after * FRAME_SECONDS))
                scores.append(-float(np.log(np.exp(by_token - by_token[token]).sum())))
            in_frame += 1
            if duration > 0 or token == BLANK or in_frame == MAX_TOKENS_PER_FRAME:
                at, in_frame = after, 0
        return self.vocabulary.words(tokens, times, scores)
