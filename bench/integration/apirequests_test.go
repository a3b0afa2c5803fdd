package integration

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"maille/proto/livekit"
	transcribepb "maille/proto/transcribe"
)

// methods returns the names of all methods that the nodes have registered.
func (c *Cluster) methods() []string {
	return slices.Sorted(maps.Keys(c.Nodes["lyon"].Node.API().Requests()))
}

// refusedWithoutFFmpeg holds the error codes of the valid requests that a node without ffmpeg or a speech server refuses.
var refusedWithoutFFmpeg = map[string]string{
	"Transcript/RetryMinutes":         "failed_precondition",
	"Egress/StartRoomCompositeEgress": "failed_precondition",
	"Egress/UpdateStream":             "failed_precondition",
	"Egress/StartWebEgress":           "unimplemented",
	"SIP/CreateSIPTrunk":              "unimplemented",
	"SIP/ListSIPSensitiveInputs":      "unimplemented",
	"SIP/StartSIPSensitiveInput":      "unimplemented",
	"SIP/StopSIPSensitiveInput":       "unimplemented",
}

// validRequest returns a valid request for a method, after creating what the request refers to.
func (s *stage) validRequest(method string) proto.Message {
	file := func() []*livekit.EncodedFileOutput {
		return []*livekit.EncodedFileOutput{example[*livekit.EncodedFileOutput](s)}
	}
	switch method {
	case "RoomService/CreateRoom":
		return &livekit.CreateRoomRequest{Name: s.key + "-new"}
	case "RoomService/ListRooms":
		return new(livekit.ListRoomsRequest)
	case "RoomService/DeleteRoom":
		return &livekit.DeleteRoomRequest{Room: s.room}
	case "RoomService/UpdateRoomMetadata":
		return &livekit.UpdateRoomMetadataRequest{Room: s.room, Metadata: "agenda"}
	case "RoomService/ListParticipants":
		return &livekit.ListParticipantsRequest{Room: s.room}
	case "RoomService/GetParticipant", "RoomService/RemoveParticipant":
		return &livekit.RoomParticipantIdentity{Room: s.room, Identity: "ann"}
	case "RoomService/MutePublishedTrack":
		return &livekit.MuteRoomTrackRequest{Room: s.room, Identity: "ann", TrackSid: s.audio, Muted: true}
	case "RoomService/UpdateParticipant":
		return &livekit.UpdateParticipantRequest{Room: s.room, Identity: "ann", Name: "Ann"}
	case "RoomService/UpdateSubscriptions":
		return &livekit.UpdateSubscriptionsRequest{Room: s.room, Identity: "ann", TrackSids: []string{s.audio}, Subscribe: true}
	case "RoomService/SendData":
		return &livekit.SendDataRequest{Room: s.room, Data: []byte("hello")}
	case "RoomService/PerformRpc":
		return &livekit.PerformRpcRequest{Room: s.room, DestinationIdentity: "ann", Method: "greet"}
	case "RoomService/MoveParticipant":
		return &livekit.MoveParticipantRequest{Room: s.room, Identity: "ann", DestinationRoom: s.key + "-new"}
	case "RoomService/ForwardParticipant":
		return &livekit.ForwardParticipantRequest{Room: s.room, Identity: "ann", DestinationRoom: s.key + "-new"}

	case "AgentDispatchService/CreateDispatch":
		return &livekit.CreateAgentDispatchRequest{Room: s.room, AgentName: agentName}
	case "AgentDispatchService/ListDispatch":
		return &livekit.ListAgentDispatchRequest{Room: s.room, DispatchId: s.createDispatch()}
	case "AgentDispatchService/DeleteDispatch":
		return &livekit.DeleteAgentDispatchRequest{Room: s.room, DispatchId: s.createDispatch()}

	case "Egress/StartRoomCompositeEgress":
		return example[*livekit.RoomCompositeEgressRequest](s)
	case "Egress/StartParticipantEgress":
		return &livekit.ParticipantEgressRequest{RoomName: s.room, Identity: "ann", FileOutputs: file()}
	case "Egress/StartTrackCompositeEgress":
		return &livekit.TrackCompositeEgressRequest{RoomName: s.room, AudioTrackId: s.audio, VideoTrackId: s.video, FileOutputs: file()}
	case "Egress/StartTrackEgress":
		return &livekit.TrackEgressRequest{RoomName: s.room, TrackId: s.audio, Output: &livekit.TrackEgressRequest_File{File: example[*livekit.DirectFileOutput](s)}}
	case "Egress/StartEgress":
		return &livekit.StartEgressRequest{
			RoomName: s.room, Source: &livekit.StartEgressRequest_Media{Media: example[*livekit.MediaSource](s)}, Outputs: []*livekit.Output{example[*livekit.Output](s)},
		}
	case "Egress/StartWebEgress":
		return new(livekit.WebEgressRequest)
	case "Egress/ListEgress":
		s.startRecording()
		return new(livekit.ListEgressRequest)
	case "Egress/StopEgress":
		return &livekit.StopEgressRequest{EgressId: s.startRecording()}
	case "Egress/UpdateLayout":
		return &livekit.UpdateLayoutRequest{EgressId: s.startRecording(), Layout: "speaker"}
	case "Egress/UpdateStream":
		return &livekit.UpdateStreamRequest{EgressId: s.startRecording(), AddOutputUrls: []string{s.streamURL() + "2"}}

	case "Ingress/CreateIngress":
		return &livekit.CreateIngressRequest{RoomName: s.room, ParticipantIdentity: "studio"}
	case "Ingress/ListIngress":
		s.createIngress()
		return new(livekit.ListIngressRequest)
	case "Ingress/UpdateIngress":
		return &livekit.UpdateIngressRequest{IngressId: s.createIngress(), Name: "changed"}
	case "Ingress/DeleteIngress":
		return &livekit.DeleteIngressRequest{IngressId: s.createIngress()}

	case "SIP/CreateSIPDispatchRule":
		return &livekit.CreateSIPDispatchRuleRequest{DispatchRule: example[*livekit.SIPDispatchRuleInfo](s)}
	case "SIP/UpdateSIPDispatchRule":
		return &livekit.UpdateSIPDispatchRuleRequest{SipDispatchRuleId: s.createRule(s.inbound), Action: &livekit.UpdateSIPDispatchRuleRequest_Update{
			Update: &livekit.SIPDispatchRuleUpdate{Metadata: new("changed")},
		}}
	case "SIP/ListSIPDispatchRule":
		s.createRule(s.inbound)
		return new(livekit.ListSIPDispatchRuleRequest)
	case "SIP/DeleteSIPDispatchRule":
		return &livekit.DeleteSIPDispatchRuleRequest{SipDispatchRuleId: s.createRule(s.inbound)}
	case "SIP/CreateSIPInboundTrunk":
		return &livekit.CreateSIPInboundTrunkRequest{Trunk: example[*livekit.SIPInboundTrunkInfo](s)}
	case "SIP/UpdateSIPInboundTrunk":
		return &livekit.UpdateSIPInboundTrunkRequest{SipTrunkId: s.createInbound(s.key+"-new", newNumber), Action: &livekit.UpdateSIPInboundTrunkRequest_Update{
			Update: &livekit.SIPInboundTrunkUpdate{Metadata: new("changed")},
		}}
	case "SIP/GetSIPInboundTrunk":
		return &livekit.GetSIPInboundTrunkRequest{SipTrunkId: s.inbound}
	case "SIP/ListSIPInboundTrunk":
		return new(livekit.ListSIPInboundTrunkRequest)
	case "SIP/CreateSIPOutboundTrunk":
		return &livekit.CreateSIPOutboundTrunkRequest{Trunk: example[*livekit.SIPOutboundTrunkInfo](s)}
	case "SIP/UpdateSIPOutboundTrunk":
		return &livekit.UpdateSIPOutboundTrunkRequest{SipTrunkId: s.createOutbound(s.key + "-new"), Action: &livekit.UpdateSIPOutboundTrunkRequest_Update{
			Update: &livekit.SIPOutboundTrunkUpdate{Metadata: new("changed")},
		}}
	case "SIP/GetSIPOutboundTrunk":
		return &livekit.GetSIPOutboundTrunkRequest{SipTrunkId: s.outbound}
	case "SIP/ListSIPOutboundTrunk":
		return new(livekit.ListSIPOutboundTrunkRequest)
	case "SIP/CreateSIPTrunk", "SIP/ListSIPSensitiveInputs", "SIP/StartSIPSensitiveInput", "SIP/StopSIPSensitiveInput":
		return s.Nodes["lyon"].Node.API().Requests()[method]
	case "SIP/ListSIPTrunk":
		return new(livekit.ListSIPTrunkRequest)
	case "SIP/DeleteSIPTrunk":
		return &livekit.DeleteSIPTrunkRequest{SipTrunkId: s.createOutbound(s.key + "-new")}
	case "SIP/CreateSIPParticipant":
		return s.phoneCall(s.outbound)
	case "SIP/TransferSIPParticipant":
		callee := must[livekit.SIPParticipantInfo](s, s.key, "SIP/CreateSIPParticipant", s.phoneCall(s.outbound))
		return &livekit.TransferSIPParticipantRequest{RoomName: s.room, ParticipantIdentity: callee.ParticipantIdentity, TransferTo: "tel:+33700"}
	case "Transcript/RetryMinutes":
		return &transcribepb.RetryMinutesRequest{Room: s.room, TranscriptId: "TX_1"}
	}
	s.t.Fatalf("add a valid request for %s to validRequest", method)
	return nil
}

