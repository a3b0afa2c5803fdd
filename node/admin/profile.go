package admin

import (
	"bytes"
	"cmp"
	"net/http"
	"runtime/pprof"
	"strconv"
	"time"
)

// maxProfileSeconds limits the duration of a CPU profile, because the profile is buffered in memory.
const maxProfileSeconds = 300

// profile serves a CPU profile for `go tool pprof`. Importing net/http/pprof instead would add its pages to the default
// server of every program that embeds a node.
func (s *Service) profile(w http.ResponseWriter, r *http.Request) {
	seconds, err := strconv.Atoi(cmp.Or(r.URL.Query().Get("seconds"), "30"))
	if err != nil || seconds < 1 || seconds > maxProfileSeconds {
		http.Error(w, "set seconds to a number from 1 to "+strconv.Itoa(maxProfileSeconds), http.StatusBadRequest)
		return
	}
	var out bytes.Buffer
	if pprof.StartCPUProfile(&out) != nil {
		http.Error(w, "another profile is running; retry when it has finished", http.StatusConflict)
		return
	}
	select {
	case <-time.After(time.Duration(seconds) * time.Second):
	case <-r.Context().Done():
	case <-s.ctx.Done():
	}
	pprof.StopCPUProfile()
	_, _ = out.WriteTo(w) // fails only if the client has disconnected
}

// heapProfile serves a sample of the live heap, and of all allocations since the start, for `go tool pprof`.
func heapProfile(w http.ResponseWriter, _ *http.Request) {
	_ = pprof.WriteHeapProfile(w) // fails only if the client has disconnected
}
