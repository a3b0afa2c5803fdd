package data

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"google.golang.org/protobuf/proto"

	"maille/node/limits/rejection"
	"maille/node/room/sid"
	"maille/node/rtc"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

const (
	MaxTracks    = 32 // per participant; each track is announced to every client
	maxTrackName = 256
	MaxTrackInfo = 1024 // size of the whole publish request, in bytes
)

func (c *Client) PublishTrack(req *livekit.PublishDataTrackRequest) {
	if why, text := c.mayPublish(req); why != livekit.RequestResponse_OK {
		c.p.Answer(req, why, text)
		return
	}
	info := newTrackInfo(req)
	c.add(info)
	c.p.Tell(&livekit.PublishDataTrackResponse{Info: info})
	c.p.Changed()
}

func newTrackInfo(req *livekit.PublishDataTrackRequest) *livekit.DataTrackInfo {
	return &livekit.DataTrackInfo{
		PubHandle: req.PubHandle, Sid: sid.New(sid.DataTrack), Name: req.Name, Encryption: req.Encryption,
		FrameEncoding: req.FrameEncoding, Schema: req.Schema,
	}
}

func (c *Client) mayPublish(req *livekit.PublishDataTrackRequest) (livekit.RequestResponse_Reason, string) {
	switch {
	case !c.p.Info().Permission.CanPublishData:
		return livekit.RequestResponse_NOT_ALLOWED, "the canPublishData permission is required"
	case req.PubHandle == 0 || req.PubHandle > math.MaxUint16:
		return livekit.RequestResponse_INVALID_HANDLE, "the handle must be between 1 and 65535"
	case req.Name == "" || len(req.Name) > maxTrackName:
		return livekit.RequestResponse_INVALID_NAME, "a data track needs a name of at most 256 bytes"
	case proto.Size(req) > MaxTrackInfo:
		return livekit.RequestResponse_INVALID_REQUEST, "encoding and schema are too long"
	case exceeds(req.GetFrameEncoding().GetCustom(), c.hub.Limits.CustomEncoding), exceeds(req.GetSchema().GetEncoding().GetCustom(), c.hub.Limits.CustomEncoding):
		return livekit.RequestResponse_INVALID_REQUEST, encodingTooLong
	case c.published[uint16(req.PubHandle)] != nil:
		return livekit.RequestResponse_DUPLICATE_HANDLE, "the handle is in use"
	case len(c.published) >= int(min(cmp.Or(c.hub.Limits.Tracks, MaxTracks), MaxTracks)):
		return livekit.RequestResponse_LIMIT_EXCEEDED, "too many data tracks"
	}
	for _, t := range c.published {
		if t.info.Name == req.Name {
			return livekit.RequestResponse_DUPLICATE_NAME, "the name is in use"
		}
	}
	return livekit.RequestResponse_OK, ""
}

func (c *Client) add(info *livekit.DataTrackInfo) {
	c.published[uint16(info.PubHandle)] = &dataTrack{hub: c.hub, info: info}
	c.expose()
}

func (c *Client) UnpublishTrack(req *livekit.UnpublishDataTrackRequest) {
	t := c.published[uint16(req.PubHandle)]
	if t == nil || t.info.PubHandle != req.PubHandle {
		c.p.Answer(req, livekit.RequestResponse_NOT_FOUND, "no data track with that handle")
		return
	}
	c.remove(t)
	c.p.Changed()
}

func (c *Client) remove(t *dataTrack) {
	delete(c.published, uint16(t.info.PubHandle))
	t.to.Store(nil)
	c.expose()
	c.p.Tell(&livekit.UnpublishDataTrackResponse{Info: t.info})
}

// Withdraw unpublishes all of the client's data tracks. The caller must report the change to the room.
func (c *Client) Withdraw() {
	for _, t := range c.published {
		c.remove(t)
	}
}

// Republish restores a resumed client's data tracks. Those with a sid in owned keep it. The client gets no
// PublishDataTrackResponse, because the SDKs drop a track for which they receive a second one. The caller must
// report a change to the room.
func (c *Client) Republish(list []*livekit.PublishDataTrackResponse, owned []string) (changed bool) {
	unused := slices.Clone(owned)
	for _, l := range list {
		claimed := l.GetInfo()
		req := &livekit.PublishDataTrackRequest{
			PubHandle: claimed.GetPubHandle(), Name: claimed.GetName(), Encryption: claimed.GetEncryption(),
			FrameEncoding: claimed.GetFrameEncoding(), Schema: claimed.GetSchema(),
		}
		if why, _ := c.mayPublish(req); why != livekit.RequestResponse_OK {
			continue
		}
		own := newTrackInfo(req) // only what mayPublish has checked
		if i := slices.Index(unused, claimed.Sid); i >= 0 {
			own.Sid, unused = claimed.Sid, slices.Delete(unused, i, i+1)
		}
		c.add(own)
		changed = true
	}
	return changed
}

func (c *Client) Tracks() (out []*livekit.DataTrackInfo) {
	for _, handle := range slices.Sorted(maps.Keys(c.published)) {
		out = append(out, c.published[handle].info)
	}
	return out
}

// expose copies the published tracks for the goroutine that reads the client's packets.
func (c *Client) expose() {
	now := maps.Clone(c.published)
	c.byHandle.Store(&now)
}

// TrackPacket forwards a data track packet from the client, modifying b in place. It is called from the data channel's
// goroutine.
func (c *Client) TrackPacket(b []byte) {
	head, ok := readHeader(b)
	t := (*c.byHandle.Load())[head.Handle]
	if !ok || t == nil {
		c.hub.node.Refuse(rejection.Data)
		return
	}
	c.charge(rtc.DataTrack, t.push(head, b), len(b))
}

// RemotePacket delivers a packet of another node's data track. It is safe to call from any goroutine.
func (h *Hub) RemotePacket(d *roompb.TrackData) {
	head, ok := readHeader(d.Packet)
	t := (*h.remote.Load())[d.Sid]
	if !ok || t == nil {
		h.exchange.Drops.Unreachable.Add(1)
		return
	}
	t.push(head, d.Packet)
}
