package hls

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

var errUnavailable = errors.New("unavailable")

// play returns the output of each rendition of /top, with "|" between periods. Files that serve does not know contain
// their own name.
func play(ctx context.Context, serve func(name string) string) (string, error) {
	get := func(_ context.Context, u *url.URL, byteRange string, _ time.Duration) (*http.Response, error) {
		r, w := httptest.NewRequest(http.MethodGet, u.String(), nil), httptest.NewRecorder()
		r.Header.Set("Range", byteRange)
		content := serve(u.Path[1:])
		if content == "unavailable" || u.Path == "/missing" {
			return nil, errUnavailable
		}
		if content == "" {
			content = u.Path[1:] + " "
		}
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(content))
		response := w.Result()
		if response.Request = r; u.Path == "/broken" {
			response.Body = io.NopCloser(io.MultiReader(response.Body, iotest.ErrReader(errUnavailable)))
		}
		return response, nil
	}
	renditions, err := Open(ctx, get, slog.New(slog.DiscardHandler), &url.URL{Scheme: "http", Host: "cdn.test", Path: "/top"}, strings.NewReader(serve("top")))
	var out bytes.Buffer
	for _, r := range renditions {
		for err = nil; err == nil; out.WriteString("|") {
			err = r.CopyPeriod(ctx, &out)
		}
	}
	return out.String(), err
}

func encrypt(key string, iv byte, text string) string {
	block, _ := aes.NewCipher([]byte(key))
	padding := aes.BlockSize - len(text)%aes.BlockSize
	data := append([]byte(text), bytes.Repeat([]byte{byte(padding)}, padding)...)
	cipher.NewCBCEncrypter(block, append(make([]byte, 15), iv)).CryptBlocks(data, data)
	return string(data)
}

const key = "0123456789abcdef"

var playlists = []struct {
	name, top, want string
	err             error
}{
	{"BOM and CRLF", "\ufeff#EXTM3U\r\n#EXTINF:1,\r\na\r\nb\r\n#EXT-X-ENDLIST\r\n", "a b |", io.EOF},
	{"discontinuity", "#EXTM3U\n#EXT-X-MAP:URI=\"init\"\na\nb\n#EXT-X-DISCONTINUITY\nc\n#EXT-X-ENDLIST", "init a b |init c |", io.EOF},
	{"byte ranges", "#EXTM3U\n#EXT-X-BYTERANGE:2@1\nabcdefg\n#EXT-X-BYTERANGE:3\nabcdefg\n#EXT-X-ENDLIST", "bcdef|", io.EOF},
	{"keys", `#EXTM3U
#EXT-X-MEDIA-SEQUENCE:7
#EXT-X-KEY:METHOD=AES-128,URI="key"
sealed7
#EXT-X-KEY:METHOD=AES-128,URI="key",IV=0x2A
sealed42
#EXT-X-KEY:METHOD=NONE
clear
#EXT-X-ENDLIST`, "seven forty-two clear |", io.EOF},
	{"variants", `#EXTM3U
#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="a",URI="de/list"
#EXT-X-MEDIA:TYPE=AUDIO,NAME="a,DEFAULT=NO",GROUP-ID="a",DEFAULT=YES,URI="fr/list"
#EXT-X-STREAM-INF:BANDWIDTH=1,RESOLUTION=640x360,AUDIO="a"
360/list
#EXT-X-STREAM-INF:BANDWIDTH=5,CODECS="avc1,mp4a",RESOLUTION=1920x1080,AUDIO="a"
1080/list
#EXT-X-STREAM-INF:BANDWIDTH=9,RESOLUTION=3840x2160,AUDIO="a"
2160/list`, "1080/a |fr/a |", io.EOF},
	{"flaws that players tolerate", `#EXTM3U x
#EXT-X-VERSION:12
#EXT-X-START:TIME-OFFSET=0
#EXT-X-PLAYLIST-TYPE:LIVE
#EXT-X-MEDIA-SEQUENCE:1700000000000
#EXT-X-PROGRAM-DATE-TIME:today
#EXTINF:-1 name="x",init
#EXT-X-KEY:METHOD=AES-128, URI="key" ,IV=0x2A,
 sealed42
#EXT-X-ENDLIST `, "forty-two |", io.EOF},
	{"flawed variant", "#EXTM3U\n#EXT-X-MEDIA:TYPE=SUBTITLES\n#EXT-X-STREAM-INF:BANDWIDTH=1.5,FRAME-RATE=30/1\n\n# x\n1/list", "1/a |", io.EOF},
	{"two maps", "#EXTM3U\n#EXT-X-MAP:URI=\"i\"\na\n#EXT-X-DISCONTINUITY\n#EXT-X-MAP:URI=\"jkl\",BYTERANGE=\"1@1\"\nb\n#EXT-X-ENDLIST", "i a |kb |", io.EOF},
	{"gap", "#EXTM3U\na\n#EXT-X-GAP\nb\nc\n#EXT-X-ENDLIST", "a c |", io.EOF},
	{"missing and broken", "#EXTM3U\nmissing\na\nbroken\nb\nmissing\n#EXT-X-ENDLIST", "a broken b |", io.EOF},
	{"broken fragment", "#EXTM3U\n#EXT-X-MAP:URI=\"i\"\nbroken\na\nbroken\nb\n#EXT-X-ENDLIST", "i a b |", io.EOF},
	{"last period missing", "#EXTM3U\na\n#EXT-X-DISCONTINUITY\nmissing\n#EXT-X-ENDLIST", "a ||", ErrEmpty},
	{"all missing", "#EXTM3U\nmissing\n#EXT-X-ENDLIST", "|", errUnavailable},
	{"too many missing", "#EXTM3U\na\n" + strings.Repeat("missing\n", maxSkippedSegments+1) + "b\n#EXT-X-ENDLIST", "a |", errUnavailable},
	{"variant of itself", "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\ntop", "", errMalformed},
	{"DRM", "#EXTM3U\n#EXT-X-KEY:METHOD=SAMPLE-AES,URI=\"key\"\na", "", errDRM},
	{"too many segments", "#EXTM3U\n" + strings.Repeat("a\n", maxSegments+1), "", errTooLarge},
}

