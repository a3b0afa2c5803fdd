package integration

import (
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
	"github.com/icholy/digest"
	"github.com/pion/sdp/v3"
	"github.com/pion/webrtc/v4"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/emptypb"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/node/config"
	"maille/proto/livekit"
)

// carrier is a mock SIP carrier with a single phone. The dialled number selects the phone's behaviour.
type carrier struct {
	*telephone
	address  string
	silent   bool                        // accept several calls and send no audio
	open     atomic.Bool                 // ask for no password
	invite   atomic.Pointer[sip.Request] // last authenticated INVITE
	refused  atomic.Int64                // number of INVITEs with a wrong password
	canceled atomic.Bool
	call     atomic.Pointer[sipgo.DialogServerSession]
	bye      atomic.Pointer[sip.Request]
}

const carrierPassword = "a long password"

func (c *Cluster) carrier(region string) *carrier {
	c.t.Helper()
	host := c.newHost(region)
	ip := host.IP().String()
	p := &carrier{telephone: &telephone{c: c, stop: make(chan struct{})}, address: ip}
	p.digits.Store(new(""))
	var err error
	p.sip, err = host.ListenPacket("udp", ip+":5060")
	check(c.t, err)
	p.rtp, err = host.ListenPacket("udp", ip+":4000")
	check(c.t, err)
	p.agent, err = sipgo.NewUA()
	check(c.t, err)
	server, err := sipgo.NewServer(p.agent)
	check(c.t, err)
	client, err := sipgo.NewClient(p.agent, sipgo.WithClientConnectionAddr(ip+":5060"), sipgo.WithClientHostname(ip))
	check(c.t, err)
	ua := &sipgo.DialogUA{Client: client, ContactHDR: sip.ContactHeader{Address: sip.Uri{User: "p", Host: ip, Port: 5060}}}
	server.OnInvite(func(req *sip.Request, tx sip.ServerTransaction) { p.answer(ua, req, tx) })
	server.OnAck(func(req *sip.Request, tx sip.ServerTransaction) {
		if s := p.call.Load(); s != nil {
			_ = s.ReadAck(req, tx)
		}
	})
	server.OnBye(func(req *sip.Request, tx sip.ServerTransaction) {
		p.bye.Store(req)
		p.ended.Store(true)
		_ = p.call.Load().ReadBye(req, tx)
	})
	server.OnRefer(func(req *sip.Request, tx sip.ServerTransaction) {
		p.transferredTo.Store(new(req.GetHeader("Refer-To").Value()))
		_ = tx.Respond(sip.NewResponseFromRequest(req, sip.StatusAccepted, "Accepted", nil))
		notify := sip.NewRequest(sip.NOTIFY, p.call.Load().InviteRequest.Contact().Address)
		notify.SetBody([]byte("SIP/2.0 200 OK"))
		_, _ = p.call.Load().Do(c.t.Context(), notify)
	})
	go server.ServeUDP(p.sip)
	synctest.Wait() // wait until the SIP client can use this socket
	return p
}

