package plan

import (
	"strings"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"

	"maille/node/room/events"
	"maille/proto/livekit"
)

// Auto returns the egress that an event calls for, or nil if there is none. If the settings have both the older and the
// newer field for it, the newer one applies.
func Auto(e *livekit.WebhookEvent, auto *livekit.RoomEgress) *livekit.EgressInfo {
	out := &livekit.EgressInfo{RoomName: e.Room.Name}
	switch auto = proto.CloneOf(auto); {
	case e.Event == events.RoomStarted:
		setRoomRequest(out, auto)
	case e.Event == events.Joined && !e.Participant.GetPermission().GetHidden():
		setParticipantRequest(out, auto, e.Participant.Identity)
		addToNames(out, "{publisher_identity}", "{time}")
	case e.Event == events.TrackPublished && e.Track.Encryption == livekit.Encryption_NONE:
		setTrackRequest(out, auto, e.Track)
		addToNames(out, "{track_id}")
	}
	if out.Request == nil {
		return nil
	}
	return out
}

// Again returns the egress that follows a result of Auto after that has ended. It does not overwrite the earlier files.
func Again(first *livekit.EgressInfo) *livekit.EgressInfo {
	out := proto.CloneOf(first)
	addToNames(out, "{time}")
	return out
}

func setRoomRequest(out *livekit.EgressInfo, auto *livekit.RoomEgress) {
	if r := auto.RoomEgress; r != nil {
		r.RoomName, out.Request = out.RoomName, &livekit.EgressInfo_Egress{Egress: r}
	} else if r := auto.Room; r != nil {
		r.RoomName, out.Request = out.RoomName, &livekit.EgressInfo_RoomComposite{RoomComposite: r}
	}
}

func setParticipantRequest(out *livekit.EgressInfo, auto *livekit.RoomEgress, identity string) {
	if c := auto.ParticipantEgress; c != nil {
		video := &livekit.ParticipantVideo{Identity: identity, PreferScreenShare: c.PreferScreenShare}
		route := &livekit.AudioRoute{Match: &livekit.AudioRoute_ParticipantIdentity{ParticipantIdentity: identity}}
		media := &livekit.MediaSource{
			Video: &livekit.MediaSource_ParticipantVideo{ParticipantVideo: video},
			Audio: &livekit.AudioConfig{Routes: []*livekit.AudioRoute{route}},
		}
		if c.CaptureData {
			media.Data = new(livekit.DataConfig) // which Check refuses
		}
		setMediaRequest(out, c, media)
	} else if c := auto.Participant; c != nil {
		r := &livekit.ParticipantEgressRequest{
			RoomName: out.RoomName, Identity: identity, FileOutputs: c.FileOutputs, SegmentOutputs: c.SegmentOutputs,
		}
		switch o := c.Options.(type) {
		case *livekit.AutoParticipantEgress_Advanced:
			r.Options = &livekit.ParticipantEgressRequest_Advanced{Advanced: o.Advanced}
		case *livekit.AutoParticipantEgress_Preset:
			r.Options = &livekit.ParticipantEgressRequest_Preset{Preset: o.Preset}
		}
		out.Request = &livekit.EgressInfo_Participant{Participant: r}
	}
}

func setTrackRequest(out *livekit.EgressInfo, auto *livekit.RoomEgress, track *livekit.TrackInfo) {
	if c := auto.TrackEgress; c != nil {
		media := &livekit.MediaSource{Video: &livekit.MediaSource_VideoTrackId{VideoTrackId: track.Sid}}
		if track.Type == livekit.TrackType_AUDIO {
			route := &livekit.AudioRoute{Match: &livekit.AudioRoute_TrackId{TrackId: track.Sid}}
			media = &livekit.MediaSource{Audio: &livekit.AudioConfig{Routes: []*livekit.AudioRoute{route}}}
		}
		setMediaRequest(out, c, media)
	} else if c := auto.Tracks; c != nil {
		f := &livekit.DirectFileOutput{Filepath: c.Filepath, DisableManifest: c.DisableManifest}
		switch o := c.Output.(type) { // without an output, the file would go to the local disk
		case *livekit.AutoTrackEgress_S3:
			f.Output = &livekit.DirectFileOutput_S3{S3: o.S3}
		case *livekit.AutoTrackEgress_Gcp:
			f.Output = &livekit.DirectFileOutput_Gcp{Gcp: o.Gcp}
		case *livekit.AutoTrackEgress_Azure:
			f.Output = &livekit.DirectFileOutput_Azure{Azure: o.Azure}
		case *livekit.AutoTrackEgress_AliOSS:
			f.Output = &livekit.DirectFileOutput_AliOSS{AliOSS: o.AliOSS}
		}
		out.Request = &livekit.EgressInfo_Track{Track: &livekit.TrackEgressRequest{
			RoomName: out.RoomName, TrackId: track.Sid, Output: &livekit.TrackEgressRequest_File{File: f},
		}}
	}
}

