package migrate

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"maille/node/config"
)

// Input is everything that configures LiveKit's server and its services.
type Input struct {
	// Files has at most one file for each program, in any order.
	Files []File
	// Flags holds the flags of LiveKit's server that were given, by the names that Flags returns. A repeated flag's values
	// are separated by commas.
	Flags map[string]string
	Env   map[string]string
	// Dir is the working directory, against which LiveKit's server resolves relative paths.
	Dir string
	// Addresses lists the machine's addresses in the order of its interfaces.
	Addresses []Address
	// ReadFile reads the files with secrets that the configuration refers to.
	ReadFile func(path string) ([]byte, error)
}

// Address is an IP address of a network interface.
type Address struct {
	Interface string
	IP        netip.Addr
}

// Note is one entry of the report. It contains no secrets.
type Note struct {
	Outcome Outcome
	// Subject names the settings.
	Subject string
	Text    string
}

func (n Note) String() string { return fmt.Sprintf("%s: %s: %s", n.Outcome, n.Subject, n.Text) }

// Result is a translated configuration.
type Result struct {
	// Config has not been validated.
	Config config.Config
	// Notes accounts for every key in the input. The entries that need attention come last.
	Notes []Note
	// Services names the files that are for LiveKit's egress, SIP or ingress service.
	Services []string
	// Redis has no native equivalent; see package soleserver.
	Redis Redis
}

// translation is the state of one call of Translate.
type translation struct {
	Input
	Result
	*document // the program that is being translated

	reported map[string]bool
	mapped   []string // "from → to" for each translated key
	errs     []error
}

// Translate returns the native equivalent of in. All problems are reported together, each as a *config.Error.
func Translate(in Input) (Result, error) {
	t := &translation{Input: in, Result: Result{Config: config.Default()}}
	documents, err := t.documents()
	if err != nil {
		return t.Result, err
	}
	for _, table := range tables {
		if t.document = documents[table]; t.document != nil {
			t.translate()
		}
	}
	t.moveMeshPorts()
	order := []Outcome{Translated, Unnecessary, Unsupported, Attention}
	slices.SortStableFunc(t.Notes, func(a, b Note) int { return slices.Index(order, a.Outcome) - slices.Index(order, b.Outcome) })
	return t.Result, errors.Join(t.errs...)
}

// documents parses the files, and applies the flags and variables to the server's.
func (t *translation) documents() (map[*table]*document, error) {
	documents := make(map[*table]*document)
	for _, f := range t.Files {
		d, err := identify(f)
		if err != nil {
			return nil, err
		}
		if documents[d.table] != nil {
			return nil, &config.Error{Origin: f.Path, Text: "is the second file for LiveKit's " + d.table.program + "; merge the two files first"}
		}
		if documents[d.table] = d; d.table != server {
			t.Services = append(t.Services, f.Path)
		}
	}
	body := File{BodyEnv, []byte(t.Env[BodyEnv])}
	if text, set := t.Flags[BodyFlag]; set {
		body = File{"--" + BodyFlag, []byte(text)}
	}
	if len(body.Text) > 0 && documents[server] != nil {
		t.Notes = append(t.Notes, Note{Attention, body.Path, "replaces the server's configuration file, as in LiveKit"})
	}
	if len(body.Text) > 0 || len(t.Files) == 0 {
		var err error
		if documents[server], err = parse(body, server); err != nil {
			return nil, err
		}
	}
	if d := documents[server]; d != nil {
		d.override(t.Flags, t.Env)
	}
	for _, name := range profileFlags {
		if t.Flags[name] != "" {
			t.Notes = append(t.Notes, Note{Unsupported, "--" + name, "the admin address serves /debug/pprof/profile"})
		}
	}
	return documents, nil
}

// translate applies the rules of the current program.
func (t *translation) translate() {
	t.reported, t.mapped = make(map[string]bool), nil
	for _, r := range t.table.rules {
		if r.apply != nil {
			r.apply(t)
		}
		var active, off []string
		for _, key := range r.names() {
			switch {
			case !t.has(key) || t.reported[key]:
			case r.outcome == Translated, r.outcome != Unnecessary && t.isZero(key):
				off = append(off, key)
			default:
				active = append(active, key)
			}
		}
		t.note(r.outcome, strings.ReplaceAll(r.text, "`", ""), active...)
		t.note(Unnecessary, "no effect with this value, or overridden", off...)
	}
	for _, key := range slices.Sorted(maps.Keys(t.unknown)) {
		v, text := t.unknown[key], fmt.Sprintf("%q is not a setting of LiveKit's %s", key, t.table.program)
		if _, known := t.table.shapes[key]; known || t.table.sections[key] {
			t.errs = append(t.errs, &config.Error{Origin: v.origin, Text: key + " has the wrong form; check its indentation"})
		} else if t.Flags[LenientFlag] == "true" {
			t.Notes = append(t.Notes, Note{Unsupported, v.origin, text + ", and is ignored because of --" + LenientFlag})
		} else {
			t.errs = append(t.errs, &config.Error{Origin: v.origin, Text: text + ", and might restrict access; correct or remove it, or pass --" + LenientFlag + " to ignore unknown keys"})
		}
	}
	if len(t.mapped) > 0 {
		t.Notes = append(t.Notes, Note{Translated, t.table.program, strings.Join(t.mapped, "; ")})
	}
}

// set changes a native setting. from lists the keys that it derives from; those that are not set are skipped.
func (t *translation) set(to string, v any, from ...string) {
	from = t.present(from)
	origin := "LiveKit's default"
	if len(from) > 0 {
		origin = t.values[from[0]].origin
		entry := strings.Join(from, ", ")
		if entry != to {
			entry += " → " + to
		}
		t.mapped = append(t.mapped, entry)
	}
	for _, key := range from {
		t.reported[key] = true
	}
	if err := t.Config.Set(to, origin, v); err != nil {
		t.errs = append(t.errs, err)
	}
}

// note reports those of keys that are set.
func (t *translation) note(o Outcome, text string, keys ...string) {
	keys = t.present(keys)
	for _, key := range keys {
		t.reported[key] = true
		if o == refused {
			t.fail(key, "is a restriction that maille cannot enforce: "+text+". To start without it, remove it")
		}
	}
	if len(keys) == 0 || o == refused {
		return
	}
	subject := strings.Join(keys, ", ")
	if t.table.program != serverProgram {
		subject += " (" + t.table.program + ")"
	}
	if i := slices.IndexFunc(t.Notes, func(n Note) bool { return n.Outcome == o && n.Text == text }); i >= 0 {
		t.Notes[i].Subject += ", " + subject
		return
	}
	t.Notes = append(t.Notes, Note{o, subject, text})
}

func (t *translation) fail(key, text string) {
	t.reported[key] = true
	t.errs = append(t.errs, &config.Error{Origin: t.values[key].origin, Text: key + " " + text})
}

func (t *translation) present(keys []string) []string {
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !t.has(key) })
}
