"""Speech recognition with the graphs of canary_graphs.py."""

import json
from collections.abc import Callable
from itertools import pairwise
from pathlib import Path
from typing import Any, TypedDict

import numpy as np
from features import ENCODER_STAGES, FRAME_SECONDS, HEAD_WIDTH, HEADS, RATE, WIDTH, encoder_inputs, sinusoids
from numpy.typing import NDArray

# From the model card, and its chat_template.jinja. The two languages, spoken and written, go between these tokens.
LANGUAGES = "bg cs da de el en es et fi fr hr hu it lt lv mt nl pl pt ro ru sk sl sv uk".split()
BEFORE_LANGUAGES = ["<|startofcontext|>", "<|startoftranscript|>", "<|emo:undefined|>"]
AFTER_LANGUAGES = ["<|pnc|>", "<|noitn|>", "<|notimestamp|>", "<|nodiarize|>"]
END, WORD_START = "<|endoftext|>", "▁"
# Fast speech has 10 tokens per second, so a longer text is a loop.
MIN_TOKEN_LIMIT, TOKENS_PER_SECOND = 12, 14
# An assumed language gets this many nats, divided by the seconds of audio: a single word says little about its own.
ASSUMPTION_WEIGHT = 12
# The heads, of all layers in order, whose attention follows the audio most steadily in French, English and German.
ALIGNMENT_HEADS = [9, 24, 25]
# A word ends at most this many frames after its last token starts.
LAST_TOKEN_FRAMES = 4
# A step of the decoder mostly waits for its weights, so it checks several guessed tokens for the price of two.
GUESS_LENGTH, MATCH_LENGTH = 12, 2


class Word(TypedDict):
    word: str
    start: float
    end: float
    score: float  # the mean log probability of its tokens
    tokens: list[int]


