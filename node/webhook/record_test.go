package webhook

import (
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/proto/livekit"
)

func TestRecordRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := record{
			Target: targetID(rapid.String().Draw(t, "url")), Room: rapid.String().Draw(t, "room"), ID: "EV_1",
			At: rapid.Int64().Draw(t, "at"), body: rapid.SliceOf(rapid.Byte()).Draw(t, "body"),
		}
		value, err := want.encode()
		if err != nil {
			t.Fatal(err)
		}
		got, err := decode(value)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%v, want %v: %v", got, want, err)
		}
	})
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte("{\"at\":1}\n{}"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := decode(b); err == nil {
			if _, err := r.encode(); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestKeys(t *testing.T) {
	run := runOf("paris.1", time.UnixMilli(1_800_000_000_000))
	if key := keyOf(run, 17); key != "webhook/paris.1/mywpiww0/17" || runIn(key) != run || nodeOf(run) != "paris.1" {
		t.Errorf("%s: run %s of node %s", key, runIn(key), nodeOf(run))
	}
	for _, key := range []string{"", "webhook/", "egress/paris/1/2"} {
		if got := runIn(key); got != "" {
			t.Errorf("%q is of run %q", key, got)
		}
	}
}

func TestRoomOf(t *testing.T) {
	for want, e := range map[string]*livekit.WebhookEvent{
		"a": {Room: &livekit.Room{Name: "a"}}, "EG_1": {EgressInfo: &livekit.EgressInfo{EgressId: "EG_1", RoomName: "b"}},
		"c": {Job: &livekit.Job{Room: &livekit.Room{Name: "c"}}}, "EV_1": {Id: "EV_1"},
	} {
		if got := roomOf(e); got != want {
			t.Errorf("%v is of room %q", e, got)
		}
	}
}
