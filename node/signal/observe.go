package signal

import (
	"context"
	"net/http"
)

type answerKey struct{}

// ObserveAnswer returns a context for a request to Handler. If the request is upgraded, observe is called once, when the
// room has answered or the session has ended without an answer. It must not block.
func ObserveAnswer(ctx context.Context, observe func(admitted bool)) context.Context {
	return context.WithValue(ctx, answerKey{}, observe)
}

// Resumes reports whether a request for /rtc or /rtc/v1 resumes a session.
func Resumes(r *http.Request) bool {
	p := params{q: r.URL.Query()}
	if p.q.Has("join_request") {
		req, _ := decodeJoinRequest(p.q.Get("join_request"))
		return req.GetReconnect()
	}
	return p.flag("reconnect", false)
}
