package attachments

import (
	"fmt"
	"slices"
	"testing"

	meetpb "maille/proto/meet"
)

func TestQuotas(t *testing.T) {
	const mb = 1_000_000
	files := func(n int, uploader string, size int64, deleted bool) []*meetpb.Attachment {
		return slices.Repeat([]*meetpb.Attachment{{Uploader: uploader, Size: size, Deleted: deleted}}, n)
	}
	large := usage{free: 100_000 * mb}
	for name, tt := range map[string]struct {
		others []*meetpb.Attachment
		node   usage
		want   bool
	}{
		"the uploader's last bytes": {files(2, "ann", 100*mb, false), large, true},
		"beyond them":               {files(2, "ann", 100*mb+1, false), large, false},
		"deleted bytes":             {files(9, "ann", 100*mb, true), large, true},
		"the uploader's last file":  {files(99, "ann", 1, false), large, true},
		"beyond it":                 {files(100, "ann", 1, true), large, false},
		"the meeting's last bytes":  {files(10, "bob", 95*mb, false), large, true},
		"beyond the meeting's":      {files(10, "bob", 95*mb+1, false), large, false},
		"the meeting's last file":   {files(499, "bob", 1, false), large, true},
		"beyond its files":          {files(500, "bob", 1, false), large, false},
		"the node's last bytes":     {nil, usage{reserved: 9950 * mb, free: large.free}, true},
		"beyond the node's":         {nil, usage{reserved: 9950*mb + 1, free: large.free}, false},
		"beyond the node's files":   {nil, usage{files: 50_000, free: large.free}, false},
		"a quarter of a small disk": {nil, usage{free: 1200 * mb}, true},
		"beyond that quarter":       {files(1, "bob", 1, false), usage{free: 1200 * mb}, false},
		"space that is written":     {nil, usage{reserved: 500 * mb, written: 500 * mb, free: 1050 * mb}, true},
		"space that is promised":    {nil, usage{reserved: 500 * mb, free: 1500 * mb}, false},
		"a full disk":               {nil, usage{}, false},
	} {
		if got := fitsNode(&meetpb.Attachment{Uploader: "ann", Size: 50 * mb}, tt.others, tt.node); got != tt.want {
			t.Errorf("%s: fits is %v", name, got)
		}
	}
}

func TestGuestsAtOneAddressLeaveHalfOfTheQuota(t *testing.T) {
	for size, want := range map[int64]int{1: 250, 100_000_000: 5} {
		var stored []*meetpb.Attachment
		for {
			a := &meetpb.Attachment{Uploader: fmt.Sprint(len(stored)), Source: "office", Size: size}
			if !fitsMeeting(a, stored, meetingSizeLimit) {
				break
			}
			stored = append(stored, a)
		}
		if len(stored) != want || !fitsMeeting(&meetpb.Attachment{Uploader: "host", Size: size}, stored, meetingSizeLimit) {
			t.Errorf("they store %d files of %d bytes, want %d and space for the host", len(stored), size, want)
		}
	}
}

func TestDownloadRate(t *testing.T) {
	for mbit, want := range map[uint32]float64{0: 25e6, 100: 2.5e6, 10_000: 25e6} {
		if got := downloadRateOf(mbit); got != want {
			t.Errorf("bandwidth_mbit %d gives %v bytes per second, want %v", mbit, got, want)
		}
	}
}
