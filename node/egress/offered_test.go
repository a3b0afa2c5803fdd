package egress

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/bench/encoded"
	"maille/bench/fasttest"
	"maille/node/egress/statemachine"
	"maille/node/egress/storage"
	"maille/proto/livekit"
)

// La Suite Meet offers a recording only if its first egress_ended says that it is complete or has reached its limit, and
// it knows only the file name that it asked for.

// wantOffered checks that such a backend offers all that a recording has stored.
func (m *virtual) wantOffered(id, name string) *livekit.EgressInfo {
	m.t.Helper()
	var ends []string
	for _, n := range m.all {
		ends = append(ends, slices.DeleteFunc(n.sent(), func(e string) bool { return !strings.HasPrefix(e, "egress_ended") })...)
	}
	info := m.get("paris", id)
	files, _ := m.files()
	if !slices.Equal(ends, []string{"egress_ended EGRESS_COMPLETE"}) || !slices.Equal(files, []string{name}) {
		m.t.Fatalf("after %v, the bucket has %v: %v", ends, files, info)
	}
	return info
}

// slowDown delays each request to the bucket.
func (m *virtual) slowDown(d time.Duration) {
	bucket := m.store
	m.store = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(d)
		bucket.ServeHTTP(w, r)
	})
}

func TestRecordingIsOfferedAfterAFault(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	for _, tc := range []struct {
		name       string
		fault      func(m *virtual, id string) // follows 10 s of audio
		heard      string
		why        statemachine.Reason
		incomplete bool
	}{
		{"two nodes are killed", func(m *virtual, _ string) {
			m.fail("lyon")
			m.speak("ann", words(10, 20))
			m.fail("brest")
		}, "0-9 11-20", statemachine.ReasonCrashes, true},
		{"the disk is full", func(m *virtual, id string) {
			m.node("lyon").service.runner.job(id).failed <- storage.ErrFull
		}, "0-10", statemachine.ReasonStorage, false},
		{"the bucket is full for a while", func(m *virtual, id string) {
			m.full.Store(true)
			m.stop("paris", id)
			time.Sleep(5 * time.Minute)
			if got := m.get("paris", id); !strings.Contains(got.Error, "QuotaExceeded") {
				m.t.Errorf("meanwhile: %v", got)
			}
			m.stop("paris", id) // Meet gives up a recording if this fails
			m.full.Store(false)
		}, "0-10", statemachine.ReasonStopped, false},
		{"one node cannot build it", func(m *virtual, id string) {
			temp := m.node("lyon").service.workspace.temp()
			if os.RemoveAll(temp) != nil || os.WriteFile(temp, nil, 0o600) != nil {
				m.t.Fatal("cannot block the directory")
			}
			m.stop("paris", id)
		}, "0-10", statemachine.ReasonStopped, false},
		{"its node is killed while uploads lag, and stays away", func(m *virtual, id string) {
			m.lagAnd(func() { m.fail("lyon") })
			m.stop("paris", id)
		}, "0-9 21-30", statemachine.ReasonStopped, true},
		{"its node is killed while uploads lag, and returns after the end", func(m *virtual, id string) {
			var restart func()
			m.lagAnd(func() { restart = m.fail("lyon") })
			m.stop("paris", id)
			time.Sleep(5 * time.Minute)
			restart()
		}, "0-19 21-30", statemachine.ReasonStopped, true},
		{"its node is drained while uploads lag", func(m *virtual, id string) {
			lyon := m.node("lyon")
			m.lagAnd(lyon.close)
			if err := os.Rename(lyon.dir, lyon.dir+"-again"); err != nil {
				m.t.Fatal(err)
			}
			m.start("lyon", lyon.dir+"-again")
			time.Sleep(salvageInterval)
			m.stop("paris", id)
		}, "0-20 21-30", statemachine.ReasonStopped, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			inMesh(t, func(m *virtual) {
				id := m.record("lyon", "ann", "1", m.upload)
				m.speak("ann", words(0, 10))
				tc.fault(m, id)
				time.Sleep(6 * time.Minute)
				info := m.wantOffered(id, "1.ogg")
				if got := heard(m.read("1.ogg")); got != tc.heard {
					t.Errorf("the file holds %q, want %q", got, tc.heard)
				}
				if !strings.HasPrefix(info.Details, tc.why.Details()) || (info.Error != "") != tc.why.IsFault() {
					t.Errorf("it does not say why it has ended: %v", info)
				}
				manifest := string(m.read(id + ".json"))
				if strings.Contains(info.Details, "Missing") != tc.incomplete || strings.Contains(manifest, "missing_media") != tc.incomplete {
					t.Errorf("it does not say what is missing: %q, %s", info.Details, manifest)
				}
			}, "brest", "lyon", "paris")
		})
	}
}

