package legacy

import (
	"archive/zip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	"google.golang.org/protobuf/proto"

	meshpb "maille/proto/mesh"
)

// deleted is a placeholder for the value of a deleted entry.
const deleted = "(deleted)"

// releasedFiles lists the entries in each testdata archive, except for webhooks, with a substring of each value.
var releasedFiles = map[string]map[string]string{
	"3069da2": {
		"agent/dispatch/RM_xr42M8oJUiif/AD_zemXkpxGSThs": "subtitles",
		"agent/job/RM_xr42M8oJUiif/AD_zemXkpxGSThs/0/":   "AJ_qounWmj7nsP6",
		"egress/EG_9RrKZcdd6Cjg":                         "/var/lib/maille/recordings/ended.ogg",
		"egress/EG_RZmyptMuiULi":                         "running",
		"egress.order/EG_9RrKZcdd6Cjg":                   "\x08\x01", // stop: true
		"egress.order/EG_RZmyptMuiULi":                   "speaker",
		"omitted/PA_kvKkywWE6Uw5":                        strings.Repeat("m", 20_000),
		"sip/rule/SDR_OUYZYUIZR4BU":                      "1234",
		"sip/rule/SDR_YIFU5OSV3WOQ":                      deleted,
	},
	"37e0fa4": {
		"agent/dispatch/RM_Ma6CRdBJGWjY/AD_kVtHuuojKGVT": "subtitles",
		"agent/job/RM_Ma6CRdBJGWjY/AD_kVtHuuojKGVT/0/":   "AJ_WbR6b3KvCBJd",
		"egress/EG_gUzdTnbP2gwo":                         "/var/lib/maille/recordings/ended.ogg",
		"egress/EG_tN4w2C8cJzgT":                         "running",
		"egress.order/EG_gUzdTnbP2gwo":                   "\x08\x01",
		"egress.order/EG_tN4w2C8cJzgT":                   "speaker",
		"keys/api/APIP7ZRMY7INR6U":                       "MQFMA3ZP6LIT26T455FGVPHZBXKUMM3MZP5XVULSHI4FKINQ62ZG",
		"keys/api/API7IQCRDNYVF5B":                       "PJ5AMAUHJ54IYOOBWXGXFCY7HIV4MZH6GVO2T473PPFTSBHLHTEB\x10\x01", // state: revoked
		"keys/gossip":                                    "0123456789abcdef0123456789abcdef",                             // the previous key
		"keys/token":                                     "\x55\x0b\x85\x54\x9e\x49\x86\x7f",
		"omitted/PA_diwdKPJaY3x7":                        strings.Repeat("m", 20_000),
		"sip/out/ST_4LEN4UZFXN7C":                        "made-up-outbound-password",
		"sip/trunk/ST_5U7L7VJ3QUY2":                      "made-up-inbound-password",
		"sip/rule/SDR_JJIZMCUFAIRV":                      "1234",
		"sip/rule/SDR_EF7VUEBEQHTP":                      deleted,
	},
}

func TestReleasedFilesAreImported(t *testing.T) {
	for release, want := range releasedFiles {
		t.Run(release, func(t *testing.T) {
			run(t, func(t *testing.T, f *fixture) {
				time.Sleep(time.Until(time.Date(2026, 12, 26, 8, 19, 15, 0, time.UTC))) // before any entry expires
				archive, err := zip.OpenReader(filepath.Join("testdata", release+".zip"))
				f.must(err)
				defer archive.Close()
				dir := filepath.Join(f.dir, "paris")
				f.must(os.CopyFS(dir, archive))
				written := f.readFormat1(filepath.Join(dir, "shared.db"))

				paris := f.start("paris")
				time.Sleep(5 * time.Second)
				if n := len(paris.events()); n != 16 {
					t.Errorf("the outbox has %d queued webhooks, want 16", n)
				}
				f.switchFormat("paris")
				time.Sleep(5 * time.Second)

				for key, part := range want {
					got := paris.State().Entry(key)
					if got == nil || !proto.Equal(got, written[key]) {
						t.Errorf("%s: Raft has %v, but the file had %v", key, got, written[key])
					} else if got.Deleted != (part == deleted) || !got.Deleted && !strings.Contains(string(got.Value), part) {
						t.Errorf("%s: %v does not contain %q", key, got, part)
					}
				}
				for e := range paris.State().Entries() {
					if want[e.Key] == "" {
						t.Errorf("Raft has the unexpected entry %s", e.Key)
					}
				}
				if len(written) != len(want)+16 {
					t.Errorf("the file had %d entries, want %d and the webhooks", len(written), len(want))
				}
			})
		})
	}
}

// readFormat1 reads shared.db the way the format 1 releases do, without using the code under test.
func (f *fixture) readFormat1(path string) map[string]*meshpb.Entry {
	db, err := bbolt.Open(path, 0, &bbolt.Options{ReadOnly: true})
	f.must(err)
	defer db.Close()
	entries := make(map[string]*meshpb.Entry)
	f.must(db.View(func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte("records")).ForEach(func(key, value []byte) error {
			entries[string(key)] = new(meshpb.Entry)
			return proto.Unmarshal(value, entries[string(key)])
		})
	}))
	return entries
}
