package result

import (
	"encoding/json"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Other releases and HdrHistogram's tools read the encoding with the library.
func TestHistMatchesLibrary(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	want := hdrhistogram.New(1, highest.Microseconds(), digits)
	var sum, part Hist
	for range 5 {
		for range 2000 {
			d, n := min(time.Duration(r.Int64N(1<<r.IntN(42))), highest), 1+r.Int64N(1<<r.IntN(30))
			part.AddN(d, n)
			if err := want.RecordValues(d.Microseconds(), n); err != nil {
				t.Fatal(err)
			}
		}
		sum.Merge(&part)
		part.Reset()
		if err := sum.Pack(); err != nil {
			t.Fatal(err)
		}
	}
	b, err := json.Marshal(sum)
	if err != nil {
		t.Fatal(err)
	}
	got, err := hdrhistogram.Decode(b[1 : len(b)-1])
	if err != nil || !got.Equals(want) || sum.Count() != want.TotalCount() {
		t.Errorf("the counts differ from the library's: %v", err)
	}
}
