package doctor

import (
	"context"
	"log/slog"
	"net/http"

	"maille/node/egress/storage"
	"maille/proto/livekit"
)

// bucketUploads only warns, because recordings work without the permissions until a node fails during an upload.
func (e *examination) bucketUploads(ctx context.Context) {
	name := e.cfg.Record.S3.Bucket
	if name == "" {
		return
	}
	if err := e.withBucket(ctx, (*storage.S3).CheckUploads); err != nil {
		e.report(Warning, "grant s3:ListBucketMultipartUploads on the bucket, and s3:AbortMultipartUpload on its objects",
			"the parts of an interrupted upload could not be deleted: %v", err)
		return
	}
	e.report(OK, "", "the node can list the unfinished uploads in bucket %s; to delete them, it also needs s3:AbortMultipartUpload", name)
}

// withBucket calls probe with the default bucket.
func (e *examination) withBucket(ctx context.Context, probe func(*storage.S3, context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	bucket, err := storage.NewDefault(e.cfg.Record.S3, e.Net.DialContext, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	s, err := storage.OpenS3(storage.Bucket{
		To: new(livekit.S3Upload), Default: bucket, Dial: e.Net.DialContext, Proxy: http.ProxyFromEnvironment,
		Resolve: e.lookupHost,
	})
	if err != nil {
		return err
	}
	defer s.Close()
	return probe(s, ctx)
}

func (e *examination) lookupHost(ctx context.Context, host string) (out []string, err error) {
	addresses, err := e.Lookup(ctx, host)
	for _, a := range addresses {
		out = append(out, a.String())
	}
	return out, err
}
