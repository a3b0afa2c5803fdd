"""Speech recognition with the graphs of canary_graphs.py."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
from features import CANARY_STAGES, FRAME_SECONDS, HEAD_WIDTH, HEADS, RATE, WIDTH, encode, sinusoids
from numpy.typing import NDArray
from vocabulary import WORD_START, Vocabulary, Word, spoken

# From the model card, and its chat_template.jinja. The two languages, spoken and written, go between these tokens.
LANGUAGES = "bg cs da de el en es et fi fr hr hu it lt lv mt nl pl pt ro ru sk sl sv uk".split()
BEFORE_LANGUAGES = ["<|startofcontext|>", "<|startoftranscript|>", "<|emo:undefined|>"]
AFTER_LANGUAGES = ["<|pnc|>", "<|noitn|>", "<|notimestamp|>", "<|nodiarize|>"]
END = "<|endoftext|>"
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
        self.stages, self.decoder = [load(f"encoder{i}") for i in range(CANARY_STAGES)], load("decoder")
        self.vocabulary = Vocabulary(directory / "tokenizer.json")
        self.ids = self.vocabulary.ids
        self.wordless = [
            i for i, token in enumerate(self.vocabulary.tokens)
            if self.vocabulary.is_special(i) or token != WORD_START and not spoken(token)
        ]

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
        seconds, decoder = len(samples) / RATE, Decoder(self.decoder, encode(self.stages, samples))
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
        kept = [i for i, token in enumerate(found) if not self.vocabulary.is_special(token)]
        if not kept:
            return language, []
        times = [
            (frame * FRAME_SECONDS, min((frame + LAST_TOKEN_FRAMES) * FRAME_SECONDS, seconds))
            for frame in align(np.array([rows[i][1] for i in kept]))
        ]
        return language, self.vocabulary.words([found[i] for i in kept], times, [rows[i][0] for i in kept])
