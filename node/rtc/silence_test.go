package rtc

import (
	"testing"

	"maille/relay"
	"maille/relay/audio"
)

// When silent packets are omitted, a subscriber sees contiguous sequence numbers and advancing timestamps, however long
// the silence lasts.
func TestSilenceLeavesNoGap(t *testing.T) {
	const frame = int64(20e6)
	f := newForwarder(Down{Kind: relay.Audio, Mime: "audio/opus"}, 0)
	var seq, last uint16
	var stamp uint32
	now := int64(1e12)
	push := func(silent int, reported bool) {
		t.Helper()
		p := relay.NewPacket()
		defer p.Release()
		seq += uint16(silent) + 1
		now += int64(silent+1) * frame
		p.Seq, p.Arrived, p.Timestamp = seq, now, uint32(now/frame*960)
		p.Payload = p.Buffer()[12:92]
		if reported {
			p.Omitted = uint16(silent)
		}
		o, why, ok, _, _ := f.pass(p)
		if !ok {
			t.Fatalf("after %d silent packets: dropped, %s", silent, why)
		}
		if last != 0 && o.Seq != last+1 {
			t.Errorf("after %d silent packets: %d follows %d", silent, o.Seq, last)
		}
		if ticks := o.Timestamp - stamp; last != 0 && ticks != uint32(silent+1)*960 {
			t.Errorf("after %d silent packets: %d ticks, want %d", silent, ticks, (silent+1)*960)
		}
		last, stamp = o.Seq, o.Timestamp
	}
	for _, silent := range []int{0, 1, 30, 100, 240} {
		push(silent, true)
		push(0, true)
	}
	// These silences are long enough to overflow the omitted-packet count or wrap the sequence number.
	for _, silent := range []int{300, 3100, 32768, 40000, 65000, 65535, 65536, 200000} {
		push(silent, false)
		push(0, true)
	}
}

// When video resumes with a keyframe after the publisher was muted, a subscriber sees contiguous sequence numbers,
// however many packets were omitted.
func TestMutedVideoLeavesNoGap(t *testing.T) {
	const frame = int64(40e6)
	f := newForwarder(Down{Kind: relay.Video, Mime: "video/VP8"}, 0)
	var seq, last uint16
	now := int64(1e12)
	push := func(omitted int, key bool) {
		t.Helper()
		p := relay.NewPacket()
		defer p.Release()
		seq += uint16(omitted) + 1
		now += int64(omitted+1) * frame
		p.Seq, p.Arrived, p.Timestamp, p.Omitted = seq, now, uint32(now/frame*3600), uint16(omitted)
		p.Keyframe, p.FrameStart = key, true
		p.Payload = p.Buffer()[12:112]
		o, why, ok, _, _ := f.pass(p)
		if !ok {
			t.Fatalf("after %d: dropped, %s", omitted, why)
		}
		if last != 0 && o.Seq != last+1 {
			t.Errorf("after %d: %d follows %d", omitted, o.Seq, last)
		}
		last = o.Seq
	}
	for _, omitted := range []int{0, 1, 30, 300, 3100, 32766, 32768, 40000, 63489, 65000, 65535, 65536, 200000} {
		push(omitted, true)
		push(0, false)
	}
}

func TestAudioLayersWanted(t *testing.T) {
	for _, tc := range []struct {
		name string
		down Down
		want relay.LayerSet
	}{
		{"listener", Down{}, relay.Layer(0, audio.Loud)},
		{"recorder", Down{MaxTemporal: 1}, relay.Layer(0, audio.Loud) | relay.Layer(0, audio.Silent)},
		{"paused", Down{MaxTemporal: 1, Paused: true}, relay.NoLayers},
	} {
		tc.down.Kind, tc.down.Mime = relay.Audio, "audio/opus"
		f := newForwarder(tc.down, 0)
		if got, _ := f.demand(); got != tc.want {
			t.Errorf("%s wants %b, want %b", tc.name, got, tc.want)
		}
	}
}
