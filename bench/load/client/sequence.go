package client

import (
	"math/rand/v2"

	"github.com/pion/rtp"

	"maille/relay"
)

// The counters of a synthetic stream start just before they wrap, so that every test crosses the wraparound. Each
// starts between one and two margins before it, so that simulcast encodings differ.
const (
	// seqMargin lets a packet arrive before the wraparound despite loss. SRTP receivers assume that their first packet
	// has rollover counter 0 (RFC 3711 section 3.3.1).
	seqMargin       = 50
	timestampMargin = 90_000 // one second of video
	pictureIDMargin = 25
	firstTL0        = 1<<8 - 20
)

func firstHeader() rtp.Header {
	return rtp.Header{
		Version:        2,
		SequenceNumber: -(seqMargin + rand.N[uint16](seqMargin)),
		Timestamp:      -(timestampMargin + rand.N[uint32](timestampMargin)),
	}
}

func firstPictureID() uint16 { return 1<<15 - pictureIDMargin - rand.N[uint16](pictureIDMargin) }

// repairWindow is the number of recent packets whose late arrival is recognised. It exceeds a node's NACK history.
const repairWindow = 1024

// missingPackets counts the packets of a stream that were skipped and have not arrived since.
type missingPackets struct {
	started bool
	newest  int64 // extended sequence number
	missing [repairWindow]bool
	count   int64
}

// add records an arrival and returns the count.
func (m *missingPackets) add(seq uint16) int64 {
	if !m.started {
		m.started, m.newest = true, int64(seq)
	}
	ext := relay.ExtendSeq(m.newest, seq)
	for m.newest < ext {
		m.newest++
		m.missing[m.newest%repairWindow] = true
		m.count++
	}
	if slot := &m.missing[seq%repairWindow]; *slot && m.newest-ext < repairWindow {
		*slot = false
		m.count--
	}
	return m.count
}
