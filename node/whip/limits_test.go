package whip

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"maille/node/signal"
)

type refusingHost struct{}

func (refusingHost) Join(context.Context, *signal.Join) (signal.Session, error) {
	return nil, &signal.Error{Status: http.StatusTooManyRequests, Text: "too many joins"}
}

// Refused joins have no rate limit, and their clients never learn a session URL.
func TestRefusedSessionsAreNotRemembered(t *testing.T) {
	f := newFixture(t)
	f.cfg.Host = refusingHost{}
	for range 100 {
		if w := f.post("/whip/v1", f.obs()); w.Code != http.StatusTooManyRequests {
			t.Fatalf("HTTP %d: %s", w.Code, w.Body)
		}
	}
	if n := len(f.sessions) + len(f.byOwner) + len(f.ended); n != 0 {
		t.Errorf("%d entries are left", n)
	}
}

func TestRestartDoesNotMultiplyCredentials(t *testing.T) {
	text := newFixture(t).obs() + strings.Repeat("a=ice-ufrag:x\r\na=ice-pwd:x\r\n", 800)
	o, err := newOffer(text, true, false, codecs)
	if err != nil {
		t.Fatal(err)
	}
	long := fragment{strings.Repeat("u", 256), strings.Repeat("p", 256)}
	o.restart(long)
	again, err := newOffer(o.sdp.String(), true, false, codecs)
	if err != nil {
		t.Fatal("the room would refuse the restart:", err)
	}
	if got, err := again.sdp.Transport(); err != nil || got.Ufrag != long.ufrag || got.Password != long.pwd {
		t.Errorf("credentials %q and %q, %v", got.Ufrag, got.Password, err)
	}
}

// Of the restarts that name one ICE session, only the first finds it.
func TestConcurrentPatchesTakeTurns(t *testing.T) {
	f := newFixture(t)
	created := f.post("/whip/v1", f.obs()).Header()
	codes := make([]int, 8)
	var wg sync.WaitGroup
	for i := range codes {
		wg.Go(func() {
			body := fmt.Sprintf("a=ice-ufrag:try%d\r\na=ice-pwd:vw5LmwG4y/e6dPP/zAP9Gp5k\r\n", i)
			codes[i] = f.do(http.MethodPatch, created.Get("Location"), body, "Content-Type", fragmentType, "If-Match", created.Get("ETag")).Code
		})
	}
	wg.Wait()
	count := make(map[int]int)
	for _, code := range codes {
		count[code]++
	}
	if count[http.StatusOK] != 1 || count[http.StatusPreconditionFailed] != len(codes)-1 {
		t.Errorf("statuses %v", codes)
	}
}

// Neither a token nor the names of a participant select a session. Only its secret ID does.
func TestOnlyTheSessionURLControlsASession(t *testing.T) {
	f := newFixture(t)
	at := f.post("/whip/v1", f.obs()).Header().Get("Location")
	for _, id := range []string{"obs", "standup", "standup%00obs", "id", "id1/x"} {
		for _, method := range []string{http.MethodPatch, http.MethodDelete} {
			if w := f.do(method, "/whip/v1/paris/"+id, "", "Content-Type", fragmentType, "If-Match", "*"); w.Code != http.StatusNotFound {
				t.Errorf("%s %s: HTTP %d", method, id, w.Code)
			}
		}
	}
	if w := f.do(http.MethodPatch, at, "", "Content-Type", fragmentType, "If-Match", "*"); w.Code != http.StatusNoContent {
		t.Errorf("the session has ended: HTTP %d", w.Code)
	}
}
