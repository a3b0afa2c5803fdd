package delivery

import (
	"cmp"
	"encoding/json"
	"slices"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// The reasons in the trailer of an aborted stream.
const (
	reasonSlow = "the server aborted the stream because this receiver is too far behind"
	reasonLost = "the server aborted the stream because part of it was lost in a failover"
)

const (
	// markerLimit limits the markers in one queue, and the aborted streams that a reader remembers. Beyond it, streams
	// are only reported on livekit.DataLossTopic.
	markerLimit = 256
	// chunkSize is the size from which a message may be an encrypted chunk of a stream. SDKs write 15,000 bytes.
	chunkSize = 8 << 10
)

// group is a set of packets in a queue that are dropped together: a stream, the chunk-sized messages, or the others.
type group struct {
	stream *stream
	chunks bool
}

// groupOf returns the group of the packet at index i. The last of consecutive chunk-sized messages counts as an
// ordinary one. If they are an encrypted stream, which a node cannot abort, the SDK then notices the missing chunks.
func (q *queue) groupOf(i int) group {
	isChunk := func(i int) bool {
		return i < q.entries.Len() && (*q.entries.At(i)).stream == nil && len((*q.entries.At(i)).Packet) >= chunkSize
	}
	return group{(*q.entries.At(i)).stream, isChunk(i) && isChunk(i+1)}
}

// victim describes a group that is about to be dropped.
type victim struct {
	bytes          int
	hasEnd, marked bool
}

// victims returns the largest groups that make up an eighth of a queue, so that many small streams do not each cost a
// pass over it. Of equal ones it takes the newest, which the client is least likely to have started.
func (q *queue) victims(groups []group) map[group]*victim {
	all := make(map[group]*victim)
	var order []group
	for i, g := range slices.Backward(groups) {
		e := *q.entries.At(i)
		if e.marker {
			continue
		}
		if all[g] == nil {
			all[g], order = new(victim), append(order, g)
		}
		v := all[g]
		v.bytes += e.cost()
		v.hasEnd = v.hasEnd || e.part == lastPart
	}
	slices.SortStableFunc(order, func(a, b group) int { return cmp.Compare(all[b].bytes, all[a].bytes) })
	freed := 0
	for _, g := range order {
		if freed > q.bytes/8 {
			delete(all, g)
		} else {
			freed += all[g].bytes
		}
	}
	return all
}

// shed drops the largest part of a queue. A marker takes the place of each loss, and keeps the client's cursor from
// passing it until the client has been told.
func (r *Reader) shed(q *queue) {
	groups := make([]group, q.entries.Len())
	for i := range groups {
		groups[i] = q.groupOf(i)
	}
	victims, dropped, reported := q.victims(groups), make(map[*Entry]bool), false
	for _, g := range groups {
		e := r.dequeue(q)
		v := victims[g]
		// The client must open a file to see it fail. A small stream that it has not seen is a lost message.
		if v == nil || e.marker || e.part == firstPart && r.RaisesAbort && v.bytes-e.cost() >= smallStreamSize {
			reported = reported || e.marker && e.stream == nil
			r.enqueue(q, e)
			continue
		}
		dropped[e] = true
		if g.stream != nil {
			r.backlog.Aborted.Add(1)
		} else {
			r.backlog.Overflowed.Add(1)
		}
		if v.marked {
			continue
		}
		v.marked = true
		if g.stream != nil && !v.hasEnd {
			r.ignore(g.stream)
		}
		if g.stream != nil && e.part != firstPart && q.markers < markerLimit {
			r.enqueue(q, r.abortMarker(e, reasonSlow))
		} else if !reported {
			reported = true
			r.enqueue(q, lossNotice(e, ""))
		}
	}
	for _, labeled := range r.labeled {
		labeled.Filter(func(e **Entry) bool { return !dropped[*e] })
	}
	r.requeue(q)
	r.backlog.onShed()
}

// Abort ends the stream of a packet for this reader, because an earlier packet of it is missing.
func (r *Reader) Abort(e *Entry) {
	if slices.Contains(r.aborted, e.stream) {
		return
	}
	r.ignore(e.stream)
	switch q := r.queueOf(e.SenderSid); {
	case q == nil || q.markers < markerLimit:
		r.send(r.abortMarker(e, reasonLost), false)
	case q.markers == markerLimit:
		r.send(lossNotice(e, ""), false)
	}
}

func (r *Reader) ignore(s *stream) {
	if len(r.aborted) == markerLimit {
		r.aborted = slices.Delete(r.aborted, 0, 1)
	}
	r.aborted = append(r.aborted, s)
}

func (r *Reader) abortMarker(e *Entry, reason string) (m *Entry) {
	if r.RaisesAbort {
		trailer := &livekit.DataStream_Trailer{StreamId: e.stream.id, Reason: reason}
		m = marker(e, &livekit.DataPacket{
			ParticipantIdentity: e.stream.identity, Value: &livekit.DataPacket_StreamTrailer{StreamTrailer: trailer},
		})
	} else {
		m = lossNotice(e, e.stream.id)
	}
	m.stream = e.stream
	return m
}

func lossNotice(e *Entry, streamID string) *Entry {
	payload, _ := json.Marshal(struct { // cannot fail for strings
		Identity string `json:"identity"`
		StreamID string `json:"stream_id,omitempty"`
	}{e.identity, streamID})
	return marker(e, &livekit.DataPacket{
		Value: &livekit.DataPacket_User{User: &livekit.UserPacket{Topic: new(livekit.DataLossTopic), Payload: payload}},
	})
}

// marker returns a packet that stands in for e. It has no sequence number, so no SDK takes it for a duplicate.
func marker(e *Entry, p *livekit.DataPacket) *Entry {
	packet, _ := proto.Marshal(p) // its strings come from a decoded packet, so they are valid
	d := &roompb.Data{Packet: packet, Reliable: true, SenderSid: e.SenderSid, Origin: e.Origin, Number: e.Number}
	return &Entry{Data: d, serial: e.serial, size: len(packet), marker: true, local: e.local}
}
