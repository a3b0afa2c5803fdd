package integration

import (
	"fmt"
	"maps"
	"math"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/bench/load/client"
	"maille/bench/sim"
	"maille/node/auth"
	"maille/node/config"
	"maille/node/quality/monthly"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
	sessionspb "maille/proto/sessions"
)

// The hosts of clients are numbered from 10.1.0.2, with 250 in each /24.
const atHome, inTheOffice, onTheTrain = 0, 250, 500

func labelMinistries(cfg *config.Config) {
	cfg.Usage = config.Usage{
		Attribute: "organisation",
		Values:    config.ValuePatterns{"justice": {"justice.gouv.fr"}, "culture": {"*culture.gouv.fr"}, "cabinet": nil},
		Networks:  config.Networks{"interieur": {netip.MustParsePrefix("10.1.1.0/24")}},
	}
}

// meetClaims returns claims like those of La Suite Meet, which has no attribute for the organisation unless it is patched.
func meetClaims(room, identity, organisation string) *auth.Claims {
	c := defaultClaims(identity, room)
	c.Video.CanUpdateOwnMetadata = new(false)
	c.Attributes = map[string]string{"color": "hsl(210, 60%, 40%)", "is_authenticated": "true"}
	if organisation != "" {
		c.Attributes["organisation"] = organisation
	}
	return c
}

func (c *Cluster) usage(node string) *adminpb.UsageResponse {
	c.t.Helper()
	report, err := c.Nodes[node].Node.Admin().Usage(c.t.Context(), new(adminpb.UsageRequest))
	check(c.t, err)
	return report
}

