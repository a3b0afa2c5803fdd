package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"maille/node/config"
	"maille/node/config/migrate"
	"maille/node/standalone"
	"maille/node/util/publicip"
)

// settings is a configuration as the operator wrote it, in either format. It has not been completed or validated.
type settings struct {
	config.Config
	notes      []migrate.Note
	translated bool // from LiveKit's format
	redis      migrate.Redis
}

// loadConfig returns the validated configuration of the node on this machine.
func loadConfig(file string, flags *pflag.FlagSet) (config.Config, error) {
	s, err := readSettings(file, flags)
	if err != nil {
		return s.Config, err
	}
	return s.complete(context.Background())
}

// readSettings reads the file, the environment and the flags, which may be nil.
func readSettings(file string, flags *pflag.FlagSet) (settings, error) {
	in := liveKitInput(flags)
	file = cmp.Or(file, in.Env[config.FileEnv])
	// The container image passes installedConfig by default, also to those who configure it with LiveKit's variables.
	if _, err := os.Stat(file); file == installedConfig && errors.Is(err, fs.ErrNotExist) && len(migrate.Variables(in.Env)) > 0 {
		file = ""
	}
	f := migrate.File{Path: file}
	if file != "" {
		var err error
		if f.Text, err = config.ReadFile(file); err != nil {
			return settings{}, err
		}
		in.Files = []migrate.File{f}
	}
	return readEither(f, in, flags)
}

// readEither decides on the format and reads it.
func readEither(f migrate.File, in migrate.Input, flags *pflag.FlagSet) (settings, error) {
	cfg, err := readNative(f, flags)
	format, foreign := migrate.Detect(f.Text)
	switch {
	case format == migrate.LiveKit, format == migrate.Either && meantForLiveKit(f, in, cfg):
		s, services, err := translate(in, flags)
		if len(services) > 0 {
			err = fmt.Errorf("%s configures one of LiveKit's services, which are built into the node; merge it with the server's file:  maille config import livekit.yaml %[1]s", f.Path)
		}
		return s, err
	case format == migrate.Either && err != nil && f.Path != "" && !errors.Is(err, config.ErrDropped):
		// The keys are common to both formats, but a value may be spelled as only LiveKit allows.
		if s, _, err := translate(in, flags); err == nil {
			return s, nil
		}
	case len(foreign) > 0 && err != nil:
		err = fmt.Errorf("%w\nLiveKit's settings (%s) cannot be mixed with maille's in one file; convert LiveKit's file with:  maille config import FILE", err, strings.Join(foreign, ", "))
	}
	if err != nil {
		return settings{Config: cfg}, err
	}
	return withLiveKitFlags(cfg, in)
}

// meantForLiveKit decides on a configuration whose file is absent or valid in both formats. native is how we read it.
func meantForLiveKit(f migrate.File, in migrate.Input, native config.Config) bool {
	if native.Validate() == nil {
		return false // a complete native configuration
	}
	bind, _ := netip.ParseAddr(native.Bind)
	return len(liveKitOnlyFlags(in)) > 0 ||
		len(migrate.Variables(in.Env)) > 0 && (in.Env["MAILLE_KEYS"] == "" || in.Env[migrate.BodyEnv] != "") ||
		native.Dev && in.Flags["dev"] != "" && !(bind.IsLoopback() && len(native.Keys) > 0) ||
		strings.Contains(strings.ToLower(filepath.Base(f.Path)), "livekit")
}

func readNative(f migrate.File, flags *pflag.FlagSet) (config.Config, error) {
	cfg, err := config.LoadText(f.Path, f.Text)
	if err != nil {
		return cfg, err
	}
	return cfg, applyFlags(&cfg, flags)
}

// withLiveKitFlags applies the flags for keys and the node's address to a native configuration. Variables apply only if
// it has no keys, since it could not start otherwise.
func withLiveKitFlags(cfg config.Config, in migrate.Input) (settings, error) {
	s, keys := settings{Config: cfg}, in
	keys.Files, keys.Flags, keys.Env = nil, map[string]string{}, map[string]string{}
	for _, name := range liveKitOnlyFlags(in) {
		if _, shared := sharedFlagHelp[name]; !shared {
			return s, fmt.Errorf("--%s only applies to LiveKit's configuration, and this is maille's own; for its flags, run:  maille serve --help", name)
		}
		keys.Flags[name] = in.Flags[name]
	}
	ignored := migrate.Variables(in.Env)
	if i := slices.Index(ignored, "LIVEKIT_KEYS"); i >= 0 && len(cfg.APIKeys()) == 0 {
		keys.Env[ignored[i]] = in.Env[ignored[i]]
		ignored = slices.Delete(ignored, i, i+1)
	}
	if len(ignored) > 0 {
		s.notes = []migrate.Note{{Outcome: migrate.Attention, Subject: strings.Join(ignored, ", "), Text: "ignored, because the configuration is maille's own"}}
	}
	r, err := migrate.Translate(keys)
	if err == nil && r.Config.Keys != nil {
		err = s.Set("keys", "LiveKit's keys", r.Config.Keys)
	}
	if err == nil && r.Config.Advertise != "" {
		err = s.Set("advertise", "--node-ip", r.Config.Advertise)
	}
	if err == nil && r.Config.AdvertiseExtra != nil {
		err = s.Set("advertise_extra", "--node-ip", r.Config.AdvertiseExtra)
	}
	return s, err
}

