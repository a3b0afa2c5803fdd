package join

import (
	"context"
	"errors"
	"sync"
	"time"

	"go.opentelemetry.io/otel/attribute"

	"maille/node/rtc"
	"maille/node/signal"
	"maille/node/telemetry/traces"
	"maille/proto/livekit"
)

// traced wraps a local session so that it records the join and the client's first media as spans of the trace in ctx.
// If that trace is not exported, it returns the session unchanged.
func traced(ctx context.Context, j *signal.Join, s signal.Session) signal.Session {
	if !traces.Recording(ctx) {
		return s
	}
	t := &tracedSession{Session: s, trace: ctx, at: make(map[string]time.Time), seen: make(map[[2]string]bool)}
	if !j.Reconnect { // a client that resumes keeps its connections
		j.Reached = t.reached
	}
	return t
}

type tracedSession struct {
	signal.Session
	trace context.Context

	mu   sync.Mutex           // guards the fields below
	at   map[string]time.Time // when each connection completed its latest ICE or DTLS step, by role
	seen map[[2]string]bool   // steps already recorded, keyed by role and step
}

func (t *tracedSession) Run(ctx context.Context, c signal.Conn) error {
	t.mu.Lock()
	t.trace = traces.Start(t.trace, "join room")
	t.at[""] = time.Now()
	t.mu.Unlock()
	err := t.Session.Run(ctx, &tracedConn{Conn: c, trace: t.trace})
	traces.End(t.trace, err)
	t.unfinished()
	return err
}

// reached implements the rtc.Options.Reached callback.
func (t *tracedSession) reached(role, step string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	key := [2]string{role, step}
	if t.seen[key] {
		return
	}
	t.seen[key] = true
	traces.Step(t.trace, step, t.since(role), nil, attribute.String("connection", role))
	if step == rtc.StepICE || step == rtc.StepDTLS {
		t.at[role] = time.Now()
	}
}

// since returns the time at which a connection completed its latest step or, if it has completed none, the time at
// which the join started. The caller must hold mu.
func (t *tracedSession) since(role string) time.Time {
	if at, ok := t.at[role]; ok {
		return at
	}
	return t.at[""]
}

var errUnfinished = errors.New("the client left before this step completed")

// unfinished records a failed span for the step that was in progress when the client left.
func (t *tracedSession) unfinished() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for role := range t.at {
		switch {
		case role == "" && len(t.at) == 1:
			traces.Step(t.trace, rtc.StepICE, t.at[""], errUnfinished)
		case role != "" && !t.seen[[2]string{role, rtc.StepDTLS}]:
			traces.Step(t.trace, rtc.StepDTLS, t.at[role], errUnfinished, attribute.String("connection", role))
		}
	}
}

// tracedConn ends the join span when the response is sent.
type tracedConn struct {
	signal.Conn
	trace context.Context
}

func (c *tracedConn) Write(m *livekit.SignalResponse) error {
	switch b := m.GetMessage().(type) {
	case *livekit.SignalResponse_Join, *livekit.SignalResponse_Reconnect:
		traces.End(c.trace, nil)
	case *livekit.SignalResponse_Leave:
		traces.End(c.trace, errors.New(b.Leave.GetReason().String()))
	}
	return c.Conn.Write(m)
}
