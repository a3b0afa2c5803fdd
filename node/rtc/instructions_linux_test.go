package rtc

import (
	"encoding/binary"
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// countInstructions starts counting the user-space instructions on this goroutine's thread. The returned function stops
// counting and reports the average over n packets. It reports nothing if there is no hardware counter, which is common
// in virtual machines.
func countInstructions(b *testing.B) (report func(n uint64)) {
	runtime.LockOSThread()
	attr := unix.PerfEventAttr{
		Type: unix.PERF_TYPE_HARDWARE, Config: unix.PERF_COUNT_HW_INSTRUCTIONS,
		Bits: unix.PerfBitExcludeKernel | unix.PerfBitExcludeHv,
	}
	attr.Size = uint32(unsafe.Sizeof(attr))
	fd, err := unix.PerfEventOpen(&attr, 0, -1, -1, unix.PERF_FLAG_FD_CLOEXEC)
	return func(n uint64) {
		defer runtime.UnlockOSThread()
		if err != nil {
			return
		}
		defer func() { _ = unix.Close(fd) }()
		var count [8]byte
		if _, err := unix.Read(fd, count[:]); err == nil {
			b.ReportMetric(float64(binary.NativeEndian.Uint64(count[:]))/float64(n), "instructions/packet")
		}
	}
}
