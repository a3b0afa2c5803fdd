package load

import (
	"errors"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"maille/bench/load/result"
)

// This file counts the outcomes of joins and connections.

// count changes the results under their lock, unless the measurement has ended.
func (r *run) count(change func(out *result.People)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.results.Ended.IsZero() {
		change(&r.results.People)
	}
}

func (r *run) joined(p *participant, dialled, now time.Time, cameras bool) {
	r.count(func(out *result.People) {
		r.results.Join.Add(now.Sub(dialled))
		r.collector.mu.Lock()
		defer r.collector.mu.Unlock()
		p.line.Join.Add(now.Sub(dialled))
		if p.joined {
			out.Rejoined++
			return
		}
		p.joined = true
		out.Joined++
		if out.Regions == nil {
			out.Regions = make(map[string]int)
		}
		out.Regions[p.group.Region]++
		if cameras {
			p.receiver.dialledAt = dialled.UnixNano()
		}
	})
}

// failed records a failed join attempt.
func (r *run) failed(err error) {
	r.count(func(out *result.People) { countReason(&out.Errors, reason(err)) })
}

func countReason(counts *map[string]int, text string) {
	if *counts == nil {
		*counts = make(map[string]int)
	}
	if (*counts)[text] == 0 && len(*counts) >= maxReasons {
		text = "other reasons"
	}
	(*counts)[text]++
}

// reason returns the text of err without the URL, which differs between participants because it contains a token or an
// offer.
func reason(err error) string {
	if socket, ok := errors.AsType[*net.OpError](err); ok && socket.Source != nil { // so does the local port
		return socket.Err.Error()
	}
	if to, ok := errors.AsType[*url.Error](err); ok {
		return to.Err.Error()
	}
	text, _, _ := strings.Cut(err.Error(), "\n")
	return strings.TrimPrefix(text, "client: ")
}

// maxReasons limits the number of distinct reasons in the results.
const maxReasons = 20

func (r *run) dropped(why string) {
	r.count(func(out *result.People) {
		out.Dropped++
		countReason(&out.Disconnections, why)
	})
}

func (r *run) resumed() {
	r.count(func(out *result.People) { out.Resumed++ })
}

// served counts a participant once for each region other than its own that serves it. A server may name no region.
func (r *run) served(p *participant, region string) {
	if region == "" || region == p.group.Region {
		return
	}
	r.count(func(out *result.People) {
		if !slices.Contains(p.servedBy, region) && len(p.servedBy) < maxReasons {
			p.servedBy = append(p.servedBy, region)
			countReason(&out.Elsewhere, p.group.Region+" by "+region)
		}
	})
}
