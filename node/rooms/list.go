package rooms

import (
	"context"
	"slices"
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/api"
	"maille/node/room"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

func (r routes) list(ctx context.Context, l *livekit.ListRoomsRequest) (*livekit.ListRoomsResponse, error) {
	var records []*meshpb.Room
	if len(l.Names) == 0 {
		records = slices.Collect(r.service.mesh.State().Rooms())
	}
	listed := make(map[string]bool)
	for _, name := range l.Names {
		if record := r.service.mesh.State().Room(name); record != nil && !listed[name] {
			records, listed[name] = append(records, record), true
		}
	}
	if key, ok := api.Key(ctx); ok {
		scopes := r.service.cfg.Config.Current().Scopes
		records = slices.DeleteFunc(records, func(record *meshpb.Room) bool { return !scopes.Allows(key, record.Name) })
	}
	out, err := r.describe(ctx, records)
	return &livekit.ListRoomsResponse{Rooms: out}, err
}

// describe returns the rooms with their participant counts. Every node that serves a room knows the count, so each node
// is queried once for all the rooms it can answer for. A failed node is treated as having no participants.
func (r routes) describe(ctx context.Context, records []*meshpb.Room) ([]*livekit.Room, error) {
	out := make([]*livekit.Room, len(records))
	nodes := make([][]string, len(records)) // nodes left to query, per record
	for i, record := range records {
		nodes[i] = r.nodesOf(record)
	}
	for {
		ask := make(map[string][]int) // record indexes, by node to query
		for i, record := range records {
			if out[i] == nil && len(nodes[i]) == 0 {
				out[i] = room.Describe(record) // the room is empty
			}
			if out[i] == nil {
				ask[nodes[i][0]] = append(ask[nodes[i][0]], i)
			}
		}
		if len(ask) == 0 {
			return out, nil
		}
		var wg sync.WaitGroup
		var unanswered sync.Map // errors, by node
		for node, list := range ask {
			fail := func(err error) { unanswered.Store(node, err) }
			r.service.cfg.Faults.Unit(fault.APICall, fail, "method", "ListRooms").Go(&wg, func() {
				if err := r.describeOn(ctx, node, records, list, out); err != nil && !nodeFailed(err) {
					unanswered.Store(node, err)
				}
			})
		}
		wg.Wait()
		for node, list := range ask {
			_, bad := unanswered.Load(node)
			for _, i := range list {
				nodes[i] = nodes[i][1:]
				if bad && len(nodes[i]) == 0 {
					return nil, status.Errorf(codes.Unavailable,
						"node %s, which serves room %q, is not responding; retry", node, records[i].Name)
				}
			}
		}
	}
}

// roomOverhead is the size in bytes by which a room's description can exceed its record, mostly for the list of codecs.
const roomOverhead = 512

// describeOn queries one node for rooms and stores those that are open on that node in out. It asks in batches whose
// response fits in a message.
func (r routes) describeOn(
	ctx context.Context, node string, records []*meshpb.Room, list []int, out []*livekit.Room,
) error {
	for len(list) > 0 {
		request, bySid := new(livekit.ListRoomsRequest), make(map[string]int)
		for size := 0; len(list) > 0; list = list[1:] {
			record := records[list[0]]
			if size += proto.Size(record) + roomOverhead; size > maxNodeMessageSize && len(bySid) > 0 {
				break
			}
			request.Names, bySid[record.Sid] = append(request.Names, record.Name), list[0]
		}
		answer := new(livekit.ListRoomsResponse)
		if _, err := r.callNode(ctx, node, nil, call{method{name: string(listRooms)}, request, answer}); err != nil {
			return err
		}
		for _, info := range answer.Rooms {
			if i, ok := bySid[info.Sid]; ok {
				info.Metadata = room.Describe(records[i]).Metadata
				out[i] = info
			}
		}
	}
	return nil
}
