package api

import (
	"context"
	"time"
)

type (
	keyOfCaller     struct{}
	timeoutOfCaller struct{}
)

// WithKey returns the context of a call whose token was signed with the given API key.
func WithKey(ctx context.Context, key string) context.Context {
	return context.WithValue(ctx, keyOfCaller{}, key)
}

// Key returns the API key of the call that ctx belongs to. A method uses it to apply the key's config.Scope. ok is
// false if ctx does not come from the server API.
func Key(ctx context.Context) (key string, ok bool) {
	key, ok = ctx.Value(keyOfCaller{}).(string)
	return key, ok
}

// RequestedTimeout returns the X-Twirp-Timeout-Ms of the call that ctx belongs to, or 0 if it has none.
func RequestedTimeout(ctx context.Context) time.Duration {
	d, _ := ctx.Value(timeoutOfCaller{}).(time.Duration)
	return d
}
