package clientview

import (
	"slices"

	"google.golang.org/protobuf/proto"
)

// WithoutMutes returns the updates with those muted tracks shown as unmuted for which delay returns true. The version
// is unchanged, and clients accept the real update with the same version later.
func WithoutMutes(list []Update, delay func(sid string) bool) []Update {
	list = slices.Clone(list)
	for i, u := range list {
		for j, t := range u.info.Tracks {
			if t.Muted && delay(t.Sid) {
				list[i].info = proto.CloneOf(list[i].info)
				list[i].info.Tracks[j].Muted = false
			}
		}
	}
	return list
}
