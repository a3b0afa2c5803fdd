package api

import (
	"context"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/emptypb"

	"maille/proto/livekit"
)

// refusedMethods holds the methods of LiveKit's API that nodes do not implement. The tables in this file also generate
// docs/fields.md.
var refusedMethods = map[string]Method{
	"Egress/StartWebEgress": NewMethod(RoomRecord, notImplemented[livekit.WebEgressRequest](
		"web egress is not supported because nodes do not run a browser; use StartRoomCompositeEgress to record a room")),
	"SIP/CreateSIPTrunk": NewMethod(SIPAdmin, notImplemented[emptypb.Empty]( // LiveKit's server has removed it too
		"CreateSIPTrunk is not supported: use CreateSIPInboundTrunk or CreateSIPOutboundTrunk")),
	"SIP/ListSIPSensitiveInputs": NewMethod(SIPCall, noSensitiveInput),
	"SIP/StartSIPSensitiveInput": NewMethod(SIPCall, noSensitiveInput),
	"SIP/StopSIPSensitiveInput":  NewMethod(SIPCall, noSensitiveInput),
}

var noSensitiveInput = notImplemented[emptypb.Empty]( // only LiveKit Cloud has it
	"sensitive input is not supported: a caller's digits and voice reach the room; move the caller to a separate room to collect them")

// refusedServices holds the services that LiveKit's SDKs have clients for, and that only LiveKit Cloud provides.
var refusedServices = map[string]string{
	"Connector": "the Connector service for WhatsApp and Twilio is not supported; connect a SIP trunk instead",
}

func notImplemented[In any](message string) func(context.Context, *In) (*emptypb.Empty, error) {
	return func(context.Context, *In) (*emptypb.Empty, error) {
		return nil, status.Error(codes.Unimplemented, message)
	}
}

// gap describes a part of LiveKit's API that nodes do not implement. A request that uses it is refused if ignoring it
// would weaken security or privacy, lose a recording or a part of it, or change who is called. Otherwise it is served
// and logged.
type gap struct {
	refused bool
	// advice says what happens instead, or what to do.
	advice string
	// implemented is the one value of an integer field that nodes do implement, or 0.
	implemented int64
}

func ignored(advice string) gap { return gap{advice: advice} }
func refused(advice string) gap { return gap{refused: true, advice: advice} }

var (
	otherStorage = refused("store recordings on the local disk, or with s3 on an S3-compatible service")
	webPage      = refused("web pages need a browser, which nodes do not run; record the room with the grid, speaker or single-speaker layout")
	noKrisp      = ignored("there is no noise cancellation")
	noPages      = ignored("the response is always complete")
	noThreads    = ignored("agents have no durable threads")
	etsiTone     = ignored("the tone is always SIP_DIALTONE_ETSI")
	noLayerIDs   = ignored("the node identifies layers itself")
)

