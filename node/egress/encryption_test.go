package egress

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"maille/node/config"
	"maille/node/egress/storage"
	"maille/node/egress/storage/storagetest"
	"maille/node/feature"
	"maille/proto/livekit"
)

// The chunks, markers, file and manifest are encrypted by both nodes, also with the request's own credentials.
func TestEncryptionAfterTakeover(t *testing.T) {
	inConfiguredMesh(t, func(name string, d *feature.Deps) {
		withDefaultBucket(name, d)
		d.Config.Record.S3.Encryption, d.Config.Record.S3.KMSKeyID = config.SSEKMS, "alias/meetings"
	}, func(m *virtual) {
		m.store = storagetest.RequireEncryption(m.t, "aws:kms", "alias/meetings", m.store)
		ids := []string{m.record("lyon", "ann", "1", nil), m.record("lyon", "ann", "2", m.upload)}
		m.speak("ann", speech(6*time.Second))
		m.fail("lyon")
		m.speak("ann", speech(6*time.Second))
		for _, id := range ids {
			info := m.await(id)
			if info.Status != livekit.EgressStatus_EGRESS_COMPLETE || len(info.FileResults) != 1 ||
				info.ManifestLocation == "" {
				m.t.Errorf("%v", info)
			}
		}
	}, "lyon", "paris")
}

// A real server reports each kind of object as encrypted, and its disk lacks their content, unlike that of a control.
func TestRealStoreEncryption(t *testing.T) {
	t.Parallel()
	s := startWeed(t)
	for setting, algorithm := range map[string]string{"": "", config.SSES3: "AES256", config.SSEKMS: "aws:kms"} {
		cfg := config.S3{
			Bucket: "meetings", Prefix: "with-" + setting, Endpoint: s.proxy.URL, Region: "eu",
			AccessKey: "all", Secret: "secret", Encryption: setting,
		}
		if setting == config.SSEKMS {
			cfg.KMSKeyID = "meetings"
		}
		contents := writeEachKind(t, cfg)
		s.configure = func(_ string, d *feature.Deps) { d.Config.Record.S3 = cfg }
		m := s.mesh("paris")
		id, packets := m.record("paris", "ann", "talk", nil), speech(time.Second)
		contents["talk.ogg"], contents[id+".json"] = []byte("talk"+setting+" in each Opus packet"), nil
		for _, p := range packets {
			p.Payload = append(p.Payload, contents["talk.ogg"]...)
		}
		m.speak("ann", packets)
		m.stop("paris", id)
		until(t, "the manifest is stored", func() bool { return m.get("paris", id).ManifestLocation != "" })
		for name, marker := range contents {
			info, err := s.admin.StatObject(t.Context(), "meetings", cfg.Prefix+"/"+name, minio.StatObjectOptions{})
			if got := info.Metadata.Get("X-Amz-Server-Side-Encryption"); err != nil || got != algorithm {
				t.Errorf("%s with %q is reported as %q: %v", name, setting, got, err)
			}
			if marker != nil && s.diskContains(marker) != (setting == "") {
				t.Errorf("%s with %q: its content is on the server's disk: %v", name, setting, setting != "")
			}
		}
	}
}

// writeEachKind writes and reads objects in each way that a node does. It returns a unique part of each one's content.
func writeEachKind(t *testing.T, cfg config.S3) map[string][]byte {
	ctx, dial := t.Context(), new(net.Dialer).DialContext
	bucket, err := storage.NewDefault(cfg, dial, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	b, err := storage.OpenS3(storage.Bucket{
		To: new(livekit.S3Upload), Default: bucket, ID: "EG_1", Dial: dial, OnWait: func(error) {},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	const chunk, size = ".unfinished/EG_1/1.mkv", 17 << 20 // two parts
	random := rand.NewChaCha8(sha256.Sum256([]byte(cfg.Encryption)))
	markers := make(map[string][]byte)
	content := func(name string, size int) []byte { // incompressible, because the server compresses what it can
		data := make([]byte, size)
		_, _ = random.Read(data)
		markers[name] = data[size-32:]
		return data
	}
	errs := []error{b.Put(ctx, "1.mkv", content(chunk, 4096))}
	_, err = b.Write(ctx, "minutes.docx", content("minutes.docx", 4096))
	errs = append(errs, err)
	_, err = b.Finish(ctx, "large.mp4", bytes.NewReader(content("large.mp4", size)), size)
	errs = append(errs, err)
	for range 3 { // conditional on the ETag
		_, err = b.Update(ctx, "tv.m3u8", func([]byte, bool) ([]byte, error) { return content("tv.m3u8", 4096), nil })
		errs = append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	for name, marker := range markers {
		size, err := b.Size(ctx, name)
		got := make([]byte, len(marker))
		err = errors.Join(err, b.ReadAt(ctx, name, got, size-int64(len(got))))
		if err != nil || !bytes.Equal(got, marker) {
			t.Errorf("%s with %q ends with %x, want %x: %v", name, cfg.Encryption, got, marker, err)
		}
	}
	return markers
}

// diskContains searches the server's volume files.
func (s *weed) diskContains(marker []byte) (found bool) {
	err := filepath.WalkDir(s.dir, func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".dat") {
			return err
		}
		data, err := os.ReadFile(name)
		found = found || bytes.Contains(data, marker)
		return err
	})
	if err != nil {
		s.t.Fatal(err)
	}
	return found
}