func (p *carrier) answer(ua *sipgo.DialogUA, req *sip.Request, tx sip.ServerTransaction) {
	chal := &digest.Challenge{Realm: "carrier", Nonce: "n", Algorithm: "MD5"}
	h := req.GetHeader("Authorization")
	if h != nil {
		got, err := digest.ParseCredentials(h.Value())
		check(p.c.t, err)
		want, err := digest.Digest(chal, digest.Options{Method: "INVITE", URI: got.URI, Username: "maille", Password: carrierPassword})
		check(p.c.t, err)
		if got.Response != want.Response {
			p.refused.Add(1)
			h = nil
		}
	}
	if h == nil && !p.open.Load() {
		res := sip.NewResponseFromRequest(req, sip.StatusUnauthorized, "Unauthorized", nil)
		res.AppendHeader(sip.NewHeader("WWW-Authenticate", chal.String()))
		_ = tx.Respond(res)
		return
	}
	s, err := ua.ReadInvite(req, tx)
	check(p.c.t, err)
	p.invite.Store(req)
	p.call.Store(s)
	number := req.Recipient.User
	if number == "busy" {
		_ = s.Respond(sip.StatusBusyHere, "Busy Here", nil)
		return
	}
	if number == "no-srtp" && strings.Contains(string(req.Body()), "a=crypto") {
		_ = s.Respond(sip.StatusNotAcceptableHere, "Not Acceptable Here", nil)
		return
	}
	time.Sleep(time.Second)
	check(p.c.t, s.Respond(sip.StatusRinging, "Ringing", nil))
	answer := "v=0\r\no=- 1 1 IN IP4 " + p.address + "\r\ns=-\r\nc=IN IP4 " + p.address +
		"\r\nt=0 0\r\nm=audio 4000 RTP/AVP 0 101\r\na=rtpmap:101 telephone-event/8000\r\n"
	if number == "announcement" {
		check(p.c.t, s.Respond(sip.StatusSessionInProgress, "Session Progress", []byte(answer+"a=sendonly\r\n")))
		p.startMedia(req.Body())
	}
	if number == "early-answer" {
		check(p.c.t, s.Respond(sip.StatusSessionInProgress, "Session Progress", []byte(answer)))
		answer = ""
	}
	rings := 3 * time.Second
	if number == "away" || number == "announcement" {
		rings = time.Hour
	}
	select {
	case <-s.Context().Done():
		p.canceled.Store(true)
		return
	case <-time.After(rings):
	}
	if !p.silent {
		p.startMedia(req.Body())
	}
	res := sip.NewSDPResponseFromRequest(s.InviteRequest, []byte(answer))
	res.AppendHeader(sip.NewHeader("X-Account", "7"))
	res.AppendHeader(sip.NewHeader("X-Other", "8"))
	if err := s.WriteResponse(res); !p.ended.Load() { // sipgo can handle an immediate BYE before the ACK
		check(p.c.t, err)
	}
}

// startMedia starts exchanging RTP with the node, at the address in the given SDP.
func (p *telephone) startMedia(description []byte) {
	var d sdp.SessionDescription
	check(p.c.t, d.Unmarshal(description))
	p.node = netip.AddrPortFrom(netip.MustParseAddr(d.ConnectionInformation.Address.Address), uint16(d.MediaDescriptions[0].MediaName.Port.Value))
	go p.speak()
	go p.listen()
}

func (b *backend) trunk(address, password string) string {
	b.c.t.Helper()
	out := new(livekit.SIPOutboundTrunkInfo)
	b.do("SIP/CreateSIPOutboundTrunk", &livekit.CreateSIPOutboundTrunkRequest{Trunk: &livekit.SIPOutboundTrunkInfo{
		Address: address, Numbers: []string{"+33100"}, AuthUsername: "maille", AuthPassword: password,
		HeadersToAttributes: map[string]string{"X-Account": "account"}, AttributesToHeaders: map[string]string{"account": "X-Account"},
	}}, out)
	return out.SipTrunkId
}

func enableSIP(cfg *config.Config) { cfg.SIP.Port = 5060 }

