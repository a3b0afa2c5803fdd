// Package probe joins a load test with a real Chromium, which only watches and listens. It runs the built-in page's
// client without its interface (page/probe.js), and posts the browser's own statistics to a server on loopback.
package probe

import (
	"cmp"
	"context"
	"crypto/rand"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"sync"
	"time"

	"maille/bench/load/result"
	"maille/bench/load/script"
	"maille/node/web/assets"
)

//go:embed page/index.html
var pageHTML string

const (
	// startTimeout allows for a busy machine.
	startTimeout = 45 * time.Second
	// reportTimeout is how long after the measurement the page may report, and stopTimeout how long Chromium may take
	// to exit.
	reportTimeout, stopTimeout = 5 * time.Second, 5 * time.Second
	maxReportSize              = 64 << 10
)

// Order tells the page what to do.
type Order struct {
	URL   string `json:"url"` // of the server, with the scheme ws or wss
	Token string `json:"token"`
	// Tiles are the sizes in which it displays the videos of Identities, in that order.
	Tiles      []script.Size `json:"tiles"`
	Identities []string      `json:"identities"`
	// It measures during this period.
	From  time.Time `json:"from"`
	Until time.Time `json:"until"`
}

// Browser is a Chromium whose page waits for one Order.
type Browser struct {
	orders  chan Order
	reports chan result.Probe
	stop    context.CancelFunc
	exited  chan struct{}
}

func find() (string, error) {
	names := []string{"chromium", "chromium-browser", "google-chrome"}
	if chosen := os.Getenv("CHROME_PATH"); chosen != "" {
		names = []string{chosen}
	}
	for _, name := range names {
		if path, err := exec.LookPath(name); err == nil {
			return path, nil
		}
	}
	return "", errors.New("probes need Chromium: install it, name it in CHROME_PATH, or run with --no-probes")
}

func arguments(profile, url string) []string {
	args := []string{
		"--headless", "--user-data-dir=" + profile, "--no-first-run", "--disable-gpu", "--disable-dev-shm-usage",
		"--disable-background-networking", "--disable-component-update", "--disable-extensions", "--no-proxy-server",
		"--autoplay-policy=no-user-gesture-required", "--mute-audio",
		// With access to a device, the page may use every network interface.
		"--use-fake-ui-for-media-stream", "--use-fake-device-for-media-stream", "--allow-loopback-in-peer-connection",
		"--remote-debugging-pipe", // Chromium exits when the pipe closes, so it cannot outlast this process
	}
	if os.Geteuid() == 0 {
		args = append(args, "--no-sandbox") // Chromium refuses to start otherwise
	}
	return append(args, url)
}

// Start returns when the page has loaded. The caller must close the browser.
func Start(ctx context.Context) (*Browser, error) {
	listener, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	b := &Browser{orders: make(chan Order, 1), reports: make(chan result.Probe, 1), exited: make(chan struct{})}
	ctx, b.stop = context.WithCancel(ctx)
	// The secret keeps the order's token from web pages that are open on this machine.
	loaded, secret := make(chan struct{}), "/"+rand.Text()
	server := &http.Server{
		Handler: b.routes(secret, sync.OnceFunc(func() { close(loaded) })), ReadHeaderTimeout: startTimeout,
	}
	go func() { _ = server.Serve(listener) }() // until Chromium exits
	go func() {
		defer close(b.exited)
		defer server.Close()
		err = runChromium(ctx, "http://"+listener.Addr().String()+secret+"/page/")
	}()
	select {
	case <-loaded:
		return b, nil
	case <-b.exited:
	case <-time.After(startTimeout):
	}
	b.Close()
	return nil, cmp.Or(err, errors.New("the probe's Chromium has not loaded its page"))
}

func runChromium(ctx context.Context, url string) error {
	binary, err := find()
	if err != nil {
		return err
	}
	profile, err := os.MkdirTemp("", "maille-probe-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(profile)
	commands, lifeline, err := os.Pipe()
	if err != nil {
		return err
	}
	defer commands.Close()
	defer lifeline.Close()
	cmd := exec.CommandContext(ctx, binary, arguments(profile, url)...)
	cmd.Stderr, cmd.ExtraFiles = os.Stderr, []*os.File{commands, os.Stderr}
	cmd.Cancel, cmd.WaitDelay = lifeline.Close, stopTimeout
	if err := cmd.Run(); err != nil && ctx.Err() == nil {
		return fmt.Errorf("%s has failed, see the load agent's log: %w", binary, err)
	}
	return nil
}

func (b *Browser) routes(secret string, loaded func()) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /bundles/{name}", assets.Handler(nil))
	mux.Handle("GET "+secret+"/page/", assets.NewPage(pageHTML, "/"))
	mux.HandleFunc("GET "+secret+"/order", func(w http.ResponseWriter, r *http.Request) {
		loaded()
		select {
		case o := <-b.orders:
			_ = json.NewEncoder(w).Encode(o) // without it, no report arrives
		case <-r.Context().Done():
		}
	})
	mux.HandleFunc("POST "+secret+"/report", func(_ http.ResponseWriter, r *http.Request) {
		var report result.Probe
		if err := json.NewDecoder(io.LimitReader(r.Body, maxReportSize)).Decode(&report); err != nil {
			report.Error = err.Error()
		}
		select {
		case b.reports <- report:
		default:
		}
	})
	return mux
}

// Watch joins a meeting, and returns what the browser has measured.
func (b *Browser) Watch(o Order) result.Probe {
	b.orders <- o
	select {
	case report := <-b.reports:
		return report
	case <-b.exited:
		return result.Probe{Error: "Chromium has exited"}
	case <-time.After(time.Until(o.Until) + reportTimeout):
		return result.Probe{Error: "the page has not reported"}
	}
}

// Close stops Chromium, and waits for it.
func (b *Browser) Close() {
	b.stop()
	<-b.exited
}
