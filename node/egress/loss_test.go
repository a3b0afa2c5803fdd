package egress

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"maille/bench/encoded"
	"maille/node/egress/statemachine"
	"maille/node/egress/storage"
	"maille/proto/livekit"
	"maille/relay"
)

// words returns audio in which each packet names its second.
func words(from, to int) []encoded.Packet {
	all := speech(time.Duration(to) * time.Second)[from*50:]
	for i := range all {
		all[i].Payload = fmt.Appendf([]byte{0xf8}, "<%d>%d", from+i/50, i%50)
		all[i].At -= time.Duration(from) * time.Second
	}
	return all
}

// heard lists the seconds of words that a file has at least half of, as in "0-5 8-9".
func heard(content []byte) string {
	var runs []string
	for second, start := 0, -1; second < 200; second++ {
		switch has := bytes.Count(content, fmt.Appendf(nil, "<%d>", second)) >= 25; {
		case has && start < 0:
			start = second
		case !has && start >= 0:
			runs, start = append(runs, fmt.Sprintf("%d-%d", start, second)), -1
		}
	}
	return strings.Join(runs, " ")
}

// speakTo is like speak, but reaches only one node.
func (m *mesh) speakTo(node, who string, packets []encoded.Packet) {
	start := time.Now()
	for _, p := range packets {
		time.Sleep(time.Until(start.Add(p.At)))
		m.node(node).players[who].Push(p, relay.Now())
	}
}

func (m *virtual) read(key string) []byte {
	m.t.Helper()
	path := filepath.Join(m.t.TempDir(), "object")
	m.save(key, path)
	content, _ := os.ReadFile(path)
	return content
}

// wantHeard checks what the listed files hold, that the result and the manifest agree with the bucket, and that no
// chunk is left.
func (m *virtual) wantHeard(id string, want ...string) *livekit.EgressInfo {
	m.t.Helper()
	info := m.get("paris", id)
	var got, listed []string
	for _, f := range info.FileResults {
		content := m.read(f.Filename)
		if int64(len(content)) != f.Size {
			m.t.Errorf("%v has %d bytes", f, len(content))
		}
		got, listed = append(got, heard(content)), append(listed, f.Filename)
	}
	if !slices.Equal(got, want) {
		m.t.Errorf("the files hold %q, want %q: %v", got, want, info)
	}
	files, chunks := m.files()
	if !slices.Equal(files, slices.Sorted(slices.Values(listed))) || len(chunks) > 0 {
		m.t.Errorf("listed %v, stored %v %v", listed, files, chunks)
	}
	if info.ManifestLocation != "" {
		var written manifest
		err := json.Unmarshal(m.read(id+".json"), &written)
		gaps := strings.Contains(info.Details, "Missing")
		if len(written.Files) != len(listed) || len(written.Missing) > 0 != gaps {
			m.t.Errorf("the manifest is %+v, %v", written, err)
		}
	}
	return info
}

// The recording's node is cut off from its peers and the speaker, but not from the bucket, and ends the recording.
func TestCutOffNodeDoesNotEraseTheStart(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", words(0, 10))
		heal := m.isolate("lyon")
		m.node("lyon").recorder.Load().Changed(nil, nil)
		m.speakTo("brest", "ann", words(10, 50))
		if sent := m.node("lyon").sent(); slices.Contains(sent, "egress_ended EGRESS_COMPLETE") {
			t.Errorf("the node that is cut off has sent %v", sent)
		}
		heal()
		m.speak("ann", words(50, 55))
		m.stop("paris", id)
		time.Sleep(time.Minute)
		m.wantHeard(id, "0-10 11-55") // the takeover takes a second
	}, "brest", "lyon", "paris")
}

// The speaker is on the side of the node that loses the recording.
func TestBothSidesOfAPartitionAreJoined(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", words(0, 10))
		heal := m.isolate("lyon")
		m.speakTo("lyon", "ann", words(10, 30))
		heal()
		m.speak("ann", words(30, 35))
		m.stop("paris", id)
		time.Sleep(time.Minute)
		if info := m.wantHeard(id, "0-35"); info.Details != statemachine.ReasonStopped.Details() {
			t.Errorf("details: %s", info.Details)
		}
	}, "brest", "lyon", "paris")
}

