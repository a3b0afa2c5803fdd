package srtp

import "testing"

// An Opener never panics, and unauthenticated input never changes its state.
func FuzzOpener(f *testing.F) {
	for _, p := range profiles {
		s, _ := pair(f, p)
		f.Add(s.RTP(header(1, 1), 0, []byte("payload"), new(Outgoing)), rtpHeader)
		f.Add(s.RTCP(nil, []byte{0x80, 0xc9, 0, 1, 0, 0, 0, 1}), 8)
	}
	f.Add([]byte{}, 0)
	f.Fuzz(func(t *testing.T, packet []byte, headerLen int) {
		for name, p := range profiles {
			_, o := pair(t, p)
			var in Incoming
			for _, dst := range [][]byte{nil, append([]byte(nil), packet...)} {
				from := packet
				if dst != nil {
					from = dst // in place
				}
				opened, err := o.RTP(dst, from, headerLen, &in)
				if (err == nil) != (len(opened) >= rtpHeader) {
					t.Fatalf("%s: %d bytes, %v", name, len(opened), err)
				}
				if err != nil && in != (Incoming{}) {
					t.Fatalf("%s: state changed despite error %v", name, err)
				}
				in = Incoming{}
			}
			opened, err := o.RTCP(nil, packet)
			if (err == nil) != (len(opened) >= rtcpHeader) || (err == nil) != (len(o.senders.bySSRC) == 1) {
				t.Fatalf("%s: %d bytes of RTCP, %v", name, len(opened), err)
			}
		}
	})
}
