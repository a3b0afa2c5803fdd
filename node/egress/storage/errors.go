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
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"maille/node/util/redact"
	"maille/relay/backoff"
)

var retryBackoff = backoff.Exponential{Initial: time.Second, Max: time.Minute}

// retryableCodes lists the S3 error codes that are transient despite their 4xx status.
var retryableCodes = []string{
	"RequestTimeout", "RequestTimeTooSkewed", "SlowDown", "OperationAborted", "ConditionalRequestConflict", "TooManyRequests", "Throttling", "TemporaryRedirect",
	// The store lost the parts uploaded earlier, or received them incomplete.
	"NoSuchUpload", "InvalidPart", "InvalidPartOrder", "IncompleteBody", "BadDigest", "XAmzContentSHA256Mismatch",
	// With SSE-KMS, each read and write also counts against the request quota of the KMS.
	"ThrottlingException", "KMS.ThrottlingException", "KMS.KMSInternalException",
}

// isPermanent reports whether an error is permanent. All other errors are worth retrying.
func isPermanent(err error) bool {
	if _, invalid := errors.AsType[invalidError](err); invalid || isFinal(err) || errors.Is(err, ErrTaken) {
		return true
	}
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
	if errors.As(err, &resp) || isPermanent(err) {
		return !isPermanent(err)
	}
	var (
		request     *url.Error
		name        *net.DNSError
		certificate *tls.CertificateVerificationError
	)
	switch {
	case errors.Is(err, roleError{}):
		return false
	case errors.Is(err, context.DeadlineExceeded):
		return true
	case !errors.As(err, &request), errors.As(err, &certificate), errors.Is(err, http.ErrSchemeMismatch):
		return false
	}
	return !errors.As(err, &name) || !name.IsNotFound
}

// errorCode returns the S3 error code in err, or "".
func errorCode(err error) string {
	resp, _ := errors.AsType[minio.ErrorResponse](err)
	return resp.Code
}

var (
	errNotAStore   = errors.New("received a 404 from a proxy, not from the store")
	errListTooLong = errors.New("the store lists too many chunks")
)

const wrongRegion = "s3.region does not match the bucket's region"

// advice holds the S3 error codes that are shown to API callers besides retryableCodes, and what to do about them.
var advice = map[string]string{
	"AccessDenied":                       "the access key needs the s3:PutObject permission",
	"AccountProblem":                     "the account is blocked; contact the store's provider",
	"AllAccessDisabled":                  "the bucket is blocked; contact the store's provider",
	"AuthorizationHeaderMalformed":       wrongRegion,
	"EntityTooLarge":                     "the file is larger than the store allows",
	"ExpiredToken":                       "s3.session_token is no longer valid",
	"IllegalLocationConstraintException": wrongRegion,
	"InternalError":                      "the store has failed",
	"InvalidAccessKeyId":                 "the store does not recognize s3.access_key",
	"InvalidArgument":                    "the store rejects a setting; check s3.metadata and s3.content_disposition",
	"InvalidBucketName":                  "the store does not accept the name in s3.bucket",
	"InvalidRegion":                      wrongRegion,
	"InvalidRequest":                     "the store rejects the request; check the bucket's encryption and Object Lock settings",
	"InvalidTag":                         "the store does not accept s3.tagging",
	"InvalidToken":                       "s3.session_token is no longer valid",
	"KeyTooLongError":                    "the file path is too long for the store",
	"KMS.DisabledException":              "the KMS key is disabled",
	"KMS.KMSInvalidStateException":       "the KMS key is unusable, or about to be deleted",
	"KMS.NotFoundException":              "the KMS key does not exist in the bucket's region",
	"MetadataTooLarge":                   "s3.metadata is too large for the store",
	"MethodNotAllowed":                   "check s3.endpoint",
	"NoSuchBucket":                       "the bucket does not exist; create it or correct s3.bucket",
	"NoSuchKey":                          "the object does not exist",
	"NotImplemented":                     "the store does not support the request",
	"PermanentRedirect":                  wrongRegion,
	"QuotaExceeded":                      "the bucket is full",
	"RequestTimeTooSkewed":               "the clocks of this node and the store differ too much",
	"ServiceUnavailable":                 "the store is unavailable",
	"SignatureDoesNotMatch":              "s3.secret does not match s3.access_key",
	"XMinioStorageFull":                  "the store is full",
}

// permissions says what the actions of S3.call need, by their verb. It replaces the advice for AccessDenied.
var permissions = map[string]string{
	"abort":  "the s3:ListBucketMultipartUploads and s3:AbortMultipartUpload permissions",
	"delete": "the s3:DeleteObject permission, and s3:DeleteObjectVersion in a versioned bucket",
	"list":   "the s3:ListBucket permission",
	"read":   "the s3:GetObject permission",
}

// nodeSettings adapts advice to the default bucket.
var nodeSettings = strings.NewReplacer(
	"s3.access_key", "the node's access key", "s3.secret", "the node's secret", "s3.session_token", "the node's session token",
	"s3.region", "record.s3.region", "s3.bucket", "record.s3.bucket", "s3.endpoint", "record.s3.endpoint",
)

// explainedError is an error in our own words. The text of its cause comes from the server and must not be shown.
type explainedError struct {
	text  string
	cause error
}

func (e explainedError) Error() string { return e.text }
func (e explainedError) Unwrap() error { return e.cause }

// explain describes an error of the S3 client by its status and a well-known code. The caller chose the endpoint, which
// may be any service that this node can reach, so nothing else of the response is shown.
func (s *S3) explain(action string, err error) error {
	resp, answered := errors.AsType[minio.ErrorResponse](err)
	if !answered {
		_, local := errors.AsType[*fs.PathError](err)
		switch {
		case errors.Is(err, roleError{}):
			return roleError{}
		case local, errors.Is(err, errNotAStore), errors.Is(err, errListTooLong):
			return err
		case strings.Contains(err.Error(), "Connection closed by foreign host"): // minio-go's replacement for io.EOF
			return explainedError{"the connection was closed", err}
		}
		return redact.ConnectionError(err)
	}
	hint := advice[resp.Code]
	verb, _, _ := strings.Cut(action, " ")
	switch {
	case resp.Code != "AccessDenied":
	case permissions[verb] != "":
		hint = "the access key needs " + permissions[verb]
	case s.to.Tagging != "":
		hint += ", and s3:PutObjectTagging for s3.tagging"
	}
	hint += s.encryption.advice(resp.Code)
	switch {
	case s.isDefault:
		hint = nodeSettings.Replace(hint)
	case resp.Code == "AccessDenied" && s.to.AccessKey == "":
		hint = "s3.access_key is missing; a node uses its own credentials only for the bucket and endpoint in record.s3"
	}
	switch {
	case hint != "":
		return explainedError{fmt.Sprintf("%s (status %d, %s)", hint, resp.StatusCode, resp.Code), err}
	case slices.Contains(retryableCodes, resp.Code):
		return explainedError{fmt.Sprintf("the store answered with status %d, %s", resp.StatusCode, resp.Code), err}
	}
	return explainedError{fmt.Sprintf("the server answered with status %d; check s3.endpoint and the store's log", resp.StatusCode), err}
}
