package mediaio

import (
	"bytes"
	"crypto/tls"
	"net"
	"testing"

	"github.com/pion/dtls/v3"
	"github.com/pion/dtls/v3/pkg/crypto/selfsign"
	dtlsnet "github.com/pion/dtls/v3/pkg/net"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/srtp/v3"
	"github.com/pion/transport/v5/dpipe"
)

// sniffingConn passes every received packet to keys.Hello.
type sniffingConn struct {
	net.Conn
	keys *Keys
}

func (o sniffingConn) Read(b []byte) (int, error) {
	n, err := o.Conn.Read(b)
	o.keys.Hello(b[:n])
	return n, err
}

// handshake connects a client to a server and returns the server's side.
func handshake(t testing.TB, keys *Keys, certificate tls.Certificate) *dtls.Conn {
	t.Helper()
	a, b := dpipe.Pipe()
	profile := dtls.WithSRTPProtectionProfiles(dtls.SRTP_AEAD_AES_128_GCM)
	client, err := dtls.ClientWithOptions(dtlsnet.PacketConnFromConn(sniffingConn{a, keys}), a.RemoteAddr(), profile,
		dtls.WithInsecureSkipVerify(true), dtls.WithKeyLogWriter(keys), dtls.WithCipherSuites(dtls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256))
	if err != nil {
		t.Fatal(err)
	}
	server, err := dtls.ServerWithOptions(dtlsnet.PacketConnFromConn(b), b.RemoteAddr(), profile, dtls.WithCertificates(certificate))
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- client.HandshakeContext(t.Context()) }()
	if err := server.HandshakeContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = client.Close(), server.Close() })
	return server
}

// A participant has two connections. Keys determines which one each stream belongs to.
func TestKeysOpenMediaOfEachHandshake(t *testing.T) {
	certificate, err := selfsign.GenerateSelfSigned()
	if err != nil {
		t.Fatal(err)
	}
	keys := new(Keys)
	for ssrc := range uint32(2) {
		state, ok := handshake(t, keys, certificate).ConnectionState()
		if !ok {
			t.Fatal("no connection")
		}
		config := srtp.Config{Profile: srtp.ProtectionProfileAeadAes128Gcm}
		if err := config.ExtractSessionKeysFromDTLS(&state, false); err != nil {
			t.Fatal(err)
		}
		sender, err := srtp.CreateContext(config.Keys.LocalMasterKey, config.Keys.LocalMasterSalt, config.Profile)
		if err != nil {
			t.Fatal(err)
		}
		report, err := (&rtcp.ReceiverReport{SSRC: ssrc}).Marshal()
		if err != nil {
			t.Fatal(err)
		}
		sealed, err := sender.EncryptRTCP(nil, report, nil)
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if got, err := keys.OpenRTCP(nil, sealed); err != nil || !bytes.Equal(got, report) {
				t.Errorf("report %d: %x %v", ssrc, got, err)
			}
		}
		for seq := range uint16(3) {
			p := rtp.Packet{Header: rtp.Header{Version: 2, SSRC: ssrc, SequenceNumber: seq}, Payload: []byte("speech")}
			if seq == 2 {
				p.Padding, p.PaddingSize = true, 7
			}
			plain, err := p.Marshal()
			if err != nil {
				t.Fatal(err)
			}
			sealed, err := sender.EncryptRTP(nil, plain, nil)
			if err != nil {
				t.Fatal(err)
			}
			var h rtp.Header
			if got, err := keys.Open(nil, sealed, &h); err != nil || string(got) != "speech" || h.SequenceNumber != seq {
				t.Errorf("stream %d: %q %v", ssrc, got, err)
			}
			sealed[len(sealed)-1] ^= 1
			if _, err := keys.Open(nil, sealed, &h); err == nil {
				t.Error("a corrupt packet was accepted")
			}
		}
	}
}
