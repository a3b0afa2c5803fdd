// Package web serves the built-in meeting page.
//
// It also serves the list of regions (to which the page measures its round-trip time), the node's links and, in
// development mode, tokens. The page uses the LiveKit protocol at /rtc like any other client. It loads nothing from
// other servers.
package web

import (
	"encoding/json"
	"html"
	"log/slog"
	"net/http"
	"strings"

	"maille/node/signal"
	"maille/node/web/assets"
)

// Region describes one node that clients may join through.
type Region struct {
	Region string `json:"region"`
	Node   string `json:"node"`
	// URL is the node's base URL, http(s)://host[:port], under which it serves /rtc.
	URL string `json:"url"`
}

// Link is the link from this node to another one.
type Link struct {
	Node string `json:"node"`
	// RTT is the round-trip time in ms.
	RTT float64 `json:"rtt"`
}

// TokenRequest is the page's request for a development token.
type TokenRequest struct {
	Room   string `json:"room"`
	Name   string `json:"name"`
	Region string `json:"region"`
}

// Options configure a Handler.
type Options struct {
	// Regions returns the nodes that the page can choose from by round-trip time. If it is nil or returns an empty
	// list, the choice is left to the node that serves the page.
	Regions func() []Region
	// Links returns this node's links, for the network panel. If it is nil, the panel shows no round-trip times between
	// nodes.
	Links func() []Link
	// Unresponsive returns the names of the nodes that have stopped responding to this one. The page asks for them when
	// its own node is silent. It may be nil.
	Unresponsive func() []string
	// Stuck reports whether new clients should avoid this node. If so, / responds to health checks with 406, as
	// LiveKit's server does. It may be nil.
	Stuck func() bool
	// DevToken issues a token to any caller and chooses the identity. It must be nil outside development mode. Without
	// it, the page prompts the user for a token.
	DevToken func(TokenRequest) (string, error)
	// Demo serves POST /dev/guest and /dev/stop, used by the buttons that demonstrate the cluster to a first-time user.
	// It must be nil outside development mode.
	Demo http.Handler
	// Console is the URL of the operator console, which the page links to in a demo.
	Console string
	// Home is the path of a start page, to which / leads unless the URL names a room or a token. In development mode, /
	// only links to it. It may be empty.
	Home string
	// Subtitles shows the button that starts subtitles with POST /subtitles, which another handler must serve.
	Subtitles bool
	// Peers has the bundles of the other releases in the cluster. It may be nil.
	Peers *assets.Peers
	// Log may be nil.
	Log *slog.Logger
}

// maxTokenRequest limits the body of POST /dev/token, in bytes. Each name in it is at most 256 bytes.
const maxTokenRequest = 4 << 10

// maxName limits room and participant names, in bytes, as node/signal does.
const maxName = 256

type page struct {
	opts  Options
	index assets.Page
	// anyNode lets the page connect to any address, because its server does not know the nodes.
	anyNode bool
}

// Handler serves GET and HEAD for / and /r/{room} (the page), /assets/, /regions.json, /links.json and
// /unresponsive.json, and POST /dev/token. For health checks and LiveKit clients, which do not accept HTML, /
// responds to any method with "OK".
func Handler(opts Options) http.Handler {
	if opts.Log == nil {
		opts.Log = slog.New(slog.DiscardHandler)
	}
	p := &page{opts: opts, index: newIndex(rootTag(opts), "call")}
	mux := http.NewServeMux()
	// These requests are cross-origin: the page measures the round-trip time to every region, and livekit-client checks
	// whether its node is available again.
	mux.Handle("/{$}", signal.AllowOrigin(http.HandlerFunc(p.home)))
	mux.HandleFunc("GET /r/{room}", p.serveIndex)
	ServeAssets(mux, opts.Peers)
	mux.HandleFunc("GET /regions.json", p.serveRegions)
	mux.HandleFunc("GET /links.json", p.serveLinks)
	mux.HandleFunc("GET /unresponsive.json", p.serveUnresponsive)
	if opts.DevToken != nil {
		// Prevent other sites from obtaining a token through a visitor's browser (CSRF).
		mux.Handle("POST /dev/token", http.NewCrossOriginProtection().Handler(http.HandlerFunc(p.serveToken)))
	}
	if opts.Demo != nil {
		mux.Handle("POST /dev/", http.NewCrossOriginProtection().Handler(opts.Demo))
	}
	return mux
}

