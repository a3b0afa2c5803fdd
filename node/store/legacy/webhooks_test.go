package legacy

import (
	"crypto/sha256"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/protobuf/encoding/protojson"

	"maille/bench/sim"
	"maille/node/auth"
	"maille/node/config"
	"maille/node/feature"
	"maille/node/webhook"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const hookURL = "http://meet:80/hook"

// hookFixture adds outboxes and a backend to a fixture. The backend is down at first.
type hookFixture struct {
	*fixture
	host  *sim.Host
	hooks map[string]*hookNode

	mu       sync.Mutex // guards the fields below
	up       bool
	accepted []string // event IDs
}

type hookNode struct {
	events  feature.Events
	service *webhook.Service
	mirror  *Webhooks
}

func runHooks(t *testing.T, test func(*testing.T, *hookFixture)) {
	run(t, func(t *testing.T, base *fixture) {
		network := sim.New(1)
		defer network.Close()
		f := &hookFixture{fixture: base, host: network.Host("nodes", "", "10.0.0.1"), hooks: make(map[string]*hookNode)}
		ln, err := network.Host("meet", "", "10.1.0.1").Listen("tcp", ":80")
		f.must(err)
		server := &httptest.Server{Listener: ln, Config: &http.Server{Handler: f}}
		server.Start()
		defer server.Close()
		defer func() {
			for name := range f.hooks {
				f.stopHooks(name)
			}
		}()
		test(t, f)
	})
}

func (f *hookFixture) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	e := new(livekit.WebhookEvent)
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.up || protojson.Unmarshal(body, e) != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	f.accepted = append(f.accepted, e.Id)
}

func (f *hookFixture) startHooks(name string) {
	n, h := f.open(name), new(hookNode)
	keys := map[string]string{"APIa": "a-secret-of-at-least-32-characters"}
	var err error
	h.service, err = webhook.New(feature.Deps{
		Config: config.Config{DataDir: n.bridge.cfg.Dir, Keys: keys, Webhook: config.Webhook{URLs: []string{hookURL}}},
		Log:    slog.New(slog.DiscardHandler), Net: f.host, Cluster: n.Cluster, Raft: n, Events: &h.events, Keys: &auth.Verifier{Keys: keys},
		Problems: func(func() []*adminpb.Problem) {}, Metrics: func(...prometheus.Collector) {},
	})
	f.must(err)
	h.mirror = NewWebhooks(n.bridge, h.service)
	f.hooks[name] = h
	n.bridge.Start()
	h.service.Start()
	h.mirror.Start()
	n.Start()
	time.Sleep(time.Second)
}

func (f *hookFixture) stopHooks(name string) {
	f.must(f.hooks[name].mirror.Close())
	f.must(f.hooks[name].service.Close())
	delete(f.hooks, name)
	f.stop(name)
}

func (f *hookFixture) publish(node, id string) {
	f.hooks[node].events.Publish(&livekit.WebhookEvent{Event: "room_started", Id: id, Room: &livekit.Room{Name: "standup"}})
}

// expectAfter brings the backend up, waits for d, and checks which events the backend has accepted.
func (f *hookFixture) expectAfter(d time.Duration, want ...string) {
	f.t.Helper()
	f.mu.Lock()
	f.up = true
	f.mu.Unlock()
	time.Sleep(d)
	f.mu.Lock()
	defer f.mu.Unlock()
	if !slices.Equal(f.accepted, want) {
		f.t.Errorf("the backend accepted %q, want %q", f.accepted, want)
	}
}

// oldValue returns a webhook entry's value as the format 1 releases write it.
func oldValue(id string, at time.Time) string {
	sum := sha256.Sum256([]byte(hookURL))
	return fmt.Sprintf(`{"target":"%x","room":"standup","id":%q,"event":"room_started","at":%d}`+"\n"+
		`{"event":"room_started","room":{"name":"standup"},"id":%[2]q,"createdAt":"%[4]d"}`, sum[:8], id, at.UnixNano(), at.Unix())
}

// doneValue returns the value that marks an entry as done.
func doneValue(value string) string { return value[:strings.IndexByte(value, '\n')+1] }

