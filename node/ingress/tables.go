package ingress

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/store"
	meshpb "maille/proto/mesh"
)

const (
	// maxIngresses allows one ingress for each user of a streaming application. A typical one takes 300 bytes.
	maxIngresses     = 50_000
	maxIngressesSize = 32 << 20
	// maxIngressSize limits one ingress, in bytes. Most of it is available to the participant's metadata.
	maxIngressSize = 64 << 10
	// maxStreams allows every ingress to have used two nodes recently. A stream takes about 600 bytes.
	maxStreams     = 2 * maxIngresses
	maxStreamsSize = 64 << 20
	// endedRetention is how long a reusable ingress reports its last stream.
	endedRetention = 30 * 24 * time.Hour
)

var (
	ingressKind = store.Kind{Name: "ingresses", Prefix: "ingress/info/", MaxEntries: maxIngresses, MaxBytes: maxIngressesSize, Life: store.Forever}
	streamKind  = store.Kind{Name: "ingress streams", Prefix: "ingress/stream/", MaxEntries: maxStreams, MaxBytes: maxStreamsSize, Life: store.Forever}
)

const activeLabel = "active"

func roomLabel(room string) string   { return "room/" + room }
func scopeLabel(scope string) string { return "scope/" + scope }

// keyLabel is a hash, so that the duration of a lookup reveals nothing about the stored keys.
func keyLabel(key string) string {
	sum := sha256.Sum256([]byte(key))
	return "key/" + hex.EncodeToString(sum[:])
}

// streamID gives each node its own entry, so that clock skew cannot decide which of two streams is the newer one.
func streamID(ingress, node string) string { return ingress + "/" + node }

func (s *Service) openTables() {
	s.ingresses = store.NewTable(s.deps.Store, ingressKind, func(in *meshpb.Ingress) []string {
		labels := []string{roomLabel(in.Info.GetRoomName()), keyLabel(in.Info.GetStreamKey())}
		if scope := s.deps.Config.Current().Scopes.OfRoom(in.Info.GetRoomName()); scope != nil {
			labels = append(labels, scopeLabel(scope.Name))
		}
		return labels
	})
	s.deps.Config.OnReload(s.ingresses.Relabel)
	s.streams = store.NewTable(s.deps.Store, streamKind, func(e *meshpb.IngressStream) []string {
		if active(e.State) {
			return []string{activeLabel}
		}
		return nil
	})
	changed := func(entry string) {
		id, _, _ := strings.Cut(entry, "/")
		if st := s.local(id); st != nil {
			st.stopIfOutdated()
		}
	}
	s.ingresses.Watch(changed)
	s.streams.Watch(changed)
}

// byKey returns the ingress that a stream key unlocks for a protocol, or nil.
func (s *Service) byKey(key string, p protocol) *meshpb.Ingress {
	for _, row := range s.ingresses.Find(keyLabel(key)) {
		if info := row.Value.Info; subtle.ConstantTimeCompare([]byte(info.StreamKey), []byte(key)) == 1 && info.InputType == protocols[p].input {
			return row.Value
		}
	}
	return nil
}

// checkQuota refuses an ingress that exceeds the quota of its room's scope. Each scope gets an equal share of the table,
// and one share is left for the other rooms.
func (s *Service) checkQuota(in *meshpb.Ingress) error {
	scopes := s.deps.Config.Current().Scopes
	scope := scopes.OfRoom(in.Info.RoomName)
	if scope == nil {
		return nil
	}
	count, size, shares := 1, proto.Size(in), len(scopes)+1
	for _, row := range s.ingresses.Find(scopeLabel(scope.Name)) {
		if row.ID != in.Info.IngressId {
			count, size = count+1, size+proto.Size(row.Value)
		}
	}
	if count > maxIngresses/shares || size > maxIngressesSize/shares {
		return status.Errorf(codes.ResourceExhausted, "the scope %q has reached its limit of %d ingresses or %d MiB: delete unused ingresses",
			scope.Name, maxIngresses/shares, maxIngressesSize/shares>>20)
	}
	return nil
}
