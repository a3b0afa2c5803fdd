"""A participant with LiveKit's Python SDK, for ../acts/clients/sdk-failover.mjs. Its arguments are a URL and a token.

It sends a tone, messages and data track frames, and prints what it receives as JSON lines. SIGUSR2 mutes or unmutes it.
"""

import array
import asyncio
import json
import math
import signal
import sys
from collections.abc import Coroutine
from typing import Any

from livekit import rtc

SAMPLE_RATE = 16_000
SEND_INTERVAL_S = 0.2
AUDIBLE_AMPLITUDE = 1500

tasks: set[asyncio.Task[None]] = set()


def start(work: Coroutine[Any, Any, None]) -> None:
    task = asyncio.create_task(work)
    tasks.add(task)
    task.add_done_callback(tasks.discard)


def report(kind: str, peer: str = "") -> None:
    print(json.dumps({"kind": kind, "peer": peer}), flush=True)


async def follow(track: rtc.RemoteDataTrack) -> None:
    async for frame in track.subscribe():
        report("frame", frame.payload.decode())


async def listen(track: rtc.Track, peer: str) -> None:
    async for event in rtc.AudioStream(track, sample_rate=SAMPLE_RATE, frame_size_ms=200):
        if max(event.frame.data) > AUDIBLE_AMPLITUDE:
            report("audio", peer)


async def hum(source: rtc.AudioSource) -> None:
    """Keeps feeding the source while its track is muted, so that the SDK has to silence it."""
    tone = array.array("h", (round(9000 * math.sin(2 * math.pi * 440 * i / SAMPLE_RATE)) for i in range(1600)))
    while True:
        await source.capture_frame(rtc.AudioFrame(tone.tobytes(), SAMPLE_RATE, 1, len(tone)))


async def main(url: str, token: str) -> None:
    room = rtc.Room()
    room.on("data_received", lambda packet: report("message", packet.data.decode()))
    room.on("data_track_published", lambda track: start(follow(track)))
    room.on("track_subscribed", lambda track, _, p: start(listen(track, p.identity)))
    room.on("track_muted", lambda p, _: report("muted", p.identity))
    room.on("track_unmuted", lambda p, _: report("unmuted", p.identity))
    room.on("participant_disconnected", lambda p: report("left", p.identity))
    room.on("reconnected", lambda: report("reconnected"))
    await room.connect(url, token)
    me = room.local_participant

    source = rtc.AudioSource(SAMPLE_RATE, 1, 200)
    microphone = rtc.LocalAudioTrack.create_audio_track("microphone", source)
    await me.publish_track(microphone, rtc.TrackPublishOptions(source=rtc.TrackSource.SOURCE_MICROPHONE))
    start(hum(source))
    asyncio.get_running_loop().add_signal_handler(
        signal.SIGUSR2, lambda: microphone.unmute() if microphone.muted else microphone.mute()
    )

    telemetry = await me.publish_data_track(name="telemetry")
    while True:
        try:
            telemetry.try_push(rtc.DataTrackFrame(payload=me.identity.encode()))
            await me.publish_data(me.identity)
        except Exception as err:  # some of the SDK's error types are private
            print(f"cannot send: {err}", file=sys.stderr)
        await asyncio.sleep(SEND_INTERVAL_S)


asyncio.run(main(*sys.argv[1:]))
