package relay

import (
	"testing"
	"unsafe"
)

func TestBufferFitsTheRequestedSize(t *testing.T) {
	for size := range BufferSize + 100 {
		p := NewPacketOfSize(size)
		if got := len(p.Buffer()); got < min(size, BufferSize) || got > min(max(3*size, smallBufferSize), BufferSize) {
			t.Fatalf("a buffer of %d bytes for %d", got, size)
		}
		p.Release()
	}
}

// A field added to Packet must be taken from the buffers, or every packet moves up to the allocator's next size class.
func TestPacketsFillAllocatorSizeClasses(t *testing.T) {
	const mallocHeader = 8 // precedes objects above 512 bytes that contain pointers
	for allocation, buffer := range map[uintptr]uintptr{
		384: smallBufferSize, 768 - mallocHeader: mediumBufferSize, 1408 - mallocHeader: largeBufferSize,
	} {
		if got := unsafe.Sizeof(Packet{}) + buffer; got != allocation {
			t.Errorf("a packet with a buffer of %d bytes takes %d bytes, want %d", buffer, got, allocation)
		}
	}
}
