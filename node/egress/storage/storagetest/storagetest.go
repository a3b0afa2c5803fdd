// Package storagetest adds server-side encryption to a mock bucket.
package storagetest

import (
	"net/http"
	"testing"
)

const (
	algorithmHeader = "X-Amz-Server-Side-Encryption"
	keyHeader       = "X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id"
)

// RequireEncryption fails the test if a request creates an object without this algorithm and KMS key, or if a read or a
// part has them, which Amazon S3 rejects. It confirms the encryption in the response.
func RequireEncryption(t testing.TB, algorithm, key string, bucket http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		got := [2]string{r.Header.Get(algorithmHeader), r.Header.Get(keyHeader)}
		var want [2]string
		switch multipart := r.URL.Query().Has("uploadId"); {
		case r.Method == http.MethodPost && multipart: // minio-go repeats them here, except for Amazon S3
			want = got
		case r.Method == http.MethodPut && !multipart, r.URL.Query().Has("uploads") && r.Method == http.MethodPost:
			want = [2]string{algorithm, key}
			w.Header().Set(algorithmHeader, algorithm)
		}
		if got != want {
			t.Errorf("%s %s requests encryption %q, want %q", r.Method, r.URL, got, want)
		}
		bucket.ServeHTTP(w, r)
	})
}
