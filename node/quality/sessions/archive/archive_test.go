package archive

import (
	"bytes"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/node/quality/sessions/part"
	pb "maille/proto/sessions"
	"maille/relay/fault"
)

var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

const week = 7 * 24 * time.Hour

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, dir string, size int64) *Archive {
	a, err := Open(Config{
		Dir: dir, Retention: week, MaxSize: size, Faults: fault.NewMonitor(slog.New(slog.DiscardHandler)),
		Probe: func(string) uint64 { return math.MaxUint64 }, Corrupt: func(err error) { t.Error(err) },
	})
	check(t, err)
	return a
}

// batch returns n sessions of an identity, each with a sample that blames speaker.
func batch(now time.Time, identity, speaker string, n int) (out []Checkpoint) {
	for i := range n {
		ms := now.UnixMilli()
		p := &pb.Session{Sid: fmt.Sprint("PA_", identity, ms, i), Identity: identity, Room: "standup", StartMs: ms, EndMs: ms}
		s := &pb.Sample{TimeMs: ms, DurationMs: 5000, Quality: pb.Quality_POOR, Cause: pb.Cause_SPEAKER_UPLINK, Culprit: speaker}
		part.Add(p, s)
		out = append(out, Checkpoint{p, []*pb.Sample{s}})
	}
	return out
}

func search(t *testing.T, a *Archive, identity string) []string {
	t.Helper()
	keys, err := a.Search(t.Context(), &pb.ListRequest{Identity: identity, Limit: 1000}, "", func(*pb.Session) bool { return true })
	check(t, err)
	return keys
}

func contents(t *testing.T, a *Archive) (all []byte) {
	files, err := os.ReadDir(a.cfg.Dir)
	check(t, err)
	for _, f := range files {
		b, err := os.ReadFile(filepath.Join(a.cfg.Dir, f.Name()))
		check(t, err)
		all = append(all, b...)
	}
	return all
}

func TestFilesStayWithinMaxSize(t *testing.T) {
	const size = 8 << 20
	a := open(t, t.TempDir(), size)
	check(t, a.Write(epoch, Sessions, batch(epoch, "first", "", 1)))
	for _, series := range []Series{Attempts, Sessions} {
		for i := range 60 {
			now := epoch.Add(time.Duration(i) * time.Second)
			check(t, a.Write(now, series, batch(now, fmt.Sprint(series, "-", i), strings.Repeat("x", 5000), 10)))
			if a.Size() > size {
				t.Fatalf("the files have %d bytes", a.Size())
			}
		}
		if kept := len(search(t, a, "first")) == 1; kept != (series == Attempts) || len(search(t, a, fmt.Sprint(series, "-59"))) != 10 {
			t.Errorf("after filling series %d, the oldest session is kept: %v", series, kept)
		}
	}
	if n := int64(len(contents(t, a))); n != a.Size() || n < size*3/4 {
		t.Errorf("the files have %d bytes, and Size returns %d", n, a.Size())
	}
	a = open(t, a.cfg.Dir, size/4)
	check(t, a.Trim(epoch))
	if n := len(contents(t, a)); n > size/4 || n == 0 {
		t.Errorf("the files have %d bytes after the limit was lowered", n)
	}
}

func TestNewestCheckpointCounts(t *testing.T) {
	a := open(t, t.TempDir(), 64<<20)
	p := &pb.Session{Sid: "PA_1", Identity: "ann", StartMs: epoch.UnixMilli()}
	var want, got []int64
	for hour := range 10 {
		now := epoch.Add(time.Duration(hour) * time.Hour)
		p.EndMs, p.Live = now.UnixMilli(), hour < 9
		want = append(want, p.EndMs-5000, p.EndMs)
		check(t, a.Write(now, Sessions, []Checkpoint{{p, []*pb.Sample{{TimeMs: p.EndMs - 5000}, {TimeMs: p.EndMs}}}}))
	}
	parts, err := a.Parts(t.Context(), []string{"PA_1", "PA_1"})
	check(t, err)
	samples, err := a.Samples(t.Context(), parts, 1<<20)
	check(t, err)
	check(t, a.Scan(t.Context(), new(pb.ListRequest), func(p *pb.Session) { parts = append(parts, p) }))
	if len(a.since(0)) != 4 || len(search(t, a, "ann")) != 1 || len(parts) != 2 || parts[0].Live || parts[1].Live {
		t.Errorf("%d segments; Parts and Scan return %v", len(a.since(0)), parts)
	}
	for _, s := range samples {
		got = append(got, s.TimeMs)
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("samples at %v, want %v", got, want)
	}
}

