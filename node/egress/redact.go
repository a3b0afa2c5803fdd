package egress

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"maille/node/egress/cast"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// secrets lists the S3Upload fields that only the node that stores the recording may see.
var secrets = []protoreflect.Name{"access_key", "secret", "session_token"}

// public returns a recording as backends see it. Its status remains EGRESS_STARTING until it has been announced as
// active.
func public(rec *meshpb.Recording, info *livekit.EgressInfo) *livekit.EgressInfo {
	out := redacted(info)
	if rec.Unannounced {
		out.Status, out.StartedAt, out.FileResults = livekit.EgressStatus_EGRESS_STARTING, 0, nil
	}
	return out
}

// redacted returns a copy of info without stream keys and storage credentials. As in LiveKit's server, each credential
// is replaced by its field name in braces.
func redacted(info *livekit.EgressInfo) *livekit.EgressInfo {
	out := proto.CloneOf(info)
	redact(out.ProtoReflect())
	return out
}

func redact(m protoreflect.Message) {
	s3, isS3 := m.Interface().(*livekit.S3Upload)
	if isS3 {
		r := s3.ProtoReflect()
		for _, name := range secrets {
			if f := r.Descriptor().Fields().ByName(name); r.Has(f) {
				r.Set(f, protoreflect.ValueOfString("{"+string(name)+"}"))
			}
		}
		return
	}
	if s, ok := m.Interface().(*livekit.StreamOutput); ok {
		for i, u := range s.Urls {
			s.Urls[i] = cast.Redact(u)
		}
		return
	}
	if t, ok := m.Interface().(*livekit.TrackEgressRequest); ok && t.GetWebsocketUrl() != "" {
		t.Output = &livekit.TrackEgressRequest_WebsocketUrl{WebsocketUrl: cast.Redact(t.GetWebsocketUrl())}
	}
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Message() == nil || f.IsMap():
		case f.IsList():
			for i := range v.List().Len() {
				redact(v.List().Get(i).Message())
			}
		default:
			redact(v.Message())
		}
		return true
	})
}
