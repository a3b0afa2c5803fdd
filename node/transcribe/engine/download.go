package engine

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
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
	return download(ctx, out, pins, dir)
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
		if err := file.fetch(ctx, client, dir, p); err != nil {
			return fmt.Errorf("download %s: %w; run the command again to continue", file.url, err)
		}
		if err := file.verify(dir); err != nil {
			return errors.Join(err, os.Remove(filepath.Join(dir, file.name())))
		}
	}
	return nil
}

func (p pin) fetch(ctx context.Context, client *http.Client, dir string, done *progress) (err error) {
	file, err := os.OpenFile(filepath.Join(dir, p.name()), os.O_CREATE|os.O_WRONLY, 0o644)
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

func (p pin) verify(dir string) error {
	file, err := os.Open(filepath.Join(dir, p.name()))
	if err != nil {
		return fmt.Errorf("%w; `maille speech download` of this release creates a complete directory", err)
	}
	defer file.Close()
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
