package integration

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node"
)

func TestLogoutAtTheProviderEndsTheCallOnAnotherNode(t *testing.T) {
	for _, named := range []string{"sub sid", "sid", "sub"} {
		t.Run(named, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startWithSignIn(t, 7310, func(*node.Options) {}, "paris", "lyon")
				host := c.visit("paris", "Odile", "").signIn()
				link := host.owns("colleagues")
				host.enters("host")
				irene := c.visit("lyon", "Irene", link).signIn().enters("user")
				time.Sleep(2 * time.Second) // her room's next regular check is then 8 s away

				sent := time.Now()
				c.logOutAtProvider("paris", "Irene", strings.Fields(named)...)
				irene.Ends("PARTICIPANT_REMOVED DISCONNECT")
				if took := time.Since(sent); took > time.Second {
					t.Errorf("the call lasted another %v", took)
				}
				irene.tokensFail()
				irene.expect("bad_pass", "GET files", nil)
				host.Stays()

				time.Sleep(time.Second)
				irene.signIn().enters("user").Stays()
			})
		})
	}
}
