package yamltree

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/token"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// This file works around the places where goccy/go-yaml 1.19 departs from the YAML specification.

// lineBreaks keeps the lexer from counting two lines for a comment that ends in CRLF.
var lineBreaks = strings.NewReplacer("\r\n", "\n", "\r", "\n")

var valueEnds = []token.Type{token.CollectEntryType, token.SequenceEndType, token.MappingEndType}

func tokenize(text []byte) (out token.Tokens, err error) {
	text, _, err = transform.Bytes(unicode.BOMOverride(encoding.Nop.NewDecoder()), text)
	if err != nil || !utf8.Valid(text) || slices.Contains(text, 0) {
		return nil, errors.New("the text is not UTF-8")
	}
	tokens := slices.DeleteFunc(lex(lineBreaks.Replace(string(text))), func(t *token.Token) bool { return t.Type == token.CommentType })
	indent := 0 // the column of the latest key or sequence entry
	for i, t := range tokens {
		if i == 0 || t.Position.Line > tokens[i-1].Position.Line || tokens[i-1].Type == token.SequenceEntryType && t.Type != token.TagType {
			indent = t.Position.Column
		}
		var next *token.Token
		if i+1 < len(tokens) {
			next = tokens[i+1]
		}
		if next != nil && t.Type == token.DocumentHeaderType && next.Type == token.DocumentHeaderType {
			continue // the parser ignores everything after an empty document
		}
		out.Add(t)

		// The parser would refuse a missing value, or take the following keys for it.
		endsBlock := next == nil || next.Position.Line > t.Position.Line && next.Position.Column <= indent
		emptyAnchor := i > 0 && tokens[i-1].Type == token.AnchorType && (next == nil || slices.Contains(valueEnds, next.Type))
		after := &token.Position{Line: t.Position.Line, Column: t.Position.Column + len(t.Value) + 1}
		switch {
		case emptyAnchor, endsBlock && t.Type == token.SequenceEntryType:
			out.Add(token.New("null", "", after))
		case endsBlock && t.Type == token.TagType && t.Value != "!!seq" && t.Value != "!!map":
			out.Add(token.String("", "", after))
		case next != nil && t.Type == token.MappingStartType && next.Type == token.MappingStartType:
			// The parser refuses a mapping as a key, as in the placeholder {{name}}, even in a setting that is ignored.
			out.Add(token.String("{", "{", t.Position), token.MappingValue(t.Position))
		}
	}
	return out, nil
}

// The lexer splits a plain scalar at "<<:", and within braces at a colon, as in {hosts: [redis:6379]}. Two characters that
// YAML forbids stand in for them while it runs.
var (
	innerColons = regexp.MustCompile(`[^\s"'\]}]:[^\s,\[\]{}"']*[^\s,\[\]{}"':]`)
	innerMerge  = regexp.MustCompile(`([^\s,\[{])<<( *:)`)
	standIns    = strings.NewReplacer("\ufffe", ":", "\uffff", "<")
)

// referenceKey matches a line whose key is only an anchor or an alias. The lexer takes the colon for part of the name.
var referenceKey = regexp.MustCompile(`^([ -]*[&*][\w-]+):`)

func lex(text string) token.Tokens {
	text = innerColons.ReplaceAllStringFunc(text, func(s string) string { return strings.ReplaceAll(s, ":", "\ufffe") })
	text = innerMerge.ReplaceAllString(text, "${1}\uffff\uffff${2}")
	tokens, lines := lexWithTabs(text), strings.Split(text, "\n")
	for _, t := range tokens {
		switch line := &lines[min(max(t.Position.Line, 1), len(lines))-1]; {
		case t.Next == nil || !strings.HasSuffix(t.Next.Value, ":"):
		case t.Type == token.AnchorType:
			*line = referenceKey.ReplaceAllString(*line, "$1 ~:")
		case t.Type == token.AliasType:
			*line = referenceKey.ReplaceAllString(*line, "$1 :")
		}
	}
	if separated := strings.Join(lines, "\n"); separated != text {
		tokens = lexWithTabs(separated)
	}
	for _, t := range tokens {
		t.Value = standIns.Replace(t.Value)
	}
	return tokens
}

// lexWithTabs keeps the tabs within single-line scalars. The lexer drops them from a plain scalar, and skips input after a
// double-quoted one.
func lexWithTabs(text string) token.Tokens {
	tokens := lexer.Tokenize(text)
	for _, t := range tokens {
		switch written := strings.Trim(t.Origin, " \t\n"); {
		case !strings.Contains(written, "\t"):
		case t.Type == token.DoubleQuoteType && !strings.Contains(written, "\n") && strings.Contains(text, written):
			return lexWithTabs(strings.Replace(text, written, tabEscaper.Replace(written), 1))
		case strings.ReplaceAll(written, "\t", "") == t.Value:
			t.Value = written
		}
	}
	return tokens
}

var tabEscaper = strings.NewReplacer(`\\`, `\\`, "\\\t", `\t`, "\t", `\t`)
