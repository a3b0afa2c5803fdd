package webapi

import (
	"cmp"
	"errors"
	"io"

	"maille/node/limits/intake"
	"maille/node/limits/sharing"
	"maille/node/meet/credentials"
	"maille/node/meet/rights"
)

const (
	// smallBodySize is the body that needs no share of bufferLimit, in bytes, because it is no larger than the
	// connection's read buffer. It fits the link and the name of a caller who has no pass yet.
	smallBodySize = 4 << 10
	// bufferLimit is the memory for a node's larger bodies, in bytes.
	bufferLimit = 64 << 20
)

// The fractions of bufferLimit that one group of callers can hold.
const (
	callerShare   = 1.0 / 16 // two uploads in each of two tabs
	addressShare  = 2.0 / 16
	audienceShare = 3.0 / 16 // those in one meeting who do not moderate it
	ownerShare    = 4.0 / 16 // all meetings of one owner
)

// bufferShares returns the shares that a request's body counts against, narrowest first.
func (c *Call) bufferShares() (shares []sharing.Share) {
	add := func(name string, fraction float64, group string) {
		if group != "" {
			shares = append(shares, sharing.Share{Name: name, Fraction: fraction, Group: group})
		}
	}
	own, shared := c.Budgets()
	add("caller", callerShare, own)
	add("address", addressShare, shared)
	if !c.Role().Moderates() {
		add("audience", audienceShare, c.Room)
	}
	add("owner", ownerShare, cmp.Or(c.Meeting.GetOwner(), c.Room))
	return append(shares, sharing.Share{Name: "node", Fraction: 1})
}

// readStart reads a small body, or one byte more of a larger one.
func (c *Call) readStart() (err error) {
	if c.body == nil {
		c.body, err = io.ReadAll(io.LimitReader(c.R.Body, smallBodySize+1))
	}
	return c.unreadable(err)
}

func (c *Call) isLarge() bool { return len(c.body) > smallBodySize }

func (c *Call) unreadable(err error) error {
	if err == nil {
		return nil
	}
	return Invalid("the body is incomplete, or longer than %d bytes", c.cost.bodyLimit)
}

// readBody reads the body of a request that is allowed. A large one counts against bufferLimit until the request ends.
func (rt *Router) readBody(c *Call) error {
	if err := c.readStart(); err != nil || !c.isLarge() {
		return err
	}
	size := c.R.ContentLength
	switch {
	case c.Proved == rights.Nobody:
		return errLargeWithoutPass
	case size > c.cost.bodyLimit:
		return c.unreadable(io.ErrShortBuffer)
	case size < 0:
		size = c.cost.bodyLimit
	}
	var full *sharing.Share
	if c.release, full = rt.buffers.TryTake(c.bufferShares(), size); full != nil {
		rt.Metrics.Count(EventRateLimited)
		return ErrRateLimited
	}
	intake.Identified(c.R)
	// The spare byte makes the read reach the end of the body, or exceed the limit.
	body := append(make([]byte, 0, size+1), c.body...)
	for {
		n, err := c.R.Body.Read(body[len(body):cap(body)])
		body = body[:len(body)+n]
		switch {
		case len(body) > int(size):
			return c.unreadable(io.ErrShortBuffer)
		case err == io.EOF:
			c.body = body
			return nil
		case err != nil:
			return c.unreadable(err)
		}
	}
}

// skipBody prepares the refusal of a request whose body may be unread. A browser only reads the response once it has
// sent everything, so the body of a known caller is discarded. A stranger's is not waited for.
func (c *Call) skipBody(refusal error) {
	switch {
	case c.R.ContentLength >= 0 && c.R.ContentLength <= smallBodySize: // net/http discards it, and keeps the connection
	case c.body != nil && !c.isLarge():
	case c.Proved != rights.Nobody, errors.Is(refusal, credentials.ErrExpired):
		intake.Identified(c.R)
		_, _ = io.Copy(io.Discard, c.R.Body) // net/http closes the connection after an error
	default:
		c.W.Header().Set("Connection", "close")
	}
}
