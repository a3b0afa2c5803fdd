package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/goccy/go-yaml/ast"
)

// Scopes divides a cluster between applications. An API key and a room each belong to the first scope that has a
// pattern for its name. A key that belongs to a scope can use only the rooms of that scope. Any other key can use all
// rooms.
type Scopes []Scope

// Scope is one application's share of a cluster.
type Scope struct {
	Name string `json:"name"`
	// Keys and Rooms are name patterns, in which * matches any text.
	Keys  []string `json:"keys"`
	Rooms []string `json:"rooms"`
	// Webhook receives the events of the scope's rooms.
	Webhook Webhook `json:"webhook"`
	// SIPTrunks holds patterns for the names or IDs of the trunks that the scope's keys can use.
	SIPTrunks []string `json:"sip_trunks"`
	// Presets holds patterns for the room presets that other scopes cannot use, unless they list them too.
	Presets []string `json:"presets,omitempty"`
	// MeetingsFor lists the email domains of the users for whom the scope's keys can create meetings in the meeting service.
	MeetingsFor []string `json:"meetings_for,omitempty"`
	// AutoCreate overrides room.auto_create for the scope's rooms, unless it is nil.
	AutoCreate *bool `json:"auto_create,omitempty"`
	// The quotas apply to the whole cluster. MaxParticipants is per room. 0 means no limit.
	MaxRooms        uint32 `json:"max_rooms"`
	MaxParticipants uint32 `json:"max_participants"`
	MaxRecordings   uint32 `json:"max_recordings"`
}

// OfKey returns the scope of an API key, or nil.
func (s Scopes) OfKey(key string) *Scope {
	return s.first(func(sc Scope) bool { return matchesAny(sc.Keys, key) })
}

// OfRoom returns the scope of a room, or nil.
func (s Scopes) OfRoom(room string) *Scope {
	return s.first(func(sc Scope) bool { return matchesAny(sc.Rooms, room) })
}

// Allows reports whether an API key can use a room.
func (s Scopes) Allows(key, room string) bool {
	own := s.OfKey(key)
	return own == nil || own == s.OfRoom(room)
}

// AllowsTrunk reports whether the scope's keys can use a SIP trunk. A nil scope can use all trunks.
func (s *Scope) AllowsTrunk(id, name string) bool {
	return s == nil || matchesAny(s.SIPTrunks, id) || name != "" && matchesAny(s.SIPTrunks, name)
}

// AllowsPreset reports whether a scope can use a room preset. A nil scope can use all presets.
func (s Scopes) AllowsPreset(scope *Scope, preset string) bool {
	return scope == nil || preset == "" || matchesAny(scope.Presets, preset) || !s.reserves(preset)
}

func (s Scopes) reserves(preset string) bool {
	return s.first(func(sc Scope) bool { return matchesAny(sc.Presets, preset) }) != nil
}

// ScopeOfRoom returns the name of a room's current scope, or "".
func (c *Config) ScopeOfRoom(room string) string {
	if scope := c.Current().Scopes.OfRoom(room); scope != nil {
		return scope.Name
	}
	return ""
}

// NumScopes returns the current number of scopes.
func (c *Config) NumScopes() int { return len(c.Current().Scopes) }

// CheckKeyName returns an error if there are scopes, but neither they nor unscoped_keys name an API key.
func (c Config) CheckKeyName(key string) error {
	if len(c.Scopes) == 0 || c.Scopes.OfKey(key) != nil || matchesAny(c.UnscopedKeys, key) {
		return nil
	}
	return fmt.Errorf("API key %q matches no scope, which gives it every room; correct its name or the scope's keys, or list it in unscoped_keys", key)
}

// ScopeWarnings describes the given API keys and the presets that the scopes probably should restrict, but do not.
func (c Config) ScopeWarnings(keys []string) (out []string) {
	for _, key := range keys {
		if err := c.CheckKeyName(key); err != nil {
			out = append(out, err.Error())
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Room.Presets)) {
		if len(c.Scopes) > 0 && c.Room.Presets[name].GetEgress() != nil && !c.Scopes.reserves(name) {
			out = append(out, fmt.Sprintf("every application can record to the storage of room preset %q; list it in the presets of the scopes that may use it", name))
		}
	}
	return out
}

func (s Scopes) first(match func(Scope) bool) *Scope {
	if i := slices.IndexFunc(s, match); i >= 0 {
		return &s[i]
	}
	return nil
}

func matchesAny(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool { return matches(p, name) })
}

func (s *Scopes) set(n ast.Node) error {
	seq, ok := n.(*ast.SequenceNode)
	if !ok {
		return errors.New("must be a list")
	}
	*s = make(Scopes, len(seq.Values))
	for i, v := range seq.Values {
		sc := &(*s)[i]
		err := setFields(v, "", map[string]any{
			"name": &sc.Name, "keys": &sc.Keys, "rooms": &sc.Rooms, "sip_trunks": &sc.SIPTrunks, "presets": &sc.Presets, "auto_create": &sc.AutoCreate,
			"max_rooms": &sc.MaxRooms, "max_participants": &sc.MaxParticipants, "max_recordings": &sc.MaxRecordings, "meetings_for": &sc.MeetingsFor,
			"webhook": map[string]any{"urls": &sc.Webhook.URLs, "api_key": &sc.Webhook.APIKey, "events": &sc.Webhook.Events},
		})
		if err != nil {
			return fmt.Errorf("entry %d %w", i+1, err)
		}
	}
	return nil
}

func (v *validation) scopes() {
	for _, key := range slices.Sorted(maps.Keys(v.c.Keys)) {
		if err := v.c.CheckKeyName(key); err != nil && len(v.c.UnscopedKeys) > 0 {
			v.errs = append(v.errs, &Error{Origin: v.c.origin["keys"], Text: err.Error()})
		}
	}
	for i, s := range v.c.Scopes {
		invalid := func(format string, a ...any) {
			v.invalid("scopes", "entry %q: %s", cmp.Or(s.Name, fmt.Sprint(i+1)), fmt.Sprintf(format, a...))
		}
		earlier := v.c.Scopes[:i]
		if !validRegion(s.Name) {
			invalid("name %s", regionRule)
		} else if earlier.first(func(other Scope) bool { return other.Name == s.Name }) != nil {
			invalid("name is used twice")
		}
		if len(s.Keys) == 0 || len(s.Rooms)+len(s.MeetingsFor) == 0 {
			invalid("keys and rooms each need at least one pattern")
		}
		// A pattern that matches the text of another pattern matches all of its names.
		for _, p := range s.Keys {
			if other := earlier.OfKey(p); other != nil {
				invalid("the keys %q already belong to %q; list the narrower scope first", p, other.Name)
			}
		}
		for _, p := range s.Rooms {
			if other := earlier.OfRoom(p); other != nil {
				invalid("the rooms %q already belong to %q; list the narrower scope first", p, other.Name)
			}
		}
		s.Webhook.check(func(key, format string, a ...any) { invalid(key+" "+format, a...) })
		if key := s.Webhook.APIKey; key != "" && v.c.Scopes.OfKey(key) != &v.c.Scopes[i] {
			invalid("webhook.api_key %q is not one of the scope's keys", key)
		}
	}
}
