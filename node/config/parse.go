package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Parse returns the defaults, overridden by the YAML file b. path is used in error messages. All problems are reported
// together, each as an *Error. The file may start with a byte order mark, in which case it may also be UTF-16, as saved
// by Windows editors. A section may be repeated, so that settings can be appended to the sample file.
func Parse(path string, b []byte) (Config, error) {
	b, _, err := transform.Bytes(unicode.BOMOverride(encoding.Nop.NewDecoder()), b)
	if err == nil && bytes.IndexByte(b, 0) >= 0 {
		err = errors.New("is not UTF-8 text; save it as UTF-8")
	}
	if err != nil {
		return Default(), &Error{Origin: filepath.Base(path), Text: err.Error()}
	}
	c, err := parseText(filepath.Base(path), string(b))
	if err != nil {
		err = cmp.Or(blameInvisible(filepath.Base(path), string(b), err), err)
	}
	return c, err
}

// blameInvisible returns an error for each line with an invisible character, if those characters cause err. The parser's
// own error often names another line, or nothing that the reader can see.
func blameInvisible(file, text string, err error) error {
	var errs []error
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		line, _, _ = strings.Cut(line, "#")
		for _, c := range invisible {
			if before, _, found := strings.Cut(line, c.char); found {
				lines[i] = strings.ReplaceAll(lines[i], c.char, c.looksLike)
				errs = append(errs, &Error{
					Origin: fmt.Sprintf("%s:%d", file, i+1),
					Text:   fmt.Sprintf("column %d is %s; retype that part of the line", utf8.RuneCountInString(before)+1, c.name),
				})
			}
		}
	}
	_, other := parseText(file, strings.Join(lines, "\n"))
	if other != nil && other.Error() == err.Error() {
		return nil
	}
	return errors.Join(append(errs, other)...)
}

// crlfComment matches a comment that ends in CRLF, which the YAML lexer would count as two lines.
var crlfComment = regexp.MustCompile(`(#.*)\r\n`)

// tokenize leaves out comments, and every run of two or more "---", after which the parser would ignore the rest of the
// text.
func tokenize(text string) (kept token.Tokens) {
	tokens := lexer.Tokenize(crlfComment.ReplaceAllString(text, "$1\n"))
	tokens = slices.DeleteFunc(tokens, func(t *token.Token) bool { return t.Type == token.CommentType })
	separator := func(i int) bool { return i >= 0 && i < len(tokens) && tokens[i].Type == token.DocumentHeaderType }
	for i, t := range tokens {
		if !separator(i) || !separator(i-1) && !separator(i+1) {
			kept = append(kept, t)
		}
	}
	return kept
}

func parseText(file, text string) (Config, error) {
	p := &fileParser{file: file, lines: strings.Split(text, "\n"), c: Default(), seen: make(map[string]int)}
	p.c.origin = make(map[string]string)
	f, err := parser.Parse(tokenize(text), 0, parser.AllowDuplicateMapKey())
	if err != nil {
		e := &Error{Origin: p.file, Text: "invalid YAML: " + err.Error()}
		if y, ok := errors.AsType[yaml.Error](err); ok {
			e.Text = "invalid YAML: " + y.GetMessage()
			if strings.HasSuffix(e.Text, "not allowed in this context") {
				e.Text += "; indent the settings of one section alike"
			}
			if t := y.GetToken(); t != nil && t.Position != nil {
				e.Origin, e.Line = p.at(t.Position.Line), p.line(t.Position.Line, true)
			}
		}
		return p.c, e
	}
	bodies := 0
	for _, doc := range f.Docs {
		if isNull(doc.Body) || doc.Body.Type() == ast.DirectiveType {
			continue
		}
		if bodies++; bodies > 1 {
			p.fail(doc.Body, true, "found a second YAML document; put all settings in one document")
			break
		}
		if ref := reference(doc.Body); ref != nil {
			p.fail(ref, true, "YAML anchors, aliases and merge keys (&, * and <<) are not supported; repeat the value instead")
			break
		}
		p.mapping("", "", doc.Body)
	}
	return p.c, errors.Join(p.errs...)
}

// reference returns the first anchor, alias or merge key below n.
func reference(n ast.Node) (found ast.Node) {
	for _, kind := range []ast.NodeType{ast.AnchorType, ast.AliasType, ast.MergeKeyType} {
		if all := ast.Filter(kind, n); len(all) > 0 && (found == nil || line(all[0]) < line(found)) {
			found = all[0]
		}
	}
	return found
}

