package attachments

import (
	"os"
	"testing"

	meetpb "maille/proto/meet"
)

func TestDiskAppendsAndAccounts(t *testing.T) {
	free := uint64(reserveSize)
	d := newDisk(t.TempDir(), func(string) (uint64, bool) { return free, true })
	a := &meetpb.Attachment{Meeting: "m", Id: "A", Size: 6}
	if _, err := d.reserve(a); err != errNoSpace {
		t.Fatalf("a full disk gives %v", err)
	}
	free *= 2
	if _, err := d.reserve(a); err != nil {
		t.Fatal(err)
	}
	for _, w := range []struct {
		offset int64
		data   string
		want   error
	}{{0, "ab", nil}, {3, "d", errNoCopy}, {-1, "xxxx", errNoCopy}, {1, "xcd", nil}, {4, "efg", errNoCopy}} {
		if err := d.write("m", "A", w.offset, []byte(w.data)); err != w.want {
			t.Errorf("writing %q at %d gives %v", w.data, w.offset, err)
		}
	}
	if data, err := d.read("m", "A", 0, 4); string(data) != "abcd" || d.usedBytes.Load() != 4 {
		t.Errorf("the copy has %q, %v, and counts as %d bytes", data, err, d.usedBytes.Load())
	}
	if _, err := d.read("m", "A", 0, 5); err != errNoCopy {
		t.Errorf("reading beyond the partial copy gives %v", err)
	}
	if _, err := d.read("other", "A", 0, 1); err != errNoCopy {
		t.Errorf("another meeting gets %v", err)
	}

	if err := d.delete("m", "A"); err != nil || d.write("m", "A", 0, []byte("a")) != errNoCopy {
		t.Errorf("the deleted copy takes a chunk, or: %v", err)
	}
	err := d.drop("m", func(*replica) bool { return true })
	left, _ := os.ReadDir(d.dir)
	if err != nil || len(left)+len(d.meetings) > 0 || d.usage != (usage{free: int64(free)}) {
		t.Errorf("%v, %v and %+v are left: %v", left, d.meetings, d.usage, err)
	}
}
