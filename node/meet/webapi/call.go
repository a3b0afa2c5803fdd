package webapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/netip"
	"reflect"
	"strings"

	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/web"
	meetpb "maille/proto/meet"
)

const (
	// sourceBitsIPv6 is the prefix that providers commonly delegate to one customer (RFC 6177).
	sourceBitsIPv6 = 56
	// identityLimit is the longest identity that a room accepts, in bytes.
	identityLimit = 256
)

// Call is one request to the JSON API.
type Call struct {
	W       http.ResponseWriter
	R       *http.Request
	Ctx     context.Context
	Address string
	Key     string // the API key of an application

	cost    cost
	body    []byte
	browser string   // see Router.browser
	account string   // the caller's, if they have signed in
	release func()   // frees the body's share of the node's memory
	refunds []func() // undo what others would pay for an invalid request

	rights.Caller
	// These fields are set for the routes of a meeting. For a token of another room, only the last three are.
	Meeting *meetpb.Meeting
	Pass    credentials.Pass
	// Room is the meeting's main room, which owns its files. Here is the room in which the caller belongs.
	Room, Here, Identity string
	// Target and Setting describe a host's action in the audit log.
	Target, Setting string
}

func (c *Call) end() {
	if c.release != nil {
		c.release()
	}
}

func (c *Call) refund() {
	for _, refund := range c.refunds {
		refund()
	}
}

// Concerns says which meeting a request is about.
func (c *Call) Concerns(m *meetpb.Meeting) { c.Meeting, c.Room = m, directory.RoomName(m.Id) }

// Language returns that of the parameter "language".
func (c *Call) Language() web.Language { return web.LanguageOf(c.R.URL.Query().Get("language")) }

// Body returns the request's body as it was sent.
func (c *Call) Body() []byte { return c.body }

// Decode treats an empty body as an empty object.
func (c *Call) Decode(request any) error {
	if len(c.body) == 0 {
		return nil
	}
	err := json.Unmarshal(c.body, request)
	if mistyped, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && mistyped.Field != "" {
		found, _, _ := strings.Cut(mistyped.Value, " ") // the rest is the value itself
		return Invalid("%s must be %s, not this %s", strings.ToLower(mistyped.Field), jsonType(mistyped.Type), found)
	}
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return Invalid("the body is not valid JSON at byte %d: %v", syntax.Offset, syntax)
	}
	if err != nil {
		return Invalid("the body is not the JSON object that this request takes")
	}
	return nil
}

func jsonType(t reflect.Type) string {
	switch zero := reflect.Zero(t); {
	case zero.CanUint():
		return "a whole number that is not negative"
	case zero.CanInt():
		return "a whole number"
	case zero.CanFloat():
		return "a number"
	case t.Kind() == reflect.Bool:
		return "true or false"
	case t.Kind() == reflect.String:
		return "a string"
	case t.Kind() == reflect.Slice:
		return "an array"
	}
	return "an object"
}

// Source names what the caller cannot multiply at will: an account, or else an address.
func (c *Call) Source() string {
	if c.Pass.Attendee.Kind() == rights.User {
		return string(c.Pass.Attendee)
	}
	if addr, _ := netip.ParseAddr(c.Address); addr.Is6() {
		return netip.PrefixFrom(addr, sourceBitsIPv6).Masked().String()
	}
	return c.Address
}

// Order is the body of a host's action. Each action reads the fields that apply to it.
type Order struct {
	Identity string
	Name     string
	All      bool
	On       *bool
}

// Order reads the body.
func (c *Call) Order() (o Order, err error) {
	if err := c.Decode(&o); err != nil {
		return o, err
	}
	if len(o.Identity) > identityLimit {
		return o, Invalid("the identity is longer than %d bytes", identityLimit)
	}
	c.Target = o.Identity
	return o, nil
}

// Toggle reads an order that switches something on or off.
func (c *Call) Toggle() (identity string, on bool, err error) {
	o, err := c.Order()
	if err != nil || o.On == nil {
		return "", false, cmp.Or(err, Invalid("on must be true or false"))
	}
	c.Setting = "off"
	if *o.On {
		c.Setting = "on"
	}
	return o.Identity, *o.On, nil
}

// Attendees reads a selection from the waiting room or the list of removals.
func (c *Call) Attendees() (out []rights.Attendee, err error) {
	var q struct{ IDs []string }
	if err := c.Decode(&q); err != nil {
		return nil, err
	}
	for _, id := range q.IDs {
		a := credentials.ParseAttendee(id)
		if a == "" || string(a) != id {
			return nil, Invalid("%.50q is not an ID from the waiting room", id)
		}
		out = append(out, a)
	}
	c.Target = strings.Join(q.IDs, " ")
	return out, nil
}
