package robustness

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"maille/bench/robustness/history"
	"maille/bench/robustness/schedule"
	"maille/node/config"
)

const registrarIP = "10.2.0.3"

var lineTrunks = config.SIPTrunks{{Name: "line", Register: &config.SIPRegistration{
	Registrar: registrarIP, Username: "0199000000", Password: "the-line-password", Transport: "udp", ExpiresS: 600,
}}}

// registrar is a SIP registrar with one line (RFC 3261 section 10.3). Partitions between nodes do not affect it.
type registrar struct {
	run        *recordingRun
	newestOnly bool

	mu       sync.Mutex // guards bindings
	bindings []binding  // the newest is last
}

type binding struct {
	contact, node string
	expires       time.Time
}

func startRegistrar(r *recordingRun) *registrar {
	g := &registrar{run: r, newestOnly: r.Setting(schedule.Line).Target == schedule.NewestContact}
	socket := must(r.net.Host("registrar", schedule.Regions[0], registrarIP).ListenPacket("udp", ":5060"))
	r.cleanups.Go(func() {
		for buf := make([]byte, 4096); ; {
			n, from, err := socket.ReadFrom(buf)
			if err != nil {
				return
			}
			_, _ = socket.WriteTo([]byte(g.respond(string(buf[:n]), from)), from) // the node retransmits
		}
	})
	return g
}

// respond accepts every request, without a challenge.
func (g *registrar) respond(request string, from net.Addr) string {
	header := func(name string) string {
		_, rest, _ := strings.Cut(request, "\r\n"+name+": ")
		value, _, _ := strings.Cut(rest, "\r\n")
		return value
	}
	response := fmt.Sprintf("SIP/2.0 200 OK\r\nVia: %s\r\nFrom: %s\r\nTo: %s;tag=r\r\nCall-ID: %s\r\nCSeq: %s\r\n",
		header("Via"), header("From"), header("To"), header("Call-ID"), header("CSeq"))
	if strings.HasPrefix(request, "REGISTER ") {
		life := time.Duration(must(strconv.Atoi(header("Expires")))) * time.Second
		g.bind(binding{header("Contact"), g.run.nodeAt(from.String()), time.Now().Add(life)})
		for _, b := range g.current() {
			response += fmt.Sprintf("Contact: %s;expires=%.0f\r\n", b.contact, time.Until(b.expires).Seconds())
		}
	}
	return response + "Content-Length: 0\r\n\r\n"
}

// bind adds a binding, or removes it if it has expired.
func (g *registrar) bind(b binding) {
	g.run.logf("registrar: %s registers for %v", b.node, time.Until(b.expires))
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.newestOnly && time.Until(b.expires) > 0 {
		g.bindings = nil
	}
	g.bindings = slices.DeleteFunc(g.bindings, func(old binding) bool { return old.contact == b.contact })
	g.bindings = append(g.bindings, b)
}

func (g *registrar) current() []binding {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(g.bindings), func(b binding) bool { return time.Until(b.expires) <= 0 })
}

// observe records which running nodes a call would reach, and which ones report the line as registered.
func (g *registrar) observe() {
	e := history.Event{Kind: history.Registration}
	for _, p := range g.run.running() {
		if slices.ContainsFunc(g.current(), func(b binding) bool { return b.node == p.Name() }) {
			e.Contacts = append(e.Contacts, p.Name())
		}
		metrics := httptest.NewRecorder()
		p.node.Metrics().ServeHTTP(metrics, httptest.NewRequest(http.MethodGet, "/metrics", nil))
		for line := range strings.Lines(metrics.Body.String()) {
			if strings.HasPrefix(line, "maille_phone_registered{") && strings.HasSuffix(line, " 1\n") {
				e.Claimants = append(e.Claimants, p.Name())
			}
		}
	}
	g.run.record(e)
}