// The server dials out to a phone from a meeting. The callee becomes a participant with two-way audio.
func TestOutboundCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 203, 20*time.Millisecond, enableSIP, "paris", "lyon", "brest")
		api := c.backend("brest", &auth.Grants{RoomAdmin: true, Room: "standup", SIPAdmin: true, SIPCall: true})
		phone := c.carrier("lyon")
		trunk := api.trunk(phone.address, carrierPassword)
		var mu sync.Mutex
		var statuses []string // call statuses that ann observed
		ann := c.JoinWith("paris", "standup", "ann", client.Options{OnSignal: func(m *livekit.SignalResponse) {
			mu.Lock()
			defer mu.Unlock()
			for _, p := range m.GetUpdate().GetParticipants() {
				if is := p.Attributes["sip.callStatus"]; p.Identity == "guest" && !slices.Contains(statuses, is) {
					statuses = append(statuses, is)
				}
			}
		}})
		ann.OpenData()
		got := new(livekit.SIPParticipantInfo)
		api.do("SIP/CreateSIPParticipant", &livekit.CreateSIPParticipantRequest{
			SipTrunkId: trunk, SipCallTo: "+33601", RoomName: "standup", ParticipantIdentity: "guest", ParticipantName: "Guest", Dtmf: "1w2#",
			PlayDialtone: true, WaitUntilAnswered: true, Headers: map[string]string{"X-Meeting": "standup"},
			IncludeHeaders: livekit.SIPHeaderOptions_SIP_X_HEADERS,
		}, got)
		ann.Wait("an answer", func() bool { return ann.Participants()["guest"].GetAttributes()["sip.callStatus"] == "active" })
		invite := phone.invite.Load()
		if from := invite.Source(); !strings.HasPrefix(from, c.Nodes["paris"].Host.IP().String()) {
			t.Errorf("the call came from %s, not from the node that serves the room", from)
		}
		if h := invite.GetHeader("X-Meeting"); h == nil || invite.From().Address.User != "+33100" {
			t.Errorf("the INVITE is %v", invite)
		}
		guest := ann.Participants()["guest"]
		for k, want := range map[string]string{
			"sip.phoneNumber": "+33601", "sip.trunkPhoneNumber": "+33100", "sip.trunkID": trunk, "account": "7", "sip.h.x-other": "8", "sip.callID": got.SipCallId,
		} {
			if guest.Attributes[k] != want {
				t.Errorf("attribute %s is %q, not %q", k, guest.Attributes[k], want)
			}
		}
		if guest.Kind != livekit.ParticipantInfo_SIP || guest.Sid != got.ParticipantId || guest.Name != "Guest" {
			t.Errorf("the participant is %v", guest)
		}

		phone.tone.Store(tones[0])
		ann.Wait("the voice of the phone", func() bool { return ann.Speaking(guest.Sid) })
		out, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus}, "mic", "camera")
		check(t, err)
		ann.PublishTrack(out, &livekit.AddTrackRequest{Cid: "mic", Type: livekit.TrackType_AUDIO, Source: livekit.TrackSource_MICROPHONE, DisableRed: true})
		stop := sendTone(t, out, tones[1])
		phone.waitTone(1, true)
		stop()

		check(t, ann.SendPacket(true, &livekit.DataPacket{Value: &livekit.DataPacket_SipDtmf{SipDtmf: &livekit.SipDTMF{Code: 5, Digit: "5"}}}))
		ann.Wait("DTMF digits at the phone", func() bool { return *phone.digits.Load() == "12#5" })
		phone.press("9")
		ann.Wait("a DTMF digit from the phone", func() bool {
			return slices.ContainsFunc(ann.Data(), func(p *livekit.DataPacket) bool {
				return p.GetSipDtmf().GetDigit() == "9" && p.ParticipantIdentity == "guest"
			})
		})

		api.do("SIP/TransferSIPParticipant", &livekit.TransferSIPParticipantRequest{RoomName: "standup", ParticipantIdentity: "guest", TransferTo: "tel:+33602"}, new(emptypb.Empty))
		if to := phone.transferredTo.Load(); to == nil || *to != "<tel:+33602>" {
			t.Errorf("transferred to %v", to)
		}
		ann.Wait("the end of the call", func() bool { return len(ann.Participants()) == 0 && phone.ended.Load() })
		if h := phone.bye.Load().GetHeader("X-Account"); h == nil || h.Value() != "7" {
			t.Errorf("the BYE has the account %v", h)
		}
		mu.Lock()
		defer mu.Unlock()
		if want := []string{"dialing", "ringing", "active", "hangup"}; !slices.Equal(statuses, want) {
			t.Errorf("ann saw %v, not %v", statuses, want)
		}
		phone.close()
	})
}

