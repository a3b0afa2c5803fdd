"""What a Python participant does during a burst. It prints its events as JSON lines for ../programcheck.mjs."""

import array
import asyncio
import itertools
import json
import math
import os
import time
import uuid
from collections.abc import Callable, Coroutine
from typing import Any

from livekit import rtc

TOPIC = "burst"
SAMPLE_RATE = 16_000
# A text stream is always open, so that every fault interrupts one.
STREAM_CHUNKS = 3
CHUNK_INTERVAL_S = 0.5
FILE = bytes(range(256)) * 80  # two data packets
FRAME_SIZE = 64
RPC_TIMEOUT_S = 10.0
RETRY_INTERVAL_S = 0.1


class Traffic:
    """Sends numbered messages, text and byte streams, RPCs and data track frames, and records those of the others."""

    def __init__(self, room: rtc.Room, room_name: str, identity: str) -> None:
        """Call it before the room connects."""
        self.room, self.room_name, self.identity = room, room_name, identity
        self.run_id = uuid.uuid4().hex[:4]  # a restarted agent counts from 0 again
        self.tasks: set[asyncio.Task[None]] = set()
        self.ended = asyncio.Event()
        room.on("reconnecting", lambda: self.record("reconnecting"))
        room.on("reconnected", lambda: self.record("reconnected"))
        room.on("disconnected", lambda _: self.ended.set())
        room.on("participant_disconnected", lambda p: self.record("departure", peer=p.identity))
        room.on("data_received", self.on_data)
        room.on("data_track_published", lambda track: self.start(self.follow(track)))
        room.on("track_subscribed", lambda track, _, p: self.start(self.listen(track, p.identity)))
        room.register_text_stream_handler(TOPIC, lambda reader, _: self.start(self.read_text(reader)))
        room.register_byte_stream_handler(TOPIC, lambda reader, _: self.start(self.read_file(reader)))

    async def run(self, microphone: bool) -> None:
        """Sends until the room disconnects."""
        me = self.room.local_participant
        me.register_rpc_method("echo", self.echo)
        self.record("joined")
        if microphone:
            self.start(self.hum())
        track = await me.publish_data_track(name="telemetry")

        async def push(item: str) -> None:
            track.try_push(rtc.DataTrackFrame(payload=item.encode().ljust(FRAME_SIZE)))

        self.start(self.repeat("frame", 0.25, push))
        self.start(self.repeat("message", 0.1, lambda item: me.publish_data(item, topic=TOPIC)))
        self.start(self.repeat("text", 0, self.write_text))
        self.start(self.repeat("file", 1.5, self.write_file))
        self.start(self.repeat("rpc", 1, self.call))
        await self.ended.wait()
        self.record("ended")
        for task in self.tasks:
            task.cancel()

    def record(self, kind: str, **fields: object) -> None:
        event = {
            "at": round(time.time() * 1000), "room": self.room_name, "identity": self.identity, "kind": kind, **fields
        }
        os.write(1, f"{json.dumps(event)}\n".encode())  # one write, because the agent's log shares the pipe

    def received(self, kind: str, item: str) -> None:
        self.record("received", type=kind, item=item, peer=item.split(" ")[0], run=self.run_id)

    def on_data(self, packet: rtc.DataPacket) -> None:
        if packet.topic == TOPIC:
            self.received("message", packet.data.decode())
        else:  # a node reports a stream that lost a chunk in a crash
            self.record("notice", topic=packet.topic, text=packet.data.decode())

    def start(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(work)
        self.tasks.add(task)
        task.add_done_callback(self.tasks.discard)

    async def repeat(self, kind: str, pause_s: float, send: Callable[[str], Coroutine[Any, Any, None]]) -> None:
        """Sends one item at a time, so that a busy machine builds no backlog."""
        for n in itertools.count():
            item = f"{self.identity} {self.run_id} {n}"
            self.record("started", type=kind, item=item)
            try:
                await send(item)
                self.record("sent", type=kind, item=item)
            except Exception as err:  # some of the SDK's error types are private
                self.record("failed", type=kind, item=item, error=str(err))
                await asyncio.sleep(RETRY_INTERVAL_S)
            await asyncio.sleep(pause_s)

    async def write_text(self, item: str) -> None:
        writer = await self.room.local_participant.stream_text(topic=TOPIC, attributes={"item": item})
        for chunk in range(STREAM_CHUNKS):
            await writer.write(str(chunk))
            await asyncio.sleep(CHUNK_INTERVAL_S)
        await writer.aclose()

    async def read_text(self, reader: rtc.TextStreamReader) -> None:
        if await reader.read_all() == "".join(map(str, range(STREAM_CHUNKS))):
            self.received("text", (reader.info.attributes or {})["item"])

    async def write_file(self, item: str) -> None:
        writer = await self.room.local_participant.stream_bytes(item, topic=TOPIC, total_size=len(FILE))
        await writer.write(FILE)
        await writer.aclose()

    async def read_file(self, reader: rtc.ByteStreamReader) -> None:
        if b"".join([chunk async for chunk in reader]) == FILE:
            self.received("file", reader.info.name)

    async def call(self, item: str) -> None:
        """Calls all others. An RPC counts as received once its response has arrived."""

        async def call_one(peer: str) -> None:
            response = await self.room.local_participant.perform_rpc(
                destination_identity=peer, method="echo", payload=item, response_timeout=RPC_TIMEOUT_S
            )
            if response == item:
                self.record("received", type="rpc", item=item, identity=peer, peer=self.identity)

        await asyncio.gather(*map(call_one, list(self.room.remote_participants)))

    async def echo(self, request: rtc.RpcInvocationData) -> str:
        return request.payload

    async def follow(self, track: rtc.RemoteDataTrack) -> None:
        async for frame in track.subscribe():
            self.received("frame", frame.payload.decode().rstrip())

    async def hum(self) -> None:
        source = rtc.AudioSource(SAMPLE_RATE, 1)
        options = rtc.TrackPublishOptions(source=rtc.TrackSource.SOURCE_MICROPHONE)
        await self.room.local_participant.publish_track(
            rtc.LocalAudioTrack.create_audio_track("microphone", source), options
        )
        samples = array.array(
            "h", (round(9000 * math.sin(2 * math.pi * 440 * i / SAMPLE_RATE)) for i in range(SAMPLE_RATE // 2))
        )
        while True:
            await source.capture_frame(rtc.AudioFrame(samples.tobytes(), SAMPLE_RATE, 1, len(samples)))

    async def listen(self, track: rtc.Track, peer: str) -> None:
        stream = rtc.AudioStream(track, sample_rate=SAMPLE_RATE, frame_size_ms=500)
        try:
            async for event in stream:
                if max(event.frame.data) > 1500:
                    self.record("heard", peer=peer)
        finally:
            await stream.aclose()
