package mp4

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"
	"time"
)

func box(name string, fields ...any) []byte {
	var payload []byte
	for _, f := range fields {
		payload, _ = binary.Append(payload, binary.BigEndian, f)
	}
	return slices.Concat(binary.BigEndian.AppendUint32(nil, uint32(8+len(payload))), []byte(name), payload)
}

// edit is a duration, a media time and a rate. Both timescales are 1.
type edit = [3]int32

func file(extra []byte, edits ...edit) []byte {
	media := box("mdia", box("mdhd", [6]int32{3: 1}), box("hdlr", int64(0), []byte("vide")))
	return slices.Concat(box("mdat", [100]byte{}),
		box("moov", box("mvhd", [25]int32{3: 1}),
			box("trak", box("edts", box("elst", int64(len(edits)), edits)), media), extra))
}

func TestClips(t *testing.T) {
	const s = time.Second
	for name, tt := range map[string]struct {
		file []byte
		want []Span
	}{
		"no edits":      {file(nil), []Span{{0, Endless, 0}}},
		"no duration":   {file(nil, edit{0, 2}), []Span{{0, Endless, 0}}},
		"fragmented":    {file(box("mvex"), edit{1, 0}), []Span{{0, Endless, 0}}},
		"a late start":  {file(nil, edit{1, -1}, edit{3, 2}), []Span{{s, 4 * s, 2 * s}}},
		"only a pause":  {file(nil, edit{2, 0}, edit{1, -1}, edit{2, 2}), []Span{{0, 5 * s, 0}}},
		"another order": {file(nil, edit{2, 7}, edit{1, 0}), []Span{{0, 2 * s, 7 * s}, {2 * s, 3 * s, 0}}},
	} {
		m, err := Read(bytes.NewReader(tt.file))
		if err != nil {
			t.Fatal(name, err)
		}
		if got := m.Clips(); !slices.EqualFunc(got, tt.want, func(c Clip, want Span) bool { return c.Video == want }) {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add(file(nil, edit{2, 7}, edit{1, 0}))
	f.Add(box("moov", box("trak", box("edts", box("elst", int64(1<<31))))))
	f.Fuzz(func(t *testing.T, data []byte) {
		if m, err := Read(bytes.NewReader(data)); err == nil && len(m.Clips()) == 0 {
			t.Error("no clips")
		}
	})
}
