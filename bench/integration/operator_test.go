package integration

import (
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	adminpb "maille/proto/admin"
)

// An operator moves a room's participants off a node and then closes the room.
func TestOperatorMovesAndClosesARoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 66, 20*time.Millisecond, "paris", "lyon", "brest")
		ann := c.joinMigratable("paris", "ann")
		time.Sleep(time.Second)
		c.installOperatorCert("lyon")
		operator := c.Nodes["lyon"].Node.Admin() // any node with an operator's certificate will do
		costs, err := operator.Explain(t.Context(), &adminpb.ExplainRequest{Room: "standup", Region: "paris"})
		if err != nil || len(costs.Nodes) != 3 || costs.Nodes[0].Node != "paris" || !costs.Nodes[0].Serves || costs.Nodes[0].Cost >= costs.Nodes[1].Cost {
			t.Errorf("explained with %v, %v", costs, err)
		}
		moved, err := operator.MoveRoom(t.Context(), &adminpb.MoveRoomRequest{Room: "standup", Node: "paris"})
		if err != nil || moved.Asked != 1 {
			t.Fatalf("moved %v, %v", moved, err)
		}
		<-ann.Left()
		again := c.resumeVia("paris", ann)
		ann.Drop()
		time.Sleep(5 * time.Second)
		if _, err := operator.CloseRoom(t.Context(), &adminpb.CloseRoomRequest{Room: "standup"}); err != nil {
			t.Fatal(err)
		}
		again.Ends("ROOM_DELETED DISCONNECT")
		for what, call := range map[string]func() error{
			"closing a room that is gone": func() error {
				_, err := operator.CloseRoom(t.Context(), &adminpb.CloseRoomRequest{Room: "standup"})
				return err
			},
			"draining a node that is not there": func() error {
				_, err := operator.Drain(t.Context(), &adminpb.DrainRequest{Node: "nantes"})
				return err
			},
		} {
			if err := call(); status.Code(err) != codes.NotFound {
				t.Errorf("%s: %v", what, err)
			}
		}
		if _, err := operator.Remove(t.Context(), &adminpb.RemoveRequest{Node: "paris"}); status.Code(err) != codes.FailedPrecondition {
			t.Errorf("removing a node that runs: %v", err)
		}
	})
}
