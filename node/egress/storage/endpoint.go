package storage

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"

	"maille/node/util/redact"
)

const (
	// defaultEndpoint is used if the request specifies no endpoint.
	defaultEndpoint = "https://s3.amazonaws.com"
	// defaultRegion is used if the request specifies no region.
	defaultRegion = "us-east-1"
)

// endpoint returns the URL of an S3 store.
func endpoint(text string) (*url.URL, error) {
	if text == "" {
		text = defaultEndpoint
	} else if !strings.Contains(text, "://") {
		text = "https://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || u.RawQuery != "" {
		return nil, fmt.Errorf("s3.endpoint %q is not a valid URL; use a form such as https://s3.example.org", redact.URL(text))
	}
	u.Path = strings.TrimRight(u.Path, "/")
	return &url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}, nil
}

// resolveTimeout limits the DNS lookup that checks whether a store has per-bucket host names.
const resolveTimeout = 2 * time.Second

// virtual reports whether to use virtual-hosted-style addressing. As in the AWS SDKs, it is not used with an IP
// address, or for a bucket name that contains a dot, which the store's certificate would not cover. Many stores have no
// per-bucket host names, and requests rarely say so; path-style addressing is used for those too.
func virtual(cfg Bucket, at *url.URL) bool {
	if cfg.To.ForcePathStyle || net.ParseIP(at.Hostname()) != nil || at.Scheme == "https" && strings.Contains(cfg.To.Bucket, ".") {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), resolveTimeout)
	defer cancel()
	_, err := cfg.Resolve(ctx, cfg.To.Bucket+"."+at.Hostname())
	return err == nil || s3utils.IsAmazonEndpoint(*at) // AWS supports it even if DNS is down
}

// prefixTransport sends requests to a store whose endpoint has a path, which minio-go does not support. It signs the
// requests itself, because the signature covers the path.
type prefixTransport struct {
	http.RoundTripper
	credentials  *credentials.Credentials
	region, path string
}

// RoundTrip implements http.RoundTripper.
func (b prefixTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	key, err := b.credentials.GetWithContext(&credentials.CredContext{Context: r.Context()})
	if err != nil {
		if r.Body != nil {
			_ = r.Body.Close()
		}
		return nil, err
	}
	r = r.Clone(r.Context())
	r.URL.Path = b.path + r.URL.Path
	r.URL.RawPath = s3utils.EncodePath(r.URL.Path)
	r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	return b.RoundTripper.RoundTrip(signer.SignV4(*r, key.AccessKeyID, key.SecretAccessKey, key.SessionToken, b.region))
}

// newClient returns a client that attempts each request up to tries times.
func (s *S3) newClient(creds *credentials.Credentials, tries int) (*minio.Client, error) {
	o := &minio.Options{
		Creds: creds, Secure: s.at.Scheme == "https", Region: s.to.Region, Transport: s.transport, BucketLookup: minio.BucketLookupPath, MaxRetries: tries,
	}
	if s.virtual {
		o.BucketLookup = minio.BucketLookupDNS
	}
	if s.at.Path != "" {
		o.Region = cmp.Or(o.Region, defaultRegion)
		o.Transport = prefixTransport{s.transport, creds, o.Region, s.at.Path}
		o.Creds = credentials.New(&credentials.Static{Value: credentials.Value{SignerType: credentials.SignatureAnonymous}})
	}
	return minio.New(s.at.Host, o)
}
