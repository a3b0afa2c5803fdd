package ingress

import (
	"cmp"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/ingress/feed"
	"maille/node/limits/sizelimit"
	"maille/node/room/media"
	"maille/node/signal"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

func invalid(format string, a ...any) error {
	return status.Errorf(codes.InvalidArgument, format, a...)
}

// check validates an ingress that is about to be stored.
func (s *Service) check(in *meshpb.Ingress) error {
	info := in.Info
	if size := proto.Size(info); size > maxIngressSize {
		return invalid("the ingress has %d bytes, and the limit is %d; shorten participant_metadata", size, maxIngressSize)
	}
	for _, check := range []func(*livekit.IngressInfo) error{checkInput, checkNames, checkSources} {
		if err := check(info); err != nil {
			return err
		}
	}
	// An encoder would otherwise bypass the limits, or learn of them only when it connects.
	limits := sizelimit.Set(s.deps.Config.Current().Limit)
	if err := cmp.Or(
		limits.CheckJoin(info.RoomName, info.ParticipantIdentity, info.ParticipantMetadata, nil), limits.CheckName(info.ParticipantName),
	); err != nil {
		return invalid("%v", err)
	}
	if info.InputType != livekit.IngressInput_WHIP_INPUT {
		if err := feed.CheckOptions(s.options(info)); err != nil {
			return invalid("%v", err)
		}
	} else if info.GetEnableTranscoding() {
		s.deps.Log.Warn("enable_transcoding and encoding options have no effect on a WHIP ingress; its media is forwarded as the encoder sends it", "ingress", info.IngressId)
	}
	return s.checkQuota(in)
}

// checkInput applies LiveKit's rules for each input type. An encoder's ingress may get its room later.
func checkInput(info *livekit.IngressInfo) error {
	url, whip := info.InputType == livekit.IngressInput_URL_INPUT, info.InputType == livekit.IngressInput_WHIP_INPUT
	switch {
	case !url && !whip && info.InputType != livekit.IngressInput_RTMP_INPUT:
		return invalid("input_type must be RTMP_INPUT, WHIP_INPUT or URL_INPUT")
	case info.ParticipantIdentity == "":
		return invalid("participant_identity is required")
	case url && info.Url == "":
		return invalid("url is required for URL_INPUT")
	case url && info.RoomName == "":
		return invalid("room_name is required for URL_INPUT")
	case url && info.Enabled != nil && !*info.Enabled:
		return invalid("a URL_INPUT starts immediately and cannot be disabled; omit enabled")
	case !whip && info.EnableTranscoding != nil && !*info.EnableTranscoding:
		return invalid("only WHIP_INPUT can disable transcoding; omit enable_transcoding, and video is transcoded only if browsers cannot play it")
	case whip && !info.GetEnableTranscoding() && (info.Audio.GetEncodingOptions() != nil || info.Video.GetEncodingOptions() != nil):
		return invalid("encoding options and presets must be empty if transcoding is disabled")
	}
	return nil
}

func checkNames(info *livekit.IngressInfo) error {
	for _, f := range []struct {
		name, value string
		limit       int
	}{
		{"room_name", info.RoomName, signal.MaxName},
		{"participant_identity", info.ParticipantIdentity, signal.MaxName},
		{"audio.name", info.Audio.GetName(), media.MaxName},
		{"video.name", info.Video.GetName(), media.MaxName},
	} {
		if len(f.value) > f.limit {
			return invalid("%s is longer than %d bytes", f.name, f.limit)
		}
	}
	return nil
}

func checkSources(info *livekit.IngressInfo) error {
	fits := func(kind livekit.TrackType, source livekit.TrackSource) bool {
		return livekit.TrackSource_name[int32(source)] != "" && livekit.SourceFits(kind, source)
	}
	if !fits(livekit.TrackType_AUDIO, info.Audio.GetSource()) {
		return invalid("audio.source must be MICROPHONE or SCREEN_SHARE_AUDIO")
	}
	if !fits(livekit.TrackType_VIDEO, info.Video.GetSource()) {
		return invalid("video.source must be CAMERA or SCREEN_SHARE")
	}
	return nil
}
