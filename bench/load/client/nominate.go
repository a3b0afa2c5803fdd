package client

import (
	"fmt"
	"strings"
	"time"

	"github.com/pion/webrtc/v4"
)

// nominateDelays are the times, after the remote description is set, at which pion is prompted to check for a working
// candidate pair.
var nominateDelays = [...]time.Duration{2 * time.Millisecond, 5 * time.Millisecond, 10 * time.Millisecond, 20 * time.Millisecond, 40 * time.Millisecond, 70 * time.Millisecond, 100 * time.Millisecond, 150 * time.Millisecond}

// nominate makes pion use a candidate pair as soon as the server responds on it, as browsers do. On its own, pion
// checks for a working pair only every 200 ms and whenever it learns a new candidate. To trigger extra checks, nominate
// adds the server's address repeatedly, each time disguised as a different candidate.
func (c *Client) nominate(pc *webrtc.PeerConnection) {
	if !c.opts.Eager || pc.ICEConnectionState() > webrtc.ICEConnectionStateChecking {
		return
	}
	_, host, ok := strings.Cut(pc.RemoteDescription().SDP, "a=candidate:")
	host, _, _ = strings.Cut(host, " typ host")
	if !ok {
		return
	}
	c.wg.Go(func() {
		start := time.Now()
		for i, at := range nominateDelays {
			select {
			case <-c.ctx.Done():
				return
			case <-time.After(time.Until(start.Add(at))):
			}
			if pc.ICEConnectionState() > webrtc.ICEConnectionStateChecking {
				return
			}
			again := fmt.Sprintf("candidate:%s typ srflx raddr 0.0.0.0 rport %d", host, i+1)
			_ = pc.AddICECandidate(webrtc.ICECandidateInit{Candidate: again, SDPMid: new("0")})
		}
	})
}
