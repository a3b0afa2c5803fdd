package rtc

import (
	"errors"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"maille/relay"
	"maille/relay/track"
)

// downlinkPair is a subscribing client and the node's peer for it.
type downlinkPair struct {
	*recordingHandler
	w    *testEnv
	peer *Peer
	pc   *webrtc.PeerConnection

	rx sync.Mutex // guards all below
	in map[string]*incoming
}

// incoming is one stream as the client receives it.
type incoming struct {
	track    *webrtc.TrackRemote
	receiver *webrtc.RTPReceiver
	packets  []rtp.Packet
	reports  []rtcp.SenderReport
}

func (w *testEnv) downlink(change ...func(*webrtc.SettingEngine, *webrtc.MediaEngine)) *downlinkPair {
	w.t.Helper()
	d := &downlinkPair{recordingHandler: &recordingHandler{}, w: w, pc: w.browser(change...), in: make(map[string]*incoming)}
	d.onOffer = d.reply
	d.pc.OnTrack(func(track *webrtc.TrackRemote, receiver *webrtc.RTPReceiver) {
		in := &incoming{track: track, receiver: receiver}
		d.rx.Lock()
		d.in[track.ID()] = in
		d.rx.Unlock()
		go d.readReports(in)
		for {
			p, _, err := track.ReadRTP()
			if err != nil {
				return
			}
			d.rx.Lock()
			in.packets = append(in.packets, *p)
			d.rx.Unlock()
		}
	})
	var err error
	d.peer, err = w.engine.NewPeer(d.recordingHandler, Options{Role: Downlink, Name: "watcher", Playout: w.playout, SilentPackets: w.silentPackets})
	w.check(err)
	return d
}

// readReports collects sender reports. Reading RTCP also lets pion respond with receiver reports.
func (d *downlinkPair) readReports(in *incoming) {
	for {
		pkts, _, err := in.receiver.ReadRTCP()
		if err != nil {
			return
		}
		for _, p := range pkts {
			if sr, ok := p.(*rtcp.SenderReport); ok && sr.SSRC == uint32(in.track.SSRC()) {
				d.rx.Lock()
				in.reports = append(in.reports, *sr)
				d.rx.Unlock()
			}
		}
	}
}

func (d *downlinkPair) reply(sdp string, id uint32) {
	d.w.check(d.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeOffer, SDP: sdp}))
	answer, err := d.pc.CreateAnswer(nil)
	d.w.check(err)
	d.w.check(d.pc.SetLocalDescription(answer))
	d.w.check(d.peer.SetAnswer(answer.SDP, id))
}

// got returns the packets received so far for a track.
func (d *downlinkPair) got(sid string) (*incoming, []rtp.Packet) {
	d.rx.Lock()
	defer d.rx.Unlock()
	in := d.in[sid]
	if in == nil {
		return nil, nil
	}
	return in, append([]rtp.Packet(nil), in.packets...)
}

func TestOffersAreDebouncedAndReuseSections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		d := w.downlink()
		defer d.pc.GracefulClose()
		w.check(d.peer.Negotiate())
		w.wait("connected with data only", func() bool { return d.last() == Connected })
		subscribe := func(sid relay.TrackID, kind relay.Kind, mime string) *track.Track {
			tr := track.New(sid, kind, mime)
			_, err := d.peer.Subscribe(Down{Sid: sid, Stream: "PA_x|" + string(sid), Kind: kind, Mime: mime, MaxSpatial: 2, MaxTemporal: 3}, tr)
			w.check(err)
			return tr
		}
		offers := func() int {
			d.mu.Lock()
			defer d.mu.Unlock()
			return len(d.offers)
		}
		for _, sid := range []relay.TrackID{"TR_VA", "TR_VB", "TR_VC"} {
			subscribe(sid, relay.Video, webrtc.MimeTypeVP8)
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(time.Second)
		if n := offers(); n != 2 {
			t.Errorf("%d offers for three subscriptions in 30 ms, want one after the first", n)
		}
		sections := func() int { return strings.Count(d.pc.CurrentRemoteDescription().SDP, "m=video") }
		if n := sections(); n != 3 {
			t.Fatalf("%d video sections", n)
		}
		d.peer.Unsubscribe("TR_VB")
		time.Sleep(time.Second)
		subscribe("TR_VD", relay.Video, webrtc.MimeTypeH264)
		time.Sleep(time.Second)
		if n := sections(); n != 3 {
			t.Errorf("%d video sections after reuse", n)
		}
		if !strings.Contains(d.pc.CurrentRemoteDescription().SDP, "a=msid:PA_x|TR_VD TR_VD\r\n") {
			t.Error("recycled section without its msid")
		}
		if mids := d.peer.Mids(); len(mids) != 3 {
			t.Errorf("mids %v", mids)
		}
		d.mu.Lock()
		ids := append([]uint32(nil), d.offers...)
		d.mu.Unlock()
		for i, id := range ids {
			if id != uint32(i+1) {
				t.Errorf("offer ids %v", ids)
			}
		}
	})
}

