package config

import (
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
)

// reloadableKeys lists the settings that a running node can change. Code reads them through Config.Current.
var reloadableKeys = []string{
	"keys", "scopes", "unscoped_keys", "webhook.", "limit.", "capacity.overload", "region_cidrs", "trusted_proxies", "destinations.", "log_level",
	"room.auto_create", "room.max_participants", "room.empty_timeout_s", "room.departure_timeout_s", "room.room_configurations",
	"usage.", "sip.pin_hook.", "meetings.chat_file_mb", "meetings.accessibility.", "meetings.security_txt.",
	"meetings.brand.", "meetings.oidc.name", "meetings.oidc.acr", "meetings.oidc.trust_email", "meetings.oidc.creator_domains", "meetings.oidc.creator_claims",
	"meetings.oidc.allowed_domains", "meetings.oidc.allowed_claims", "meetings.oidc.member_domains", "meetings.oidc.member_claims",
}

// Changes lists, by key, the settings in which a new configuration differs from the running one.
type Changes struct {
	Applied      []string `json:"applied"`
	NeedsRestart []string `json:"needs_restart"`
}

// live is shared by all copies of a running node's configuration.
type live struct {
	current atomic.Pointer[Config]

	mu       sync.Mutex // guards watchers, and serialises reloads
	watchers []func()
}

// Reloadable returns a copy of c and a function that changes what Current returns for that copy, and for copies of it.
// If the function returns an error, it has changed nothing.
func (c Config) Reloadable() (Config, func(next Config) (Changes, error)) {
	c.live = new(live)
	c.live.current.Store(&c)
	return c, c.live.reload
}

// Current returns the configuration as of the last reload. The caller must not modify it. Pointers to scopes are
// comparable only within one result.
func (c *Config) Current() *Config {
	if c.live == nil {
		return c
	}
	return c.live.current.Load()
}

// OnReload registers fn to be called after each reload that changes a setting.
func (c *Config) OnReload(fn func()) {
	if l := c.live; l != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.watchers = append(l.watchers, fn)
	}
}

// TrustsProxy reports whether the current trusted_proxies contains addr.
func (c *Config) TrustsProxy(addr netip.Addr) bool { return c.Current().TrustedProxies.Contains(addr) }

func (l *live) reload(next Config) (Changes, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	merged, changes, err := l.current.Load().reloaded(next)
	if err != nil || len(changes.Applied) == 0 {
		return changes, err
	}
	l.current.Store(&merged)
	for _, fn := range l.watchers {
		fn()
	}
	return changes, nil
}

// reloaded returns c with the reloadable settings of next.
func (c Config) reloaded(next Config) (_ Config, changes Changes, err error) {
	if err := next.Validate(); err != nil {
		return c, changes, err
	}
	c.origin = maps.Collect(maps.All(c.origin))
	for _, f := range fields {
		switch {
		case equalIn(f, &c, &next) || inline(f.ptr(&c)) == inline(f.ptr(&next)): // protobuf messages cache state
		case containsKey(reloadableKeys, f.Key):
			reflect.ValueOf(f.ptr(&c)).Elem().Set(reflect.ValueOf(f.ptr(&next)).Elem())
			c.origin[f.Key], changes.Applied = next.origin[f.Key], append(changes.Applied, f.Key)
		default:
			changes.NeedsRestart = append(changes.NeedsRestart, f.Key)
		}
	}
	// For example, a short secret may be valid only with a bind address that does not apply yet.
	if err := c.Validate(); err != nil {
		return c, Changes{}, fmt.Errorf("%w\nthis is valid only after a restart, which applies %s", err, strings.Join(changes.NeedsRestart, ", "))
	}
	return c, changes, nil
}
