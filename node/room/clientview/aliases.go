package clientview

import (
	"google.golang.org/protobuf/proto"
)

// WithDataTrackAliases replaces the sid of each data track with the result of alias. It returns only the updates that
// this changes, in their new and their original form.
func WithDataTrackAliases(list []Update, alias func(sid string) string) (renamed, original []Update) {
	for _, u := range list {
		info := u.info
		for i, t := range u.info.DataTracks {
			sid := alias(t.Sid)
			if sid == t.Sid {
				continue
			}
			if info == u.info {
				info = proto.CloneOf(info)
			}
			info.DataTracks[i].Sid = sid
		}
		if info != u.info {
			renamed, original = append(renamed, Update{info: info}), append(original, u)
		}
	}
	return renamed, original
}
