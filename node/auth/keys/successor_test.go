package keys

import (
	"testing"
	"time"

	"maille/node/config"
	linkpb "maille/proto/link"
)

var (
	revokedAt = time.Unix(1_800_000_000, 0)
	oneApp    = config.Config{Keys: map[string]string{"old": "s"}}
	twoApps   = config.Config{Keys: map[string]string{"old": "s", "other": "s"}}
	scoped    = config.Config{Keys: twoApps.Keys, Scopes: config.Scopes{{Name: "meet", Keys: []string{"old*"}}}}
)

func addedAgo(age time.Duration) *linkpb.APIKey {
	return &linkpb.APIKey{Secret: "s", SinceMs: revokedAt.Add(-age).UnixMilli()}
}

func TestPresumedSuccessor(t *testing.T) {
	const year = 365 * 24 * time.Hour
	type entries = map[string]*linkpb.APIKey
	restored := addedAgo(time.Hour)
	restored.Restored = true
	for name, tt := range map[string]struct {
		config config.Config
		api    entries
		want   string
	}{
		"add, then withdraw":        {twoApps, entries{"new": addedAgo(time.Hour)}, "new"},
		"only another app's key":    {twoApps, nil, ""},
		"added long ago":            {twoApps, entries{"new": addedAgo(year)}, ""},
		"the only key left":         {oneApp, entries{"new": addedAgo(year)}, "new"},
		"two new keys":              {oneApp, entries{"a": addedAgo(time.Hour), "b": addedAgo(time.Minute)}, ""},
		"one replaces another key":  {twoApps, entries{"a": addedAgo(time.Hour), "b": addedAgo(time.Minute), "other": {Successor: new("a")}}, "b"},
		"older than the old key":    {oneApp, entries{"old": addedAgo(time.Minute), "a": addedAgo(time.Hour)}, ""},
		"restored":                  {twoApps, entries{"other": restored}, ""},
		"outside the old key scope": {scoped, entries{"new": addedAgo(time.Hour)}, ""},
		"in the old key's scope":    {scoped, entries{"new": addedAgo(time.Hour), "old2": addedAgo(time.Hour)}, "old2"},
	} {
		if got := (Set{API: tt.api}).presumedSuccessor(tt.config, "old", revokedAt); got != tt.want {
			t.Errorf("%s: %q, want %q", name, got, tt.want)
		}
	}
}

func TestSuccessorOfKeyRevokedByOlderRelease(t *testing.T) {
	for want, recorded := range map[string]*string{"new": nil, "": new("")} {
		s := Set{API: map[string]*linkpb.APIKey{
			"old": {State: linkpb.APIKey_CLOSED, SinceMs: revokedAt.UnixMilli(), Successor: recorded}, "new": addedAgo(time.Hour),
		}}
		s.fillSuccessors(twoApps)
		if got := s.apiKeys(twoApps.Keys)["old"].Successor; got != want {
			t.Errorf("successor %q, want %q", got, want)
		}
	}
}

func TestReplaced(t *testing.T) {
	for pair, ok := range map[[2]string]bool{{"old", "old2"}: true, {"old", "old"}: false, {"old", "other"}: false, {"old3", "old"}: false} {
		if entry, err := (Set{}).replaced(scoped, pair[0], pair[1]); (err == nil) != ok || ok && entry.GetSuccessor() != pair[1] {
			t.Errorf("%q: %v, %v", pair, entry, err)
		}
	}
}
