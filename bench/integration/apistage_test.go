package integration

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/proto/livekit"
)

// withoutDNS makes every DNS lookup fail without sending a packet, so that a host name in a request cannot leave the
// simulated network. Call it outside the synctest bubble.
func withoutDNS(t *testing.T) {
	previous := net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = previous })
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("this test has no DNS")
	}}
	_, _ = net.DefaultResolver.LookupHost(t.Context(), "host.invalid") // creates channels that must not belong to a bubble
}

// stage is one application's live room in Paris, with everything that a valid request for any API method refers to. Its
// calls go to Lyon. All keys have the secret apiSecret, and apiKey has no scope.
type stage struct {
	*Cluster
	*sinks
	bucket *bucket
	http   http.Client

	key, room         string
	inbound, outbound string // trunk IDs
	phones            int    // phone participants that finishCalls has found in the room
	files             int    // file names used so far
	ffmpeg            bool   // whether the nodes have ffmpeg
	ann               *Client
	audio, video      string // ann's track SIDs
	// publish publishes ann's tracks, and run lets her send media for long enough to fill a recording.
	publish, run func()
}

const (
	// stageNumber is the phone number of a stage's inbound trunk, and newNumber that of the trunks that requests create.
	stageNumber, newNumber = "+33100", "+33200"
	// stageSuffix ends the names of the rooms and trunks that stay for the whole test.
	stageSuffix = "-stage"
)

func (c *Cluster) stage(key string) *stage {
	s := &stage{Cluster: c, sinks: c.sinks(), bucket: c.bucket(), key: key, room: key + stageSuffix}
	s.http.Transport = c.httpTransport("lyon")
	s.publish = func() { s.audio, s.video = s.ann.PublishAudio(20).Info.Sid, s.ann.PublishVideo(1, 5, 200).Info.Sid }
	s.run = func() { time.Sleep(500 * time.Millisecond) }
	return s
}

func (s *stage) createTrunks() {
	s.inbound, s.outbound = s.createInbound(s.key+stageSuffix, stageNumber), s.createOutbound(s.key+stageSuffix)
}

func (s *stage) token(key string, claims *auth.Claims) string {
	token, err := auth.Mint(key, apiSecret, claims, 24*time.Hour)
	check(s.t, err)
	return token
}

func (s *stage) enter(room, identity string) (*Client, error) {
	return s.Connect("paris", client.Options{Token: s.token(s.key, defaultClaims(identity, room)), Eager: true}, "")
}

// restore lets ann join and publish, unless she is in the room with both tracks.
func (s *stage) restore() {
	if s.ann != nil {
		now := new(livekit.ParticipantInfo)
		r := s.post(apiKey, "RoomService/GetParticipant", &livekit.RoomParticipantIdentity{Room: s.room, Identity: "ann"})
		if r.code == "" && proto.Unmarshal(r.body, now) == nil && len(now.Tracks) == 2 && now.Permission.CanPublishData {
			return
		}
		_ = s.ann.Close()
		time.Sleep(time.Second) // a removal revokes the tokens that were issued in the same second
	}
	var err error
	s.ann, err = s.enter(s.room, "ann")
	check(s.t, err)
	s.publish()
	s.ann.OpenData()
	go s.ann.answerRPCs()
}

// reply is the response to a call. code is the Twirp error code, or "" on success.
type reply struct {
	code, message string
	body          []byte
}

func (r reply) String() string { return fmt.Sprintf("%q: %.300q", r.code, r.message) }

// post calls a method with a token that has every grant for the rooms that the request names.
func (s *stage) post(key, method string, request proto.Message) reply {
	body, err := proto.Marshal(request)
	check(s.t, err)
	return s.send(key, method, request, "application/protobuf", body)
}

func (s *stage) send(key, method string, request proto.Message, contentType string, body []byte) reply {
	g := &auth.Grants{RoomCreate: true, RoomList: true, RoomRecord: true, RoomAdmin: true, IngressAdmin: true, SIPAdmin: true, SIPCall: true}
	switch r := request.(type) {
	case *livekit.TransferSIPParticipantRequest:
		g.Room = r.RoomName
	case interface{ GetRoom() string }:
		g.Room = r.GetRoom()
	}
	if r, ok := request.(interface{ GetDestinationRoom() string }); ok {
		g.DestinationRoom = r.GetDestinationRoom()
	}
	url := fmt.Sprintf("http://%s:7880/twirp/livekit.%s", s.Nodes["lyon"].Host.IP(), method)
	r, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, url, bytes.NewReader(body))
	check(s.t, err)
	r.Header.Set("Content-Type", contentType)
	r.Header.Set("Authorization", "Bearer "+s.token(key, &auth.Claims{Video: g}))
	res, err := s.http.Do(r)
	check(s.t, err)
	defer res.Body.Close()
	body, err = io.ReadAll(res.Body)
	check(s.t, err)
	if res.StatusCode == http.StatusOK {
		return reply{body: body}
	}
	var e struct{ Code, Msg string }
	check(s.t, json.Unmarshal(body, &e))
	return reply{e.Code, e.Msg, body}
}

// must calls a method in JSON, whose encoder rejects more values than protobuf's, and fails the test on error.
func must[Response any, P interface {
	*Response
	proto.Message
}](s *stage, key, method string, request proto.Message) P {
	s.t.Helper()
	body, err := protojson.Marshal(request)
	check(s.t, err)
	r := s.send(key, method, request, "application/json", body)
	if r.code != "" {
		s.t.Fatalf("%s: %v", method, r)
	}
	out := P(new(Response))
	check(s.t, protojson.Unmarshal(r.body, out))
	return out
}