class Decoder:
    """Holds the text of one utterance so far."""

    def __init__(self, graph: Any, audio: list[NDArray[Any]]) -> None:
        self.graph, self.audio, self.length = graph, {f"audio{i}": x for i, x in enumerate(audio)}, 0
        keys, values = np.zeros((HEADS, HEAD_WIDTH, 0), np.float32), np.zeros((HEADS, 0, HEAD_WIDTH), np.float32)
        self.text = [keys, values] * (len(audio) // 2)

    def append(self, tokens: list[int]) -> tuple[NDArray[Any], NDArray[Any]]:
        """Returns a row for each token: the log probabilities of its successors, and where in the audio those are."""
        end = self.length + len(tokens)
        inputs = {
            "tokens": np.array(tokens, np.int64),
            "positions": np.hstack(sinusoids(np.arange(self.length, end))) / WIDTH**0.5,
            "mask": np.triu(np.full((len(tokens), end), -np.inf, np.float32), self.length + 1),
        }
        text = {f"text{i}": x for i, x in enumerate(self.text)}
        scores, attention, *self.text = self.graph.run(inputs | self.audio | text)
        self.length = end
        return scores, attention[ALIGNMENT_HEADS].mean(axis=0)

    def remove(self, count: int) -> None:
        self.length -= count
        self.text = [x[:, : self.length] if i % 2 else x[:, :, : self.length] for i, x in enumerate(self.text)]


def spoken(text: str) -> bool:
    return any(map(str.isalnum, text))


def guess(found: list[int], earlier: list[int]) -> list[int]:
    """Returns what followed the latest tokens in an earlier transcription, at about the same place."""
    if not found:
        return earlier[:GUESS_LENGTH]
    tail = found[-MATCH_LENGTH:]
    ends = [i for i in range(len(tail), len(earlier)) if earlier[i - len(tail) : i] == tail]
    return earlier[min(ends, key=lambda i: abs(i - len(found)), default=len(earlier)) :][:GUESS_LENGTH]


def align(attention: NDArray[Any]) -> list[int]:
    """Returns a frame for each token, in order, with the most attention in total."""
    totals = np.log(attention + 1e-3)
    for i in range(1, len(totals)):
        totals[i] += np.maximum.accumulate(totals[i - 1])
    frames = [totals.shape[1] - 1]
    for row in totals[::-1]:
        frames.append(int(row[: frames[-1] + 1].argmax()))
    return frames[:0:-1]


class Canary:
    def __init__(self, directory: Path, load: Callable[[str], Any]) -> None:
        self.stages, self.decoder = [load(f"encoder{i}") for i in range(ENCODER_STAGES)], load("decoder")
        self.ids: dict[str, int] = json.loads((directory / "tokenizer.json").read_bytes())["model"]["vocab"]
        self.tokens = sorted(self.ids, key=self.ids.__getitem__)
        self.wordless = [
            i for i, token in enumerate(self.tokens)
            if token.startswith("<") or token != WORD_START and not spoken(token)
        ]

    def encode(self, samples: NDArray[Any]) -> list[NDArray[Any]]:
        inputs = encoder_inputs(samples)
        for stage in self.stages[:-1]:
            inputs["input"] = stage.run(inputs)[0]
        return list(self.stages[-1].run(inputs))

    def detect(self, scores: NDArray[Any], assumed: str, seconds: float) -> str:
        def score(language: str) -> float:
            return float(scores[self.ids[f"<|{language}|>"]]) + (language == assumed) * ASSUMPTION_WEIGHT / seconds

        return max(LANGUAGES, key=score)

    def transcribe(
        self, samples: NDArray[Any], language: str, *, assumed: bool, insist: bool, earlier: list[int]
    ) -> tuple[str, list[Word]]:
        """Returns the language and the words.

        With insist, the text must start with a word. earlier only makes it faster, if it is a similar text.
        """
        seconds, decoder = len(samples) / RATE, Decoder(self.decoder, self.encode(samples))
        prompt = BEFORE_LANGUAGES
        if assumed or language not in LANGUAGES:
            scores, _ = decoder.append([self.ids[token] for token in prompt])
            language, prompt = self.detect(scores[-1], language, seconds), []
        known = [self.ids[token] for token in prompt + [f"<|{language}|>"] * 2 + AFTER_LANGUAGES]
        found: list[int] = []
        rows = []
        while self.ids[END] not in found[-1:] and len(found) < MIN_TOKEN_LIMIT + TOKENS_PER_SECOND * seconds:
            guessed = guess(found, earlier)
            scores, attention = (x[len(known) - 1 :] for x in decoder.append(known + guessed))
            if insist and not found:
                scores[0, self.wordless] = -np.inf
            for i, token in enumerate(scores.argmax(axis=1).tolist()):
                found.append(token)
                rows.append((float(scores[i, token]), attention[i]))
                if guessed[i : i + 1] != [token] or token == self.ids[END]:
                    decoder.remove(len(guessed) - i)
                    break
            known = found[-1:]
        kept = [i for i, token in enumerate(found) if not self.tokens[token].startswith("<")]
        if not kept:
            return language, []
        found, frames = [found[i] for i in kept], align(np.array([rows[i][1] for i in kept]))
        return language, self.words(found, frames, [rows[i][0] for i in kept], seconds)

    def words(self, tokens: list[int], frames: list[int], scores: list[float], seconds: float) -> list[Word]:
        texts = [self.tokens[token] for token in tokens]
        # Punctuation that stands alone, as in French, stays with the word before it.
        starts = [i for i, text in enumerate(texts) if i == 0 or text.startswith(WORD_START)]
        starts = [i for i, j in pairwise([*starts, len(texts)]) if i == 0 or spoken("".join(texts[i:j]))]
        words: list[Word] = []
        for first, after in pairwise([*starts, len(texts)]):
            # The attention for punctuation is on the pause that follows.
            heard = [frames[i] for i in range(first, after) if spoken(texts[i])] or [frames[first]]
            end = min([heard[-1] + LAST_TOKEN_FRAMES, *frames[after : after + 1]])
            words.append({
                "word": "".join(texts[first:after]).replace(WORD_START, " ").strip(),
                "start": round(heard[0] * FRAME_SECONDS, 2), "end": round(min(end * FRAME_SECONDS, seconds), 2),
                "score": round(float(np.mean(scores[first:after])), 2), "tokens": tokens[first:after],
            })
        return words
