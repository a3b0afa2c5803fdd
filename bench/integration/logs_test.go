package integration

import (
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/node"
)

// logBuffer is a buffer that is safe for concurrent use.
type logBuffer struct {
	mu  sync.Mutex // guards buf
	buf strings.Builder
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(p)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.String()
}

// Nodes log no warnings while they start, serve a meeting and stop.
func TestQuietLogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var infoLog, warnLog logBuffer
		info := slog.NewTextHandler(&infoLog, nil)
		warn := slog.NewTextHandler(&warnLog, &slog.HandlerOptions{Level: slog.LevelWarn})
		c := start(t, 47, 20*time.Millisecond, func(o *node.Options) { o.Log = slog.New(slog.NewMultiHandler(info, warn)) }, "paris", "lyon", "marseille")
		ann, bob := c.Join("paris", "standup", "ann"), c.Join("lyon", "standup", "bob")
		v := ann.PublishVideo(1, 30, 1000)
		bob.WaitPackets(v.Info.Sid, 300)
		ann.Close()
		bob.Close()
		time.Sleep(30 * time.Second)
		c.Close()
		if infoLog.String() == "" {
			t.Error("nothing is logged")
		}
		if w := warnLog.String(); w != "" {
			t.Errorf("warnings:\n%s", w)
		}
	})
}

func TestLostLeaderIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logBuffer
		logger := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
		c := start(t, 47, 20*time.Millisecond, func(o *node.Options) { o.Log = logger }, "paris", "lyon", "marseille")
		c.Kill("lyon")
		c.Kill("marseille")
		c.waitFor(10*time.Second, "the warning", func() bool {
			return strings.Contains(log.String(), `have to wait" node=paris`)
		})
	})
}
