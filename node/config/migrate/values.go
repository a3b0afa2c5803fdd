package migrate

import (
	"cmp"
	"errors"
	"io/fs"
	"math"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
)

// The methods in this file return the zero value for a key that is not set. They record an error for an invalid value,
// without quoting it, and then return the zero value too.

func (t *translation) has(key string) bool { return t.values[key].node != nil }

// isZero reports whether a key is empty, false or 0.
func (t *translation) isZero(key string) bool {
	n := t.values[key].node
	switch {
	case n.Kind != yaml.ScalarNode:
		return len(n.Content) == 0
	case t.table.shapes[key] == boolean:
		return !t.flag(key)
	}
	return n.Value == "" || n.Value == "0"
}

// decode reads a list or a map into out. form describes a valid value.
func (t *translation) decode(key string, out any, form string) {
	if t.has(key) && t.values[key].node.Decode(out) != nil {
		t.fail(key, "must be "+form)
	}
}

// decodeEntries reads a list of mappings into out, which points to a slice of structs. A key for which the struct has no
// field is unknown.
func (t *translation) decodeEntries(key string, out any, form string) {
	if t.decode(key, out, form); !t.has(key) || t.reported[key] {
		return
	}
	fields := reflect.VisibleFields(reflect.TypeOf(out).Elem().Elem())
	for _, item := range t.values[key].node.Content {
		entries, _ := entriesOf(item)
		for name, entry := range entries {
			if !slices.ContainsFunc(fields, func(f reflect.StructField) bool { return name == cmp.Or(f.Tag.Get("yaml"), strings.ToLower(f.Name)) }) {
				t.unknown[key+"[]."+name] = value{entry, t.values[key].origin}
			}
		}
	}
}

func (t *translation) text(key string) (s string) {
	t.decode(key, &s, "a single value")
	return s
}

// flag accepts YAML's booleans, such as "yes", and those of flags and variables, such as "1".
func (t *translation) flag(key string) bool {
	s := t.text(key)
	on, err := strconv.ParseBool(s)
	if err != nil && t.has(key) && (s == "" || plain(s).Decode(&on) != nil) {
		t.fail(key, "must be true or false")
	}
	return on
}

func (t *translation) number(key string) int64 {
	var f float64
	if s := t.text(key); s != "" && (plain(s).Decode(&f) != nil || math.IsNaN(f)) {
		t.fail(key, "must be a number")
		return 0
	}
	return int64(min(max(math.Ceil(f), -1), math.MaxUint32))
}

// count reads a limit. LiveKit uses negative numbers for no limit, where we use 0.
func (t *translation) count(key string) int64 { return max(t.number(key), 0) }

func (t *translation) duration(key string) (d time.Duration) {
	if t.has(key) && !t.isZero(key) {
		t.decode(key, &d, "a duration, such as 90m")
	}
	return d
}

// list also accepts a single value, which it splits at commas.
func (t *translation) list(key string) (out []string) {
	if t.has(key) && t.values[key].node.Kind == yaml.ScalarNode {
		return strings.FieldsFunc(t.text(key), func(r rune) bool { return r == ',' || r == ' ' })
	}
	t.decode(key, &out, "a list of single values")
	return out
}

// addresses reads IP addresses. An empty entry stands for all addresses.
func (t *translation) addresses(key string) (out []netip.Addr) {
	for _, s := range t.list(key) {
		ip, err := netip.ParseAddr(s)
		switch {
		case s == "":
			ip = netip.IPv4Unspecified()
		case s == "localhost":
			ip = loopback
		case err != nil:
			t.fail(key, "contains "+strconv.Quote(s)+", which is not an IP address")
			continue
		}
		out = append(out, ip.Unmap())
	}
	return out
}

// portRange reads "first-last" or a single port.
func (t *translation) portRange(key string) (first, last int64) {
	s := t.text(key)
	if s == "" {
		return 0, 0
	}
	a, b, isRange := strings.Cut(s, "-")
	if !isRange {
		b = a
	}
	first, errFirst := strconv.ParseInt(strings.TrimSpace(a), 10, 32)
	last, errLast := strconv.ParseInt(strings.TrimSpace(b), 10, 32)
	if errFirst != nil || errLast != nil || first > last {
		t.fail(key, "must be a port or a range, such as 7882-7892")
		return 0, 0
	}
	return first, last
}

// absolute resolves a path, so that an imported configuration works from any directory.
func (t *translation) absolute(path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(t.Dir, path)
}

// expand replaces variables and a leading ~ in a path.
func (t *translation) expand(path string) string {
	if rest, inHome := strings.CutPrefix(path, "~/"); inHome {
		path = "${HOME}/" + rest
	}
	return os.Expand(path, func(name string) string { return t.Env[name] })
}

// secretFile reads a file that key refers to.
func (t *translation) secretFile(key, path string) (text []byte, ok bool) {
	path = t.absolute(path)
	text, err := t.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrPermission):
		t.fail(key, "refers to "+path+", which this user may not read; change its owner or group. Unlike LiveKit's, our container image runs as user 7880")
	case err != nil:
		t.fail(key, "refers to "+path+", which is missing or unreadable")
	}
	return text, err == nil
}
