package av

import (
	"bytes"
	"encoding/binary"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/bits"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
)

// NAL unit types (ITU-T H.264 table 7-1, RFC 6184 section 5.2).
const (
	nalSlice = 1
	nalIDR   = 5
	nalSEI   = 6
	nalSPS   = 7
	nalPPS   = 8
	nalEnd   = 10 // of a sequence
	nalSTAPA = 24
	nalFUA   = 28

	seiRecoveryPoint = 6
)

const (
	// maxParameterSetSize limits an SPS or a PPS, in bytes. With scaling matrices they take about 200.
	maxParameterSetSize = 1024
	// maxPPS is the number of picture parameter sets that are kept. Encoders use one or two.
	maxPPS = 16
	// maxPassedPixels is the frame size of H.264 level 5.2, the highest that hardware decoders support.
	maxPassedPixels = 4096 * 2304
)

var startCode = []byte{0, 0, 0, 1}

// H264Parser brings an H.264 stream into one form, and finds out whether browsers can play it. The zero value is ready
// to use.
type H264Parser struct {
	in, out    *Stream
	lengthSize int // of the prefix of each NAL unit, or 0 for start codes

	sps       []byte
	pps       map[uint32][]byte // by ID
	obstacle  string
	refreshes bool

	started          bool
	lastPTS, lastDTS time.Duration
}

// Parse returns f as a byte stream (H.264 annex B) that holds only its slices, with the parameter sets before every
// keyframe. The result's Stream describes the current SPS. idr is false for a keyframe that is only a recovery point,
// at which browsers cannot start; it keeps the SEI without which ffmpeg cannot either. ok is false if f has no slice, or if
// no valid parameter sets have arrived yet.
func (p *H264Parser) Parse(f Frame) (out Frame, idr, ok bool) {
	if f.Stream != p.in {
		p.configure(f.Stream)
	}
	hasSlice, size := false, 0
	var recovery []byte
	for nal := range units(f.Data, p.lengthSize) {
		switch kind := nal[0] & 0x1f; kind {
		case nalSPS, nalPPS:
			p.keep(nal)
		case nalSEI:
			if frames, found := recoveryPoint(nal); found {
				f.Key, recovery, p.refreshes = true, nal, p.refreshes || frames > 0
			}
		case nalSlice, nalIDR:
			hasSlice, idr, size = true, idr || kind == nalIDR, size+len(startCode)+len(nal)
			if isBSlice(nal) {
				p.obstacle = hasBFrames
			}
		}
	}
	if !hasSlice || p.out == nil || len(p.pps) == 0 {
		return Frame{}, false, false
	}
	if p.started && f.PTS < p.lastPTS && f.DTS >= p.lastDTS {
		p.obstacle = hasBFrames
	}
	p.started, p.lastPTS, p.lastDTS = true, f.PTS, f.DTS

	out = Frame{Stream: p.out, PTS: f.PTS, DTS: f.DTS, Key: f.Key || idr, Hidden: f.Hidden}
	if out.Key {
		out.Data = slices.Concat(startCode, p.sps)
		for _, id := range slices.Sorted(maps.Keys(p.pps)) {
			out.Data = append(append(out.Data, startCode...), p.pps[id]...)
		}
	}
	if recovery != nil && !idr {
		out.Data = append(append(out.Data, startCode...), recovery...)
	}
	out.Data = slices.Grow(out.Data, size)
	for nal := range units(f.Data, p.lengthSize) {
		if kind := nal[0] & 0x1f; kind == nalSlice || kind == nalIDR {
			out.Data = append(append(out.Data, startCode...), nal...)
		}
	}
	return out, idr, true
}

const hasBFrames = "the video has B-frames"

// Obstacle says why browsers cannot play the stream, or returns "" if they can. It never returns to "", so that a
// stream does not alternate between pass-through and transcoding.
func (p *H264Parser) Obstacle() string { return p.obstacle }

// IntraRefresh reports whether the encoder refreshes the image gradually instead of sending keyframes.
func (p *H264Parser) IntraRefresh() bool { return p.refreshes }

// H264EndOfSequence returns the data of a frame without a slice, for which ffmpeg's decoder outputs the next frame that it
// holds back for reordering.
func H264EndOfSequence() []byte { return []byte{0, 0, 0, 1, nalEnd, 0x80} }

// recoveryPoint returns the recovery_frame_cnt in an SEI NAL unit (H.264 sections 7.3.2.3.1 and D.1.8).
func recoveryPoint(nal []byte) (frames uint32, found bool) {
	b := h264.EmulationPreventionRemove(nal[1:])
	number := func() (n int) {
		for more := true; more && len(b) > 0; b = b[1:] {
			n, more = n+int(b[0]), b[0] == 0xff
		}
		return n
	}
	for len(b) > 0 {
		kind, size := number(), number()
		if kind == seiRecoveryPoint {
			frames, _ = bits.ReadGolombUnsigned(b, new(0))
			return frames, true
		}
		b = b[min(size, len(b)):]
	}
	return 0, false
}

