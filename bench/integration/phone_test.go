package integration

import (
	"math"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/emiago/sipgo"
	"github.com/emiago/sipgo/sip"
	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"
	"google.golang.org/protobuf/types/known/emptypb"

	"maille/node/auth"
	"maille/node/config"
	"maille/node/sip/dsp"
	"maille/proto/livekit"
)

// telephone is a mock SIP phone that calls a node and sends a tone in G.711.
type telephone struct {
	c             *Cluster
	sip           net.PacketConn
	rtp           net.PacketConn
	dialog        *sipgo.DialogClientSession
	agent         *sipgo.UserAgent
	node          netip.AddrPort // the node's RTP address
	tone          atomic.Int64   // in Hz; 0 for silence
	mu            sync.Mutex     // guards packet
	packet        rtp.Packet
	timestamp     atomic.Uint32   // current RTP timestamp
	heard         [2]atomic.Int64 // amplitude of each test tone received during the last second
	loud          atomic.Bool     // whether the last received packet was loud
	ended         atomic.Bool
	transferredTo atomic.Pointer[string] // target of the node's call transfer
	stop          chan struct{}
	digits        atomic.Pointer[string] // DTMF digits received

	clip atomic.Pointer[dsp.Clip] // sent once, instead of the tone
}

// tones lists the frequencies of the test tones, in Hz.
var tones = [2]int64{440, 1000}

func (c *Cluster) telephone(node, number string) *telephone {
	c.t.Helper()
	return c.dialPhone(c.Nodes[node].Region, number, sip.Uri{User: "+33100", Host: c.Nodes[node].Host.IP().String(), Port: 5060})
}

func (c *Cluster) dialPhone(region, number string, to sip.Uri) *telephone {
	c.t.Helper()
	host := c.newHost(region)
	p := &telephone{c: c, stop: make(chan struct{})}
	p.digits.Store(new(""))
	var err error
	p.sip, err = host.ListenPacket("udp", host.IP().String()+":5060")
	check(c.t, err)
	p.rtp, err = host.ListenPacket("udp", host.IP().String()+":4000")
	check(c.t, err)
	p.agent, err = sipgo.NewUA()
	check(c.t, err)
	server, err := sipgo.NewServer(p.agent)
	check(c.t, err)
	server.OnBye(func(req *sip.Request, tx sip.ServerTransaction) {
		p.ended.Store(true)
		_ = p.dialog.ReadBye(req, tx)
	})
	server.OnRefer(func(req *sip.Request, tx sip.ServerTransaction) {
		p.transferredTo.Store(new(req.GetHeader("Refer-To").Value()))
		_ = tx.Respond(sip.NewResponseFromRequest(req, sip.StatusAccepted, "Accepted", nil))
	})
	go server.ServeUDP(p.sip)
	synctest.Wait() // wait until the SIP client can use this socket
	client, err := sipgo.NewClient(p.agent, sipgo.WithClientConnectionAddr(host.IP().String()+":5060"), sipgo.WithClientHostname(host.IP().String()))
	check(c.t, err)
	ua := sipgo.DialogUA{Client: client, ContactHDR: sip.ContactHeader{Address: sip.Uri{User: "p", Host: host.IP().String(), Port: 5060}}}
	offer := "v=0\r\no=- 1 1 IN IP4 " + host.IP().String() + "\r\ns=-\r\nc=IN IP4 " + host.IP().String() +
		"\r\nt=0 0\r\nm=audio 4000 RTP/AVP 0 101\r\na=rtpmap:101 telephone-event/8000\r\n"
	p.dialog, err = ua.Invite(c.t.Context(), to, []byte(offer),
		sip.NewHeader("Content-Type", "application/sdp"), sip.NewHeader("X-Account", "7"), sip.NewHeader("From", "<sip:"+number+"@phones.example.org>;tag="+number))
	check(c.t, err)
	check(c.t, p.dialog.WaitAnswer(c.t.Context(), sipgo.AnswerOptions{}))
	check(c.t, p.dialog.Ack(c.t.Context()))
	p.startMedia(p.dialog.InviteResponse.Body())
	return p
}

func (p *telephone) send(payloadType uint8, timestamp uint32, payload []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.packet.Timestamp = timestamp
	p.packet.Version, p.packet.PayloadType, p.packet.SSRC, p.packet.Payload = 2, payloadType, 7, payload
	p.packet.SequenceNumber++
	b, err := p.packet.Marshal()
	check(p.c.t, err)
	_, _ = p.rtp.WriteTo(b, net.UDPAddrFromAddrPort(p.node))
}

