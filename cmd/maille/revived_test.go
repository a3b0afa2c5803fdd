package main

import (
	"strings"
	"testing"
	"time"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

func TestRestoreSaysWhatItRevives(t *testing.T) {
	later := time.Now().Add(time.Hour).UnixMilli()
	saved := state.New().WithEntries([]*meshpb.Entry{
		{Key: "signin/user/1", Value: []byte("hash"), Version: 1, ExpiresMs: later},
		{Key: "meet/share/meeting/item", Value: []byte("link"), Version: 1, ExpiresMs: later},
	})
	for flags, want := range map[revocationFlags]string{
		{}: "sign-ins: 1\n  share links: 1\n" +
			"To end sign-ins and share links, add: --end-sign-ins --end-share-links\n",
		{signIns: true}: "sign-ins: 0\n  share links: 1\nTo end sign-ins and share links, add: --end-share-links\n",
		{true, true}:    "sign-ins: 0\n  share links: 0\nAsk owners",
	} {
		var out strings.Builder
		flags.warn(&out, saved, "would make", "add")
		if !strings.Contains(out.String(), want) {
			t.Errorf("with%s:%s", flags, &out)
		}
	}
	var out strings.Builder
	revocationFlags{}.warn(&out, state.New(), "would make", "add")
	if out.Len() > 0 {
		t.Errorf("without the meeting service:%s", &out)
	}
}
