"""Transcribes utterances until standard input is closed.

usage: worker.py DIRECTORY THREADS [BACKGROUND_INPUT BACKGROUND_OUTPUT]

A request is a line of JSON, followed by 16-bit samples at 16 kHz. Its answer is a line of JSON. The types question and
answer in worker.go describe them. The first line is an empty list, and means ready.

The two file descriptors carry the same protocol, without that first line, for requests that give way to the others.
"""

import json
import os
import sys
import threading
import time
import traceback
from collections.abc import Callable
from pathlib import Path
from typing import Any, BinaryIO

import numpy as np
import onnxruntime
from canary import Canary
from features import FRAME_SECONDS, MAX_FRAMES, RATE
from numpy.typing import NDArray
from parakeet import Parakeet
from speakers import Speakers, speech_in

MIN_SAMPLES, MAX_SAMPLES = RATE // 10, int(MAX_FRAMES * FRAME_SECONDS * RATE)
# From this probability of speech, the model may not answer that nothing was said.
CERTAIN_SPEECH = 0.9
# A background request gives way for at most this long, so that it ends before the node's timeout.
YIELD_SECONDS = 60


class Priority(threading.local):
    """Holds a background request between two graphs while another request is in progress."""

    idle = threading.Event()  # shared by all threads
    yield_until = 0.0

    def wait(self) -> None:
        self.idle.wait(max(0, self.yield_until - time.monotonic()))


PRIORITY = Priority()


class Session:
    def __init__(self, path: Path, threads: int) -> None:
        options = onnxruntime.SessionOptions()
        options.intra_op_num_threads = threads
        options.add_session_config_entry("session.intra_op.allow_spinning", "0")
        options.add_session_config_entry("session.use_env_allocators", "1")
        self.session = onnxruntime.InferenceSession(path, options, ["CPUExecutionProvider"])

    def run(self, inputs: dict[str, NDArray[Any]]) -> Any:
        PRIORITY.wait()
        return self.session.run(None, inputs)


class Worker:
    def __init__(self, directory: Path, threads: int) -> None:
        def loader(threads: int) -> Callable[[str], Session]:
            return lambda name: Session(directory / f"{name}.onnx", threads)

        self.canary, self.parakeet = Canary(directory, loader(threads)), Parakeet(directory, loader(threads))
        self.speakers = Speakers(loader(1))

    def text(self, question: dict[str, Any], samples: NDArray[Any], *, insist: bool) -> dict[str, Any]:
        language, words = self.canary.transcribe(
            samples, question["language"], assumed=question.get("assumed", False), earlier=question.get("earlier", []),
            insist=insist,
        )
        return {"language": language, "words": words}

    def answer(self, question: dict[str, Any], samples: NDArray[Any]) -> dict[str, Any]:
        if len(samples) < MIN_SAMPLES:
            return {"words": []}
        if question.get("task") == "passage":
            return self.text(question, samples, insist=True) | {"verbatim": self.parakeet.transcribe(samples)}
        classes = self.speakers.classify(samples)
        speech = speech_in(classes)
        if not speech:
            return {"words": []}
        if question.get("task") == "speakers":
            return {"speech": speech, "turns": self.speakers.turns(samples, classes) if question["voices"] else []}
        insist = max(s["probability"] for s in speech) >= CERTAIN_SPEECH
        return self.text(question, samples, insist=insist) | {"speech": speech}

    def serve(self, requests: BinaryIO, answers: BinaryIO, *, background: bool) -> None:
        for line in requests:
            question = json.loads(line)
            samples = np.frombuffer(requests.read(2 * question["samples"]), "<i2")
            if background:
                PRIORITY.yield_until = time.monotonic() + YIELD_SECONDS
            else:
                PRIORITY.idle.clear()
            answer = self.answer(question, samples[:MAX_SAMPLES].astype(np.float32) / 32768)
            if not background:
                PRIORITY.idle.set()
            # After a rollback, v1.2.0 names no format, and expects only the words.
            answers.write(json.dumps(answer if "format" in question else answer["words"]).encode() + b"\n")
            answers.flush()


def share_memory() -> None:
    """Gives all graphs one arena. Otherwise each would keep the memory that its longest input has needed."""
    arena = onnxruntime.OrtAllocatorType.ORT_ARENA_ALLOCATOR
    memory = onnxruntime.OrtMemoryInfo("Cpu", arena, 0, onnxruntime.OrtMemType.DEFAULT)
    onnxruntime.create_and_register_allocator(memory, onnxruntime.OrtArenaCfg({}))


def exit_with_thread(failure: threading.ExceptHookArgs) -> None:
    traceback.print_exception(failure.exc_value)
    os._exit(1)


def main(directory: str, threads: str, *descriptors: str) -> None:
    onnxruntime.disable_telemetry_events()
    share_memory()
    worker = Worker(Path(directory), int(threads))
    PRIORITY.idle.set()
    if descriptors:
        threading.excepthook = exit_with_thread
        requests, answers = open(int(descriptors[0]), "rb"), open(int(descriptors[1]), "wb")
        threading.Thread(target=lambda: worker.serve(requests, answers, background=True), daemon=True).start()
    print("[]", flush=True)
    worker.serve(sys.stdin.buffer, sys.stdout.buffer, background=False)


if __name__ == "__main__":
    main(*sys.argv[1:])
