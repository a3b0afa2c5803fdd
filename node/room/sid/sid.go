// Package sid generates the random IDs (sids) used in the LiveKit protocol. Clients depend on some of the prefixes.
package sid

import (
	"crypto/rand"
	"math/big"
	"strings"

	"maille/proto/livekit"
)

const (
	Room        = "RM_"
	Participant = "PA_"
	DataTrack   = "DTR_"
)

const (
	alphabet = "23456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"
	length   = 12 // 57^12 values, so collisions are negligible over a cluster's lifetime
)

func New(prefix string) string {
	b := make([]byte, length)
	for i := range b {
		n, err := rand.Int(rand.Reader, big.NewInt(int64(len(alphabet))))
		if err != nil {
			panic("sid: failed to read random bytes: " + err.Error())
		}
		b[i] = alphabet[n.Int64()]
	}
	return prefix + string(b)
}

// letters encodes a track's source in its sid, as LiveKit does. Operators rely on this when reading logs.
var letters = map[livekit.TrackSource]string{
	livekit.TrackSource_CAMERA: "C", livekit.TrackSource_MICROPHONE: "M",
	livekit.TrackSource_SCREEN_SHARE: "S", livekit.TrackSource_SCREEN_SHARE_AUDIO: "s",
}

func Track(kind livekit.TrackType, source livekit.TrackSource) string {
	if kind == livekit.TrackType_AUDIO {
		return New("TR_A" + letters[source])
	}
	return New("TR_V" + letters[source])
}

// DescribeTrack returns what a result of Track says about its track.
func DescribeTrack(sid string) *livekit.TrackInfo {
	info := &livekit.TrackInfo{Sid: sid}
	rest, audio := strings.CutPrefix(sid, "TR_A")
	if !audio {
		info.Type, rest = livekit.TrackType_VIDEO, strings.TrimPrefix(sid, "TR_V")
	}
	for source, letter := range letters {
		if len(rest) > length && strings.HasPrefix(rest, letter) {
			info.Source = source
		}
	}
	return info
}
