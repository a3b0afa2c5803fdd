package node

import (
	"bytes"
	"cmp"
	"net/http"
	"runtime/pprof"
	"strconv"
	"time"
)

// longestProfileS bounds a profile, in seconds.
const longestProfileS = 300

// profile answers `go tool pprof` with what the process spends its processor time on. Package net/http/pprof would also
// add its pages to the default server of programs that embed a node.
func (n *Node) profile(w http.ResponseWriter, r *http.Request) {
	seconds, err := strconv.Atoi(cmp.Or(r.URL.Query().Get("seconds"), "30"))
	if err != nil || seconds < 1 || seconds > longestProfileS {
		http.Error(w, "set seconds to a number from 1 to "+strconv.Itoa(longestProfileS), http.StatusBadRequest)
		return
	}
	var out bytes.Buffer
	if pprof.StartCPUProfile(&out) != nil {
		http.Error(w, "another profile is being taken: try again when it has ended", http.StatusConflict)
		return
	}
	select {
	case <-time.After(time.Duration(seconds) * time.Second):
	case <-r.Context().Done():
	case <-n.life.Done():
	}
	pprof.StopCPUProfile()
	_, _ = out.WriteTo(w) // who has left needs none
}