const agentName = "subtitles"

// examples returns a valid value for each type of message whose zero value is not valid or has no effect.
func (s *stage) examples() []proto.Message {
	s.files++
	name := fmt.Sprintf("out/%d", s.files)
	direct := &livekit.SIPDispatchRuleDirect{RoomName: s.room}
	rule := &livekit.SIPDispatchRule{Rule: &livekit.SIPDispatchRule_DispatchRuleDirect{DispatchRuleDirect: direct}}
	file, output := &livekit.EncodedFileOutput{Filepath: name}, &livekit.FileOutput{Filepath: name}
	camera := &livekit.ParticipantVideo{Identity: "ann"}
	return []proto.Message{
		file, output, camera, direct, rule, proto.Clone(s.bucket.upload), durationpb.New(time.Minute),
		&livekit.RoomCompositeEgressRequest{RoomName: s.room, FileOutputs: []*livekit.EncodedFileOutput{file}},
		&livekit.AutoParticipantEgress{FileOutputs: []*livekit.EncodedFileOutput{file}},
		&livekit.AutoTrackEgress{Filepath: name},
		&livekit.DirectFileOutput{Filepath: name},
		&livekit.StreamOutput{Urls: []string{s.streamURL()}},
		&livekit.SegmentedFileOutput{FilenamePrefix: name, PlaylistName: name + ".m3u8", SegmentDuration: 1},
		&livekit.ImageOutput{FilenamePrefix: name, CaptureInterval: 1},
		&livekit.EncodingOptions{Width: 160, Height: 90, Framerate: 10},
		&livekit.Output{Config: &livekit.Output_File{File: output}},
		&livekit.MediaSource{Video: &livekit.MediaSource_ParticipantVideo{ParticipantVideo: camera}},
		&livekit.AudioRoute{Match: &livekit.AudioRoute_TrackId{TrackId: s.audio}},
		&livekit.WebhookConfig{Url: "http://" + s.ip + ":8000/events", SigningKey: s.key},
		&livekit.RoomAgentDispatch{AgentName: agentName},
		&livekit.ParticipantPermission{CanPublish: true, CanSubscribe: true, CanPublishData: true},
		&livekit.SIPDispatchRuleIndividual{RoomPrefix: s.key + "-call"},
		&livekit.SIPDispatchRuleCallee{RoomPrefix: s.key + "-call"},
		&livekit.SIPDispatchRuleInfo{Rule: rule, TrunkIds: []string{s.inbound}},
		&livekit.SIPInboundTrunkInfo{Name: s.key + "-new", Numbers: []string{newNumber}, AllowedAddresses: []string{s.ip}},
		&livekit.SIPOutboundTrunkInfo{Name: s.key + "-new", Numbers: []string{newNumber}, Address: s.ip},
	}
}

