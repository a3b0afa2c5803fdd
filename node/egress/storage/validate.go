package storage

import (
	"errors"
	"fmt"
	"net/url"

	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/tags"
	"golang.org/x/net/http/httpguts"

	"maille/proto/livekit"
)

// invalidError reports a setting that cannot be sent to any store.
type invalidError string

func (e invalidError) Error() string { return string(e) }

// CheckTagging returns an error if a request's tags cannot be sent. minio-go silently drops all tags if it rejects one.
func CheckTagging(tagging string) error {
	parsed, err := parseTagging(tagging)
	if err != nil {
		return err
	}
	if _, err := tags.NewTags(parsed, true); err != nil {
		return errors.New("s3.tagging is invalid; use at most 10 tags, with keys of 1 to 128 and values of up to 256 characters " +
			"from ASCII letters, digits, spaces and + - = . _ : / @")
	}
	return nil
}

func parseTagging(tagging string) (map[string]string, error) {
	values, err := url.ParseQuery(tagging)
	if err != nil {
		return nil, fmt.Errorf("s3.tagging %q is not of the form a=b&c=d", tagging)
	}
	out := make(map[string]string)
	for key := range values {
		out[key] = values.Get(key)
	}
	return out, nil
}

// checkUpload returns an invalidError if an object cannot be written with these settings. net/http rejects an invalid
// header too, but its error cannot be told from an outage.
func checkUpload(to *livekit.S3Upload, name string) error {
	if err := s3utils.CheckValidBucketName(to.Bucket); err != nil {
		return invalidError(fmt.Sprintf("s3.bucket %q is invalid: %v", to.Bucket, err))
	}
	if err := s3utils.CheckValidObjectName(name); err != nil {
		return invalidError(fmt.Sprintf("the file path is invalid: %v", err))
	}
	for _, header := range []struct{ field, value string }{
		{"access_key", to.AccessKey}, {"session_token", to.SessionToken}, {"region", to.Region}, {"content_disposition", to.ContentDisposition},
	} {
		if !httpguts.ValidHeaderFieldValue(header.value) {
			return invalidError("s3." + header.field + " must not contain line breaks or other control characters")
		}
	}
	for key, value := range to.Metadata {
		if !httpguts.ValidHeaderFieldName(key) {
			return invalidError(fmt.Sprintf("s3.metadata has the key %q, which is not a valid HTTP header name", key))
		}
		if !httpguts.ValidHeaderFieldValue(value) {
			return invalidError(fmt.Sprintf("s3.metadata[%q] must not contain line breaks or other control characters", key))
		}
	}
	return nil
}
