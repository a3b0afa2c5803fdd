package egress

import (
	"encoding/json"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"maille/bench/encoded"
	"maille/bench/fasttest"
	"maille/node/config"
	"maille/node/feature"
	"maille/proto/livekit"
)

func readJSON(t *testing.T, path string, into any) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(b, into)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestManifestOnDisk(t *testing.T) {
	inConfiguredMesh(t, func(name string, d *feature.Deps) {
		withDefaultBucket(name, d)
		d.Config.Record.S3 = config.S3{}
	}, func(m *virtual) {
		id := m.record("paris", "ann", "{room_name}/1", nil)
		m.speak("ann", speech(2*time.Second))
		info, dir := m.await(id), filepath.Join(m.node("paris").dir, "app", "standup")
		if want := filepath.Join(dir, id+".json"); info.ManifestLocation != want {
			m.t.Fatalf("the manifest is at %q, want %s", info.ManifestLocation, want)
		}
		var got map[string]any
		readJSON(m.t, info.ManifestLocation, &got)
		if diff := cmp.Diff(map[string]any{
			"egress_id": id, "room_id": "RM_1", "room_name": "standup", "started_at": float64(info.StartedAt), "ended_at": float64(info.EndedAt),
			"publisher_identity": "ann", "track_id": "TR_ann", "track_kind": "audio", "track_source": "unknown",
			"files": []any{map[string]any{"filename": "app/standup/1.ogg", "location": filepath.Join(dir, "1.ogg")}},
		}, got); diff != "" {
			m.t.Error(diff)
		}
	}, "paris")
}

// Meet's storage hook tells a recording from other objects by its content type.
func TestManifestOnS3(t *testing.T) {
	for _, mode := range []string{"stored", "disabled", "refused", "unavailable"} {
		inMesh(t, func(m *virtual) {
			store := m.store
			m.store = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch isManifest := strings.HasSuffix(r.URL.Path, ".json"); {
				case isManifest && mode == "unavailable":
					http.Error(w, "", http.StatusServiceUnavailable)
				case isManifest && (mode == "refused" || r.Header.Get("Content-Type") != "application/json"):
					http.Error(w, "", http.StatusForbidden)
				default:
					store.ServeHTTP(w, r)
				}
			})
			request := trackRequest("standup", "ann")
			request.GetTrack().Output = &livekit.TrackEgressRequest_File{File: &livekit.DirectFileOutput{
				Filepath: "a/1", DisableManifest: mode == "disabled", Output: &livekit.DirectFileOutput_S3{S3: m.upload},
			}}
			id, want := m.begin("paris", request), ""
			m.speak("ann", speech(2*time.Second))
			info := m.await(id)
			m.complete(id, 2*time.Second)
			if mode == "stored" {
				want = "http://10.0.0.1:9000/meetings/a/" + id + ".json"
			}
			if _, err := m.backend.HeadObject("meetings", "a/"+id+".json"); info.ManifestLocation != want || (err == nil) != (want != "") {
				m.t.Errorf("%s: the manifest is at %q: %v", mode, info.ManifestLocation, err)
			}
		}, "paris")
	}
}

// Live outputs start although everyone is muted, and each gets the manifest unless it disables that. The test runs in real
// time, because virtual time does not advance while a goroutine reads from ffmpeg.
func TestManifestOfLiveOutputs(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	encoded.Need(t)
	t.Parallel()
	n := open(t, t.TempDir(), new(net.Dialer).DialContext, 0)
	id := n.m.begin("paris", composite(&livekit.RoomCompositeEgressRequest{
		Options:        &livekit.RoomCompositeEgressRequest_Advanced{Advanced: &livekit.EncodingOptions{Width: 160, Height: 90, Framerate: 10}},
		SegmentOutputs: []*livekit.SegmentedFileOutput{{FilenamePrefix: "tv/a"}},
		ImageOutputs:   []*livekit.ImageOutput{{FilenamePrefix: "stills/a"}, {FilenamePrefix: "none/a", DisableManifest: true}},
	}))
	until(t, "the recording is active", func() bool { return n.m.get("paris", id).Status == livekit.EgressStatus_EGRESS_ACTIVE })
	info := n.m.await(id)
	for dir, want := range map[string]bool{"tv": true, "stills": true, "none": false} {
		if _, err := os.Stat(filepath.Join(n.dir, dir, id+".json")); want != (err == nil) {
			t.Fatalf("manifest in %s: %v; %v", dir, err, info)
		}
	}
	var got manifest
	readJSON(t, info.ManifestLocation, &got)
	stored := func(name string) manifestFile {
		return manifestFile{Filename: name, Location: filepath.Join(n.dir, name)}
	}
	if p := got.Playlists; len(p) != 1 || p[0].Location != stored("tv/a.m3u8").Location || !slices.Contains(p[0].Segments, stored("tv/a_00000.ts")) {
		t.Errorf("playlists: %v", p)
	}
	image := stored("stills/a_00000.jpeg")
	if image.Timestamp = time.Unix(0, info.StartedAt).UTC(); !slices.Contains(got.Images, image) {
		t.Errorf("images: %v", got.Images)
	}
}
