package rtc

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/dtls/v4"
	"github.com/pion/dtls/v4/pkg/crypto/ciphersuite"
	"github.com/pion/dtls/v4/pkg/crypto/elliptic"
	"github.com/pion/dtls/v4/pkg/protocol"
	"github.com/pion/dtls/v4/pkg/protocol/extension"
	"github.com/pion/dtls/v4/pkg/protocol/handshake"
	"github.com/pion/transport/v5/vnet"
)

var hybrid = KeyExchange{"1.3", "X25519MLKEM768"}

// testRTT is the round-trip time of testEnv's network.
const testRTT = 10 * time.Millisecond

// inEachRole runs a test in a new environment for each of the node's DTLS roles.
func inEachRole(t *testing.T, test func(*testing.T, *testEnv, dtlsRole)) {
	for _, role := range dtlsRoles {
		t.Run("node is "+role.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newTestEnv(t)
				defer w.close()
				test(t, w, role)
			})
		})
	}
}

func (c *dtlsClient) wantKeyExchange(want KeyExchange) {
	c.w.t.Helper()
	state, _ := c.conn.ConnectionState()
	if node, client := c.peer.KeyExchange(), keyExchangeOf(&state); node != want || client != want {
		c.w.t.Errorf("the node reports %v and the client %v, want %v", node, client, want)
	}
}

func TestKeyExchange(t *testing.T) {
	for name, tt := range map[string]struct {
		option dtls.Option
		want   KeyExchange
	}{
		"hybrid":              {dtls.WithEllipticCurves(elliptic.X25519MLKEM768, elliptic.X25519), hybrid},
		"hybrid with AES-256": {dtls.WithCipherSuites(ciphersuite.TLS_AES_256_GCM_SHA384), hybrid},
		"no hybrid":           {dtls.WithEllipticCurves(elliptic.X25519, elliptic.P256), KeyExchange{"1.3", "X25519"}},
		"only P-256":          {dtls.WithEllipticCurves(elliptic.P256), KeyExchange{"1.3", "P-256"}},
		"DTLS 1.2":            {dtls.WithMaxVersion(protocol.Version1_2), KeyExchange{"1.2", "X25519"}},
	} {
		t.Run(name, func(t *testing.T) {
			inEachRole(t, func(t *testing.T, w *testEnv, role dtlsRole) {
				c := w.newDTLSClient(role, tt.option)
				defer c.close()
				if got := c.peer.KeyExchange(); got != (KeyExchange{}) {
					t.Errorf("got %v before the handshake", got)
				}
				c.connect()
				c.wantKeyExchange(tt.want)
				if !slices.Contains(KeyExchanges(), tt.want) {
					t.Errorf("KeyExchanges lacks %v", tt.want)
				}
				if profile, _ := c.conn.SelectedSRTPProtectionProfile(); role != nodeIsClient && profile != dtls.SRTP_AEAD_AES_128_GCM {
					t.Errorf("the SRTP profile is %v, want AES-GCM", profile)
				}
				if rtt := c.peer.Path().MinRTT; rtt > testRTT {
					t.Errorf("the handshake measured an RTT of %v, want at most %v", rtt, testRTT)
				}
			})
		})
	}
}

// The node asks for a hybrid key share if the client supports the group, but prefers another.
func TestHybridWithoutKeyShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		c := w.newDTLSClient(nodeIsServer, dtls.WithEllipticCurves(elliptic.X25519, elliptic.X25519MLKEM768))
		defer c.close()
		c.connect()
		c.wantKeyExchange(hybrid)
	})
}

// A client that insists on being the DTLS server gets a whole ClientHello that prefers the hybrid.
func TestClientHelloForUnknownServers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		var first atomic.Pointer[[]byte]
		w.router.AddChunkFilter(func(c vnet.Chunk) bool {
			if fromNode(c) && isDTLS(c.UserData()) {
				first.CompareAndSwap(nil, new(bytes.Clone(c.UserData())))
			}
			return true
		})
		c := w.newDTLSClient(nodeIsClient)
		defer c.close()
		c.connect()
		var message handshake.Handshake
		w.check(message.Unmarshal((*first.Load())[recordHeader:]))
		if !slices.ContainsFunc(message.Message.(*handshake.MessageClientHello).Extensions, func(e extension.Value) bool {
			supported, ok := e.(*extension.SupportedGroups)
			return ok && supported.Groups[0] == elliptic.X25519MLKEM768
		}) {
			t.Error("the hybrid is not the first supported group")
		}
	})
}

func TestHybridOnSmallMTU(t *testing.T) {
	// The minimum IPv6 MTU, less a WireGuard tunnel, the IPv6 and UDP headers, and a TURN Data indication.
	const limit = 1280 - 80 - 48 - 48
	for _, clientMTU := range []int{limit, 256} {
		t.Run(fmt.Sprint("client sends ", clientMTU), func(t *testing.T) {
			inEachRole(t, func(t *testing.T, w *testEnv, role dtlsRole) {
				w.router.AddChunkFilter(func(c vnet.Chunk) bool { return len(c.UserData()) <= limit })
				c := w.newDTLSClient(role, dtls.WithMTU(clientMTU))
				defer c.close()
				c.connect()
				c.wantKeyExchange(hybrid)
				if c.secured > 4*testRTT {
					t.Errorf("the handshake took %v", c.secured)
				}
			})
		})
	}
}

