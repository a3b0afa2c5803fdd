package archive

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"

	"go.etcd.io/bbolt"
	"google.golang.org/protobuf/proto"

	"maille/node/quality/sessions/part"
	pb "maille/proto/sessions"
)

const (
	// rewriteName is the file to which a segment is copied.
	rewriteName = "rewrite.tmp"
	// copyBatchSize is the number of entries in one transaction of a copy, which bbolt holds in memory.
	copyBatchSize = 4096
)

// Erase applies erasures to the files, as part.Erased describes. until holds Unix milliseconds by identity. Segments that
// name none of the identities are not written, so repeating an erasure is cheap.
func (a *Archive) Erase(ctx context.Context, until map[Hash]int64) error {
	return a.view(ctx, a.since(0), func(s *segment, tx *bbolt.Tx) error {
		e := &eraser{
			from: tx, erased: func(identity string) int64 { return until[HashOf(identity)] },
			parts: make(map[string]*pb.Session), mentions: make(map[string]bool),
		}
		oldest, _ := tx.Bucket(partsBucket).Cursor().First()
		for identity, ms := range until {
			before := part.Key(&pb.Session{StartMs: ms + 1})
			if before <= string(oldest) {
				continue
			}
			if err := e.find(identity, before); err != nil {
				return err
			}
		}
		if len(e.parts) == 0 {
			return nil
		}
		defer s.measure()
		return a.rewrite(ctx, s.path, e)
	})
}

// eraser copies one segment without the erased data.
type eraser struct {
	from     *bbolt.Tx
	erased   part.Erased
	parts    map[string]*pb.Session // those that change, by key; nil if the part is dropped
	mentions map[string]bool        // entries of speakerIndex to drop
}

func (e *eraser) find(identity Hash, before string) error {
	for _, index := range [][]byte{identityIndex, speakerIndex} {
		for key := range descend(e.from.Bucket(index), identity.prefix(), before) {
			p, err := readPart(e.from.Bucket(partsBucket), key)
			if err != nil {
				return err
			}
			if !e.erased.Apply(p, nil) {
				p = nil
			}
			e.parts[key], e.mentions[string(identity.prefix())+key] = p, true
		}
	}
	return nil
}

func (a *Archive) rewrite(ctx context.Context, path string, e *eraser) error {
	temporary := filepath.Join(filepath.Dir(path), rewriteName)
	defer os.Remove(temporary)
	err := a.withFile(temporary, bbolt.Options{NoSync: true, NoGrowSync: true}, func(db *bbolt.DB) error {
		for _, name := range buckets {
			if err := e.copyBucket(ctx, db, name); err != nil {
				return err
			}
		}
		return db.Sync()
	})
	if err != nil {
		return err
	}
	return os.Rename(temporary, path) // if a power failure undoes this, the erasure is repeated at the next start
}

func (e *eraser) copyBucket(ctx context.Context, db *bbolt.DB, name []byte) error {
	from := e.from.Bucket(name)
	c := from.Cursor()
	for key, value := c.First(); ; {
		err := db.Update(func(tx *bbolt.Tx) error {
			to, err := tx.CreateBucketIfNotExists(name)
			if err != nil {
				return err
			}
			to.FillPercent = 1
			for n := 0; key != nil && n < copyBatchSize && err == nil; n++ {
				err = e.copyEntry(to, name, key, value)
				key, value = c.Next()
			}
			return errors.Join(err, ctx.Err(), to.SetSequence(from.Sequence()))
		})
		if err != nil || key == nil {
			return err
		}
	}
}

func (e *eraser) copyEntry(to *bbolt.Bucket, bucket, key, value []byte) (err error) {
	if len(key) < prefixSize || len(key) > bbolt.MaxKeySize || len(value) > maxEntrySize {
		return errCorrupt
	}
	partKey := key[prefixSize:]
	if bytes.Equal(bucket, partsBucket) {
		partKey = key
	}
	switch p, changed := e.parts[string(partKey)]; {
	case !changed:
	case p == nil, bytes.Equal(bucket, speakerIndex) && e.mentions[string(key)]:
		return nil
	case bytes.Equal(bucket, partsBucket):
		value, err = proto.Marshal(p)
	case bytes.Equal(bucket, samplesBucket):
		var samples []*pb.Sample
		if samples, err = decodeChunk(value); err == nil {
			e.erased.Apply(p, samples)
			value, err = encodeChunk(samples)
		}
	}
	return errors.Join(err, to.Put(key, value))
}
