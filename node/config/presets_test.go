package config

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/proto/livekit"
)

func TestPresets(t *testing.T) {
	c, err := Parse("x.yaml", []byte(`
room:
  room_configurations:
    webinar:
      maxParticipants: 500
      emptytimeout: 3600 # as LiveKit's server reads it
      metadata: 12
      sync_streams: true
      agents: [{agent_name: subtitles, attributes: {lang: fr}}]
      egress:
        participant: {file_outputs: [{file_type: OGG, filepath: a.ogg, s3: {bucket: b, secret: "1234"}}]}
      tags: {maille.regions: "paris,lyon"}
    empty: {}
`))
	if err != nil {
		t.Fatal(err)
	}
	want := &livekit.RoomConfiguration{
		MaxParticipants: 500, EmptyTimeout: 3600, Metadata: "12", SyncStreams: true,
		Agents: []*livekit.RoomAgentDispatch{{AgentName: "subtitles", Attributes: map[string]string{"lang": "fr"}}},
		Egress: &livekit.RoomEgress{Participant: &livekit.AutoParticipantEgress{FileOutputs: []*livekit.EncodedFileOutput{{
			FileType: livekit.EncodedFileType_OGG, Filepath: "a.ogg", Output: &livekit.EncodedFileOutput_S3{S3: &livekit.S3Upload{Bucket: "b", Secret: "1234"}},
		}}}},
		Tags: map[string]string{"maille.regions": "paris,lyon"},
	}
	if got := c.Room.Presets["webinar"]; !proto.Equal(got, want) {
		t.Errorf("got %v\nwant %v", got, want)
	}
	if got := c.Room.Presets["empty"]; got == nil || !proto.Equal(got, new(livekit.RoomConfiguration)) {
		t.Errorf("a preset without settings: %v", got)
	}
}

// Errors name the location but never the value, which may be secret.
func TestInvalidPresets(t *testing.T) {
	for preset, want := range map[string]string{
		"{max_participant: 5}":                             `unknown key "max_participant"; did you mean "max_participants"?`,
		"{max_participants: hush}":                         `must have a number in "webinar.max_participants"`,
		"{max_participants: -1}":                           `invalid value in "webinar"`,
		"{sync_streams: hush}":                             `must have true or false in "webinar.sync_streams"`,
		"{agents: hush}":                                   `must have a list in "webinar.agents"`,
		"{agents: [hush]}":                                 `must have a map of settings in "webinar.agents"`,
		"{metadata: [hush]}":                               `must have a single value in "webinar.metadata"`,
		"{tags: {a: [hush]}}":                              `must have a single value in "webinar.tags.a"`,
		"{egress: {room: {layout: []}}}":                   `must have a single value in "webinar.egress.room.layout"`,
		"{egress: {participant: {preset: hush}}}":          `unknown enum value in "webinar.egress.participant.preset"`,
		"{max_playout_delay: 50000}":                       "playout delay that must be between 0 and 40950",
		"{min_playout_delay: 200, max_playout_delay: 100}": "maximum below its minimum",
		`{tags: {maille.regions: "Paris"}}`:                `region "Paris"`,
	} {
		c, err := Parse("x.yaml", []byte("room:\n  room_configurations:\n    webinar: "+preset+"\n"))
		if err == nil {
			err = c.Validate()
		}
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s: %v, want %q", preset, err, want)
		}
	}
}

func TestDevAddsItsKeys(t *testing.T) {
	c := valid()
	c.Bind, c.Advertise, c.Keys = "127.0.0.1", "127.0.0.1", nil
	if err := c.Validate(); err == nil || !strings.Contains(err.Error(), "keys is not set") {
		t.Errorf("without keys: %v", err)
	}
	c.Dev = true
	if err := c.Validate(); err != nil || c.APIKeys()[auth.DevKey] != auth.DevSecret {
		t.Errorf("dev: %v, keys %v", err, c.APIKeys())
	}
	c.Keys = map[string]string{"APIa": strings.Repeat("a", 32)}
	if got := c.APIKeys(); len(got) != 2 || got[auth.DevKey] != auth.DevSecret || len(c.Keys) != 1 {
		t.Errorf("dev with a key: %v", got)
	}
	if c.WebhookKey() != "APIa" {
		t.Errorf("%s signs", c.WebhookKey())
	}
}

func TestCheckDev(t *testing.T) {
	c, err := Parse("x.yaml", Sample())
	if err == nil {
		err = c.CheckDev()
	}
	if err != nil {
		t.Errorf("the sample file: %v", err)
	}
	if c, err = Parse("x.yaml", []byte("name: a\nports:\n  signal: 80\nwebhook: {urls: http://127.0.0.1/}\nturn: {udp_port: 3478}\nrecord: {longest_s: 5}\n")); err != nil {
		t.Fatal(err)
	}
	err = c.CheckDev()
	for _, want := range []string{"x.yaml:1: name only applies to maille serve: maille dev names each node", "x.yaml:3: ports.signal only applies to maille serve"} {
		if err == nil || !strings.Contains(err.Error(), want) || strings.Count(err.Error(), "\n") != 1 {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
