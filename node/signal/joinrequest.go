package signal

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"io"
	"strings"

	"google.golang.org/protobuf/proto"

	"maille/node/limits/valuelimit"
	"maille/proto/livekit"
)

// decodeJoinRequest reads the join_request parameter of /rtc/v1: a WrappedJoinRequest
// in base64url or base64, padded or not, holding a JoinRequest that may be gzipped.
func decodeJoinRequest(s string) (*livekit.JoinRequest, error) {
	if s == "" {
		return nil, badRequest("join_request is required")
	}
	s = strings.TrimRight(s, "=")
	s = strings.NewReplacer("+", "-", "/", "_").Replace(s)
	raw, err := base64.RawURLEncoding.DecodeString(s)
	if err != nil {
		return nil, badRequest("join_request is not base64")
	}
	wrapped := new(livekit.WrappedJoinRequest)
	if err := proto.Unmarshal(raw, wrapped); err != nil {
		return nil, badRequest("join_request is not a WrappedJoinRequest")
	}
	inner := wrapped.JoinRequest
	switch wrapped.Compression {
	case livekit.WrappedJoinRequest_NONE:
	case livekit.WrappedJoinRequest_GZIP:
		if inner, err = inflate(inner); err != nil {
			return nil, err
		}
	default:
		return nil, badRequest("join_request has an unknown compression")
	}
	if len(inner) > maxJoinRequest {
		return nil, badRequest("join_request is longer than %d bytes", maxJoinRequest)
	}
	req := new(livekit.JoinRequest)
	if countValues(false, inner, req) > valuelimit.Max {
		return nil, badRequest("join_request has more than %d fields and list elements", valuelimit.Max)
	}
	if decode(false, inner, req) != nil {
		return nil, badRequest("join_request does not contain a valid JoinRequest")
	}
	if len(req.AddTrackRequests) > maxJoinTracks {
		return nil, badRequest("join_request publishes more than %d tracks", maxJoinTracks)
	}
	return req, nil
}

// inflate decompresses gzip data. It stops at maxJoinRequest bytes or maxInflation times the compressed size, whichever
// is smaller.
func inflate(b []byte) ([]byte, error) {
	z, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		return nil, badRequest("join_request is not gzip")
	}
	limit := min(maxJoinRequest, maxInflation*len(b))
	out, err := io.ReadAll(io.LimitReader(z, int64(limit)+1))
	if err != nil {
		return nil, badRequest("join_request contains corrupt gzip data")
	}
	if len(out) > limit && limit < maxJoinRequest {
		return nil, badRequest("join_request exceeds the maximum compression ratio of %d", maxInflation)
	}
	return out, nil
}
