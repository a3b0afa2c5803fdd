//go:build (amd64 || arm64) && !race

package main

import (
	"os"
	"runtime/debug"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"maille/node/telemetry/machine"
)

const (
	// slabDivisor keeps the slab small compared with the memory limit. The kernel may fill the gaps in a partly used huge
	// page, and the Go runtime does not count that memory.
	slabDivisor = 10
	// maxSlabSize holds the heap of about 3,000 participants. The runtime's tables take a thousandth of the slab's size.
	maxSlabSize = 4 << 30
	// hugePageSize is the only size that is used. With 64 kB base pages, a huge page would take 512 MB.
	hugePageSize = "2097152"
)

// useHugePages makes the heap grow into one contiguous slab of huge pages. Forwarding a packet touches dozens of small
// objects, and with 4 kB pages most of them miss the TLB. A slab for packet buffers alone would save little, and state
// such as the standard library's ciphers can only live in the heap.
//
// memoryLimit is in bytes; 0 means the limit of the cgroup or machine.
func useHugePages(memoryLimit uint64) {
	const directory = "/sys/kernel/mm/transparent_hugepage/"
	mode, _ := os.ReadFile(directory + "enabled") // both are empty on a kernel without the feature
	pageSize, _ := os.ReadFile(directory + "hpage_pmd_size")
	if wantsSlab(string(mode), string(pageSize), os.Getenv("GODEBUG")) {
		available := machine.NewMeter(memoryLimit).Sample(time.Now()).MemoryLimit
		_ = reserveSlab(int(min(available/slabDivisor, maxSlabSize))) // small pages work too
	}
}

// wantsSlab reports whether the kernel provides huge pages on request only, and Go's own switch for them is not off.
func wantsSlab(mode, pageSize, godebug string) bool {
	return strings.Contains(mode, "[madvise]") && strings.TrimSpace(pageSize) == hugePageSize && !strings.Contains(godebug, "disablethp=1")
}

// reserveSlab extends the heap by size bytes of address space, marks them with MADV_HUGEPAGE and frees them. The runtime
// never unmaps its heap and reuses the lowest addresses first, so later objects land there.
func reserveSlab(size int) error {
	// A failed allocation would be fatal, so first check for a limit on address space or overcommit.
	probe, err := unix.Mmap(-1, 0, 2*size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return err
	}
	_ = unix.Munmap(probe)
	defer debug.FreeOSMemory()
	var slab strings.Builder // unlike make, Grow never clears the memory, which would make all of it resident
	slab.Grow(size)
	slab.WriteByte(0)
	return unix.Madvise(unsafe.Slice(unsafe.StringData(slab.String()), size), unix.MADV_HUGEPAGE)
}
