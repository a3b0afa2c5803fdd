package rtmp

import (
	"bytes"
	"time"

	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/message"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"

	"maille/node/ingress/av"
)

// Packet types. The first two mean the same in FLV 10.1 (annex E.4) and in Enhanced RTMP.
const (
	packetConfig = 0
	packetFrame  = 1
	// packetFrameX is a video frame without a composition time offset.
	packetFrameX = 3
)

// maxConfigSize limits a decoder configuration, in bytes. They take less than 1 KiB.
const maxConfigSize = 64 << 10

const (
	errVideoCodec = ProtocolError("the video codec is not supported over RTMP: set the encoder to H.264")
	errAudioCodec = ProtocolError("the audio codec is not supported over RTMP: set the encoder to AAC")
)

var (
	videoIDs     = map[byte]av.Tag{7: av.TagH264, 12: av.TagH265}
	videoFourCCs = map[string]av.Tag{"avc1": av.TagH264, "hvc1": av.TagH265, "av01": av.TagAV1, "vp09": av.TagVP9}
	audioIDs     = map[byte]av.Tag{2: av.TagMP3, 7: av.TagPCMA, 8: av.TagPCMU, 10: av.TagAAC}
	audioFourCCs = map[string]av.Tag{"mp4a": av.TagAAC, "Opus": av.TagOpus, ".mp3": av.TagMP3}
)

// tags parses the FLV tags that RTMP messages carry.
type tags struct {
	video, audio *av.Stream
	// declared holds the size and the frame rate from the metadata.
	declared av.Stream
}

// parse returns the frame in a message. The frame has no data if the message is something else.
func (t *tags) parse(kind uint8, at time.Duration, body []byte) (av.Frame, error) {
	switch {
	case len(body) < 2:
	case len(body) > av.MaxFrameSize:
		return av.Frame{}, errTooLarge
	case message.Type(kind) == message.TypeVideo:
		return t.parseVideo(at, body)
	case message.Type(kind) == message.TypeAudio:
		return t.parseAudio(at, body)
	case message.Type(kind) == message.TypeDataAMF0 && len(body) <= maxCommandSize:
		t.parseMetadata(body)
	}
	return av.Frame{}, nil
}

func (t *tags) parseMetadata(body []byte) {
	values, _ := amf0.Unmarshal(body) // the metadata is optional
	for _, v := range values {
		object, _ := v.(amf0.Object)
		if array, ok := v.(amf0.ECMAArray); ok {
			object = amf0.Object(array)
		}
		number := func(key string) float64 {
			if n, _ := object.GetFloat64(key); n > 0 && n < 1<<16 {
				return n
			}
			return 0
		}
		if number("width") > 0 {
			t.declared = av.Stream{Width: int(number("width")), Height: int(number("height")), FrameRate: number("framerate")}
		}
	}
}

func (t *tags) parseVideo(at time.Duration, body []byte) (av.Frame, error) {
	const keyframe, commandFrame, enhancedBit = 1, 5, 0x80
	frameType := body[0] >> 4 & 7
	if len(body) < 5 || frameType == commandFrame {
		return av.Frame{}, nil
	}
	tag, packet, data, hasOffset := videoIDs[body[0]&0x0f], body[1], body[2:], true
	if body[0]&enhancedBit != 0 {
		tag, packet, data = videoFourCCs[string(body[1:5])], body[0]&0x0f, body[5:]
		hasOffset = packet == packetFrame && (tag == av.TagH264 || tag == av.TagH265)
		if packet > packetFrameX { // metadata, or an additional track
			return av.Frame{}, nil
		}
	}
	if tag == "" {
		return av.Frame{}, errVideoCodec
	}
	f := av.Frame{PTS: at, DTS: at, Key: frameType == keyframe}
	if hasOffset {
		if len(data) < 3 {
			return av.Frame{}, errMalformed
		}
		f.PTS += time.Duration(int32(int8(data[0]))<<16|int32(data[1])<<8|int32(data[2])) * time.Millisecond
		data = data[3:]
	}
	switch {
	case packet == packetConfig && len(data) > maxConfigSize:
		return av.Frame{}, errTooLarge
	case packet == packetConfig && isNew(t.video, tag, data):
		t.video = new(t.declared)
		t.video.Video, t.video.Tag, t.video.Config = true, tag, data
	case (packet == packetFrame || packet == packetFrameX) && t.video != nil && t.video.Tag == tag:
		f.Stream, f.Data = t.video, data
	}
	return f, nil
}

func (t *tags) parseAudio(at time.Duration, body []byte) (av.Frame, error) {
	const enhanced = 9
	tag, packet, data := audioIDs[body[0]>>4], byte(packetFrame), body[1:]
	switch {
	case body[0]>>4 == enhanced:
		if packet = body[0] & 0x0f; len(body) < 5 || packet > packetFrame { // a channel map, or an additional track
			return av.Frame{}, nil
		}
		tag, data = audioFourCCs[string(body[1:5])], body[5:]
	case tag == av.TagAAC:
		packet, data = body[1], body[2:]
	}
	switch {
	case tag == "":
		return av.Frame{}, errAudioCodec
	case packet == packetConfig && len(data) > maxConfigSize:
		return av.Frame{}, errTooLarge
	case packet == packetConfig && isNew(t.audio, tag, data):
		t.audio = audioStream(tag, body[0], data)
	case packet == packetFrame:
		if t.audio == nil || t.audio.Tag != tag {
			if tag == av.TagAAC { // it cannot be decoded without its configuration
				break
			}
			t.audio = audioStream(tag, body[0], nil)
		}
		return av.Frame{Stream: t.audio, PTS: at, DTS: at, Key: true, Data: data}, nil
	}
	return av.Frame{}, nil
}

// isNew reports whether a configuration differs from the current one. Some encoders repeat it.
func isNew(s *av.Stream, tag av.Tag, config []byte) bool {
	return s == nil || s.Tag != tag || !bytes.Equal(s.Config, config)
}

// audioStream describes audio from the first byte of its tags and from its decoder configuration.
func audioStream(tag av.Tag, flags byte, config []byte) *av.Stream {
	s := &av.Stream{Tag: tag, Config: config, SampleRate: 44100 >> (3 - flags>>2&3), Channels: 1 + int(flags&1)}
	switch tag {
	case av.TagPCMA, av.TagPCMU:
		s.SampleRate = 8000
	case av.TagOpus:
		const channelCountAt = 9 // RFC 7845 section 5.1
		if s.SampleRate, s.Channels = 48000, 2; len(config) > channelCountAt {
			s.Channels = int(config[channelCountAt])
		}
	case av.TagAAC:
		var c mpeg4audio.AudioSpecificConfig
		if c.Unmarshal(config) == nil {
			s.SampleRate, s.Channels = c.SampleRate, int(c.ChannelConfig)
		}
	}
	return s
}