// A node is cut off from the bucket too, and returns after the file is finished. What it recorded before the stop
// becomes a further file, unless the recording has been deleted.
func TestLateMediaBecomesAFile(t *testing.T) {
	tail := regexp.MustCompile(`Missing media: (10\.9|11)s at 9(\.1)?s$`) // the last draft falls on one of two polls
	for _, deleted := range []bool{false, true} {
		inMesh(t, func(m *virtual) {
			m.deleted.Store(deleted)
			id := m.record("lyon", "ann", "1", m.upload)
			m.speak("ann", words(0, 10))
			heal := m.isolate("lyon")
			m.network.Isolate("lyon")
			m.speakTo("lyon", "ann", words(10, 20))
			m.stop("paris", id)
			m.speakTo("lyon", "ann", words(20, 30))
			if got := m.get("paris", id).Details; !tail.MatchString(got) {
				t.Errorf("before the node's return: %s", got)
			}
			m.network.Rejoin("lyon")
			heal()
			time.Sleep(2 * time.Minute)
			if deleted {
				m.wantHeard(id, "0-9")
			} else if info := m.wantHeard(id, "0-9", "9-20"); strings.Contains(info.Details, "Missing") {
				t.Errorf("after its return: %s", info.Details)
			}
		}, "brest", "lyon", "paris")
	}
}

// A node returns with media that would extend the file, but its owner has removed it.
func TestRemovedFileIsNotExtended(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", words(0, 10))
		var restart func()
		m.lagAnd(func() { restart = m.fail("lyon") })
		m.stop("paris", id)
		time.Sleep(time.Minute)
		if _, err := m.backend.DeleteObject("meetings", "1.ogg"); err != nil {
			t.Fatal(err)
		}
		restart()
		time.Sleep(time.Minute)
		if files, chunks := m.files(); len(files) != 1 || heard(m.read(files[0])) != "9-19" || len(chunks) > 0 {
			t.Errorf("objects: %v %v", files, chunks)
		}
	}, "brest", "lyon", "paris")
}

// A node freezes during its upload, and the upload lands after its successor's longer file.
func TestLateUploadDoesNotReplaceTheFile(t *testing.T) {
	for _, conditions := range []string{"honoured", "ignored", "refused"} {
		t.Run(conditions, func(t *testing.T) {
			inMesh(t, func(m *virtual) {
				var uploads, replaced atomic.Int32
				thaw, bucket := make(chan struct{}), m.store
				m.store = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					final := r.Method == http.MethodPut && r.URL.Path == "/meetings/1.ogg"
					first := final && uploads.Add(1) == 1
					if first {
						<-thaw
					}
					ifAbsent := r.Header.Get("If-None-Match") != ""
					conditional := r.Method == http.MethodPut && (ifAbsent || r.Header.Get("If-Match") != "")
					_, err := m.backend.HeadObject("meetings", "1.ogg")
					switch {
					case conditions == "refused" && conditional:
						http.Error(w, "<Error><Code>NotImplemented</Code></Error>", http.StatusNotImplemented)
					case conditions == "honoured" && final && ifAbsent && err == nil:
						http.Error(w, "<Error><Code>PreconditionFailed</Code></Error>", http.StatusPreconditionFailed)
					default:
						if first && err == nil {
							replaced.Add(1)
						}
						r.Header.Del("If-None-Match")
						r.Header.Del("If-Match")
						bucket.ServeHTTP(w, r)
					}
				})
				id := m.record("lyon", "ann", "1", m.upload)
				m.speak("ann", words(0, 10))
				m.net.SetQuorum(false)
				m.net.Cut("lyon", "paris")
				m.net.Cut("lyon", "brest")
				m.network.Isolate("brest") // so that lyon does not see its successor's chunks
				m.node("lyon").recorder.Load().Ended()
				m.speakTo("brest", "ann", words(10, 15))
				m.network.Rejoin("brest")
				m.net.SetQuorum(true)
				m.speakTo("brest", "ann", words(15, 25))
				m.stop("paris", id)
				time.Sleep(10 * time.Second)
				close(thaw)
				time.Sleep(time.Second)
				if got := replaced.Load() == 1; got != (conditions != "honoured") {
					t.Errorf("the late upload has replaced the file: %v", got)
				}
				m.net.Heal("lyon", "paris")
				m.net.Heal("lyon", "brest")
				time.Sleep(2 * time.Minute)
				m.wantHeard(id, "0-10 13-25")
			}, "brest", "lyon", "paris")
		})
	}
}

