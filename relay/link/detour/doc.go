// Package detour routes a link's packets around a broken or lossy network path. It works below QUIC, so a session
// survives a change of route, and a transit node cannot read what it forwards.
//
// Each node chooses the route on which it sends. When a session reports trouble, or there is no session, the Router
// pings the peer on the most promising routes (transits.go), and a selector (selector.go) decides from the replies. It
// also considers the loss of large packets (large.go) and congestion (congestion.go). A healthy link is never pinged.
//
// A ping's reply retraces its path, so a route that is broken in either direction is avoided by both nodes.
//
// A link leaves its path after about:
//   - half a second if the path fails;
//   - a second if it drops all large packets;
//   - 4 s if it loses over 22% of its round trips or of its large packets, for a route that loses a fifth of that;
//   - 4 s if it carries less than the subscribed video. The link tries one route through each region, and stays on the
//     first that carries everything, or else on the widest.
//
// Four transit nodes are tried at a time, from different regions, and those that do not answer are replaced. Nodes with
// spare capacity are preferred. A transit node whose bandwidth is known forwards video only until 80% of that is in
// use. If TCP has failed too, calls and Raft go through the link.
//
// Traffic returns when the direct path has been stable for 10 s. That time doubles, up to 2 minutes, each time that the
// path fails again within 5 minutes. A congested path is retried after 1, 2, 4 and then every 8 minutes, which reduces
// video for a few seconds if it is still congested. New calls then return to TCP. Signalling that is proxied through
// the link resumes over TCP 5 minutes later.
//
// A transit node in a region that all of the link's rooms allow is preferred. If there is none and the path has failed,
// the link restarts before it passes through another region, and the rooms that forbid that region treat it as down. A
// room's limit ends 30 s after it has left the link.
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
