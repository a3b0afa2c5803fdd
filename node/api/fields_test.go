package api

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/proto/livekit"
)

func summarize(in *inspection) string {
	if in.refusal != nil {
		path, _, _ := strings.Cut(status.Convert(in.refusal).Message(), " ")
		return fmt.Sprint(status.Code(in.refusal), " ", strings.TrimSuffix(path, ":"))
	}
	var paths []string
	for _, f := range in.ignored {
		paths = append(paths, f.path)
	}
	return strings.Join(paths, " ")
}

func TestInspectJSON(t *testing.T) {
	type composite = livekit.RoomCompositeEgressRequest
	for _, tc := range []struct {
		request    proto.Message
		json, want string
	}{
		{new(livekit.CreateRoomRequest), `{"name":"a","emptyTimeout":1,"max_participants":2,"tags":{"any":"key"},"nodeId":"","future":null}`, ""},
		{new(livekit.CreateRoomRequest), `{"nodeId":"n","maxParticipant":2,"rtmp://host/key":1e999}`, "maxParticipant ? node_id"},
		{new(livekit.CreateRoomRequest), `{"agents":[{"x":1},{"x":2,"restartPolicy":"SOON"}]}`, "agents.x agents.restart_policy"},
		{new(composite), `{"file_outputs":[{}]}`, ""},
		{new(composite), `{"file":{"disable_manifest":true,"s3":{"proxy":{"password":"p"}}}}`, "file.s3.proxy"},
		{new(composite), `{"advanced":{"audio_frequency":48000,"depth":24,"video_codec":"H264_MAIN"}}`, ""},
		{new(composite), `{"advanced":{"audio_frequency":44100,"audio_codec":"AC_MP3","key_frame_interval":4}}`, ""},
		{new(composite), `{"advanced":{"video_codec":"VP8"}}`, "advanced.video_codec=VP8"},
		{new(composite), `{"advanced":{"depth":30}}`, "advanced.depth"},
		{new(composite), `{"advanced":{"video_quality":20,"audio_quality":5}}`, "advanced.audio_quality advanced.video_quality"},
		{new(composite), `{"audio_mixing":7}`, "audio_mixing"},
		{new(composite), `{"file_outputs":[{},{"gcp":{"credentials":"c"}}]}`, "Unimplemented file_outputs.gcp"},
		{new(composite), `{"file_outputs":[{"file_type":"MCAP"}]}`, "Unimplemented file_outputs.file_type=MCAP"},
		{new(livekit.CreateIngressRequest), `{"video":{"options":{"video_codec":"VP8"}}}`, ""},
		{new(livekit.StartEgressRequest), `{"media":{"audio":{"routes":[{"participantKind":"SIP","exclude":true},{"participant_kind":4,"channel":1}]}}}`, ""},
		{new(livekit.StartEgressRequest), `{"media":{"audio":{"routes":[{"participantKind":"SIP","excluded":true}]}}}`, "InvalidArgument media.audio.routes.excluded"},
		{new(livekit.UpdateParticipantRequest), `{"permission":{"canPublishSources":["microphone"]}}`, "InvalidArgument permission.can_publish_sources"},
		{new(livekit.CreateSIPInboundTrunkRequest), `{"trunk":{"media":{"encryption":"REQUIRE"}}}`, "InvalidArgument trunk.media.encryption"},
		{new(livekit.CreateSIPParticipantRequest), `{"ringingTimeout":"5s","krispEnabled":false}`, ""},
	} {
		if err := decode(jsonType, []byte(tc.json), tc.request); err != nil {
			t.Fatal(err)
		}
		if got := summarize(inspect(tc.request, []byte(tc.json))); got != tc.want {
			t.Errorf("%s: %q, want %q", tc.json, got, tc.want)
		}
	}
}

func TestInspectProtobuf(t *testing.T) {
	unknown := protowire.AppendString(protowire.AppendTag(nil, 99, protowire.BytesType), "value")
	agent, route := new(livekit.RoomAgentDispatch), new(livekit.AudioRoute)
	agent.ProtoReflect().SetUnknown(unknown)
	route.ProtoReflect().SetUnknown(unknown)
	for want, request := range map[string]proto.Message{
		"agents.#99":                 &livekit.CreateRoomRequest{Agents: []*livekit.RoomAgentDispatch{agent}},
		"InvalidArgument routes.#99": &livekit.AudioConfig{Routes: []*livekit.AudioRoute{route}},
	} {
		if got := summarize(inspect(request, nil)); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestFieldsOfCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		log, verifier, served := slog.New(slog.NewTextHandler(&out, nil)), auth.Verifier{Keys: map[string]string{key: secret}}, 0
		fields := NewFields(log)
		h := New(Config{
			Verify: verifier.Verify, Log: log, Fields: fields,
			CheckAutoEgress: func(*livekit.RoomEgress) error { return status.Error(codes.InvalidArgument, "no output") },
			Services: []map[string]Method{{"RoomService/CreateRoom": NewMethod(RoomCreate, func(context.Context, *livekit.CreateRoomRequest) (*livekit.Room, error) {
				served++
				return new(livekit.Room), nil
			})}},
		})
		call := func(body string, want int) {
			t.Helper()
			r, w := httptest.NewRequestWithContext(t.Context(), http.MethodPost, Prefix+"livekit.RoomService/CreateRoom", strings.NewReader(body)), httptest.NewRecorder()
			r.Header.Set("Content-Type", jsonType)
			r.Header.Set("Authorization", "Bearer "+token(t, &auth.Grants{RoomCreate: true}))
			if h.ServeHTTP(w, r); w.Code != want {
				t.Errorf("%s: %d %s, want %d", body, w.Code, w.Body, want)
			}
		}
		for range 2 {
			call(`{"future":"hunter2"}`, http.StatusOK)
			call(`{"future":"hunter2"}`, http.StatusOK)
			time.Sleep(fieldLogInterval)
		}
		call(`{"egress":{"tracks":{"azure":{"accountKey":"hunter2"}}}}`, http.StatusNotImplemented)
		call(`{"egress":{"room":{}}}`, http.StatusBadRequest)
		if n := fields.Counts(); served != 4 || n["ignored"] != 4 || n["refused"] != 1 {
			t.Errorf("%d calls were served, and the counts are %v", served, n)
		}
		fields.Token(&auth.Claims{RoomConfig: []byte(`{"maxParticipant":2,"egress":{"tracks":{"gcp":{"credentials":"hunter2"}}}}`)})
		for text, want := range map[string]int{"field=future": 2, "field=maxParticipant": 1, "egress.tracks.gcp is not supported": 1, "hunter2": 0} {
			if got := strings.Count(out.String(), text); got != want {
				t.Errorf("%q is logged %d times, want %d:\n%s", text, got, want, &out)
			}
		}
		out.Reset()
		for i := range 2 * fieldLogLimit {
			fields.report("a", []finding{{path: fmt.Sprint(i)}})
		}
		if n := strings.Count(out.String(), "\n"); n > fieldLogLimit {
			t.Errorf("%d lines in one interval", n)
		}
	})
}
