package load

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"maille/bench/load/client"
	"maille/bench/load/script"
	"maille/bench/load/stamp"
	"maille/proto/livekit"
)

// remoteVideo is a camera or screen share that the server has announced.
type remoteVideo struct {
	sid, identity string
	track         uint32 // the ID in its stamps
	source        livekit.TrackSource
	muted         bool
}

// request is how a participant asks for a video. The zero value means hidden.
type request struct {
	script.Size
	fps uint32 // 0 for all frames
}

// visibleVideo is a video that has a tile.
type visibleVideo struct {
	remoteVideo
	size script.Size
}

// updateLayout sends the displayed size of each video track to the server, as livekit-client does with adaptiveStream.
// The script decides what is displayed, and the server's announcements only supply the sids.
func (p *participant) updateLayout(c *client.Client) {
	if !p.subscribes() {
		return // a client sends no settings for tracks that it has not subscribed to
	}
	requests, unmeasured := p.requestsFor(p.expectTiles())
	p.ignore(unmeasured)
	if p.run.plan.BuiltInPage {
		p.subscribeAsPage(c, requests)
		return
	}
	for sid, r := range requests {
		if known, ok := p.requested[sid]; ok && known == r {
			continue
		}
		p.requested[sid] = r
		settings := &livekit.UpdateTrackSettings{
			TrackSids: []string{sid}, Disabled: r == request{}, Width: r.Width, Height: r.Height,
		}
		_ = c.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_TrackSetting{TrackSetting: settings}})
	}
}

// display is what the script has a participant display.
type display struct {
	sizes        map[uint32]script.Size // by the ID in the video's stamps
	videos, page int                    // the number of videos on all pages, and the current page
}

func (d display) equal(o display) bool {
	return d.videos == o.videos && d.page == o.page && maps.Equal(d.sizes, o.sizes)
}

// expectTiles returns the current tiles, and starts or stops measuring the freezes of those that have changed.
func (p *participant) expectTiles() display {
	now := time.Now().UnixNano()
	p.run.collector.mu.Lock()
	defer p.run.collector.mu.Unlock()
	tiles, videos := p.account.Tiles()
	d := display{sizes: make(map[uint32]script.Size, len(tiles)), videos: videos, page: p.account.Page}
	for _, t := range tiles {
		id := p.room.trackOf(t.Video)
		d.sizes[id], p.expected[id] = t.Size, true
	}
	for id := range p.expected {
		_, displayed := d.sizes[id]
		p.receiver.stats.Expect(id, displayed, now)
		if !displayed {
			delete(p.expected, id)
		}
	}
	return d
}

// requestsFor returns the requests that may have changed, by sid. Unless the videos or the display have changed, these
// are only the visible videos, whose frame rate follows their publisher's microphone.
// unmeasured lists the videos that are requested for the first time, and are not tiles of the script.
func (p *participant) requestsFor(d display) (requests map[string]request, unmeasured []uint32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	requests = make(map[string]request, len(d.sizes))
	if p.videosChanged || !d.equal(p.display) {
		p.videosChanged, p.display = false, d
		unmeasured = p.arrange(requests)
	}
	for _, v := range p.visible {
		requests[v.sid] = request{Size: v.size}
	}
	return requests, unmeasured
}

// arrange finds the visible videos, and adds the requests that hide the others. The videos of participants that are not
// in the script, such as browsers in the same room, fill the tiles that remain. mu must be held.
func (p *participant) arrange(requests map[string]request) (unmeasured []uint32) {
	d := p.display
	p.visible, p.paged = p.visible[:0], false
	place := func(v remoteVideo, size script.Size) {
		if size != (script.Size{}) {
			p.visible = append(p.visible, visibleVideo{v, size})
			return
		}
		p.paged = p.paged || !v.muted
		if before, known := p.requested[v.sid]; !known || before != (request{}) {
			requests[v.sid] = request{}
		}
	}
	var strangers []remoteVideo
	for identity, videos := range p.videos {
		_, scripted := p.room.members[identity]
		for _, v := range videos {
			size, displayed := d.sizes[v.track]
			if _, known := p.requested[v.sid]; !known && !displayed {
				unmeasured = append(unmeasured, v.track)
			}
			if !scripted && !v.muted {
				strangers = append(strangers, v)
			} else {
				place(v, size)
			}
		}
	}
	slices.SortFunc(strangers, func(a, b remoteVideo) int { // screen shares have a higher source than cameras
		return cmp.Or(int(b.source-a.source), cmp.Compare(a.identity, b.identity), cmp.Compare(a.sid, b.sid))
	})
	for i, v := range strangers {
		place(v, script.Layout(p.run.plan.Layout).Size(d.videos+i, d.videos, d.page))
	}
	return unmeasured
}

// ignore keeps videos that arrive before the server has hidden them from counting as frozen afterwards.
func (p *participant) ignore(tracks []uint32) {
	p.run.collector.mu.Lock()
	defer p.run.collector.mu.Unlock()
	for _, id := range tracks {
		p.receiver.stats.Expect(id, false, 0)
	}
}

// announcedVideos returns the video tracks of a participant.
func announcedVideos(identity string, info *livekit.ParticipantInfo) (videos []remoteVideo) {
	for _, t := range info.Tracks {
		if t.Type == livekit.TrackType_VIDEO {
			videos = append(videos, remoteVideo{
				sid: t.Sid, identity: identity, track: stamp.Track(identity, int32(t.Source)),
				source: t.Source, muted: t.Muted,
			})
		}
	}
	return videos
}
