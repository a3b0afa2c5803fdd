package storage

import (
	"cmp"
	"log/slog"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"maille/node/config"
	"maille/node/limits/destination"
	"maille/proto/livekit"
)

// DefaultDir returns the node's directory for recordings.
func DefaultDir(cfg config.Config) string {
	return cmp.Or(cfg.Record.Dir, filepath.Join(cfg.DataDir, "recordings"))
}

// Default is the bucket in the node's configuration. Its credentials never leave this package, and are used only for the
// configured endpoint and bucket. A nil *Default stands for no bucket. It is safe for concurrent use.
type Default struct {
	cfg         config.S3
	at          *url.URL
	credentials *credentials.Credentials // nil if there are none
	encryption  *encryption              // nil unless record.s3.encryption is set
}

// NewDefault returns nil if cfg has no bucket. It sends no requests: the credentials of a role are fetched with dial when
// a recording first needs them.
func NewDefault(cfg config.S3, dial destination.Dial, log *slog.Logger) (*Default, error) {
	if cfg.Bucket == "" {
		return nil, nil
	}
	at, err := endpoint(cfg.Endpoint)
	if err != nil {
		return nil, err
	}
	cfg.Region = cmp.Or(cfg.Region, os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"))
	cfg.Prefix = confine(cfg.Prefix)
	encryption, err := newEncryption(cfg, log)
	if err != nil {
		return nil, err
	}
	return &Default{cfg, at, nodeCredentials(cfg, dial, log), encryption}, nil
}

// Covers reports whether a request's destination stands for the default bucket: it has no credentials, and names no other
// bucket or endpoint.
func (d *Default) Covers(to *livekit.S3Upload) bool {
	if d == nil || to == nil || to.AccessKey+to.Secret+to.SessionToken != "" || to.Bucket != "" && to.Bucket != d.cfg.Bucket {
		return false
	}
	at, err := endpoint(to.Endpoint)
	return to.Endpoint == "" || err == nil && d.hasEndpoint(at)
}

func (d *Default) hasEndpoint(at *url.URL) bool {
	return strings.EqualFold(at.Host, d.at.Host) && at.Path == d.at.Path
}

// encryptionOf returns the node's encryption setting if a bucket is the default one, whoever's credentials write to it.
// Another bucket gets nil, because its store may not know the node's key, or support encryption.
func (d *Default) encryptionOf(bucket string, at *url.URL) *encryption {
	if d == nil || bucket != d.cfg.Bucket {
		return nil
	}
	onAWS := s3utils.IsAmazonEndpoint(*at) && s3utils.IsAmazonEndpoint(*d.at) // its endpoints share bucket names
	if !onAWS && !d.hasEndpoint(at) {
		return nil
	}
	return d.encryption
}

// URL identifies the directory that the node writes to.
func (d *Default) URL() string { return d.at.JoinPath(d.cfg.Bucket, d.cfg.Prefix).String() }

// upload returns the settings for a request that d covers. The request only describes its objects. It does not even
// choose the region, which is part of the host name on AWS.
func (d *Default) upload(request *livekit.S3Upload) *livekit.S3Upload {
	out := &livekit.S3Upload{
		Endpoint: d.cfg.Endpoint, Bucket: d.cfg.Bucket, Region: d.cfg.Region, ForcePathStyle: d.cfg.ForcePathStyle,
		Tagging: request.Tagging, ContentDisposition: request.ContentDisposition, Metadata: make(map[string]string),
	}
	const userMetadata = "x-amz-meta-"
	for key, value := range request.Metadata { // minio-go would send a key such as x-amz-acl as that header
		out.Metadata[userMetadata+strings.TrimPrefix(strings.ToLower(key), userMetadata)] = value
	}
	return out
}

// confine returns a relative path that cannot leave the directory to which it is joined.
func confine(name string) string { return path.Clean("/" + name)[1:] }
