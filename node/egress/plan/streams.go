package plan

import (
	"errors"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/egress/cast"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// maxURLsPerUpdate limits the work of an UpdateStream call. It exceeds maxOutputs because duplicates are ignored.
const maxURLsPerUpdate = 100

// CheckStreamUpdate returns an error if a request is invalid whichever streams are running.
func (p *Plan) CheckStreamUpdate(q *livekit.UpdateStreamRequest) error {
	if !p.Live.stream {
		return status.Errorf(codes.FailedPrecondition, "egress %q was started without stream_outputs: to add streams later, start it with a stream output, with or without urls", q.EgressId)
	}
	if n := max(len(q.AddOutputUrls), len(q.RemoveOutputUrls)); n > maxURLsPerUpdate {
		return invalid("a recording can have at most %d streams, got %d", maxOutputs, n)
	}
	return checkURLLengths(q.AddOutputUrls)
}

// UpdateStreams applies a request to a recording's latest command.
func (p *Plan) UpdateStreams(o *meshpb.RecordingOrder, q *livekit.UpdateStreamRequest) (err error) {
	if !o.OtherStreams {
		o.Streams, o.OtherStreams = slices.Clone(p.Live.URLs), true
	}
	if o.Streams, err = cast.Remove(o.Streams, q.RemoveOutputUrls); errors.Is(err, cast.ErrNoStream) {
		return status.Errorf(codes.NotFound, "egress %q has %v", q.EgressId, err)
	} else if err != nil {
		return invalid("egress %q has %v", q.EgressId, err)
	}
	for _, u := range q.AddOutputUrls {
		if !slices.Contains(o.Streams, u) {
			o.Streams = append(o.Streams, u)
		}
	}
	return checkStreams(o.Streams)
}

func checkStreams(urls []string) error {
	if len(urls) > maxOutputs {
		return invalid("a recording can have at most %d streams, got %d", maxOutputs, len(urls))
	}
	for _, u := range urls {
		if err := cast.Check(u); err != nil {
			return invalid("%v", err)
		}
	}
	return nil
}

func checkURLLengths(urls []string) error {
	for _, u := range urls {
		if len(u) > maxURLLen {
			return invalid("a stream URL has %d bytes, and the limit is %d", len(u), maxURLLen)
		}
	}
	return nil
}