func TestPlaylists(t *testing.T) { synctest.Test(t, testPlaylists) }

func testPlaylists(t *testing.T) {
	for _, tt := range playlists {
		files := map[string]string{"top": tt.top, "key": key, "sealed7": encrypt(key, 7, "seven "), "sealed42": encrypt(key, 42, "forty-two ")}
		got, err := play(t.Context(), func(name string) string {
			if strings.HasSuffix(name, "/list") {
				return "#EXTM3U\na\n#EXT-X-ENDLIST"
			}
			return files[name]
		})
		if got != tt.want || err != tt.err {
			t.Errorf("%s: got %q and %v, want %q and %v", tt.name, got, err, tt.want, tt.err)
		}
	}
}

func TestLiveStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, requests := time.Now(), 0
		got, err := play(t.Context(), func(name string) string {
			if requests++; requests%5 == 0 {
				return "unavailable"
			}
			if name != "top" {
				return ""
			}
			first := 10 + int(time.Since(start)/(2*time.Second))
			list := fmt.Sprintf("#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:%d\n", first)
			for i := range 5 {
				list += fmt.Sprintln(first + i)
			}
			if first >= 13 {
				list += "#EXT-X-ENDLIST"
			}
			return list
		})
		if got != "12 13 14 15 16 17 |" || err != io.EOF || requests > 25 {
			t.Errorf("got %q and %v after %d requests", got, err, requests)
		}
	})
}

func TestReloads(t *testing.T) {
	const end, down = " #EXT-X-ENDLIST", "unavailable"
	for _, tt := range []struct {
		name     string
		versions []string // the first sequence number and the segments; the last version stays
		want     string
		err      error
	}{
		{"no segments yet", []string{"0", "0 a" + end}, "a |", io.EOF},
		{"stale cache", []string{"5 b c", "4 a b", "6 c d" + end}, "b c d |", io.EOF},
		{"restart", []string{"500 a b", down, down, down, down, "0", "0 c", "0 c d" + end}, "a b |c d |", io.EOF},
		{"new numbers", []string{"500 a b", "0 b c" + end}, "a b |c |", io.EOF},
		{"restart with the same names", []string{"0 a b c", "0 a" + end}, "a b c |a |", io.EOF},
		{"outage", []string{"0 a", down}, "a |", errUnavailable},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			loads := 0
			got, err := play(ctx, func(name string) string {
				if name != "top" {
					return ""
				}
				version := tt.versions[min(loads, len(tt.versions)-1)]
				if loads++; version == down {
					return down
				}
				return "#EXTM3U\n#EXT-X-MEDIA-SEQUENCE:" + strings.ReplaceAll(version, " ", "\n")
			})
			if got != tt.want || err != tt.err {
				t.Errorf("%s: got %q and %v", tt.name, got, err)
			}
		})
	}
}

func FuzzParse(f *testing.F) {
	for _, tt := range playlists {
		f.Add(tt.top[:min(len(tt.top), 1000)])
	}
	f.Fuzz(func(t *testing.T, text string) {
		p, err := parse([]byte(text))
		if err != nil {
			return
		}
		cutID3([]byte(text))
		for _, s := range p.segments {
			if s.iv != "" && len(s.iv) != aes.BlockSize {
				t.Fatalf("IV of %d bytes", len(s.iv))
			}
		}
	})
}
