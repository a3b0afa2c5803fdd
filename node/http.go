package node

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"maille/mesh"
	"maille/mesh/view"
	"maille/node/api"
	"maille/node/auth"
	"maille/node/cluster"
	"maille/node/cutover"
	"maille/node/feature"
	"maille/node/https"
	"maille/node/limits/intake"
	"maille/node/limits/machinesize"
	"maille/node/limits/rejection"
	"maille/node/meet"
	"maille/node/room/sid"
	"maille/node/signal"
	"maille/node/subtitles"
	"maille/node/web"
	"maille/node/web/assets"
	"maille/relay/fault"
)

// shutdownTimeout limits how long an HTTP port waits for open requests when it closes.
const shutdownTimeout = 5 * time.Second

// httpPort is an HTTP server whose ports are opened before it starts serving.
type httpPort struct {
	listeners []net.Listener
	server    *http.Server
	guard     *intake.Guard // nil for a port that only this machine reaches
	wg        sync.WaitGroup
}

func listenHTTP(network mesh.Net, addrs []string, server *http.Server) (*httpPort, error) {
	ln, err := listenTCP(network, addrs...)
	if err != nil {
		return nil, err
	}
	return &httpPort{listeners: []net.Listener{ln}, server: server}, nil
}

// listenClients opens the signalling port, which serves the server API and the handlers registered in d.HTTP. The
// same server handles the HTTP connections of the HTTPS port, unless secure is nil. front may be nil too.
func listenClients(d feature.Deps, serverAPI http.Handler, secure *https.Service, front *cutover.Service) (*httpPort, error) {
	d.HTTP.Handle(api.Prefix, signal.AllowOrigin(serverAPI))
	var handler http.Handler = d.HTTP
	if front != nil {
		handler = front.Handler(handler)
	}
	p, err := listenHTTP(d.Net, d.Config.SignalAddrs(), &http.Server{
		Handler: contain(d.Faults, https.Strict(d.Config.HTTPS, signal.CollapseSlashes(handler))), MaxHeaderBytes: signal.MaxHeaderBytes,
		ReadHeaderTimeout: signal.HeaderTimeout, ReadTimeout: signal.RequestTimeout, IdleTimeout: signal.IdleTimeout,
		WriteTimeout: signal.ResponseTimeout, ConnState: https.ConnState,
	})
	if err != nil {
		return nil, err
	}
	p.listeners[0] = rejection.Paced(rejection.Listen(p.listeners[0], machinesize.Scale(signal.MaxConnections), 0,
		d.Refused), signal.ConnectionRate, signal.ConnectionBurst)
	p.guard = intake.New(p.server, d.Refused)
	if secure != nil {
		p.listeners = append(p.listeners, secure.HTTP())
	}
	return p, nil
}

// maxScrapers limits the connections to the metrics address. Each Prometheus server needs one.
const maxScrapers = 32

// listenMetrics opens the address in the metrics setting.
func listenMetrics(d feature.Deps, metrics http.Handler) (*httpPort, error) {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", metrics)
	return listenOptional(d, d.Config.Metrics, mux, maxScrapers)
}

// maxRedirects limits the connections to https.redirect_port, which closes each after one request.
const maxRedirects = 1024

func listenRedirect(d feature.Deps) (*httpPort, error) {
	h, addr := d.Config.HTTPS, ""
	if h.Domain != "" && h.RedirectPort != 0 {
		addr = d.Config.BindAddr(h.RedirectPort)
	}
	return listenOptional(d, addr, https.Redirect(h), maxRedirects)
}

// listenOptional returns a port without a listener if addr is empty.
func listenOptional(d feature.Deps, addr string, handler http.Handler, connectionLimit int) (*httpPort, error) {
	server := &http.Server{
		Handler: contain(d.Faults, handler), MaxHeaderBytes: signal.MaxHeaderBytes,
		ReadTimeout: signal.HeaderTimeout, WriteTimeout: signal.ResponseTimeout, IdleTimeout: signal.IdleTimeout,
	}
	if addr == "" {
		return &httpPort{server: server}, nil
	}
	p, err := listenHTTP(d.Net, []string{addr}, server)
	if err != nil {
		return nil, err
	}
	p.listeners[0] = rejection.Listen(p.listeners[0], connectionLimit, 0, d.Refused)
	p.guard = intake.New(server, d.Refused)
	return p, nil
}

// contain answers 500 if a handler panics outside a unit of its own. net/http would recover too, but the panic would
// not be counted.
func contain(faults *fault.Monitor, next http.Handler) http.Handler {
	unit := faults.Unit(fault.Session, nil)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := unit.Do(func() { next.ServeHTTP(w, r) }); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
}

// serve starts the server in the background. When the server stops, serve sends one result per listener: nil after
// Close, and the error otherwise.
func (p *httpPort) serve(result chan<- error) {
	for _, ln := range p.listeners {
		if p.guard != nil {
			ln = p.guard.Listener(ln)
		}
		fault.Critical(&p.wg, func() {
			err := p.server.Serve(ln)
			if errors.Is(err, http.ErrServerClosed) {
				err = nil
			}
			result <- err
		})
	}
}

func (p *httpPort) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	err := p.server.Shutdown(ctx)
	for _, ln := range p.listeners {
		_ = ln.Close() // Shutdown closes a listener only if Serve was called
	}
	p.wg.Wait()
	return err
}

// meetingPage returns the handler of the built-in meeting page.
func meetingPage(o Options, d feature.Deps, m *cluster.Mesh, stuck func() bool) http.Handler {
	page := web.Options{
		Stuck: stuck, Unresponsive: m.HungNodes, Peers: assets.NewPeers(d.Cluster, d.Log), Log: d.Log,
		Regions: pageRegions(m), Subtitles: subtitles.Enabled(d.Config.Transcribe),
		Links: func() (out []web.Link) {
			for _, s := range m.Sessions() {
				out = append(out, web.Link{Node: s.Peer(), RTT: float64(s.RTT()) / float64(time.Millisecond)})
			}
			return out
		},
	}
	if d.Config.Meetings.On() {
		page.Home = meet.HomePath
	}
	if d.Config.Dev { // in dev mode, anyone can get a token for any room
		page.DevToken = func(r web.TokenRequest) (string, error) {
			return d.Keys.Mint(auth.DevKey, &auth.Claims{
				Identity: sid.New(r.Name + "-"), Name: r.Name,
				Video: &auth.Grants{RoomJoin: true, Room: r.Room, CanUpdateOwnMetadata: new(true)},
			}, auth.DefaultTTL)
		}
	}
	if o.Demo != nil {
		page.Demo, page.Console = o.Demo, "http://"+d.Config.Admin+"/"
	}
	return web.Handler(page)
}

// pageRegions lists the nodes that the page can connect to. The page sends its token to them, so only verified nodes are
// listed.
func pageRegions(m *cluster.Mesh) func() []web.Region {
	return func() (out []web.Region) {
		for _, n := range m.Members().Nodes {
			if n.State == view.Serving && n.Signal != "" && m.Verified(n.Name) {
				out = append(out, web.Region{Region: n.Region, Node: n.Name, URL: httpURL(n.Signal)})
			}
		}
		return out
	}
}

// demoPageURL returns the URL of the meeting page that the console links to. The link exists only in a demo.
func demoPageURL(o Options) string {
	if o.Demo == nil {
		return ""
	}
	return httpURL(o.Config.SignalURL())
}

func httpURL(webSocketURL string) string { return strings.Replace(webSocketURL, "ws", "http", 1) }
