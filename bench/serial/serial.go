package serial

import (
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/google/pprof/profile"
)

// Share is the fraction of the labelled CPU time that one goroutine or lock accounts for.
type Share struct {
	Name     string
	Fraction float64
}

// Result lists the shares, largest first.
type Result struct {
	Goroutines, Locks []Share
	Samples           int64
}

// Options describes the profiled program.
type Options struct {
	// Source is the root of the module.
	Source fs.FS
	// Private matches the locks that exist once per shard, client or track, and are therefore counted separately for
	// each goroutine. It is applied to "function lock", such as "maille/relay/track.(*Track).accept e.deliverMu".
	Private *regexp.Regexp
}

// Analyze reads a CPU profile and returns its shares.
func Analyze(r io.Reader, o Options) (Result, error) {
	p, err := profile.Parse(r)
	if err != nil {
		return Result{}, fmt.Errorf("read CPU profile: %w", err)
	}
	goroutines, locks, total := map[string]int64{}, map[string]int64{}, int64(0)
	files := sources{root: o.Source, lines: map[string][]string{}}
	for _, s := range p.Sample {
		if len(s.Label) == 0 {
			continue
		}
		var stack []profile.Line // innermost first
		for _, l := range s.Location {
			stack = append(stack, l.Line...)
		}
		goroutine, held := goroutineName(s.Label, stack), map[string]bool{}
		for _, frame := range stack {
			names, err := files.locksAt(frame)
			if err != nil {
				return Result{}, err
			}
			for _, lock := range names {
				name := packageOf(frame.Function.Name) + " " + lock[strings.LastIndex(lock, ".")+1:]
				if o.Private.MatchString(frame.Function.Name + " " + lock) {
					name += " on " + goroutine
				}
				held[name] = true
			}
		}
		n := s.Value[0]
		total += n
		goroutines[goroutine] += n
		for name := range held {
			locks[name] += n
		}
	}
	return Result{Goroutines: shares(goroutines, total), Locks: shares(locks, total), Samples: total}, nil
}

// wrapper matches the functions that start goroutines without identifying them.
var wrapper = regexp.MustCompile(`^(runtime|runtime/pprof|sync|maille/relay/fault)\.|\.(gowrap|func)[\d.]+$`)

// goroutineName returns a sample's labels and its outermost function that is not a wrapper.
func goroutineName(labels map[string][]string, stack []profile.Line) string {
	var parts []string
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		parts = append(parts, labels[key]...)
	}
	for _, frame := range slices.Backward(stack) {
		if name := frame.Function.Name; !wrapper.MatchString(name) {
			parts = append(parts, name[strings.LastIndex(name, "/")+1:])
			break
		}
	}
	return strings.Join(parts, " ")
}

// packageOf returns the import path in a function's name.
func packageOf(function string) string {
	name, _, _ := strings.Cut(function, ".")
	return name
}

func shares(counts map[string]int64, total int64) []Share {
	var list []Share
	for name, n := range counts {
		list = append(list, Share{name, float64(n) / float64(total)})
	}
	slices.SortFunc(list, func(a, b Share) int { return cmp.Or(cmp.Compare(b.Fraction, a.Fraction), cmp.Compare(a.Name, b.Name)) })
	return list
}
