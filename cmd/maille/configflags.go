package main

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"maille/node/config"
	"maille/node/config/migrate"
)

// configFlags adds a flag for every setting that is not a secret.
func configFlags(fs *pflag.FlagSet) {
	for _, f := range config.Fields() {
		switch {
		case f.Flag() == "":
		case f.IsList():
			fs.Var(new(repeated), f.Flag(), f.Doc)
		default:
			fs.String(f.Flag(), "", f.Doc)
		}
	}
	for _, f := range config.Retired() {
		fs.String(f.Flag(), "", "")
		fs.Lookup(f.Flag()).Hidden = true
	}
}

func isSettingFlag(name string) bool {
	return slices.ContainsFunc(config.Fields(), func(f config.Field) bool { return f.Flag() == name })
}

// applyFlags applies the setting flags that were given. fs may be nil.
func applyFlags(cfg *config.Config, fs *pflag.FlagSet, except ...string) (err error) {
	if fs == nil {
		return nil
	}
	fs.Visit(func(f *pflag.Flag) {
		if !isSettingFlag(f.Name) || slices.Contains(except, f.Name) {
			return
		}
		if values, ok := f.Value.(*repeated); ok && len(*values) > 1 && f.Name != "bind" {
			err = errors.Join(err, fmt.Errorf("--%s is given %d times; give it once, with commas between the values", f.Name, len(*values)))
		}
		err = errors.Join(err, cfg.SetFlag(f.Name, f.Value.String()))
	})
	return err
}

// sharedFlagHelp describes the flags of LiveKit's server that also apply to a native configuration. The others are hidden.
var sharedFlagHelp = map[string]string{
	"keys":     "API keys as \"key: secret\", as for LiveKit's server. Every user of this machine can see them.",
	"key-file": "File with one \"key: secret\" on each line, as for LiveKit's server.",
	"node-ip":  "LiveKit's name for --advertise.",
}

// liveKitFlags adds the flags of LiveKit's server to those of configFlags. The command must call takeDevValue.
func liveKitFlags(fs *pflag.FlagSet) {
	for name, boolean := range migrate.Flags() {
		if fs.Lookup(name) == nil {
			fs.String(name, "", sharedFlagHelp[name])
			fs.Lookup(name).Hidden = sharedFlagHelp[name] == ""
		}
		if boolean {
			fs.Lookup(name).NoOptDefVal = "true"
		}
	}
	fs.Lookup("bind").Value = new(repeated)
}

// takeDevValue removes the value of "--dev true" or "--dev false" from the arguments. The flag parser leaves it there,
// because --dev is also valid without a value.
func takeDevValue(fs *pflag.FlagSet, args []string) []string {
	i := slices.IndexFunc(args, func(arg string) bool { return arg == "true" || arg == "false" })
	if i < 0 || !fs.Changed("dev") {
		return args
	}
	_ = fs.Set("dev", args[i]) // a string flag accepts any value
	return slices.Delete(slices.Clone(args), i, i+1)
}

// repeated is a string flag that remembers every value. Only LiveKit's --bind may be repeated.
type repeated []string

func (r *repeated) Set(s string) error { *r = append(*r, s); return nil }
func (r *repeated) Type() string       { return "string" }
func (r *repeated) String() string {
	if len(*r) == 0 {
		return ""
	}
	return (*r)[len(*r)-1]
}

// liveKitFlagValues returns the flags that were given and that package migrate must see. fs may be nil.
func liveKitFlagValues(fs *pflag.FlagSet) map[string]string {
	values, known := make(map[string]string), migrate.Flags()
	if fs == nil {
		return values
	}
	fs.Visit(func(f *pflag.Flag) {
		if all, ok := f.Value.(*repeated); ok {
			values[f.Name] = strings.Join(*all, ",")
		} else if _, ok := known[f.Name]; ok && (f.Name == "dev" || f.Name == "bind" || !isSettingFlag(f.Name)) {
			values[f.Name] = f.Value.String()
		}
	})
	return values
}

func liveKitOnlyFlags(in migrate.Input) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(in.Flags)), isSettingFlag)
}

// withVerb returns the arguments of a command line. LiveKit's server has no verb, so "serve" is added if they start with
// one of its flags and name no command, or if the program is called by that server's name.
func withVerb(commandLine []string) []string {
	args := commandLine[1:]
	if len(args) == 0 && filepath.Base(commandLine[0]) == "livekit-server" {
		return []string{"serve"}
	}
	if len(args) == 0 || !strings.HasPrefix(args[0], "-") || args[0] == "-h" || args[0] == "--help" {
		return args
	}
	if cmd, _, err := root().Find(args); err == nil && cmd.HasParent() {
		return args
	}
	return append([]string{"serve"}, args...)
}
