"""The command line, the HTTP exchange and the report that the WHIP and WHEP test clients share."""

import argparse
import array
import contextlib
import itertools
import json
import urllib.parse
import urllib.request
from collections.abc import Iterator

WIDTH, HEIGHT, FRAME_RATE = 320, 180, 15
SAMPLE_RATE = 48000


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="Publishes or plays until SIGTERM.")
    parser.add_argument("role", choices=["publish", "play"])
    parser.add_argument("url")
    parser.add_argument("token")
    parser.add_argument("--codec", choices=["VP8", "H264"], help="video codec to publish")
    parser.add_argument("--tone", type=int, help="frequency to publish, in Hz")
    return parser.parse_args()


@contextlib.contextmanager
def session(url: str, token: str, offer: str) -> Iterator[str]:
    """Creates a session, yields its SDP answer, and deletes it (RFC 9725 section 4.2)."""
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/sdp"}
    print(offer, flush=True)
    with direct.open(urllib.request.Request(url, offer.encode(), headers)) as response:
        answer, location = response.read().decode(), urllib.parse.urljoin(url, response.headers["Location"])
    print(answer, flush=True)
    yield answer
    direct.open(urllib.request.Request(location, headers=headers, method="DELETE")).close()


class Decoded:
    """Prints a line of JSON about the decoded media after every quarter second of audio."""

    def __init__(self) -> None:
        self.frames = 0
        self.width = 0
        self.seconds = 0.0
        self.samples = array.array("h")

    def video(self, width: int) -> None:
        self.frames += 1
        self.width = width

    def audio(self, pcm: bytes) -> None:
        """Takes 16-bit mono samples."""
        self.samples.frombytes(pcm)
        if len(self.samples) < SAMPLE_RATE / 4:
            return
        cycles = sum(a < 0 <= b for a, b in itertools.pairwise(self.samples))
        tone = round(cycles * SAMPLE_RATE / len(self.samples))
        self.seconds += len(self.samples) / SAMPLE_RATE
        print(json.dumps({"seconds": self.seconds, "frames": self.frames, "width": self.width, "tone": tone}), flush=True)
        del self.samples[:]
