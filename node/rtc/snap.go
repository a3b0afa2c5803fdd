package rtc

import (
	"github.com/pion/sctp"

	"maille/node/rtc/sdp"
)

// snap holds the SCTP INIT chunks that the descriptions have carried instead of a handshake (draft-hancke-tsvwg-snap). The
// data channels then open with DTLS, instead of two round trips later. It is empty unless the client has offered one.
type snap struct{ local, remote []byte }

// newSNAP is called with the first description that has a data section. A resumed client still offers the INIT of its first
// node. Chromium refuses a second one in return, but accepts an answer without, and then the restart of its association.
func newSNAP(remote sdp.Transport, offer bool, o Options) snap {
	if !offer || o.Resumed || remote.SCTPInit == "" {
		return snap{}
	}
	local, err := sctp.GenerateOutOfBandToken(sctp.WithMaxReceiveBufferSize(sctpReceive))
	if err != nil {
		return snap{}
	}
	return snap{local, []byte(remote.SCTPInit)}
}
