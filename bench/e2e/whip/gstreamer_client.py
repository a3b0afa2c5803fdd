"""Publishes over WHIP or plays over WHEP with webrtcbin, which GStreamer's WHIP and WHEP elements wrap.

Those elements are in gst-plugins-rs, which Debian 12 does not package.
"""

import signal
import sys
import threading

import gi
from common import FRAME_RATE, HEIGHT, SAMPLE_RATE, WIDTH, Decoded, arguments, session

gi.require_versions({"Gst": "1.0", "GstSdp": "1.0", "GstWebRTC": "1.0"})
from gi.repository import Gst, GstSdp, GstWebRTC  # noqa: E402 (the versions must be selected first)

CAPS = {
    "OPUS": "application/x-rtp,media=audio,encoding-name=OPUS,payload=96,clock-rate=48000,encoding-params=(string)2",
    "VP8": "application/x-rtp,media=video,encoding-name=VP8,payload=97,clock-rate=90000",
    "H264": "application/x-rtp,media=video,encoding-name=H264,payload=98,clock-rate=90000",
}
# The keyframe intervals are longer than a test, so a subscriber only gets video if keyframe requests work.
ENCODERS = {
    "OPUS": "opusenc ! rtpopuspay",
    "VP8": "vp8enc deadline=1 keyframe-max-dist=100000 ! rtpvp8pay",
    "H264": "openh264enc gop-size=100000 ! h264parse ! rtph264pay config-interval=-1",
}
DECODERS = {
    "OPUS": f"rtpopusdepay ! opusdec ! audioconvert ! audio/x-raw,format=S16LE,channels=1,rate={SAMPLE_RATE}",
    "VP8": "rtpvp8depay ! vp8dec",
    "H264": "rtph264depay ! h264parse ! openh264dec",
}


def publish(pipeline: Gst.Pipeline, webrtc: Gst.Element, codec: str, tone: int) -> None:
    sources = {
        "OPUS": f"audiotestsrc is-live=true freq={tone}",
        codec: f"videotestsrc is-live=true pattern=ball ! video/x-raw,width={WIDTH},height={HEIGHT},framerate={FRAME_RATE}/1",
    }
    for name, source in sources.items():
        branch = Gst.parse_bin_from_description(f"{source} ! {ENCODERS[name]} ! {CAPS[name]} ! queue", True)
        pipeline.add(branch)
        branch.link(webrtc)
    for pad in webrtc.sinkpads:
        pad.props.transceiver.props.direction = GstWebRTC.WebRTCRTPTransceiverDirection.SENDONLY


def play(pipeline: Gst.Pipeline, webrtc: Gst.Element) -> None:
    decoded = Decoded()

    def on_buffer(_sink: Gst.Element, buffer: Gst.Buffer, pad: Gst.Pad) -> None:
        caps = pad.get_current_caps()
        is_video, width = caps.get_structure(0).get_int("width")
        if is_video:
            decoded.video(width)
        else:
            decoded.audio(buffer.extract_dup(0, buffer.get_size()))

    def on_pad(_webrtc: Gst.Element, pad: Gst.Pad) -> None:
        caps = pad.get_current_caps()
        decoder = DECODERS[caps.get_structure(0).get_string("encoding-name")]
        branch = Gst.parse_bin_from_description(f"queue ! {decoder} ! fakesink name=sink signal-handoffs=true async=false", True)
        branch.get_by_name("sink").connect("handoff", on_buffer)
        pipeline.add(branch)
        branch.sync_state_with_parent()
        pad.link(branch.get_static_pad("sink"))

    webrtc.connect("pad-added", on_pad)
    for caps in (CAPS["OPUS"], f"{CAPS['VP8']};{CAPS['H264']}"):
        webrtc.emit("add-transceiver", GstWebRTC.WebRTCRTPTransceiverDirection.RECVONLY, Gst.Caps.from_string(caps))


def call(webrtc: Gst.Element, action: str, argument: object) -> Gst.Structure | None:
    """Runs an asynchronous action of webrtcbin, and returns its reply."""
    promise = Gst.Promise.new()
    webrtc.emit(action, argument, promise)
    promise.wait()
    reply = promise.get_reply()
    if reply and reply.has_field("error"):
        sys.exit(f"{action}: {reply.get_value('error')}")
    return reply.copy() if reply else None


def main() -> None:
    args = arguments()
    stop, ready = threading.Event(), threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    Gst.init(None)
    pipeline = Gst.Pipeline.new()
    webrtc = Gst.parse_launch("webrtcbin bundle-policy=max-bundle")
    ice = webrtc.get_property("ice-agent")
    ice._ref()  # GStreamer 1.22 holds only a floating reference, which PyGObject takes over
    ice.get_property("agent").set_property("upnp", False)  # libnice would search the network for a router
    webrtc.connect("on-negotiation-needed", lambda _: ready.set())
    pipeline.add(webrtc)
    if args.role == "publish":
        publish(pipeline, webrtc, args.codec, args.tone)
    else:
        play(pipeline, webrtc)
    pipeline.set_state(Gst.State.PLAYING)
    ready.wait()
    reply = call(webrtc, "create-offer", None)
    offer = reply.get_value("offer")
    call(webrtc, "set-local-description", offer)
    with session(args.url, args.token, offer.sdp.as_text()) as answer:
        _, sdp = GstSdp.SDPMessage.new_from_text(answer)
        call(webrtc, "set-remote-description", GstWebRTC.WebRTCSessionDescription.new(GstWebRTC.WebRTCSDPType.ANSWER, sdp))
        while not stop.is_set():
            if error := pipeline.get_bus().timed_pop_filtered(100 * Gst.MSECOND, Gst.MessageType.ERROR):
                sys.exit(str(error.parse_error()))
    pipeline.set_state(Gst.State.NULL)


main()