func (p *telephone) speak() {
	encoder, err := dsp.NewEncoder(dsp.PCMU)
	check(p.c.t, err)
	tick := time.NewTicker(dsp.FrameTime)
	defer tick.Stop()
	for at, played := 0, 0; ; at += dsp.FrameSize {
		select {
		case <-p.stop:
			return
		case <-tick.C:
		}
		f := sine(p.tone.Load(), at)
		if clip := p.clip.Load(); clip != nil && clip.Frame(played, &f) {
			played++
		}
		payload, err := encoder.Encode(nil, &f)
		check(p.c.t, err)
		p.timestamp.Store(uint32(at / 6))
		p.send(0, uint32(at/6), payload)
	}
}

func sine(hz int64, at int) (f dsp.Frame) {
	for i := range f {
		if hz > 0 { // modulate the amplitude to resemble speech rather than a constant tone
			loud := 0.3 + 0.2*math.Sin(2*math.Pi*3*float64(at+i)/dsp.Rate)
			f[i] = float32(loud * math.Sin(2*math.Pi*float64(hz)*float64(at+i)/dsp.Rate))
		}
	}
	return f
}

// listen receives audio and measures the amplitude of each test tone.
func (p *telephone) listen() {
	player, err := dsp.NewPlayer(dsp.PCMU)
	check(p.c.t, err)
	buf := make([]byte, 1500)
	var second []float32
	for {
		n, _, err := p.rtp.ReadFrom(buf)
		if err != nil {
			return
		}
		var in rtp.Packet
		check(p.c.t, in.Unmarshal(buf[:n]))
		if in.PayloadType == 101 {
			if got := *p.digits.Load(); in.Marker {
				p.digits.Store(new(got + string("0123456789*#"[in.Payload[0]])))
			}
			continue
		}
		p.loud.Store(slices.ContainsFunc(in.Payload, func(b byte) bool { return b&0x7f < 0x40 })) // above -24 dB in mu-law
		now := time.Now().UnixNano()
		player.Push(dsp.Packet{Seq: in.SequenceNumber, Timestamp: in.Timestamp, Payload: in.Payload, Arrived: now})
		var f dsp.Frame
		player.Play(now, &f)
		if second = append(second, f[:]...); len(second) < dsp.Rate {
			continue
		}
		for i, hz := range tones {
			var re, im float64
			for k, v := range second {
				angle := 2 * math.Pi * float64(hz) * float64(k) / dsp.Rate
				re, im = re+float64(v)*math.Cos(angle), im+float64(v)*math.Sin(angle)
			}
			p.heard[i].Store(int64(1000 * math.Hypot(re, im) / float64(len(second))))
		}
		second = second[:0]
	}
}

// press sends DTMF digits as RFC 4733 events.
func (p *telephone) press(digits string) {
	for _, k := range digits {
		p.send(101, p.timestamp.Load(), []byte{byte(strings.IndexRune("0123456789*#", k)), 0x8a, 1, 64})
		time.Sleep(100 * time.Millisecond)
	}
}

// waitTone waits until the given tone is audible, or inaudible if want is false.
func (p *telephone) waitTone(tone int, want bool) {
	p.c.t.Helper()
	for startedAt := time.Now(); (p.heard[tone].Load() > 50) != want; time.Sleep(100 * time.Millisecond) {
		if time.Since(startedAt) > waitTimeout {
			p.c.t.Fatalf("tone of %d Hz: strength %d, want it heard: %v", tones[tone], p.heard[tone].Load(), want)
		}
	}
}

func (p *telephone) close() {
	close(p.stop)
	if !p.ended.Load() {
		check(p.c.t, p.dialog.Bye(p.c.t.Context()))
	}
	// For a request that it handles after Close, sipgo opens a real socket, which would stop the virtual clock for good.
	synctest.Wait()
	check(p.c.t, p.agent.Close())
	_, _ = p.sip.Close(), p.rtp.Close()
}

func enableInboundSIP(cfg *config.Config) {
	cfg.SIP.Port, cfg.SIP.Trunks, cfg.DrainS = 5060, config.SIPTrunks{{Name: "lab", Addresses: []string{"10.1.0.0/16"}}}, 20
}

