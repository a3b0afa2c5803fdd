package result

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Histograms record microseconds, from 1 µs to 10 minutes. With three significant digits, a value of 1 s is accurate to
// 1 ms.
const (
	highest = 10 * time.Minute
	digits  = 3
	// maxEncoded is the size limit for a JSON-encoded histogram, in bytes. A full one takes about 30 kB.
	maxEncoded = 1 << 20
)

// Hist is a histogram of durations. The zero value is empty and allocates no memory. It is not safe for concurrent use.
type Hist struct {
	h *hdrhistogram.Histogram
	// packed holds the compressed counts while h is nil. See Pack.
	packed []byte
}

// Pack compresses the histogram from 170 kB to about 1 kB. The next modification unpacks it.
func (h *Hist) Pack() error {
	if h.h == nil {
		return nil
	}
	b, err := h.h.Encode(hdrhistogram.V2CompressedEncodingCookieBase)
	if err != nil {
		return fmt.Errorf("histogram: %w", err)
	}
	h.h, h.packed = nil, b
	return nil
}

// counts returns the histogram for reading, or nil if it is empty.
func (h *Hist) counts() *hdrhistogram.Histogram {
	if h.h != nil || h.packed == nil {
		return h.h
	}
	read, err := hdrhistogram.Decode(h.packed)
	if err != nil {
		return nil // unreachable: Pack and UnmarshalJSON store only valid data
	}
	return read
}

// grow returns the histogram for writing.
func (h *Hist) grow() *hdrhistogram.Histogram {
	if h.h = h.counts(); h.h == nil {
		h.h = hdrhistogram.New(1, highest.Microseconds(), digits)
	}
	h.packed = nil
	return h.h
}

// Add records a duration, clamped to the range from 0 to 10 minutes.
func (h *Hist) Add(d time.Duration) { h.AddN(d, 1) }

// AddN records a duration n times.
func (h *Hist) AddN(d time.Duration, n int64) {
	_ = h.grow().RecordValues(min(max(d, 0), highest).Microseconds(), n) // cannot fail, because the value is in range
}

// Merge adds the counts of o.
func (h *Hist) Merge(o *Hist) {
	if from := o.counts(); from != nil && from.TotalCount() > 0 {
		h.grow().Merge(from)
	}
}

// Count returns the number of recorded durations.
func (h *Hist) Count() int64 {
	if c := h.counts(); c != nil {
		return c.TotalCount()
	}
	return 0
}

// At returns the given percentile (0 to 100), or 0 if the histogram is empty.
func (h *Hist) At(percent float64) time.Duration {
	c := h.counts()
	if c == nil || c.TotalCount() == 0 {
		return 0
	}
	return time.Duration(c.ValueAtPercentile(percent)) * time.Microsecond
}

// Max returns the longest duration, or 0.
func (h *Hist) Max() time.Duration { return h.At(100) }

// Mean returns the average, or 0.
func (h *Hist) Mean() time.Duration {
	c := h.counts()
	if c == nil || c.TotalCount() == 0 {
		return 0
	}
	return time.Duration(c.Mean() * float64(time.Microsecond))
}

// Reset clears all counts and keeps the allocated memory.
func (h *Hist) Reset() {
	if h.packed = nil; h.h != nil {
		h.h.Reset()
	}
}

// Clone returns a copy.
func (h *Hist) Clone() (c Hist) {
	c.Merge(h)
	return c
}

// MarshalJSON writes the format that HdrHistogram's own tools read: V2, compressed, in base64.
func (h Hist) MarshalJSON() ([]byte, error) {
	if h.packed == nil && h.Count() == 0 {
		return []byte(`""`), nil
	}
	if err := h.Pack(); err != nil { // h is a copy
		return nil, err
	}
	return json.Marshal(string(h.packed))
}

// UnmarshalJSON reads what MarshalJSON wrote.
func (h *Hist) UnmarshalJSON(b []byte) error {
	if len(b) > maxEncoded {
		return fmt.Errorf("histogram: %d bytes is over the limit of %d", len(b), maxEncoded)
	}
	var text string
	if err := json.Unmarshal(b, &text); err != nil {
		return fmt.Errorf("histogram: %w", err)
	}
	h.h, h.packed = nil, nil
	if text == "" {
		return nil
	}
	read, err := hdrhistogram.Decode([]byte(text))
	if err != nil {
		return fmt.Errorf("histogram: %w", err)
	}
	if read.LowestTrackableValue() != 1 || read.HighestTrackableValue() < highest.Microseconds() || read.SignificantFigures() != digits {
		return errors.New("histogram: its range differs from the one that this version of maille uses; use the same version on all machines")
	}
	h.packed = []byte(text)
	return nil
}

// mergeMinus adds the counts of o, subtracting d from each duration.
func (h *Hist) mergeMinus(o *Hist, d time.Duration) {
	if d == 0 || o.Count() == 0 {
		h.Merge(o)
		return
	}
	for _, bar := range o.counts().Distribution() {
		if bar.Count > 0 {
			h.AddN(time.Duration(bar.To)*time.Microsecond-d, bar.Count)
		}
	}
}
