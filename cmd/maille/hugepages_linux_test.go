//go:build (amd64 || arm64) && !race

package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The slab relies on behaviour of the Go runtime that a new version could change.
func TestHeapGrowsIntoSlab(t *testing.T) {
	const size = 1 << 30
	if err := reserveSlab(size); errors.Is(err, unix.EINVAL) {
		t.Skip("the kernel has no transparent huge pages")
	} else if err != nil {
		t.Fatal(err)
	}
	var object strings.Builder
	object.Grow(size / 2) // too large for a gap that other tests have left
	object.WriteByte(0)
	last := uintptr(unsafe.Pointer(unsafe.StringData(object.String()))) + size/2 - 1
	smaps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		t.Fatal(err)
	}
	inside, residentKB := false, 0
	for line := range strings.Lines(string(smaps)) {
		var from, to uintptr
		if n, _ := fmt.Sscanf(line, "%x-%x", &from, &to); n == 2 {
			inside = from <= last && last < to
		}
		_, _ = fmt.Sscanf(line, "Rss: %d", &residentKB)
		if inside && strings.HasPrefix(line, "VmFlags:") {
			if !strings.Contains(line, " hg") || residentKB<<10 > size/4 {
				t.Errorf("want an unused mapping with the flag hg, got %d kB resident and %s", residentKB, line)
			}
			return
		}
	}
	t.Error("no mapping contains the object")
}

func TestWantsSlab(t *testing.T) {
	for in, want := range map[[3]string]bool{
		{"always [madvise] never\n", "2097152\n", ""}:             true,
		{"always [madvise] never\n", "2097152\n", "disablethp=1"}: false,
		{"always [madvise] never\n", "536870912\n", ""}:           false,
		{"[always] madvise never\n", "2097152\n", ""}:             false,
	} {
		if got := wantsSlab(in[0], in[1], in[2]); got != want {
			t.Errorf("%q: %v, want %v", in, got, want)
		}
	}
}