// ServeAssets registers the routes of the page's files. peers may be nil.
func ServeAssets(mux *http.ServeMux, peers *assets.Peers) {
	mux.Handle("GET "+assetsPath+"bundles/{name}", assets.Handler(peers))
	mux.HandleFunc("GET "+assetsPath+"libraries/{name}", serveLibrary)
}

// Page serves the page with another script and style sheet, which are the bundles of that name. A feature uses it to
// build on the pre-join and call screens; see page/page.js. Handler must be served on the same origin.
func Page(regions func() []Region, bundle string) http.Handler {
	p := &page{opts: Options{Regions: regions}, index: newIndex(rootTag(Options{}), bundle)}
	return http.HandlerFunc(p.serveIndex)
}

// DetachedPage is like Page, for a server that is not a node.
func DetachedPage(bundle string) http.Handler {
	p := &page{index: newIndex(rootTag(Options{}), bundle), anyNode: true}
	return http.HandlerFunc(p.serveIndex)
}

// rootTag returns the start of the html tag, whose attributes pass the options to the page's scripts.
func rootTag(opts Options) string {
	root := "<html "
	if opts.DevToken != nil {
		root += "data-dev "
	}
	if opts.Demo != nil {
		root += `data-console="` + html.EscapeString(opts.Console) + `" `
	}
	if opts.Subtitles {
		root += "data-subtitles "
	}
	if opts.Home != "" {
		root += `data-home="` + html.EscapeString(opts.Home) + `" `
	}
	return root
}

func (p *page) home(w http.ResponseWriter, r *http.Request) {
	w.Header().Add("Vary", "Accept")
	if !strings.Contains(r.Header.Get("Accept"), "text/html") {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		w.Header().Set("Cache-Control", "no-store")
		if p.opts.Stuck != nil && p.opts.Stuck() {
			w.WriteHeader(http.StatusNotAcceptable)
			_, _ = w.Write([]byte("Not Ready"))
			return
		}
		_, _ = w.Write([]byte("OK"))
		return
	}
	p.serveIndex(w, r)
}

func (p *page) serveIndex(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", p.policy(r))
	h.Set("Referrer-Policy", "no-referrer") // the URL contains the room name
	h.Set("Permissions-Policy", "camera=(self), microphone=(self), display-capture=(self), autoplay=(self)")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	p.index.ServeHTTP(w, r)
}

func (p *page) regions() []Region {
	if p.opts.Regions == nil {
		return nil
	}
	return p.opts.Regions()
}

func (p *page) serveRegions(w http.ResponseWriter, _ *http.Request) {
	list := p.regions()
	if list == nil {
		list = []Region{}
	}
	writeJSON(w, list)
}

func (p *page) serveLinks(w http.ResponseWriter, _ *http.Request) {
	// The page may have been served by a different node from the one that its user is connected to.
	w.Header().Set("Access-Control-Allow-Origin", "*")
	list := []Link{}
	if p.opts.Links != nil {
		list = append(list, p.opts.Links()...)
	}
	writeJSON(w, list)
}

func (p *page) serveUnresponsive(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Access-Control-Allow-Origin", "*")
	list := []string{}
	if p.opts.Unresponsive != nil {
		list = append(list, p.opts.Unresponsive()...)
	}
	writeJSON(w, list)
}

func (p *page) serveToken(w http.ResponseWriter, r *http.Request) {
	var req TokenRequest
	d := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxTokenRequest))
	if err := d.Decode(&req); err != nil || req.Room == "" || req.Name == "" ||
		max(len(req.Room), len(req.Name), len(req.Region)) > maxName {
		http.Error(w, "room and name are required and must be at most 256 bytes each", http.StatusBadRequest)
		return
	}
	token, err := p.opts.DevToken(req)
	if err != nil {
		p.opts.Log.Error("failed to create a development token", "err", err)
		http.Error(w, "failed to create the token", http.StatusInternalServerError)
		return
	}
	writeJSON(w, map[string]string{"token": token})
}

func writeJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	_ = json.NewEncoder(w).Encode(v)
}
