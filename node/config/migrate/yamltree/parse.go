// Package yamltree reads YAML as LiveKit's server does, and keeps the line of each value.
//
// It uses only the parser of goccy/go-yaml. That library's decoder differs from go.yaml.in/yaml/v3, which LiveKit uses:
// it rewrites a secret such as 0123 as a number, and has other spellings for numbers and booleans. The whole module
// cannot use v3 instead, because v3 refuses valid node configurations, such as [::1] and [turn:host?transport=tcp].
package yamltree

import (
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
)

// Kind is the form of a Node.
type Kind int

// Values of Kind.
const (
	Scalar Kind = iota
	Sequence
	Mapping
)

// Node is a value. An alias is a copy of its anchor's Node, with its own Line.
type Node struct {
	Kind Kind
	Line int
	// Text is a scalar as it was written, without quotes and escapes.
	Text string
	// Items holds the elements of a sequence, or the values of a mapping.
	Items []*Node

	keys     []*Node // of a mapping, parallel to Items
	isString bool    // quotes or a tag prevent Text from being read as null, a boolean or a number
	size     int     // descendants with aliases expanded, up to expansionLimit
}

// expansionLimit stops aliases that multiply each other, in nodes. It allows 500,000 API keys.
const expansionLimit = 1 << 20

// Plain returns text as an unquoted scalar, whose type depends on its spelling.
func Plain(text string) *Node { return &Node{Text: text} }

// Document is one document of a file.
type Document struct {
	Line int
	Root *Node
}

// Error is a syntax error. It quotes no value, which may be secret.
type Error struct {
	Line int
	Text string
}

func (e *Error) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Text) }

// quotation matches the end of a parser's message, if it repeats the input.
var quotation = regexp.MustCompile(`(?s)(: | "|^").*`)

// Parse returns the documents of a file that are not empty.
func Parse(text []byte) (documents []Document, err error) {
	tokens, err := tokenize(text)
	if err != nil {
		return nil, err
	}
	file, err := parser.Parse(tokens, 0, parser.AllowDuplicateMapKey())
	if y, ok := errors.AsType[yaml.Error](err); ok && y.GetToken() != nil {
		return nil, &Error{y.GetToken().Position.Line, quotation.ReplaceAllString(y.GetMessage(), "")}
	} else if err != nil {
		return nil, errors.New("the text cannot be parsed")
	}
	b := builder{anchors: make(map[string]*Node)}
	for _, doc := range file.Docs {
		if root := b.node(doc.Body); !root.IsNull() {
			d := Document{root.Line, root}
			if doc.Start != nil {
				d.Line = doc.Start.Position.Line
			}
			documents = append(documents, d)
		}
	}
	return documents, b.err
}

// builder converts the parser's syntax tree.
type builder struct {
	anchors map[string]*Node
	err     error // the first one
}

func (b *builder) fail(line int, text string) {
	if b.err == nil {
		b.err = &Error{line, text}
	}
}

func (b *builder) node(from ast.Node) *Node {
	n := new(Node)
	if from == nil {
		return n
	}
	start := from.GetToken()
	switch from := from.(type) {
	case *ast.DirectiveNode:
	case *ast.MappingKeyNode:
		n = b.node(from.Value)
	case *ast.AnchorNode:
		n = b.node(from.Value)
		b.anchors[from.Name.GetToken().Value] = n
	case *ast.AliasNode:
		if anchor := b.anchors[from.Value.GetToken().Value]; anchor != nil {
			*n = *anchor
		} else {
			b.fail(start.Position.Line, "unknown anchor")
		}
	case *ast.TagNode:
		n = b.node(from.Value)
		b.applyTag(n, start.Value)
	case *ast.SequenceNode:
		n.Kind = Sequence
		for _, item := range from.Values {
			n.Items = append(n.Items, b.child(n, item))
		}
	case ast.MapNode:
		n.Kind = Mapping
		for entry := from.MapRange(); entry.Next(); {
			n.keys = append(n.keys, b.child(n, entry.Key()))
			n.Items = append(n.Items, b.child(n, entry.Value()))
		}
	case *ast.LiteralNode:
		n.Text, n.isString = from.Value.Value, true
	default:
		if start.Type != token.ImplicitNullType {
			n.Text, n.isString = start.Value, start.Indicator == token.QuotedScalarIndicator
		}
	}
	n.Line = start.Position.Line
	return n
}

func (b *builder) child(parent *Node, from ast.Node) *Node {
	n := b.node(from)
	parent.size = min(parent.size+1+n.size, expansionLimit)
	return n
}

func (b *builder) applyTag(n *Node, tag string) {
	switch tag {
	case "!":
	case "!!null", "!!bool", "!!int", "!!float", "!!merge":
		n.isString = false
	case "!!binary":
		data, err := base64.StdEncoding.DecodeString(n.Text)
		if err != nil {
			b.fail(n.Line, "a !!binary value is not base64")
		}
		n.Text, n.isString = string(data), true
	default:
		n.isString = true
	}
}
