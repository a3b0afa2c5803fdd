package integration

import (
	"archive/zip"
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/bench/sim"
	"maille/node"
	"maille/node/auth"
	"maille/node/config"
	"maille/proto/livekit"
)

// oldData describes a data directory in node/store/legacy/testdata, whose README says how it was made. The values are those
// that the release's API returned.
type oldData struct {
	release                        string
	rule, dispatch, ended, running string // IDs
	// bobToken is the last token of bob, which omits his long metadata.
	bobToken         string
	hasKeysAndTrunks bool
}

var oldDataDirs = []oldData{
	{
		release: "3069da2", rule: "SDR_OUYZYUIZR4BU", dispatch: "AD_zemXkpxGSThs", ended: "EG_9RrKZcdd6Cjg", running: "EG_RZmyptMuiULi",
		bobToken: "eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJpc3MiOiJBUElzY2VuYXJpbyIsInN1YiI6ImJvYiIsIm5iZiI6MTc5ODI3MzEzNCwiZXhwIjoxNzk4Mjc2NzMzLCJ2aWRlbyI6eyJyb29tSm9pbiI6dHJ1ZSwicm9vbSI6InN0YW5kdXAifSwibWFpbGxlU2Vzc2lvbiI6eyJyb29tIjoiUk1feHI0Mk04b0pVaWlmIiwic2lkIjoiUEFfa3ZLa3l3V0U2VXc1IiwidmVyc2lvbiI6MjIsImpvaW5lZCI6MTc5ODI3MzEzMzgzOSwib21pdHRlZCI6dHJ1ZX19.oG4lNik2wt8-zkF4RJ3GhDwFjWF9HXHsiLiQDyB5dvc",
	},
	{
		release: "37e0fa4", rule: "SDR_JJIZMCUFAIRV", dispatch: "AD_kVtHuuojKGVT", ended: "EG_gUzdTnbP2gwo", running: "EG_tN4w2C8cJzgT",
		bobToken:         "eyJhbGciOiJIUzI1NiIsImtpZCI6IjVmMWI5Yzc3IiwidHlwIjoiSldUIn0.eyJpc3MiOiJBUElzY2VuYXJpbyIsInN1YiI6ImJvYiIsInZpZGVvIjp7InJvb21Kb2luIjp0cnVlLCJyb29tIjoic3RhbmR1cCJ9LCJtYWlsbGVTZXNzaW9uIjp7InJvb20iOiJSTV9NYTZDUmRCSkdXalkiLCJzaWQiOiJQQV9kaXdkS1BKYVkzeDciLCJ2ZXJzaW9uIjoyMSwiam9pbmVkIjoxNzk4MjczMTM0MDg3LCJvbWl0dGVkIjp0cnVlfSwibmJmIjoxNzk4MjczMTM0LCJleHAiOjE3OTgyNzY3MzR9.tWKiMN6P8f_zKVqTfTThbPD0UvfG7QD6XxOS3bqcmKM",
		hasKeysAndTrunks: true,
	},
}

// A node starts on the data directory of a release that was killed during a meeting. It serves the same data before and
// after the import, finishes the interrupted recording, and delivers the queued webhooks.
func TestDataOfOlderReleases(t *testing.T) {
	for _, old := range oldDataDirs {
		t.Run(old.release, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(time.Until(time.Date(2026, 12, 26, 8, 19, 15, 0, time.UTC)))
				archive, err := zip.OpenReader(filepath.Join("../../node/store/legacy/testdata", old.release+".zip"))
				check(t, err)
				defer archive.Close()
				c := launchCluster(t, sim.New(230), 0, func(o *node.Options) {
					cfg := &o.Config
					check(t, os.CopyFS(cfg.DataDir, archive))
					cfg.Webhook = config.Webhook{URLs: []string{"http://meet.example.org:8000/webhooks"}, APIKey: apiKey}
				}, "paris")
				var up atomic.Bool
				meet := &receiver{attempts: make(map[string]int), answer: func(*livekit.WebhookEvent) int {
					if up.Load() {
						return http.StatusOK
					}
					return http.StatusServiceUnavailable
				}}
				ln, err := c.Net.Host("meet.example.org", "paris", "10.2.0.1").Listen("tcp", ":8000")
				check(t, err)
				server := &httptest.Server{Listener: ln, Config: &http.Server{Handler: meet}}
				server.Start()
				defer server.Close()

				old.checkKeysAndTrunks(t, c) // before there is a leader
				c.ready(1)
				for range 2 {
					old.check(t, c)
					time.Sleep(30 * time.Second)
				}
				if got := c.Metrics("paris")["maille_store_format"]; got != 2 {
					t.Errorf("the store has format %v", got)
				}

				// The recording is still waiting for ann to return.
				file, err := os.ReadFile(c.recorder("paris").finish(1, old.running)[0].Location)
				check(t, err)
				frame := append([]byte{0xf8}, make([]byte, 40)...) // what ann sent every 20 ms
				if d := time.Duration(bytes.Count(file, frame)) * 20 * time.Millisecond; d < 11*time.Second {
					t.Errorf("the interrupted recording has %v of her audio, want about 12 s", d)
				}

				up.Store(true)
				time.Sleep(70 * time.Second) // the longest pause between retries is one minute
				old.checkWebhooks(t, meet)
			})
		})
	}
}

