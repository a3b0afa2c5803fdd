package file

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/abema/go-mp4"
	"github.com/bluenviron/mediacommon/v2/pkg/seekablebuffer"
)

// boxes writes nested MP4 boxes. The first error is sticky.
type boxes struct {
	buf seekablebuffer.Buffer
	w   *mp4.Writer
	err error
}

// put writes a box and its fields, then calls the inside functions to write its children.
func (b *boxes) put(box mp4.IImmutableBox, inside ...func()) {
	if b.err != nil {
		return
	}
	if _, b.err = b.w.StartBox(&mp4.BoxInfo{Type: box.GetType()}); b.err != nil {
		return
	}
	if _, b.err = mp4.Marshal(b.w, box, mp4.Context{}); b.err != nil {
		return
	}
	for _, f := range inside {
		f()
	}
	if b.err == nil {
		_, b.err = b.w.EndBox()
	}
}

// identityMatrix is the identity transformation (ISO 14496-12 section 8.2.2).
var identityMatrix = [9]int32{0x10000, 0, 0, 0, 0x10000, 0, 0, 0, 0x40000000}

// version1 selects version 1 of a box, which has 64-bit times.
var version1 = mp4.FullBox{Version: 1}

// head returns the boxes that precede the samples, followed by the mdat header. The boxes contain chunk offsets that
// depend on their own size, so they are built twice.
func (m *mp4Writer) head(end time.Duration) ([]byte, error) {
	first, err := m.boxes(end, 0)
	if err != nil {
		return nil, err
	}
	const mdatHead = 16
	out, err := m.boxes(end, uint64(len(first)+mdatHead))
	if err != nil {
		return nil, err
	}
	out = binary.BigEndian.AppendUint32(out, 1) // a 64-bit size follows
	out = append(out, "mdat"...)
	return binary.BigEndian.AppendUint64(out, mdatHead+m.written), nil
}

func (m *mp4Writer) boxes(end time.Duration, data uint64) ([]byte, error) {
	b := new(boxes)
	b.w = mp4.NewWriter(&b.buf)
	brand := func(s string) mp4.CompatibleBrandElem {
		return mp4.CompatibleBrandElem{CompatibleBrand: [4]byte([]byte(s))}
	}
	b.put(&mp4.Ftyp{MajorBrand: [4]byte{'i', 's', 'o', 'm'}, MinorVersion: 512, CompatibleBrands: []mp4.CompatibleBrandElem{brand("isom"), brand("iso2"), brand("mp41")}})
	b.put(&mp4.Moov{}, func() {
		b.put(&mp4.Mvhd{FullBox: version1, Timescale: timescale, DurationV1: uint64(ticks(end)), Rate: 0x10000, Volume: 0x100, Matrix: identityMatrix, NextTrackID: uint32(len(m.tracks) + 1)})
		for i, t := range m.tracks {
			if len(t.sizes) > 0 {
				t.describe(b, uint32(i+1), end, data)
			}
		}
	})
	return b.buf.Bytes(), b.err
}

func (t *mp4Track) describe(b *boxes, id uint32, end time.Duration, data uint64) {
	const enabled = 3 // track_enabled | track_in_movie
	head := &mp4.Tkhd{
		FullBox: mp4.FullBox{Version: 1, Flags: [3]byte{0, 0, enabled}}, TrackID: id, DurationV1: uint64(ticks(end)), Matrix: identityMatrix,
		Width: uint32(t.Width) << 16, Height: uint32(t.Height) << 16,
	}
	handler := &mp4.Hdlr{HandlerType: [4]byte{'v', 'i', 'd', 'e'}, Name: t.Name}
	var media mp4.IImmutableBox = &mp4.Vmhd{FullBox: mp4.FullBox{Flags: [3]byte{0, 0, 1}}}
	skip := int64(0)
	if !t.Video() {
		head.Volume, handler.HandlerType, media, skip = 0x100, [4]byte{'s', 'o', 'u', 'n'}, new(mp4.Smhd), opusDelay
	}
	length := uint64(0)
	for _, d := range t.times {
		length += uint64(d)
	}
	b.put(new(mp4.Trak), func() {
		b.put(head)
		b.put(new(mp4.Edts), func() { b.put(t.edits(end, skip)) })
		b.put(new(mp4.Mdia), func() {
			b.put(&mp4.Mdhd{FullBox: version1, Timescale: timescale, DurationV1: length, Language: [3]byte{'u', 'n', 'd'}})
			b.put(handler)
			b.put(new(mp4.Minf), func() {
				b.put(media)
				b.put(new(mp4.Dinf), func() {
					b.put(&mp4.Dref{EntryCount: 1}, func() { b.put(&mp4.Url{FullBox: mp4.FullBox{Flags: [3]byte{0, 0, 1}}}) })
				})
				b.put(new(mp4.Stbl), func() { t.table(b, data) })
			})
		})
	})
}

// edits returns an edit list that starts the track at the time of its first sample. skip is the number of leading
// decoded samples to discard.
func (t *mp4Track) edits(end time.Duration, skip int64) *mp4.Elst {
	e := &mp4.Elst{FullBox: version1}
	if t.start > 0 {
		e.Entries = append(e.Entries, mp4.ElstEntry{SegmentDurationV1: uint64(ticks(t.start)), MediaTimeV1: -1, MediaRateInteger: 1})
	}
	e.Entries = append(e.Entries, mp4.ElstEntry{SegmentDurationV1: uint64(max(ticks(end-t.start), 1)), MediaTimeV1: skip, MediaRateInteger: 1})
	e.EntryCount = uint32(len(e.Entries))
	return e
}

func (t *mp4Track) table(b *boxes, data uint64) {
	_, err := b.w.Write(t.entry)
	if b.err == nil {
		b.err = err
	}
	var times []mp4.SttsEntry
	for _, d := range t.times {
		if n := len(times); n > 0 && times[n-1].SampleDelta == d {
			times[n-1].SampleCount++
		} else {
			times = append(times, mp4.SttsEntry{SampleCount: 1, SampleDelta: d})
		}
	}
	b.put(&mp4.Stts{EntryCount: uint32(len(times)), Entries: times})
	if t.Video() {
		b.put(&mp4.Stss{EntryCount: uint32(len(t.keys)), SampleNumber: t.keys})
	}
	var runs []mp4.StscEntry
	offsets := make([]uint64, len(t.chunks))
	for i, c := range t.chunks {
		offsets[i] = data + c.at
		if n := len(runs); n == 0 || runs[n-1].SamplesPerChunk != c.samples {
			runs = append(runs, mp4.StscEntry{FirstChunk: uint32(i + 1), SamplesPerChunk: c.samples, SampleDescriptionIndex: 1})
		}
	}
	b.put(&mp4.Stsc{EntryCount: uint32(len(runs)), Entries: runs})
	b.put(&mp4.Stsz{SampleCount: uint32(len(t.sizes)), EntrySize: slices.Clone(t.sizes)})
	b.put(&mp4.Co64{EntryCount: uint32(len(offsets)), ChunkOffset: offsets})
}
