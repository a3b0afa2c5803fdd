"""A participant with LiveKit's Python SDK. Its argument is a JSON object, which ../programs.mjs writes."""

import asyncio
import json
import sys

from livekit import rtc
from traffic import Traffic


async def main() -> None:
    options = json.loads(sys.argv[1])
    room = rtc.Room()
    traffic = Traffic(room, options["room"], options["identity"])
    await room.connect(
        options["url"], options["token"], rtc.RoomOptions(single_peer_connection=options["singlePeerConnection"])
    )
    await traffic.run(options["microphone"])


asyncio.run(main())