// writeHook writes an entry on behalf of the node named brest. An empty value deletes the entry.
func (o *oldNode) writeHook(key, value string) {
	o.mu.Lock()
	o.entries[key] = &meshpb.Entry{
		Key: key, Value: []byte(value), Deleted: value == "", Node: "brest",
		Version: time.Now().UnixNano(), ExpiresMs: time.Now().Add(time.Hour).UnixMilli(),
	}
	o.mu.Unlock()
	o.channel.Broadcast(key)
	time.Sleep(100 * time.Millisecond)
}

// hookValues returns the values of the webhook entries that the node has received, by key.
func (o *oldNode) hookValues() map[string]string {
	o.mu.Lock()
	defer o.mu.Unlock()
	out := make(map[string]string)
	for key, e := range o.entries {
		if isLocal(e) {
			out[key] = string(e.Value)
		}
	}
	return out
}

func TestEventsAreMirroredAndMarkedDone(t *testing.T) {
	runHooks(t, func(t *testing.T, f *hookFixture) {
		old := f.startOld("brest")
		key := webhookRun("paris", time.Now()) + "1"
		f.startHooks("paris")
		f.startHooks("lyon")
		value := oldValue("EV_1", time.Now())
		f.publish("paris", "EV_1")
		time.Sleep(time.Second)
		if got, want := old.hookValues(), map[string]string{key: value}; !reflect.DeepEqual(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
		f.expectAfter(time.Minute, "EV_1")
		if got := old.hookValues()[key]; got != doneValue(value) {
			t.Errorf("%q after delivery", got)
		}
		value = oldValue("EV_2", time.Now())
		f.publish("paris", "EV_2")
		f.expectAfter(time.Second, "EV_1", "EV_2")
		if got, want := old.hookValues(), map[string]string{key: doneValue(value)}; !reflect.DeepEqual(got, want) {
			t.Errorf("%q, want the key reused: %q", got, want)
		}
	})
}

// An older node delivers EV_2, and belatedly marks EV_1 as done under the key that now holds EV_3. EV_3 must still be
// delivered.
func TestOldNodeFinishesEvents(t *testing.T) {
	runHooks(t, func(t *testing.T, f *hookFixture) {
		old := f.startOld("brest")
		run, first := webhookRun("paris", time.Now()), oldValue("EV_1", time.Now())
		f.startHooks("paris")
		f.startHooks("lyon")
		for _, id := range []string{"EV_2", "EV_3", "EV_4"} {
			f.publish("paris", id)
			time.Sleep(time.Second)
		}
		old.writeHook(run+"1", doneValue(old.hookValues()[run+"1"]))
		old.writeHook(run+"2", doneValue(first))
		old.writeHook(run+"3", "")
		f.expectAfter(time.Minute, "EV_3")
	})
}

func TestEntriesOfEarlierRunsAreAdopted(t *testing.T) {
	runHooks(t, func(t *testing.T, f *hookFixture) {
		old := f.startOld("brest")
		f.start("paris") // stores the entries as an older release would
		for i := range 3 {
			old.writeHook(fmt.Sprint("webhook/paris/mf3k2a9c/", 3-i), oldValue(fmt.Sprint("EV_", i+1), time.Now()))
		}
		f.stop("paris")
		f.startHooks("paris")
		f.publish("paris", "EV_4")
		old.writeHook("webhook/paris/mf3k2a9c/3", doneValue(old.hookValues()["webhook/paris/mf3k2a9c/3"]))
		f.expectAfter(webhook.RestartHold - 2*time.Second)
		f.expectAfter(2*time.Second, "EV_2", "EV_3", "EV_4")
		for key, value := range old.hookValues() {
			if value != doneValue(value) {
				t.Errorf("%s is not done", key)
			}
		}
	})
}

// An event that is in both outbox.db and shared.db is delivered only once.
func TestMirroredEventIsSentOnceAfterRestart(t *testing.T) {
	runHooks(t, func(t *testing.T, f *hookFixture) {
		f.startHooks("paris")
		f.publish("paris", "EV_1")
		f.stopHooks("paris")
		f.startHooks("paris")
		f.expectAfter(time.Minute, "EV_1")
	})
}

func TestEntriesOfFailedNodeAreAdopted(t *testing.T) {
	for name, tc := range map[string]struct {
		before func(*hookFixture)
		after  time.Duration
		want   []string
	}{
		"too early":                {func(*hookFixture) {}, takeoverDelay - time.Second, nil},
		"by the successor":         {func(*hookFixture) {}, takeoverDelay + 3*time.Second, []string{"EV_1", "EV_2"}},
		"an old node is successor": {func(f *hookFixture) { f.startOld("agen") }, time.Minute, nil},
		"at the switch":            {func(f *hookFixture) { time.Sleep(time.Second); f.switchFormat("lyon", "paris") }, 3 * time.Second, []string{"EV_1", "EV_2"}},
	} {
		t.Run(name, func(t *testing.T) {
			runHooks(t, func(t *testing.T, f *hookFixture) {
				old := f.startOld("brest")
				f.startHooks("paris")
				f.startHooks("lyon")
				old.writeHook("webhook/brest/mf3k2a9c/2", oldValue("EV_1", time.Now()))
				old.writeHook("webhook/brest/mf3k2a9c/1", oldValue("EV_2", time.Now()))
				f.expectAfter(time.Minute) // nothing is sent: brest is alive and still owns these events
				f.Stop("brest")
				tc.before(f)
				f.expectAfter(tc.after, tc.want...)
			})
		})
	}
}

// agen is first in order, so it has taken over the events of brest. Losing it briefly must not duplicate them.
func TestBriefOutageCausesNoSecondAdoption(t *testing.T) {
	runHooks(t, func(t *testing.T, f *hookFixture) {
		f.startOld("agen")
		old := f.startOld("brest")
		f.startHooks("lyon")
		old.writeHook("webhook/brest/mf3k2a9c/1", oldValue("EV_1", time.Now()))
		f.Stop("brest")
		f.expectAfter(time.Minute)
		f.Cut("agen", "lyon")
		f.expectAfter(takeoverDelay - time.Second)
		f.expectAfter(3*time.Second, "EV_1")
	})
}

func TestMirrorKeepsOldLimits(t *testing.T) {
	runHooks(t, func(t *testing.T, f *hookFixture) {
		f.startHooks("paris")
		for i := range maxMirroredInRoom + 1 {
			f.publish("paris", fmt.Sprint("EV_", i))
		}
		for i := range 9 {
			f.hooks["paris"].events.Publish(&livekit.WebhookEvent{
				Event: "room_started", Id: "EV", Room: &livekit.Room{Name: fmt.Sprint(i), Metadata: strings.Repeat("m", 1<<20)},
			})
		}
		time.Sleep(time.Millisecond)
		entries, waiting := len(f.nodes["paris"].bridge.List(localPrefix)), f.hooks["paris"].service.Stats().Waiting
		if entries != maxMirroredInRoom+7 || waiting != maxMirroredInRoom+10 {
			t.Errorf("%d entries for %d events", entries, waiting)
		}
	})
}

func TestWebhookKeys(t *testing.T) {
	if key := webhookRun("paris.1", time.UnixMilli(1_800_000_000_000)) + "17"; key != "webhook/paris.1/mywpiww0/17" || webhookNode(key) != "paris.1" {
		t.Errorf("%s of node %s", key, webhookNode(key))
	}
}

func FuzzDecodeWebhook(f *testing.F) {
	f.Add([]byte(oldValue("EV_1", time.Unix(1, 0))))
	f.Add([]byte(`{"target":"t","room":"EG_1","id":"EV_1","at":1,"url":"http://own","key":"APIb"}` + "\n"))
	f.Fuzz(func(t *testing.T, value []byte) {
		e, err := decodeWebhook(value)
		if err != nil {
			return
		}
		if again, err := decodeWebhook(encodeWebhook(e, e.Body)); err != nil || !reflect.DeepEqual(again, e) {
			t.Fatalf("%v, want %v: %v", again, e, err)
		}
	})
}
