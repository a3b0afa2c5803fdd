package label

import (
	"net/http"
	"net/netip"
	"testing"

	"maille/node/auth"
	"maille/node/config"
	"maille/node/signal"
	"maille/proto/livekit"
)

func TestAssign(t *testing.T) {
	labelled := &config.Config{
		TrustedProxies: config.Prefixes{netip.MustParsePrefix("10.0.0.1/32")},
		Usage: config.Usage{
			Attribute: "org", Values: config.ValuePatterns{"justice": {"*.justice.fr"}, "culture": nil},
			Networks: config.Networks{"interieur": {netip.MustParsePrefix("192.0.2.0/24"), netip.MustParsePrefix("10.0.0.0/8")}},
		},
	}
	const inside, outside, proxy = "192.0.2.7", "198.51.100.7", "10.0.0.1"
	org := func(value string) map[string]string { return map[string]string{"org": value} }
	for name, tt := range map[string]struct {
		claims                           auth.Claims
		requested                        map[string]string
		peer, forwarded, fromEntry, want string
	}{
		"the attribute precedes the network": {claims: auth.Claims{Attributes: org("dap.justice.fr")}, peer: inside, want: "justice"},
		"an unknown value":                   {claims: auth.Claims{Attributes: org("=1+1")}, peer: inside, want: "interieur"},
		"no match":                           {peer: outside, want: "other"},
		"an attribute of the join request":   {requested: org("culture"), peer: outside, want: "other"},
		"the request replaces the attribute": {claims: auth.Claims{Attributes: org("justice")}, requested: org("culture"), want: "justice"},
		"a refreshed token":                  {claims: auth.Claims{Session: new(auth.Session), Label: "other", Attributes: org("culture")}, peer: inside, want: "other"},
		"one of v1.4.0":                      {claims: auth.Claims{Session: new(auth.Session), Attributes: org("culture")}, peer: inside, want: "interieur"},
		"a move by v1.4.0":                   {claims: auth.Claims{Moved: true, Attributes: org("culture")}, peer: outside, want: "other"},
		"a label that is not configured":     {claims: auth.Claims{Label: "mine"}, fromEntry: "theirs", peer: outside, want: "other"},
		"the entry node's label":             {fromEntry: "interieur", want: "interieur"},
		"a forged header":                    {peer: outside, forwarded: inside, want: "other"},
		"a forged header behind the proxy":   {peer: proxy, forwarded: inside + ", " + outside, want: "other"},
		"an organisation's own proxy":        {peer: proxy, forwarded: "172.16.0.9, " + inside, want: "interieur"},
		"a proxy that forwards no address":   {peer: proxy, want: "other"},
	} {
		tt.claims.Identity, tt.claims.Video = "ann", &auth.Grants{RoomJoin: true, Room: "call", CanUpdateOwnMetadata: new(true)}
		j, err := signal.NewJoin("", &tt.claims, &livekit.JoinRequest{ParticipantAttributes: tt.requested})
		if err != nil {
			t.Fatal(err)
		}
		r, _ := http.NewRequest(http.MethodGet, "/rtc", nil)
		r.RemoteAddr = tt.peer + ":443"
		r.Header.Set("X-Forwarded-For", tt.forwarded)
		j.SetClient(r)
		if Assign(labelled, j, tt.fromEntry); j.Claims.Label != tt.want {
			t.Errorf("%s: %q, want %q", name, j.Claims.Label, tt.want)
		}
		if Assign(new(config.Config), j, tt.fromEntry); j.Claims.Label != "" {
			t.Errorf("%s: %q, although no labels are configured", name, j.Claims.Label)
		}
	}
}
