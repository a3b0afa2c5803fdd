package config

import (
	"strings"
	"testing"
)

const twoScopes = `
scopes:
  - {name: meet, keys: ["meet-*"], rooms: ["*-*-*-*-*"], sip_trunks: ["carrier-*"], max_rooms: 2}
  - {name: matrix, keys: [matrix], rooms: ["*"], webhook: {urls: "https://matrix.example.org/hook"}}
`

func TestScopeAllows(t *testing.T) {
	c, err := Parse("node.yaml", []byte(twoScopes))
	if err != nil {
		t.Fatal(err)
	}
	const uuid, hash = "0b0e4a3c-1f0a-4c55-9f0e-6d1c2b3a4f5e", "q1/Zx+0"
	for _, tc := range []struct {
		key, room string
		want      bool
	}{
		{"meet-2027", uuid, true},
		{"meet-2027", hash, false},
		{"matrix", hash, true},
		{"matrix", uuid, false}, // its pattern matches, but an earlier scope owns the room
		{"operator", uuid, true},
	} {
		if got := c.Scopes.Allows(tc.key, tc.room); got != tc.want {
			t.Errorf("Allows(%q, %q) = %v", tc.key, tc.room, got)
		}
	}
	meet, matrix := c.Scopes.OfKey("meet-1"), c.Scopes.OfKey("matrix")
	if !meet.AllowsTrunk("ST_1", "carrier-a") || meet.AllowsTrunk("ST_1", "pbx") || matrix.AllowsTrunk("ST_1", "carrier-a") {
		t.Error("a scope must use only the trunks that it lists")
	}
}

func TestInvalidScopes(t *testing.T) {
	for text, want := range map[string]string{
		`[{name: a, keys: k, room: r}]`:                                    `unknown key "room"`,
		`[{name: a, keys: k, rooms: r, max_rooms: many}]`:                  "invalid max_rooms",
		`[{name: a, keys: k}]`:                                             "at least one pattern",
		`[{name: a, keys: k, rooms: "*"}, {name: b, keys: l, rooms: b-*}]`: `rooms "b-*" already belong to "a"`,
		`[{name: a, keys: k, rooms: a}, {name: a, keys: l, rooms: b}]`:     "used twice",
		`[{name: a, keys: k, rooms: r, webhook: {urls: "ftp://x"}}]`:       "webhook.urls",
		`[{name: a, keys: k, rooms: r, webhook: {api_key: other}}]`:        "not one of the scope's keys",
	} {
		c, err := Parse("node.yaml", []byte("scopes: "+text))
		if err == nil {
			err = c.Validate()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestKeysAndPresetsOutsideScopes(t *testing.T) {
	const preset = "room: {room_configurations: {taped: {egress: {room: {file_outputs: [{filepath: a.mp4}]}}}}}\n"
	for _, tc := range []struct {
		file, warning string
		invalid       bool
	}{
		{preset, "", false},
		{"scopes: [{name: a, keys: [meat-*], rooms: [a]}]", `"meet-1" matches no scope`, false},
		{"scopes: [{name: a, keys: [meat-*], rooms: [a]}]\nunscoped_keys: [ops]", `"meet-1" matches no scope`, true},
		{"scopes: [{name: a, keys: [meat-*], rooms: [a]}]\nunscoped_keys: [meet-1]", "", false},
		{preset + "scopes: [{name: a, keys: [meet-*], rooms: [a]}]", `preset "taped"`, false},
		{preset + "scopes: [{name: a, keys: [meet-*], rooms: [a], presets: [tape*]}]", "", false},
	} {
		c := parseRunning(t, strongKey+tc.file)
		got, err := strings.Join(c.Warnings(), "\n"), c.Validate()
		if !strings.Contains(got, tc.warning) || tc.warning == "" && strings.Contains(got, "scope") || (err != nil) != tc.invalid {
			t.Errorf("%q: warnings %q, error %v", tc.file, got, err)
		}
	}
}
