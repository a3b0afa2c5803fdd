package rtc

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/pion/datachannel"
	"github.com/pion/dtls/v4"
	"github.com/pion/rtp"
	"github.com/pion/sctp"
	pionsrtp "github.com/pion/srtp/v3"
	"github.com/pion/stun/v4"

	"maille/relay"
)

// dtlsClient publishes a microphone and opens a data channel with pion's DTLS package alone, because a
// webrtc.PeerConnection only has DTLS 1.2.
type dtlsClient struct {
	*recordingHandler
	w       *testEnv
	peer    *Peer
	socket  net.PacketConn
	conn    *dtls.Conn
	channel *datachannel.DataChannel
	running sync.WaitGroup
	// secured and open are the times from the first connectivity check until the client has its keys, and until it has
	// received a message.
	secured, open time.Duration
}

// dtlsRole is how a test client and the node divide the DTLS roles.
type dtlsRole struct {
	name  string
	setup string // of the client's offer
	eager bool
}

var (
	nodeIsServer = dtlsRole{"server", "actpass", false}
	nodeIsEager  = dtlsRole{"eager client", "actpass", true}
	nodeIsClient = dtlsRole{"client", "passive", false}
	dtlsRoles    = []dtlsRole{nodeIsServer, nodeIsEager, nodeIsClient}
)

var nodeAddr = &net.UDPAddr{IP: net.ParseIP(serverIP), Port: 7882}

const (
	dtlsClientSSRC  = 7
	dtlsClientOffer = `v=0
o=- 1 1 IN IP4 0.0.0.0
s=-
t=0 0
a=group:BUNDLE 0 1
m=audio 9 UDP/TLS/RTP/SAVPF 111
%[1]s
a=mid:0
a=sendonly
a=rtcp-mux
a=rtpmap:111 opus/48000/2
a=msid:- mic
a=ssrc:%[2]d cname:client
m=application 9 UDP/DTLS/SCTP webrtc-datachannel
%[1]s
a=mid:1
a=sctp-port:5000
`
)

// onlyDTLS hides the other packets on a client's socket.
type onlyDTLS struct{ net.PacketConn }

func (c onlyDTLS) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		if n, from, err := c.PacketConn.ReadFrom(b); err != nil || isDTLS(b[:n]) {
			return n, from, err
		}
	}
}

// newDTLSClient exchanges descriptions with a new peer. It sends no packet yet.
func (w *testEnv) newDTLSClient(role dtlsRole, options ...dtls.Option) *dtlsClient {
	w.t.Helper()
	c := &dtlsClient{recordingHandler: &recordingHandler{}, w: w}
	cert, err := newCertificate()
	w.check(err)
	c.peer, err = w.engine.NewPeer(c.recordingHandler, Options{Role: Duplex, EagerHandshake: role.eager})
	w.check(err)
	w.check(c.peer.Expect(Expect{Sid: "TR_A", Cid: "mic", Kind: relay.Audio}))
	transport := fmt.Sprintf("c=IN IP4 0.0.0.0\na=ice-ufrag:client\na=ice-pwd:%024d\na=fingerprint:%s\na=setup:%s", 0, cert.fingerprint, role.setup)
	answer, err := c.peer.SetOffer(fmt.Sprintf(dtlsClientOffer, transport, dtlsClientSSRC), 1)
	w.check(err)
	c.socket, err = w.client.ListenPacket("udp4", clientIP+":0")
	w.check(err)

	client := []dtls.ClientOption{}
	server := []dtls.ServerOption{dtls.WithClientAuth(dtls.RequireAnyClientCert), dtls.WithInsecureSkipVerifyHello(true)}
	for _, o := range append([]dtls.Option{
		dtls.WithCertificates(cert.Certificate), dtls.WithInsecureSkipVerify(true), dtls.WithEllipticCurves(groups...),
		dtls.WithSRTPProtectionProfiles(dtls.SRTP_AES128_CM_HMAC_SHA1_80, dtls.SRTP_AEAD_AES_128_GCM),
		dtls.WithFlightInterval(100 * time.Millisecond), // as in browsers
		dtls.WithLoggerFactory(w.engine.pionLog),
	}, options...) {
		client, server = append(client, o), append(server, o)
	}
	if strings.Contains(answer, "a=setup:passive") {
		c.conn, err = dtls.Client(onlyDTLS{c.socket}, nodeAddr, client...)
	} else {
		c.conn, err = dtls.Server(onlyDTLS{c.socket}, nodeAddr, server...)
	}
	w.check(err)
	return c
}

