package config

import (
	"os"
	"path/filepath"
)

// paths returns the settings that are file or directory paths.
func (c *Config) paths() []*string {
	paths := []*string{
		&c.DataDir, &c.CertsDir, &c.HTTPS.Cert, &c.HTTPS.Key, &c.TURN.Cert, &c.TURN.Key, &c.Audit.Dir, &c.Record.Dir,
		&c.SIP.Cert, &c.SIP.Key, &c.SIP.Sentences, &c.Meetings.Brand.Logo, &c.Transcribe.EngineDir,
		&c.Transcribe.Minutes.ModelDir, &c.Audit.TLSCA, &c.Audit.TLSCert, &c.Audit.TLSKey,
	}
	for i := range c.Meetings.Brand.Backgrounds {
		paths = append(paths, &c.Meetings.Brand.Backgrounds[i])
	}
	return paths
}

// MakePathsAbsolute resolves relative paths against the working directory, for a configuration that is saved elsewhere.
func (c *Config) MakePathsAbsolute() (err error) {
	for _, p := range c.paths() {
		if *p != "" && err == nil {
			*p, err = filepath.Abs(*p)
		}
	}
	return err
}

// relativeTo resolves relative paths against dir, the directory of the configuration file. A path that only exists
// relative to the working directory is left unchanged.
func (c *Config) relativeTo(dir string) {
	for _, p := range c.paths() {
		if *p == "" || filepath.IsAbs(*p) {
			continue
		}
		resolved := filepath.Join(dir, *p)
		if !exists(resolved) && exists(*p) {
			continue
		}
		*p = resolved
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
