package budget

import (
	"bytes"
	"encoding/binary"
	"testing"
)

func binaryChunk(tsn uint32, stream, flags byte, payload string) []byte {
	return chunk(chunkData, flags, append(append(binary.BigEndian.AppendUint32(nil, tsn), 0, stream, 0, 0, 0, 0, 0, binaryMessage), payload...))
}

func retransmission() []byte {
	return forge(1, binaryChunk(1, 2, unfragmented, "one"), binaryChunk(2, 4, unfragmented, "lossy"), binaryChunk(3, 2, unfragmented, "two"), binaryChunk(4, 2, 2, "fragment"))
}

func TestMessages(t *testing.T) {
	if got, restarts := Messages(retransmission(), 2); restarts || string(bytes.Join(got, []byte(" "))) != "one two" {
		t.Errorf("messages %q, restarts %t", got, restarts)
	}
	if _, restarts := Messages(forge(0, chunk(chunkInit, 0, make([]byte, 16))), 2); !restarts {
		t.Error("an INIT was not recognized")
	}
}

func FuzzMessages(f *testing.F) {
	f.Add(retransmission())
	f.Fuzz(func(t *testing.T, b []byte) {
		if got, _ := Messages(b, 2); len(got)*dataHeader > len(b) {
			t.Errorf("%d messages in %d bytes", len(got), len(b))
		}
	})
}

// A browser's TSNs jump when its association restarts, after it has retransmitted data with the old ones.
func TestRestartAfterRetransmission(t *testing.T) {
	s := SCTP{Window: window}
	for i, b := range [][]byte{retransmission(), forge(2, chunk(chunkCookieAck, 0, nil)), forge(2, binaryChunk(1_000_005, 2, unfragmented, "new"))} {
		if s.In(b, 0) != Pass {
			t.Errorf("packet %d was dropped", i)
		}
	}
}