// Only sections with stereo tracks are offered as stereo. This holds even after the client has answered that it accepts
// stereo, and when a section is reused for another track.
func TestStereoIsOffered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		d := w.downlink()
		defer d.pc.GracefulClose()
		d.onOffer = func(text string, id uint32) {
			w.check(d.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeOffer, SDP: text}))
			answer, err := d.pc.CreateAnswer(nil)
			w.check(err)
			w.check(d.pc.SetLocalDescription(answer))
			w.check(d.peer.SetAnswer(strings.ReplaceAll(answer.SDP, ";sprop-stereo=1", ";stereo=1"), id))
		}
		subscribe := func(sid relay.TrackID, stereo bool) {
			down := Down{Sid: sid, Stream: "PA_x|" + string(sid), Kind: relay.Audio, Mime: webrtc.MimeTypeOpus, Stereo: stereo}
			_, err := d.peer.Subscribe(down, track.New(sid, down.Kind, down.Mime))
			w.check(err)
		}
		// offered returns the track ID and Opus parameters of each audio section.
		offered := func() (out []string) {
			for _, m := range strings.Split(d.pc.CurrentRemoteDescription().SDP, "m=")[1:] {
				_, fmtp, audio := strings.Cut(m, "a=fmtp:111 ")
				if !audio {
					continue
				}
				fmtp, _, _ = strings.Cut(fmtp, "\r\n")
				_, id, _ := strings.Cut(m, "a=msid:PA_x|")
				id, _, _ = strings.Cut(id, " ")
				out = append(out, id+" "+fmtp)
			}
			return out
		}
		const plain, music = " minptime=10;useinbandfec=1", " minptime=10;useinbandfec=1;sprop-stereo=1"
		subscribe("TR_VOICE", false)
		subscribe("TR_MUSIC", true)
		time.Sleep(time.Second)
		if diff := cmp.Diff([]string{"TR_VOICE" + plain, "TR_MUSIC" + music}, offered()); diff != "" {
			t.Error(diff)
		}
		d.peer.Unsubscribe("TR_MUSIC")
		time.Sleep(time.Second)
		subscribe("TR_LATER", false)
		time.Sleep(time.Second)
		if diff := cmp.Diff([]string{"TR_VOICE" + plain, "TR_LATER" + plain}, offered()); diff != "" {
			t.Error(diff)
		}
	})
}

func TestAnswerOfAnotherOfferIsIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		d := w.downlink()
		defer d.pc.GracefulClose()
		var first string
		d.onOffer = func(sdp string, id uint32) {
			if id != 1 || first != "" {
				return
			}
			first = sdp
			w.check(d.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeOffer, SDP: sdp}))
			answer, err := d.pc.CreateAnswer(nil)
			w.check(err)
			w.check(d.pc.SetLocalDescription(answer))
			w.check(d.peer.SetAnswer(answer.SDP, 7))
			if d.peer.Waiting() != 1 || d.peer.transport.negotiated() {
				t.Error("an answer with another id was applied")
			}
			w.check(d.peer.SetAnswer(answer.SDP, 0))
			w.check(d.peer.SetAnswer(answer.SDP, 1)) // unsolicited at this point
		}
		w.check(d.peer.Negotiate())
		w.wait("connected", func() bool { return d.last() == Connected })
	})
}

func TestResumedDownlinkConnectsWithoutAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		d := w.downlink(func(s *webrtc.SettingEngine, _ *webrtc.MediaEngine) {
			w.check(s.SetAnsweringDTLSRole(webrtc.DTLSRoleClient))
		})
		defer d.pc.GracefulClose()
		d.peer.options.EagerHandshake = true
		d.onOffer = func(sdp string, _ uint32) {
			sdp = strings.ReplaceAll(sdp, "a=setup:active", "a=setup:actpass") // as a resumed peer offers
			w.check(d.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeOffer, SDP: sdp}))
			answer, err := d.pc.CreateAnswer(nil)
			w.check(err)
			// pion cannot change servers, so this answer stands in for the one to the previous node.
			w.check(d.peer.Resume(Former{Ours: sdp, Theirs: answer.SDP}))
			w.check(d.pc.SetLocalDescription(answer))
		}
		w.check(d.peer.Negotiate())
		w.wait("connected", func() bool { return d.last() == Connected })
	})
}

func TestRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		d := w.downlink()
		defer d.pc.GracefulClose()
		w.check(d.peer.Negotiate())
		w.wait("connected", func() bool { return d.last() == Connected })
		before := ufrag(d.pc.CurrentRemoteDescription().SDP)
		w.check(d.peer.Restart())
		w.wait("new credentials", func() bool { return ufrag(d.pc.CurrentRemoteDescription().SDP) != before })
		time.Sleep(time.Second)
		w.wait("connected again", func() bool {
			return d.last() == Connected && d.pc.ICEConnectionState() == webrtc.ICEConnectionStateConnected
		})

		u := w.uplink()
		defer u.pc.GracefulClose()
		u.audio("a")
		u.negotiate()
		w.wait("connected", func() bool { return u.last() == Connected })
		offer, err := u.pc.CreateOffer(&webrtc.OfferOptions{ICERestart: true})
		w.check(err)
		w.check(u.pc.SetLocalDescription(offer))
		old := ufrag(u.pc.CurrentRemoteDescription().SDP)
		answer, err := u.peer.SetOffer(offer.SDP, 2)
		w.check(err)
		w.check(u.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: answer}))
		if ufrag(answer) == old {
			t.Error("answer to a restart keeps the old credentials")
		}
		time.Sleep(20 * time.Second)
		if u.last() != Connected || u.pc.ICEConnectionState() != webrtc.ICEConnectionStateConnected {
			t.Errorf("after the client's restart: %s, client %s", u.last(), u.pc.ICEConnectionState())
		}
	})
}

func ufrag(sdp string) string {
	_, rest, _ := strings.Cut(sdp, "a=ice-ufrag:")
	f, _, _ := strings.Cut(rest, "\r\n")
	return f
}

func TestData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		d := w.downlink()
		defer d.pc.GracefulClose()
		var mu sync.Mutex
		got := make(map[string][]string)
		d.pc.OnDataChannel(func(dc *webrtc.DataChannel) {
			dc.OnMessage(func(m webrtc.DataChannelMessage) {
				mu.Lock()
				defer mu.Unlock()
				got[dc.Label()] = append(got[dc.Label()], string(m.Data))
			})
		})
		w.check(d.peer.SendData(Reliable, []byte("early")))
		w.check(d.peer.SendData(Lossy, []byte("lost")))
		w.check(d.peer.Negotiate())
		w.wait("connected", func() bool { return d.last() == Connected })
		time.Sleep(time.Second)
		w.check(d.peer.SendData(Reliable, []byte("late")))
		w.check(d.peer.SendData(Lossy, []byte("light")))
		w.check(d.peer.SendData(DataTrack, []byte("raw")))
		time.Sleep(time.Second)
		mu.Lock()
		if strings.Join(got["_reliable"], " ") != "early late" || strings.Join(got["_lossy"], " ") != "light" || strings.Join(got["_data_track"], " ") != "raw" {
			t.Errorf("received %v", got)
		}
		mu.Unlock()
		if s := d.peer.DataStats(); s.Sent != 4 || s.Dropped != 1 {
			t.Errorf("%+v", s)
		}
		if err := d.peer.SendData(Reliable, make([]byte, maxMessage+1)); !errors.Is(err, ErrLimit) {
			t.Errorf("large message: %v", err)
		}

		u := w.uplink()
		defer u.pc.GracefulClose()
		dc, err := u.pc.CreateDataChannel("_lossy", nil)
		w.check(err)
		u.negotiate()
		w.wait("open", func() bool { return dc.ReadyState() == webrtc.DataChannelStateOpen })
		for _, s := range []string{"a", "b", "c"} {
			w.check(dc.SendText(s))
		}
		w.wait("data", func() bool {
			u.mu.Lock()
			defer u.mu.Unlock()
			return strings.Join(u.data, ",") == "_lossy a,_lossy b,_lossy c"
		})
	})
}

// When a track ends, it closes only its own subscriber. It must not close the replacement subscriber that is created
// concurrently when the publisher migrates to this node.
func TestEndOfReplacedTrack(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		p, err := w.engine.NewPeer(&recordingHandler{}, Options{Role: Duplex, Name: "watcher"})
		w.check(err)
		down := Down{Sid: "TR_1", Kind: relay.Audio, Mime: webrtc.MimeTypeOpus}
		here := track.New(down.Sid, down.Kind, down.Mime)
		defer here.Close()
		var ended atomic.Pointer[Subscriber] // the subscriber that the goroutines below keep closing
		var done atomic.Bool
		var tracks sync.WaitGroup
		for range 4 {
			tracks.Go(func() {
				for !done.Load() {
					if s := ended.Load(); s != nil {
						s.Close()
					}
					runtime.Gosched() // on a single CPU, this loop would otherwise run until it is preempted
				}
			})
		}
		for i := 0; i < 1000 && !t.Failed(); i++ {
			old, err := p.Subscribe(down, here)
			w.check(err)
			ended.Store(old)
			p.Unsubscribe(down.Sid)
			_, err = p.Subscribe(down, here)
			w.check(err)
			for range 10 {
				runtime.Gosched()
			}
			if n := len(p.down.subscribers()); n != 1 {
				t.Errorf("%d subscribers are left after %d replacements", n, i)
			}
			p.Unsubscribe(down.Sid)
		}
		done.Store(true)
		tracks.Wait()
	})
}
