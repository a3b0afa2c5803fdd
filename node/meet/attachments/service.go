// Package attachments stores the files of a meeting's chat while the meeting runs. The page encrypts each file, and
// sends its ID and its key in a chat message, so nodes hold only ciphertext and only the message's readers can ask.
//
// There is no index, so nothing needs a quorum or reaches a snapshot. A node keeps its copies on its disk (disk.go),
// within quotas (quota.go), and finds the others by asking all nodes (survey.go). Each chunk of an upload goes to two
// nodes (upload.go). A node that serves a download keeps what it fetches, so that a file crosses a link once for all of
// that node's readers (download.go). Transfers between nodes are paced (peers.go). Each node replaces lost copies
// (repair.go), and decides alone when to delete its own (expiry.go).
//
// A node outside a meeting's regions relays ciphertext for its callers, but stores none.
package attachments

import (
	"context"
	"log/slog"
	"net/http"
	"path/filepath"
	"strconv"
	"time"

	"maille/mesh/filesystem"
	"maille/node/cluster"
	"maille/node/config"
	"maille/node/limits/sharing"
	"maille/node/meet/webapi"
	"maille/relay/fault"
	"maille/relay/leaky"
)

const (
	// dirName is in the data directory.
	dirName = "attachments"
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
}

// Service is safe for concurrent use.
type Service struct {
	api          *webapi.Router
	opts         Options
	disk         *disk
	peers        *peers
	surveys      surveys
	running      sharing.Pool  // requests in progress
	downloads    leaky.Limiter // in bytes
	metrics      *Metrics
	diskWarnings leaky.Limiter
	lapsed       map[string]bool // the attachments whose meeting the last Sweep found over
}

// New deletes what an earlier process has left, and registers the calls between nodes.
func New(rt *webapi.Router, o Options) *Service {
	s := &Service{api: rt, opts: o, disk: newDisk(filepath.Join(o.Config.DataDir, dirName), filesystem.Free)}
	s.downloads.Rate, s.downloads.Burst = downloadRateOf(o.Config.BandwidthMbit), webapi.ChunkLimit
	s.running.Size = sharedConcurrencyLimit
	s.diskWarnings = leaky.Every(time.Minute)
	s.metrics = NewMetrics(s.disk.usedBytes.Load)
	s.peers = &peers{cluster: o.Cluster, region: o.Config.Region, metrics: s.metrics}
	s.Erase()
	s.servePeers()
	return s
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

// Erase deletes all of this node's copies.
func (s *Service) Erase() { s.logFailure(s.disk.erase()) }

func (s *Service) logFailure(err error) {
	if err != nil {
		s.metrics.count(eventDiskError)
		s.opts.Log.Warn("cannot delete the chat's files from data_dir", "err", err)
	}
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
