package integration

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/auth"
	"maille/node/config"
	adminpb "maille/proto/admin"
)

// An application changes its key in each of three ways while another application's key is valid too. Every event arrives,
// and none is signed with the other application's key.
func TestWebhookKeyRotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 341, 20*time.Millisecond, func(cfg *config.Config) {
			cfg.Keys = map[string]string{apiKey: apiSecret, "API0": "the-first-" + apiSecret, "APIother": "another-" + apiSecret, "APIspare": "spare-" + apiSecret}
			cfg.Webhook = config.Webhook{URLs: []string{webhooksURL}, APIKey: "API0", Events: []string{"participant_joined"}}
		}, "paris", "lyon")
		var mu sync.Mutex // guards app and accepted
		app, accepted := &auth.Verifier{Keys: map[string]string{"API0": "the-first-" + apiSecret}}, 0
		ln, err := c.Net.Host("meet", "paris", "10.2.0.1").Listen("tcp", ":8000")
		check(t, err)
		server := &httptest.Server{Listener: ln, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			mu.Lock()
			defer mu.Unlock()
			token := r.Header.Get("Authorization")
			if _, err := (&auth.Verifier{Keys: map[string]string{apiKey: apiSecret, "APIother": "another-" + apiSecret}}).Verify(token); err == nil {
				t.Error("an event is signed with another application's key")
			}
			if _, err := app.Verify(token); err != nil {
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			accepted++
		})}}
		server.Start()
		t.Cleanup(server.Close)
		switchTo := func(key, secret, participant string) {
			mu.Lock()
			app = &auth.Verifier{Keys: map[string]string{key: secret}}
			mu.Unlock()
			c.Join("paris", "standup", participant).PublishAudio(20)
			time.Sleep(5 * time.Second)
		}
		expect := func(count int) {
			t.Helper()
			c.waitFor(time.Minute, "the event has arrived", func() bool {
				mu.Lock()
				defer mu.Unlock()
				return accepted == count
			})
		}
		add := func(id, replaces string) *adminpb.ChangeKeyResponse {
			return c.changeKey("lyon", &adminpb.ChangeKeyRequest{Action: "add", Kind: "api", Id: id, Replaces: replaces})
		}
		withdraw := func(id string) *adminpb.ChangeKeyResponse {
			return c.changeKey("paris", &adminpb.ChangeKeyRequest{Action: "withdraw", Kind: "api", Id: id})
		}

		second := add("", "")
		switchTo(second.Id, second.Secret, "ann")
		if got := withdraw("API0"); got.Successor != second.Id {
			t.Errorf("withdraw after add: %v", got)
		}
		expect(1)

		third := add("", second.Id)
		switchTo(third.Id, third.Secret, "bob")
		expect(2)
		withdraw(second.Id)

		if got := withdraw(third.Id); got.Successor != "" || !strings.Contains(got.Warning, "--replaces "+third.Id) {
			t.Errorf("withdraw without a successor: %v", got)
		}
		switchTo("APIspare", "spare-"+apiSecret, "cat")
		status, err := c.Nodes["lyon"].Node.Admin().Status(t.Context(), new(adminpb.StatusRequest))
		check(t, err)
		if !slices.ContainsFunc(status.Problems, func(p *adminpb.Problem) bool { return strings.Contains(p.Text, "webhooks wait") }) {
			t.Errorf("problems: %v", status.Problems)
		}
		add("APIspare", third.Id)
		expect(3)
	})
}
