package engine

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
)

const (
	// stallTimeout ends a download that receives nothing. A mirror may first have to fetch the file itself.
	stallTimeout = 5 * time.Minute
	megabyte     = 1e6
)

// Download stores the files for a platform such as linux/amd64 in dir, from which Install can take them.
func Download(ctx context.Context, out io.Writer, platform, dir string) error {
	pins, err := pinsFor(platform, "")
	if err != nil {
		return err
	}
	stock := takeStock(dir, pins, false)
	const advice = "free some space, or choose a directory on another disk"
	if err := requireSpace(freeSpace, dir, stock.missing-stock.staleSize, "the download", advice); err != nil {
		return err
	}
	if err := removeStale(out, stock.stale); err != nil {
		return err
	}
	err = download(ctx, out, pins, dir)
	if isDiskFull(err) {
		return fmt.Errorf("the disk of %s is full; free some space, and run the command again to continue", dir)
	}
	return err
}

// download continues where an earlier call was interrupted.
func download(ctx context.Context, out io.Writer, pins []pin, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	p := &progress{out: out}
	for _, file := range pins {
		p.total += file.size
	}
	fmt.Fprintf(out, "Downloading %.0f MB:\n%s\n", float64(p.total)/megabyte, Licences)
	client := httpclient.New(httpclient.Options{
		Proxy: http.ProxyFromEnvironment, Redirects: httpclient.AnyOrigin, NoKeepAlive: true,
	})
	for _, file := range pins {
		if err := file.store(ctx, client, dir, p); err != nil {
			return err
		}
	}
	return nil
}

// store gives a file its name only once it is verified.
func (p pin) store(ctx context.Context, client *http.Client, dir string, done *progress) error {
	complete, partial := filepath.Join(dir, p.name()), filepath.Join(dir, p.partialName())
	if p.verify(dir) == nil {
		done.add(p.size)
		return nil
	}
	if err := os.Remove(complete); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := p.fetch(ctx, client, partial, done); err != nil {
		return fmt.Errorf("download %s: %w; run the command again to continue", p.url, err)
	}
	if err := p.verifyFile(partial); err != nil {
		return errors.Join(err, os.Remove(partial))
	}
	return os.Rename(partial, complete)
}

func (p pin) fetch(ctx context.Context, client *http.Client, path string, done *progress) (err error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	have, err := file.Seek(0, io.SeekEnd)
	if err != nil || have >= p.size {
		done.add(have)
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := critical.AfterFunc(stallTimeout, func() { cancel(errors.New("the server has stopped sending")) })
	defer stall.Stop()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, p.url, nil)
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
	for w := io.NewOffsetWriter(file, have); have < p.size; stall.Reset(stallTimeout) {
		n, err := io.CopyN(w, response.Body, min(step, p.size-have))
		if err != nil {
			return err
		}
		have += n
		done.add(n)
	}
	return nil
}

func (p pin) verify(dir string) error { return p.verifyFile(filepath.Join(dir, p.name())) }

func (p pin) verifyFile(path string) error {
	const advice = "`maille speech download` of this release creates a complete directory"
	file, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("%w; %s", err, advice)
	}
	defer file.Close()
	if info, err := file.Stat(); err == nil && info.Size() != p.size {
		return fmt.Errorf("%s is incomplete or from another release: it has %d bytes instead of %d; %s", path,
			info.Size(), p.size, advice)
	}
	hash := sha256.New()
	if _, err := io.Copy(hash, file); err != nil {
		return err
	}
	if hex.EncodeToString(hash.Sum(nil)) != p.sha256 {
		return fmt.Errorf("%s is damaged or was altered: its SHA-256 is not %s; download it again", file.Name(),
			p.sha256)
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
