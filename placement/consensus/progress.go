package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"sync"
)

// progress stores the last log index and the highest term in a file next to raft.db. If raft.db is behind those values
// at the next start, either it is an old copy, or a bad sector destroyed its newest page and bbolt silently fell back
// to the previous one. Such a server has lost votes it cast or entries it acknowledged, and must not keep using its old
// ID.
//
// The file is normally written after raft.db, without fsync. When the log is truncated, it is written before raft.db,
// with fsync. After a power failure it may therefore be behind raft.db, but never ahead.
type progress struct {
	mu      sync.Mutex
	f       *os.File // guarded by mu
	index   uint64   // guarded by mu
	maxTerm uint64   // guarded by mu; highest term seen

	sync func() error // fsyncs f
}

// The file contains the index and the term (8 bytes each), followed by a CRC32C of both, all big endian.
const progressSize = 20

func openProgress(path string) (*progress, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	p := &progress{f: f, sync: f.Sync}
	p.index, p.maxTerm, _ = readProgress(path)
	return p, nil
}

func (p *progress) setIndex(index uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.index = index
	p.save()
}

// lowerIndex durably records a lower index.
func (p *progress) lowerIndex(index uint64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.index <= index {
		return nil
	}
	p.index = index
	p.save()
	return p.sync()
}

func (p *progress) setTerm(term uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.maxTerm = term
	p.save()
}

// save writes the progress file. The caller must hold mu. Errors are ignored, because they only weaken the consistency
// check at the next startup.
func (p *progress) save() {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, progressSize), p.index)
	b = binary.BigEndian.AppendUint64(b, p.maxTerm)
	p.f.WriteAt(binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli)), 0)
}

func (p *progress) close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.f.Close()
}

// readProgress returns false if the file is missing or damaged.
func readProgress(path string) (index, term uint64, ok bool) {
	b, err := os.ReadFile(path)
	if err != nil || len(b) != progressSize {
		return 0, 0, false
	}
	if binary.BigEndian.Uint32(b[16:]) != crc32.Checksum(b[:16], castagnoli) {
		return 0, 0, false
	}
	return binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:]), true
}

// checkProgress returns errCorrupt if the store is behind the progress file. last is the last index in the log, or the
// index of the newest snapshot if that is higher.
func checkProgress(path string, last, term uint64) error {
	index, high, ok := readProgress(path)
	if !ok {
		if _, err := os.Stat(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("consensus: %w", err)
		}
		return nil
	}
	if last < index || term < high {
		return fmt.Errorf("%w: store is at index %d, term %d, but had reached index %d, term %d", errCorrupt, last, term, index, high)
	}
	return nil
}
