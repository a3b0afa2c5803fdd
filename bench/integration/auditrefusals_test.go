package integration

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"maille/node/audit"
	"maille/node/auth"
	"maille/node/config"
	"maille/proto/livekit"
)

// Clients connect to Lyon, directly or through a trusted proxy, and are served by Paris. All send forwarding headers.
// The log has their true addresses, their refusals, and a phone caller.
func TestAuditLogAddressesAndRefusals(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 36, time.Millisecond, func(cfg *config.Config) {
			enableInboundSIP(cfg)
			cfg.Audit.Dir, cfg.Audit.Addresses = dir, config.Full
			cfg.TrustedProxies = config.Prefixes{netip.MustParsePrefix("10.9.0.1/32")}
		}, "paris", "lyon")
		via := func(name, ip string) *http.Client {
			return &http.Client{Transport: &http.Transport{DialContext: c.Net.Host(name, "lyon", ip).DialContext, DisableKeepAlives: true}}
		}
		proxy, direct := via("proxy", "10.9.0.1"), via("direct", "10.9.0.2")
		base := "http://" + c.Nodes["lyon"].Host.IP().String() + ":7880"
		header := func(token string) http.Header {
			return http.Header{"Authorization": {"Bearer " + token}, "X-Forwarded-For": {"203.0.113.9, 192.0.2.7"}, "Cf-Connecting-Ip": {"203.0.113.9"}}
		}
		join := func(from *http.Client, token string) {
			if ws, _, err := websocket.Dial(t.Context(), base+"/rtc?region=paris&protocol=17", &websocket.DialOptions{HTTPClient: from, HTTPHeader: header(token)}); err == nil {
				_, _, _ = ws.Read(t.Context())
				t.Cleanup(func() { _ = ws.CloseNow() })
			}
		}
		post := func(from *http.Client, path, contentType, token string) {
			r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, base+path, strings.NewReader("{}"))
			check(t, err)
			r.Header = header(token)
			r.Header.Set("Content-Type", contentType)
			res, err := from.Do(r)
			check(t, err)
			check(t, res.Body.Close())
		}
		api := c.backend("lyon", &auth.Grants{RoomCreate: true, SIPAdmin: true})
		api.do("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "standup", MaxParticipants: 3}, new(livekit.Room))
		api.createDispatchRule("standup", "")
		join(proxy, c.Token(defaultClaims("ann", "standup")))
		join(direct, c.Token(defaultClaims("bob", "standup")))
		phone := c.telephone("paris", "+33601")
		defer phone.close()
		time.Sleep(5 * time.Second)
		join(proxy, c.Token(defaultClaims("late", "standup")))
		join(direct, "a.b.c")
		post(proxy, "/whip/v1", "application/sdp", c.Token(&auth.Claims{Identity: "obs", Video: &auth.Grants{Room: "standup"}}))
		post(proxy, "/twirp/livekit.RoomService/ListRooms", "application/json", c.Token(defaultClaims("ann", "standup")))
	})
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	check(t, err)
	var got []string
	for _, name := range files {
		b, err := os.ReadFile(name)
		check(t, err)
		for line := range strings.Lines(string(b)) {
			var e audit.Entry
			check(t, json.Unmarshal([]byte(line), &e))
			switch {
			case e.Event == audit.Join && e.Kind != "":
				got = append(got, fmt.Sprint("join ", e.Kind, " ", e.Room, " ", e.Trunk))
			case e.Event == audit.Join || strings.HasSuffix(e.Event, "_refused") && e.Reason != "":
				got = append(got, strings.Join(strings.Fields(fmt.Sprintln(e.Event, e.Room, e.Participant, e.Caller, e.Address, e.Method)), " "))
			}
		}
	}
	slices.Sort(got)
	want := []string{
		"api_call_refused standup ann 192.0.2.7 RoomService/ListRooms",
		"join sip standup lab",
		"join standup ann 192.0.2.7",
		"join standup bob 10.9.0.2",
		"join_refused 10.9.0.2",
		"join_refused standup late 192.0.2.7",
		"join_refused standup obs 192.0.2.7",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the logs have\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
