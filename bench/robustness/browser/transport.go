package browser

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/pion/dtls/v4"
	"github.com/pion/dtls/v4/pkg/crypto/elliptic"
	"github.com/pion/dtls/v4/pkg/crypto/selfsign"
	"github.com/pion/logging"
	"github.com/pion/sctp"
	"github.com/pion/srtp/v3"
	"github.com/pion/transport/v5/packetio"

	"maille/proto/livekit"
)

// All pages share one certificate.
var (
	certificate = sync.OnceValue(func() tls.Certificate { return must(selfsign.GenerateSelfSigned()) })
	fingerprint = sync.OnceValue(func() string {
		return "sha-256 " + strings.ReplaceAll(fmt.Sprintf("% X", sha256.Sum256(certificate().Certificate[0])), " ", ":")
	})
)

// transport is the DTLS connection with one node, and the SRTP and SCTP state on top of it. Its mutable fields belong to
// the page's event loop.
type transport struct {
	peer              *peer
	node, fingerprint string
	remote            *net.UDPAddr
	records           *packetio.Buffer // incoming DTLS datagrams

	cancel           context.CancelFunc // nil until start
	conn             *dtls.Conn         // nil until the handshake is complete
	encrypt, decrypt *srtp.Context
	stream           *sctp.Stream
}

func newTransport(c *peer, fingerprint string) *transport {
	return &transport{peer: c, node: c.page.node, fingerprint: fingerprint, remote: c.remoteAddr(), records: packetio.NewBuffer()}
}

// recordConn is the media socket as DTLS sees it.
type recordConn struct {
	net.PacketConn
	t *transport
}

func (c recordConn) ReadFrom(b []byte) (int, net.Addr, error) {
	n, _, err := c.t.records.Read(b, nil)
	return n, c.t.remote, err
}

func (c recordConn) SetReadDeadline(t time.Time) error { return c.t.records.SetReadDeadline(t) }
func (c recordConn) Close() error                      { return c.t.records.Close() }

// post runs f on the event loop, unless the transport has been replaced.
func (t *transport) post(f func()) {
	t.peer.page.post(func() {
		if t.peer.transport == t {
			f()
		}
	})
}

func (t *transport) start() {
	if t.cancel != nil {
		return
	}
	var ctx context.Context
	ctx, t.cancel = context.WithCancel(context.Background())
	t.peer.page.wg.Go(func() { t.run(ctx) })
}

func (t *transport) run(ctx context.Context) {
	const profile = srtp.ProtectionProfileAeadAes128Gcm
	c, silent := t.peer, &logging.DefaultLoggerFactory{DefaultLogLevel: logging.LogLevelDisabled}
	conn := must(dtls.Client(recordConn{c.socket, t}, t.remote, dtls.WithCertificates(certificate()), dtls.WithInsecureSkipVerify(true),
		dtls.WithSRTPProtectionProfiles(dtls.SRTP_AEAD_AES_128_GCM), dtls.WithEllipticCurves(elliptic.X25519MLKEM768, elliptic.X25519),
		dtls.WithLoggerFactory(silent)))
	defer conn.Close()
	if conn.HandshakeContext(ctx) != nil {
		return
	}
	state, _ := conn.ConnectionState()
	config := srtp.Config{Profile: profile}
	if config.ExtractSessionKeysFromDTLS(&state, true) != nil {
		return
	}
	t.post(func() {
		t.conn = conn
		t.encrypt = must(srtp.CreateContext(config.Keys.LocalMasterKey, config.Keys.LocalMasterSalt, profile))
		t.decrypt = must(srtp.CreateContext(config.Keys.RemoteMasterKey, config.Keys.RemoteMasterSalt, profile))
		if c.page.cfg.Sent == nil { // a frame between two ticks could overlap the next one in a recording
			c.sendFrames()
		}
		if !c.page.attempting {
			c.establish()
		}
	})
	defer t.post(func() { c.channelClosed = true })
	association, err := sctp.ClientContext(ctx, sctp.WithNetConn(conn), sctp.WithLoggerFactory(silent))
	if err != nil {
		return
	}
	defer association.Close()
	stream, err := association.OpenStream(uint16(livekit.NegotiatedDataChannelID_NDCI_RELIABLE), sctp.PayloadTypeWebRTCBinary)
	if err != nil {
		return
	}
	stream.SetDefaultPayloadType(sctp.PayloadTypeWebRTCBinary) // the node may have used the stream first
	t.post(func() {
		t.stream, c.channelOpened = stream, true
		c.flush()
	})
	for buf := make([]byte, mtu); ; {
		n, err := stream.Read(buf)
		if err != nil {
			return
		}
		b := bytes.Clone(buf[:n])
		t.post(func() {
			if !c.channelClosed {
				c.page.receive(b)
			}
		})
	}
}

// close sends the node a close_notify alert. t may be nil.
func (t *transport) close() {
	if t == nil || t.cancel == nil {
		return
	}
	if t.conn != nil {
		_ = t.conn.Close()
	}
	t.cancel()
	_ = t.records.Close()
}
