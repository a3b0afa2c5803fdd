package storage

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/minio/minio-go/v7"

	"maille/relay/backoff"
)

var retryBackoff = backoff.Exponential{Initial: time.Second, Max: time.Minute}

// retryableCodes lists the S3 error codes that are transient despite their 4xx status.
var retryableCodes = []string{
	"RequestTimeout", "RequestTimeTooSkewed", "SlowDown", "OperationAborted", "TooManyRequests", "Throttling", "TemporaryRedirect",
	// The store lost the parts uploaded earlier, or received them incomplete.
	"NoSuchUpload", "InvalidPart", "InvalidPartOrder", "IncompleteBody", "BadDigest", "XAmzContentSHA256Mismatch",
}

// isPermanent reports whether an error is permanent. All other errors are worth retrying.
func isPermanent(err error) bool {
	var resp minio.ErrorResponse
	if !errors.As(err, &resp) {
		var file *fs.PathError // the local source file cannot be read
		return errors.As(err, &file)
	}
	busy := resp.StatusCode == http.StatusRequestTimeout || resp.StatusCode == http.StatusTooManyRequests
	return resp.StatusCode >= 300 && resp.StatusCode < 500 && !busy && !slices.Contains(retryableCodes, resp.Code)
}

// isOutage reports whether an error may indicate a temporary outage, for a store that has not been reached yet. An
// address that does not exist or speaks the wrong protocol is treated as a configuration error.
func isOutage(err error) bool {
	var resp minio.ErrorResponse
	if errors.As(err, &resp) {
		return !isPermanent(err)
	}
	var (
		request     *url.Error
		name        *net.DNSError
		certificate *tls.CertificateVerificationError
	)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return true
	case !errors.As(err, &request), errors.As(err, &certificate), errors.Is(err, http.ErrSchemeMismatch):
		return false
	}
	return !errors.As(err, &name) || !name.IsNotFound
}

// explain adds advice on how to fix a write error.
func (s *S3) explain(err error) error {
	var resp minio.ErrorResponse
	if !errors.As(err, &resp) {
		return fmt.Errorf("bucket %s: %w", s.to.Bucket, err)
	}
	hint := ""
	switch resp.Code {
	case "AccessDenied":
		if hint = "the access key needs the s3:PutObject permission"; s.to.Tagging != "" {
			hint += ", and s3:PutObjectTagging for s3.tagging"
		}
	case "NoSuchBucket":
		hint = "the bucket does not exist; create it or correct s3.bucket"
	case "InvalidAccessKeyId":
		hint = "the store does not recognize s3.access_key"
	case "SignatureDoesNotMatch":
		hint = "s3.secret does not match s3.access_key"
	case "ExpiredToken", "InvalidToken":
		hint = "s3.session_token is no longer valid"
	case "AuthorizationHeaderMalformed", "PermanentRedirect", "InvalidRegion":
		hint = "s3.region does not match the bucket's region"
	default:
		return fmt.Errorf("bucket %s: %d %s: %w", s.to.Bucket, resp.StatusCode, resp.Code, err)
	}
	return fmt.Errorf("cannot write recording to bucket %s: %s (%w)", s.to.Bucket, hint, err)
}
