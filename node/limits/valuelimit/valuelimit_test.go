package valuelimit

import (
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"maille/proto/livekit"
)

// elements returns the number of list elements and map entries in a decoded message.
func elements(m protoreflect.Message) (n int) {
	for f, v := range m.Range {
		switch {
		case f.IsMap():
			n += v.Map().Len()
		case f.IsList():
			for i := range v.List().Len() {
				if n++; f.Message() != nil {
					n += elements(v.List().Get(i).Message())
				}
			}
		case f.Message() != nil:
			n += elements(v.Message())
		}
	}
	return n
}

// No message decodes to more elements than were counted.
func FuzzCount(f *testing.F) {
	for _, seed := range []*livekit.JoinRequest{
		{ClientInfo: &livekit.ClientInfo{Capabilities: make([]livekit.ClientInfo_Capability, 20)}},
		{ParticipantAttributes: map[string]string{`"`: `\`, "a": "", "b": "", "c": ""}},
		{SyncState: &livekit.SyncState{PublishTracks: []*livekit.TrackPublishedResponse{{}, {}, {}}, TrackSidsDisabled: make([]string, 9)}},
	} {
		for _, marshal := range []func(proto.Message) ([]byte, error){proto.Marshal, protojson.Marshal} {
			b, err := marshal(seed)
			if err != nil {
				f.Fatal(err)
			}
			f.Add(b)
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		m := new(livekit.JoinRequest)
		if n := CountProtobuf(b, m.ProtoReflect().Descriptor()); n <= Max && proto.Unmarshal(b, m) == nil && n < elements(m.ProtoReflect()) {
			t.Errorf("counted %d values in %v", n, m)
		}
		if n := CountJSON(b); protojson.Unmarshal(b, m) == nil && n < elements(m.ProtoReflect()) {
			t.Errorf("counted %d JSON values in %v", n, m)
		}
	})
}