// Each datagram of the handshake and of the SCTP setup is lost, or arrives after those that follow it.
func TestHybridSurvivesOneDatagramFault(t *testing.T) {
	const datagrams = 9 // more than either side sends until its channel is open
	for sender, node := range map[string]bool{"node": true, "client": false} {
		for _, late := range []bool{false, true} {
			for n := range int64(datagrams) {
				t.Run(fmt.Sprintf("datagram %d from %s, late %t", n, sender, late), func(t *testing.T) {
					inEachRole(t, func(t *testing.T, w *testEnv, role dtlsRole) {
						c := w.newDTLSClient(role)
						defer c.close()
						var seen atomic.Int64
						w.router.AddChunkFilter(func(chunk vnet.Chunk) bool {
							b := chunk.UserData()
							if fromNode(chunk) != node || !isDTLS(b) || seen.Add(1) != n+1 {
								return true
							}
							if b := bytes.Clone(b); late {
								c.running.Go(func() {
									if time.Sleep(time.Millisecond); node {
										c.peer.transport.ice.Write(b)
									} else {
										_, _ = c.socket.WriteTo(b, nodeAddr)
									}
								})
							}
							return false
						})
						c.connect()
						c.wantKeyExchange(hybrid)
						if c.secured > flightInterval+5*testRTT {
							t.Errorf("the handshake took %v", c.secured)
						}
						if node && c.open > 2*flightInterval { // the client's SCTP has no repeater
							t.Errorf("the first message took %v", c.open)
						}
					})
				})
			}
		}
	}
}

// After a KeyUpdate, application data has each of the epoch values in the unified header, including the handshake's.
func TestDataAfterKeyUpdates(t *testing.T) {
	inEachRole(t, func(t *testing.T, w *testEnv, role dtlsRole) {
		c := w.newDTLSClient(role)
		defer c.close()
		c.connect()
		for i := range 5 {
			w.check(c.conn.UpdateKeys(t.Context(), dtls.KeyUpdateOptions{RequestPeerUpdate: true}))
			c.exchange(fmt.Sprint("update ", i))
		}
		for i := range 200 { // more records than the handshake limits allow
			c.exchange(fmt.Sprint("message ", i))
		}
	})
}

func TestEndlessKeyUpdatesCloseThePeer(t *testing.T) {
	inEachRole(t, func(t *testing.T, w *testEnv, role dtlsRole) {
		c := w.newDTLSClient(role)
		defer c.close()
		c.connect()
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		for c.conn.UpdateKeys(ctx, dtls.KeyUpdateOptions{}) == nil {
			synctest.Wait()
		}
		w.wait("the end", func() bool { return c.last() == Closed })
		if !errors.Is(c.why, errPostHandshake) {
			t.Errorf("the peer closed with %v", c.why)
		}
	})
}

func TestInvalidRecordsAfterDTLS13(t *testing.T) {
	inEachRole(t, func(t *testing.T, w *testEnv, role dtlsRole) {
		c := w.newDTLSClient(role)
		defer c.close()
		c.connect()
		for range 200 {
			c.send([]byte{typeAlert, 0xfe, 0xfd, 0, 0, 0, 0, 0, 0, 1, 0, 0, 2, 2, 40})
			c.send([]byte{typeACK, 0xfe, 0xfd, 0, 0, 0, 0, 0, 0, 1, 0, 0, 1, 7})
			for first := range byte(0x20) {
				c.send(append([]byte{unifiedBits + first, 0, 0, 0, 20}, make([]byte, 20)...))
			}
			time.Sleep(testRTT)
		}
		c.exchange("still here")
	})
}

func TestDTLS13ChecksTheFingerprint(t *testing.T) {
	inEachRole(t, func(t *testing.T, w *testEnv, role dtlsRole) {
		other, err := newCertificate()
		w.check(err)
		c := w.newDTLSClient(role, dtls.WithCertificates(other.Certificate))
		defer c.close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_ = c.handshake(ctx) // a DTLS 1.3 client finishes before the server has seen its certificate
		w.wait("the end", func() bool { return c.last() == Closed })
		if got := c.peer.KeyExchange(); got != (KeyExchange{}) {
			t.Errorf("the handshake completed with %v", got)
		}
	})
}

func TestWeakerKeyExchange(t *testing.T) {
	order := []KeyExchange{{}, hybrid, {"1.3", "X25519"}, {"1.2", "X25519"}} // a zero value is ignored
	for i, a := range order {
		for j, b := range order {
			if got := a.Weaker(b); got != order[max(i, j)] {
				t.Errorf("the weaker of %v and %v is %v", a, b, got)
			}
		}
	}
}
