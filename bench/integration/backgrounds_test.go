package integration

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"maille/node/config"
)

func TestOrganisationBackgrounds(t *testing.T) {
	const png, webp = "\x89PNG\r\n\x1a\n", "RIFF\x00\x00\x00\x00WEBPVP8 "
	dir := t.TempDir()
	var files []string
	for _, f := range [][2]string{
		{"missing.jpg", ""},
		{"Town hall.png", png},
		{"script.png", "<svg/>"},
		{"large.png", png + strings.Repeat("x", 5_000_000)},
		{"Park v1.2.webp", webp},
	} {
		files = append(files, filepath.Join(dir, f[0]))
		if f[1] != "" {
			check(t, os.WriteFile(filepath.Join(dir, f[0]), []byte(f[1]), 0o600))
		}
	}
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 11911, 0, func(cfg *config.Config) {
			cfg.Meetings.Enabled, cfg.Meetings.Brand.Backgrounds = true, files
		}, "paris")
		_, session := c.get("paris", "/m/api/session")
		wantText(t, session, `"backgrounds":[{"url":"/m/backgrounds/1","name":"Town hall"},`+
			`{"url":"/m/backgrounds/4","name":"Park v1.2"}]`)
		for index, want := range map[string]string{
			"0": "", "1": png, "2": "", "3": "", "4": webp, "5": "", "-1": "", "x": "",
		} {
			status, body := c.get("paris", "/m/backgrounds/"+index)
			if want == "" && status != http.StatusNotFound || want != "" && body != want {
				t.Errorf("background %s: %d %.20q", index, status, body)
			}
		}
		problems := c.Status("paris").String()
		for _, want := range []string{"missing.jpg", "script.png is not a JPEG", "large.png is larger than 5 MB"} {
			wantText(t, problems, want)
		}
	})
}
