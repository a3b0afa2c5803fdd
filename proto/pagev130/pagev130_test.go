package pagev130

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/testing/protocmp"

	"maille/proto/livekit"
)

func parse[M proto.Message](t *testing.T, m M, text string) M {
	t.Helper()
	if err := prototext.Unmarshal([]byte(text), m); err != nil {
		t.Fatal(err)
	}
	return m
}

func expect(t *testing.T, input string, got, want any) {
	t.Helper()
	if diff := cmp.Diff(want, got, protocmp.Transform()); diff != "" {
		t.Errorf("%s (-want +got):\n%s", input, diff)
	}
}

func TestRequests(t *testing.T) {
	request := func(text string) *livekit.SignalRequest { return parse(t, new(livekit.SignalRequest), text) }
	for old, current := range map[string]string{
		`subscription {track_sids: "TR_shared_audio" subscribe: true}`: `shared_audio {enabled: true}`,
		`subscription {track_sids: "TR_shared_audio"}`:                 `shared_audio {}`,
		`subscription {track_sids: "TR_full_roster" subscribe: true}`:  `full_roster {}`,
		`subscription {track_sids: "TR_undecodable:TR_1"}`:             `undecodable_video {track_sid: "TR_1"}`,
		`subscription {track_sids: "TR_1"}`:                            `subscription {track_sids: "TR_1"}`,
		`subscription {}`:                                              `subscription {}`,
		`sync_state {shared_audio: true}`:                              `sync_state {shared_audio: true}`,
	} {
		expect(t, old, UpgradeRequest(request(old)), []*livekit.SignalRequest{request(current)})
		expect(t, current, DowngradeRequest(request(current)), request(old))
	}
	const mixed = `subscription {track_sids: ["TR_shared_audio", "TR_1", "TR_shared_audio"] subscribe: true}`
	expect(t, mixed, UpgradeRequest(request(mixed)), []*livekit.SignalRequest{
		request(`shared_audio {enabled: true}`), request(`subscription {track_sids: "TR_1" subscribe: true}`),
	})
	expect(t, "a resume", UpgradeRequest(request(`sync_state {`+mixed+`}`)), []*livekit.SignalRequest{
		request(`sync_state {shared_audio: true subscription {track_sids: "TR_1" subscribe: true}}`),
	})
}

func TestResponses(t *testing.T) {
	response := func(text string) *livekit.SignalResponse { return parse(t, new(livekit.SignalResponse), text) }
	for _, tt := range []struct{ current, old, following string }{
		{current: `data_receipt {sequence: 7}`, old: `request_response {request_id: 7 message: "data"}`},
		{current: `join {server_info {region: "paris"}}`, old: `join {server_info {region: "paris"}}`},
		{
			current: `join {server_info {page_features {shared_audio: true}}}`,
			old:     `join {server_info {debug_info: "TR_shared_audio"}}`,
		},
		{
			current: `reconnect {server_info {page_features {
				shared_audio: true full_roster: true records_chat: true}}}`,
			old:       `reconnect {server_info {debug_info: "TR_shared_audio TR_full_roster"}}`,
			following: `request_response {message: "chat"}`,
		},
	} {
		m := response(tt.current)
		offered := Features(livekit.ServerInfoOf(m))
		following := DowngradeResponse(m)
		expect(t, tt.current, m, response(tt.old))
		expect(t, tt.current, following.GetRequestResponse(), response(tt.following).GetRequestResponse())
		offered.RecordsChat = false // debug_info does not list it
		expect(t, tt.old, Features(livekit.ServerInfoOf(m)), offered)
	}
}
