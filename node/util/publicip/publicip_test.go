package publicip

import (
	"context"
	"net"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/pion/stun/v4"
)

func TestDiscover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lost := false
		dial := func(_ context.Context, server string) (net.Conn, error) {
			near, far := net.Pipe()
			silent := server == "silent:3478" || server == "lossy:3478" && !lost
			lost = lost || server == "lossy:3478"
			go func() {
				request := &stun.Message{Raw: make([]byte, datagramSize)}
				if _, err := far.Read(request.Raw); err != nil || request.Decode() != nil || silent {
					return
				}
				ip := net.IPv4(192, 0, 2, 7)
				if server == "wrong:3478" {
					ip = net.IPv4zero
				}
				_, _ = far.Write([]byte("noise"))
				_, _ = far.Write(stun.MustBuild(stun.TransactionID, stun.BindingSuccess, &stun.XORMappedAddress{IP: net.IPv4(192, 0, 2, 66)}).Raw)
				_, _ = far.Write(stun.MustBuild(request, stun.BindingSuccess, &stun.XORMappedAddress{IP: ip}).Raw)
			}()
			return near, nil
		}
		ip, err := Discover(t.Context(), dial, []string{"silent:3478", "wrong:3478", "lossy:3478"})
		if err != nil || ip.String() != "192.0.2.7" {
			t.Errorf("got %v, %v", ip, err)
		}
		_, err = Discover(t.Context(), dial, []string{"silent:3478", "wrong:3478"})
		if err == nil || !strings.Contains(err.Error(), "wrong:3478: the answer") {
			t.Errorf("got %v", err)
		}
	})
}
