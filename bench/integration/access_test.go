package integration

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/mesh/identity"
	"maille/mesh/rpc"
	adminpb "maille/proto/admin"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
)

// installOperatorCert installs an operator certificate on a node, like "maille cert operator".
func (c *Cluster) installOperatorCert(node string) {
	c.t.Helper()
	id, err := c.ca.IssueSpec(identity.CertSpec{Name: "ann", Role: identity.Operator})
	check(c.t, err)
	check(c.t, id.SaveDir(c.Nodes[node].CertsDir))
}

// Nodes answer queries from other nodes, but accept commands only from the local machine and from operators. Operators,
// in turn, cannot act as nodes.
func TestAdminCommandsRequireOperator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 67, 20*time.Millisecond, "paris", "lyon")
		lyon := c.Nodes["lyon"].Node.Admin()
		drain := &adminpb.DrainRequest{Node: "paris"}
		if _, err := lyon.Drain(t.Context(), drain); status.Code(err) != codes.PermissionDenied || !strings.Contains(err.Error(), "maille cert operator") {
			t.Errorf("without an operator's certificate: %v", err)
		}
		node, err := c.ca.Issue("lyon", "lyon", nil, 0)
		check(t, err)
		operator, err := c.ca.IssueSpec(identity.CertSpec{Name: "lyon", Role: identity.Operator})
		check(t, err)
		for _, tt := range []struct {
			what string
			as   *identity.Identity
			call func(meshrpc.AdminClient, meshrpc.PlacementClient) error
			want codes.Code
		}{
			{"a node drains", node, func(a meshrpc.AdminClient, _ meshrpc.PlacementClient) error {
				_, err := a.Drain(t.Context(), &adminpb.DrainRequest{})
				return err
			}, codes.PermissionDenied},
			{"a node closes a room", node, func(a meshrpc.AdminClient, _ meshrpc.PlacementClient) error {
				_, err := a.CloseRoom(t.Context(), &adminpb.CloseRoomRequest{Room: "standup"})
				return err
			}, codes.PermissionDenied},
			{"a node requests the cluster-wide status", node, func(a meshrpc.AdminClient, _ meshrpc.PlacementClient) error {
				_, err := a.Status(t.Context(), &adminpb.StatusRequest{})
				return err
			}, codes.PermissionDenied},
			{"a node requests the local status", node, func(a meshrpc.AdminClient, _ meshrpc.PlacementClient) error {
				_, err := a.Status(t.Context(), &adminpb.StatusRequest{LocalOnly: true})
				return err
			}, codes.OK},
			{"an operator asks", operator, func(a meshrpc.AdminClient, _ meshrpc.PlacementClient) error {
				_, err := a.Status(t.Context(), &adminpb.StatusRequest{})
				return err
			}, codes.OK},
			{"an operator acts as a node", operator, func(_ meshrpc.AdminClient, p meshrpc.PlacementClient) error {
				_, err := p.Status(t.Context(), &meshpb.StatusRequest{})
				return err
			}, codes.PermissionDenied},
		} {
			pool := &rpc.Pool{Net: c.Nodes["lyon"].Host, Identity: tt.as}
			conn, err := pool.Conn("paris", c.Nodes["paris"].Host.IP().String()+":7884")
			check(t, err)
			if err := tt.call(meshrpc.NewAdminClient(conn), meshrpc.NewPlacementClient(conn)); status.Code(err) != tt.want {
				t.Errorf("%s: %v, want %v", tt.what, err, tt.want)
			}
			check(t, pool.Close())
		}
		c.installOperatorCert("lyon")
		if res, err := lyon.Drain(t.Context(), drain); err != nil || res.Node != "paris" {
			t.Errorf("with an operator's certificate: %v, %v", res, err)
		}
	})
}
