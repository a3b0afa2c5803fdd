package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

const hostile = "restart: safe, a\nrestart: safe, b\x1b[2J\u009b\u202e\r\U000e0001"

func TestEscape(t *testing.T) {
	for in, want := range map[string]string{
		"réunion \"1\" a\\b 会議 می\u200cخواهم": "réunion \"1\" a\\b 会議 می\u200cخواهم",
		"a\tb\xff\u2028\ufffd":                `a\tb\xff\u2028` + "\ufffd",
		hostile:                               `restart:\x20safe, a\nrestart:\x20safe, b\x1b[2J\u009b\u202e\r\U000e0001`,
	} {
		if got := escape(in); got != want || escape(got) != got {
			t.Errorf("escape(%q) = %q, want %q", in, got, want)
		}
	}
}

// hostileNode answers with hostile text in fields of every shape.
type hostileNode struct {
	meshrpc.UnimplementedAdminServer
}

func (hostileNode) Status(context.Context, *adminpb.StatusRequest) (*adminpb.StatusResponse, error) {
	return &adminpb.StatusResponse{
		Self: hostile, RestartRisk: hostile, Rooms: []*adminpb.RoomStatus{{Name: hostile}}, Problems: []*adminpb.Problem{{Text: hostile}},
		Links: []*adminpb.LinkStatus{{Drops: map[string]uint64{hostile: 1}}},
	}, nil
}

func (hostileNode) RoomShow(context.Context, *adminpb.RoomShowRequest) (*adminpb.RoomShowResponse, error) {
	return &adminpb.RoomShowResponse{
		Room: &adminpb.RoomStatus{Name: hostile}, Unreachable: []string{hostile},
		Nodes: []*adminpb.NodeRoom{{Participants: []*adminpb.ParticipantStatus{{Identity: hostile}}}},
	}, nil
}

func (hostileNode) Remove(context.Context, *adminpb.RemoveRequest) (*adminpb.RemoveResponse, error) {
	return nil, status.Error(codes.FailedPrecondition, hostile)
}

// commandsAgainst serves a fake node, and returns a function that runs a command against it. The command is split at
// spaces, and args are appended unchanged.
func commandsAgainst(t *testing.T, node meshrpc.AdminServer) func(command string, args ...string) (string, error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	meshrpc.RegisterAdminServer(server, node)
	var wg sync.WaitGroup
	wg.Go(func() { _ = server.Serve(l) })
	t.Cleanup(wg.Wait)
	t.Cleanup(server.Stop)
	return func(command string, args ...string) (string, error) {
		var out bytes.Buffer
		cmd := root()
		cmd.SetOut(&out)
		cmd.SetArgs(append(append(strings.Fields(command), args...), "--admin", l.Addr().String()))
		err := cmd.ExecuteContext(t.Context())
		return out.String(), err
	}
}

// controls are the characters of hostile that a terminal acts on.
const controls = "\x1b\u009b\u202e\r\U000e0001"

func TestTextStaysText(t *testing.T) {
	run := commandsAgainst(t, hostileNode{})
	for _, command := range []string{"status", "room list", "room show a", "node remove a"} {
		out, err := run(command)
		if err != nil {
			out += err.Error()
		}
		if strings.ContainsAny(out, controls) || strings.Contains(out, restartSafe) || !strings.Contains(out, escape(hostile)) {
			t.Errorf("%s: %q", command, out)
		}
	}
	var parsed struct{ Self string }
	if out, _ := run("status --json"); strings.ContainsAny(out, controls) || json.Unmarshal([]byte(out), &parsed) != nil || parsed.Self != hostile {
		t.Errorf("status --json: %q", out)
	}
	if _, err := run("status"); err != nil {
		t.Errorf("status: %v", err)
	}
	if _, err := run("status --restart-safe"); !errors.Is(err, exitRestartUnsafe) {
		t.Errorf("status --restart-safe: %v", err)
	}
}

// A process that listens on a free port can name any file as its token file.
func TestTokenGoesOnlyToItsPort(t *testing.T) {
	const token = "SECRET@127.0.0.1:6789"
	file := filepath.Join(t.TempDir(), "admin.token")
	if err := os.WriteFile(file, []byte(token+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for addr, want := range map[string]string{"127.0.0.1:6789": token, "127.0.0.1:6799": "", "localhost:6789": ""} {
		if got := readToken(file, addr); got != want {
			t.Errorf("%s gets %q", addr, got)
		}
	}
}
