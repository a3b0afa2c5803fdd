package hls

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"maille/node/util/pause"
)

const (
	// maxBufferedSize limits a segment that is held in memory, in bytes. It holds 10 s at 50 Mbit/s.
	maxBufferedSize = 64 << 20
	keySize         = 16
	// A request is made up to maxAttempts times, and an interrupted segment is resumed for up to resumeTimeout. Waiting longer
	// would empty the buffer of a live stream.
	maxAttempts   = 3
	retryInterval = 500 * time.Millisecond
	resumeTimeout = 2 * time.Second
)

// Get is download.Client.Get.
type Get func(ctx context.Context, u *url.URL, byteRange string, resumeTimeout time.Duration) (*http.Response, error)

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

func (r *Rendition) fetchPlaylist(ctx context.Context) (*playlist, error) {
	response, err := r.request(ctx, r.url, "", 0) // a live playlist changes, so it cannot be resumed
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	list, err := read(response.Request.URL, response.Body)
	if err == nil && len(list.renditions) > 0 {
		return nil, errMalformed
	}
	return list, err
}

func (r *Rendition) request(ctx context.Context, u *url.URL, byteRange string, resumeTimeout time.Duration) (*http.Response, error) {
	for attempt := 1; ; attempt++ {
		response, err := r.get(ctx, u, byteRange, resumeTimeout)
		if err == nil || attempt == maxAttempts || !pause.For(ctx, retryInterval) {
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
	response, err := r.request(ctx, u, byteRange, resumeTimeout)
	if err != nil {
		return nil, err
	}
	if res.length > 0 && response.StatusCode != http.StatusPartialContent {
		_ = response.Body.Close()
		return nil, Error("the HLS playlist uses byte ranges, but its server does not support them")
	}
	return response.Body, nil
}

// fetch returns a whole resource, decrypted.
func (r *Rendition) fetch(ctx context.Context, res resource, sequence int64) ([]byte, error) {
	if res.key != "" && res.key != r.keyURI {
		if err := r.loadKey(ctx, res.key); err != nil {
			return nil, err
		}
	}
	body, err := r.open(ctx, res)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	data, err := readAll(body, maxBufferedSize)
	if err != nil || res.key == "" {
		return data, err
	}
	iv := []byte(res.iv)
	if len(iv) == 0 {
		iv = binary.BigEndian.AppendUint64(make([]byte, 8), uint64(sequence))
	}
	return decrypt(r.key, iv, data)
}

// copy writes a segment to a period, after the initialization section if it is the first.
func (r *Rendition) copy(ctx context.Context, to *period, s segment) (err error) {
	var init, data []byte
	if !to.started && s.init.uri != "" {
		if init, err = r.fetch(ctx, s.init, s.sequence); err != nil {
			return err
		}
	}
	var body io.ReadCloser = http.NoBody
	if s.key != "" || r.packed {
		if data, err = r.fetch(ctx, s.resource, s.sequence); err == nil && r.packed {
			data, err = to.audio.wrap(ctx, data)
		}
	} else if body, err = r.open(ctx, s.resource); err == nil {
		defer body.Close()
		if s.init.uri != "" { // unlike MPEG-TS, fragmented MP4 cannot continue after half a segment
			data, err = io.ReadAll(io.LimitReader(body, maxBufferedSize))
		}
	}
	if err == nil {
		_, err = io.Copy(to, io.MultiReader(bytes.NewReader(init), bytes.NewReader(data), body))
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
	block, err := aes.NewCipher(key)
	if err != nil {
		return errDecrypt
	}
	r.key, r.keyURI = block, uri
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
