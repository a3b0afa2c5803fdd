// Package brand presents the organisation that runs the service: its name, logo and links, its colour (color.go), its
// virtual backgrounds (backgrounds.go), its accessibility statement (accessibility.go) and its security.txt.
package brand

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"time"

	"maille/node/config"
	adminpb "maille/proto/admin"
)

const logoPath = "/m/logo"

// View is what the page receives. Empty fields keep their defaults.
type View struct {
	Name  string      `json:"name,omitempty"`
	Logo  string      `json:"logo,omitempty"`
	Light string      `json:"light,omitempty"` // the accent colour of that scheme
	Dark  string      `json:"dark,omitempty"`
	Links [][2]string `json:"links,omitempty"`

	Backgrounds []backgroundView `json:"backgrounds,omitempty"`
}

// ViewOf takes a validated configuration.
func ViewOf(b config.Brand) View {
	v := View{Name: b.Name, Links: b.Links(), Backgrounds: backgroundViewsOf(b.Backgrounds)}
	if b.Logo != "" {
		v.Logo = logoPath
	}
	var c color
	if _, err := fmt.Sscanf(b.Color, colorFormat, &c[0], &c[1], &c[2]); err == nil {
		v.Light, v.Dark = c.readableOn(lightGround, black).String(), c.readableOn(darkGround, white).String()
	}
	return v
}

// Serve registers the routes of the logo, the backgrounds and security.txt. Files are read for each request, so they
// can be replaced.
func Serve(mux *http.ServeMux, current func() config.Meetings) {
	mux.HandleFunc("GET "+logoPath, func(w http.ResponseWriter, r *http.Request) {
		serveLogo(w, r, current().Brand.Logo)
	})
	mux.HandleFunc("GET "+SecurityTxtPath, func(w http.ResponseWriter, r *http.Request) {
		serveSecurityTxt(w, r, current().SecurityTxt)
	})
	mux.HandleFunc("GET "+BackgroundsPath+"{index}", func(w http.ResponseWriter, r *http.Request) {
		serveBackground(w, r, current().Brand.Backgrounds)
	})
}

func serveLogo(w http.ResponseWriter, r *http.Request, file string) {
	if file == "" {
		http.NotFound(w, r)
		return
	}
	// SVG can contain scripts.
	w.Header().Set("Content-Security-Policy", "default-src 'none'; img-src data:; style-src 'unsafe-inline'; sandbox")
	w.Header().Set("Cache-Control", "no-cache")
	http.ServeFile(w, r, file)
}

// Problems reports the files that a node cannot serve, and a security.txt that is about to expire.
func Problems(node string, m config.Meetings, now time.Time) []*adminpb.Problem {
	problems := securityTxtProblems(node, m.SecurityTxt, now)
	if f, err := os.Open(cmp.Or(m.Brand.Logo, os.DevNull)); err == nil {
		_ = f.Close()
	} else {
		problems = append(problems, &adminpb.Problem{
			Node: node, Text: "the pages have no logo: " + err.Error(),
			Next: "correct meetings.brand.logo, or copy the file to this node",
		})
	}
	for _, file := range m.Brand.Backgrounds {
		if _, err := checkBackground(file); err != nil {
			problems = append(problems, &adminpb.Problem{
				Node: node, Text: "a background is not offered: " + err.Error(),
				Next: "correct meetings.brand.backgrounds, or copy the image to this node",
			})
		}
	}
	return problems
}