// createDispatchRule creates the SIP dispatch rule for a room, as a backend does when a meeting starts.
func (b *backend) createDispatchRule(room, pin string) {
	b.c.t.Helper()
	b.do("SIP/CreateSIPDispatchRule", &livekit.CreateSIPDispatchRuleRequest{DispatchRule: &livekit.SIPDispatchRuleInfo{
		Rule: &livekit.SIPDispatchRule{Rule: &livekit.SIPDispatchRule_DispatchRuleDirect{
			DispatchRuleDirect: &livekit.SIPDispatchRuleDirect{RoomName: room, Pin: pin},
		}},
	}}, new(livekit.SIPDispatchRuleInfo))
}

func TestCallerRaisesAndLowersHand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 7605, 20*time.Millisecond, enableInboundSIP, "paris")
		c.backend("paris", &auth.Grants{SIPAdmin: true}).createDispatchRule("standup", "42")
		ann, caller := c.Join("paris", "standup", "ann"), c.telephone("paris", "+33601")
		defer caller.close()
		caller.press("42#")
		ann.Wait("the caller", func() bool { return ann.Participants()["sip_+33601"] != nil })
		for _, raised := range []bool{true, false} {
			caller.press("*9")
			ann.Wait("the hand", func() bool {
				return (ann.Participants()["sip_+33601"].Attributes[livekit.HandAttribute] != "") == raised
			})
		}
	})
}

// A draining node transfers its callers to another node, which restores their room and mute state. Another caller with
// the same phone number cannot take a transferred caller's place.
func TestDrainTransfersCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 202, 20*time.Millisecond, enableInboundSIP, "paris", "lyon", "brest")
		c.backend("brest", &auth.Grants{SIPAdmin: true}).createDispatchRule("standup", "42")
		ann := c.Join("brest", "standup", "ann")
		first := c.telephone("paris", "+33601")
		first.press("42#")
		ann.Wait("the caller", func() bool { return ann.Participants()["sip_+33601"] != nil })
		first.press("*6")
		c.Nodes["paris"].Node.Drain(t.Context())
		to := first.transferredTo.Load()
		if to == nil {
			t.Fatal("the call was not transferred")
		}
		var next sip.Uri
		check(t, sip.ParseUri(strings.Trim(*to, "<>"), &next))
		staysOut := func(who string, to sip.Uri) {
			p := c.dialPhone("lyon", "+33601", to)
			if time.Sleep(3 * time.Second); len(ann.Participants()) != 1 {
				t.Errorf("%s is in the meeting", who)
			}
			p.close()
		}
		staysOut("a caller without the ticket", sip.Uri{User: next.User, Host: next.Host, Port: next.Port})
		second := c.dialPhone("lyon", "+33601", next)
		ann.Wait("the caller on another node", func() bool { return len(ann.Participants()) == 2 })
		first.close()
		ann.Wait("one caller", func() bool { return len(ann.Participants()) == 1 })
		staysOut("a caller with a used ticket", next)
		for _, p := range ann.Participants() {
			if !p.Tracks[0].Muted {
				t.Error("the transfer has unmuted the caller")
			}
		}
		second.close()
	})
}

// Without a quorum, trunks cannot be changed, but calls in both directions still reach their meeting.
func TestCallsWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 209, 20*time.Millisecond, enableInboundSIP, "paris", "lyon", "brest")
		api := c.backend("paris", &auth.Grants{RoomAdmin: true, Room: "standup", SIPAdmin: true, SIPCall: true})
		api.createDispatchRule("standup", "42")
		callee := c.carrier("paris")
		trunk := api.trunk(callee.address, carrierPassword)
		ann := c.Join("paris", "standup", "ann")
		c.Net.Isolate("node-lyon")
		c.Net.Isolate("node-brest")
		waitQuorumLoss()
		startedAt := time.Now()
		code := api.call("SIP/DeleteSIPTrunk", &livekit.DeleteSIPTrunkRequest{SipTrunkId: trunk}, new(livekit.SIPTrunkInfo))
		if took := time.Since(startedAt); code != "unavailable" || took > 6*time.Second {
			t.Errorf("deleting a trunk: %q after %v", code, took)
		}
		p := c.telephone("paris", "+33602")
		defer p.close()
		p.press("42#")
		ann.Wait("the caller", func() bool { return ann.Participants()["sip_+33602"] != nil })
		api.do("SIP/CreateSIPParticipant", &livekit.CreateSIPParticipantRequest{
			SipTrunkId: trunk, SipCallTo: "+33601", RoomName: "standup", ParticipantIdentity: "guest", WaitUntilAnswered: true,
		}, new(livekit.SIPParticipantInfo))
		ann.Wait("the callee", func() bool { return ann.Participants()["guest"].GetAttributes()["sip.callStatus"] == "active" })
		api.do("SIP/TransferSIPParticipant", &livekit.TransferSIPParticipantRequest{RoomName: "standup", ParticipantIdentity: "guest", TransferTo: "tel:+33603"}, new(emptypb.Empty))
		ann.Wait("the end of the call", callee.ended.Load)
		callee.close()
	})
}

