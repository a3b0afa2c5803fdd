package rtc

import (
	"bytes"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/dtls/v4/pkg/protocol/handshake"
	"github.com/pion/stun/v4"
	"github.com/pion/transport/v5/vnet"
	"github.com/pion/webrtc/v4"

	"maille/node/rtc/icelite"
	"maille/node/rtc/rtpio"
	"maille/relay"
	"maille/relay/track"
)

func fromNode(c vnet.Chunk) bool { return strings.HasPrefix(c.SourceAddr().String(), serverIP+":") }

// The node's first handshake message is a ServerHello, without the round trip of a HelloVerifyRequest. With
// EagerHandshake it is a ClientHello, which follows the first response to a check.
func TestFirstHandshakeMessage(t *testing.T) {
	for name, tt := range map[string]struct {
		options Options
		setup   string
		want    handshake.Type
	}{
		"default": {Options{}, "passive", handshake.TypeServerHello},
		"eager":   {Options{EagerHandshake: true}, "active", handshake.TypeClientHello},
		"resumed": {Options{EagerHandshake: true, Resumed: true}, "active", handshake.TypeClientHello},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newTestEnv(t)
				defer w.close()
				var first atomic.Int32
				var respondedAt, wait atomic.Int64 // in nanoseconds
				w.router.AddChunkFilter(func(c vnet.Chunk) bool {
					switch b, now := c.UserData(), time.Now().UnixNano(); {
					case !fromNode(c):
						// This network has no delay, so a nomination could overtake a ClientHello that is already due.
						return !tt.options.EagerHandshake || first.Load() != 0 || !isNomination(b)
					case !isDTLS(b):
						respondedAt.CompareAndSwap(0, now)
					case first.CompareAndSwap(0, int32(b[recordHeader])):
						wait.Store(now - respondedAt.Load())
					}
					return true
				})
				d := w.duplex(func(o *Options) { o.EagerHandshake, o.Resumed = tt.options.EagerHandshake, tt.options.Resumed })
				defer d.pc.GracefulClose()
				d.negotiate()
				w.check(d.peer.SendData(Reliable, []byte("hello")))
				w.wait("data", func() bool {
					d.mu.Lock()
					defer d.mu.Unlock()
					return slices.Contains(d.messages, "_reliable hello")
				})
				got, after := handshake.Type(first.Load()), time.Duration(wait.Load())
				if got != tt.want || got == handshake.TypeClientHello && after != 0 {
					t.Errorf("%v, %v after the first response", got, after)
				}
				if d.negotiate(); !strings.Contains(d.text, "a=setup:"+tt.setup) {
					t.Errorf("the second answer is not %s", tt.setup)
				}
				if shared := strings.Contains(d.text, d.peer.engine.cert.fingerprint); shared == tt.options.Resumed {
					t.Errorf("the peer uses the node's shared certificate: %t", shared)
				}
			})
		})
	}
}

func TestFirstOfferTakesTheClientRoleIfEager(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		d := w.downlink()
		defer d.pc.GracefulClose()
		d.peer.options.EagerHandshake = true
		var offer string
		d.onOffer = func(sdp string, id uint32) {
			offer = sdp
			d.reply(sdp, id)
		}
		w.check(d.peer.Negotiate())
		w.wait("connected", func() bool { return d.last() == Connected })
		if a := d.peer.transport.agreed; !strings.Contains(offer, "a=setup:active") || !a.client || !a.eager {
			t.Errorf("the agreement is %+v", *a)
		}
	})
}

// A browser that is moving to another node checks its new candidates against this one, too.
func TestCheckFromAnotherRestart(t *testing.T) {
	for _, strict := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := newTestEnv(t)
			defer w.close()
			id := stun.NewTransactionID()
			var answered atomic.Bool
			w.router.AddChunkFilter(func(c vnet.Chunk) bool {
				if bytes.Contains(c.UserData(), id[:]) {
					answered.Store(true)
				}
				return true
			})
			d := w.duplex(func(o *Options) { o.StrictUsername = strict })
			defer d.pc.GracefulClose()
			d.negotiate()
			w.wait("the connection", func() bool { return d.pc.ConnectionState() == webrtc.PeerConnectionStateConnected })
			ufrag, password := d.peer.transport.ice.Credentials()
			check := stun.MustBuild(stun.NewTransactionIDSetter(id), stun.BindingRequest,
				stun.NewUsername(ufrag+":restarted"), stun.NewShortTermIntegrity(password))
			w.engine.ice.Take(check.Raw, icelite.Path{Remote: netip.MustParseAddrPort(clientIP + ":9")})
			time.Sleep(100 * time.Millisecond)
			if answered.Load() == strict {
				t.Errorf("StrictUsername is %t, and the check was answered: %t", strict, answered.Load())
			}
		})
	}
}

