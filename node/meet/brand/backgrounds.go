package brand

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

const (
	// BackgroundsPath is followed by the position of a file in meetings.brand.backgrounds.
	BackgroundsPath = "/m/backgrounds/"
	// backgroundSizeLimit is in bytes. It fits a 4K photograph, and a page loads all backgrounds for their previews.
	backgroundSizeLimit = 5_000_000
	// sniffSize is what http.DetectContentType considers, in bytes.
	sniffSize = 512
)

// backgroundTypes leave out SVG, which can contain scripts.
var backgroundTypes = []string{"image/jpeg", "image/png", "image/webp"}

type backgroundView struct {
	URL  string `json:"url"`
	Name string `json:"name"`
}

// backgroundViewsOf leaves out the files that cannot be served.
func backgroundViewsOf(files []string) (views []backgroundView) {
	for i, file := range files {
		if _, err := checkBackground(file); err == nil {
			name := strings.TrimSuffix(filepath.Base(file), filepath.Ext(file))
			views = append(views, backgroundView{BackgroundsPath + strconv.Itoa(i), name})
		}
	}
	return views
}

// checkBackground returns the content type of a file that can be served.
func checkBackground(file string) (contentType string, err error) {
	info, err := os.Stat(file)
	switch {
	case err != nil:
		return "", err
	case !info.Mode().IsRegular():
		return "", fmt.Errorf("%s is not a file", file)
	case info.Size() > backgroundSizeLimit:
		return "", fmt.Errorf("%s is larger than %d MB", file, backgroundSizeLimit/1_000_000)
	}
	f, err := os.Open(file)
	if err != nil {
		return "", err
	}
	defer f.Close()
	head, err := io.ReadAll(io.LimitReader(f, sniffSize))
	if contentType = http.DetectContentType(head); err == nil && !slices.Contains(backgroundTypes, contentType) {
		err = fmt.Errorf("%s is not a JPEG, PNG or WebP image", file)
	}
	return contentType, err
}

func serveBackground(w http.ResponseWriter, r *http.Request, files []string) {
	i, err := strconv.Atoi(r.PathValue("index"))
	if err != nil || i < 0 || i >= len(files) {
		http.NotFound(w, r)
		return
	}
	contentType, err := checkBackground(files[i])
	if err != nil { // maille status reports it
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-cache")
	http.ServeFile(w, r, files[i])
}