func example[M proto.Message](s *stage) M {
	all := s.examples()
	return all[slices.IndexFunc(all, func(m proto.Message) bool { _, ok := m.(M); return ok })].(M)
}

// streamURL is an RTMP URL. The tests use no SRT URL, because SRT opens a socket outside the simulated network.
func (s *stage) streamURL() string { return "rtmp://" + s.ip + "/live/key" }

func (s *stage) phoneCall(trunk string) *livekit.CreateSIPParticipantRequest {
	s.calls++
	return &livekit.CreateSIPParticipantRequest{SipTrunkId: trunk, SipCallTo: fmt.Sprint("+336", s.calls), RoomName: s.room, WaitUntilAnswered: true}
}

func (s *stage) startRecording() string {
	method := "Egress/StartParticipantEgress"
	request := s.validRequest(method)
	if s.ffmpeg {
		method, request = "Egress/StartRoomCompositeEgress", s.compositeRequest()
	}
	return must[livekit.EgressInfo](s, s.key, method, request).EgressId
}

// compositeRequest has one output of each kind, so that every option reaches every encoder and muxer.
func (s *stage) compositeRequest() *livekit.RoomCompositeEgressRequest {
	q := example[*livekit.RoomCompositeEgressRequest](s)
	q.Options = &livekit.RoomCompositeEgressRequest_Advanced{Advanced: example[*livekit.EncodingOptions](s)}
	q.StreamOutputs = append(q.StreamOutputs, example[*livekit.StreamOutput](s))
	q.SegmentOutputs = append(q.SegmentOutputs, example[*livekit.SegmentedFileOutput](s))
	q.ImageOutputs = append(q.ImageOutputs, example[*livekit.ImageOutput](s))
	return q
}

