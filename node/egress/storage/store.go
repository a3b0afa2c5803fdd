// Package storage stores recordings: the chunks while a recording is in progress, and the final file. Disk uses a local
// directory, S3 uses a bucket that all nodes can reach, and Copied keeps the chunks in both.
//
// # Encryption
//
// With record.s3.encryption, each write to the default bucket requests server-side encryption, and fails unless the
// store confirms it (encryption.go). The ETag of such an object is not its MD5 hash, so ETags must stay opaque.
//
// A node first writes a small test object, and uploads nothing else if that is not confirmed. A 500, as from a store
// without its key, counts as an outage: the recording starts, and its chunks wait on the disk. If a later write is not
// confirmed, the node logs the object's name, because it may be unencrypted. The setting also covers a request that names
// the default bucket and endpoint with its own credentials. It cannot cover other buckets, because LiveKit's S3Upload has
// no field for it.
//
// # After a takeover
//
// A node that has lost a recording may not know it, or may resume an upload after a freeze.
//
//   - Chunks are idempotent, because each job has its own names. So are files whose name depends on their content.
//   - On a disk, a node only replaces a file whose name it has reserved itself.
//   - In a bucket, the file with the requested name is conditional and reconciled (offer.go). Markers among the chunks
//     say which versions nodes are writing or have written (versions.go). A version never replaces one that is known to
//     hold more, and chunks stay while another node's upload is pending. If the store ignores If-Match and
//     If-None-Match, such an upload can still land on a better version, and package egress then rebuilds that.
//   - Deletion is conditional: Retire deletes the chunks that it is given, unless a new marker has appeared.
//
// The markers need a store that lists an object once it has acknowledged it.
//
// # Unfinished uploads
//
// The parts of a multipart upload stay in the bucket if its node crashes, and no listing of objects shows them. So each
// such upload has a marker until it ends (uploads.go), and a deletion fails until it has aborted the marked uploads.
// Credentials that cannot abort an upload therefore only cause an error if one was interrupted.
//
// A failed deletion does not fail the recording, and is retried for at least 7 days. If the credentials cannot read,
// list and delete chunks, or Object Lock retains them, the chunks stay on the recording node's disk.
package storage

import (
	"context"
	"errors"
	"io"
	"strings"
)

// Store holds chunks.
type Store interface {
	// Put writes or replaces a chunk.
	Put(ctx context.Context, name string, data []byte) error
	// List returns the names of all chunks, in order.
	List(ctx context.Context) ([]string, error)
	// Get returns fs.ErrNotExist for a chunk that does not exist.
	Get(ctx context.Context, name string) (io.ReadCloser, error)
}

// Placed says where a finished file is.
type Placed struct{ Filename, Location string }

// isMarker reports whether a name among the chunks is not that of a chunk.
func isMarker(name string) bool { return strings.HasPrefix(name, ".") }

// ErrUnavailable is returned when a store did not respond before the caller stopped waiting. The operation may succeed
// later.
var ErrUnavailable = errors.New("the storage is not available")
