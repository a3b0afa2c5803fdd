package mediaio

import (
	"testing"

	"github.com/pion/dtls/v3/pkg/crypto/selfsign"
	"github.com/pion/rtp"
	"github.com/pion/srtp/v3"
)

// BenchmarkOpen measures the cost of decrypting a full-size packet.
func BenchmarkOpen(b *testing.B) {
	certificate, err := selfsign.GenerateSelfSigned()
	if err != nil {
		b.Fatal(err)
	}
	keys := new(Keys)
	state, _ := handshake(b, keys, certificate).ConnectionState()
	config := srtp.Config{Profile: srtp.ProtectionProfileAeadAes128Gcm}
	if err := config.ExtractSessionKeysFromDTLS(&state, false); err != nil {
		b.Fatal(err)
	}
	sender, err := srtp.CreateContext(config.Keys.LocalMasterKey, config.Keys.LocalMasterSalt, config.Profile)
	if err != nil {
		b.Fatal(err)
	}
	plain, err := (&rtp.Packet{Header: rtp.Header{Version: 2, SSRC: 1}, Payload: make([]byte, 1100)}).Marshal()
	if err != nil {
		b.Fatal(err)
	}
	sealed, err := sender.EncryptRTP(nil, plain, nil)
	if err != nil {
		b.Fatal(err)
	}
	buf := make([]byte, 1500)
	var h rtp.Header
	b.ReportAllocs()
	for b.Loop() {
		if _, err := keys.Open(buf, sealed, &h); err != nil {
			b.Fatal(err)
		}
	}
}