func (c *dtlsClient) send(b []byte) {
	c.w.t.Helper()
	_, err := c.socket.WriteTo(b, nodeAddr)
	c.w.check(err)
}

// handshake nominates the path, and performs the DTLS handshake.
func (c *dtlsClient) handshake(ctx context.Context) error {
	ufrag, password := c.peer.transport.ice.Credentials()
	c.send(stun.MustBuild(stun.TransactionID, stun.BindingRequest, stun.NewUsername(ufrag+":client"),
		stun.RawAttribute{Type: stun.AttrUseCandidate}, stun.NewShortTermIntegrity(password), stun.Fingerprint).Raw)
	return c.conn.HandshakeContext(ctx)
}

// connect returns once a message has passed in each direction, and the node has decrypted an SRTP packet that was sent
// as soon as the client had its keys.
func (c *dtlsClient) connect() {
	w, start := c.w, time.Now()
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), 10*time.Second)
	defer cancel()
	w.check(c.handshake(ctx))
	c.secured = time.Since(start)
	c.sendAudio()

	association, err := sctp.ClientContext(ctx, sctp.WithNetConn(c.conn), sctp.WithLoggerFactory(w.engine.pionLog), sctp.WithMTU(sctpMTU))
	w.check(err)
	c.running.Go(func() {
		_, _ = association.AcceptStream() // the node opens none, so this returns when the connection closes
		_ = association.Close()
	})
	c.channel, err = datachannel.Dial(association, 0, &datachannel.Config{Label: Reliable.String(), LoggerFactory: w.engine.pionLog})
	w.check(err)
	c.exchange("hello")
	c.open = time.Since(start)
	w.wait("the audio packet", func() bool {
		mic := c.find("TR_A")
		return mic != nil && mic.Track.Stats().Encodings[0].Packets == 1
	})
}

func (c *dtlsClient) sendAudio() {
	w := c.w
	w.t.Helper()
	state, _ := c.conn.ConnectionState()
	profile, _ := c.conn.SelectedSRTPProtectionProfile()
	config := pionsrtp.Config{Profile: pionsrtp.ProtectionProfile(profile)}
	w.check(config.ExtractSessionKeysFromDTLS(&state, state.Role() == dtls.RoleClient))
	cipher, err := pionsrtp.CreateContext(config.Keys.LocalMasterKey, config.Keys.LocalMasterSalt, config.Profile)
	w.check(err)
	packet, err := (&rtp.Packet{Header: rtp.Header{Version: 2, PayloadType: 111, SSRC: dtlsClientSSRC}, Payload: []byte{0x78, 1, 2, 3}}).Marshal()
	w.check(err)
	packet, err = cipher.EncryptRTP(nil, packet, nil)
	w.check(err)
	c.send(packet)
}

// exchange sends a message in each direction.
func (c *dtlsClient) exchange(text string) {
	w := c.w
	w.t.Helper()
	_, err := c.channel.Write([]byte(text))
	w.check(err)
	w.check(c.peer.SendData(Reliable, []byte(text)))
	w.check(c.channel.SetReadDeadline(time.Now().Add(10 * time.Second)))
	b := make([]byte, len(text)+1)
	n, err := c.channel.Read(b)
	if err != nil || string(b[:n]) != text {
		w.t.Fatalf("received %q (%v), want %q", b[:n], err, text)
	}
	w.check(c.channel.SetReadDeadline(time.Time{}))
	w.wait("the client's message", func() bool { return c.hasMessage("_reliable " + text) })
}

func (c *dtlsClient) close() {
	_ = c.conn.Close()
	c.running.Wait()
}