func (s *stage) createDispatch() string {
	const method = "AgentDispatchService/CreateDispatch"
	return must[livekit.AgentDispatch](s, s.key, method, s.validRequest(method)).Id
}

func (s *stage) createIngress() string {
	const method = "Ingress/CreateIngress"
	return must[livekit.IngressInfo](s, s.key, method, s.validRequest(method)).IngressId
}

func (s *stage) createRule(trunk string) string {
	rule := example[*livekit.SIPDispatchRuleInfo](s)
	rule.TrunkIds = []string{trunk}
	return must[livekit.SIPDispatchRuleInfo](s, apiKey, "SIP/CreateSIPDispatchRule", &livekit.CreateSIPDispatchRuleRequest{DispatchRule: rule}).SipDispatchRuleId
}

func (s *stage) createInbound(name, number string) string {
	trunk := example[*livekit.SIPInboundTrunkInfo](s)
	trunk.Name, trunk.Numbers = name, []string{number}
	return must[livekit.SIPInboundTrunkInfo](s, apiKey, "SIP/CreateSIPInboundTrunk", &livekit.CreateSIPInboundTrunkRequest{Trunk: trunk}).SipTrunkId
}

func (s *stage) createOutbound(name string) string {
	trunk := example[*livekit.SIPOutboundTrunkInfo](s)
	trunk.Name = name
	return must[livekit.SIPOutboundTrunkInfo](s, apiKey, "SIP/CreateSIPOutboundTrunk", &livekit.CreateSIPOutboundTrunkRequest{Trunk: trunk}).SipTrunkId
}
