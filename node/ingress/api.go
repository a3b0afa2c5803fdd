package ingress

import (
	"cmp"
	"context"
	"crypto/rand"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/api"
	"maille/node/auth"
	"maille/node/store"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

var ingressAdmin = api.Needs(func(g *auth.Grants) bool { return g.IngressAdmin }, "ingressAdmin")

func (s *Service) register() {
	s.deps.API(map[string]api.Method{
		"Ingress/CreateIngress": api.NewMethod(ingressAdmin, s.create),
		"Ingress/ListIngress":   api.NewMethod(ingressAdmin, s.list),
		"Ingress/UpdateIngress": api.NewMethod(ingressAdmin, s.update),
		"Ingress/DeleteIngress": api.NewMethod(ingressAdmin, s.delete),
	})
	createMethod.Serve(s.deps.Cluster, s.createHere)
}

// visible reports whether the key of an API call may see an ingress. An ingress belongs to the scope of its room.
func (s *Service) visible(ctx context.Context, in *meshpb.Ingress) bool {
	key, _ := api.Key(ctx)
	return s.deps.Config.Current().Scopes.Allows(key, in.Info.RoomName)
}

func (s *Service) get(ctx context.Context, id string) (*meshpb.Ingress, error) {
	in, ok := s.ingresses.Get(id)
	if !ok || !s.visible(ctx, in) {
		return nil, status.Error(codes.NotFound, "ingress does not exist")
	}
	return in, nil
}

// list returns all results on one page, as LiveKit's server does. If the request has an ID, its room is ignored.
func (s *Service) list(ctx context.Context, q *livekit.ListIngressRequest) (*livekit.ListIngressResponse, error) {
	var rows []store.Row[*meshpb.Ingress]
	switch {
	case q.IngressId != "":
		in, err := s.get(ctx, q.IngressId)
		if err != nil {
			return nil, err
		}
		rows = append(rows, store.Row[*meshpb.Ingress]{Value: in})
	case q.RoomName != "":
		rows = s.ingresses.Find(roomLabel(q.RoomName))
	default:
		rows = s.ingresses.List("")
	}
	out := new(livekit.ListIngressResponse)
	for _, row := range rows {
		if s.visible(ctx, row.Value) {
			out.Items = append(out.Items, s.describe(row.Value, s.stateOf(row.Value)))
		}
	}
	return out, nil
}

// idLocks is the space for store.Tx.Lock.
const idLocks = "ingress"

// update changes an ingress. As in LiveKit, its encoder is disconnected, and reconnects with the new settings.
func (s *Service) update(ctx context.Context, q *livekit.UpdateIngressRequest) (*livekit.IngressInfo, error) {
	return store.Transact(ctx, s.deps.Store, func(tx *store.Tx) (*livekit.IngressInfo, error) {
		if err := tx.Lock(ctx, idLocks, q.IngressId); err != nil {
			return nil, err
		}
		in, err := s.get(ctx, q.IngressId)
		if err != nil {
			return nil, err
		}
		info := in.Info
		if !info.Reusable {
			return nil, invalid("ingress is not reusable and cannot be modified; delete it and create another one")
		}
		info.Name, info.RoomName = cmp.Or(q.Name, info.Name), cmp.Or(q.RoomName, info.RoomName)
		info.ParticipantIdentity, info.ParticipantName = cmp.Or(q.ParticipantIdentity, info.ParticipantIdentity), cmp.Or(q.ParticipantName, info.ParticipantName)
		info.ParticipantMetadata = cmp.Or(q.ParticipantMetadata, info.ParticipantMetadata)
		info.Audio, info.Video = cmp.Or(q.Audio, info.Audio), cmp.Or(q.Video, info.Video)
		info.EnableTranscoding, info.Enabled = cmp.Or(q.EnableTranscoding, info.EnableTranscoding), cmp.Or(q.Enabled, info.Enabled)
		in.Revision = rand.Text()
		if err := s.check(in); err != nil {
			return nil, err
		}
		if err := s.ingresses.CommitIn(ctx, tx, q.IngressId, in); err != nil {
			return nil, err
		}
		return s.describe(in, s.stateOf(in)), nil
	})
}

func (s *Service) delete(ctx context.Context, q *livekit.DeleteIngressRequest) (*livekit.IngressInfo, error) {
	return store.Transact(ctx, s.deps.Store, func(tx *store.Tx) (*livekit.IngressInfo, error) {
		if err := tx.Lock(ctx, idLocks, q.IngressId); err != nil {
			return nil, err
		}
		in, err := s.get(ctx, q.IngressId)
		if err != nil {
			return nil, err
		}
		state := s.stateOf(in)
		if err := s.ingresses.CommitDeleteIn(ctx, tx, q.IngressId); err != nil {
			return nil, err
		}
		for _, row := range s.streams.List(streamID(q.IngressId, "")) {
			if !active(row.Value.State) { // an active stream deletes its own entry
				s.streams.Delete(row.ID)
			}
		}
		state.Status = livekit.IngressState_ENDPOINT_INACTIVE
		return s.describe(in, state), nil
	})
}
