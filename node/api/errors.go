package api

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/relay/fault"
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

var (
	unauthenticated = twirpCodes[codes.Unauthenticated]
	denied          = twirpCodes[codes.PermissionDenied]
	exhausted       = twirpCodes[codes.ResourceExhausted]
	timedOut        = twirpCodes[codes.DeadlineExceeded]
	internal        = twirpCodes[codes.Internal]
)

// handlerError is an error that comes from the Handler and not from a method.
type handlerError struct {
	code twirpCode
	text string
}

func (e *handlerError) Error() string { return e.text }

func refuse(code twirpCode, format string, a ...any) error {
	return &handlerError{code, fmt.Sprintf(format, a...)}
}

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
	if relayed, ok := errors.AsType[*RelayedError](err); ok {
		return twirpCode{relayed.Code(), relayed.Status}
	}
	switch own, ok := errors.AsType[*handlerError](err); {
	case ok:
		return own.code
	case errors.Is(err, context.DeadlineExceeded):
		return timedOut
	case errors.Is(err, context.Canceled):
		return twirpCodes[codes.Canceled]
	case errors.Is(err, fault.ErrPanic):
		return internal
	}
	s, _ := status.FromError(err)
	number := 0
	if _, err := fmt.Sscanf(s.Message(), "RpcError %d:", &number); err == nil && s.Code() == codes.Aborted {
		return cmp.Or(rpcCodes[number], internal)
	}
	return cmp.Or(twirpCodes[s.Code()], twirpCodes[codes.Unknown])
}

// messageLimit limits an error message, in bytes, because many of them quote the request. It fits an RpcError.
const messageLimit = 16 << 10

func messageOf(err error) string {
	if errors.Is(err, context.DeadlineExceeded) {
		return "the request timed out"
	}
	text := status.Convert(err).Message()
	if len(text) > messageLimit {
		return strings.ToValidUTF8(text[:messageLimit], "") + "..."
	}
	return text
}

func writeError(w http.ResponseWriter, err error) {
	if relayed, ok := errors.AsType[*RelayedError](err); ok {
		w.Header().Set("Content-Type", relayed.ContentType)
		w.WriteHeader(relayed.Status)
		_, _ = w.Write(relayed.Body)
		return
	}
	meta := make(map[string]string)
	for _, d := range status.Convert(err).Details() {
		if info, ok := d.(*errdetails.ErrorInfo); ok {
			maps.Copy(meta, info.Metadata)
		} else if encoded, err := proto.Marshal(status.Convert(err).Proto()); err == nil { // where LiveKit's Go SDK finds typed details
			meta["error_details"] = base64.StdEncoding.EncodeToString(encoded)
		}
	}
	code := codeOf(err)
	w.Header().Set("Content-Type", jsonType)
	w.WriteHeader(code.http)
	_ = json.NewEncoder(w).Encode(map[string]any{"code": code.name, "msg": messageOf(err), "meta": meta})
}
