package robustness

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"maille/bench/robustness/history"
	"maille/bench/robustness/schedule"
	"maille/bench/sim"
	"maille/node/auth"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
)

// callTimeout is the default request timeout of LiveKit's server SDKs.
const callTimeout = 10 * time.Second

// callAPI starts a call of the backend. It returns false if the step is not one.
func (r *run) callAPI(s schedule.Step) bool {
	v, _ := r.view(s.Target)
	room, node := cmp.Or(v.Room, mainRoom), r.balance(r.random(s), "").Name()
	e := history.Event{Node: node, Room: room, Identity: s.Target, Sid: v.Sid, Value: s.Arg}
	update := &livekit.UpdateParticipantRequest{Room: room, Identity: s.Target}
	var request, response proto.Message = update, nil
	switch s.Op {
	case schedule.SetRole:
		e.Key, update.Attributes = "role", map[string]string{"role": s.Arg}
	case schedule.SetMetadata:
		e.Key, update.Metadata = "metadata", s.Arg
	case schedule.Demote:
		e.Key, e.Value = "permission", "false"
		update.Permission = &livekit.ParticipantPermission{CanSubscribe: true, CanPublish: true, CanPublishData: true}
	case schedule.HostMute:
		e.Name, e.Track = "MutePublishedTrack", v.Track
		request = &livekit.MuteRoomTrackRequest{Room: room, Identity: s.Target, TrackSid: v.Track, Muted: true}
	case schedule.Move:
		e.Name, e.Value = "MoveParticipant", sideRoom
		request = &livekit.MoveParticipantRequest{Room: room, Identity: s.Target, DestinationRoom: sideRoom}
	case schedule.Remove:
		e.Name, request = "RemoveParticipant", &livekit.RoomParticipantIdentity{Room: room, Identity: s.Target}
	case schedule.SendData:
		e = history.Event{Name: "SendData", Node: node, Room: room, ID: fmt.Sprint("api:", r.messages.Add(1))}
		request = &livekit.SendDataRequest{Room: room, Data: []byte(e.ID)}
	case schedule.RoomMetadata:
		e = history.Event{Name: "UpdateRoomMetadata", Node: node, Room: room, Value: s.Arg}
		request, response = &livekit.UpdateRoomMetadataRequest{Room: room, Metadata: s.Arg}, new(livekit.Room)
	case schedule.DeleteRoom:
		e, request = history.Event{Name: "DeleteRoom", Node: node, Room: mainRoom}, &livekit.DeleteRoomRequest{Room: mainRoom}
	case schedule.ClaimPIN:
		r.claimPIN(s)
		return true
	case schedule.RevokeKey:
		r.steps.Go(func() { r.revokeKey(node) })
		return true
	default:
		return false
	}
	if request == update {
		e.Name, response = "UpdateParticipant", new(livekit.ParticipantInfo)
	}
	r.steps.Go(func() {
		if r.call(e, request, response); s.Op == schedule.DeleteRoom {
			r.join(s.Target, s.Arg)
		}
	})
	return true
}

func (r *run) claimPIN(s schedule.Step) {
	pin := fmt.Sprintf("%06d", s.At.Milliseconds())
	for _, i := range r.random(s).Perm(r.Nodes)[:2] {
		node := schedule.NodeName(i)
		request := &livekit.CreateSIPDispatchRuleRequest{DispatchRule: &livekit.SIPDispatchRuleInfo{Rule: &livekit.SIPDispatchRule{
			Rule: &livekit.SIPDispatchRule_DispatchRuleDirect{DispatchRuleDirect: &livekit.SIPDispatchRuleDirect{RoomName: "room-" + node, Pin: pin}},
		}}}
		r.steps.Go(func() {
			r.call(history.Event{Name: "CreateSIPDispatchRule", Node: node, Value: pin}, request, new(livekit.SIPDispatchRuleInfo))
		})
	}
}

func (r *run) revokeKey(node string) {
	p, since := r.resolve(node), r.now()
	if p == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	_, err := p.node.Admin().ChangeKey(ctx, &adminpb.ChangeKeyRequest{Action: "withdraw", Kind: "api", Id: spareKey})
	if !p.dead.Load() {
		r.record(history.Event{Kind: history.Call, Name: "ChangeKey", Since: since, Node: node, Key: "key/" + spareKey, Value: "revoked", Error: errorText(err)})
	}
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// call makes the call that e describes, and records it.
func (r *run) call(e history.Event, request, response proto.Message) {
	e.Kind, e.Since = history.Call, r.now()
	e.Error = errorText(twirp(r.backend, e.Node, e.Name, token(backendClaims(e.Room)), request, response))
	switch response := response.(type) {
	case *livekit.ParticipantInfo:
		e.Sid = response.Sid
	case *livekit.Room:
		e.RoomSid = response.Sid
	case *livekit.SIPDispatchRuleInfo:
		e.Key = "rule/" + response.SipDispatchRuleId
	}
	r.record(e)
}

func backendClaims(room string) *auth.Claims {
	return &auth.Claims{
		Video: &auth.Grants{
			RoomAdmin: true, RoomCreate: true, RoomList: true, RoomRecord: true, SIPAdmin: true,
			Room: room, DestinationRoom: sideRoom,
		},
	}
}

// twirp calls a method of a node's server API. response may be nil.
func twirp(from *sim.Host, node, method, token string, request, response proto.Message) error {
	service := "RoomService"
	if strings.Contains(method, "SIP") {
		service = "SIP"
	} else if strings.HasSuffix(method, "Egress") {
		service = "Egress"
	} else if method == "CreateDispatch" {
		service = "AgentDispatchService"
	}
	url := fmt.Sprintf("http://%s:7880/twirp/livekit.%s/%s", node, service, method)
	req := must(http.NewRequest(http.MethodPost, url, bytes.NewReader(must(proto.Marshal(request)))))
	req.Header = http.Header{"Content-Type": {"application/protobuf"}, "Authorization": {"Bearer " + token}}
	body, err := fetch(from, req)
	if err != nil || response == nil {
		return err
	}
	return proto.Unmarshal(body, response)
}

func fetch(from *sim.Host, req *http.Request) ([]byte, error) {
	client := http.Client{Timeout: callTimeout, Transport: &http.Transport{DialContext: from.DialContext, DisableKeepAlives: true}}
	res, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if res.StatusCode >= http.StatusMultipleChoices {
		return body, fmt.Errorf("HTTP %d: %s", res.StatusCode, body)
	}
	return body, err
}

func (r *run) receiveWebhook(w http.ResponseWriter, req *http.Request) {
	e := new(livekit.WebhookEvent)
	if body, err := io.ReadAll(req.Body); err != nil || protojson.Unmarshal(body, e) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	if e.Event == "transcript_ready" && r.OpensFiles() {
		r.files.noteTranscript(e.EgressInfo)
	}
	if e.Participant.GetKind() == livekit.ParticipantInfo_EGRESS { // no page stands for a recorder
		return
	}
	r.record(history.Event{
		Kind: history.Webhook, Name: e.Event, ID: e.Id, Room: e.Room.GetName(), RoomSid: e.Room.GetSid(), Peer: req.RemoteAddr,
		Identity: e.Participant.GetIdentity(), Sid: e.Participant.GetSid(), Track: e.Track.GetSid(), Reason: e.Participant.GetDisconnectReason().String(),
	})
}
