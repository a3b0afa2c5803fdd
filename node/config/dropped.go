package config

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strings"

	"github.com/goccy/go-yaml/ast"
)

// This file finds the settings that valid YAML can hide: in a comment, in a text, in a map, or behind another spelling.

// ErrDropped matches an Error about a setting that would be ignored.
var ErrDropped = errors.New("a setting would be ignored")

// drop records such an error. It does not quote the line, which can contain a secret.
func (p *fileParser) drop(line int, format string, args ...any) {
	p.errs = append(p.errs, &Error{Origin: p.at(line), Text: fmt.Sprintf(format, args...), cause: ErrDropped})
}

// hashValue matches a value that starts with "#". Unlike a comment, it has no space after it, and is one word.
var hashValue = regexp.MustCompile(`^[^#]*:\s+#[^\s#]\S*\s*(#.*)?$`)

// hides reports the settings that the entry of a field would drop. prefix is that of the field's section.
func (p *fileParser) hides(f Field, prefix string, entry *ast.MappingValueNode) bool {
	before := len(p.errs)
	for _, n := range ast.Filter(ast.MappingValueType, entry) {
		kv := n.(*ast.MappingValueNode)
		if isNull(kv.Value) && hashValue.MatchString(p.line(line(kv.Key), false)) {
			p.drop(line(kv.Key), "%s would have no value, because # starts a comment; put the value in quotes, or a space after the # of a comment",
				kv.Key.GetToken().Value)
		}
	}
	switch f.ptr(&p.c).(type) {
	case *RoomPresets: // their metadata can be any text
		return len(p.errs) > before
	case *map[string]string, *Networks, *RoomRegions, *ValuePatterns:
		for _, kv := range entries(entry.Value) {
			// A name without an underscore, such as admin or dev, is also a likely name of a key or a room.
			if name := kv.Key.GetToken().Value; strings.Contains(name, "_") && isSetting(prefix, name) {
				p.drop(line(kv.Key), "%s would be an entry of %s, and not a setting; remove the indentation", name, f.Key)
			}
		}
	}
	for _, text := range ast.Filter(ast.StringType, entry.Value) {
		if name, at := p.settingIn(text.(*ast.StringNode).Value, prefix, line(entry.Key)); at > 0 {
			p.drop(at, "%s would be part of the value of %s; correct the indentation, or close the quote before this line", name, f.Key)
		}
	}
	return len(p.errs) > before
}

// settingIn returns the first line after the given one that looks like a setting but is part of text, or 0.
func (p *fileParser) settingIn(text, prefix string, after int) (name string, at int) {
	spaced := func(s string) string { return " " + strings.Join(strings.Fields(s), " ") + " " }
	if text = spaced(text); !strings.Contains(text, ": ") {
		return "", 0
	}
	_, sameLine, _ := strings.Cut(p.line(after, false), ":")
	for at := after + 1; at <= len(p.lines); at++ {
		entry := spaced(strings.Trim(p.line(at, false), `-"'`))
		name, _, isKey := strings.Cut(entry[1:], ": ")
		if isKey && strings.Contains(text, entry) && isSetting(prefix, name) && !strings.Contains(sameLine, name+":") {
			return name, at
		}
	}
	return "", 0
}

// isSetting reports whether name is a setting or a section under prefix, or under a section that contains prefix.
func isSetting(prefix, name string) bool {
	for {
		_, known := field(prefix + name)
		if _, section := sections[prefix+name]; known || section || prefix == "" {
			return known || section
		}
		prefix = prefix[:strings.LastIndex(prefix[:len(prefix)-1], ".")+1]
	}
}

// checkReplaced is for a setting that is written both dotted and nested, before the second value is stored. Only a
// default may be replaced, so that a dotted key can be appended to the sample file.
func (p *fileParser) checkReplaced(f Field, entry *ast.MappingValueNode) {
	earlier, defaults, later := p.c.origin[f.Key], Default(), Default()
	if earlier == "" {
		return
	}
	_ = setNode(f.ptr(&later), entry.Value) // the caller reports an invalid value
	if value := f.ptr(&p.c); reflect.DeepEqual(value, f.ptr(&defaults)) || reflect.DeepEqual(value, f.ptr(&later)) {
		p.c.fileWarnings = append(p.c.fileWarnings, fmt.Sprintf("%s: %s replaces the value from %s; remove one of the two", p.at(line(entry.Key)), f.Key, earlier))
		return
	}
	p.drop(line(entry.Key), "%s would replace the value from %s; remove one of the two", f.Key, earlier)
}

func isNull(n ast.Node) bool { return n == nil || n.Type() == ast.NullType }
