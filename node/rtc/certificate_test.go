package rtc

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"math/big"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"
)

// ffmpeg 8.0 picks a random serial number for its certificate, which is negative half of the time. RFC 5280 forbids
// that, but the client is authenticated by the fingerprint in the SDP, not by the certificate's contents.
func TestNegativeSerialNumber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		w.check(err)
		const positive, negative = "\x02\x04\x71\x5e\x11\xa1", "\x02\x04\x81\x5e\x11\xa1" // INTEGER of 4 bytes
		template := &x509.Certificate{SerialNumber: big.NewInt(0x715e11a1), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
		der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
		w.check(err)
		der = bytes.Replace(der, []byte(positive), []byte(negative), 1)
		w.certificates = []webrtc.Certificate{webrtc.CertificateFromX509(key, &x509.Certificate{
			Raw: der, PublicKey: key.Public(), PublicKeyAlgorithm: x509.ECDSA, NotAfter: template.NotAfter,
		})}
		u := w.uplink()
		defer u.pc.GracefulClose()
		u.audio("a")
		u.negotiate()
		w.wait("connected", func() bool { return u.last() == Connected })
	})
}
