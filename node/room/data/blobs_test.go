package data

import (
	"strconv"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestBlobsAreBounded(t *testing.T) {
	var b blobs
	if b.put("k", make([]byte, maxBlob+1), defaultBlobBytes) || b.put(string(make([]byte, MaxBlobKey+1)), nil, defaultBlobBytes) {
		t.Error("accepted an oversized blob or key")
	}
	n := 0
	for b.put(strconv.Itoa(n), make([]byte, maxBlob), defaultBlobBytes) {
		n++
	}
	if n != 4 || b.bytes > defaultBlobBytes {
		t.Errorf("%d blobs, %d bytes", n, b.bytes)
	}
	// Storing a blob under an existing key replaces the old one.
	for range 100 {
		if !b.put("0", make([]byte, 10), defaultBlobBytes) {
			t.Fatal("could not replace a blob with a smaller one")
		}
	}
	if want := 3*(maxBlob+1) + 10 + 1; b.bytes != want {
		t.Errorf("%d bytes, want %d", b.bytes, want)
	}
	var many blobs
	for n = 0; many.put(strconv.Itoa(n), nil, defaultBlobBytes); n++ {
	}
	if n != maxBlobs {
		t.Errorf("%d blobs, want %d", n, maxBlobs)
	}
}
