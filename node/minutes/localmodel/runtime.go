package localmodel

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"maille/node/minutes/drafting"
	"maille/node/models/installer"
	"maille/node/util/httpclient"
)

const (
	// serverURL only fills the requests: Runtime.dial ignores the address.
	serverOrigin = "http://localhost"
	serverURL    = serverOrigin + "/v1"
	// healthInterval is how often a starting server is asked whether it has loaded the model.
	healthInterval = 50 * time.Millisecond
)

// turn holds a value while a Runtime is open. The nodes of one process, such as those of `maille dev`, thereby need
// the memory for only one.
var turn = make(chan struct{}, 1)

// Runtime is the exclusive use of the installed model. Its server starts at the first request, and again at the next
// request after it has died. It is safe for concurrent use.
type Runtime struct {
	files, socket string
	log           *slog.Logger
	ctx           context.Context
	cancel        context.CancelFunc

	mu      sync.Mutex // guards the fields below
	server  *process
	failure error // of the last server, unless another is running
}

// Open waits until this process has no other Runtime. dir is the directory of an installation.
func Open(ctx context.Context, dir string, log *slog.Logger) (*Runtime, error) {
	return open(ctx, installer.Current(dir), log)
}

func open(ctx context.Context, files string, log *slog.Logger) (*Runtime, error) {
	select {
	case turn <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	private, err := os.MkdirTemp("", "maille-minutes-") // only this user can enter it
	if err != nil {
		<-turn
		return nil, fmt.Errorf("create a directory for the socket of %s: %w", serverProgram, err)
	}
	r := &Runtime{files: files, socket: filepath.Join(private, "server.sock"), log: log}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r, nil
}

// Options describes the server for a client, which must be closed before the Runtime.
func (r *Runtime) Options() drafting.Options {
	return drafting.Options{URL: serverURL, Model: modelName, ContextTokens: contextTokens, Guided: true, Dial: r.dial}
}

// Close stops the server, which frees its memory. It must be called once.
func (r *Runtime) Close() {
	r.cancel()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.server != nil {
		_ = r.server.wait() // reports the kill
	}
	if err := os.RemoveAll(filepath.Dir(r.socket)); err != nil {
		r.log.Warn("failed to delete the socket of the minutes model", "err", err)
	}
	<-turn
}

// Explain adds why the server is not running to the error of a request, which only says that a connection has failed.
func (r *Runtime) Explain(err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.collect()
	if err == nil || r.failure == nil {
		return err
	}
	return fmt.Errorf("%w: %w", err, r.failure)
}

// collect notes the failure of a server that has exited. The caller must hold mu.
func (r *Runtime) collect() {
	if r.server == nil || r.ctx.Err() != nil {
		return
	}
	select {
	case <-r.server.exited:
		r.fail(r.server.wait())
	default:
	}
}

func (r *Runtime) fail(err error) {
	if err == nil {
		err = fmt.Errorf("%s was stopped", serverProgram)
	}
	r.server, r.failure = nil, err
	r.log.Warn("the minutes model has failed; it restarts at the next attempt", "err", err)
}

// running returns the server, which may still be loading the model.
func (r *Runtime) running() (*process, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.collect()
	if r.server != nil || r.ctx.Err() != nil {
		return r.server, r.ctx.Err()
	}
	if err := os.Remove(r.socket); err != nil && !errors.Is(err, fs.ErrNotExist) { // a killed server leaves it
		return nil, err
	}
	server, err := start(r.ctx, r.files, serverProgram, slices.Concat(tuningFlags, []string{
		"--model", modelFile, "--host", r.socket, "--threads", strconv.Itoa(threads()), "--poll", "0",
		"--device", "none", "--offline", "--no-ui", "--no-slots", "--verbosity", "1", // only errors
		"--timeout", strconv.Itoa(int((24 * time.Hour).Seconds())), // package drafting has the timeouts
	})...)
	if err != nil {
		r.fail(fmt.Errorf("%w; run `%s` again", err, InstallCommand))
		return nil, err
	}
	r.server, r.failure = server, nil
	r.log.Info("started the minutes model", "pid", server.cmd.Process.Pid)
	if server.unconfined != nil {
		r.log.Warn("the minutes model runs without some of its restrictions", "err", server.unconfined)
	}
	return server, nil
}

// dial has no timeout, because a server that only gets spare CPU time can need long to start. The request has one.
func (r *Runtime) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	server, err := r.running()
	if err != nil {
		return nil, err
	}
	for !r.healthy(ctx) {
		select {
		case <-server.exited:
			return nil, net.ErrClosed // Explain has the cause
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(healthInterval):
		}
	}
	server.serving.Store(true)
	return r.connect(ctx, "", "")
}

func (r *Runtime) connect(ctx context.Context, _, _ string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "unix", r.socket)
}

func (r *Runtime) healthy(ctx context.Context) bool {
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, serverOrigin+"/health", nil) // the URL is valid
	response, err := httpclient.New(httpclient.Options{Dial: r.connect, NoKeepAlive: true}).Do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}