// A node without a quorum finishes the file just before a node that cannot see that takes over.
func TestSuccessorExtendsAFinishedFile(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", words(0, 10))
		heal := m.isolate("lyon")
		m.network.Isolate("brest")
		m.node("lyon").recorder.Load().Ended()
		m.speakTo("brest", "ann", words(10, 20))
		m.network.Rejoin("brest")
		heal()
		m.speak("ann", words(20, 40))
		sent := strings.Join(m.node("lyon").sent(), ", ")
		if !strings.HasSuffix(sent, "egress_ended EGRESS_COMPLETE, egress_updated EGRESS_ACTIVE") {
			t.Errorf("lyon has not corrected its last event: %s", sent)
		}
		m.stop("paris", id)
		time.Sleep(2 * time.Minute)
		m.wantHeard(id, "0-10 13-40")
	}, "brest", "lyon", "paris")
}

// A node that was cut off builds a file of the same size as the finished one, whose chunks are gone.
func TestStaleNodeLeavesAnEqualFileAlone(t *testing.T) {
	inMesh(t, func(m *virtual) {
		var uploads atomic.Int32
		bucket := m.store
		m.store = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPut && r.URL.Path == "/meetings/1.webm" {
				uploads.Add(1)
			}
			bucket.ServeHTTP(w, r)
		})
		id := m.record("lyon", "cleo", "1", m.upload)
		m.speak("cleo", videoPackets()[:96])
		time.Sleep(6 * time.Second)
		heal := m.isolate("lyon")
		m.stop("paris", id)
		time.Sleep(20 * time.Second)
		m.node("lyon").recorder.Load().Ended()
		time.Sleep(20 * time.Second)
		heal()
		time.Sleep(time.Minute)
		m.wantHeard(id, "")
		if uploads.Load() != 1 {
			t.Errorf("%d uploads", uploads.Load())
		}
	}, "brest", "lyon", "paris")
}

// A node that returns after v1.3.0 has finished its recording gets no credentials, and deletes only its own copies.
func TestCopiesAreDeletedWithoutCredentials(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", words(0, 10))
		restart := m.fail("lyon")
		m.stop("paris", id)
		time.Sleep(time.Minute)
		m.node("paris").service.registry.leftovers.Delete(id)
		restart()
		time.Sleep(time.Minute)
		if left := storage.Unfinished(m.node("lyon").dir); len(left) > 0 {
			t.Errorf("left on the disk: %v", left)
		}
	}, "brest", "lyon", "paris")
}

// The chunks of a recording whose nodes never return become a file.
func TestChunksOfLostNodesBecomeAFile(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", words(0, 10))
		m.fail("lyon")
		m.speak("ann", words(10, 20))
		m.fail("brest")
		for _, n := range m.all[:2] { // their recorders would poll throughout the hour
			n.close()
		}
		time.Sleep(absenceTimeout + purgeInterval)
		m.wantGivenUp(id)
		m.wantHeard(id, "0-9 11-20")
	}, "brest", "lyon", "paris")
}

// The successor continues at the right offset if the failed node's clock was wrong, and never before the stored chunks
// if it has a wrong idea of that clock.
func TestTakeoverWithAWrongClock(t *testing.T) {
	for _, tc := range []struct{ ahead, measured, want time.Duration }{
		{2 * time.Minute, 2 * time.Minute, 20 * time.Second},
		{-2 * time.Minute, -2 * time.Minute, 20 * time.Second},
		{2 * time.Minute, 0, 18 * time.Second},
	} {
		inMesh(t, func(m *virtual) {
			m.node("lyon").Cluster.CorrectClock(tc.ahead) // the recording gets this clock
			id := m.record("lyon", "ann", "1", m.upload)
			m.speak("ann", words(0, 10))
			m.fail("lyon")
			for _, name := range []string{"brest", "paris"} {
				m.node(name).Cluster.SetClockAhead("lyon", tc.measured-tc.ahead)
			}
			m.speak("ann", words(10, 20))
			m.stop("brest", id)
			time.Sleep(time.Minute)
			info := m.get("paris", id)
			got, content := time.Duration(info.FileResults[0].Duration), heard(m.read("1.ogg"))
			whole := strings.HasPrefix(content, "0-9 ") && strings.HasSuffix(content, "-20")
			if (got-tc.want).Abs() > time.Second || !whole {
				t.Errorf("%+v: the file lasts %v, and holds %s", tc, got, content)
			}
		}, "brest", "lyon", "paris")
	}
}
