package storage

import (
	"fmt"

	"github.com/minio/minio-go/v7/pkg/s3utils"
	"golang.org/x/net/http/httpguts"

	"maille/proto/livekit"
)

// invalidError reports a setting that cannot be sent to any store.
type invalidError string

func (e invalidError) Error() string { return string(e) }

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