// A call through an inline trunk needs no stored trunk, and is subject to the same destination policy.
func TestInlineTrunk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const denied = "10.1.200.1" // no simulated host has this address
		c := StartWith(t, 211, 20*time.Millisecond, func(cfg *config.Config) {
			enableSIP(cfg)
			cfg.Destinations.Deny = config.Prefixes{netip.MustParsePrefix(denied + "/32")}
		}, "paris")
		api, phone := c.backend("paris", phoneGrants), c.carrier("paris")
		defer phone.close()
		phone.silent = true
		for _, tc := range []struct{ hostname, code string }{{denied, "permission_denied"}, {phone.address, ""}} {
			code := api.call("SIP/CreateSIPParticipant", &livekit.CreateSIPParticipantRequest{
				Trunk:     &livekit.SIPOutboundConfig{Hostname: tc.hostname, AuthUsername: "maille", AuthPassword: carrierPassword},
				SipNumber: "+33100", SipCallTo: "+33601", RoomName: "standup", WaitUntilAnswered: true,
			}, new(livekit.SIPParticipantInfo))
			if code != tc.code {
				t.Fatalf("a call through %s: %q, want %q", tc.hostname, code, tc.code)
			}
		}
		time.Sleep(11 * time.Second) // the node checks every 10 s whether it still needs its SIP ports
		result := new(livekit.TransferSIPParticipantResponse)
		api.do("SIP/TransferSIPParticipant", &livekit.TransferSIPParticipantRequest{RoomName: "standup", ParticipantIdentity: "sip_+33601", TransferTo: "tel:+33602"}, result)
		if result.Status != livekit.SIPTransferStatus_STS_TRANSFER_SUCCESSFUL || result.Reason != livekit.SIPTransferReason_STR_COMPLETED || result.TransferId == "" {
			t.Errorf("the transfer returned %v", result)
		}
		c.waitFor(waitTimeout, "the BYE that follows a transfer", phone.ended.Load)
	})
}

// The room hears early media from the carrier, such as an announcement that the number does not exist.
func TestEarlyMedia(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 205, 20*time.Millisecond, enableSIP, "paris")
		api := c.backend("paris", &auth.Grants{RoomAdmin: true, Room: "standup", SIPAdmin: true, SIPCall: true})
		phone := c.carrier("paris")
		phone.tone.Store(tones[0])
		ann := c.Join("paris", "standup", "ann")
		got := new(livekit.SIPParticipantInfo)
		api.do("SIP/CreateSIPParticipant", &livekit.CreateSIPParticipantRequest{
			SipTrunkId: api.trunk(phone.address, carrierPassword), SipCallTo: "announcement", RoomName: "standup",
		}, got)
		ann.Wait("the announcement", func() bool { return ann.Speaking(got.ParticipantId) })
		if is := ann.Participants()[got.ParticipantIdentity].Attributes["sip.callStatus"]; is != "ringing" {
			t.Errorf("the call is %s", is)
		}
		api.do("RoomService/RemoveParticipant", &livekit.RoomParticipantIdentity{Room: "standup", Identity: got.ParticipantIdentity}, new(livekit.RemoveParticipantResponse))
		ann.Wait("a CANCEL", phone.canceled.Load)
		phone.ended.Store(true)
		phone.close()
	})
}

// The node offers what the call's media settings ask for, and copes with the ways in which carriers answer.
func TestOutboundOfferAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 206, 20*time.Millisecond, enableSIP, "paris")
		api, phone := c.backend("paris", phoneGrants), c.carrier("paris")
		defer phone.close()
		phone.silent = true
		trunk := api.trunk(phone.address, carrierPassword)
		allow := &livekit.SIPMediaConfig{Encryption: livekit.SIPMediaEncryption_SIP_MEDIA_ENCRYPT_ALLOW.Enum()}
		require := &livekit.SIPMediaConfig{Encryption: livekit.SIPMediaEncryption_SIP_MEDIA_ENCRYPT_REQUIRE.Enum()}
		g711 := &livekit.SIPMediaConfig{OnlyListedCodecs: true, Codecs: []*livekit.SIPCodec{{Name: "PCMU"}, {Name: "PCMA", Rate: 8000}}}
		const all = " 111 9 8 0 101 102"
		for _, tc := range []struct {
			to            string
			media         *livekit.SIPMediaConfig
			formats       string // of the last offer
			key, answered bool
		}{
			{"early-answer", nil, "RTP/AVP" + all, false, true},
			{"+33601", g711, "RTP/AVP 0 8 101", false, true},
			{"+33602", allow, "RTP/AVP" + all, true, true},
			{"no-srtp", allow, "RTP/AVP" + all, false, true},
			{"no-srtp", require, "RTP/SAVP" + all, true, false},
		} {
			got := new(livekit.SIPParticipantInfo)
			code := api.call("SIP/CreateSIPParticipant", &livekit.CreateSIPParticipantRequest{
				SipTrunkId: trunk, SipCallTo: tc.to, RoomName: "standup", WaitUntilAnswered: true, Media: tc.media,
			}, got)
			offer := string(phone.invite.Load().Body())
			if (code == "") != tc.answered || !strings.Contains(offer, tc.formats+"\r\n") || strings.Contains(offer, "a=crypto") != tc.key {
				t.Errorf("%s with %v: %q after the offer\n%s", tc.to, tc.media, code, offer)
			}
			if code == "" {
				time.Sleep(time.Second) // the ACK reaches the carrier
				check(t, phone.call.Load().Bye(t.Context()))
			}
		}
		phone.ended.Store(true)
	})
}