func (old oldData) check(t *testing.T, c *Cluster) {
	t.Helper()
	bob, err := c.Connect("paris", client.Options{Token: old.bobToken}, "")
	check(t, err)
	if got := bob.Join().Participant.Metadata; got != strings.Repeat("m", 20_000) {
		t.Errorf("bob has %d bytes of metadata, want 20000", len(got))
	}

	api := c.backend("paris", &auth.Grants{Room: "standup", RoomAdmin: true, RoomRecord: true, SIPAdmin: true})
	rules := new(livekit.ListSIPDispatchRuleResponse)
	api.do("SIP/ListSIPDispatchRule", new(livekit.ListSIPDispatchRuleRequest), rules)
	if r := rules.Items; len(r) != 1 || r[0].SipDispatchRuleId != old.rule || r[0].Rule.GetDispatchRuleDirect().GetPin() != "1234" {
		t.Errorf("dispatch rules: %v", r)
	}
	dispatches := new(livekit.ListAgentDispatchResponse)
	api.do("AgentDispatchService/ListDispatch", &livekit.ListAgentDispatchRequest{Room: "standup"}, dispatches)
	if d := dispatches.AgentDispatches; len(d) != 1 || d[0].Id != old.dispatch || d[0].AgentName != "subtitles" || d[0].Metadata != "fr" || len(d[0].State.Jobs) != 1 {
		t.Errorf("agent dispatches: %v", d)
	}
	if info := api.recording(old.ended); info.Status != livekit.EgressStatus_EGRESS_COMPLETE || len(info.FileResults) != 1 ||
		info.FileResults[0].Location != "/var/lib/maille/recordings/ended.ogg" {
		t.Errorf("the ended recording: %v", info)
	}
	if info := api.recording(old.running); info.GetParticipant().GetIdentity() != "ann" || info.Error != "" {
		t.Errorf("the interrupted recording: %v", info)
	}
	if old.checkKeysAndTrunks(t, c); !old.hasKeysAndTrunks {
		return
	}
	check(t, c.joinWithKey("paris", "dan", "APIP7ZRMY7INR6U", "MQFMA3ZP6LIT26T455FGVPHZBXKUMM3MZP5XVULSHI4FKINQ62ZG"))
}

func (old oldData) checkKeysAndTrunks(t *testing.T, c *Cluster) {
	t.Helper()
	if !old.hasKeysAndTrunks {
		return
	}
	api := c.backend("paris", &auth.Grants{SIPAdmin: true})
	inbound, outbound := new(livekit.ListSIPInboundTrunkResponse), new(livekit.ListSIPOutboundTrunkResponse)
	api.do("SIP/ListSIPInboundTrunk", new(livekit.ListSIPInboundTrunkRequest), inbound)
	if in := inbound.Items; len(in) != 1 || in[0].SipTrunkId != "ST_5U7L7VJ3QUY2" || !slices.Equal(in[0].AllowedAddresses, []string{"192.0.2.0/28"}) {
		t.Errorf("inbound trunks: %v", in)
	}
	api.do("SIP/ListSIPOutboundTrunk", new(livekit.ListSIPOutboundTrunkRequest), outbound)
	if out := outbound.Items; len(out) != 1 || out[0].SipTrunkId != "ST_4LEN4UZFXN7C" || out[0].Address != "sip.example.org" {
		t.Errorf("outbound trunks: %v", out)
	}
	var keys []string
	for _, k := range c.keys("paris").Nodes[0].Keys {
		keys = append(keys, k.Kind+" "+k.Id+" "+k.State)
	}
	want := []string{"api API7IQCRDNYVF5B withdrawn", "api APIP7ZRMY7INR6U valid", "api APIscenario valid", "gossip 46adcc9c valid", "token 5f1b9c77 valid"}
	if slices.Sort(keys); !slices.Equal(keys, want) {
		t.Errorf("keys: %q, want %q", keys, want)
	}
	if err := c.joinWithKey("paris", "eve", "API7IQCRDNYVF5B", "PJ5AMAUHJ54IYOOBWXGXFCY7HIV4MZH6GVO2T473PPFTSBHLHTEB"); err == nil {
		t.Error("the revoked key admits a participant")
	}
}

// checkWebhooks checks that each queued event has arrived once, and in order within its room or recording.
func (old oldData) checkWebhooks(t *testing.T, meet *receiver) {
	t.Helper()
	killed := time.Date(2026, 12, 26, 8, 19, 14, 0, time.UTC)
	got := make(map[string]string)
	meet.mu.Lock()
	defer meet.mu.Unlock()
	for _, e := range meet.accepted {
		if e.CreatedAt <= killed.Unix() {
			got[e.GetEgressInfo().GetEgressId()] += e.Event + " "
		}
	}
	for egress, want := range map[string]string{
		"": "room_started participant_joined track_published participant_joined participant_left agent_job_started " +
			"participant_joined participant_joined participant_left participant_joined ",
		old.ended:   "egress_started egress_updated egress_updated egress_ended ",
		old.running: "egress_started egress_updated ",
	} {
		if got[egress] != want {
			t.Errorf("webhooks with egress ID %q: %q, want %q", egress, got[egress], want)
		}
	}
}