// Two callers dial in to different nodes, one of them before the meeting has started. Both become regular participants.
func TestInboundCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 201, 20*time.Millisecond, enableInboundSIP, "paris", "lyon", "brest")
		api := c.backend("brest", &auth.Grants{RoomAdmin: true, Room: "standup", SIPAdmin: true})
		ann := c.Join("brest", "standup", "ann")
		api.do("SIP/CreateSIPInboundTrunk", &livekit.CreateSIPInboundTrunkRequest{Trunk: &livekit.SIPInboundTrunkInfo{
			AllowedAddresses: []string{"10.1.0.0/16"}, Numbers: []string{"+33100"}, HeadersToAttributes: map[string]string{"X-Account": "account"},
		}}, new(livekit.SIPInboundTrunkInfo))
		time.Sleep(time.Second) // let the trunk reach the other nodes
		early := c.telephone("paris", "+33601")
		early.press("1234567890#")
		time.Sleep(10 * time.Second)
		api.createDispatchRule("standup", "1234567890")
		ann.Wait("the early caller", func() bool { return ann.Participants()["sip_+33601"] != nil })
		second := c.telephone("lyon", "+33602")
		second.press("1234567890")
		ann.Wait("the second caller", func() bool { return ann.Participants()["sip_+33602"] != nil })

		early.tone.Store(tones[0])
		who := ann.Participants()["sip_+33601"]
		if who.Attributes["account"] != "7" {
			t.Errorf("the attributes are %v", who.Attributes)
		}
		ann.WaitPackets(who.Tracks[0].Sid, 50)
		ann.Wait("the voice of the early caller", func() bool { return ann.Speaking(who.Sid) })
		second.waitTone(0, true)
		early.waitTone(0, false)

		out, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus}, "mic", "camera")
		check(t, err)
		ann.PublishTrack(out, &livekit.AddTrackRequest{Cid: "mic", Type: livekit.TrackType_AUDIO, Source: livekit.TrackSource_MICROPHONE, DisableRed: true})
		stop := sendTone(t, out, tones[1])
		early.waitTone(1, true)
		second.waitTone(1, true)

		mute := func(muted bool) {
			api.do("RoomService/MutePublishedTrack", &livekit.MuteRoomTrackRequest{
				Room: "standup", Identity: "sip_+33601", TrackSid: who.Tracks[0].Sid, Muted: muted,
			}, new(livekit.MuteRoomTrackResponse))
		}
		muted := func() bool { return ann.Participants()["sip_+33601"].GetTracks()[0].GetMuted() }
		mute(true)
		second.waitTone(0, false)
		early.press("*6")
		ann.Wait("the end of the mute", func() bool { return !muted() })
		second.waitTone(0, true)
		early.press("*6")
		ann.Wait("a mute", muted)

		api.do("RoomService/RemoveParticipant", &livekit.RoomParticipantIdentity{Room: "standup", Identity: "sip_+33601"}, new(livekit.RemoveParticipantResponse))
		for !early.ended.Load() {
			time.Sleep(time.Second)
		}
		second.close()
		ann.Wait("nobody else", func() bool { return len(ann.Participants()) == 0 })
		stop()
		early.close()
	})
}

// sendTone sends a tone in Opus until stop is called.
func sendTone(t *testing.T, to *webrtc.TrackLocalStaticRTP, hz int64) (stop func()) {
	encoder, err := dsp.NewEncoder(dsp.Opus)
	check(t, err)
	end, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for i := range uint16(math.MaxUint16) {
			f := sine(hz, int(i)*dsp.FrameSize)
			payload, err := encoder.Encode(nil, &f)
			check(t, err)
			_ = to.WriteRTP(&rtp.Packet{Header: rtp.Header{Version: 2, SequenceNumber: i, Timestamp: uint32(i) * dsp.FrameSize}, Payload: payload})
			select {
			case <-end:
				return
			case <-time.After(dsp.FrameTime):
			}
		}
	}()
	return func() { close(end); <-ended }
}
