package rtc

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/node/rtc/sdp"
	"maille/relay"
	"maille/relay/track"
)

// red wraps Opus as Chromium does: one redundant block, then the primary block.
func red(older, newest []byte) []byte {
	b := []byte{0x80 | 111, 0, 0, byte(len(older)), 111}
	binary.BigEndian.PutUint16(b[1:], 960<<2)
	return slices.Concat(b, older, newest)
}

func TestREDIsStrippedAtTheLastHop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr := track.New("TR_A", relay.Audio, MimeRED)
		defer tr.Close()
		s, k := watch(t, tr, Down{}, relay.Now)
		send := func(seq uint16, pt uint8, payload []byte) {
			p := relay.NewPacket()
			p.Seq, p.Timestamp, p.PayloadType, p.Arrived = seq, uint32(seq)*960, pt, relay.Now()
			p.Payload = p.Buffer()[:copy(p.Buffer(), payload)]
			tr.Push(p)
			time.Sleep(20 * time.Millisecond)
		}
		send(1, ptRED, red(nil, []byte("one")))
		send(2, ptRED, red([]byte("one"), []byte("two")))
		send(3, ptOpus, []byte("three"))
		send(4, ptRED, []byte{0x80 | 111, 0, 3, 0xff}) // truncated
		send(5, ptRED, red([]byte("four"), []byte("five")))
		var got []string
		out := k.got()
		for i, p := range out {
			got = append(got, string(p.Payload))
			if p.PayloadType != 96 || i > 0 && p.SequenceNumber != out[i-1].SequenceNumber+1 {
				t.Errorf("packet %d: type %d, number %d", i, p.PayloadType, p.SequenceNumber)
			}
		}
		if want := []string{"one", "two", "three", "", "five"}; !slices.Equal(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
		if trafficOf(s).Drops["malformed"] != 1 {
			t.Errorf("drops %v", trafficOf(s).Drops)
		}
		if p := tr.Lookup(0, 2); p == nil || string(p.Payload) == "two" {
			t.Error("the track itself was changed")
		} else {
			p.Release()
		}
	})
}

func TestSectionCodecAccepts(t *testing.T) {
	plain, redundant := sectionCodec{mime: webrtc.MimeTypeOpus, pt: 109, opus: 109}, sectionCodec{mime: MimeRED, pt: 62, opus: 110}
	for _, tt := range []struct {
		codec sectionCodec
		in    uint8
		out   uint8
		ok    bool
	}{{plain, 109, 109, true}, {plain, 62, 62, false}, {redundant, 62, ptRED, true}, {redundant, 110, ptOpus, true}, {redundant, 109, 109, false}} {
		p := relay.NewPacket()
		p.PayloadType = tt.in
		if ok := tt.codec.accept(p); ok != tt.ok || p.PayloadType != tt.out {
			t.Errorf("%+v: %d becomes %d, %t", tt.codec, tt.in, p.PayloadType, ok)
		}
		p.Release()
	}
}

// The answer lists the requested codec first, or else the client's first codec. RED is only used on request.
func TestAnswerCodecOrder(t *testing.T) {
	for _, tt := range []struct{ offered, requested, want string }{
		{"video/VP9 video/AV1 video/H264 video/VP8", "", "video/VP9 video/rtx video/AV1 video/rtx video/H264 video/rtx video/VP8 video/rtx"},
		{"video/VP9 video/VP8", "video/vp9", "video/VP9 video/rtx video/VP8 video/rtx"},
		{"video/VP8 video/VP9", "video/AV1", "video/VP8 video/rtx video/VP9 video/rtx"},
		{"video/AV1 video/VP9", "video/VP9", "video/VP9 video/rtx video/AV1 video/rtx"},
		{"audio/red audio/opus", "", "audio/opus audio/red"},
		{"audio/PCMU audio/opus audio/red", "audio/PCMU", "audio/PCMU audio/opus audio/red"},
		{"audio/PCMU audio/opus audio/red", "audio/red", "audio/PCMU audio/opus audio/red"},
		{"audio/opus audio/PCMU audio/red", "audio/red", "audio/red audio/opus audio/PCMU"},
		{"audio/opus", "audio/red", "audio/opus"},
	} {
		var offered []sdp.Codec
		for mime := range strings.FieldsSeq(tt.offered) {
			offered = append(offered, formatOf(mime).offered()...)
		}
		var got []string
		for _, c := range moveToFront(offered, choose(offered, tt.requested)) {
			got = append(got, c.Mime)
		}
		if got := strings.Join(got, " "); got != tt.want {
			t.Errorf("%s with %q: %s, want %s", tt.offered, tt.requested, got, tt.want)
		}
	}
	if c := Codecs(); !slices.Equal(c, []string{"video/VP8", "video/H264", "video/VP9", "video/AV1", "video/H265", "audio/opus", "audio/red", "audio/PCMU", "audio/PCMA", "audio/G722"}) {
		t.Errorf("codecs %v", c)
	}
	for _, mime := range []string{webrtc.MimeTypeVP9, webrtc.MimeTypeVP8, webrtc.MimeTypeAV1} {
		limit := 6
		if mime == webrtc.MimeTypeAV1 {
			limit += 2 // VP9 and its RTX format
		}
		if c := offerCodecs(relay.Video, mime, false); len(c) == 0 || c[0].Mime != mime || len(c) > limit {
			t.Errorf("%s: %v", mime, c)
		}
		if c := offerCodecs(relay.Video, mime, true); len(c) != 10 || c[0].Mime != mime {
			t.Errorf("%s, and all others: %v", mime, c)
		}
	}
	if offerCodecs(relay.Video, MimeRED, true) != nil {
		t.Error("RED in a video section")
	}
}

