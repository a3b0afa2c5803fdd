package sip

import (
	"strings"
	"testing"

	"github.com/pion/sdp/v3"
)

const session = "v=0\r\no=- 1 1 IN IP4 192.0.2.5\r\ns=-\r\nc=IN IP4 192.0.2.5\r\nt=0 0\r\n"

func TestOffers(t *testing.T) {
	const pcmuAnswer = "m=audio 5000 RTP/AVP 0|a=rtpmap:0 PCMU/8000|a=ptime:20|a=sendrecv"
	key := "inline:" + strings.Repeat("AAAA", 10)
	for name, tc := range map[string]struct{ media, answer, fails string }{
		"typical provider offer": {
			"m=audio 4000 RTP/AVP 8 0 101\r\na=rtpmap:101 telephone-event/8000\r\n",
			"m=audio 5000 RTP/AVP 8 101|a=rtpmap:8 PCMA/8000|a=rtpmap:101 telephone-event/8000|a=fmtp:101 0-15|a=ptime:20|a=sendrecv", "",
		},
		"Opus, with events of two clocks": {
			"m=audio 4000 RTP/AVP 0 96 97 98\r\na=rtpmap:96 opus/48000/2\r\na=rtpmap:97 telephone-event/8000\r\na=rtpmap:98 telephone-event/48000\r\n",
			"m=audio 5000 RTP/AVP 96 98|a=rtpmap:96 opus/48000/2|a=rtpmap:98 telephone-event/48000|a=fmtp:98 0-15|a=ptime:20|a=sendrecv", "",
		},
		"SRTP": {
			"m=audio 4000 RTP/SAVP 0\r\na=crypto:1 F8_128_HMAC_SHA1_80 " + key + "\r\na=crypto:2 AES_CM_128_HMAC_SHA1_32 " + key + "|2^20\r\n",
			"m=audio 5000 RTP/SAVP 0|a=rtpmap:0 PCMU/8000|a=crypto:2 AES_CM_128_HMAC_SHA1_32 inline:OURS|a=ptime:20|a=sendrecv", "",
		},
		"opportunistic SRTP": {
			"m=audio 4000 RTP/AVP 0\r\na=crypto:1 AES_CM_128_HMAC_SHA1_80 " + key + "\r\n",
			"m=audio 5000 RTP/AVP 0|a=rtpmap:0 PCMU/8000|a=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:OURS|a=ptime:20|a=sendrecv", "",
		},
		"on hold, with video": {
			"m=video 4002 RTP/AVP 99\r\nm=audio 4000 RTP/AVP 0\r\na=sendonly\r\n",
			"m=video 0 RTP/AVP 99|m=audio 5000 RTP/AVP 0|a=rtpmap:0 PCMU/8000|a=ptime:20|a=recvonly", "",
		},
		"fax after the audio": {
			"m=audio 4000 RTP/AVP 0\r\nm=image 4002 udptl t38\r\nc=IN IP4 192.0.2.9\r\na=T38FaxVersion:0\r\na=inactive\r\n", pcmuAnswer + "|m=image 0 udptl t38", "",
		},
		"fax before the audio":        {"m=image 4002 UDPTL t38\r\nm=audio 4000 RTP/AVP 0\r\n", "m=image 0 UDPTL t38|" + pcmuAnswer, ""},
		"unknown protocol":            {"m=audio 4000 RTP/AVP 0\r\nm=application 9 TCP/WSS/X *\r\n", pcmuAnswer + "|m=application 0 TCP/WSS/X *", ""},
		"no final newline":            {"m=audio 4000 RTP/AVP 0\r\na=sendrecv", pcmuAnswer, ""},
		"LF, blank lines and spaces":  {"\nm=audio  4000 RTP/AVP 0 \n\na=rtpmap:0\tpcmu/8000/1 \n\x00", pcmuAnswer, ""},
		"lines out of order":          {"a=tool:x\r\nb=AS:64\r\ni=call\r\nm=audio 4000 RTP/AVP 0\r\n", pcmuAnswer, ""},
		"media overrides the session": {"a=sendonly\r\nm=audio 4000 RTP/AVP 0\r\na=sendrecv\r\n", pcmuAnswer, ""},
		"only fax":                    {"m=image 4002 udptl t38\r\n", "", "no supported audio"},
		"only DTMF":                   {"m=audio 4000 RTP/AVP 101\r\na=rtpmap:101 telephone-event/8000\r\n", "", "no supported audio"},
		"port out of range":           {"m=audio 69536 RTP/AVP 0\r\n", "", "syntax"},
		"DTLS":                        {"m=audio 4000 UDP/TLS/RTP/SAVPF 0\r\n", "", "no supported audio"},
		"unknown codec":               {"m=audio 4000 RTP/AVP 18\r\n", "", "no supported audio"},
		"SRTP, no key":                {"m=audio 4000 RTP/SAVP 0\r\n", "", "no SRTP key"},
		"no IP address":               {"m=audio 4000 RTP/AVP 0\r\nc=IN IP4 phone.example.org\r\n", "", "not an IP address"},
		"text":                        {"hello", "", "syntax"},
		"too large":                   {strings.Repeat("a=x\r\n", maxSDP), "", "bytes"},
	} {
		l := newSession()
		err := l.acceptOffer([]byte(session + tc.media))
		if tc.fails != "" {
			if err == nil || !strings.Contains(err.Error(), tc.fails) {
				t.Errorf("%s: error %v, want %q", name, err, tc.fails)
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if l.params.remote != phoneMedia {
			t.Errorf("%s: audio goes to %v", name, l.params.remote)
		}
		b := l.answer()
		known, _, _ := strings.Cut(string(b), "m=application")
		known, _, _ = strings.Cut(known, "m=image") // pion/sdp cannot parse these m-lines
		if err := new(sdp.SessionDescription).UnmarshalString(known); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if media := mediaLines(b); media != tc.answer {
			t.Errorf("%s:\n got %s\nwant %s", name, media, tc.answer)
		}
	}
}

// Whatever offer is accepted, the node's next answer and offer are valid and keep the m-lines.
func FuzzOffer(f *testing.F) {
	f.Add("application/sdp", phoneSDP("m=image 4002 udptl t38|m=audio 4000 RTP/AVP 96 0 101|a=rtpmap:96 opus/48000/2|a=rtpmap:101 telephone-event/8000"))
	f.Add("multipart/mixed;boundary=b", []byte("--b\r\n\r\n"+session+"m=audio 4000 RTP/SAVP 8\r\na=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:"+strings.Repeat("A", 40)+"\r\n--b--"))
	f.Fuzz(func(t *testing.T, contentType string, body []byte) {
		l := newSession()
		if l.acceptOffer(findSDP(contentType, body, maxMultipartDepth)) != nil {
			return
		}
		lines := len(l.ours.lines)
		for _, sdp := range [][]byte{l.answer(), l.offer()} {
			if _, media, err := splitSections(string(sdp)); err != nil || len(media) != lines {
				t.Errorf("error %v, or not %d m-lines in\n%s", err, lines, sdp)
			}
		}
	})
}
