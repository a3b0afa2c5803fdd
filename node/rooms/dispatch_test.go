package rooms

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	meshpb "maille/proto/mesh"
)

func TestAskInTurn(t *testing.T) {
	for name, tt := range map[string]struct {
		// script lists the expected calls in order, each as the node and its answer: "done", "absent" or a redirect.
		script string
		open   bool
		code   codes.Code
	}{
		"the first node executes it":    {script: "paris:done", open: true},
		"the room is empty":             {script: "paris:absent lyon:absent"},
		"a redirect":                    {script: "paris:lyon lyon:done", open: true},
		"the participant has moved":     {script: "paris:lyon lyon:paris paris:done", open: true},
		"the room closes during a move": {script: "paris:lyon lyon:paris paris:absent lyon:absent paris:absent"},
		// Callers take an empty room to mean that the participant has left, and needs no mute or removal.
		"their node has restarted, and they have resumed": {script: "paris:lyon lyon:absent paris:done", open: true},
		"their node has restarted, and they have not resumed yet": {
			script: "paris:lyon lyon:absent paris:lyon lyon:absent paris:lyon", open: true, code: codes.Unavailable,
		},
	} {
		t.Run(name, func(t *testing.T) {
			calls := strings.Fields(tt.script)
			ask := func(node string) (*meshpb.RoomAnswer, error) {
				if len(calls) == 0 || !strings.HasPrefix(calls[0], node+":") {
					t.Fatalf("asked %s, want %q", node, calls)
				}
				_, answer, _ := strings.Cut(calls[0], ":")
				calls = calls[1:]
				if answer == "done" || answer == "absent" {
					return &meshpb.RoomAnswer{Absent: answer == "absent"}, nil
				}
				return &meshpb.RoomAnswer{Node: answer}, nil
			}
			open, err := askInTurn(t.Context(), []string{"paris", "lyon"}, "standup", writes, ask)
			if open != tt.open || status.Code(err) != tt.code || len(calls) > 0 {
				t.Errorf("open is %v with the error %v, and without the calls %q", open, err, calls)
			}
		})
	}
}
