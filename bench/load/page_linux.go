package load

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// This file has what a participant does differently with Plan.BuiltInPage. It follows client/subscriptions.js
// and state/videosizes.js in node/web/page.

const (
	// mutedLimit is the number of microphones up to which all are subscribed. Beyond it, the page requests shared audio
	// or, from a server without it, keeps this many muted ones.
	mutedLimit = 16
	// listenerFrameRate is requested for muted participants when the tiles fill several pages.
	listenerFrameRate = 15
	// urgentPriority makes the node negotiate without waiting for more changes.
	urgentPriority = 1
)

// subscribeAsPage subscribes to the videos on screen and to audio.
func (p *participant) subscribeAsPage(c *client.Client, sizes map[string]request) {
	p.slowListeners(sizes)
	var dropped []string
	added := make(map[request][]string)
	for sid, size := range sizes {
		if before := p.requested[sid]; size != before && size == (request{}) {
			dropped = append(dropped, sid)
		} else if size != before {
			added[size] = append(added[size], sid)
		}
		p.requested[sid] = size
	}
	wasShared := p.shared
	heard, unheard := p.hear(c.Join().GetServerInfo().GetPageFeatures())
	if dropped = append(dropped, unheard...); len(heard) > 0 {
		added[request{}] = heard
	}

	// A closed connection is detected elsewhere.
	if p.shared && !wasShared {
		_ = c.Send(livekit.Request(&livekit.SharedAudioRequest{Enabled: true}))
	}
	if len(dropped) > 0 {
		_ = c.Subscribe(false, dropped...)
	}
	for size, sids := range added {
		_ = c.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_TrackSetting{TrackSetting: &livekit.UpdateTrackSettings{
			TrackSids: sids, Width: size.Width, Height: size.Height, Fps: size.fps, Priority: urgentPriority,
		}}})
		_ = c.Subscribe(true, sids...)
	}
}

func (p *participant) slowListeners(sizes map[string]request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, v := range p.visible {
		microphone := p.microphones[v.identity]
		if p.paged && v.source != livekit.TrackSource_SCREEN_SHARE && (microphone == nil || microphone.Muted) {
			sizes[v.sid] = request{v.size, listenerFrameRate}
		}
	}
}

// hear returns the changes to the audio subscriptions, or sets p.shared.
func (p *participant) hear(features *livekit.PageFeatures) (added, dropped []string) {
	if p.shared {
		return nil, nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	few := len(p.microphones) <= mutedLimit && !features.GetFullRoster()
	p.shared = !few && features.GetSharedAudio()
	if p.shared {
		return nil, nil
	}
	var wanted []string
	for _, t := range p.microphones {
		if few || !t.Muted {
			wanted = append(wanted, t.Sid)
		}
	}
	added = slices.DeleteFunc(slices.Clone(wanted), func(sid string) bool { return slices.Contains(p.heard, sid) })
	muted := slices.DeleteFunc(p.heard, func(sid string) bool { return slices.Contains(wanted, sid) })
	excess := max(0, len(muted)-mutedLimit)
	p.heard = slices.Concat(muted[excess:], wanted)
	return added, muted[:excess]
}

// noteMicrophone must be called with mu held.
func (p *participant) noteMicrophone(name string, other *livekit.ParticipantInfo) {
	i := slices.IndexFunc(other.Tracks, func(t *livekit.TrackInfo) bool { return t.Type == livekit.TrackType_AUDIO })
	if i < 0 {
		delete(p.microphones, name)
	} else if t, old := other.Tracks[i], p.microphones[name]; old.GetSid() != t.Sid || old.Muted != t.Muted {
		p.microphones[name] = t
		// With shared audio, a microphone only decides the frame rate of its participant's tile.
		if !p.shared || slices.ContainsFunc(p.visible, func(v visibleVideo) bool { return v.identity == name }) {
			notify(p.changed)
		}
	}
}

// nameOf returns the name that a participant stamps on its media. The meeting service chooses its own identities.
func nameOf(p *livekit.ParticipantInfo) string {
	return cmp.Or(p.Attributes[livekit.NameAttribute], p.Identity)
}

// newToken waits for admission if the participant enters by a link.
func (p *participant) newToken(ctx context.Context) (string, error) {
	plan := &p.run.plan
	if plan.Link == "" {
		return plan.Key.Token(p.room.name, p.identity)
	}
	p.stage.Store(&stageAsking)
	for {
		if err := p.guest.ask(ctx, plan.Link, p.identity); err != nil || p.guest.Token != "" {
			return p.guest.Token, err
		}
		p.stage.Store(&stageWaiting)
		if !wait(ctx, admissionPollInterval) {
			return "", errors.New("still in the waiting room")
		}
	}
}
