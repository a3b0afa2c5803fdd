package data

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/disclosure"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// A participant can store blobs for other participants to fetch, such as the schemas of its data tracks. Blobs are kept
// on the participant's node and are dropped when it leaves. Sizes are in bytes.
const (
	maxBlobs   = 64
	MaxBlobKey = 1 << 10 // encoded
	maxBlob    = 64_000  // same as LiveKit's server
	// defaultBlobBytes limits a participant's blobs and their keys, unless Limits.BlobBytes is set. That setting has no
	// effect above MaxBlobBytes.
	defaultBlobBytes = 256 << 10
	MaxBlobBytes     = maxBlobs * maxBlob
	// maxRequests limits a participant's concurrent blob requests to other nodes.
	maxRequests = 16
	blobTimeout = 5 * time.Second
)

type blobs struct {
	contents map[string][]byte // by encoded key
	bytes    int
}

func (b *blobs) put(key string, contents []byte, limit uint32) bool {
	old, known := b.contents[key]
	size := b.bytes - len(old) + len(contents)
	if !known {
		size += len(key)
	}
	if len(key) > MaxBlobKey || len(contents) > maxBlob || int64(size) > int64(limit) || !known && len(b.contents) >= maxBlobs {
		return false
	}
	if b.contents == nil {
		b.contents = make(map[string][]byte)
	}
	b.contents[key], b.bytes = slices.Clone(contents), size
	return true
}

type blobRequest struct {
	from *Client
	req  *livekit.GetDataBlobRequest
	at   time.Time
}

func blobKey(k *livekit.DataBlobKey) (string, bool) {
	if k.GetKey() == nil {
		return "", false
	}
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(k)
	return string(b), err == nil && len(b) <= MaxBlobKey
}

// mayStoreBlobs accepts the permission that LiveKit's server requires, and also the one that lets a participant send the
// same bytes to everyone.
func mayStoreBlobs(p *livekit.ParticipantPermission) bool {
	return p.CanUpdateMetadata || p.CanPublishData
}

func (c *Client) StoreBlob(req *livekit.StoreDataBlobRequest) {
	key, ok := blobKey(req.GetBlob().GetKey())
	limits := c.hub.Limits
	total := cmp.Or(limits.BlobBytes, defaultBlobBytes)
	switch {
	case !ok:
		c.p.Answer(req, livekit.RequestResponse_INVALID_REQUEST, "a blob key is required and must be at most 1 kB")
	case exceeds(req.Blob.Key.GetGeneric()+req.Blob.Key.GetSchemaId().GetName(), limits.BlobKey):
		c.p.Answer(req, livekit.RequestResponse_INVALID_REQUEST, fmt.Sprintf("data blob is invalid: its key is limited to %d bytes", limits.BlobKey))
	case exceeds(req.Blob.Key.GetSchemaId().GetEncoding().GetCustom(), limits.CustomEncoding):
		c.p.Answer(req, livekit.RequestResponse_INVALID_REQUEST, encodingTooLong)
	case !mayStoreBlobs(c.p.Info().Permission):
		c.p.Answer(req, livekit.RequestResponse_NOT_ALLOWED, "the canUpdateOwnMetadata or canPublishData permission is required")
	case !c.blobs.put(key, req.Blob.Contents, total):
		c.p.Answer(req, livekit.RequestResponse_LIMIT_EXCEEDED, fmt.Sprintf("blob limit exceeded: at most %d bytes per blob, %d blobs, and %d bytes in total", maxBlob, maxBlobs, total))
	default:
		c.p.Tell(&livekit.StoreDataBlobResponse{RequestId: req.RequestId, Key: req.Blob.Key})
	}
}

func (c *Client) GetBlob(req *livekit.GetDataBlobRequest) {
	h := c.hub
	key, ok := blobKey(req.GetKey())
	m := h.roster.Get(req.GetParticipantIdentity())
	switch {
	case !ok:
		c.p.Answer(req, livekit.RequestResponse_INVALID_REQUEST, "a valid blob key is required")
		return
	case m == nil || !h.discloses(c.p.Info(), disclosure.Publication, m, ""):
		c.p.Answer(req, livekit.RequestResponse_NOT_FOUND, "no such participant")
		return
	}
	if owner := h.clients[m.Info.Identity]; owner != nil {
		contents, found := owner.blobs.contents[key]
		c.answerBlob(req, contents, found)
		return
	}
	waiting := 0
	for _, r := range h.requests {
		if r.from == c {
			waiting++
		}
	}
	if waiting >= maxRequests {
		c.p.Answer(req, livekit.RequestResponse_LIMIT_EXCEEDED, "too many concurrent blob requests")
		return
	}
	h.lastRequest++
	h.requests[h.lastRequest] = blobRequest{c, req, h.node.Now()}
	h.exchange.Request(m.Node, &roompb.BlobRequest{Id: h.lastRequest, Identity: m.Info.Identity, Key: []byte(key)})
}

func (c *Client) answerBlob(req *livekit.GetDataBlobRequest, contents []byte, found bool) {
	if !found {
		c.p.Answer(req, livekit.RequestResponse_NOT_FOUND, "no such blob")
		return
	}
	c.p.Tell(&livekit.GetDataBlobResponse{RequestId: req.RequestId, Blob: &livekit.DataBlob{Key: req.Key, Contents: contents}})
}

func (h *Hub) BlobRequest(node string, q *roompb.BlobRequest) {
	a := &roompb.BlobAnswer{Id: q.Id}
	if owner := h.clients[q.Identity]; owner != nil && !owner.p.Info().Permission.Hidden {
		a.Contents, a.Found = owner.blobs.contents[string(q.Key)]
	}
	h.exchange.Request(node, a)
}

func (h *Hub) BlobAnswer(answer *roompb.BlobAnswer) {
	if r, ok := h.requests[answer.Id]; ok {
		delete(h.requests, answer.Id)
		r.from.answerBlob(r.req, answer.Contents, answer.Found)
	}
}

func (h *Hub) expireRequests(now time.Time) {
	maps.DeleteFunc(h.requests, func(_ uint64, r blobRequest) bool {
		late := now.Sub(r.at) > blobTimeout
		if late {
			r.from.answerBlob(r.req, nil, false)
		}
		return late
	})
}
