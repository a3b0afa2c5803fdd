package browser

import (
	"fmt"
	"time"

	"maille/bench/robustness/history"
	"maille/proto/livekit"
)

const (
	audio = livekit.TrackType_AUDIO
	video = livekit.TrackType_VIDEO

	// publishTimeout is how long the SDK waits for a TrackPublishedResponse.
	publishTimeout = 10 * time.Second
)

// localTrack is the microphone or the camera.
type localTrack struct {
	kind        livekit.TrackType
	format      *format
	cid         string
	ssrc        uint32
	seq         uint16
	muted       bool
	negotiated  bool
	keyframeDue bool
	info        *livekit.TrackInfo // from the TrackPublishedResponse
}

// sid is empty until the SDK has registered the publication, which takes both the response and the SDP answer.
func (t *localTrack) sid() string {
	if t == nil || !t.negotiated {
		return ""
	}
	return t.info.GetSid()
}

func (p *Page) sendMute() {
	t := p.local[audio]
	p.request(&livekit.SignalRequest{Message: &livekit.SignalRequest_Mute{Mute: &livekit.MuteTrackRequest{Sid: t.sid(), Muted: t.muted}}})
}

// SetMuted mutes or unmutes the microphone.
func (p *Page) SetMuted(muted bool) {
	p.call(func() {
		t := p.local[audio]
		if t.sid() == "" || t.muted == muted {
			return
		}
		t.muted = muted
		if p.sendMute(); !muted {
			p.enqueue(func() { p.record(history.Event{Kind: history.Unmuted}) })
		}
	})
}

// Publish publishes the microphone, if the page is connected.
func (p *Page) Publish() {
	p.call(func() {
		if p.mayPublish(audio) {
			p.record(history.Event{Kind: history.Unmuted})
			p.publish(audio, false)
		}
	})
}

// Unpublish removes the microphone.
func (p *Page) Unpublish() {
	p.call(func() {
		if p.local[audio].sid() != "" {
			p.unpublish(audio)
		}
	})
}

// ToggleCamera publishes or removes the camera.
func (p *Page) ToggleCamera() {
	p.call(func() {
		if p.mayPublish(video) {
			p.publish(video, false)
		} else if p.local[video].sid() != "" {
			p.unpublish(video)
		}
	})
}

// SwitchCodec publishes the camera again with another codec. It returns false if the page has no camera or connection.
func (p *Page) SwitchCodec() (switched bool) {
	p.call(func() {
		switched = p.local[video].sid() != "" && p.socket != nil && !p.attempting
		if switched {
			p.unpublish(video)
			p.sendsVP9 = !p.sendsVP9
			p.publish(video, false)
		}
	})
	return switched
}

func (p *Page) mayPublish(kind livekit.TrackType) bool {
	return p.local[kind] == nil && p.socket != nil && !p.attempting
}

func (p *Page) publish(kind livekit.TrackType, muted bool) {
	ssrc := p.cfg.Rand.Uint32()
	t := &localTrack{kind: kind, cid: fmt.Sprint(kind, "-", ssrc), ssrc: ssrc, seq: 1<<16 - 10, muted: muted, keyframeDue: true}
	t.format = &formats[kind]
	if kind == video && p.sendsVP9 {
		t.format = &vp9
	}
	p.local[kind] = t
	add := &livekit.AddTrackRequest{Cid: t.cid, Type: kind, Source: livekit.TrackSource_MICROPHONE, Muted: muted}
	if kind == video {
		add.Source, add.Width, add.Height = livekit.TrackSource_CAMERA, 320, 180
	}
	p.request(&livekit.SignalRequest{Message: &livekit.SignalRequest_AddTrack{AddTrack: add}})
	p.peer.sections = append(p.peer.sections, &section{kind: kind, sends: t})
	p.peer.negotiate()
	p.after(publishTimeout, func() {
		if p.local[kind] == t && t.info == nil {
			p.unpublish(kind)
		}
	})
}

func (p *Page) unpublish(kind livekit.TrackType) {
	p.local[kind] = nil
	p.peer.negotiate()
}
