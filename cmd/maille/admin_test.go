package main

import (
	"context"
	"net"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

// A node without a quorum answers with the same code as a failed connection.
func TestUnavailableAnswer(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(any, grpc.ServerStream) error {
		return status.Error(codes.Unavailable, "no quorum")
	}))
	go func() { _ = server.Serve(l) }()
	a := adminFlags{addr: l.Addr().String()}
	expect := func(want string) {
		err := a.call(t.Context(), func(ctx context.Context, c meshrpc.AdminClient) error {
			_, err := c.ChangeKey(ctx, new(adminpb.ChangeKeyRequest))
			return err
		})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	expect("no quorum")
	server.Stop()
	expect("no node is responding")
}
