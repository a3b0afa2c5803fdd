package egress

import (
	"maille/node/util/redact"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// public returns a recording as backends see it. Its status remains EGRESS_STARTING until it has been announced as
// active.
func (t tables) public(rec *meshpb.Recording, info *livekit.EgressInfo) *livekit.EgressInfo {
	out := redacted(info)
	if rec.Unannounced {
		out.Status, out.StartedAt, out.FileResults = livekit.EgressStatus_EGRESS_STARTING, 0, nil
	}
	t.results(rec, info).show(rec, out)
	return out
}

// redacted returns a copy of info without the secrets of its request.
func redacted(info *livekit.EgressInfo) *livekit.EgressInfo { return redact.Message(info) }