// mediaConfig is what ParticipantEgressConfig and TrackEgressConfig have in common.
type mediaConfig interface {
	GetPreset() livekit.EncodingOptionsPreset
	GetAdvanced() *livekit.EncodingOptions
	GetOutputs() []*livekit.Output
	GetStorage() *livekit.StorageConfig
	GetWebhooks() []*livekit.WebhookConfig
}

func setMediaRequest(out *livekit.EgressInfo, c mediaConfig, media *livekit.MediaSource) {
	r := &livekit.StartEgressRequest{
		RoomName: out.RoomName, Source: &livekit.StartEgressRequest_Media{Media: media},
		Outputs: c.GetOutputs(), Storage: c.GetStorage(), Webhooks: c.GetWebhooks(),
	}
	if advanced := c.GetAdvanced(); advanced != nil {
		r.Encoding = &livekit.StartEgressRequest_Advanced{Advanced: advanced}
	} else if preset := c.GetPreset(); preset != 0 {
		r.Encoding = &livekit.StartEgressRequest_Preset{Preset: preset}
	}
	out.Request = &livekit.EgressInfo_Egress{Egress: r}
}

// CheckAuto returns a gRPC status error if one of a room's automatic recordings could never start.
func CheckAuto(auto *livekit.RoomEgress) error {
	for _, kind := range []struct {
		event, older, newer string
		hasOlder, hasNewer  bool
	}{
		{events.RoomStarted, "room", "room_egress", auto.Room != nil, auto.RoomEgress != nil},
		{events.Joined, "participant", "participant_egress", auto.Participant != nil, auto.ParticipantEgress != nil},
		{events.TrackPublished, "tracks", "track_egress", auto.Tracks != nil, auto.TrackEgress != nil},
	} {
		field := kind.older
		switch {
		case kind.hasOlder && kind.hasNewer:
			return invalid("egress.%s and egress.%s are mutually exclusive", kind.older, kind.newer)
		case kind.hasNewer:
			field = kind.newer
		case !kind.hasOlder:
			continue
		}
		check := func(t livekit.TrackType) error {
			return Check(Auto(&livekit.WebhookEvent{
				Event: kind.event, Room: &livekit.Room{Name: "room"},
				Participant: &livekit.ParticipantInfo{Identity: "participant"},
				Track:       &livekit.TrackInfo{Sid: "track", Type: t},
			}, auto))
		}
		// Some outputs suit only one type of track.
		if err := check(livekit.TrackType_AUDIO); err != nil && check(livekit.TrackType_VIDEO) != nil {
			return status.Errorf(status.Code(err), "egress.%s: %s", field, status.Convert(err).Message())
		}
	}
	return nil
}

// addToNames adds the placeholders that the names of a request's outputs lack, so that automatic recordings do not
// overwrite each other.
func addToNames(info *livekit.EgressInfo, placeholders ...string) {
	add := func(names ...*string) {
		for _, name := range names {
			*name = withPlaceholders(*name, placeholders)
		}
	}
	_ = protorange.Range(info.ProtoReflect(), func(p protopath.Values) error {
		m, ok := p.Index(-1).Value.Interface().(protoreflect.Message)
		if !ok {
			return nil
		}
		switch o := m.Interface().(type) {
		case *livekit.FileOutput:
			add(&o.Filepath)
		case *livekit.EncodedFileOutput:
			add(&o.Filepath)
		case *livekit.DirectFileOutput:
			add(&o.Filepath)
		case *livekit.SegmentedFileOutput:
			if unnamed(o.FilenamePrefix) && unnamed(o.PlaylistName) { // the default is the same for the whole room
				o.FilenamePrefix += "{room_name}"
			}
			add(&o.FilenamePrefix, &o.PlaylistName, &o.LivePlaylistName)
		case *livekit.ImageOutput:
			if unnamed(o.FilenamePrefix) {
				o.FilenamePrefix += "{room_name}"
			}
			add(&o.FilenamePrefix)
		}
		return nil
	})
}

// unnamed reports whether a path leaves the file name to the node.
func unnamed(filepath string) bool { return filepath == "" || strings.HasSuffix(filepath, "/") }

// withPlaceholders returns an unnamed path unchanged, because a file's default name contains the placeholders.
func withPlaceholders(filepath string, placeholders []string) string {
	if unnamed(filepath) {
		return filepath
	}
	base, extension := cutExtension(filepath)
	if playlist, ok := strings.CutSuffix(filepath, ".m3u8"); ok {
		base, extension = playlist, ".m3u8"
	}
	for _, p := range placeholders {
		if !strings.Contains(filepath, p) && !(p == "{time}" && strings.Contains(filepath, "{utc}")) {
			base += "-" + p
		}
	}
	return base + extension
}
