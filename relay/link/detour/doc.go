// Package detour routes a link's packets around a broken or lossy network path. It works below QUIC, so a session
// survives a change of route, and a transit node cannot read what it forwards.
//
// Each node chooses the route on which it sends. When a session reports trouble, or there is no session, the Router
// pings the peer on the most promising routes (transits.go), and a selector (selector.go) decides from the replies. It
// also considers the loss of large packets (large.go) and congestion (congestion.go). A healthy link is never pinged.
//
// A ping's reply retraces its path, so a route that is broken in either direction is avoided by both nodes.
package detour

// Route is a path to a peer. The zero Route is the direct path between the two link ports.
type Route struct {
	// OtherPort is set if packets are sent from another source port. Routers and firewalls treat that as another flow.
	OtherPort bool
	// Via names the node that forwards the packets, if any.
	Via string
}

// Direct reports whether r is the normal route.
func (r Route) Direct() bool { return r == Route{} }

// Cause is the reason why the direct route was left.
type Cause string

// The values appear in the status.
const (
	Silent    Cause = "silent"    // it stopped carrying packets
	Lossy     Cause = "lossy"     // it lost many more than another route
	Unstable  Cause = "unstable"  // it failed again soon after a recovery
	Congested Cause = "congested" // it carried less than the link's demand
)

// State describes the route to a peer.
type State struct {
	Route
	// Cause is empty on the direct route.
	Cause Cause
}