// From a client's offer, the node selects one format per codec, with its RTX format, in the client's order.
func TestUsableFormats(t *testing.T) {
	for _, tt := range []struct{ name, kind, want, formats string }{
		{
			"Chromium's microphone", "audio", "111 63 9 0 8",
			"111 opus/48000/2 minptime=10;useinbandfec=1,63 red/48000/2 111/111,9 G722/8000,0 PCMU/8000,8 PCMA/8000,13 CN/8000,110 telephone-event/48000",
		},
		{
			"Chromium's camera", "video", "96 97 108 109 98 99 35 36 49 50",
			"96 VP8/90000,97 rtx/90000 apt=96,103 H264/90000 packetization-mode=1;profile-level-id=42001f,104 rtx/90000 apt=103," +
				"127 H264/90000 packetization-mode=0;profile-level-id=42e01f,125 rtx/90000 apt=127," +
				"108 H264/90000 level-asymmetry-allowed=1;packetization-mode=1;profile-level-id=42e01f,109 rtx/90000 apt=108," +
				"98 VP9/90000 profile-id=0,99 rtx/90000 apt=98,100 VP9/90000 profile-id=2,101 rtx/90000 apt=100," +
				"35 AV1/90000 level-idx=5;profile=0;tier=0,36 rtx/90000 apt=35,49 H265/90000 level-id=180;profile-id=1;tier-flag=0;tx-mode=SRST," +
				"50 rtx/90000 apt=49,51 H265/90000 level-id=180;profile-id=2;tier-flag=0;tx-mode=SRST,112 red/90000,114 ulpfec/90000",
		},
		{
			"Firefox's camera", "video", "120 124 121 125 126 127",
			"120 VP8/90000 max-fs=12288;max-fr=60,124 rtx/90000 apt=120,121 VP9/90000 max-fs=12288;max-fr=60,125 rtx/90000 apt=121," +
				"126 H264/90000 profile-level-id=42e01f;level-asymmetry-allowed=1;packetization-mode=1,127 rtx/90000 apt=126," +
				"97 H264/90000 profile-level-id=42e01f;level-asymmetry-allowed=1,98 rtx/90000 apt=97,123 ulpfec/90000",
		},
		{
			"supported profile listed last", "video", "125 96 97",
			"102 H264/90000 packetization-mode=1;profile-level-id=42001f,96 VP8/90000,97 rtx/90000 apt=96,125 H264/90000 packetization-mode=1;profile-level-id=42e01f",
		},
		{"another level", "video", "102", "102 H264/90000 packetization-mode=1;profile-level-id=42E034"},
		{"no matching profile", "video", "102 103 104", "102 H264/90000 profile-level-id=640c1f,103 rtx/90000 apt=102,104 VP9/90000 profile-id=2"},
		{"no supported codec", "video", "", "100 x/90000,101 y/90000"},
	} {
		s := &sdp.Section{Kind: tt.kind}
		for f := range strings.SplitSeq(tt.formats, ",") {
			pt, rest, _ := strings.Cut(f, " ")
			name, fmtp, _ := strings.Cut(rest, " ")
			s.Formats = append(s.Formats, pt)
			s.Add("a=rtpmap", pt+" "+name)
			s.Add("a=fmtp", pt+" "+fmtp)
		}
		var got []string
		for _, c := range Duplex.usable(s, nil) {
			got = append(got, itoa(c.PT))
		}
		if got := strings.Join(got, " "); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}