func isNomination(datagram []byte) bool {
	m := &stun.Message{Raw: slices.Clone(datagram)}
	return m.Decode() == nil && m.Contains(stun.AttrUseCandidate)
}

// Media that overtakes the end of the handshake is held until the keys are known.
func TestEarlyMediaIsHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		var finish atomic.Bool // the client's last flight is lost until this is set
		w.router.AddChunkFilter(func(c vnet.Chunk) bool { return fromNode(c) || c.UserData()[0] != typeChangeCipher || finish.Load() })
		u := &uplinkPair{recordingHandler: &recordingHandler{}, w: w, pc: w.browser()}
		defer u.pc.GracefulClose()
		var err error
		u.peer, err = w.engine.NewPeer(u.recordingHandler, Options{Role: Uplink, EagerHandshake: true})
		w.check(err)
		mic := u.audio("mic")
		w.check(u.peer.Expect(Expect{Sid: "TR_A", Cid: "mic", Kind: relay.Audio}))
		u.negotiate()
		time.Sleep(time.Second)
		for range 5 {
			mic.sendAudio()
		}
		time.Sleep(time.Second)
		if s := u.last(); s != Connecting {
			t.Fatalf("the peer is already %s", s)
		}
		finish.Store(true)
		w.wait("the packets", func() bool { return u.find("TR_A").Track.Stats().Encodings[0].Packets == 5 })
	})
}

// Once consent has expired, the node sends nothing (RFC 7675 section 5.1).
func TestNothingIsSentWithoutConsent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		d := w.downlink()
		defer d.pc.GracefulClose()
		tr := track.New("TR_AM", relay.Audio, webrtc.MimeTypeOpus, track.WithClock(w.now))
		defer tr.Close()
		_, err := d.peer.Subscribe(watchMic, tr)
		w.check(err)
		w.wait("subscribed", func() bool { return tr.Stats().Sinks == 1 })
		feed := newPacketFeed(webrtc.MimeTypeOpus, 80)
		defer every(100*time.Millisecond, func() { feed.push(tr) })()
		var media, all atomic.Int64
		w.router.AddChunkFilter(func(c vnet.Chunk) bool {
			if fromNode(c) {
				if all.Add(1); rtpio.IsMedia(c.UserData()) {
					media.Add(1)
				}
			}
			return false
		})
		w.wait("failed", func() bool { return d.last() == Failed })
		time.Sleep(time.Second)
		before := all.Load()
		w.check(d.peer.SendData(Reliable, []byte("hello")))
		time.Sleep(5 * time.Second)
		if media.Load() == 0 || all.Load() != before {
			t.Errorf("%d media packets in total, and %d datagrams after the failure", media.Load(), all.Load()-before)
		}
	})
}

func TestChannelIDs(t *testing.T) {
	for name, tt := range map[string]struct {
		role       Role
		dtlsClient bool
		former     map[Channel]uint16
		want       []plannedChannel
	}{
		"server":    {Downlink, false, nil, []plannedChannel{{Reliable, 1, false}, {Lossy, 3, false}, {DataTrack, 5, false}}},
		"client":    {Downlink, true, nil, []plannedChannel{{Reliable, 0, false}, {Lossy, 2, false}, {DataTrack, 4, false}}},
		"resumed":   {Downlink, false, map[Channel]uint16{Lossy: 1}, []plannedChannel{{Reliable, 3, false}, {Lossy, 1, true}, {DataTrack, 5, false}}},
		"duplex":    {Duplex, false, nil, nil},
		"duplicate": {Duplex, false, map[Channel]uint16{Reliable: 2, Lossy: 2}, []plannedChannel{{Reliable, 2, true}}},
	} {
		d := dataChannels{former: tt.former}
		if got := d.plan(tt.role, tt.dtlsClient); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}
