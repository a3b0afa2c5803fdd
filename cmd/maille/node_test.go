package main

import (
	"bytes"
	"context"
	"net"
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

// strandedNode has ended its drain with two participants left.
type strandedNode struct {
	meshrpc.UnimplementedAdminServer
}

func (strandedNode) Status(context.Context, *adminpb.StatusRequest) (*adminpb.StatusResponse, error) {
	return new(adminpb.StatusResponse), nil
}

func (strandedNode) Drain(context.Context, *adminpb.DrainRequest) (*adminpb.DrainResponse, error) {
	return &adminpb.DrainResponse{Node: "paris", Participants: 2, Ended: true}, nil
}

func TestDrainFailsWithJSONIfParticipantsRemain(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	defer server.Stop()
	meshrpc.RegisterAdminServer(server, strandedNode{})
	go func() { _ = server.Serve(l) }()
	var out bytes.Buffer
	cmd := drainCommand()
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetOut(&out)
	cmd.SetArgs([]string{"--admin", l.Addr().String(), "--yes", "--wait", "--json"})
	if err := cmd.ExecuteContext(t.Context()); err == nil || !strings.Contains(err.Error(), "2 participants remain") || !strings.Contains(out.String(), `"paris"`) {
		t.Errorf("printed %s and returned %v", &out, err)
	}
}
