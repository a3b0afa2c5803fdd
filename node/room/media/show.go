package media

import (
	"fmt"
	"strings"

	"maille/node/room/roster"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/audio"
	"maille/relay/track"
)

func (t *Tracks) Remote() (out []*track.Track) {
	for _, r := range t.remote {
		out = append(out, r.track)
	}
	return out
}

func (t *Tracks) Show() (out []*adminpb.TrackStatus) {
	subscribers := make(map[relay.TrackID]uint32)
	for s := range t.subscribers {
		for sid := range s.subs {
			subscribers[sid]++
		}
	}
	for _, m := range t.roster.Members() {
		for _, info := range m.Info.Tracks {
			if status := t.show(m, info); status != nil {
				status.Subscribers = subscribers[relay.TrackID(info.Sid)]
				out = append(out, status)
			}
		}
	}
	return out
}

func (t *Tracks) show(m *roster.Member, info *livekit.TrackInfo) *adminpb.TrackStatus {
	id := relay.TrackID(info.Sid)
	out := &adminpb.TrackStatus{
		Sid: info.Sid, Identity: m.Info.Identity, Kind: strings.ToLower(info.Type.String()),
		Source: strings.ToLower(info.Source.String()), Mime: info.MimeType, Origin: m.Node,
	}
	var of *track.Track
	if m.Node == t.node.Self() {
		of = t.Local(id)
	} else if r := t.remote[id]; r != nil {
		of, out.Upstream = r.track, r.current.node
	}
	if of == nil {
		return nil
	}
	s := of.Stats()
	out.Demand, out.Drops = Layers(of.Kind(), of.Demand()), s.Drops
	for i, e := range s.Encodings {
		if e.Packets > 0 {
			out.Layers = append(out.Layers, &adminpb.LayerStatus{
				Spatial: uint32(i), Packets: e.Packets, Bytes: e.Bytes, Lost: e.Lost, Keyframes: e.Keyframes,
			})
		}
	}
	return out
}

// Layers formats a layer set for operators. For video, "0,1" means spatial layers 0 and 1, and "2t1" means spatial
// layer 2 up to temporal layer 1. For audio, "loud" means the track is forwarded only while it is among the loudest,
// and "all" means it is always forwarded. The empty set is "none".
func Layers(kind relay.Kind, set relay.LayerSet) string {
	if kind == relay.Audio && set != relay.NoLayers {
		if set.Has(0, audio.Silent) {
			return "all"
		}
		return "loud"
	}
	var out []string
	for s := range uint8(relay.MaxSpatial) {
		top := -1
		for t := range uint8(relay.MaxTemporal) {
			if set.Has(s, t) {
				top = int(t)
			}
		}
		switch {
		case top == relay.MaxTemporal-1:
			out = append(out, fmt.Sprint(s))
		case top >= 0:
			out = append(out, fmt.Sprintf("%dt%d", s, top))
		}
	}
	if len(out) == 0 {
		return "none"
	}
	return strings.Join(out, ",")
}