// translate reads LiveKit's configuration, and applies our variables and flags on top of it.
func translate(in migrate.Input, flags *pflag.FlagSet) (s settings, services []string, err error) {
	r, err := migrate.Translate(in)
	s = settings{Config: r.Config, notes: r.Notes, translated: true, redis: r.Redis}
	if err != nil {
		return s, r.Services, fmt.Errorf("cannot use LiveKit's configuration (see: maille help migrate):\n%w", err)
	}
	// --dev has been translated, and so has a --bind that is not one specific address.
	done := []string{"dev"}
	if ip, err := netip.ParseAddr(in.Flags["bind"]); err != nil || ip.IsUnspecified() {
		done = append(done, "bind")
	} else if slices.Equal(s.SignalBind, []string{ip.String()}) {
		s.SignalBind = nil
	}
	err = cmp.Or(s.SetEnv(os.Environ()), applyFlags(&s.Config, flags, done...))
	// Built-in HTTPS replaces the proxy that terminated TLS for TURN.
	if t := &s.TURN; s.HTTPS.Domain != "" && *t == r.Config.TURN && t.TLS != 0 && (t.ExternalTLS || t.Cert == "") {
		t.TLS, t.ExternalTLS = s.HTTPS.Port, false
		s.notes = append(s.notes, migrate.Note{Outcome: migrate.Attention, Subject: "turn.tls_port", Text: "TURN over TLS moves to the HTTPS port; stop the proxy on that port, and point " + t.Domain + " at this machine"})
	}
	if ip, _ := netip.ParseAddr(s.Bind); ip.IsLoopback() && !s.Dev && in.Flags["bind"] != "" {
		s.notes = append(s.notes, migrate.Note{Outcome: migrate.Attention, Subject: "--bind", Text: "also applies to media, unlike in LiveKit, so only this machine can join; behind a proxy, use --signal-bind"})
	}
	return s, r.Services, err
}

func liveKitInput(flags *pflag.FlagSet) migrate.Input {
	in := migrate.Input{Flags: liveKitFlagValues(flags), Env: make(map[string]string), ReadFile: config.ReadFile}
	for _, kv := range os.Environ() {
		name, value, _ := strings.Cut(kv, "=")
		in.Env[name] = value
	}
	in.Dir, _ = os.Getwd()            // without it, relative paths stay relative
	interfaces, _ := net.Interfaces() // without them, a filter matches nothing and is reported
	for _, i := range interfaces {
		addrs, _ := i.Addrs()
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil && i.Flags&net.FlagUp != 0 {
				in.Addresses = append(in.Addresses, migrate.Address{Interface: i.Name, IP: p.Addr()})
			}
		}
	}
	return in
}

// exampleAddress stands for a public address that is not known yet (RFC 5737).
const exampleAddress = "192.0.2.1"

func (s settings) needsSTUN() bool { return s.Advertise == "" && len(s.AdvertiseSTUN) > 0 }

// completeOffline is like complete, but asks no STUN server.
func (s settings) completeOffline(ctx context.Context) (config.Config, error) {
	if s.needsSTUN() {
		s.Advertise = exampleAddress
	}
	cfg, err := standalone.Complete(ctx, s.Config)
	if err != nil {
		return cfg, err
	}
	return cfg, s.explainWeakKeys(cfg.Validate())
}

// complete adds what the node determines for itself, and validates the result.
func (s settings) complete(ctx context.Context) (config.Config, error) {
	cfg, err := s.completeOffline(ctx)
	if err != nil || !s.needsSTUN() {
		return cfg, err
	}
	ip, err := publicip.Discover(ctx, publicip.From(cfg.Bind), cfg.AdvertiseSTUN)
	if err != nil {
		return cfg, fmt.Errorf("cannot discover this machine's public address by STUN (advertise_stun, or LiveKit's rtc.use_external_ip):\n%w\nallow outgoing UDP to those servers, or specify the address with --advertise", err)
	}
	cfg.Advertise = ip.String()
	return cfg, nil
}

// explainWeakKeys adds to a validation error that a secret which worked with LiveKit's server is the cause.
func (s settings) explainWeakKeys(err error) error {
	if err == nil || !s.translated || !strings.Contains(err.Error(), "keys cannot be used") {
		return err
	}
	return fmt.Errorf("%w\nLiveKit's server starts with such a secret, but maille refuses it on an address that may be public, because it can be guessed from any token. Generate one with:  openssl rand -hex 32  and give it to your application too. For a test on a private network, use --dev without a public address, or --bind with a private one", err)
}

func (s settings) log(log *slog.Logger) {
	message := "configuration"
	if s.translated {
		message = "LiveKit configuration"
	}
	for _, n := range s.notes {
		level := slog.LevelInfo
		if n.Outcome == migrate.Unsupported || n.Outcome == migrate.Attention {
			level = slog.LevelWarn
		}
		log.Log(context.Background(), level, message, "outcome", n.Outcome, "settings", n.Subject, "detail", n.Text)
	}
}
