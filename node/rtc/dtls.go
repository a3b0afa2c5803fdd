package rtc

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	_ "crypto/sha256" // for crypto.SHA256
	_ "crypto/sha512" // for crypto.SHA384 and crypto.SHA512
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"strings"
	"time"

	"github.com/pion/dtls/v4"
	"github.com/pion/dtls/v4/pkg/crypto/ciphersuite"

	"maille/node/rtc/srtp"
)

const certificateLifetime = 10 * 365 * 24 * time.Hour

// flightInterval is the first retransmission timeout of a DTLS flight, which then doubles. pion's default is 1 s. A lite
// agent cannot measure the RTT beforehand, and on a slower path the only cost is a duplicate datagram.
const flightInterval = 200 * time.Millisecond

// handshakeMTU is the largest handshake datagram in bytes. A hybrid key share makes a flight take two datagrams at pion's
// default of 1200 as well, and pion never retries with smaller ones. This size leaves room in the minimum IPv6 MTU for a
// tunnel and for a TURN indication, which carries the handshake until a channel is bound.
const handshakeMTU = 1000

// certificate is a self-signed DTLS certificate.
type certificate struct {
	tls.Certificate
	fingerprint string // as in a=fingerprint
}

func newCertificate() (*certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	template := &x509.Certificate{
		SerialNumber: big.NewInt(now.UnixNano()), Subject: pkix.Name{CommonName: "maille"},
		NotBefore: now.Add(-24 * time.Hour), NotAfter: now.Add(certificateLifetime),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	leaf, err := x509.ParseCertificate(der)
	return &certificate{tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, fingerprintOf(der, "sha-256")}, err
}

// certificateFor returns the certificate of a new peer. A resumed client repeats the DTLS handshake only if the
// fingerprint changes, and after an interrupted move its last handshake may have been with this node.
func (e *Engine) certificateFor(o Options) (*certificate, error) {
	if o.Resumed {
		return newCertificate()
	}
	return e.cert, nil
}

// fingerprintHashes are the hash functions that sdp.Check accepts.
var fingerprintHashes = map[string]crypto.Hash{"sha-256": crypto.SHA256, "sha-384": crypto.SHA384, "sha-512": crypto.SHA512}

// fingerprintOf returns the value of a certificate's a=fingerprint line (RFC 8122 section 5), or "" for an unknown hash.
func fingerprintOf(der []byte, hash string) string {
	id, ok := fingerprintHashes[strings.ToLower(hash)]
	if !ok {
		return ""
	}
	h := id.New()
	h.Write(der)
	return hash + " " + strings.ReplaceAll(fmt.Sprintf("% X", h.Sum(nil)), " ", ":")
}

var errFingerprint = errors.New("the client's certificate does not match the fingerprint in its SDP")

// verify authenticates the client's certificate by the fingerprint in its description.
func (a *agreement) verify(chain [][]byte) error {
	hash, _, _ := strings.Cut(a.fingerprint, " ")
	if len(chain) == 0 || hash == "" || !strings.EqualFold(fingerprintOf(chain[0], hash), a.fingerprint) {
		return errFingerprint
	}
	return nil
}

// newDTLS returns the connection's DTLS endpoint, before its handshake.
func (t *transport) newDTLS(a *agreement) (*dtls.Conn, error) {
	e := t.peer.engine
	profiles := []dtls.SRTPProtectionProfile{dtls.SRTP_AEAD_AES_128_GCM, dtls.SRTP_AES128_CM_HMAC_SHA1_80}
	if a.eager {
		profiles = profiles[:1] // the client selects the profile, and would prefer the other
	}
	shared := []dtls.Option{
		dtls.WithCertificates(t.peer.cert.Certificate),
		dtls.WithCipherSuites(ciphersuite.TLS_AES_128_GCM_SHA256, ciphersuite.TLS_AES_256_GCM_SHA384,
			ciphersuite.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, ciphersuite.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384),
		dtls.WithSRTPProtectionProfiles(profiles...),
		dtls.WithInsecureSkipVerify(true), // certificates are self-signed, so the fingerprint replaces a CA
		dtls.WithVerifyPeerCertificate(func(chain [][]byte, _ [][]*x509.Certificate) error { return a.verify(chain) }),
		dtls.WithFlightInterval(flightInterval),
		dtls.WithMTU(handshakeMTU),
		dtls.WithLoggerFactory(e.pionLog),
	}
	if a.client {
		options := offerGroups(a.eager)
		for _, o := range shared {
			options = append(options, o)
		}
		return dtls.Client(t.records, t.records.LocalAddr(), options...)
	}
	// A HelloVerifyRequest would cost a round trip, and ICE has already authenticated the address.
	options := []dtls.ServerOption{
		dtls.WithClientAuth(dtls.RequireAnyClientCert), dtls.WithInsecureSkipVerifyHello(true), dtls.WithEllipticCurves(groups...),
	}
	for _, o := range shared {
		options = append(options, o)
	}
	return dtls.Server(t.records, t.records.LocalAddr(), options...)
}

// handshake performs the DTLS handshake and sets the SRTP keys (RFC 5764 section 4.2).
func (t *transport) handshake(conn *dtls.Conn, a *agreement) error {
	if err := conn.HandshakeContext(t.ctx); err != nil {
		return err
	}
	state, _ := conn.ConnectionState()
	if err := a.verify(state.PeerCertificates); err != nil { // the callback is not called without a certificate
		return err
	}
	selected, ok := conn.SelectedSRTPProtectionProfile()
	if !ok {
		return errors.New("the client supports none of the node's SRTP profiles")
	}
	profile := srtp.Profile(selected)
	material, err := state.ExportKeyingMaterial("EXTRACTOR-dtls_srtp", nil, profile.KeyMaterial())
	if err != nil {
		return err
	}
	if a.client {
		t.records.endHandshake() // the server's last flight has arrived, and the ACK of DTLS 1.3 is encrypted
	}
	locked(&t.mu, func() { t.keyExchange = keyExchangeOf(&state) })
	return t.peer.media.SetKeys(profile, material, !a.client)
}
