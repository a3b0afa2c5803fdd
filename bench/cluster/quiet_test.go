package cluster

import (
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/node"
)

// lines keeps what is written to it.
type lines struct {
	mu  sync.Mutex // guards all
	all strings.Builder
}

func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all.Write(p)
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all.String()
}

// Nodes that start, serve a meeting and stop log no warning.
func TestQuietLogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var told, warned lines
		info := slog.NewTextHandler(&told, nil)
		warn := slog.NewTextHandler(&warned, &slog.HandlerOptions{Level: slog.LevelWarn})
		c := start(t, 47, 20*time.Millisecond, func(o *node.Options) { o.Log = slog.New(slog.NewMultiHandler(info, warn)) }, "paris", "lyon", "marseille")
		ann, bob := c.Join("paris", "standup", "ann"), c.Join("lyon", "standup", "bob")
		v := ann.PublishVideo(1, 30, 1000)
		bob.WaitPackets(v.Info.Sid, 300)
		ann.Close()
		bob.Close()
		time.Sleep(30 * time.Second)
		c.Close()
		if told.String() == "" {
			t.Error("nothing is logged")
		}
		if w := warned.String(); w != "" {
			t.Errorf("warnings:\n%s", w)
		}
	})
}