// gaps is keyed by Message.field, by Message.field=ENUM_VALUE, or by the message or enum value wherever it is used. Every
// other field of a request must be listed in testdata/implemented.txt.
var gaps = map[string]gap{
	"CreateRoomRequest.node_id":        ignored("the cluster chooses a room's nodes"),
	"CreateRoomRequest.replay_enabled": ignored("rooms are not stored for replay"),

	"ParticipantPermission.can_receive_sensitive_data": ignored("no data is marked as sensitive, because StartSIPSensitiveInput is refused"),

	"CreateAgentDispatchRequest.thread_id": noThreads,
	"RoomAgentDispatch.thread_id":          noThreads,

	"AliOSSUpload":    otherStorage,
	"AzureBlobUpload": otherStorage,
	"GCPUpload":       otherStorage,
	"WebSource":       webPage,
	"RoomCompositeEgressRequest.custom_base_url": webPage,
	"TemplateSource.custom_base_url":             webPage,
	"StreamDestination":                          refused("pass plain URLs in urls or add_output_urls"),
	"MediaSource.data":                           refused("data tracks cannot be recorded"),
	"ParticipantEgressConfig.capture_data":       refused("data tracks cannot be recorded"),
	"MediaSource.videos":                         refused("start one recording for each video track"),
	"EncodedFileType=MCAP":                       refused("use MP4, OGG or MP3"),
	"S3Upload.assume_role_arn":                   refused("use an access key"),
	"S3Upload.assume_role_external_id":           ignored("roles are not assumed"),
	"S3Upload.proxy":                             ignored("nodes use their own HTTPS_PROXY"),
	"SegmentedFileProtocol=HLS_FMP4_PROTOCOL":    ignored("segments are always MPEG-TS"),
	"EncodingOptions.video_codec=VP8":            ignored("video is encoded in H.264"),
	"EncodingOptions.depth":                      {advice: "video always has 24 bits per pixel", implemented: 24},
	"EncodingOptions.audio_quality":              ignored("use audio_bitrate"),
	"EncodingOptions.video_quality":              ignored("use video_bitrate"),
	"TokenPagination":                            noPages,

	"CreateIngressRequest.bypass_transcoding": ignored("use enable_transcoding"),
	"UpdateIngressRequest.bypass_transcoding": ignored("use enable_transcoding"),
	"VideoLayer.repair_ssrc":                  noLayerIDs,
	"VideoLayer.rid":                          noLayerIDs,
	"VideoLayer.spatial_layer":                noLayerIDs,
	"VideoLayer.ssrc":                         noLayerIDs,

	"CreateSIPParticipantRequest.sip_request_uri":    refused("use sip_call_to"),
	"CreateSIPParticipantRequest.sip_from_header":    refused("use sip_number, display_name and the trunk's from_host"),
	"CreateSIPParticipantRequest.sip_to_header":      ignored("use to_user_override"),
	"CreateSIPParticipantRequest.sip_source_call_id": ignored("the caller ID is sip_number, or one of the trunk's numbers"),
	"CreateSIPParticipantRequest.destination":        ignored("any node in the room's regions places the call"),
	"CreateSIPParticipantRequest.krisp_enabled":      noKrisp,
	"SIPDispatchRuleInfo.krisp_enabled":              noKrisp,
	"SIPInboundTrunkInfo.krisp_enabled":              noKrisp,
	"SIPInboundTrunkInfo.ringing_timeout":            ignored("inbound calls are answered immediately"),
	"SIPInboundTrunkInfo.ringing_timeout_status":     ignored("inbound calls are answered immediately"),
	"SIPOutboundConfig.destination_country":          ignored("any node in the room's regions places the call"),
	"SIPOutboundTrunkInfo.destination_country":       ignored("any node in the room's regions places the call"),
	"SIPOutboundTrunkUpdate.destination_country":     ignored("any node in the room's regions places the call"),
	"SIPDialtone=SIP_DIALTONE_AU":                    etsiTone,
	"SIPDialtone=SIP_DIALTONE_AUTO":                  etsiTone,
	"SIPDialtone=SIP_DIALTONE_JP":                    etsiTone,
	"SIPDialtone=SIP_DIALTONE_UK":                    etsiTone,
	"SIPDialtone=SIP_DIALTONE_US":                    etsiTone,
}

// strict lists the messages in which an unknown field is refused, and the enums of which an unknown name is refused. The
// decoder drops both, so a typo would record an excluded caller, allow every track source, or turn off SRTP or TLS.
var strict = map[protoreflect.FullName]bool{
	"livekit.AudioConfig": true, "livekit.AudioRoute": true, "livekit.ParticipantInfo.Kind": true,
	"livekit.TrackSource": true, "livekit.SIPMediaEncryption": true, "livekit.SIPTransport": true,
}

// gapOfField returns the gap that covers a field, whatever its value.
func gapOfField(f protoreflect.FieldDescriptor) (gap, bool) {
	g, ok := gaps[fieldKey(f)]
	if !ok && f.Message() != nil {
		g, ok = gaps[string(f.Message().Name())]
	}
	return g, ok
}

// gapOfValue returns the gap that covers one value of an enum field.
func gapOfValue(f protoreflect.FieldDescriptor, value protoreflect.Name) (gap, bool) {
	g, ok := gaps[fmt.Sprintf("%s=%s", fieldKey(f), value)]
	if !ok {
		g, ok = gaps[fmt.Sprintf("%s=%s", f.Enum().Name(), value)]
	}
	return g, ok
}

func fieldKey(f protoreflect.FieldDescriptor) string {
	return string(f.Parent().Name()) + "." + string(f.Name())
}
