package sip

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/pion/sdp/v3"
)

const session = "v=0\r\no=- 1 1 IN IP4 192.0.2.5\r\ns=-\r\nc=IN IP4 192.0.2.5\r\nt=0 0\r\n"

func TestOffers(t *testing.T) {
	key := "inline:" + strings.Repeat("AAAA", 10)
	for name, tc := range map[string]struct{ media, answer, fails string }{
		"typical provider offer": {
			"m=audio 4000 RTP/AVP 8 0 101\r\na=rtpmap:101 telephone-event/8000\r\n",
			"m=audio 5000 RTP/AVP 8 101|a=rtpmap:8 PCMA/8000|a=rtpmap:101 telephone-event/8000|a=fmtp:101 0-11|a=ptime:20|a=sendrecv", "",
		},
		"Opus, with events of two clocks": {
			"m=audio 4000 RTP/AVP 0 96 97 98\r\na=rtpmap:96 opus/48000/2\r\na=rtpmap:97 telephone-event/8000\r\na=rtpmap:98 telephone-event/48000\r\n",
			"m=audio 5000 RTP/AVP 96 98|a=rtpmap:96 opus/48000/2|a=rtpmap:98 telephone-event/48000|a=fmtp:98 0-11|a=ptime:20|a=sendrecv", "",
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
		"DTLS":          {"m=audio 4000 UDP/TLS/RTP/SAVPF 0\r\n", "", "no supported audio"},
		"unknown codec": {"m=audio 4000 RTP/AVP 18\r\n", "", "no supported audio"},
		"SRTP, no key":  {"m=audio 4000 RTP/SAVP 0\r\n", "", "no SRTP key"},
		"no IP address": {"m=audio 4000 RTP/AVP 0\r\nc=IN IP4 phone.example.org\r\n", "", "not an IP address"},
		"text":          {"hello", "", "syntax"},
		"too large":     {strings.Repeat("a=x\r\n", maxSDP), "", "bytes"},
	} {
		got, err := negotiate([]byte(session+tc.media), codecs)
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
		if got.remote != netip.MustParseAddrPort("192.0.2.5:4000") {
			t.Errorf("%s: audio goes to %v", name, got.remote)
		}
		b := got.answer(netip.MustParseAddrPort("198.51.100.7:5000"), 1)
		if err := new(sdp.SessionDescription).Unmarshal(b); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		_, media, _ := strings.Cut(string(b), "t=0 0\r\n")
		media = strings.ReplaceAll(strings.TrimSuffix(media, "\r\n"), "\r\n", "|")
		if at := strings.Index(media, "inline:"); at >= 0 {
			end := at + strings.Index(media[at:], "|")
			media = media[:at] + "inline:OURS" + media[end:]
		}
		if media != tc.answer {
			t.Errorf("%s:\n got %s\nwant %s", name, media, tc.answer)
		}
	}
}
