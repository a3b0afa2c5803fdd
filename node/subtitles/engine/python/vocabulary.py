"""The tokens of a speech model, and the words that they spell."""

import json
from itertools import pairwise
from pathlib import Path
from typing import TypedDict

WORD_START = "▁"


class Word(TypedDict):
    word: str
    start: float
    end: float
    score: float  # the mean log probability of its tokens
    tokens: list[int]


def spoken(text: str) -> bool:
    return any(map(str.isalnum, text))


class Vocabulary:
    def __init__(self, path: Path) -> None:
        self.ids: dict[str, int] = json.loads(path.read_bytes())["model"]["vocab"]
        self.tokens: list[str] = sorted(self.ids, key=self.ids.__getitem__)

    def is_special(self, token: int) -> bool:
        return self.tokens[token].startswith("<")

    def decode(self, tokens: list[int]) -> str:
        return "".join(self.tokens[token] for token in tokens).replace(WORD_START, " ").strip()

    def words(self, tokens: list[int], times: list[tuple[float, float]], scores: list[float]) -> list[Word]:
        """Takes the start, the end and the log probability of each token."""
        starts = [i for i, token in enumerate(tokens) if i == 0 or self.tokens[token].startswith(WORD_START)]
        # Punctuation that stands alone, as in French, stays with the word before it.
        starts = [i for i, j in pairwise([*starts, len(tokens)]) if i == 0 or spoken(self.decode(tokens[i:j]))]
        words: list[Word] = []
        for first, after in pairwise([*starts, len(tokens)]):
            # The time of punctuation is in the pause that follows.
            heard = [times[i] for i in range(first, after) if spoken(self.tokens[tokens[i]])] or [times[first]]
            end = min(heard[-1][1], times[after][0]) if after < len(tokens) else heard[-1][1]
            words.append({
                "word": self.decode(tokens[first:after]), "start": round(heard[0][0], 2), "end": round(end, 2),
                "score": round(sum(scores[first:after]) / (after - first), 2), "tokens": tokens[first:after],
            })
        return words
