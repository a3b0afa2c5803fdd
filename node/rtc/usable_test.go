package rtc

import (
	"testing"

	"maille/node/rtc/sdp"
)

// Any description that passes sdp.Check can be negotiated.
func FuzzUsable(f *testing.F) {
	f.Add("v=0\r\na=fingerprint:sha-256 AA\r\nm=audio 9 UDP/TLS/RTP/SAVPF 111\r\na=mid:0\r\na=rtpmap:111 opus/48000/2\r\na=extmap:3/sendonly urn:x\r\n")
	f.Add("a=fingerprint:sha-256 AA\r\nm=video 9 x 96 97\r\na=mid:0\r\na=rtpmap:96 VP8\r\na=rtpmap:97 rtx\r\na=fmtp:97 apt=96\r\na=extmap:1")
	f.Fuzz(func(t *testing.T, text string) {
		c, err := sdp.Check(text, sdp.AnswerBounds)
		if err != nil {
			return
		}
		for _, s := range c.Sections {
			list := Duplex.usable(s, nil)
			if len(list) == 0 {
				continue
			}
			list = moveToFront(list, choose(list, MimeRED))
			if codec := sendingCodec(list, s.Extensions()); codec.mime == "" || codec.pt != list[0].PT {
				t.Errorf("negotiated %+v of %v", codec, list)
			}
		}
	})
}
