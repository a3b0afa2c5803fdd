package egress

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/bench/encoded"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// A recording is stopped while its node is down. Another node ends the playlist, or reports that it cannot read it.
func TestPlaylistOfFailedNodeIsEnded(t *testing.T) {
	encoded.Need(t)
	const writer = `#EXT-X-MAILLE-WRITER:EGRESS="EG_1",TERM=0,NODE="lyon"` + "\n"
	const list = "#EXTM3U\n#EXT-X-VERSION:3\n#EXT-X-TARGETDURATION:6\n#EXT-X-MEDIA-SEQUENCE:0\n#EXT-X-PLAYLIST-TYPE:EVENT\n" + writer +
		"#EXT-X-PROGRAM-DATE-TIME:2000-01-01T00:00:01.000Z\n#EXTINF:4.000,\ntv_00000.ts\n"
	for _, shared := range []bool{true, false} {
		inMesh(t, func(m *virtual) {
			output, start := &livekit.SegmentedFileOutput{FilenamePrefix: "tv"}, time.Now().UnixNano()
			if shared {
				output.Output = &livekit.SegmentedFileOutput_S3{S3: m.upload}
			}
			if _, err := m.backend.PutObject("meetings", "tv.m3u8", map[string]string{"Last-Modified": "Sat, 01 Jan 2000 00:00:05 GMT"}, strings.NewReader(list), int64(len(list)), nil); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Second)
			m.fail("lyon")
			info := &livekit.EgressInfo{
				EgressId: "EG_1", RoomName: "standup", RoomId: "RM_1", Status: livekit.EgressStatus_EGRESS_ACTIVE, StartedAt: start,
				Request:        &livekit.EgressInfo_RoomComposite{RoomComposite: &livekit.RoomCompositeEgressRequest{SegmentOutputs: []*livekit.SegmentedFileOutput{output}}},
				SegmentResults: []*livekit.SegmentsInfo{{PlaylistName: "tv.m3u8", SegmentCount: 1, Size: 1000}},
			}
			rec := &meshpb.Recording{Node: "lyon", RoomEpoch: 1, OriginNs: start, AskedNs: start, BeatNs: time.Now().UnixNano()}
			rec.Info, _ = proto.Marshal(info)
			if err := m.node("paris").service.registry.put(rec, info); err != nil {
				t.Fatal(err)
			}
			m.stop("paris", info.EgressId)
			time.Sleep(time.Minute)
			got := m.get("paris", info.EgressId)
			if got.Status != livekit.EgressStatus_EGRESS_COMPLETE || strings.Contains(got.Error, "no end tag") == shared || got.SegmentResults[0].Size != 1000 {
				t.Errorf("shared: %v: %v", shared, got)
			}
			path := filepath.Join(t.TempDir(), "tv.m3u8")
			m.save("tv.m3u8", path)
			if text, _ := os.ReadFile(path); !strings.HasPrefix(string(text), list) || strings.HasSuffix(string(text), "#EXT-X-ENDLIST\n") != shared {
				t.Errorf("shared: %v:\n%s", shared, text)
			}
		}, "brest", "lyon", "paris")
	}
}
