package archive

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"
	"google.golang.org/protobuf/proto"

	"maille/node/quality/sessions/part"
	pb "maille/proto/sessions"
)

// reserveSize is the free space that the archive leaves to Raft, whose node would otherwise stop being ready.
const reserveSize = 256 << 20

// ErrDiskFull means that nothing was written, to leave the remaining space to more important data.
var ErrDiskFull = fmt.Errorf("the disk has less than %d MiB free", reserveSize>>20)

// Checkpoint is the current state of a part, and its samples since the previous checkpoint.
type Checkpoint struct {
	Part    *pb.Session
	Samples []*pb.Sample
}

// Write stores checkpoints in one transaction, so they must fit in one segment. It uses the samples as scratch space.
func (a *Archive) Write(now time.Time, series Series, batch []Checkpoint) error {
	if err := os.MkdirAll(a.cfg.Dir, 0o700); err != nil {
		return err
	}
	if a.cfg.Probe(a.cfg.Dir) < reserveSize {
		return ErrDiskFull
	}
	next := &segment{number: 1, createdMS: now.UnixMilli(), writable: true}
	if list := a.series[series]; len(list) > 0 {
		s := list[len(list)-1]
		if s.writable && s.age(now).Abs() < a.cfg.Retention/segmentsPerRetention {
			if err := a.write(s, batch); !errors.Is(err, berrors.ErrMaxSizeReached) && !errors.Is(err, errCorrupt) {
				return err
			}
		}
		s.writable, next.number = false, s.number+1
	}
	next.path = filepath.Join(a.cfg.Dir, fmt.Sprintf(fileNames[series], next.number, next.createdMS))
	a.series[series] = append(a.series[series], next)
	if err := a.Trim(now); err != nil {
		next.discarded, next.writable = true, false
		return err
	}
	return a.write(next, batch)
}

func (a *Archive) write(s *segment, batch []Checkpoint) error {
	err := a.withFile(s.path, bbolt.Options{MaxSize: int(a.segmentSize())}, func(db *bbolt.DB) error {
		return db.Update(func(tx *bbolt.Tx) error { return putAll(tx, batch) })
	})
	if s.measure(); errors.Is(err, errCorrupt) {
		a.discard(s, err)
	}
	return err
}

func putAll(tx *bbolt.Tx, batch []Checkpoint) error {
	for _, name := range buckets {
		if _, err := tx.CreateBucketIfNotExists(name); err != nil {
			return err
		}
	}
	// Both buckets grow at the end, but a part also grows with each checkpoint.
	tx.Bucket(samplesBucket).FillPercent, tx.Bucket(partsBucket).FillPercent = 1, 0.8
	write, err := tx.Bucket(samplesBucket).NextSequence()
	for i := 0; i < len(batch) && err == nil; i++ {
		err = put(tx, write, batch[i])
	}
	return err
}

func put(tx *bbolt.Tx, write uint64, c Checkpoint) error {
	p, key := c.Part, part.Key(c.Part)
	value, err := proto.Marshal(p)
	err = errors.Join(err, tx.Bucket(partsBucket).Put([]byte(key), value),
		index(tx, sidIndex, p.Sid, key), index(tx, identityIndex, p.Identity, key), index(tx, roomIndex, p.Room, key))
	if p.User != "" {
		err = errors.Join(err, index(tx, identityIndex, p.User, key))
	}
	for _, identity := range part.Speakers(p, c.Samples) {
		err = errors.Join(err, index(tx, speakerIndex, *identity, key))
	}
	if err != nil || len(c.Samples) == 0 {
		return err
	}
	value, err = encodeChunk(c.Samples)
	return errors.Join(err, tx.Bucket(samplesBucket).Put(chunkKey(write, key), value))
}

// index adds an entry unless it exists, because bbolt would write its page again.
func index(tx *bbolt.Tx, bucket []byte, name, key string) error {
	b, entry := tx.Bucket(bucket), append(HashOf(name).prefix(), key...)
	if found, _ := b.Cursor().Seek(entry); bytes.Equal(found, entry) {
		return nil
	}
	return b.Put(entry, nil)
}
