package egress

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/egress/storage"
	"maille/proto/livekit"
)

// backendTimeout is how long La Suite Meet waits for a call, and also the API's default timeout.
const backendTimeout = 10 * time.Second

// wantNoTrace checks that no recording but the given one runs or has stored anything.
func (m *virtual) wantNoTrace(except string) {
	m.t.Helper()
	m.speak("ann", speech(10*time.Second))
	time.Sleep(time.Minute)
	for _, info := range m.node("paris").service.List(new(livekit.ListEgressRequest)).Items {
		if info.EgressId != except && (info.Status != livekit.EgressStatus_EGRESS_ABORTED || m.owner(info.EgressId) != "") {
			m.t.Errorf("its caller has never heard of %v", info)
		}
	}
	if files, chunks := m.files(); len(files)+len(chunks) > 0 {
		m.t.Errorf("the bucket has %v %v", files, chunks)
	}
	for _, n := range m.all {
		files, _ := filepath.Glob(filepath.Join(n.dir, "*.ogg"))
		for _, id := range storage.Unfinished(n.dir) {
			if id != except {
				files = append(files, id)
			}
		}
		if len(files) > 0 {
			m.t.Errorf("%s has %v", n.Name, files)
		}
	}
}

func TestSlowStartIsRefusedInTime(t *testing.T) {
	for _, entry := range []string{"lyon", "paris"} {
		inMesh(t, func(m *virtual) {
			m.unserve("paris")
			time.Sleep(time.Second)
			m.node("lyon").service.workspace.checkSpace = func(string) error { // like ffmpeg, it cannot be interrupted
				time.Sleep(backendTimeout + 2*time.Second)
				return nil
			}
			ctx, cancel := context.WithTimeout(m.t.Context(), backendTimeout)
			defer cancel()
			began := time.Now()
			_, err := m.node(entry).service.StartRecording(ctx, trackRequest("standup", "ann"))
			if took := time.Since(began); status.Code(err) != codes.Unavailable || took >= backendTimeout-time.Second {
				t.Errorf("through %s: %v after %v", entry, err, took)
			}
			m.wantNoTrace("")
			if m.node("lyon").recorder.Load() != nil {
				t.Error("a recorder has joined the room")
			}
		}, "lyon", "paris")
	}
}

// The caller hangs up at each instant of a start that waits for a slow bucket, for another node and for the store.
func TestCallerHangsUp(t *testing.T) {
	const step = 5 * time.Millisecond
	inMesh(t, func(m *virtual) {
		m.unserve("paris")
		time.Sleep(time.Second)
		m.slowDown(step)
		for patience := time.Duration(0); ; patience += step / 2 {
			ctx, cancel := context.WithCancel(m.t.Context())
			hangUp := time.AfterFunc(patience, cancel)
			request := trackRequest("standup", "ann")
			request.GetTrack().GetFile().Output = &livekit.DirectFileOutput_S3{S3: m.upload}
			info, err := m.node("paris").service.StartRecording(ctx, request)
			waiting := hangUp.Stop()
			if cancel(); err == nil && waiting {
				m.stop("paris", info.EgressId) // before any media
				time.Sleep(5 * time.Second)
				break
			}
		}
		m.wantNoTrace("")
	}, "lyon", "paris")
}

// A node starts the recording, but its response is lost, so the dispatcher asks another one.
func TestLostResponseLeavesOneRecording(t *testing.T) {
	inMesh(t, func(m *virtual) {
		m.unserve("paris")
		time.Sleep(time.Second)
		var heal func()
		m.node("brest").service.workspace.checkSpace = func(string) error {
			heal = m.isolate("brest")
			return nil
		}
		id := m.record("paris", "ann", "1", nil)
		m.speak("ann", speech(700*time.Millisecond))
		heal()
		m.wantNoTrace(id)
		if n := len(m.node("paris").service.List(new(livekit.ListEgressRequest)).Items); n != 2 || m.owner(id) != "lyon" {
			t.Errorf("%d recordings, and the caller's runs on %q", n, m.owner(id))
		}
	}, "brest", "lyon", "paris")
}

func TestNodeAsksFFmpegBeforeItsFirstRecording(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	if err := os.WriteFile(filepath.Join(dir, "ffmpeg"), []byte("#!/bin/sh\n: > \"$0$2\"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	inMesh(t, func(*virtual) {
		synctest.Wait()
		if asked, _ := filepath.Glob(filepath.Join(dir, "ffmpeg-*")); len(asked) != 5 {
			t.Errorf("it has listed %v", asked)
		}
	}, "paris")
}
