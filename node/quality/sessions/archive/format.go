package archive

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"iter"

	"go.etcd.io/bbolt"
	"google.golang.org/protobuf/proto"

	pb "maille/proto/sessions"
)

// The buckets of a segment. In all but the first, a key consists of prefixSize bytes and then a part.Key.
var (
	partsBucket = []byte("parts") // a Session by part.Key
	// The prefix of a Chunk is the number of the write, so that a checkpoint appends to a few pages instead of changing one
	// page for each session.
	samplesBucket = []byte("samples")
	// The prefix in an index is the start of a Hash, and the values are empty.
	sidIndex      = []byte("sid")
	identityIndex = []byte("identity")
	roomIndex     = []byte("room")
	speakerIndex  = []byte("speaker") // see part.Speakers

	buckets = [][]byte{partsBucket, samplesBucket, sidIndex, identityIndex, roomIndex, speakerIndex}
)

const (
	prefixSize = 8
	// afterAll sorts after every part.Key.
	afterAll = "\xff"
	// maxEntrySize is far above any real key or value. It keeps a corrupt length from causing a huge allocation.
	maxEntrySize = 1 << 20
)

// Hash is the SHA-256 of an identity or another name.
type Hash [sha256.Size]byte

// HashOf returns the Hash of a name.
func HashOf(name string) Hash { return sha256.Sum256([]byte(name)) }

func (h Hash) prefix() []byte { return h[:prefixSize:prefixSize] }

func chunkKey(write uint64, key string) []byte {
	return append(binary.BigEndian.AppendUint64(nil, write), key...)
}

// descend yields the part keys that follow a prefix and are less than before, in descending order.
func descend(b *bbolt.Bucket, prefix []byte, before string) iter.Seq[string] {
	return func(yield func(string) bool) {
		c := b.Cursor()
		k, _ := c.Seek(append(bytes.Clone(prefix), before...))
		if k == nil {
			k, _ = c.Last()
		} else {
			k, _ = c.Prev()
		}
		for k != nil && len(k) <= maxEntrySize && bytes.HasPrefix(k, prefix) && yield(string(k[len(prefix):])) {
			k, _ = c.Prev()
		}
	}
}

func decode(value []byte, m proto.Message) error {
	if len(value) == 0 || len(value) > maxEntrySize {
		return fmt.Errorf("%w: an entry has %d bytes", errCorrupt, len(value))
	}
	if err := proto.Unmarshal(value, m); err != nil {
		return fmt.Errorf("%w: %w", errCorrupt, err)
	}
	return nil
}

func readPart(parts *bbolt.Bucket, key string) (*pb.Session, error) {
	p := new(pb.Session)
	return p, decode(parts.Get([]byte(key)), p)
}

func encodeChunk(samples []*pb.Sample) ([]byte, error) {
	for i := len(samples) - 1; i > 0; i-- {
		samples[i].TimeMs -= samples[i-1].TimeMs
	}
	defer restoreTimes(samples)
	return proto.Marshal(&pb.Chunk{Samples: samples})
}

func decodeChunk(value []byte) ([]*pb.Sample, error) {
	var c pb.Chunk
	err := decode(value, &c)
	restoreTimes(c.Samples)
	return c.Samples, err
}

func restoreTimes(samples []*pb.Sample) {
	for i := 1; i < len(samples); i++ {
		samples[i].TimeMs += samples[i-1].TimeMs
	}
}
