package attachments

import (
	"errors"
	"testing"
	"time"

	"maille/node/blob"
	meetpb "maille/proto/meet"
)

func TestIndexAccountsForSpace(t *testing.T) {
	free, now := uint64(reserveSize), time.Unix(1, 0)
	x := newIndex(func() (uint64, bool) { return free, true })
	stub := &meetpb.Attachment{Meeting: "m", Id: "A", Size: 6}
	if err := x.reserve(stub, now); !errors.Is(err, errNoSpace) || x.usage.files > 0 {
		t.Fatalf("a full disk gives %v, and %+v", err, x.usage)
	}
	free *= 2
	if err := errors.Join(x.reserve(stub, now), x.reserve(stub, now)); err != nil {
		t.Fatal(err)
	}
	x.setWritten(stub, 4)
	if want := (usage{files: 1, reserved: 6, written: 4, free: int64(free)}); x.usage != want {
		t.Errorf("two blocks use %+v, want %+v", x.usage, want)
	}

	// The records can arrive in any order.
	x.learn(&meetpb.Attachment{Meeting: "m", Id: "A", Size: 6, Uploader: "ann", Deleted: true}, false)
	x.learn(&meetpb.Attachment{Meeting: "m", Id: "A", Size: 6, Uploader: "ann", Rooms: []string{"main"}}, true)
	if f, _ := x.get("m", "A"); !f.Deleted || f.saved || f.stub || !errors.Is(x.reserve(stub, now), blob.ErrDeleted) {
		t.Errorf("the deleted file is %+v", f)
	}
	x.remove(stub)
	x.forgetIdle(now)
	if len(x.meetings) > 0 || x.usage != (usage{free: int64(free)}) {
		t.Errorf("%v and %+v are left", x.meetings, x.usage)
	}
}
