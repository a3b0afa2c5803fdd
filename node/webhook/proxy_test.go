package webhook

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"maille/node/limits/destination"
	"maille/node/util/httpclient"
)

func TestOutboundProxyKeepsDestinationRules(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { w.Header().Set("Target", r.RequestURI) }))
	defer server.Close()
	t.Setenv("NO_PROXY", "unused.example")
	toServer := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
	}
	s := &Service{proxy: httpclient.Through(server.URL), destinations: destination.Policy{Allow: []netip.Prefix{netip.MustParsePrefix("192.0.2.1/32")}}}
	s.client, s.restricted = newClient(nil, toServer, s.proxy), newClient(nil, s.destinations.Guard(toServer), nil)
	defer s.client.CloseIdleConnections()
	for _, tt := range []struct {
		url               string
		requested, denied bool
	}{{"http://192.0.2.2/", false, false}, {"http://192.0.2.1/", true, false}, {"http://192.0.2.2/", true, true}, {server.URL, true, true}} {
		r, _ := http.NewRequest("POST", tt.url, nil)
		resp, err := s.do(r, tt.requested)
		if destination.IsDenied(err) != tt.denied || !tt.denied && (err != nil || resp.Header.Get("Target") != tt.url) {
			t.Errorf("%+v: %v, %v", tt, resp, err)
		}
	}
}
