package result

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/bits"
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

// Hist is a histogram of durations, with the buckets of an HdrHistogram. It records and merges by itself, because the
// library always allocates and visits the whole range. The zero value is empty and allocates no memory. It is not safe
// for concurrent use.
type Hist struct {
	buckets []int64 // up to the highest one that has been used
	// packed holds the compressed counts while buckets is nil. See Pack.
	packed []byte
}

// bucketOf returns the index of a value in µs. The first 2048 buckets are 1 µs wide, and the width doubles with each
// further 1024.
func bucketOf(value int64) int {
	const halfBits = 10
	shift := max(bits.Len64(uint64(value))-halfBits-1, 0)
	return shift<<halfBits + int(value>>shift)
}

// Pack compresses the histogram to a few kB. The next modification unpacks it.
func (h *Hist) Pack() error {
	if h.buckets == nil {
		return nil
	}
	b, err := encodeBuckets(h.buckets)
	if err != nil {
		return fmt.Errorf("histogram: %w", err)
	}
	h.buckets, h.packed = nil, b
	return nil
}

// unpacked returns the buckets for reading.
func (h *Hist) unpacked() []int64 {
	if h.packed == nil {
		return h.buckets
	}
	read, err := hdrhistogram.Decode(h.packed)
	if err != nil {
		return nil // unreachable: Pack and UnmarshalJSON store only valid data
	}
	return trimZeros(read.Export().Counts)
}

func trimZeros(buckets []int64) []int64 {
	for len(buckets) > 0 && buckets[len(buckets)-1] == 0 {
		buckets = buckets[:len(buckets)-1]
	}
	return buckets
}

// counts returns a copy of the histogram for the library's statistics, or nil if it is empty.
func (h *Hist) counts() *hdrhistogram.Histogram {
	buckets := h.unpacked()
	if len(buckets) == 0 {
		return nil
	}
	return hdrhistogram.Import(&hdrhistogram.Snapshot{
		LowestTrackableValue: 1, HighestTrackableValue: highest.Microseconds(), SignificantFigures: digits,
		Counts: buckets,
	})
}

// grow prepares at least n buckets for writing.
func (h *Hist) grow(n int) {
	h.buckets, h.packed = h.unpacked(), nil
	h.buckets = append(h.buckets, make([]int64, max(n-len(h.buckets), 0))...)
}

// Add records a duration, clamped to the range from 0 to 10 minutes.
func (h *Hist) Add(d time.Duration) { h.AddN(d, 1) }

// AddN records a duration n times.
func (h *Hist) AddN(d time.Duration, n int64) {
	i := bucketOf(min(max(d, 0), highest).Microseconds())
	if i >= len(h.buckets) {
		h.grow(i + 1)
	}
	h.buckets[i] += n
}

// Merge adds the counts of o.
func (h *Hist) Merge(o *Hist) {
	from := o.unpacked()
	if len(from) > len(h.buckets) {
		h.grow(len(from))
	}
	for i, n := range from {
		h.buckets[i] += n
	}
}

// Count returns the number of recorded durations.
func (h *Hist) Count() (count int64) {
	for _, n := range h.unpacked() {
		count += n
	}
	return count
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
func (h *Hist) Reset() { h.buckets, h.packed = h.buckets[:0], nil }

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
	h.buckets, h.packed = nil, nil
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
