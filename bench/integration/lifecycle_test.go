package integration

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/config"
	"maille/proto/livekit"
)

// A partition outlasts the room of a participant who is alone on her node. Afterwards the node dies.
func TestWebhooksAreCorrectedAfterPartition(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 99, 20*time.Millisecond, func(cfg *config.Config) {
			cfg.Webhook = config.Webhook{URLs: []string{webhooksURL}}
		}, "paris", "lyon", "brest")
		meet := c.startReceiver(t, func(*livekit.WebhookEvent) int { return http.StatusOK })
		seen := make(map[string]bool)
		expect := func(after time.Duration, want string) {
			t.Helper()
			time.Sleep(after)
			meet.mu.Lock()
			defer meet.mu.Unlock()
			var got []string
			for _, e := range meet.accepted {
				if !seen[e.Id] {
					got, seen[e.Id] = append(got, e.Event), true
				}
			}
			if strings.Join(got, " ") != want {
				t.Errorf("the backend got %q, want %s", got, want)
			}
		}
		c.Join("paris", "standup", "ann")
		expect(5*time.Second, "room_started participant_joined")

		c.Net.Cut("node-paris", "node-lyon")
		c.Net.Cut("node-paris", "node-brest")
		expect(70*time.Second, "participant_left room_finished")
		c.Net.Heal("node-paris", "node-lyon")
		c.Net.Heal("node-paris", "node-brest")
		expect(40*time.Second, "room_started participant_joined")

		c.Kill("paris")
		expect(70*time.Second, "participant_left room_finished")
	})
}
