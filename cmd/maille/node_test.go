package main

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"google.golang.org/grpc"

	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

type statusOnly struct {
	meshrpc.AdminClient
	nodes []*adminpb.NodeStatus
}

func (s statusOnly) Status(context.Context, *adminpb.StatusRequest, ...grpc.CallOption) (*adminpb.StatusResponse, error) {
	return &adminpb.StatusResponse{Self: "paris", Nodes: s.nodes}, nil
}

// Draining the last serving node prints a warning. Without a terminal there is no prompt.
func TestDrainLastNodeWarns(t *testing.T) {
	paris, lyon := &adminpb.NodeStatus{Name: "paris", State: "serving"}, &adminpb.NodeStatus{Name: "lyon", State: "serving"}
	for _, tt := range []struct {
		lyon   string
		warned bool
	}{{"serving", false}, {"draining", true}} {
		var out bytes.Buffer
		lyon.State = tt.lyon
		err := confirmDrain(t.Context(), statusOnly{nodes: []*adminpb.NodeStatus{paris, lyon}}, "", false, strings.NewReader(""), &out)
		if err != nil || strings.Contains(out.String(), "paris is the last node") != tt.warned {
			t.Errorf("lyon is %s: %v, %s", tt.lyon, err, &out)
		}
	}
}