// When an outbound call is not answered, the API returns the reason and the SIP participant leaves the room.
func TestOutboundCallFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 204, 20*time.Millisecond, enableSIP, "paris", "lyon", "brest")
		api := c.backend("brest", &auth.Grants{RoomAdmin: true, Room: "standup", SIPAdmin: true, SIPCall: true})
		phone := c.carrier("lyon")
		phone.silent = true
		trunk, wrong := api.trunk(phone.address, carrierPassword), api.trunk(phone.address, "wrong")
		var ends atomic.Int64 // number of hangups that ann observed
		ann := c.JoinWith("paris", "standup", "ann", client.Options{OnSignal: func(m *livekit.SignalResponse) {
			for _, p := range m.GetUpdate().GetParticipants() {
				if p.Attributes["sip.callStatus"] == "hangup" && p.State == livekit.ParticipantInfo_ACTIVE {
					ends.Add(1)
				}
			}
		}})
		for _, tc := range []struct{ trunk, to, code, status string }{
			{trunk, "busy", "failed_precondition", "486"},
			{wrong, "+33601", "permission_denied", "401"},
			{trunk, "away", "canceled", ""},
			{trunk, "a@b", "invalid_argument", ""},
			{"ST_none", "+33601", "not_found", ""},
		} {
			code := api.call("SIP/CreateSIPParticipant", &livekit.CreateSIPParticipantRequest{
				SipTrunkId: tc.trunk, SipCallTo: tc.to, RoomName: "standup", WaitUntilAnswered: true, RingingTimeout: durationpb.New(5 * time.Second),
			}, new(livekit.SIPParticipantInfo))
			if code != tc.code || api.meta["sip_status_code"] != tc.status {
				t.Errorf("%s: %s %v, want %s %s", tc.to, code, api.meta, tc.code, tc.status)
			}
			ann.Wait("nobody else", func() bool { return len(ann.Participants()) == 0 })
		}
		ann.Wait("a CANCEL", phone.canceled.Load)
		if phone.refused.Load() == 0 {
			t.Error("the wrong password was not sent")
		}
		admin := c.backend("brest", &auth.Grants{RoomAdmin: true, Room: "standup", SIPAdmin: true})
		call := func(b *backend) string {
			return b.call("SIP/CreateSIPParticipant", &livekit.CreateSIPParticipantRequest{SipTrunkId: trunk, SipCallTo: "+33601", RoomName: "standup"}, new(livekit.SIPParticipantInfo))
		}
		if code := call(admin); code != "unauthenticated" {
			t.Errorf("without the grant sip.call: %q", code)
		}

		// The phone hangs up.
		if code := call(api); code != "" {
			t.Fatal(code)
		}
		active := func() bool { return ann.Participants()["sip_+33601"].GetAttributes()["sip.callStatus"] == "active" }
		ann.Wait("an answer", active)
		before := ends.Load()
		check(t, phone.call.Load().Bye(t.Context()))
		ann.Wait("the end of the call", func() bool { return len(ann.Participants()) == 0 })
		if ends.Load() == before {
			t.Error("ann did not see that the phone hung up")
		}

		// The server hangs up.
		if code := call(api); code != "" {
			t.Fatal(code)
		}
		ann.Wait("an answer", active)
		api.do("RoomService/RemoveParticipant", &livekit.RoomParticipantIdentity{Room: "standup", Identity: "sip_+33601"}, new(livekit.RemoveParticipantResponse))
		ann.Wait("the end of the call", phone.ended.Load)
		phone.close()
	})
}
