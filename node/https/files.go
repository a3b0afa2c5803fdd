package https

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"time"

	"maille/node/https/certificate"
)

// fileCheckInterval is how often certificate files are checked while no client connects, so that the metrics and the log
// stay current.
const fileCheckInterval = time.Minute

// files provides a certificate that the operator maintains.
type files struct {
	*certificate.Files
	name    string
	section string // of the configuration: https or turn
	log     *slog.Logger
}

func loadFiles(name, section, cert, key string, log *slog.Logger) (*files, error) {
	f, err := certificate.Load(cert, key, log)
	if err != nil {
		return nil, fmt.Errorf("%[1]s.cert and %[1]s.key: %[2]w; set them to the PEM files of a certificate and its private key, or remove both", section, err)
	}
	return &files{Files: f, name: name, section: section, log: log}, nil
}

func (f *files) get() *tls.Certificate {
	c, _ := f.Get(nil)
	return c
}

func (f *files) status() status {
	c, err := f.Current()
	s := status{name: f.name, leaf: c.Leaf, next: fmt.Sprintf("replace the files that %[1]s.cert and %[1]s.key name; no restart is needed", f.section)}
	if err != nil {
		s.failure = "its new files cannot be used: " + err.Error()
	}
	return s
}

func (f *files) maintain(ctx context.Context) {
	for logged := ""; ; {
		f.get()
		p := f.status().problem(time.Now())
		if p != nil && p.Text != logged {
			f.log.Warn("certificate problem", "problem", p.Text, "next", p.Next)
		}
		logged = p.GetText()
		select {
		case <-time.After(fileCheckInterval):
		case <-ctx.Done():
			return
		}
	}
}
