package quirks

import (
	"fmt"
	"slices"

	"maille/proto/livekit"
)

// dataStreamsV2 is the client_protocol of livekit-client 2.21, which is the first to read a trailer's reason.
const dataStreamsV2 = 2

// RaisesStreamAbort reports whether a client is known to treat a data stream trailer with a reason as an error. Others,
// such as the Go and Flutter SDKs, would pass a truncated stream to the application as a complete one.
func RaisesStreamAbort(c *livekit.ClientInfo) bool {
	switch c.GetSdk() {
	case livekit.ClientInfo_SWIFT, livekit.ClientInfo_ANDROID, livekit.ClientInfo_RUST:
		return true
	case livekit.ClientInfo_JS, livekit.ClientInfo_REACT_NATIVE:
		return c.GetClientProtocol() >= dataStreamsV2 || isPage(c)
	case livekit.ClientInfo_PYTHON:
		return releasedSince(c, 1, 1, 15)
	case livekit.ClientInfo_NODE:
		return releasedSince(c, 0, 13, 34) // the oldest version that was checked
	}
	return false
}

func releasedSince(c *livekit.ClientInfo, first ...int) bool {
	v := make([]int, 3)
	_, _ = fmt.Sscanf(c.GetVersion(), "%d.%d.%d", &v[0], &v[1], &v[2]) // an unknown version is 0.0.0
	return slices.Compare(v, first) >= 0
}
