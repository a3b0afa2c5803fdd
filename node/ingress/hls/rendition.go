package hls

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"
)

const (
	// maxBufferedSize limits an encrypted segment, which is decrypted in memory, in bytes. It holds 10 s at 50 Mbit/s.
	maxBufferedSize = 64 << 20
	keySize         = 16
	// liveDistance is the number of segments from the end at which a live stream starts (RFC 8216 section 6.3.3).
	liveDistance = 3
	// A live playlist is reloaded after half of its target duration (RFC 8216 section 6.3.4), within these limits.
	minReloadInterval = 500 * time.Millisecond
	maxReloadInterval = 5 * time.Second
	// A request is made up to maxAttempts times, so that one failure of a CDN does not end a stream of hours.
	maxAttempts   = 3
	retryInterval = 500 * time.Millisecond
)

// Get requests a URL, or the range of it in a Range header. It fails unless the status is 200 or 206.
type Get func(ctx context.Context, u *url.URL, byteRange string) (*http.Response, error)

// Rendition follows one media playlist. It is not safe for concurrent use.
type Rendition struct {
	get  Get
	url  *url.URL
	list *playlist
	next int64 // sequence number

	keyURI string
	key    cipher.Block
}

// Open reads the playlist at u from body, and returns the renditions to play: one, or video followed by audio.
func Open(ctx context.Context, get Get, u *url.URL, body io.Reader) ([]*Rendition, error) {
	top, err := read(u, body)
	if err != nil {
		return nil, err
	}
	renditions := []*Rendition{{get: get, url: u, list: top}}
	if len(top.variants) > 0 {
		renditions = nil
		for _, uri := range top.choose() {
			r := &Rendition{get: get}
			if r.url, err = u.Parse(uri); err != nil {
				return nil, errMalformed
			}
			if err := r.reload(ctx); err != nil {
				return nil, err
			}
			renditions = append(renditions, r)
		}
	}
	for _, r := range renditions {
		if s := r.list.segments; !r.list.ended && len(s) > liveDistance {
			r.next = s[len(s)-liveDistance].sequence
		}
	}
	return renditions, nil
}

func read(base *url.URL, body io.Reader) (*playlist, error) {
	text, err := readAll(body, maxPlaylistSize)
	if err != nil {
		return nil, err
	}
	p, err := parse(text)
	if err == nil {
		p.base = base
	}
	return p, err
}

func readAll(r io.Reader, limit int64) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(r, limit+1))
	if int64(len(b)) > limit {
		return nil, errTooLarge
	}
	return b, err
}

// HasTimestamps reports whether the segments are in a container. Packed audio (RFC 8216 section 3.4) is not, and ffmpeg
// counts its time from 0.
func (r *Rendition) HasTimestamps() bool {
	if len(r.list.segments) == 0 {
		return true
	}
	name, _, _ := strings.Cut(r.list.segments[0].uri, "?")
	return !slices.Contains([]string{".aac", ".mp3", ".ac3", ".ec3"}, path.Ext(name))
}

// CopyPeriod writes segments to w for as long as they continue one another. After a discontinuity it returns nil, and
// the next call needs a new demuxer. It returns io.EOF after the last segment.
func (r *Rendition) CopyPeriod(ctx context.Context, w io.Writer) error {
	var previous *segment
	for {
		s, err := r.await(ctx)
		switch {
		case err != nil:
			return err
		case previous != nil && (s.discontinuity || s.init != previous.init || s.sequence != r.next):
			return nil
		case previous == nil && s.init.uri != "":
			if err := r.copy(ctx, w, s.init, s.sequence); err != nil {
				return err
			}
		}
		if err := r.copy(ctx, w, s.resource, s.sequence); err != nil {
			return err
		}
		previous, r.next = &s, s.sequence+1
	}
}

// await returns the next segment, or the oldest one if the next has already left the playlist.
func (r *Rendition) await(ctx context.Context) (segment, error) {
	for reloaded := false; ; reloaded = true {
		if i := slices.IndexFunc(r.list.segments, func(s segment) bool { return s.sequence >= r.next }); i >= 0 {
			return r.list.segments[i], nil
		}
		if r.list.ended {
			return segment{}, io.EOF
		}
		if reloaded {
			if err := sleep(ctx, min(max(r.list.targetDuration/2, minReloadInterval), maxReloadInterval)); err != nil {
				return segment{}, err
			}
		}
		if err := r.reload(ctx); err != nil {
			return segment{}, err
		}
	}
}

func (r *Rendition) reload(ctx context.Context) error {
	response, err := r.request(ctx, r.url, "")
	if err != nil {
		return err
	}
	defer response.Body.Close()
	list, err := read(response.Request.URL, response.Body)
	if err != nil {
		return err
	}
	if len(list.variants) > 0 {
		return errMalformed
	}
	r.list = list
	return nil
}

func (r *Rendition) request(ctx context.Context, u *url.URL, byteRange string) (*http.Response, error) {
	for attempt := 1; ; attempt++ {
		response, err := r.get(ctx, u, byteRange)
		if err == nil || attempt == maxAttempts || sleep(ctx, retryInterval) != nil {
			return response, err
		}
	}
}

func (r *Rendition) open(ctx context.Context, res resource) (io.ReadCloser, error) {
	u, err := r.list.base.Parse(res.uri)
	if err != nil {
		return nil, errMalformed
	}
	byteRange := ""
	if res.length > 0 {
		byteRange = fmt.Sprintf("bytes=%d-%d", res.offset, res.offset+res.length-1)
	}
	response, err := r.request(ctx, u, byteRange)
	if err != nil {
		return nil, err
	}
	if res.length > 0 && response.StatusCode != http.StatusPartialContent {
		_ = response.Body.Close()
		return nil, Error("the HLS playlist uses byte ranges, but its server does not support them")
	}
	return response.Body, nil
}

func (r *Rendition) copy(ctx context.Context, w io.Writer, res resource, sequence int64) error {
	if res.key != "" && res.key != r.keyURI {
		if err := r.loadKey(ctx, res.key); err != nil {
			return err
		}
	}
	body, err := r.open(ctx, res)
	if err != nil {
		return err
	}
	defer body.Close()
	if res.key == "" {
		_, err := io.Copy(w, body)
		return err
	}
	data, err := readAll(body, maxBufferedSize)
	if err != nil {
		return err
	}
	iv := []byte(res.iv)
	if len(iv) == 0 {
		iv = binary.BigEndian.AppendUint64(make([]byte, 8), uint64(sequence))
	}
	if data, err = decrypt(r.key, iv, data); err == nil {
		_, err = w.Write(data)
	}
	return err
}

const errDecrypt = Error("an HLS segment cannot be decrypted with the key that the playlist names")

func (r *Rendition) loadKey(ctx context.Context, uri string) error {
	body, err := r.open(ctx, resource{uri: uri})
	if err != nil {
		return err
	}
	defer body.Close()
	key, err := readAll(body, keySize)
	if err != nil {
		return err
	}
	if r.key, err = aes.NewCipher(key); err != nil {
		return errDecrypt
	}
	r.keyURI = uri
	return nil
}

// decrypt decrypts in place, and removes the PKCS #7 padding.
func decrypt(key cipher.Block, iv, data []byte) ([]byte, error) {
	if len(data) == 0 || len(data)%aes.BlockSize != 0 {
		return nil, errDecrypt
	}
	cipher.NewCBCDecrypter(key, iv).CryptBlocks(data, data)
	padding := int(data[len(data)-1])
	if padding == 0 || padding > aes.BlockSize {
		return nil, errDecrypt
	}
	return data[:len(data)-padding], nil
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
