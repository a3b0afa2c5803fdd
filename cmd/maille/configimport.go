package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"maille/node/config"
	"maille/node/config/migrate"
)

// commentWidth is the column at which the comments of an imported configuration wrap.
const commentWidth = 100

func configImportCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "import FILE...",
		Short: "Convert the configuration of LiveKit's server and services",
		Long: `Print the equivalent of livekit.yaml, merged with egress.yaml, sip.yaml and ingress.yaml if you
name them. LiveKit's flags and variables, and then maille's, apply as they do for maille serve.
The output contains your secrets. For details, run:  maille help migrate`,
		Example: "  maille config import livekit.yaml --https-domain meet.example.org > /etc/maille/node.yaml",
		RunE: func(cmd *cobra.Command, args []string) error {
			in := liveKitInput(nil)
			for _, path := range takeDevValue(cmd.Flags(), args) {
				text, err := config.ReadFile(path)
				if err != nil {
					return err
				}
				if format, foreign := migrate.Detect(text); format == migrate.Native && len(foreign) == 0 && parses(path, text) {
					return fmt.Errorf("%s is already in maille's format; check it with:  maille config check %[1]s", path)
				}
				in.Files = append(in.Files, migrate.File{Path: path, Text: text})
			}
			in.Flags = liveKitFlagValues(cmd.Flags())
			if len(in.Files) == 0 && len(in.Flags) == 0 && len(migrate.Variables(in.Env)) == 0 {
				return oneArg("a file")(cmd, nil)
			}
			s, services, err := translate(in, cmd.Flags())
			if err != nil {
				return err
			}
			if len(services) > 0 && len(services) == len(in.Files) && len(s.APIKeys()) == 0 {
				s.notes = append(s.notes, migrate.Note{Outcome: migrate.Attention, Subject: "keys", Text: "the server's file is missing, so add this output to a node's configuration"})
			} else if err := s.checkAnywhere(); err != nil {
				return err
			}
			s.notes = append(s.notes, certificateNotes(s.Config)...)
			return s.print(cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	configFlags(cmd.Flags())
	liveKitFlags(cmd.Flags())
	return cmd
}

func parses(path string, text []byte) bool {
	_, err := config.Parse(path, text)
	return err == nil
}

// checkAnywhere validates the settings without looking at this machine, which may not be the node's.
func (s settings) checkAnywhere() error {
	cfg := s.Config
	if !cfg.MeshSettings() {
		advertise := "10.0.0.1" // a private address never makes a valid configuration invalid
		cfg = cfg.AsStandalone(config.Generated{Name: "node", Cluster: "maille", Region: "region", Advertise: advertise, GossipKey: make([]byte, 32)})
	} else if s.needsSTUN() {
		cfg.Advertise = exampleAddress
	}
	return s.explainWeakKeys(cfg.Check())
}

// certificateNotes warns about private keys that the packaged service may be unable to read.
func certificateNotes(cfg config.Config) (notes []migrate.Note) {
	for _, key := range []string{cfg.TURN.Key, cfg.SIP.Key} {
		if key != "" && !strings.HasPrefix(key, filepath.Dir(installedConfig)+"/") {
			notes = append(notes, migrate.Note{Outcome: migrate.Attention, Subject: key, Text: "the service runs as user maille and cannot read home directories; make sure that it can read this key and its certificate"})
		}
	}
	return notes
}

// print writes the configuration with the report as comments to out, and the report to report.
func (s settings) print(out, report io.Writer) error {
	var comments strings.Builder
	comments.WriteString("# Converted from LiveKit's configuration by maille config import. This file contains secrets.\n#\n")
	for _, n := range s.notes {
		fmt.Fprintln(report, escapeLines(n.String()))
		line := "#"
		for word := range strings.FieldsSeq(escapeLines(n.String())) {
			if len(line)+len(word) >= commentWidth {
				comments.WriteString(line + "\n")
				line = "#  "
			}
			line += " " + word
		}
		comments.WriteString(line + "\n")
	}
	if f, ok := out.(*os.File); ok && readableByAll(f) {
		fmt.Fprintln(report, "warning: the output file contains secrets and every user can read it; restrict it with:  chgrp maille FILE && chmod 640 FILE")
	}
	text := s.Text()
	if format, _ := migrate.Detect(text); format == migrate.Either { // it must not be translated a second time
		text = fmt.Appendf(text, "ports:\n  media_udp: %d\n", s.Ports.MediaUDP)
	}
	_, err := fmt.Fprintf(out, "%s\n%s", &comments, text)
	return err
}

func readableByAll(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o004 != 0
}
