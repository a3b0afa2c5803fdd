package node

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/egress"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// openRecord starts the recordings of this node.
func (n *Node) openRecord() error {
	n.record = egress.New(egress.Config{
		Node: cluster{n}, Shared: n.shared, Log: n.log, Dial: n.net.DialContext, Dir: cmp.Or(n.cfg.Record.Dir, filepath.Join(n.cfg.DataDir, "recordings")),
		Webhooks: n.webhooks.Check, Longest: time.Duration(n.cfg.Record.LongestS) * time.Second,
	})
	n.onEvent = append(n.onEvent, n.record.Event)
	return nil
}

// waitingRecordings tells operators of files that wait for their storage.
func (n *Node) waitingRecordings() (out []*adminpb.Problem) {
	for _, info := range n.record.List(&livekit.ListEgressRequest{Active: true}).Items {
		if info.Error != "" {
			out = append(out, &adminpb.Problem{Text: fmt.Sprintf("recording %s of room %q: %s", info.EgressId, info.RoomName, info.Error)})
		}
	}
	return out
}

// beginRecording is the method of a RoomCall that begins a recording on the node that gets it.
const beginRecording = "BeginRecording"

// begunRecording answers a call of beginRecording.
func (n *Node) begunRecording(ctx context.Context, request []byte) (*meshpb.RoomAnswer, error) {
	info := new(livekit.EgressInfo)
	if err := proto.Unmarshal(request, info); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	out, err := n.record.Begin(ctx, info)
	if err != nil {
		return nil, err
	}
	b, err := proto.Marshal(out)
	return &meshpb.RoomAnswer{Answer: b}, err
}
