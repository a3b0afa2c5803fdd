package legacy

import (
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const (
	// heartbeatInterval is how often nodes before v0.3.0 expect the entry of a running recording to be rewritten. After
	// 2 s without a link or a heartbeat, they take over the recording and end its file at the time of the last
	// heartbeat.
	heartbeatInterval = time.Second
	recordingPrefix   = "egress/"
)

// beat writes a heartbeat to the entry of each recording that is running on this node.
func (b *Bridge) beat() {
	b.mu.Lock()
	defer b.mu.Unlock()
	var beats []*meshpb.Entry
	for key := range b.written {
		if !strings.HasPrefix(key, recordingPrefix) {
			continue
		}
		e, rec, info := b.entries[key], new(meshpb.Recording), new(livekit.EgressInfo)
		if !valid(e) || proto.Unmarshal(e.Value, rec) != nil || proto.Unmarshal(rec.Info, info) != nil ||
			rec.Node != b.cfg.Cluster.Self() || info.Status >= livekit.EgressStatus_EGRESS_COMPLETE {
			continue
		}
		rec.BeatNs = time.Now().UnixNano()
		e = proto.CloneOf(e)
		e.Value, _ = proto.Marshal(rec) // cannot fail: rec was just unmarshaled
		// Increase the version by only 1, so that a heartbeat never supersedes a later write by another node.
		e.Version++
		beats = append(beats, e)
	}
	for _, e := range beats {
		b.keep(e)
		b.written[e.Key] = true
		b.channel.Broadcast(entryItem + e.Key)
	}
}
