package storage

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"maille/node/config"
	"maille/proto/livekit"
)

// clearAWS hides the machine's own AWS variables from a test.
func clearAWS(t *testing.T) {
	for _, kv := range os.Environ() {
		if name, _, _ := strings.Cut(kv, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
}

// loopbackOnly keeps a test from reaching a real metadata service.
func loopbackOnly(ctx context.Context, network, addr string) (net.Conn, error) {
	if !strings.HasPrefix(addr, "127.0.0.1:") {
		return nil, fmt.Errorf("%s is not a mock", addr)
	}
	return new(net.Dialer).DialContext(ctx, network, addr)
}

// lastRequest serves a bucket that accepts everything.
func lastRequest(t *testing.T) (url string, last *atomic.Pointer[http.Request]) {
	last = new(atomic.Pointer[http.Request])
	server := httptest.NewServer(newFake(func(r *http.Request) (int, string) {
		last.Store(r)
		return 0, ""
	}))
	t.Cleanup(server.Close)
	return server.URL, last
}

// openDefault opens a request's destination on a node that has the default bucket cfg.
func openDefault(t *testing.T, cfg config.S3, to *livekit.S3Upload, change func(*Bucket)) (*S3, error) {
	t.Helper()
	cfg.Bucket, cfg.Region = "meetings", "eu"
	b := testBucket(to)
	var err error
	if b.Default, err = NewDefault(cfg, loopbackOnly, slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	noRetries := make(chan struct{})
	close(noRetries)
	b.Dial, b.Leave = loopbackOnly, noRetries
	change(&b)
	s, err := OpenS3(b)
	if err == nil {
		t.Cleanup(func() { _ = s.Close() })
	}
	return s, err
}

func TestDefaultCredentialsStayWithTheirBucket(t *testing.T) {
	ours, atOurs := lastRequest(t)
	other, atOther := lastRequest(t)
	cfg := config.S3{Endpoint: ours, Prefix: "/all/", AccessKey: "node", Secret: "s"}
	for _, tc := range []struct {
		to        *livekit.S3Upload
		path, key string
	}{
		{&livekit.S3Upload{}, "/meetings/all/app/a.ts", "node"},
		{&livekit.S3Upload{Bucket: "meetings", Endpoint: ours + "/", Region: "us"}, "/meetings/all/app/a.ts", "node"},
		{&livekit.S3Upload{Bucket: "meetings", Metadata: map[string]string{"X-Amz-Acl": "public-read"}}, "/meetings/all/app/a.ts", "node"},
		{&livekit.S3Upload{Bucket: "payroll", Endpoint: ours, Region: "eu"}, "/payroll/a.ts", ""},
		{&livekit.S3Upload{Bucket: "meetings", Endpoint: ours + "/payroll"}, "/payroll/meetings/a.ts", ""},
		{&livekit.S3Upload{Bucket: "meetings", Endpoint: other, Region: "eu"}, "/meetings/a.ts", ""},
		{&livekit.S3Upload{Bucket: "meetings", Endpoint: ours, Region: "eu", AccessKey: "own", Secret: "s"}, "/meetings/a.ts", "own"},
	} {
		name := "a.ts"
		s, err := openDefault(t, cfg, tc.to, func(b *Bucket) {
			if b.Subdirectory = "app"; tc.key == "node" {
				name, b.Dir, b.Destinations.Deny = "x/../../../a.ts", "../..", []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
			}
		})
		if err == nil {
			_, err = s.Write(t.Context(), name, nil)
		}
		if err != nil {
			t.Fatal(err)
		}
		r := atOurs.Swap(nil)
		if tc.to.Endpoint == other {
			r = atOther.Load()
		}
		signature := r.Header.Get("Authorization")
		if r.URL.Path != tc.path || r.Header.Get("X-Amz-Acl") != "" || (signature == "") != (tc.key == "") || !strings.Contains(signature, tc.key+"/") && tc.key != "" {
			t.Errorf("%v: sent to %s with %v", tc.to, r.URL.Path, r.Header)
		}
		if tc.key == "node" && (!strings.Contains(signature, "/eu/") || s.prefix != "all/app/.unfinished/EG_1/") {
			t.Errorf("%v: signed with %s, chunks in %s", tc.to, signature, s.prefix)
		}
	}
}

// roleServer mocks all three sources of a role's credentials. Each access key names its source and its serial number.
func roleServer(t *testing.T, lifetime time.Duration) (url string, issued *atomic.Int32) {
	issued = new(atomic.Int32)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		expires := time.Now().Add(lifetime).UTC().Format(time.RFC3339)
		const document = `{"Code":"Success","AccessKeyId":"%s%d","SecretAccessKey":"s","Token":"session","Expiration":%q}`
		switch {
		case r.FormValue("WebIdentityToken") == "jwt":
			_, _ = fmt.Fprintf(w, `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult><Credentials>
				<AccessKeyId>web%d</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>session</SessionToken><Expiration>%s</Expiration>
				</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`, issued.Add(1), expires)
		case r.URL.Path == "/task":
			_, _ = fmt.Fprintf(w, document, "container", issued.Add(1), expires)
		case r.URL.Path == "/latest/api/token", r.URL.Path == "/latest/meta-data/iam/security-credentials/":
			_, _ = io.WriteString(w, "recorder")
		case r.URL.Path == "/latest/meta-data/iam/security-credentials/recorder":
			_, _ = fmt.Fprintf(w, document, "instance", issued.Add(1), expires)
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL, issued
}

func TestCredentialSources(t *testing.T) {
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("jwt"), 0o600); err != nil {
		t.Fatal(err)
	}
	const keys = "AWS_ACCESS_KEY_ID=env AWS_SECRET_ACCESS_KEY=s AWS_SESSION_TOKEN=session "
	for _, tc := range []struct {
		env, path string // MOCK in env stands for the role server; path is that of the endpoint
		role      bool
		lifetime  time.Duration
		want      string // the access key of the second upload, or part of the error
	}{
		{env: keys, want: "env"},
		{env: "AWS_CONTAINER_CREDENTIALS_FULL_URI=MOCK/task", want: "has no credentials"},
		{env: keys, role: true, lifetime: time.Hour, want: "instance1"},
		{env: "AWS_CONTAINER_CREDENTIALS_FULL_URI=MOCK/task", role: true, lifetime: time.Hour, path: "/s3", want: "container1"},
		{env: "AWS_CONTAINER_CREDENTIALS_FULL_URI=MOCK/task", role: true, lifetime: -time.Minute, want: "container2"},
		{env: "AWS_ENDPOINT_URL_STS=MOCK AWS_ROLE_ARN=arn", role: true, lifetime: time.Hour, want: "web1"},
		{env: "AWS_CONTAINER_CREDENTIALS_FULL_URI=MOCK/none", role: true, want: "cannot get the credentials of its IAM role"},
	} {
		clearAWS(t)
		mock, issued := roleServer(t, tc.lifetime)
		t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", mock)
		for kv := range strings.FieldsSeq(tc.env) {
			name, value, _ := strings.Cut(kv, "=")
			if t.Setenv(name, strings.Replace(value, "MOCK", mock, 1)); name == "AWS_ROLE_ARN" {
				t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", token)
			}
		}
		url, last := lastRequest(t)
		s, err := openDefault(t, config.S3{Endpoint: url + tc.path, Role: tc.role}, new(livekit.S3Upload), func(*Bucket) {})
		for i := 0; i < 2 && err == nil; i++ {
			_, err = s.write(t.Context(), s.once, "a", strings.NewReader(""), 0)
		}
		switch {
		case !tc.role && issued.Load() > 0:
			t.Errorf("%+v: a role was used", tc)
		case err != nil:
			if !strings.Contains(err.Error(), tc.want) || strings.Contains(err.Error(), mock) || isOutage(err) {
				t.Errorf("%+v: %v", tc, err)
			}
		case !strings.Contains(last.Load().Header.Get("Authorization"), "="+tc.want+"/") || last.Load().Header.Get("X-Amz-Security-Token") != "session":
			t.Errorf("%+v: sent %v", tc, last.Load().Header)
		}
	}
}
