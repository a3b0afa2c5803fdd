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

// connect gives keys the secrets of a new handshake. It returns the server's side of SRTP, as pion implements it.
func connect(t testing.TB, keys *Keys) (seal, open *srtp.Context) {
	t.Helper()
	state, _ := handshake(t, keys, must(selfsign.GenerateSelfSigned())).ConnectionState()
	config := srtp.Config{Profile: srtp.ProtectionProfileAeadAes128Gcm}
	if err := config.ExtractSessionKeysFromDTLS(&state, false); err != nil {
		t.Fatal(err)
	}
	k := config.Keys
	return must(srtp.CreateContext(k.LocalMasterKey, k.LocalMasterSalt, config.Profile)),
		must(srtp.CreateContext(k.RemoteMasterKey, k.RemoteMasterSalt, config.Profile))
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestKeysOpenRTP(t *testing.T) {
	keys := new(Keys)
	server, _ := connect(t, keys)
	// Each stream has its own rollover counter. The second one wraps twice, once with a late packet and a duplicate.
	for i, seq := range []uint16{65534, 1, 65535, 65535, 30000, 60000, 2} {
		for ssrc, seq := range []uint16{uint16(i), seq} {
			p := rtp.Packet{Payload: []byte("speech")}
			p.Header = rtp.Header{Version: 2, SSRC: 0xfedcba98 + uint32(ssrc), SequenceNumber: seq}
			if i%2 == 1 {
				p.Padding, p.PaddingSize, p.CSRC = true, 7, []uint32{1}
				_ = p.SetExtension(3, []byte("extension"))
			}
			sealed := must(server.EncryptRTP(nil, must(p.Marshal()), nil))
			if got, err := keys.Open(nil, sealed); err != nil || string(got) != "speech" {
				t.Errorf("stream %d, packet %d: %q %v", ssrc, seq, got, err)
			}
			if _, err := new(Keys).Open(nil, sealed); err == nil {
				t.Error("a packet was accepted without keys")
			}
			refusesDamage(t, keys.Open, sealed, RTPHeaderSize)
		}
	}
}

func TestKeysOpenRTCP(t *testing.T) {
	keys := new(Keys)
	server, _ := connect(t, keys)
	for ssrc := range uint32(3) {
		report := must((&rtcp.SenderReport{SSRC: ssrc << 30, PacketCount: 7}).Marshal())
		sealed := must(server.EncryptRTCP(nil, report, nil))
		if got, err := keys.OpenRTCP(nil, sealed); err != nil || !bytes.Equal(got, report) {
			t.Errorf("report %d: %x %v", ssrc, got, err)
		}
		refusesDamage(t, keys.OpenRTCP, sealed, 0)
	}
}

// refusesDamage changes each byte of a packet, and truncates it to each size from minSize.
func refusesDamage(t *testing.T, open func(dst, packet []byte) ([]byte, error), packet []byte, minSize int) {
	t.Helper()
	for i := range packet {
		damaged := bytes.Clone(packet)
		damaged[i] ^= 0x81
		if _, err := open(nil, damaged); err == nil {
			t.Errorf("a packet with a change in byte %d was accepted", i)
		}
		n := max(i, minSize)
		if _, err := open(nil, packet[:n:n]); err == nil {
			t.Errorf("the first %d bytes of a packet were accepted", n)
		}
	}
}
