package load

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/proto/livekit"
)

// This file has what a participant does differently with Plan.BuiltInPage. It follows node/web/page/subscriptions.js.

const (
	// mutedLimit is the number of muted microphones that stay subscribed.
	mutedLimit = 16
	// urgentPriority makes the node negotiate without waiting for more changes.
	urgentPriority = 1
)

// subscribeAsPage subscribes to the videos on screen and to the open microphones, and to nothing else.
func (p *participant) subscribeAsPage(c *client.Client, sizes map[string]tile) {
	var dropped []string
	added := make(map[tile][]string)
	for sid, size := range sizes {
		if before := p.requested[sid]; size != before && size == (tile{}) {
			dropped = append(dropped, sid)
		} else if size != before {
			added[size] = append(added[size], sid)
		}
		p.requested[sid] = size
	}
	p.mu.Lock()
	open := slices.Sorted(maps.Values(p.microphones))
	p.mu.Unlock()
	for _, sid := range open {
		if !slices.Contains(p.heard, sid) {
			added[tile{}] = append(added[tile{}], sid)
		}
	}
	muted := slices.DeleteFunc(p.heard, func(sid string) bool { return slices.Contains(open, sid) })
	excess := max(0, len(muted)-mutedLimit)
	dropped, p.heard = append(dropped, muted[:excess]...), slices.Concat(muted[excess:], open)

	// A closed connection is detected elsewhere.
	if len(dropped) > 0 {
		_ = c.Subscribe(false, dropped...)
	}
	for size, sids := range added {
		_ = c.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_TrackSetting{TrackSetting: &livekit.UpdateTrackSettings{
			TrackSids: sids, Width: size.width, Height: size.height, Priority: urgentPriority,
		}}})
		_ = c.Subscribe(true, sids...)
	}
}

// noteMicrophone must be called with mu held.
func (p *participant) noteMicrophone(name string, other *livekit.ParticipantInfo) {
	i := slices.IndexFunc(other.Tracks, func(t *livekit.TrackInfo) bool { return t.Type == livekit.TrackType_AUDIO && !t.Muted })
	if i < 0 {
		delete(p.microphones, name)
	} else if sid := other.Tracks[i].Sid; p.microphones[name] != sid {
		p.microphones[name] = sid
		notify(p.changed)
	}
}

// nameOf returns the name that a participant stamps on its media. The meeting service chooses its own identities.
func nameOf(p *livekit.ParticipantInfo) string {
	return cmp.Or(p.Attributes["maille.name"], p.Identity)
}

// newToken waits for admission if the participant enters by a link.
func (p *participant) newToken(ctx context.Context) (string, error) {
	plan := &p.run.plan
	if plan.Link == "" {
		return auth.Mint(plan.Key.ID, plan.Key.Secret, &auth.Claims{Identity: p.identity, Name: p.identity, Video: &auth.Grants{RoomJoin: true, Room: p.room}}, auth.DefaultTTL)
	}
	for {
		if err := p.guest.ask(ctx, plan.Link, p.identity); err != nil || p.guest.Token != "" {
			return p.guest.Token, err
		}
		if !wait(ctx, admissionPollInterval) {
			return "", errors.New("still in the waiting room")
		}
	}
}
