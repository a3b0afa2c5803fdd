package egress

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/config"
	"maille/node/egress/plan"
	"maille/node/feature"
	"maille/proto/livekit"
)

// withDefaultBucket gives each node its own access key for the mesh's bucket, and puts the room into the scope "app".
func withDefaultBucket(name string, d *feature.Deps) {
	d.Config.Record.S3 = config.S3{Bucket: "meetings", Prefix: "all", Endpoint: "http://10.0.0.1:9000", Region: "eu", AccessKey: "key-of-" + name, Secret: "hunter2"}
	d.Config.Scopes = config.Scopes{{Name: "app", Rooms: []string{"*"}}}
	d.Keys = new(auth.Verifier)
}

func TestDefaultStorage(t *testing.T) {
	inConfiguredMesh(t, withDefaultBucket, func(m *virtual) {
		var signatures sync.Map // by path
		store := m.store
		m.store = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			signatures.Store(r.URL.Path, r.Header.Get("Authorization"))
			store.ServeHTTP(w, r)
		})
		p, err := m.node("lyon").service.workspace.plan(composite(&livekit.RoomCompositeEgressRequest{
			SegmentOutputs: []*livekit.SegmentedFileOutput{{}}, ImageOutputs: []*livekit.ImageOutput{{}},
		}))
		if err != nil || p.Live.Segments[0].S3 == nil || p.Live.Images[0].S3 == nil {
			m.t.Errorf("live outputs stay on disk: %v", err)
		}
		id := m.record("lyon", "ann", "a/1", nil)
		m.speak("ann", speech(6*time.Second))
		rec, _ := m.node("paris").service.registry.get(id)
		if b, _ := proto.Marshal(rec); bytes.Contains(b, []byte("hunter2")) || bytes.Contains(b, []byte("key-of")) {
			m.t.Errorf("the record has credentials: %v", rec)
		}
		m.fail("lyon")
		m.speak("ann", speech(6*time.Second))
		f := m.await(id).FileResults[0]
		m.complete(id, 12*time.Second)
		if f.Filename != "app/a/1.ogg" || f.Location != "http://10.0.0.1:9000/meetings/all/app/a/1.ogg" {
			m.t.Errorf("stored as %v", f)
		}
		if by, _ := signatures.Load("/meetings/all/app/a/1.ogg"); by == nil || !strings.Contains(by.(string), "key-of-paris") {
			m.t.Errorf("the file was signed with %v", by)
		}
	}, "lyon", "paris")
}

// While a change of record.s3 is rolled out, a failover starts a second file instead of losing the first half.
func TestDefaultStorageChanges(t *testing.T) {
	inConfiguredMesh(t, func(name string, d *feature.Deps) {
		withDefaultBucket(name, d)
		d.Config.Record.S3.Prefix = name
	}, func(m *virtual) {
		id := m.record("lyon", "ann", "1", nil)
		m.speak("ann", speech(6*time.Second))
		restart := m.fail("lyon")
		m.speak("ann", speech(6*time.Second))
		m.await(id)
		restart()
		time.Sleep(time.Minute)
		if files, _ := m.files(); !slices.Contains(files, "lyon/app/1.ogg") || !slices.Contains(files, "paris/app/1-2.ogg") {
			m.t.Errorf("files: %v", files)
		}
	}, "lyon", "paris")
}

// Each node reports the file on its own disk, even if it finishes it after the recording has ended. A file in the
// request's own bucket is not reported.
func TestOnStored(t *testing.T) {
	inMesh(t, func(m *virtual) {
		m.refuseCopies()
		id, uploaded := m.record("lyon", "ann", "1", nil), m.record("lyon", "ann", "2", m.upload)
		m.speak("ann", speech(6*time.Second))
		restart := m.fail("lyon")
		m.speak("ann", speech(6*time.Second))
		m.await(id)
		m.await(uploaded)
		restart()
		time.Sleep(time.Minute)
		m.mu.Lock()
		defer m.mu.Unlock()
		if want := []string{"paris " + id, "lyon " + id}; !slices.Equal(m.stored, want) {
			m.t.Errorf("reported %v, want %v", m.stored, want)
		}
	}, "lyon", "paris")
}

func TestOnlyMalformedTagsAreRefused(t *testing.T) {
	for tagging, valid := range map[string]bool{"": true, "a=b+c&d=": true, "a=b&r%C3%A9union=1": true, "a=é": true, "a=%": false, "=b": true} {
		request := trackRequest("standup", "ann")
		request.GetTrack().GetFile().Output = &livekit.DirectFileOutput_S3{S3: &livekit.S3Upload{Bucket: "meetings", Tagging: tagging}}
		if err := plan.Check(request); valid != (err == nil) {
			t.Errorf("%q: %v", tagging, err)
		}
	}
}
