package mediaio

import (
	"testing"

	"github.com/pion/rtp"
)

// BenchmarkOpen measures the cost of decrypting a full-size packet.
func BenchmarkOpen(b *testing.B) {
	keys := new(Keys)
	server, _ := connect(b, keys)
	plain := must((&rtp.Packet{Header: rtp.Header{Version: 2, SSRC: 1}, Payload: make([]byte, 1100)}).Marshal())
	sealed, buf := must(server.EncryptRTP(nil, plain, nil)), make([]byte, 1500)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := keys.Open(buf, sealed); err != nil {
			b.Fatal(err)
		}
	}
}
