package doctor

import (
	"io"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"maille/node/config"
)

// serveBucket configures a bucket that answers every request alike.
func (f *fixture) serveBucket(status int, body string) {
	const addr = public + ":9000"
	f.cfg.Record.S3 = config.S3{
		Bucket: "meetings", Endpoint: "http://" + addr, Region: "eu", AccessKey: "k", Secret: "s",
	}
	ln, err := f.Net.Listen("tcp", addr)
	f.must(err)
	server := http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			f.t.Errorf("the doctor sends %s %s", r.Method, r.URL)
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	})}
	f.t.Cleanup(func() { _ = server.Close() })
	go server.Serve(ln)
}

func TestEncryption(t *testing.T) {
	const (
		enabled = `<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>
			<SSEAlgorithm>AES256</SSEAlgorithm>
			</ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>`
		disabled = "<Error><Code>ServerSideEncryptionConfigurationNotFoundError</Code></Error>"
		denied   = "<Error><Code>AccessDenied</Code></Error>"
	)
	onlyDataDir := func(f *fixture) {
		f.cfg.Record.Dir, f.cfg.Audit.Dir = "/srv", "/audit"
		f.Encrypted = func(dir string) (string, error) {
			how := map[string]string{f.cfg.DataDir: "fscrypt"}[dir]
			return how, map[string]error{"/audit": fs.ErrPermission}[dir]
		}
	}
	for want, spoil := range map[string]func(*fixture){
		"ok: the store reports that bucket meetings encrypts": func(f *fixture) { f.serveBucket(200, enabled) },
		"ok: the node stores nothing in bucket meetings unless the store confirms sse-s3": func(f *fixture) {
			f.serveBucket(404, disabled)
			f.cfg.Record.S3.Encryption = config.SSES3
		},
		"warning: bucket meetings is not known to be encrypted: it has no": func(f *fixture) {
			f.serveBucket(404, disabled)
		},
		"warning: bucket meetings is not known to be encrypted: the access key": func(f *fixture) {
			f.serveBucket(403, denied)
		},
		"warning: bucket meetings is not known to be encrypted: cannot read": func(f *fixture) {
			f.serveBucket(200, "<ListBucketResult/>")
		},
		"warning: the parts of an interrupted upload could not be deleted: cannot abort unfinished uploads in bucket meetings: the access key needs the s3:ListBucketMultipartUploads": func(f *fixture) {
			f.serveBucket(403, denied)
		},
		"ok: the node can list the unfinished uploads": func(f *fixture) {
			f.serveBucket(200, "<ListMultipartUploadsResult/>")
		},
		"ok: data_dir is encrypted with fscrypt":                                               onlyDataDir,
		"warning: not known to be encrypted: record.dir (/srv), audit.dir (permission denied)": onlyDataDir,
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			spoil(f)
			all := Examine(t.Context(), f.cfg, f.Machine)
			wanted := func(f Finding) bool { return strings.HasPrefix(string(f.Status)+": "+f.Text, want) }
			failed := func(f Finding) bool { return f.Status == Failed }
			if !slices.ContainsFunc(all, wanted) || slices.ContainsFunc(all, failed) {
				t.Errorf("got %+v, want %q", all, want)
			}
		})
	}
}
