package attack

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"google.golang.org/protobuf/proto"

	"maille/bench/fasttest"
	"maille/bench/integration"
	"maille/bench/load/client"
	"maille/node/auth"
	"maille/node/meet/directory"
	"maille/proto/livekit"
)

// application issues tokens and calls the server API of a simulated node.
type application struct {
	t    *testing.T
	c    *integration.Cluster
	http *http.Client
}

func startApplication(t *testing.T) application {
	return applicationOf(t, integration.Start(t, 1, 0, node))
}

func applicationOf(t *testing.T, c *integration.Cluster) application {
	host := c.Net.Host("application", node, "10.67.0.1")
	return application{t, c, &http.Client{Transport: &http.Transport{DialContext: host.DialContext, DisableKeepAlives: true}}}
}

func (a application) check(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

// token has no issue time unless dated is true.
func (a application) token(room, identity string, ttl time.Duration, dated bool) string {
	key, secret := a.c.Key()
	claims := jwt.MapClaims{"iss": key, "sub": identity, "exp": time.Now().Add(ttl).Unix(), "video": auth.Grants{RoomJoin: true, Room: room}}
	if dated {
		claims["nbf"] = time.Now().Unix()
	}
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(secret))
	a.check(err)
	return token
}

func (a application) join(token string) *integration.Client {
	a.t.Helper()
	p, err := a.c.Connect(node, client.Options{Token: token}, "")
	a.check(err)
	time.Sleep(200 * time.Millisecond)
	return p
}

// outcome joins and leaves.
func (a application) outcome(token string) string {
	p, err := a.c.Connect(node, client.Options{Token: token}, "")
	if err != nil {
		if !strings.Contains(err.Error(), "401") {
			a.t.Fatal(err)
		}
		return "is refused"
	}
	defer time.Sleep(time.Second)
	defer p.Close()
	if !p.Join().Participant.Permission.CanPublish {
		return "listens"
	}
	return "publishes"
}

// call uses the token of a room's host, and accepts that the participant is absent.
func (a application) call(method, room string, q proto.Message) {
	a.t.Helper()
	body, err := proto.Marshal(q)
	a.check(err)
	url := fmt.Sprintf("http://%s:7880/twirp/livekit.RoomService/%s", a.c.Nodes[node].Host.IP(), method)
	r, err := http.NewRequest(http.MethodPost, url, bytes.NewReader(body))
	a.check(err)
	r.Header.Set("Content-Type", "application/protobuf")
	r.Header.Set("Authorization", "Bearer "+a.c.Token(&auth.Claims{Video: &auth.Grants{RoomAdmin: true, Room: room}}))
	res, err := a.http.Do(r)
	a.check(err)
	defer res.Body.Close()
	if text, _ := io.ReadAll(res.Body); res.StatusCode != http.StatusOK && res.StatusCode != http.StatusNotFound {
		a.t.Fatalf("%s: %s", method, text)
	}
}

