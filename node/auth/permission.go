package auth

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

// KeepSources filters a permission's sources, and removes duplicates. If none is left, the permission allows no track,
// because an empty list would allow all.
func KeepSources(p *livekit.ParticipantPermission, keep func(livekit.TrackSource) bool) {
	all := p.CanPublishSources
	p.CanPublishSources = nil
	for _, s := range all {
		if keep(s) && !slices.Contains(p.CanPublishSources, s) {
			p.CanPublishSources = append(p.CanPublishSources, s)
		}
	}
	p.CanPublish = p.CanPublish && (len(p.CanPublishSources) > 0 || len(all) == 0)
}

// LimitedTo returns what both permissions allow.
func LimitedTo(p, limit *livekit.ParticipantPermission) *livekit.ParticipantPermission {
	out := proto.CloneOf(p)
	out.CanSubscribe = p.CanSubscribe && limit.GetCanSubscribe()
	out.CanPublish = p.CanPublish && limit.GetCanPublish()
	out.CanPublishData = p.CanPublishData && limit.GetCanPublishData()
	out.CanUpdateMetadata = p.CanUpdateMetadata && limit.GetCanUpdateMetadata()
	out.CanSubscribeMetrics = p.CanSubscribeMetrics && limit.GetCanSubscribeMetrics()
	out.CanManageAgentSession = p.CanManageAgentSession && limit.GetCanManageAgentSession()
	out.Hidden = p.Hidden && limit.GetHidden()
	switch allowed := limit.GetCanPublishSources(); {
	case len(allowed) == 0:
	case len(p.CanPublishSources) == 0:
		out.CanPublishSources = slices.Clone(allowed)
	default:
		KeepSources(out, func(s livekit.TrackSource) bool { return slices.Contains(allowed, s) })
	}
	return out
}