// repeatedKey returns a key that occurs twice in one mapping at or below n, or nil.
func repeatedKey(n ast.Node) ast.Node {
	for _, m := range ast.Filter(ast.MappingType, n) {
		seen := make(map[string]bool)
		for _, kv := range entries(m) {
			name := kv.Key.GetToken().Value
			if seen[name] {
				return kv.Key
			}
			seen[name] = true
		}
	}
	return nil
}

func line(n ast.Node) int { return n.GetToken().Position.Line }

type fileParser struct {
	file  string
	lines []string
	c     Config
	errs  []error
	seen  map[string]int // the line of each setting, by spelling
}

func (p *fileParser) at(line int) string { return fmt.Sprintf("%s:%d", p.file, line) }

// line returns a line of the file for an error. keyOnly omits the value, which can be secret.
func (p *fileParser) line(n int, keyOnly bool) string {
	if n < 1 || n > len(p.lines) {
		return ""
	}
	s := strings.TrimSpace(p.lines[n-1])
	if keyOnly {
		key, _, ok := strings.Cut(s, ":")
		if !ok {
			return ""
		}
		return key + ":"
	}
	return s
}

// fail records an error at n. keyOnly omits the value from the quoted line.
func (p *fileParser) fail(n ast.Node, keyOnly bool, text string) {
	line := n.GetToken().Position.Line
	p.errs = append(p.errs, &Error{Origin: p.at(line), Text: text, Line: p.line(line, keyOnly)})
}

// mapping parses the group of settings under prefix. written is the same prefix with ":" where the file nests, so that the
// nested key "https:port" differs from the dotted key "https.port".
func (p *fileParser) mapping(prefix, written string, n ast.Node) {
	kvs := entries(n)
	if kvs == nil {
		if m, ok := n.(*ast.MappingNode); !ok || len(m.Values) > 0 {
			p.fail(n, true, `expected settings in the form "key: value"`)
		}
		return
	}
	for _, kv := range kvs {
		name := kv.Key.GetToken().Value
		key, spelling := prefix+name, written+name
		f, known := field(key)
		_, section := sections[key]
		switch {
		case !known && !section:
			p.fail(kv.Key, true, fmt.Sprintf("unknown key %q%s", key, didYouMean(key, keysUnder(prefix))))
		case known && p.hides(f, prefix, kv):
		case isNull(kv.Value): // a key without a value keeps its default
		case section:
			p.mapping(key+".", spelling+":", kv.Value)
		case p.seen[spelling] != 0:
			p.fail(kv.Key, true, fmt.Sprintf("%s is already set in line %d; remove one of the two", key, p.seen[spelling]))
		default:
			p.seen[spelling] = line(kv.Key)
			p.checkReplaced(f, kv)
			if again := repeatedKey(kv.Value); again != nil {
				p.fail(again, true, fmt.Sprintf("%s contains this key twice; remove one of the two", key))
				continue
			}
			if err := setNode(f.ptr(&p.c), kv.Value); err != nil {
				p.fail(kv.Key, f.Secret, invalidValueText(f, kv.Value, err))
				continue
			}
			p.c.origin[key] = p.at(kv.Key.GetToken().Position.Line)
		}
	}
}

// invalidValueText returns the error message for an invalid value.
func invalidValueText(f Field, value ast.Node, err error) string {
	what := f.Key
	if s, e := scalar(value); e == nil && !f.Secret {
		what += fmt.Sprintf(": %q", s)
	}
	return what + " " + err.Error() + exampleHint(f)
}

// exampleHint returns the suffix of an error message, which shows a valid value.
func exampleHint(f Field) string {
	if strings.Contains(f.Example, "\n") {
		return "; for example:\n        " + strings.ReplaceAll(f.Example, "\n", "\n        ")
	}
	return "; for example: " + f.Example
}

// keysUnder returns the full keys that are allowed directly under prefix.
func keysUnder(prefix string) []string {
	var out []string
	for _, f := range fields {
		rest, ok := strings.CutPrefix(f.Key, prefix)
		if !ok {
			continue
		}
		head, _, _ := strings.Cut(rest, ".")
		if key := prefix + head; len(out) == 0 || out[len(out)-1] != key {
			out = append(out, key)
		}
	}
	return out
}