func TestEraseLeavesNoBytes(t *testing.T) {
	a, hash := open(t, t.TempDir(), 1<<30), HashOf("annabelle")
	others := batch(epoch, "bob", "annabelle", 2)
	others[1].Part.Findings = nil // only its sample names her
	check(t, a.Write(epoch, Attempts, batch(epoch, "annabelle", "", 1)))
	check(t, a.Write(epoch, Sessions, slices.Concat(batch(epoch, "annabelle", "bob", 3), others, batch(epoch, "cleo", "bob", copyBatchSize))))
	erasures := map[Hash]int64{hash: epoch.UnixMilli()}
	check(t, a.Erase(t.Context(), erasures))
	if all := contents(t, a); bytes.Contains(all, []byte("annabelle")) || bytes.Contains(all, hash.prefix()) {
		t.Error("the files still contain the identity or its hash")
	}
	later := epoch.Add(time.Second)
	check(t, a.Write(later, Sessions, batch(later, "annabelle", "", 1)))
	check(t, a.Erase(t.Context(), erasures))
	left := make(map[string]int)
	check(t, a.Scan(t.Context(), new(pb.ListRequest), func(p *pb.Session) { left[p.Identity]++ }))
	samples, err := a.Samples(t.Context(), []*pb.Session{others[0].Part, others[1].Part}, 1<<20)
	if left["annabelle"] != 1 || left["bob"] != 2 || left["cleo"] != copyBatchSize || len(samples) != 2 || err != nil {
		t.Errorf("left: %v, and bob's samples %v (%v)", left, samples, err)
	}
}

// Whichever page of a file is damaged or missing, all calls succeed and the other files stay readable.
func TestCorruptSegment(t *testing.T) {
	random, page, later := rand.NewChaCha8([32]byte{}), os.Getpagesize(), epoch.Add(24*time.Hour)
	for name, damage := range map[string]func(b []byte, at int) []byte{
		"truncated": func(b []byte, at int) []byte { return b[:at] },
		"zeroed":    func(b []byte, at int) []byte { clear(b[at:]); return b },
		"random":    func(b []byte, at int) []byte { _, _ = random.Read(b[at : at+page]); return b },
	} {
		detected := 0
		for i := range 2 * 8 {
			a := open(t, t.TempDir(), 64<<20)
			a.cfg.Corrupt = func(error) { detected++ }
			check(t, a.Write(epoch, Sessions, batch(epoch, "ann", "", 1)))
			check(t, a.Write(later, Sessions, batch(later, "bob", "", page/100)))
			path := a.series[Sessions][1].path
			b, err := os.ReadFile(path)
			check(t, err)
			check(t, os.WriteFile(path, damage(b, i/2*page), 0o600))
			if i%2 == 0 {
				check(t, a.Write(later, Sessions, batch(later, "dora", "", 1)))
			}
			search(t, a, "")
			check(t, a.Erase(t.Context(), map[Hash]int64{HashOf("bob"): later.UnixMilli()}))
			check(t, a.Write(later, Sessions, batch(later, "cleo", "", 1)))
			if len(search(t, a, "ann")) != 1 || len(search(t, a, "cleo")) != 1 {
				t.Errorf("%s at page %d: an earlier or a later session is lost", name, i/2)
			}
		}
		if detected == 0 {
			t.Errorf("%s: no corruption was reported", name)
		}
	}
}
