// Package attachments stores the files of a meeting's chat while the meeting runs. The page encrypts each file, and
// sends its ID and its key in a chat message, so nodes hold only ciphertext and only the message's readers can ask.
//
// Package blob keeps the copies, so nothing needs a quorum or reaches a snapshot. A file has a small record, which
// belongs to its meeting (records.go), and blocks, which belong to the file (blocks.go). A node lists the files that it
// knows (index.go), within quotas (quota.go), and learns of the others and of deletions from its peers (survey.go).
// Any node can continue an upload (upload.go). A node that serves a download keeps what it fetches, so that a file
// crosses a link once for all of that node's readers (download.go). Each node decides alone when to delete its copies
// (expiry.go).
//
// A node outside a meeting's regions relays ciphertext for its callers, but stores none.
//
// A file is on two nodes, and on each node that has served it. It survives a restart, and a lost copy is replaced. A
// node deletes its copies within two sweeps of learning that the meeting is over. While another node is unreachable, an
// empty meeting may continue there, so the deletion waits for up to 5 minutes.
package attachments

import (
	"context"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"

	"maille/mesh/filesystem"
	"maille/node/blob"
	"maille/node/cluster"
	"maille/node/config"
	"maille/node/limits/sharing"
	"maille/node/meet/activity"
	"maille/node/meet/webapi"
	"maille/node/store"
	"maille/relay/fault"
	"maille/relay/leaky"
)

const (
	// dirName is in the data directory, and contains the other two.
	dirName, recordsDirName, blocksDirName = "attachments", "records", "blocks"
	// requestTimeout is below the 15 s for which the page waits.
	requestTimeout = 12 * time.Second
	// Transfers queue for the node's rates, so without these limits on requests in progress, one participant could fill
	// those queues for all meetings. concurrencyLimit is an upload and a download in each of two tabs.
	concurrencyLimit = 4
	// sharedConcurrencyLimit is for the guests of a meeting at one address, whose downloads then delay others by 2.7 s.
	sharedConcurrencyLimit = 64
)

var (
	errOff = webapi.Fail(http.StatusConflict, "attachments_off",
		"files are turned off; an operator can set meetings.chat_file_mb")
	errTooLarge = webapi.Fail(http.StatusRequestEntityTooLarge, "attachment_too_large",
		"the file is larger than meetings.chat_file_mb allows")
	errFull = webapi.Fail(http.StatusConflict, "attachments_full",
		"there is no space for this file; delete an earlier one, or notify your administrator")
	errGone = webapi.Fail(http.StatusGone, "attachment_gone", "this file was deleted or lost; it must be sent again")
)

// Options holds what the package needs from the node.
type Options struct {
	Config  *config.Config
	Log     *slog.Logger
	Faults  *fault.Monitor
	Cluster *cluster.Cluster
	Raft    cluster.Log
	Store   *store.Store
	Blobs   *blob.Service
}

// Service is safe for concurrent use.
type Service struct {
	activity.Transient

	api             *webapi.Router
	opts            Options
	dir             string
	records, blocks *blob.Space
	index           *index
	recent          recentBlocks
	linkChanges     atomic.Uint64
	running         sharing.Pool  // requests in progress
	downloads       leaky.Limiter // in bytes
	metrics         *Metrics
	diskWarnings    leaky.Limiter
}

// New finds the files that an earlier process has left.
func New(rt *webapi.Router, o Options) *Service {
	s := &Service{api: rt, opts: o, dir: filepath.Join(o.Config.DataDir, dirName)}
	s.index = newIndex(func() (uint64, bool) { return filesystem.Free(o.Config.DataDir) })
	s.downloads.Rate, s.downloads.Burst = downloadRateOf(o.Config.BandwidthMbit), webapi.ChunkLimit
	s.running.Size = sharedConcurrencyLimit
	s.diskWarnings = leaky.Every(time.Minute)
	s.metrics = NewMetrics(s.index.writtenBytes)
	s.removeUnrecorded()
	s.openRecords()
	s.openBlocks()
	s.scan()
	s.index.updateAll("", func(f *file) { f.doubted = true })
	o.Cluster.OnChange(func(string) { s.linkChanges.Add(1) })
	return s
}

// removeUnrecorded deletes the files of a v1.4.0 that was killed, which kept their records only in memory.
func (s *Service) removeUnrecorded() {
	entries, _ := os.ReadDir(s.dir) // it may not exist
	for _, e := range entries {
		if e.Name() != recordsDirName && e.Name() != blocksDirName {
			s.noteFailure(os.RemoveAll(filepath.Join(s.dir, e.Name())))
		}
	}
}

// Metrics returns the collector that the caller must register.
func (s *Service) Metrics() *Metrics { return s.metrics }

// Serve registers the routes.
func (s *Service) Serve() {
	s.api.Meeting("POST /attachments", s.route(s.create))
	s.api.Meeting("POST /attachments/{item}", s.route(s.upload))
	s.api.Meeting("GET /attachments/{item}", s.route(s.download))
	s.api.Meeting("DELETE /attachments/{item}", s.route(s.remove))
}

// noteFailure takes the result of an operation on the disk, and reports whether it has failed.
func (s *Service) noteFailure(err error) bool {
	if err == nil || isRefusal(err) {
		return err != nil
	}
	s.metrics.count(eventDiskError)
	if s.diskWarnings.Take(s.opts.Cluster.Now()) {
		s.opts.Log.Warn("cannot read, store or delete the chat's files in data_dir", "err", err)
	}
	return true
}

// fileLimit is the operator's limit in bytes, or 0 if attachments are off.
func (s *Service) fileLimit() int64 { return s.opts.Config.Current().ChatFileBytes() }

func (s *Service) route(h webapi.Handler) webapi.Handler {
	return func(c *webapi.Call) (any, error) {
		if s.fileLimit() == 0 {
			return nil, errOff
		}
		release, full := s.running.TryTake(sharesOf(c), 1)
		if full != nil {
			return nil, webapi.ErrRateLimited
		}
		defer release()
		var cancel context.CancelFunc
		c.Ctx, cancel = context.WithTimeout(c.Ctx, requestTimeout)
		defer cancel()
		result, err := h(c)
		s.metrics.countRefusal(err)
		return result, err
	}
}

func sharesOf(c *webapi.Call) []sharing.Share {
	own, shared := c.Budgets()
	shares := []sharing.Share{{Name: "participant", Fraction: 1.0 * concurrencyLimit / sharedConcurrencyLimit, Group: own}}
	if shared != "" {
		shares = append(shares, sharing.Share{Name: "address", Fraction: 1, Group: shared})
	}
	return shares
}

// number reads a parameter that counts bytes.
func number(c *webapi.Call, name string) (int64, error) {
	n, err := strconv.ParseUint(c.R.URL.Query().Get(name), 10, 32)
	if err != nil {
		return 0, webapi.Invalid("%s must be a number of bytes", name)
	}
	return int64(n), nil
}
