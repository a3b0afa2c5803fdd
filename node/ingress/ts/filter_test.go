package ts

import (
	"bytes"
	"context"
	"slices"
	"testing"
	"time"

	"github.com/asticode/go-astits"
)

const video, audio, dubbed = 256, 257, 258

// stream announces video and two languages, and carries the given PIDs.
func stream(pids ...uint16) []byte {
	var b bytes.Buffer
	m := astits.NewMuxer(context.Background(), &b)
	m.SetPCRPID(video)
	for i, kind := range []astits.StreamType{astits.StreamTypeH264Video, astits.StreamTypeADTS, astits.StreamTypeAC3Audio} {
		_ = m.AddElementaryStream(astits.PMTElementaryStream{ElementaryPID: uint16(video + i), StreamType: kind})
	}
	for _, pid := range pids {
		header := &astits.PESHeader{OptionalHeader: &astits.PESOptionalHeader{MarkerBits: 2}}
		_, _ = m.WriteData(&astits.MuxerData{PID: pid, PES: &astits.PESData{Header: header, Data: []byte{1}}})
	}
	return b.Bytes()
}

func announced(b []byte) (pids []uint16) {
	demuxer := astits.NewDemuxer(context.Background(), bytes.NewReader(b), astits.DemuxerOptPacketSize(packetSize))
	for d, err := demuxer.NextData(); err == nil && pids == nil; d, err = demuxer.NextData() {
		for i := 0; d.PMT != nil && i < len(d.PMT.ElementaryStreams); i++ {
			pids = append(pids, d.PMT.ElementaryStreams[i].ElementaryPID)
		}
	}
	return pids
}

func TestAbsentAudioIsHidden(t *testing.T) {
	var f Filter
	for i, step := range []struct {
		carried, want []uint16
		restart       bool
	}{
		{[]uint16{video}, nil, false},
		{[]uint16{video}, []uint16{video}, false},
		{[]uint16{video, dubbed}, nil, true},
		{[]uint16{video, dubbed}, []uint16{video, dubbed}, false},
		{[]uint16{video, audio, dubbed}, []uint16{video, dubbed}, false},
	} {
		out, restart := f.Write(stream(step.carried...), false, time.Unix(0, 0).Add(time.Duration(i)*audioTimeout))
		if got := announced(out); !slices.Equal(got, step.want) || restart != step.restart {
			t.Errorf("step %d: got %v and restart %v", i, got, restart)
		}
	}
}

func TestCompleteStreamIsNotDelayed(t *testing.T) {
	var f Filter
	var got []byte
	want := append([]byte("junk"), stream(video, audio, dubbed, video)...)
	for chunk := range slices.Chunk(want, 100) {
		out, _ := f.Write(chunk, false, time.Unix(0, 0))
		got = append(got, out...)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("got %d of %d bytes, with the streams %v", len(got), len(want), announced(got))
	}
}

func FuzzFilter(f *testing.F) {
	f.Add(stream(video, audio))
	f.Fuzz(func(t *testing.T, data []byte) {
		if out, _ := new(Filter).Write(data, true, time.Unix(0, 0)); len(data)-len(out) >= packetSize {
			t.Errorf("got %d of %d bytes", len(out), len(data))
		}
	})
}
