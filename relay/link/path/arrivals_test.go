package path

import (
	"testing"
	"time"
)

func TestArrivalsAreReportedTwice(t *testing.T) {
	var a Arrivals
	seen := map[uint16]int{}
	now, next := int64(0), uint16(65000)
	for range 2000 {
		if next%10 != 3 {
			a.Note(next, now, now)
		}
		next++
		now += int64(ms)
		if a.Due(now) <= now {
			base, _, list := a.NextReport(now, nil)
			for i, r := range list {
				if r.Got {
					seen[base+uint16(i)]++
				}
			}
		}
	}
	for q := uint16(65000); q != next-100; q++ {
		want := 2
		if q%10 == 3 {
			want = 0
		}
		if got := seen[q]; got < want || want == 0 && got != 0 {
			t.Fatalf("%d reported %d times, want %d", q, got, want)
		}
	}
}

// A burst triggers several reports in quick succession. Reordered datagrams of the burst that arrive after those
// reports are not reported as lost.
func TestReorderedDatagramIsNotReportedLost(t *testing.T) {
	var a Arrivals
	now := int64(time.Hour)
	base := uint16(0)
	for q := range uint16(100) {
		if q%10 != 3 {
			a.Note(q, now, now)
		}
		if a.Due(now) <= now {
			base, _, _ = a.NextReport(now, nil)
		}
	}
	if base > 3 {
		t.Fatalf("report begins at %d, 3 is still on its way", base)
	}
	now += int64(7 * ms)
	a.Note(3, now, now)
	base, late, list := a.NextReport(now, nil)
	if base > 3 || late != 0 || !list[3-base].Got {
		t.Errorf("report from %d says %d late", base, late)
	}
}
