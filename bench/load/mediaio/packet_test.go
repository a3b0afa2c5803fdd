package mediaio

import (
	"slices"
	"testing"

	"github.com/pion/rtcp"
	"github.com/pion/rtp"
)

func TestPacketClassification(t *testing.T) {
	for name, tc := range map[string]struct {
		head        [2]byte
		media, rtcp bool
	}{
		"STUN": {[2]byte{0, 1}, false, false},
		"DTLS": {[2]byte{22, 0xfe}, false, false},
		"RTCP": {[2]byte{0x80, 200}, false, true},
		"RTP":  {[2]byte{0x90, 96}, true, false},
		"last": {[2]byte{0x90, 0x80 | 111}, true, false},
	} {
		b := append(tc.head[:], make([]byte, 20)...)
		if IsMedia(b) != tc.media || IsRTCP(b) != tc.rtcp {
			t.Errorf("%s: media %t, RTCP %t", name, IsMedia(b), IsRTCP(b))
		}
	}
	if IsMedia([]byte{0x80, 96}) {
		t.Error("a packet without a header is media")
	}
}

func TestFormatIsReadFromOffer(t *testing.T) {
	f := ParseFormat("v=0\r\na=rtpmap:96 VP8/90000\r\na=rtpmap:97 rtx/90000\r\na=rtpmap:x rtx/90000\r\n" +
		"a=extmap:3/sendonly http://www.ietf.org/id/draft-holmer-rmcat-transport-wide-cc-extensions-01\r\na=rtcp-fb:96 goog-remb\r\n" +
		"a=ssrc-group:FID 7 8\r\na=ssrc-group:FEC-FR 7 9\r\na=rtpmap:63 red/48000/2\r\n")
	if f.RTX[96] || !f.RTX[97] || f.Transport != 3 || !f.REMB || len(f.Repaired) != 1 || f.Repaired[8] != 7 || !f.Audio[63] || f.Audio[96] {
		t.Errorf("%+v", f)
	}
	f = ParseFormat("a=ssrc:4000000000 cname:a\r\na=ssrc:4000000000 msid:a b\r\na=ssrc:x cname:a\r\n")
	if len(f.Named) != 1 || !f.Named[4000000000] {
		t.Errorf("the SDP names %v", f.Named)
	}
	if f = ParseFormat("a=rtcp-fb:96 nack pli\n"); f.REMB || f.Transport != 0 {
		t.Errorf("%+v", f)
	}
}

func TestExtensionIsFoundInBothForms(t *testing.T) {
	for id, profile := range map[uint8]uint16{3: rtp.ExtensionProfileOneByte, 14: rtp.ExtensionProfileOneByte, 20: rtp.ExtensionProfileTwoByte} {
		p := rtp.Packet{Header: rtp.Header{Version: 2, CSRC: []uint32{1}, Extension: true, ExtensionProfile: profile}, Payload: []byte{1, 2, 3}}
		for _, e := range []struct {
			id   uint8
			data string
		}{{1, "mid"}, {id, "\x12\x34"}, {2, "x"}} {
			if err := p.SetExtension(e.id, []byte(e.data)); err != nil {
				t.Fatal(err)
			}
		}
		b, err := p.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		if got, ok := Extension(b, id); !ok || got != 0x1234 {
			t.Errorf("id %d: %#x %t", id, got, ok)
		}
		if _, ok := Extension(b, 9); ok {
			t.Error("found an extension that is not there")
		}
		for n := range len(b) - 3 {
			Extension(b[:max(n, 12)], id) // must not read beyond the end
		}
	}
}

func TestSenderReportsAreFound(t *testing.T) {
	b, err := rtcp.Marshal([]rtcp.Packet{
		&rtcp.ReceiverReport{SSRC: 1}, &rtcp.SenderReport{SSRC: 2, NTPTime: 0x1111222233334444}, &rtcp.SenderReport{SSRC: 3, NTPTime: 0xaaaabbbbccccdddd},
	})
	if err != nil {
		t.Fatal(err)
	}
	got := make(map[uint32]uint32)
	add := func(ssrc, sent uint32) { got[ssrc] = sent }
	ReadRTCP(b, add, nil)
	if len(got) != 2 || got[2] != 0x22223333 || got[3] != 0xbbbbcccc {
		t.Errorf("%x", got)
	}
	for n := range b {
		ReadRTCP(b[:n], add, nil) // must not read beyond the end
	}
}

func TestReadRTCPDetectsNACKAndPLI(t *testing.T) {
	lost := []uint16{65530, 65531, 10, 11, 500}
	for _, tc := range []struct {
		rtcp.Packet
		pli  bool
		lost []uint16
	}{
		{&rtcp.PictureLossIndication{MediaSSRC: 1}, true, nil},
		{&rtcp.TransportLayerNack{MediaSSRC: 1, Nacks: rtcp.NackPairsFromSequenceNumbers(lost)}, false, lost},
		{&rtcp.ReceiverEstimatedMaximumBitrate{Bitrate: 1e6}, false, nil},
		{&rtcp.RawPacket{0x8f, 205, 0, 3, 0, 0, 0, 2, 0, 0, 0, 1, 0, 5, 0, 0}, false, nil}, // transport-wide feedback
		{&rtcp.SenderReport{SSRC: 2}, false, nil},
	} {
		var got []uint16
		b := must(rtcp.Marshal([]rtcp.Packet{&rtcp.ReceiverReport{}, tc.Packet}))
		pli := ReadRTCP(b, func(_, _ uint32) {}, func(ssrc uint32, seq uint16) {
			if ssrc == 1 {
				got = append(got, seq)
			}
		})
		if pli != tc.pli || !slices.Equal(got, tc.lost) {
			t.Errorf("%T: PLI %t, NACKs %v", tc.Packet, pli, got)
		}
	}
}
