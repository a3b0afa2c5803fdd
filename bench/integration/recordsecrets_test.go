package integration

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"maille/node"
	"maille/node/auth"
	"maille/node/config"
	"maille/proto/livekit"
)

// A marker is planted in every secret part of egress requests, and in all that a server named in them answers. It must
// not come back anywhere.
func TestRecordingSecretsStayHidden(t *testing.T) {
	const marker = "PLANTED"
	auditDir := t.TempDir()
	var seen, hooks logBuffer
	synctest.Test(t, func(t *testing.T) {
		c := start(t, 341, 20*time.Millisecond, func(o *node.Options) {
			o.Log, o.Config.Audit.Dir = slog.New(slog.NewTextHandler(&seen, &slog.HandlerOptions{Level: slog.LevelDebug})), auditDir
		}, "paris")
		ln, err := c.Net.Host("inner", "paris", "10.2.0.1").Listen("tcp", ":80")
		check(t, err)
		server := &httptest.Server{Listener: ln, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.String() == "/hook/"+marker+"?token="+marker:
				_, _ = io.Copy(&hooks, r.Body)
			case strings.HasPrefix(r.URL.Path, "/banner"):
				conn, _, _ := http.NewResponseController(w).Hijack()
				_, _ = io.WriteString(conn, marker+"\r\n")
				_ = conn.Close()
			default:
				http.Error(w, marker, http.StatusBadRequest)
			}
		})}}
		server.Start()
		defer server.Close()

		plant := func(url string) string { return strings.ReplaceAll(url, "*", marker) }
		webhooks := []*livekit.WebhookConfig{
			{Url: plant("http://10.2.0.1/hook/*?token=*"), SigningKey: apiKey}, {Url: plant("http://10.2.0.1/banner/*")}, {Url: plant("http://10.2.0.1:81/?*")},
		}
		store := c.bucket().upload
		s3 := func(endpoint string) *livekit.S3Upload {
			u := proto.CloneOf(store)
			u.Endpoint, u.AccessKey, u.Secret, u.SessionToken, u.AssumeRoleExternalId = plant(endpoint), marker, marker, marker, marker
			const passwordField = 3 // in LiveKit's schema
			u.Proxy = new(livekit.ProxyConfig)
			u.Proxy.ProtoReflect().SetUnknown(protowire.AppendString(protowire.AppendTag(nil, passwordField, protowire.BytesType), marker))
			return u
		}
		working := strings.Replace(store.Endpoint, "//", "//ann:*@", 1)

		api := c.backend("paris", &auth.Grants{RoomRecord: true, RoomCreate: true, RoomList: true})
		call := func(want, method string, request, response proto.Message) {
			t.Helper()
			if code := api.call(method, request, response); code != want {
				t.Errorf("%s: got %q, want %q", method, code, want)
			}
			raw, _ := proto.Marshal(response)
			fmt.Fprintf(&seen, "%s: %q %s\n", method, raw, api.lastMessage)
		}
		auto := &livekit.RoomEgress{
			Tracks: &livekit.AutoTrackEgress{Output: &livekit.AutoTrackEgress_S3{S3: s3(working)}},
			Room:   &livekit.RoomCompositeEgressRequest{StreamOutputs: []*livekit.StreamOutput{{Urls: []string{plant("rtmp://ann:*@10.2.0.1/app/*")}}}},
		}
		call("invalid_argument", "RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "standup", Egress: auto}, new(livekit.Room))
		auto.Room = nil
		call("", "RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "standup", Egress: auto}, new(livekit.Room))
		track := c.Join("paris", "standup", "ann").PublishAudio(20).Info.Sid
		for endpoint, want := range map[string]string{working: "", "http://10.2.0.1": "failed_precondition", "http://ann:*@10.2.0.1?*": "invalid_argument"} {
			call(want, "Egress/StartTrackEgress", &livekit.TrackEgressRequest{RoomName: "standup", TrackId: track, Webhooks: webhooks, Output: &livekit.TrackEgressRequest_File{
				File: &livekit.DirectFileOutput{Output: &livekit.DirectFileOutput_S3{S3: s3(endpoint)}},
			}}, new(livekit.EgressInfo))
		}
		for url, want := range map[string]string{
			"ws://ann:*@10.2.0.1/listen/*?token=*&*#*": "", "ws://10.2.0.1/banner?token=*": "", "ws://10.2.0.1:81/*": "",
			"ws://ann:*/@10.2.0.1": "invalid_argument", "srt://10.2.0.1:1?passphrase=*#*": "invalid_argument",
		} {
			call(want, "Egress/StartTrackEgress", &livekit.TrackEgressRequest{
				RoomName: "standup", TrackId: track, Webhooks: webhooks, Output: &livekit.TrackEgressRequest_WebsocketUrl{WebsocketUrl: plant(url)},
			}, new(livekit.EgressInfo))
		}
		for _, url := range []string{"rtmp://10.2.0.1/app/*/", "rtmp://10.2.0.1/*", "10.2.0.1/app/*", "youtube://*", "srt://10.2.0.1?streamid=#!::u=*"} {
			call("invalid_argument", "Egress/StartRoomCompositeEgress", &livekit.RoomCompositeEgressRequest{
				RoomName: "standup", StreamOutputs: []*livekit.StreamOutput{{Urls: []string{plant(url)}}},
			}, new(livekit.EgressInfo))
		}
		call("invalid_argument", "Egress/StartTrackEgress", &livekit.TrackEgressRequest{
			RoomName: "standup", TrackId: track, Webhooks: []*livekit.WebhookConfig{{Url: "http://10.2.0.1", SigningKey: marker}},
			Output: &livekit.TrackEgressRequest_File{File: new(livekit.DirectFileOutput)},
		}, new(livekit.EgressInfo))

		running := new(livekit.ListEgressResponse)
		call("", "Egress/ListEgress", new(livekit.ListEgressRequest), running)
		urls := []string{plant("rtmp://10.2.0.1/app/*"), plant("mux://*"), plant("srt://10.2.0.1:1?streamid=*")}
		for id, want := range map[string]string{running.Items[0].EgressId: "failed_precondition", "EG_none": "not_found"} {
			call(want, "Egress/UpdateStream", &livekit.UpdateStreamRequest{EgressId: id, AddOutputUrls: urls, RemoveOutputUrls: urls}, new(livekit.EgressInfo))
		}

		time.Sleep(5 * time.Second)
		list := new(livekit.ListEgressResponse)
		if call("", "Egress/ListEgress", new(livekit.ListEgressRequest), list); len(list.Items) != 5 {
			t.Errorf("%d recordings", len(list.Items))
		}
		fmt.Fprintln(&seen, c.Status("paris"), c.Show("paris", "standup"))
		for _, info := range list.Items {
			call("", "Egress/StopEgress", &livekit.StopEgressRequest{EgressId: info.EgressId}, new(livekit.EgressInfo))
		}
		time.Sleep(90 * time.Second) // until status reports the failing webhooks
		call("", "Egress/ListEgress", new(livekit.ListEgressRequest), list)
		call("", "RoomService/ListRooms", new(livekit.ListRoomsRequest), new(livekit.ListRoomsResponse))
		fmt.Fprintln(&seen, c.Status("paris"))
		c.Close()
	})
	if n := strings.Count(hooks.String(), `"egress_ended"`); n != 4 {
		t.Errorf("the request's own webhook received %d egress_ended events", n)
	}
	files, _ := filepath.Glob(filepath.Join(auditDir, "*"))
	for _, name := range files {
		data, err := os.ReadFile(name)
		check(t, err)
		_, _ = seen.Write(data)
	}
	for line := range strings.Lines(seen.String() + strings.ReplaceAll(hooks.String(), "}{", "}\n{")) {
		if at := strings.Index(line, marker); at >= 0 {
			t.Errorf("leaked: %.80s ... %.200s", line, line[max(at-100, 0):])
		}
	}
}

func TestDeniedRecordingDestinationsAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 342, 20*time.Millisecond, func(cfg *config.Config) {
			cfg.Destinations.Deny = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
		}, "paris")
		track := c.Join("paris", "standup", "ann").PublishAudio(20).Info.Sid
		api, b := c.recorder("paris"), c.bucket()
		for _, request := range []*livekit.TrackEgressRequest{
			{Output: &livekit.TrackEgressRequest_WebsocketUrl{WebsocketUrl: "ws://10.2.0.1/listen"}},
			{Output: &livekit.TrackEgressRequest_File{File: &livekit.DirectFileOutput{Output: &livekit.DirectFileOutput_S3{S3: b.upload}}}},
		} {
			request.RoomName, request.TrackId = "standup", track
			if code := api.call("Egress/StartTrackEgress", request, new(livekit.EgressInfo)); code != "permission_denied" || !strings.Contains(api.lastMessage, "destinations.deny") {
				t.Errorf("%v: %s: %s", request, code, api.lastMessage)
			}
		}
	})
}
