package integration

import (
	"bufio"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node/audit"
	"maille/node/auth"
	"maille/node/config"
	"maille/proto/livekit"
)

// Each event appears exactly once across the audit logs of all nodes. ann connects to Lyon, which knows her address,
// and is served by Paris. An encoder joins over WHIP. A backend calls Brest to revoke one of ann's permissions and then
// to delete the room.
func TestAuditLog(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 96, 20*time.Millisecond, func(cfg *config.Config) { cfg.Audit.Dir = dir }, "paris", "lyon", "brest")
		c.Join("lyon", "standup", "ann", "paris")
		obs, _, err := client.Publish(t.Context(), c.whipOptions("brest", "standup", "obs", "/whip/v1"), 1, 30, 800, nil)
		check(t, err)
		defer func() { _ = obs.Close(t.Context()) }() // deleting the room already closed the session
		time.Sleep(time.Second)
		api := c.backend("brest", &auth.Grants{RoomAdmin: true, Room: "standup", RoomCreate: true})
		api.do("RoomService/UpdateParticipant", &livekit.UpdateParticipantRequest{
			Room: "standup", Identity: "ann", Permission: &livekit.ParticipantPermission{CanSubscribe: true},
		}, new(livekit.ParticipantInfo))
		time.Sleep(time.Second)
		api.do("RoomService/DeleteRoom", &livekit.DeleteRoomRequest{Room: "standup"}, new(livekit.DeleteRoomResponse))
		time.Sleep(time.Second)
	})
	results, err := audit.Verify(os.DirFS(dir))
	check(t, err)
	for _, r := range results {
		if r.Bad != nil {
			t.Error(r.Bad)
		}
	}
	var got []string
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	check(t, err)
	for _, name := range files {
		f, err := os.Open(name)
		check(t, err)
		node, _, _ := strings.Cut(filepath.Base(name), "-")
		for lines := bufio.NewScanner(f); lines.Scan(); {
			var e audit.Entry
			check(t, json.Unmarshal(lines.Bytes(), &e))
			what := []string{e.Event, e.Room, e.Participant, e.Address, e.Reason, e.Method, e.Result}
			if e.Event == audit.Join || e.Event == audit.Leave || e.Event == audit.APICall {
				what = append(what, "by "+node) // not for room events: any node may be the leader that logs them
			}
			if e.Event == audit.GrantsChanged && *e.Grants.CanPublish {
				t.Errorf("grants: %s", lines.Bytes())
			}
			got = append(got, strings.Join(strings.Fields(strings.Join(what, " ")), " "))
		}
		_ = f.Close()
	}
	slices.Sort(got)
	want := []string{
		"api_call standup 10.1.0.0/24 RoomService/DeleteRoom ok by brest",
		"api_call standup ann 10.1.0.0/24 RoomService/UpdateParticipant ok by brest",
		"grants_changed standup ann",
		"join standup ann 10.1.0.0/24 by lyon",
		"join standup obs 10.1.0.0/24 by brest",
		"leave standup ann ROOM_DELETED by paris",
		"leave standup obs ROOM_DELETED by brest",
		"room_finished standup",
		"room_started standup",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the logs have\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
