package meet

import (
	"cmp"
	"fmt"
	"net/http"
	"os"

	"maille/node/config"
	"maille/node/feature"
	adminpb "maille/proto/admin"
)

// Branding gives the pages an organisation's name, logo, colour, links and backgrounds (backgrounds.go).

const logoPath = "/m/logo"

// brandView is what the page receives. Empty fields keep their defaults.
type brandView struct {
	Name  string      `json:"name,omitempty"`
	Logo  string      `json:"logo,omitempty"`
	Light string      `json:"light,omitempty"` // the accent colour of that scheme
	Dark  string      `json:"dark,omitempty"`
	Links [][2]string `json:"links,omitempty"`

	Backgrounds []backgroundView `json:"backgrounds,omitempty"`
}

// brandViewOf takes a validated configuration.
func brandViewOf(b config.Brand) brandView {
	v := brandView{Name: b.Name, Links: b.Links(), Backgrounds: backgroundViewsOf(b.Backgrounds)}
	if b.Logo != "" {
		v.Logo = logoPath
	}
	var c color
	if _, err := fmt.Sscanf(b.Color, colorFormat, &c[0], &c[1], &c[2]); err == nil {
		v.Light, v.Dark = c.readableOn(lightGround, black).String(), c.readableOn(darkGround, white).String()
	}
	return v
}

// serveLogo registers the route of the logo. The file is read for each request, so it can be replaced.
func serveLogo(d feature.Deps) {
	logo := func() string { return d.Config.Current().Meetings.Brand.Logo }
	d.HTTP.HandleFunc("GET "+logoPath, func(w http.ResponseWriter, r *http.Request) {
		name := logo()
		if name == "" {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Security-Policy", "default-src 'none'; img-src data:; style-src 'unsafe-inline'; sandbox") // SVG can contain scripts
		w.Header().Set("Cache-Control", "no-cache")
		http.ServeFile(w, r, name)
	})
	d.Problems(func() []*adminpb.Problem {
		f, err := os.Open(cmp.Or(logo(), os.DevNull))
		if err != nil {
			return []*adminpb.Problem{{Node: d.Config.Name, Text: "the pages have no logo: " + err.Error(), Next: "correct meetings.brand.logo, or copy the file to this node"}}
		}
		_ = f.Close()
		return nil
	})
}

// serveBackgrounds registers the route of the backgrounds.
func serveBackgrounds(d feature.Deps) {
	files := func() []string { return d.Config.Current().Meetings.Brand.Backgrounds }
	d.HTTP.HandleFunc("GET "+BackgroundsPath+"{index}", func(w http.ResponseWriter, r *http.Request) {
		serveBackground(w, r, files())
	})
	d.Problems(func() (problems []*adminpb.Problem) {
		for _, file := range files() {
			if _, err := checkBackground(file); err != nil {
				problems = append(problems, &adminpb.Problem{
					Node: d.Config.Name, Text: "a background is not offered: " + err.Error(),
					Next: "correct meetings.brand.backgrounds, or copy the image to this node",
				})
			}
		}
		return problems
	})
}