// lagAnd calls fault after the bucket has refused chunks for 10 s, and continues the audio for 10 s more.
func (m *virtual) lagAnd(fault func()) {
	m.busy.Store(true)
	m.speak("ann", words(10, 20))
	fault()
	m.speak("ann", words(20, 25))
	m.busy.Store(false)
	m.speak("ann", words(25, 30))
}

// recordRoom starts the audio composite that Meet transcribes.
func (m *virtual) recordRoom() string {
	return m.begin("lyon", composite(&livekit.RoomCompositeEgressRequest{
		AudioOnly:   true,
		FileOutputs: output(&livekit.EncodedFileOutput{Filepath: "room.ogg", Output: &livekit.EncodedFileOutput_S3{S3: m.upload}}),
	}))
}

// wantTones checks at which seconds the result of recordRoom has a tone.
func (m *virtual) wantTones(id, want string) {
	m.t.Helper()
	m.wantOffered(id, "room.ogg")
	path := filepath.Join(m.t.TempDir(), "room.ogg")
	m.save("room.ogg", path)
	var got []string
	for _, at := range encoded.Tones(m.t, path) {
		got = append(got, at.Round(time.Second).String())
	}
	if strings.Join(got, " ") != want {
		m.t.Errorf("tones at %v, want %s", got, want)
	}
}

func TestCompositeIsOfferedAfterItsEncoderCrashes(t *testing.T) {
	encoded.Need(t)
	tone := encoded.Make(t, "audio/opus", time.Second)
	complete, _ := exec.LookPath("ffmpeg")
	dir := t.TempDir()
	t.Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))
	script := fmt.Sprintf(`#!/bin/sh
if [ "$1" = -nostdin ] && [ ! -e "$0.crashed" ]; then touch "$0.crashed"; kill -KILL $$; fi
exec %s "$@"`, complete)
	if err := os.WriteFile(filepath.Join(dir, "ffmpeg"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	inMesh(t, func(m *virtual) {
		id := m.recordRoom()
		time.Sleep(time.Second)
		m.speak("ann", tone)
		time.Sleep(time.Second)
		m.stop("paris", id)
		time.Sleep(time.Minute)
		m.wantTones(id, "1s")
	}, "lyon", "paris")
}

// Ann is on one side of a partition, and Bob on the other.
func TestCompositeHoldsBothSidesOfAPartition(t *testing.T) {
	encoded.Need(t)
	tone := encoded.Make(t, "audio/opus", 2*time.Second) // one each second
	inMesh(t, func(m *virtual) {
		id := m.recordRoom()
		time.Sleep(time.Second)
		heal := m.isolate("lyon")
		time.Sleep(5 * time.Second)
		m.speakTo("lyon", "ann", tone)
		m.speakTo("brest", "bob", tone)
		heal()
		time.Sleep(2 * time.Second)
		m.stop("paris", id)
		time.Sleep(time.Minute)
		m.wantTones(id, "6s 7s 8s 9s")
	}, "brest", "lyon", "paris")
}
