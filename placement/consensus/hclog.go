package consensus

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"maille/relay/leaky"
)

// slogAdapter forwards Raft's log messages to slog, adjusting them to be useful to operators:
//
//   - routine election and replication messages are logged at debug level;
//   - an unresponsive peer causes one warning every 30 s instead of one per heartbeat;
//   - servers are identified by their node names.
type slogAdapter struct {
	log     *slog.Logger
	name    string
	args    []any
	limiter *leaky.Keyed // warnings, by unreachable peer
}

func raftLogger(l *slog.Logger) hclog.Logger {
	return &slogAdapter{log: l, limiter: &leaky.Keyed{Rate: 1 / unreachableWarnInterval.Seconds(), Burst: 1, MaxKeys: maxWarnedPeers}}
}

// debugPrefixes lists the prefixes of routine startup, election and replication messages.
var debugPrefixes = []string{
	"no known peers", "initial configuration", "heartbeat timeout reached", "Election timeout reached",
	"pre-vote", "entering ", "election won", "duplicate requestVote", "rejecting ", "added peer", "removed peer", "updating peer",
	"appendEntries rejected", "peer has newer term",
	"failed to get previous log", "previous log term mis-match", "clearing log suffix", "skipping application of old log",
	// The peer closed the connection. The reason is in the peer's own log.
	"failed to decode incoming command", "failed to flush response",
	"compacting logs", "no logs to truncate", "starting snapshot", "creating new snapshot", "reaping snapshot",
	"snapshot complete", "opening snapshot",
}

// unreachablePrefixes lists the prefixes of messages about an unreachable peer.
var unreachablePrefixes = []string{
	"failed to heartbeat to", "failed to appendEntries to", "failed to contact", "failed to make requestVote RPC",
	"failed to send snapshot to",
}

// unreachableWarnInterval is the minimum interval between warnings about the same peer.
const unreachableWarnInterval = 30 * time.Second

// maxWarnedPeers limits the number of peers whose warnings are tracked. It exceeds the size of any cluster.
const maxWarnedPeers = 256

func hasAnyPrefix(msg string, list []string) bool {
	return slices.ContainsFunc(list, func(prefix string) bool { return strings.HasPrefix(msg, prefix) })
}

// level returns the slog level for a Raft log message.
func (b *slogAdapter) level(l hclog.Level, msg string, args []any) slog.Level {
	switch {
	case l < hclog.Info || hasAnyPrefix(msg, debugPrefixes):
		return slog.LevelDebug
	case msg == "failed to contact quorum of nodes, stepping down":
		return slog.LevelWarn
	case hasAnyPrefix(msg, unreachablePrefixes):
		for i := 0; i+1 < len(args); i += 2 {
			if peer, ok := nodeOf(args[i], args[i+1]); ok && !b.limiter.Take(peer, time.Now()) {
				return slog.LevelDebug
			}
		}
		return slog.LevelWarn // the fault is with the peer, not this node
	}
	return slogLevel(l)
}

// nodeOf returns the name of the node in a log attribute. Raft logs servers as raft.Server or
// by ID, under several keys.
func nodeOf(key, value any) (string, bool) {
	switch key {
	case "peer", "server-id", "id", "target":
	default:
		return "", false
	}
	id := fmt.Sprint(value)
	if s, ok := value.(raft.Server); ok {
		id = string(s.ID)
	}
	name, _, ok := strings.Cut(id, "@")
	return name, ok
}

func slogLevel(l hclog.Level) slog.Level {
	switch {
	case l >= hclog.Error && l != hclog.Off:
		return slog.LevelError
	case l == hclog.Warn:
		return slog.LevelWarn
	case l == hclog.Info:
		return slog.LevelInfo
	default:
		return slog.LevelDebug
	}
}

func (b *slogAdapter) enabled(l hclog.Level) bool {
	return b.log.Enabled(context.Background(), slogLevel(l))
}

func (b *slogAdapter) Log(l hclog.Level, msg string, args ...any) {
	if l == hclog.Off || !b.enabled(l) {
		return
	}
	level := b.level(l, msg, args)
	if !b.log.Enabled(context.Background(), level) {
		return
	}
	b.log.Log(context.Background(), level, "raft: "+msg, attributes(args)...)
}

// attributes renames Raft's attribute keys to the ones this project uses.
func attributes(args []any) []any {
	out := make([]any, len(args))
	copy(out, args)
	for i, a := range out {
		if f, ok := a.(hclog.Format); ok && len(f) > 0 {
			// hclog expands hclog.Fmt values when it writes a line, but slog does not support them.
			out[i] = fmt.Sprintf(f[0].(string), f[1:]...)
		}
	}
	for i := 0; i+1 < len(out); i += 2 {
		if name, ok := nodeOf(out[i], out[i+1]); ok {
			out[i], out[i+1] = "peer", name
			continue
		}
		switch out[i] {
		case "error":
			out[i] = "err"
		case "node":
			out[i] = "server" // the "node" key is already used for the local node
		}
	}
	return out
}

func (b *slogAdapter) Trace(msg string, args ...any) { b.Log(hclog.Trace, msg, args...) }
func (b *slogAdapter) Debug(msg string, args ...any) { b.Log(hclog.Debug, msg, args...) }
func (b *slogAdapter) Info(msg string, args ...any)  { b.Log(hclog.Info, msg, args...) }
func (b *slogAdapter) Warn(msg string, args ...any)  { b.Log(hclog.Warn, msg, args...) }
func (b *slogAdapter) Error(msg string, args ...any) { b.Log(hclog.Error, msg, args...) }

func (b *slogAdapter) IsTrace() bool { return false }
func (b *slogAdapter) IsDebug() bool { return b.enabled(hclog.Debug) }
func (b *slogAdapter) IsInfo() bool  { return b.enabled(hclog.Info) }
func (b *slogAdapter) IsWarn() bool  { return b.enabled(hclog.Warn) }
func (b *slogAdapter) IsError() bool { return b.enabled(hclog.Error) }

func (b *slogAdapter) ImpliedArgs() []any { return b.args }
func (b *slogAdapter) Name() string       { return b.name }

func (b *slogAdapter) With(args ...any) hclog.Logger {
	return &slogAdapter{
		log: b.log.With(args...), name: b.name, limiter: b.limiter, args: append(b.args[:len(b.args):len(b.args)], args...),
	}
}

func (b *slogAdapter) Named(name string) hclog.Logger {
	return &slogAdapter{log: b.log, name: name, args: b.args, limiter: b.limiter}
}

func (b *slogAdapter) ResetNamed(name string) hclog.Logger { return b.Named(name) }
func (b *slogAdapter) SetLevel(hclog.Level)                {}

func (b *slogAdapter) GetLevel() hclog.Level {
	if b.IsDebug() {
		return hclog.Debug
	}
	return hclog.Info
}

func (b *slogAdapter) StandardLogger(*hclog.StandardLoggerOptions) *log.Logger {
	return slog.NewLogLogger(b.log.Handler(), slog.LevelInfo)
}

func (b *slogAdapter) StandardWriter(o *hclog.StandardLoggerOptions) io.Writer {
	return b.StandardLogger(o).Writer()
}
