package storage

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"path"
	"strings"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"maille/node/config"
)

// encryption is the server-side encryption that a node requests for its default bucket.
type encryption struct {
	setting   string // the value of record.s3.encryption
	algorithm string // the value of X-Amz-Server-Side-Encryption
	request   encrypt.ServerSide
	log       *slog.Logger
	// proven is true if the store has confirmed the encryption of a test object, and of every object since.
	proven atomic.Bool
}

// newEncryption returns nil if cfg requests no encryption.
func newEncryption(cfg config.S3, log *slog.Logger) (*encryption, error) {
	switch cfg.Encryption {
	case config.SSES3:
		return &encryption{setting: cfg.Encryption, algorithm: "AES256", request: encrypt.NewSSE(), log: log}, nil
	case config.SSEKMS:
		request, err := encrypt.NewSSEKMS(cfg.KMSKeyID, nil)
		return &encryption{setting: cfg.Encryption, algorithm: "aws:kms", request: request, log: log}, err
	}
	return nil, nil
}

// advice returns what to add to the advice for an S3 error code. e may be nil.
func (e *encryption) advice(code string) string {
	switch {
	case e == nil:
	case code == "AccessDenied" && e.setting == config.SSEKMS:
		return ", and kms:GenerateDataKey and kms:Decrypt for the KMS key"
	case code == "InvalidArgument", code == "InvalidRequest", code == "NotImplemented", code == "InternalError":
		return "; check that the store supports " + e.setting + " (record.s3.encryption), and has its key"
	}
	return ""
}

// putEncrypted stores an object, and fails unless the store confirms that it has encrypted it.
func (s *S3) putEncrypted(
	ctx context.Context, c *minio.Client, name string, r io.Reader, size int64, o minio.PutObjectOptions,
) (minio.UploadInfo, error) {
	if !s.encryption.proven.Load() {
		if err := s.proveEncryption(ctx); err != nil {
			return minio.UploadInfo{}, err
		}
	}
	return s.uploadConfirmed(ctx, c, name, r, size, o)
}

// proveEncryption writes a test object, so that a store that ignores the request never receives a meeting's content.
func (s *S3) proveEncryption(ctx context.Context) error {
	const content = "test"
	ctx = context.WithValue(ctx, conditionKey{}, nil) // the caller's condition is about another object
	name, size := s.key(path.Join(s.cfg.Dir, unfinishedDir, "encryption-check")), int64(len(content))
	info, err := s.uploadConfirmed(ctx, s.once, name, strings.NewReader(content), size, s.putOptions(name))
	if info.Key != "" {
		_ = s.remove(ctx, s.once, name, info.VersionID) // a write-only key leaves it behind
	}
	if statusCode(err) == http.StatusNotImplemented { // which would otherwise be retried as an outage
		return invalidError(err.Error())
	}
	if err == nil {
		s.encryption.proven.Store(true)
	}
	return err
}

// uploadConfirmed trusts only the responses to the upload. Reading the object back would prove nothing, because some
// stores return every X-Amz header that they were given as metadata.
func (s *S3) uploadConfirmed(
	ctx context.Context, c *minio.Client, name string, r io.Reader, size int64, o minio.PutObjectOptions,
) (minio.UploadInfo, error) {
	e := s.encryption
	o.ServerSideEncryption = e.request
	answer := &confirmation{algorithm: e.algorithm}
	info, err := s.upload(context.WithValue(ctx, confirmationKey{}, answer), c, name, r, size, o)
	if err != nil || answer.received.Load() || size == 0 { // an empty marker has nothing to encrypt
		return info, err
	}
	// The object stays, because it may have replaced the only other copy.
	e.proven.Store(false)
	e.log.Error("the store did not confirm the encryption of an object; nothing else is stored until it does",
		"bucket", s.to.Bucket, "object", name, "encryption", e.setting)
	return info, invalidError(fmt.Sprintf(
		"cannot write to bucket %s: the store did not confirm %s; enable it there, or change record.s3.encryption",
		s.to.Bucket, e.setting))
}

// confirmationKey is the context key of an upload's *confirmation. minio-go does not return the response headers.
type confirmationKey struct{}

type confirmation struct {
	algorithm string
	received  atomic.Bool
}

// noteEncryption records whether a response confirms the encryption of an upload. Stores differ in which responses of a
// multipart upload do that, so any of them counts.
func noteEncryption(r *http.Request, resp *http.Response) {
	c, ok := r.Context().Value(confirmationKey{}).(*confirmation)
	writes := r.Method == http.MethodPut || r.Method == http.MethodPost
	if ok && writes && resp.StatusCode == http.StatusOK && resp.Header.Get(encrypt.SseGenericHeader) == c.algorithm {
		c.received.Store(true)
	}
}

// DefaultEncryption reports whether the store says that the bucket encrypts new objects by itself. It writes nothing.
func (s *S3) DefaultEncryption(ctx context.Context) (enabled bool, err error) {
	err = s.call(ctx, "read the encryption settings of", func(ctx context.Context) error {
		settings, err := s.once.GetBucketEncryption(ctx, s.to.Bucket)
		enabled = err == nil && len(settings.Rules) > 0 && settings.Rules[0].Apply.SSEAlgorithm != ""
		return err
	})
	switch errorCode(err) {
	case "ServerSideEncryptionConfigurationNotFoundError":
		return false, nil
	case "AccessDenied":
		return false, explainedError{"the access key lacks the s3:GetEncryptionConfiguration permission", err}
	}
	return enabled, err
}
