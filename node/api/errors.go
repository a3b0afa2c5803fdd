package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// twirpCode is the Twirp name and HTTP status that correspond to a gRPC code (Twirp specification v7, "Error Codes").
type twirpCode struct {
	name string
	http int
}

var twirpCodes = map[codes.Code]twirpCode{
	codes.Canceled:           {"canceled", http.StatusRequestTimeout},
	codes.Unknown:            {"unknown", http.StatusInternalServerError},
	codes.InvalidArgument:    {"invalid_argument", http.StatusBadRequest},
	codes.DeadlineExceeded:   {"deadline_exceeded", http.StatusRequestTimeout},
	codes.NotFound:           {"not_found", http.StatusNotFound},
	codes.AlreadyExists:      {"already_exists", http.StatusConflict},
	codes.PermissionDenied:   {"permission_denied", http.StatusForbidden},
	codes.Unauthenticated:    {"unauthenticated", http.StatusUnauthorized},
	codes.ResourceExhausted:  {"resource_exhausted", http.StatusTooManyRequests},
	codes.FailedPrecondition: {"failed_precondition", http.StatusPreconditionFailed},
	codes.Aborted:            {"aborted", http.StatusConflict},
	codes.OutOfRange:         {"out_of_range", http.StatusBadRequest},
	codes.Unimplemented:      {"unimplemented", http.StatusNotImplemented},
	codes.Internal:           {"internal", http.StatusInternalServerError},
	codes.Unavailable:        {"unavailable", http.StatusServiceUnavailable},
	codes.DataLoss:           {"data_loss", http.StatusInternalServerError},
}

// Twirp has two codes that gRPC does not have.
var (
	badRoute  = twirpCode{"bad_route", http.StatusNotFound}
	malformed = twirpCode{"malformed", http.StatusBadRequest}
	tooLarge  = twirpCode{"resource_exhausted", http.StatusRequestEntityTooLarge}
)

// rpcCodes maps RPC error numbers (RpcError.ErrorCode in livekit-client) to the Twirp codes that LiveKit's server
// returns for them. Any other number is an application error and maps to "internal".
var rpcCodes = map[int]twirpCode{
	1400: twirpCodes[codes.InvalidArgument], // method not supported by the participant
	1401: twirpCodes[codes.NotFound],        // no such participant
	1402: malformed,                         // request too large
	1403: twirpCodes[codes.Unimplemented],   // not supported by the server
	1404: twirpCodes[codes.Unimplemented],   // not supported in this version
	1501: twirpCodes[codes.Canceled],        // request not acknowledged
	1502: twirpCodes[codes.Canceled],        // response timed out
	1503: twirpCodes[codes.Unavailable],     // the participant left
	1504: malformed,                         // response too large
}

func codeOf(err error) twirpCode {
	s, _ := status.FromError(err)
	number := 0
	if _, err := fmt.Sscanf(s.Message(), "RpcError %d:", &number); err == nil && s.Code() == codes.Aborted {
		return cmp.Or(rpcCodes[number], twirpCodes[codes.Internal])
	}
	return cmp.Or(twirpCodes[s.Code()], twirpCodes[codes.Unknown])
}

func writeStatus(w http.ResponseWriter, err error) {
	if errors.Is(err, context.DeadlineExceeded) {
		err = status.Error(codes.DeadlineExceeded, "the request timed out")
	}
	meta := make(map[string]string)
	for _, d := range status.Convert(err).Details() {
		if info, ok := d.(*errdetails.ErrorInfo); ok {
			maps.Copy(meta, info.Metadata)
		}
	}
	writeDetailed(w, codeOf(err), status.Convert(err).Message(), meta)
}

func writeError(w http.ResponseWriter, code twirpCode, text string) {
	writeDetailed(w, code, text, map[string]string{})
}

func writeDetailed(w http.ResponseWriter, code twirpCode, text string, meta map[string]string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code.http)
	_ = json.NewEncoder(w).Encode(map[string]any{"code": code.name, "msg": text, "meta": meta})
}
