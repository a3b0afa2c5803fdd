package installer

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"maille/node/util/httpclient"
	"maille/node/util/redact"
	"maille/relay/fault"
)

const (
	// stallTimeout ends a download that receives nothing. A mirror may first have to fetch the file itself.
	stallTimeout = 5 * time.Minute
	megabyte     = 1e6
)

// critical runs the timers. They only cancel a context, so a panic would be a fault of the runtime.
var critical *fault.Unit

// Download stores the files in dir, for Installation.From.
func (p Product) Download(ctx context.Context, out io.Writer, pins []Pin, dir string) error {
	stock := takeStock(dir, pins, false)
	const advice = "free some space, or choose a directory on another disk"
	if err := requireSpace(freeSpace, dir, stock.missing-stock.staleSize, "the download", advice); err != nil {
		return err
	}
	if err := removeStale(out, stock.stale); err != nil {
		return err
	}
	err := p.fetch(ctx, out, pins, dir)
	if isDiskFull(err) {
		return fmt.Errorf("the disk of %s is full; free some space, and run the command again to continue", dir)
	}
	return err
}

// fetch continues where an earlier call was interrupted.
func (p Product) fetch(ctx context.Context, out io.Writer, pins []Pin, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	done := &progress{out: out}
	for _, file := range pins {
		done.total += file.Size
	}
	fmt.Fprintf(out, "Downloading %.0f MB:\n%s\n", float64(done.total)/megabyte, p.Licences)
	client := httpclient.New(httpclient.Options{
		Proxy: http.ProxyFromEnvironment, Redirects: httpclient.AnyOrigin, NoKeepAlive: true,
	})
	for _, file := range pins {
		if err := p.store(ctx, client, file, dir, done); err != nil {
			return err
		}
	}
	return nil
}

// store gives a file its name only once it is verified.
func (p Product) store(ctx context.Context, client *http.Client, file Pin, dir string, done *progress) error {
	complete, partial := filepath.Join(dir, file.Name()), filepath.Join(dir, file.partialName())
	if p.verify(file, dir) == nil {
		done.add(file.Size)
		return nil
	}
	if err := os.Remove(complete); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := file.fetch(ctx, client, partial, done); err != nil {
		return fmt.Errorf("download %s: %w; run the command again to continue", file.URL, err)
	}
	if err := p.verifyFile(file, partial); err != nil {
		return errors.Join(err, os.Remove(partial))
	}
	return os.Rename(partial, complete)
}

func (p Pin) fetch(ctx context.Context, client *http.Client, path string, done *progress) (err error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	have, err := file.Seek(0, io.SeekEnd)
	if err != nil || have >= p.Size {
		done.add(have)
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := critical.AfterFunc(stallTimeout, func() { cancel(errors.New("the server has stopped sending")) })
	defer stall.Stop()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, p.URL, nil)
	if err != nil {
		return err
	}
	if have > 0 {
		request.Header.Set("Range", fmt.Sprintf("bytes=%d-", have))
	}
	response, err := client.Do(request)
	if err != nil {
		return redact.ConnectionError(err)
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusOK {
		have = 0
	} else if response.StatusCode != http.StatusPartialContent {
		return fmt.Errorf("the server answered %s", response.Status)
	}
	done.add(have)
	const step = 1 << 20
	for w := io.NewOffsetWriter(file, have); have < p.Size; stall.Reset(stallTimeout) {
		n, err := io.CopyN(w, response.Body, min(step, p.Size-have))
		if err != nil {
			return err
		}
		have += n
		done.add(n)
	}
	return nil
}

func (p Product) verify(want Pin, dir string) error {
	return p.verifyFile(want, filepath.Join(dir, want.Name()))
}

func (p Product) verifyFile(want Pin, path string) error {
	advice := "`" + p.command("download") + "` of this release creates a complete directory"
	file, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("%w; %s", err, advice)
	}
	defer file.Close()
	if info, err := file.Stat(); err == nil && info.Size() != want.Size {
		return fmt.Errorf("%s is incomplete or from another release: it has %d bytes instead of %d; %s", path,
			info.Size(), want.Size, advice)
	}
	hash := sha256.New()
	if _, err := io.Copy(hash, file); err != nil {
		return err
	}
	if hex.EncodeToString(hash.Sum(nil)) != want.SHA256 {
		return fmt.Errorf("%s is damaged or was altered: its SHA-256 is not %s; download it again", file.Name(),
			want.SHA256)
	}
	return nil
}

// progress prints a line for each tenth, which also suits a log file.
type progress struct {
	out         io.Writer
	done, total int64
}

func (p *progress) add(n int64) {
	before := 10 * p.done / p.total
	p.done += n
	if 10*p.done/p.total > before {
		fmt.Fprintf(p.out, "  %3d%%  %5.0f MB\n", 100*p.done/p.total, float64(p.done)/megabyte)
	}
}
