package ffmpeg

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Kind is a kind of component that a build of ffmpeg can be configured without.
type Kind string

const (
	Encoder Kind = "encoder"
	Decoder Kind = "decoder"
	Muxer   Kind = "muxer"
	Demuxer Kind = "demuxer"
	Filter  Kind = "filter"
)

// Component is an encoder, a filter or another optional part of ffmpeg.
type Component struct {
	Kind Kind
	Name string
}

// Named returns the components of this kind that have the given names.
func (k Kind) Named(names ...string) (out []Component) {
	for _, name := range names {
		out = append(out, Component{k, name})
	}
	return out
}

const (
	// listTimeout limits the wait for ffmpeg to list its components, which usually takes 100 ms.
	listTimeout = 30 * time.Second
	// relistInterval is how long a component is known to be missing from an unchanged binary. An operator can also add
	// one by replacing a shared library.
	relistInterval = time.Minute
)

// inventory caches the components of one binary.
type inventory struct {
	mu       sync.Mutex // guards the fields below, and is held while ffmpeg lists its components
	path     string
	modified time.Time
	listed   map[Kind]time.Time
	has      map[Component]bool
	// failure is the error of the last listing that has failed by itself. It is replaced under mu.
	failure atomic.Pointer[error]
}

var installed inventory

// Require returns an error unless ffmpeg is installed and has all of the given components. The error names those that
// are missing. ffmpeg runs only for the first call that asks for a kind of component.
func Require(ctx context.Context, components []Component) error {
	path, err := Find()
	if err != nil {
		return err
	}
	missing, err := installed.missing(ctx, path, components)
	if err != nil || len(missing) == 0 {
		return err
	}
	var names []string
	for _, c := range missing {
		if name := fmt.Sprintf("the %s %s", c.Kind, c.Name); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return fmt.Errorf("ffmpeg lacks %s: install a complete build %s", strings.Join(names, ", "), InstallAdvice)
}

// missing returns those of the components that the binary at path lacks.
func (in *inventory) missing(ctx context.Context, path string, components []Component) ([]Component, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	earlier := in.failure.Load()
	in.mu.Lock()
	defer in.mu.Unlock()
	if path != in.path || !info.ModTime().Equal(in.modified) {
		in.path, in.modified, in.listed, in.has = path, info.ModTime(), make(map[Kind]time.Time), make(map[Component]bool)
	}
	var kinds []Kind
	for _, c := range components {
		if !in.has[c] && time.Since(in.listed[c.Kind]) > relistInterval && !slices.Contains(kinds, c.Kind) {
			kinds = append(kinds, c.Kind)
		}
	}
	// Callers that have waited for a failed listing share its error. Otherwise each would wait for a listTimeout of its own.
	if failure := in.failure.Load(); failure != earlier && len(kinds) > 0 {
		return nil, *failure
	}
	if err := in.list(ctx, kinds); err != nil {
		if ctx.Err() == nil {
			in.failure.Store(&err)
		}
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(components), func(c Component) bool { return in.has[c] }), nil
}

// list adds the components of the given kinds. Each kind takes a run of ffmpeg, and the runs are concurrent because a
// failover may be waiting.
func (in *inventory) list(ctx context.Context, kinds []Kind) (failed error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	commands, outputs, errs := make([]*exec.Cmd, len(kinds)), make([]bytes.Buffer, len(kinds)), make([]error, len(kinds))
	for i, kind := range kinds {
		commands[i] = exec.CommandContext(ctx, in.path, "-hide_banner", "-"+string(kind)+"s")
		commands[i].Stdout, commands[i].WaitDelay = &outputs[i], pipeTimeout
		errs[i] = commands[i].Start()
	}
	for i, kind := range kinds {
		if err := cmp.Or(errs[i], commands[i].Wait()); err != nil {
			failed = fmt.Errorf("ffmpeg cannot list its %ss (%w): install a working build %s", kind, err, InstallAdvice)
			continue
		}
		in.listed[kind] = time.Now()
		for line := range strings.Lines(outputs[i].String()) {
			if columns := strings.Fields(line); len(columns) > 1 { // flags, names and description
				for name := range strings.SplitSeq(columns[1], ",") {
					in.has[Component{kind, name}] = true
				}
			}
		}
	}
	return failed
}
