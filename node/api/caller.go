package api

import "context"

type keyOfCaller struct{}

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
