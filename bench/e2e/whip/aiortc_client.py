"""Publishes over WHIP or plays over WHEP with aiortc."""

import asyncio
import contextlib
import signal

import av
from aiortc import MediaStreamTrack, RTCConfiguration, RTCPeerConnection, RTCRtpSender, RTCSessionDescription
from aiortc.contrib.media import MediaPlayer
from aiortc.mediastreams import MediaStreamError
from common import FRAME_RATE, HEIGHT, SAMPLE_RATE, WIDTH, Decoded, arguments, session


def publish(pc: RTCPeerConnection, codec: str, tone: int) -> None:
    pc.addTransceiver(MediaPlayer(f"sine=f={tone}:r={SAMPLE_RATE},arealtime", format="lavfi").audio, "sendonly")
    video = pc.addTransceiver(MediaPlayer(f"testsrc=s={WIDTH}x{HEIGHT}:r={FRAME_RATE},realtime", format="lavfi").video, "sendonly")
    video.setCodecPreferences([c for c in RTCRtpSender.getCapabilities("video").codecs if c.name in (codec, "rtx")])


def play(pc: RTCPeerConnection) -> None:
    decoded = Decoded()
    mono = av.AudioResampler("s16", "mono", SAMPLE_RATE)
    pc.addTransceiver("audio", "recvonly")
    pc.addTransceiver("video", "recvonly")

    @pc.on("track")
    async def consume(track: MediaStreamTrack) -> None:
        with contextlib.suppress(MediaStreamError):
            while True:
                frame = await track.recv()
                if track.kind == "video":
                    decoded.video(frame.width)
                    continue
                for chunk in mono.resample(frame):
                    decoded.audio(bytes(chunk.planes[0])[: 2 * chunk.samples])


async def main() -> None:
    args = arguments()
    stop = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop.set)
    pc = RTCPeerConnection(RTCConfiguration(iceServers=[]))  # the default is a public STUN server
    if args.role == "publish":
        publish(pc, args.codec, args.tone)
    else:
        play(pc)
    await pc.setLocalDescription(await pc.createOffer())
    with session(args.url, args.token, pc.localDescription.sdp) as answer:
        await pc.setRemoteDescription(RTCSessionDescription(answer, "answer"))
        await stop.wait()
    await pc.close()


asyncio.run(main())
