package sip

import (
	"crypto/rand"
	"encoding/binary"
	"time"

	"maille/node/room/sid"
	"maille/node/sip/dsp"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/track"
)

const (
	// opusType is the payload type used for Opus. Consumers of the track remap it based on the codec.
	opusType = 111
	// clockFrames is the interval at which the track reports its RTP-to-NTP time mapping, in frames (5 s).
	clockFrames = 250
	// ntpEpoch is the Unix epoch in NTP time, in seconds.
	ntpEpoch = 2_208_988_800
)

// microphone publishes a caller's audio to the room as an Opus track with audio levels.
type microphone struct {
	track    *track.Track
	encoder  *dsp.Encoder
	detector dsp.Detector
	packet   struct {
		seq       uint16
		timestamp uint32
		ssrc      uint32
	}
	frames  int
	silent  bool // whether the previous frame was silent
	payload []byte
}

func newMicrophone() (*microphone, error) {
	encoder, err := dsp.NewEncoder(dsp.Opus)
	if err != nil {
		return nil, err
	}
	m := &microphone{encoder: encoder, silent: true, payload: make([]byte, 0, relay.BufferSize)}
	m.track = track.New(relay.TrackID(sid.Track(livekit.TrackType_AUDIO, livekit.TrackSource_MICROPHONE)), relay.Audio, "audio/opus")
	var b [4]byte
	_, _ = rand.Read(b[:]) // never fails
	m.packet.ssrc = binary.BigEndian.Uint32(b[:]) | 1
	return m, nil
}

// speak encodes and publishes 20 ms of audio, unless the caller is silent (DTX). Most callers only listen most of the
// time, and encoding accounts for half of a call's CPU time.
func (m *microphone) speak(f *dsp.Frame, heard bool, now time.Time, at int64) {
	if m.frames%clockFrames == 0 {
		ntp := uint64(now.Unix()+ntpEpoch)<<32 | uint64(now.Nanosecond())<<32/uint64(time.Second)
		m.track.Clock(relay.Clock{NTP: ntp, RTP: m.packet.timestamp, Arrived: at})
	}
	m.frames++
	level, voice := m.detector.Measure(f)
	speaks := heard && voice
	defer func() { m.packet.timestamp += dsp.FrameSize; m.silent = !speaks }()
	if !speaks && m.silent {
		return
	}
	payload, err := m.encoder.Encode(m.payload[:0], f)
	if err != nil || len(payload) == 0 || len(payload) > relay.BufferSize {
		return
	}
	p := relay.NewPacketOfSize(len(payload))
	p.Seq, p.Timestamp, p.SSRC, p.PayloadType = m.packet.seq, m.packet.timestamp, m.packet.ssrc, opusType
	p.Marker, p.Arrived, p.Level, p.Voice, p.HasLevel = m.silent, at, level, voice, true
	p.Payload = p.Buffer()[:copy(p.Buffer(), payload)]
	m.packet.seq++
	m.track.Push(p)
}