// finishRecordings stops all recordings and waits for them to end. It returns those that were active.
func (s *stage) finishRecordings() (ended []*livekit.EgressInfo) {
	list := func(q *livekit.ListEgressRequest) []*livekit.EgressInfo {
		return must[livekit.ListEgressResponse](s, apiKey, "Egress/ListEgress", q).Items
	}
	active := list(&livekit.ListEgressRequest{Active: true})
	for _, e := range active {
		s.post(apiKey, "Egress/StopEgress", &livekit.StopEgressRequest{EgressId: e.EgressId}) // it may have just ended
	}
	for _, e := range active {
		for deadline := time.Now().Add(waitTimeout); e.Status <= livekit.EgressStatus_EGRESS_ENDING; {
			if time.Now().After(deadline) {
				s.t.Fatalf("a recording does not end: %.2000v", e)
			}
			if e = list(&livekit.ListEgressRequest{EgressId: e.EgressId})[0]; e.Status <= livekit.EgressStatus_EGRESS_ENDING {
				time.Sleep(200 * time.Millisecond)
			}
		}
		ended = append(ended, e)
	}
	return ended
}

// finishRooms lets a participant publish in each room that a request has created, and then deletes the room.
func (s *stage) finishRooms() {
	for _, room := range must[livekit.ListRoomsResponse](s, apiKey, "RoomService/ListRooms", new(livekit.ListRoomsRequest)).Rooms {
		if strings.HasSuffix(room.Name, stageSuffix) {
			continue
		}
		if bob, err := s.enter(room.Name, "bob"); err == nil { // the room can be full
			bob.PublishAudio(20)
			s.run()
			_ = bob.Close()
		}
		s.post(apiKey, "RoomService/DeleteRoom", &livekit.DeleteRoomRequest{Room: room.Name}) // it may have timed out
	}
}

func (s *stage) finishDispatches() {
	time.Sleep(100 * time.Millisecond) // the worker accepts the job
	const service = "AgentDispatchService/"
	for _, d := range must[livekit.ListAgentDispatchResponse](s, apiKey, service+"ListDispatch", &livekit.ListAgentDispatchRequest{Room: s.room}).AgentDispatches {
		must[livekit.AgentDispatch](s, apiKey, service+"DeleteDispatch", &livekit.DeleteAgentDispatchRequest{Room: s.room, DispatchId: d.Id})
	}
}

// finishIngresses lets an encoder publish to each ingress, and then deletes it.
func (s *stage) finishIngresses() {
	for _, in := range must[livekit.ListIngressResponse](s, apiKey, "Ingress/ListIngress", new(livekit.ListIngressRequest)).Items {
		if e, err := s.encode("lyon", in.StreamKey); err == nil { // the ingress can be disabled, or lack a room
			s.run()
			e.close()
		}
		must[livekit.IngressInfo](s, apiKey, "Ingress/DeleteIngress", &livekit.DeleteIngressRequest{IngressId: in.IngressId})
	}
}

// finishCalls places a call through each trunk and rule that a request has created or changed, deletes them, and hangs
// up all calls.
func (s *stage) finishCalls(refusedClearly func(what string, r reply)) {
	var trunks []string
	rules := must[livekit.ListSIPDispatchRuleResponse](s, apiKey, "SIP/ListSIPDispatchRule", new(livekit.ListSIPDispatchRuleRequest)).Items
	if len(rules) > 0 {
		s.dial("paris", stageNumber)
	}
	for _, trunk := range must[livekit.ListSIPInboundTrunkResponse](s, apiKey, "SIP/ListSIPInboundTrunk", new(livekit.ListSIPInboundTrunkRequest)).Items {
		if !strings.HasSuffix(trunk.Name, stageSuffix) {
			trunks = append(trunks, trunk.SipTrunkId)
			rules = append(rules, &livekit.SIPDispatchRuleInfo{SipDispatchRuleId: s.createRule(trunk.SipTrunkId)})
			time.Sleep(20 * time.Millisecond) // the rule reaches Paris
			s.dial("paris", newNumber)
		}
	}
	for _, trunk := range must[livekit.ListSIPOutboundTrunkResponse](s, apiKey, "SIP/ListSIPOutboundTrunk", new(livekit.ListSIPOutboundTrunkRequest)).Items {
		if !strings.HasSuffix(trunk.Name, stageSuffix) {
			trunks = append(trunks, trunk.SipTrunkId)
			refusedClearly("a call through the trunk", s.post(apiKey, "SIP/CreateSIPParticipant", s.phoneCall(trunk.SipTrunkId)))
		}
	}
	time.Sleep(100 * time.Millisecond)
	for _, rule := range rules {
		must[livekit.SIPDispatchRuleInfo](s, apiKey, "SIP/DeleteSIPDispatchRule", &livekit.DeleteSIPDispatchRuleRequest{SipDispatchRuleId: rule.SipDispatchRuleId})
	}
	for _, id := range trunks {
		must[livekit.SIPTrunkInfo](s, apiKey, "SIP/DeleteSIPTrunk", &livekit.DeleteSIPTrunkRequest{SipTrunkId: id})
	}
	for _, p := range must[livekit.ListParticipantsResponse](s, apiKey, "RoomService/ListParticipants", &livekit.ListParticipantsRequest{Room: s.room}).Participants {
		if p.Kind == livekit.ParticipantInfo_SIP {
			s.phones++
			s.post(apiKey, "RoomService/RemoveParticipant", &livekit.RoomParticipantIdentity{Room: s.room, Identity: p.Identity}) // it may have hung up
		}
	}
}
