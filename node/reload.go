package node

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"

	"maille/node/config"
	"maille/node/feature"
	adminpb "maille/proto/admin"
)

// The reloader applies an edited configuration to a running node, and reports the outcome in the log and in
// `maille status`. Package config decides which settings can change.

// applyConfig is the function that config.Config.Reloadable returns.
type applyConfig func(config.Config) (config.Changes, error)

// reloader reloads one node. It is safe for concurrent use.
type reloader struct {
	deps  feature.Deps
	load  func(context.Context) (config.Config, error)
	apply applyConfig
	level *slog.LevelVar

	mu      sync.Mutex                      // serialises reloads, so that the file that is read last applies
	problem atomic.Pointer[adminpb.Problem] // of the last reload
}

// newReloader returns a reloader. load and level may be nil.
func newReloader(d feature.Deps, load func(context.Context) (config.Config, error), apply applyConfig,
	level *slog.LevelVar,
) *reloader {
	s := &reloader{deps: d, load: load, apply: apply, level: level}
	d.Problems(s.problems)
	return s
}

// Reload reads the configuration and applies it. On error, it changes nothing.
func (s *reloader) Reload(ctx context.Context) (changes config.Changes, err error) {
	log := s.deps.Log
	if s.load == nil {
		err = errors.New("this node has no configuration file to read again; restart it instead")
		log.Warn("cannot reload", "err", err)
		return changes, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	next, err := s.load(ctx)
	if err == nil {
		changes, err = s.apply(next)
	}
	if err != nil {
		log.Error("reload failed; the previous configuration still applies", "err", err)
		// Every local user can read the status, so it does not quote the file.
		s.problem.Store(&adminpb.Problem{Text: "rejected its edited configuration", Next: "see why before you restart it; on that node, run:  maille node reload"})
		return changes, err
	}
	if s.level != nil {
		s.level.Set(next.Level())
	}
	log.Info("configuration reloaded", "applied", changes.Applied)
	for _, w := range s.deps.Config.Current().Warnings() {
		log.Warn("configuration", "warning", w)
	}
	s.problem.Store(nil)
	if keys := strings.Join(changes.NeedsRestart, ", "); keys != "" {
		log.Warn("some changed settings need a restart", "settings", keys)
		s.problem.Store(&adminpb.Problem{Text: "needs a restart to apply " + keys, Next: "on that node, run:  systemctl restart maille"})
	}
	return changes, nil
}

func (s *reloader) problems() []*adminpb.Problem {
	if p := s.problem.Load(); p != nil {
		return []*adminpb.Problem{{Node: s.deps.Config.Name, Text: p.Text, Next: p.Next}}
	}
	return nil
}
