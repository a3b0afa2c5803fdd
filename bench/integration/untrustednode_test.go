package integration

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/mesh/gossip"
	"maille/mesh/view"
	"maille/node/room/exchange"
	"maille/proto/livekit"
	roompb "maille/proto/room"
	"maille/relay"
	"maille/relay/link"
	"maille/relay/track"
)

// noRooms is a link handler that serves no tracks.
type noRooms struct{}

func (noRooms) Up(*link.Session)                      {}
func (noRooms) Down(*link.Session, error)             {}
func (noRooms) Message(*link.Session, string, []byte) {}
func (noRooms) Serve(*link.Session, link.TrackRef) (*track.Track, error) {
	return nil, errors.New("nothing here")
}

// A node with a valid certificate requests tracks that it is not entitled to. Every request is refused, and the
// refusing node's status shows the count and the reasons, even though the requesting node is not a gossip member.
func TestTracksNotServedAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 21, 20*time.Millisecond, "paris", "lyon")
		ann := c.Join("paris", "standup", "ann")
		audio := ann.PublishAudio(20)
		cleo := c.Join("paris", "standup", "cleo")
		open := cleo.PublishAudio(20)
		bob := c.Join("lyon", "retro", "bob")
		far := bob.PublishAudio(20)
		// Only bob may subscribe to ann, and he is in another room, so no node is entitled to her audio.
		ann.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_SubscriptionPermission{
			SubscriptionPermission: &livekit.SubscriptionPermission{
				TrackPermissions: []*livekit.TrackPermission{{ParticipantIdentity: "bob", AllTracks: true}},
			},
		}})
		time.Sleep(2 * time.Second)

		host := c.Net.Host("eve", "brest", "10.0.99.1")
		conn, err := host.ListenPacket("udp", ":7883")
		check(t, err)
		defer conn.Close()
		id, err := c.ca.Issue("eve", "brest", nil, 0)
		check(t, err)
		eve, err := link.Listen(link.Config{Self: "eve", Conn: conn, TLS: id, Handler: noRooms{}})
		check(t, err)
		defer eve.Close()
		eve.Peer("paris", c.Nodes["paris"].Host.IP().String()+":7883")
		for eve.Session("paris") == nil && t.Context().Err() == nil {
			time.Sleep(100 * time.Millisecond)
		}
		s := eve.Session("paris")
		if s == nil {
			t.Fatal("no link to paris")
		}
		// eve knows the room's SID and epoch, which placement reveals to any node, and claims to serve the room. The
		// claim is rejected because eve is not a gossip member.
		shown := c.Show("paris", "standup")
		claim, err := proto.Marshal(&roompb.RoomMessage{
			RoomSid: shown.Room.Sid, Epoch: shown.Room.Epoch, Body: &roompb.RoomMessage_Want{Want: &roompb.SnapshotRequest{}},
		})
		if err == nil {
			err = s.Send(exchange.Channel("standup"), claim)
		}
		check(t, err)
		time.Sleep(time.Second)
		if n := c.Metrics("paris")[`maille_client_refused_total{reason="node"}`]; n != 1 {
			t.Errorf("%v claims to serve the room refused, want 1", n)
		}
		asked := []struct{ name, room, id string }{
			{"a room that nobody serves", "nowhere", audio.Info.Sid},
			{"a room served elsewhere", "retro", far.Info.Sid},
			{"a track of another room", "standup", far.Info.Sid},
			{"a track that does not exist", "standup", "TR_none"},
			{"a track that nobody may have", "standup", audio.Info.Sid},
			{"a track for all, of a room that it does not serve", "standup", open.Info.Sid},
		}
		for _, a := range asked {
			into := track.New(relay.TrackID(a.id), relay.Audio, "audio/opus")
			up := s.Pull(link.TrackRef{Room: a.room, ID: into.ID()}, into)
			select {
			case <-up.Done():
				if !errors.Is(up.Err(), link.ErrRefused) {
					t.Errorf("%s: %v", a.name, up.Err())
				}
			case <-time.After(time.Second):
				t.Errorf("%s: not refused", a.name)
			}
			into.Close()
		}

		status := c.Status("paris")
		refused := uint64(0)
		for _, l := range status.Links {
			if l.Peer == "eve" {
				for why, n := range l.Refused {
					t.Logf("%d refused: %s", n, why)
					refused += n
				}
			}
		}
		if refused != uint64(len(asked)) {
			t.Errorf("the status shows %d refused tracks, want %d", refused, len(asked))
		}
		if n := c.Metrics("paris")[`maille_link_tracks_refused_total{peer="eve"}`]; n != float64(len(asked)) {
			t.Errorf("the metrics show %v refused tracks, want %d", n, len(asked))
		}
	})
}

// A node that has the gossip key but no certificate can do nothing except announce itself. It is assigned no
// participants, is not listed on the meeting page and does not slow down joins. The status shows that it is not a Raft
// member.
func TestGossipOnlyNodeGetsNoParticipants(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 22, 20*time.Millisecond, "paris", "lyon")
		host := c.Net.Host("eve", "brest", "10.0.99.1")
		eve, err := gossip.Start(gossip.Config{
			Self: view.Node{
				Name: "eve", Region: "brest", Incarnation: "forged", State: view.Serving, Voter: true,
				Link: "10.0.99.1:7883", Cluster: "10.0.99.1:7884", Signal: "ws://10.0.99.1:7880",
			},
			Cluster: "scenario", Net: host, BindAddr: "10.0.99.1:7946", Keys: [][]byte{[]byte(gossipKey)},
			Seeds: []string{c.Nodes["paris"].Host.IP().String() + ":7946"}, Log: slog.New(slog.DiscardHandler),
		})
		check(t, err)
		defer eve.Close()
		for _, m := range c.Nodes {
			if line, err := m.Node.WaitMembers(t.Context(), 3); err != nil {
				t.Fatalf("%s does not hear of eve: %s", m.Name, line)
			}
		}
		time.Sleep(10 * time.Second)
		for _, entry := range []string{"paris", "lyon"} {
			startedAt := time.Now()
			one := c.Join(entry, "of-"+entry, "ann", "brest")
			if d := time.Since(startedAt); d > time.Second {
				t.Errorf("the join through %s took %v", entry, d)
			}
			if at := livekit.NodeOf(one.Join().Participant); at == "eve" || at == "" {
				t.Errorf("through %s it is at %q", entry, at)
			}
			status := c.Status(entry)
			shown := false
			for _, n := range status.Nodes {
				shown = shown || n.Name == "eve"
				if (n.Raft == "none") != (n.Name == "eve") {
					t.Errorf("%s shows %s as %q of Raft", entry, n.Name, n.Raft)
				}
			}
			for _, r := range status.Rooms {
				for _, in := range r.Serving {
					if slices.Contains(in.Nodes, "eve") {
						t.Errorf("eve serves %s", r.Name)
					}
				}
			}
			if _, regions := c.get(entry, "/regions.json"); !shown || strings.Contains(regions, "brest") || !strings.Contains(regions, "lyon") {
				t.Errorf("status of %s shows eve: %v; its page is told of %s", entry, shown, regions)
			}
		}
	})
}