// Participants keep a token that lasts a year, use a short one, and return with the first after a month.
func TestEarlierLongerToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const year = 365 * 24 * time.Hour
		a := startApplication(t)
		cases := []struct {
			identity   string
			dated      bool
			want, kept string
		}{
			{identity: "removed", dated: true, want: "is refused"},
			{identity: "removed, no issue time", want: "is refused"},
			{identity: "silenced", dated: true, want: "listens"},
			{identity: "silenced, no issue time", want: "listens"},
			{identity: "bystander", dated: true, want: "publishes"},
		}
		for i, tc := range cases {
			if cases[i].kept = a.token(victims, tc.identity, year, tc.dated); !tc.dated {
				a.outcome(cases[i].kept) // only its use shows that it is an earlier token
			}
			time.Sleep(2 * time.Second)
			p := a.join(a.token(victims, tc.identity, time.Minute, tc.dated))
			switch tc.want {
			case "is refused":
				a.call("RemoveParticipant", victims, &livekit.RoomParticipantIdentity{Room: victims, Identity: tc.identity})
			case "listens":
				a.call("UpdateParticipant", victims, &livekit.UpdateParticipantRequest{
					Room: victims, Identity: tc.identity, Permission: &livekit.ParticipantPermission{CanSubscribe: true},
				})
			}
			_ = p.Close()
		}
		time.Sleep(2 * time.Second)
		a.c.Stop(a.c.Nodes[node])
		time.Sleep(30 * 24 * time.Hour)
		a.c.Restart(a.c.Nodes[node])
		time.Sleep(10 * time.Second)
		for _, tc := range cases {
			if got := a.outcome(tc.kept); got != tc.want {
				t.Errorf("%s: the earlier token %s, want: %s", tc.identity, got, tc.want)
			}
			if got := a.outcome(a.token(victims, tc.identity, auth.DefaultTTL, tc.dated)); got != "publishes" {
				t.Errorf("%s: a new token %s", tc.identity, got)
			}
		}
	})
}

// Beyond a room's quota, a removal applies to all of its earlier tokens, and those who stay receive new ones.
func TestRemovalBeyondTheQuota(t *testing.T) {
	fasttest.OnlyIfFull(t)
	synctest.Test(t, func(t *testing.T) {
		a := startApplication(t)
		// The quota is lowest for the identities of the meeting service.
		room, eve := directory.RoomName(directory.NewID("", false)), "guest-aaaaaaaaaaaaaaaa"
		remove := func(identity string) {
			a.call("RemoveParticipant", room, &livekit.RoomParticipantIdentity{Room: room, Identity: identity, RevokeTokenTs: time.Now().Unix()})
		}
		token, elsewhere := a.token(room, eve, time.Hour, true), a.token(victims, "bob", time.Hour, true)
		ann := a.join(a.token(room, "ann", time.Hour, true))
		a.join(token)
		time.Sleep(2 * time.Second)
		for i := range 1000 {
			remove(fmt.Sprint(eve, i))
		}
		remove(eve)
		time.Sleep(3 * time.Second)
		ann.Stays()
		renewed := ann.Token()
		a.c.Stop(a.c.Nodes[node])
		a.c.Restart(a.c.Nodes[node])
		time.Sleep(10 * time.Second)
		got := []string{a.outcome(token), a.outcome(renewed), a.outcome(elsewhere), a.outcome(a.token(room, eve, time.Hour, true))}
		if !slices.Equal(got, []string{"is refused", "publishes", "publishes", "publishes"}) {
			t.Errorf("the removed participant, one who stayed, another room's and a new token: %q", got)
		}
	})
}

// A host gives long metadata to one participant after another. The changes of another room must still reach all nodes,
// and the metadata of its participants must still be kept for their return.
func TestChangeFlood(t *testing.T) {
	fasttest.OnlyIfFull(t)
	synctest.Test(t, func(t *testing.T) {
		a := startApplication(t)
		change := func(room, identity string, size int) {
			p := a.join(a.token(room, identity, time.Hour, true))
			a.call("UpdateParticipant", room, &livekit.UpdateParticipantRequest{Room: room, Identity: identity, Metadata: strings.Repeat("x", size)})
			a.check(p.Close())
			time.Sleep(time.Second)
		}
		for i := range 135 {
			change("hog", fmt.Sprint("large", i), 500<<10)
		}
		for i := range 12 { // these fill what is left
			change("hog", fmt.Sprint("small", i), 48<<10)
		}
		before := a.c.Metrics(node)
		change(victims, "ann", 56<<10)
		after := a.c.Metrics(node)
		for _, table := range []string{"changes", "omitted"} {
			if name := fmt.Sprintf("maille_store_entries{table=%q}", table); after[name] != before[name]+1 {
				t.Errorf("%s: %v entries before another room's change, and %v after it", table, before[name], after[name])
			}
		}
	})
}
