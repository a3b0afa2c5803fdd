package api

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"

	"maille/node/auth"
	"maille/proto/livekit"
)

const (
	// fieldLogInterval is how often the same field of the same method is logged. A backend sends it with every call.
	fieldLogInterval = time.Hour
	// fieldLogLimit is the number of different fields that are logged in one interval, since callers choose the names.
	fieldLogLimit = 256
)

// Fields refuses or logs the parts of requests that nodes do not implement. It is safe for concurrent use.
type Fields struct {
	log              *slog.Logger
	ignored, refused atomic.Uint64

	mu     sync.Mutex // guards the fields below
	since  time.Time
	logged map[[2]string]bool // request and path
}

func NewFields(log *slog.Logger) *Fields {
	return &Fields{log: log, logged: make(map[[2]string]bool)}
}

// Counts returns the number of requests with unknown or unimplemented fields, by what was done about them.
func (f *Fields) Counts() map[string]uint64 {
	return map[string]uint64{"ignored": f.ignored.Load(), "refused": f.refused.Load()}
}

// check returns an error if a call must be refused, and otherwise logs the fields that it ignores.
func (f *Fields) check(method string, request proto.Message, json []byte) error {
	in := inspect(request, json)
	if in.refusal != nil {
		f.refused.Add(1)
		return in.refusal
	}
	f.report(method, in.ignored)
	return nil
}

// Token logs the ignored fields of a verified token's roomConfig. It does not refuse the participant: all options that a
// call is refused for belong to automatic recordings, which then do not start.
func (f *Fields) Token(c *auth.Claims) {
	config, _ := c.RoomConfiguration()
	if config == nil {
		return
	}
	in := inspect(config, c.RoomConfig)
	if in.refusal != nil {
		in.ignored = append(in.ignored, finding{"egress", status.Convert(in.refusal).Message()})
	}
	f.report("token roomConfig", in.ignored)
}

func (f *Fields) report(request string, ignored []finding) {
	if len(ignored) > 0 {
		f.ignored.Add(1)
	}
	for _, found := range ignored {
		if f.due(request, found.path, time.Now()) {
			f.log.Warn("request field is not implemented and has no effect", "request", request, "field", found.path, "why", found.advice)
		}
	}
}

func (f *Fields) due(request, path string, now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now.Sub(f.since) >= fieldLogInterval {
		f.since = now
		clear(f.logged)
	}
	key := [2]string{request, path}
	if f.logged[key] || len(f.logged) == fieldLogLimit {
		return false
	}
	f.logged[key] = true
	return true
}

// checkAutoEgress applies check, which may be nil, to the automatic recordings at any depth of a request.
func checkAutoEgress(request proto.Message, check func(*livekit.RoomEgress) error) error {
	return protorange.Range(request.ProtoReflect(), func(p protopath.Values) error {
		if m, ok := p.Index(-1).Value.Interface().(protoreflect.Message); ok && check != nil {
			if auto, ok := m.Interface().(*livekit.RoomEgress); ok {
				return check(auto)
			}
		}
		return nil
	})
}