// configure reads the parameter sets from an AVCDecoderConfigurationRecord (ISO 14496-15) or a byte stream.
func (p *H264Parser) configure(s *Stream) {
	p.in, p.lengthSize = s, 0
	if s.Continuous { // each clip of a file needs its own decoder, because its hidden frames overlap the previous clip
		p.sps, p.out = nil, nil
	}
	b := s.Config
	if len(b) < 6 || b[0] != 1 {
		for nal := range units(b, 0) {
			p.keep(nal)
		}
		return
	}
	p.lengthSize, b = int(b[4]&3)+1, b[5:]
	for _, countMask := range []byte{0x1f, 0xff} { // the list of SPS, then the list of PPS
		if len(b) == 0 {
			return
		}
		count := b[0] & countMask
		for b = b[1:]; count > 0; count-- {
			if len(b) < 2 || int(binary.BigEndian.Uint16(b)) > len(b)-2 {
				return
			}
			end := 2 + int(binary.BigEndian.Uint16(b))
			p.keep(b[2:end])
			b = b[end:]
		}
	}
}

// keep stores a parameter set, and ignores any other NAL unit.
func (p *H264Parser) keep(nal []byte) {
	if len(nal) < 2 || len(nal) > maxParameterSetSize {
		return
	}
	switch nal[0] & 0x1f {
	case nalPPS:
		id, err := bits.ReadGolombUnsigned(nal[1:], new(0))
		if _, known := p.pps[id]; err != nil || !known && len(p.pps) == maxPPS {
			return
		}
		if p.pps == nil {
			p.pps = make(map[uint32][]byte)
		}
		p.pps[id] = bytes.Clone(nal)
	case nalSPS:
		var sps h264.SPS
		if bytes.Equal(nal, p.sps) || sps.Unmarshal(nal) != nil || sps.Width() <= 0 || sps.Height() <= 0 {
			return
		}
		p.sps = bytes.Clone(nal)
		next := &Stream{
			Video: true, Tag: TagH264, Width: sps.Width(), Height: sps.Height(), Interlaced: !sps.FrameMbsOnlyFlag,
			PixelAspect: p.in.PixelAspect, FrameRate: p.in.FrameRate, Orientation: p.in.Orientation,
			BT709: sps.VUI != nil && sps.VUI.MatrixCoefficients == 1, // H.264 table E-5
		}
		if rate := sps.FPS(); next.FrameRate == 0 && rate < 1000 { // some encoders put their time base there
			next.FrameRate = rate
		}
		if old := p.out; old == nil || old.Width != next.Width || old.Height != next.Height || old.Interlaced != next.Interlaced {
			p.out = next
		}
		if p.obstacle == "" {
			p.obstacle = obstacleOf(&sps, next)
		}
	}
}

// obstacleOf says why browsers cannot play a stream with this SPS. Although subscribers negotiate the Constrained
// Baseline profile, their decoders also handle Main and High. They show frames in decoding order.
func obstacleOf(sps *h264.SPS, s *Stream) string {
	const baseline, main, high = 66, 77, 100
	switch {
	case !slices.Contains([]uint8{baseline, main, high}, sps.ProfileIdc), sps.ProfileIdc == high && sps.ChromaFormatIdc != 1:
		return "the video is not 8-bit 4:2:0 in the Baseline, Main or High profile"
	case s.Interlaced:
		return "the video is interlaced"
	case sps.VUI != nil && sps.VUI.BitstreamRestriction != nil && sps.VUI.BitstreamRestriction.MaxNumReorderFrames > 0:
		return hasBFrames
	case s.Width > maxPassedPixels/s.Height:
		return "the video is larger than 4K"
	case s.PixelAspect != 0 && (s.PixelAspect < 0.98 || s.PixelAspect > 1.02):
		return "the video's pixels are not square"
	}
	return ""
}

// isBSlice reads slice_type from a slice header (H.264 section 7.3.3).
func isBSlice(nal []byte) bool {
	pos := 0
	if _, err := bits.ReadGolombUnsigned(nal[1:], &pos); err != nil { // first_mb_in_slice
		return false
	}
	kind, err := bits.ReadGolombUnsigned(nal[1:], &pos)
	return err == nil && kind%5 == 1
}

// units yields the non-empty NAL units in b, which have length prefixes or, if lengthSize is 0, start codes.
func units(b []byte, lengthSize int) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		rest := b
		if lengthSize == 0 {
			_, rest, _ = bytes.Cut(rest, startCode[1:])
		}
		for len(rest) > lengthSize {
			var nal []byte
			if lengthSize == 0 {
				nal, rest, _ = bytes.Cut(rest, startCode[1:])
				nal = bytes.TrimRight(nal, "\x00")
			} else {
				size := 0
				for _, c := range rest[:lengthSize] {
					size = size<<8 | int(c)
				}
				if rest = rest[lengthSize:]; size < 0 || size > len(rest) {
					return
				}
				nal, rest = rest[:size], rest[size:]
			}
			if len(nal) > 0 && !yield(nal) {
				return
			}
		}
	}
}
