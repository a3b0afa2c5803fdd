package rtc

import (
	"sync"
	"time"

	"maille/node/rtc/icelite"
)

// decryptTimeout is how long a DTLS record is assumed to wait for decryption at most.
const decryptTimeout = int64(200 * time.Millisecond)

// recordSource finds the path of an authenticated DTLS record. pion decrypts on its own goroutine and does not report
// which datagram a message came from, so the path is only known if all recent records shared it.
type recordSource struct {
	mu        sync.Mutex   // guards the fields below
	path      icelite.Path // of the latest record
	decrypted int64        // when the latest record will have been decrypted
	certain   int64        // when the records from other paths will have been decrypted
}

// arrived records a datagram before it is queued for decryption.
func (s *recordSource) arrived(on icelite.Path, now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if on != s.path {
		s.path, s.certain = on, s.decrypted
	}
	s.decrypted = now + decryptTimeout
}

// get returns the path of a record that has just been authenticated, if it is known.
func (s *recordSource) get(now int64) (on icelite.Path, known bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.path, now >= s.certain
}
