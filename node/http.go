package node

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"

	"maille/mesh/view"
	"maille/node/api"
	"maille/node/auth"
	"maille/node/console"
	"maille/node/guard"
	"maille/node/room/sid"
	"maille/node/signal"
	"maille/node/web"
	"maille/proto/meshrpc"
)

// openClients opens the port for clients: signalling, the meeting page, and /readyz for load
// balancers.
func (n *Node) openClients() error {
	ln, err := n.net.Listen("tcp", n.cfg.BindAddr(n.cfg.Ports.Signal))
	if err != nil {
		return err
	}
	n.webAddr = guard.Paced(guard.Listen(ln, signal.MaxConnections, 0, &n.refused), signal.ConnectionRate, signal.ConnectionBurst)
	n.signal = signal.New(signal.Config{
		Verifier: n.verifier, Host: n, Log: n.log, Answered: n.meters.answered,
		Refused: n.meters.refused, Joined: n.auditJoin,
	})
	mux := http.NewServeMux()
	join := n.traces.Handler("join", n.signal)
	mux.Handle("/rtc", join)
	mux.Handle("/rtc/", join)
	for _, path := range []string{"/whip", "/whip/", "/whep", "/whep/"} {
		mux.Handle(path, n.traces.Handler(path[1:5], n.whip))
	}
	mux.Handle(api.Prefix, signal.AllowOrigin(api.New(api.Config{
		Verify: n.verifyAPI, Log: n.log, Called: n.auditCall, Services: []map[string]api.Method{
			api.RoomService(cluster{n}), api.Egress(n.record), api.SIP(cluster{n}, n.shared, n.now), n.agents.Methods(),
		},
	})))
	mux.Handle("/agent", n.agents)
	n.agents.Start()
	mux.HandleFunc("/readyz", n.readyz)
	mux.Handle("/", n.page())
	n.web = &http.Server{
		Handler: signal.CollapseSlashes(mux), MaxHeaderBytes: signal.MaxHeaderBytes,
		ReadHeaderTimeout: signal.HeaderTimeout, ReadTimeout: signal.RequestTimeout, IdleTimeout: signal.IdleTimeout,
		WriteTimeout: signal.ResponseTimeout,
	}
	return nil
}

// openOps opens the loopback port for operators: health checks, metrics, the admin service and the console.
func (n *Node) openOps() error {
	ln, err := n.net.Listen("tcp", n.cfg.Admin)
	if err != nil {
		return err
	}
	n.opsAddr = ln
	n.opsGRPC = grpc.NewServer()
	meshrpc.RegisterAdminServer(n.opsGRPC, &admin{n: n})
	mux := http.NewServeMux()
	mux.HandleFunc("/livez", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	mux.HandleFunc("/readyz", n.readyz)
	mux.Handle("/metrics", n.Metrics())
	mux.Handle("GET /snapshot", console.Guard(n.snapshot))
	mux.Handle("GET /debug/pprof/profile", console.Guard(n.profile))
	mux.Handle("/", console.Handler(&admin{n: n}, n.meetingPage()))
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	protocols.SetUnencryptedHTTP2(true)
	n.ops = &http.Server{
		ReadHeaderTimeout: signal.HeaderTimeout, Protocols: protocols,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.ProtoMajor == 2 && strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
				n.opsGRPC.ServeHTTP(w, r)
				return
			}
			mux.ServeHTTP(w, r)
		}),
	}
	return nil
}

// page returns the handler of the meeting page. In dev mode it also signs tokens for it.
func (n *Node) page() http.Handler {
	o := web.Options{Stuck: n.meters.stuck, Regions: n.regions, Links: n.roundTrips, Log: n.log}
	if n.cfg.Dev {
		o.DevToken = n.devToken
	}
	if n.opts.Demo != nil {
		o.Demo, o.Console = n.opts.Demo, "http://"+n.cfg.Admin+"/"
	}
	return web.Handler(o)
}

// meetingPage returns the address to which the console links, which only demos have.
func (n *Node) meetingPage() string {
	if n.opts.Demo == nil {
		return ""
	}
	return strings.Replace(n.self.Signal, "ws", "http", 1)
}

// regions lists the nodes that the page can choose from. The page sends them its token, so they
// must have proven their names.
func (n *Node) regions() []web.Region {
	var out []web.Region
	for _, m := range n.gossip.Snapshot().Nodes {
		if m.State == view.Serving && m.Signal != "" && n.proven(m.Name) {
			out = append(out, web.Region{Region: m.Region, Node: m.Name, URL: strings.Replace(m.Signal, "ws", "http", 1)})
		}
	}
	return out
}

// roundTrips returns the round-trip times of this node's links, for the page's network panel.
func (n *Node) roundTrips() []web.Link {
	var out []web.Link
	for _, s := range n.links.Sessions() {
		out = append(out, web.Link{Node: s.Peer(), RTT: float64(s.RTT()) / float64(time.Millisecond)})
	}
	return out
}

// devToken signs a token for any room and name. Only dev mode may use it.
func (n *Node) devToken(r web.TokenRequest) (string, error) {
	yes := true
	return n.verifier.Mint(auth.DevKey, &auth.Claims{
		Identity: sid.New(r.Name + "-"), Name: r.Name,
		Video: &auth.Grants{RoomJoin: true, Room: r.Room, CanUpdateOwnMetadata: &yes},
	}, auth.DefaultTTL)
}

// readyz answers load balancers with 200 if this node can take new clients. It does not need a
// Raft quorum, because without one a node still serves the rooms that exist.
//
// With ?unready=404 the status is that instead of 503. HAProxy then tells a node that takes no new clients from one
// that does not answer, whose connections it closes.
func (n *Node) readyz(w http.ResponseWriter, r *http.Request) {
	unready := http.StatusServiceUnavailable
	if r.URL.RawQuery == "unready=404" {
		unready = http.StatusNotFound
	}
	if n.life.Err() != nil {
		http.Error(w, "shutting down", unready)
		return
	}
	if n.drain.active() {
		http.Error(w, "draining: this node takes no new clients", unready)
		return
	}
	if !n.raft.Initialised() {
		http.Error(w, "not yet part of a cluster", unready)
		return
	}
	if n.meters.stuck() {
		http.Error(w, "a room does not answer", unready)
		return
	}
	if _, fails := n.disk.last(); fails != "" {
		http.Error(w, "this node cannot write its data", unready)
		return
	}
	fmt.Fprintln(w, "ok")
}

// snapshot answers operators with the replicated state as this node knows it, for
// maille cluster snapshot save.
func (n *Node) snapshot(w http.ResponseWriter, _ *http.Request) {
	b := n.raft.State().Encode()
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.Itoa(len(b)))
	_, _ = w.Write(b) // the reader sees that bytes are missing
}