// Three ministries meet on three nodes. The month ends, and then a node fails.
func TestUsageByLabel(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	synctest.Test(t, func(t *testing.T) {
		const delay, plenary, side = 5 * time.Millisecond, "5f0c6a52-91d3-4c0e-8a51-7d2f3b9e6c14", "0b7e2c9d-44a1-4f6b-9c38-e1a5d7f20b63"
		midnight := time.Date(2000, time.February, 1, 0, 0, 0, 0, time.UTC)
		time.Sleep(time.Until(midnight.Add(-70 * time.Second)))
		c := StartWith(t, 1380, delay, labelMinistries, "paris", "lyon", "brest")
		c.Single = true

		type attendee struct {
			*Client
			label, node string
			joined      time.Time
		}
		attendees := make(map[string]*attendee)
		join := func(label, node string, claims *auth.Claims) *Client {
			// Paris is the entry node, so only it sees the address.
			p := c.join(node, "paris", "?region="+node, client.Options{Token: c.Token(claims), NoAutoSubscribe: true, SDK: livekit.ClientInfo_JS})
			attendees[claims.Identity] = &attendee{p, label, node, time.Now()}
			return p
		}
		group := func(label, organisation string, nodes ...string) {
			for i := range 6 {
				join(label, nodes[i%len(nodes)], meetClaims(plenary, fmt.Sprint(label, ".", i), organisation))
			}
		}
		c.hosts.Store(atHome)
		lossy := join("justice", "paris", meetClaims(side, "lossy", "justice.gouv.fr"))
		group("justice", "justice.gouv.fr", "paris", "lyon", "brest")
		group("culture", "drac.culture.gouv.fr", "paris", "brest")
		group("other", "=cmd|' /C calc'!A0", "brest")
		join("cabinet", "paris", meetClaims(plenary, "minister", "cabinet"))
		pretender := meetClaims(plenary, "pretender", "")
		pretender.Video.CanUpdateOwnMetadata = new(true)
		join("other", "lyon", pretender).Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_UpdateMetadata{
			UpdateMetadata: &livekit.UpdateParticipantMetadata{Attributes: map[string]string{"organisation": "justice"}},
		}})
		c.hosts.Store(inTheOffice)
		group("interieur", "", "lyon", "brest")

		blocked := c.whipOptions("paris", side, "blocked", "/whip/v1")
		firewalled := netip.MustParseAddr(fmt.Sprint("10.1.1.", c.hosts.Load()-inTheOffice+1))
		c.Net.Drop(func(from, _ netip.AddrPort, _ []byte) bool { return from.Addr() == firewalled })
		encoder, _, err := client.Publish(t.Context(), blocked, 1, 1, 100, nil)
		check(t, err)
		defer encoder.Close(t.Context())
		lossy.PublishAudio(20)
		c.Net.OneWay("client-1", "node-paris", sim.Path{Delay: delay, Loss: 0.3})
		attendees["culture.0"].Resume()
		time.Sleep(25 * time.Second)
		check(t, lossy.Close())
		lossyLeft := time.Now()

		time.Sleep(time.Until(midnight.Add(monthly.FlushInterval + time.Second)))
		lastScrape := c.Metrics("lyon")
		c.Crash("lyon")
		time.Sleep(2 * time.Second)
		c.hosts.Store(onTheTrain)
		for _, identity := range slices.Sorted(maps.Keys(attendees)) {
			if a := attendees[identity]; a.node == "lyon" {
				old := a.Client
				o := client.Options{Token: old.Token(), NoAutoSubscribe: true, SDK: livekit.ClientInfo_JS, After: old.Client}
				if identity == "interieur.0" { // a full reconnect
					o.After = nil
				}
				a.Client = c.join("brest", "brest", "", o)
				_ = old.Drop()
			}
		}
		time.Sleep(20 * time.Second)
		left := time.Now()
		c.Part()
		time.Sleep(monthly.FlushInterval + propagation)

		type counts struct{ meetings, participants, failed, poor int64 }
		want := map[string]counts{
			"2000-01 justice": {2, 7, 0, 1}, "2000-01 culture": {1, 6, 0, 0}, "2000-01 interieur": {1, 6, 1, 0},
			"2000-01 other":   {2, 8, 0, 0}, // with the minister, who is alone in the cabinet
			"2000-02 justice": {}, "2000-02 culture": {}, "2000-02 interieur": {}, "2000-02 other": {},
		}
		wantSeconds, wantIdentities := make(map[string]float64), map[string][]string{"interieur": {"blocked"}}
		for identity, a := range attendees {
			wantIdentities[a.label] = append(wantIdentities[a.label], identity)
			if label := strings.Replace(a.label, "cabinet", "other", 1); identity == "lossy" {
				wantSeconds["2000-01 "+label] += lossyLeft.Sub(a.joined).Seconds()
			} else {
				wantSeconds["2000-01 "+label] += midnight.Sub(a.joined).Seconds()
				wantSeconds["2000-02 "+label] += left.Sub(midnight).Seconds()
			}
		}
		report, got := c.usage("brest"), make(map[string]counts)
		for _, m := range report.Months {
			for _, l := range m.Labels {
				line := m.Month + " " + l.Label
				got[line] = counts{l.Meetings, l.Participants, l.FailedJoins, l.PoorCalls}
				// A sample of 5 s belongs to the month in which it ends, and Lyon's last counts are lost.
				if math.Abs(float64(l.ParticipantSeconds)-wantSeconds[line]) > 0.15*wantSeconds[line] {
					t.Errorf("%s: %d s, want about %.0f", line, l.ParticipantSeconds, wantSeconds[line])
				}
			}
		}
		if !maps.Equal(got, want) || !strings.HasPrefix(report.Csv[1], "2000-01,2,27,") || !strings.HasPrefix(report.Csv[2], "2000-02,0,0,") {
			t.Errorf("got %v\nwant %v\n%s", got, want, strings.Join(report.Csv, "\n"))
		}

		metrics := lastScrape
		for _, node := range []string{"paris", "brest"} {
			for series, value := range c.Metrics(node) {
				metrics[series] += value
			}
		}
		for label, want := range map[string]counts{
			"justice": {2, 7, 0, 1}, "culture": {1, 6, 0, 0}, "interieur": {1, 6, 1, 0}, "cabinet": {1, 1, 0, 0}, "other": {1, 7, 0, 0},
		} {
			value := func(name, more string) int64 {
				return int64(metrics[fmt.Sprintf("maille_usage_%s_total{label=%q%s}", name, label, more)])
			}
			poor := value("seconds", `,quality="poor"`)
			if got := (counts{value("meetings", ""), value("participants", ""), value("joins", `,outcome="failed"`), min(poor, 1)}); got != want {
				t.Errorf("the metrics of %s are %v, want %v", label, got, want)
			}
			seconds := float64(poor + value("seconds", `,quality="fair"`) + value("seconds", `,quality="good"`))
			if want := wantSeconds["2000-01 "+label] + wantSeconds["2000-02 "+label]; label != "cabinet" && label != "other" && math.Abs(seconds-want) > 0.05*want {
				t.Errorf("the metrics of %s have %.0f s, want about %.0f", label, seconds, want)
			}
		}

		c.Stop(c.Nodes["lyon"])
		c.revive("lyon")
		wantIdentities["interieur"] = append(wantIdentities["interieur"], "interieur.0") // its reconnect is a new session
		for label, want := range wantIdentities {
			found, err := c.Nodes["paris"].Node.Admin().ListSessions(t.Context(), &sessionspb.ListRequest{Label: label})
			check(t, err)
			var got []string
			for _, s := range found.Sessions {
				got = append(got, s.Identity)
			}
			if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
				t.Errorf("the history of %s has %v, want %v", label, got, want)
			}
		}
	})
}

func TestUsageWithoutLabelsOrMeetingService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 1381, 0, func(cfg *config.Config) { cfg.History.Enabled.Off = true }, "paris")
		c.JoinAs("paris", meetClaims("call", "ann", "justice"))
		time.Sleep(time.Minute)
		c.Part()
		time.Sleep(time.Second)
		if report := c.usage("paris"); !slices.Equal(report.Csv[1:], []string{"2000-01,1,1,1,0.0"}) ||
			!slices.Equal(report.LabelCsv[1:], []string{"2000-01,other,1,1,1,0,0.0"}) {
			t.Errorf("usage: %v", report)
		}
		for series, value := range c.Metrics("paris") {
			if strings.HasPrefix(series, "maille_usage_") || series == `maille_store_entries{table="usage-claim"}` && value > 0 {
				t.Errorf("without labels, %s is %v", series, value)
			}
		}
	})
}
