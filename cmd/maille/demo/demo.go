package demo

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"maille/relay/fault"
)

const (
	// GuestIdentity is the guest's participant identity in every meeting.
	GuestIdentity = "demo-guest"
	// maxGuests limits the number of meetings with a guest, because each guest takes CPU time away from the nodes.
	maxGuests = 4
	// maxBody is the maximum request body size in bytes. A request holds three names of at most 256 bytes each.
	maxBody = 4 << 10
)

// Node is a node through which a guest can join.
type Node struct {
	Region, URL string
}

// Options configure a Demo.
type Options struct {
	Nodes []Node
	// Token returns the token with which the guest joins a room.
	Token func(room string) (string, error)
	// Stop returns a function that stops the node of a region, or an error if the node cannot be stopped.
	Stop func(region string) (func(), error)
}

// Demo handles the demo buttons on the meeting page. Close disconnects all guests.
type Demo struct {
	opts   Options
	voice  func() (*voice, error)
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu     sync.Mutex // guards guests
	guests map[string]bool
}

// New returns a Demo without guests.
func New(o Options) *Demo {
	d := &Demo{opts: o, voice: sync.OnceValues(encodeTune), guests: make(map[string]bool)}
	d.ctx, d.cancel = context.WithCancel(context.Background())
	return d
}

// Close disconnects all guests and waits until they have left.
func (d *Demo) Close() {
	d.mu.Lock()
	d.cancel() // prevents new guests
	d.mu.Unlock()
	d.wg.Wait()
}

// ServeHTTP handles POST /dev/guest and POST /dev/stop.
func (d *Demo) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var req struct{ Room, Visitor, Region string }
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxBody)).Decode(&req); err != nil {
		http.Error(w, "the request body must be a JSON object with room, visitor and region", http.StatusBadRequest)
		return
	}
	var err error
	stop := func() {}
	switch r.URL.Path {
	case "/dev/guest":
		err = d.invite(req.Room, req.Visitor, req.Region)
	case "/dev/stop":
		stop, err = d.opts.Stop(req.Region)
	default:
		http.NotFound(w, r)
		return
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	w.WriteHeader(http.StatusNoContent)
	_ = http.NewResponseController(w).Flush() // respond first, since this node may be the one that stops
	stop()
}

// invite starts a guest that joins through the node of a region.
func (d *Demo) invite(room, visitor, region string) error {
	i := slices.IndexFunc(d.opts.Nodes, func(n Node) bool { return n.Region == region })
	if i < 0 {
		return errors.New("no such region")
	}
	v, err := d.voice()
	if err != nil {
		return err
	}
	token, err := d.opts.Token(room)
	if err != nil {
		return err
	}
	g := &guest{token: token, voice: v, presence: presence{visitor: visitor, gone: time.Now()}}
	for k := range d.opts.Nodes {
		g.nodes = append(g.nodes, d.opts.Nodes[(i+k)%len(d.opts.Nodes)].URL)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.ctx.Err() != nil:
		return errors.New("maille dev is stopping")
	case d.guests[room]:
		return nil // the guest has joined or is joining
	case len(d.guests) == maxGuests:
		return errors.New("too many meetings already have a guest; leave one of them first")
	}
	d.guests[room] = true
	fault.Critical(&d.wg, func() {
		g.run(d.ctx)
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.guests, room)
	})
	return nil
}
