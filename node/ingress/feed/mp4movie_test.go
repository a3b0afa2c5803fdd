package feed

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"
	"time"
)

func mp4Box(name string, fields ...any) []byte {
	var payload []byte
	for _, f := range fields {
		payload, _ = binary.Append(payload, binary.BigEndian, f)
	}
	return slices.Concat(binary.BigEndian.AppendUint32(nil, uint32(8+len(payload))), []byte(name), payload)
}

// movieEdit is a duration, a media time and a rate. Both timescales are 1.
type movieEdit = [3]int32

func mp4File(extra []byte, edits ...movieEdit) []byte {
	media := mp4Box("mdia", mp4Box("mdhd", [6]int32{3: 1}), mp4Box("hdlr", int64(0), []byte("vide")))
	return slices.Concat(mp4Box("mdat", [100]byte{}),
		mp4Box("moov", mp4Box("mvhd", [25]int32{3: 1}),
			mp4Box("trak", mp4Box("edts", mp4Box("elst", int64(len(edits)), edits)), media), extra))
}

func TestClips(t *testing.T) {
	const s = time.Second
	for name, tt := range map[string]struct {
		file []byte
		want []movieSpan
	}{
		"no edits":     {mp4File(nil), []movieSpan{{0, endlessSpan, 0}}},
		"no duration":  {mp4File(nil, movieEdit{0, 2}), []movieSpan{{0, endlessSpan, 0}}},
		"fragmented":   {mp4File(mp4Box("mvex"), movieEdit{1, 0}), []movieSpan{{0, endlessSpan, 0}}},
		"a late start": {mp4File(nil, movieEdit{1, -1}, movieEdit{3, 2}), []movieSpan{{s, 4 * s, 2 * s}}},
		"only a pause": {mp4File(nil, movieEdit{2, 0}, movieEdit{1, -1}, movieEdit{2, 2}), []movieSpan{{0, 5 * s, 0}}},
		"another order": {
			mp4File(nil, movieEdit{2, 7}, movieEdit{1, 0}),
			[]movieSpan{{0, 2 * s, 7 * s}, {2 * s, 3 * s, 0}},
		},
	} {
		m, err := readMovie(bytes.NewReader(tt.file))
		if err != nil {
			t.Fatal(name, err)
		}
		if got := m.Clips(); !slices.EqualFunc(got, tt.want, func(c movieClip, want movieSpan) bool {
			return c.Video == want
		}) {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func FuzzReadMovie(f *testing.F) {
	f.Add(mp4File(nil, movieEdit{2, 7}, movieEdit{1, 0}))
	f.Add(mp4Box("moov", mp4Box("trak", mp4Box("edts", mp4Box("elst", int64(1<<31))))))
	f.Fuzz(func(t *testing.T, data []byte) {
		if m, err := readMovie(bytes.NewReader(data)); err == nil && len(m.Clips()) == 0 {
			t.Error("no clips")
		}
	})
}
