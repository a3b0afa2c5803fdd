package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// This file keeps text that others chose, such as room names and identities, from acting on the operator's terminal or
// posing as a line of the command's own output.

// restartSafe starts the line of maille status that upgrade scripts search for.
const restartSafe = "restart: safe"

// harmless reports whether a terminal only displays r. Persian, Indic scripts and emoji need the two joiners.
func harmless(r rune) bool { return unicode.IsGraphic(r) || r == '\u200c' || r == '\u200d' }

// escape replaces control characters, bidirectional controls and invalid UTF-8 with Go escape sequences, and breaks up
// restartSafe. Escaping twice changes nothing.
func escape(s string) string {
	var b strings.Builder
	for len(s) > 0 {
		r, size := utf8.DecodeRuneInString(s)
		if harmless(r) && (r != utf8.RuneError || size > 1) {
			b.WriteString(s[:size])
		} else {
			b.WriteString(strings.Trim(strconv.QuoteToASCII(s[:size]), `"`))
		}
		s = s[size:]
	}
	return strings.ReplaceAll(b.String(), restartSafe, `restart:\x20safe`)
}

// escapeLines is escape for the command's own messages, which can have several lines.
func escapeLines(s string) string {
	lines := strings.Split(s, "\n")
	for i := range lines {
		lines[i] = escape(lines[i])
	}
	return strings.Join(lines, "\n")
}

// escapeJSON escapes the characters that JSON allows in a string but a terminal acts on. The value does not change.
func escapeJSON(s string) string {
	var b strings.Builder
	for _, r := range s {
		if r < ' ' || harmless(r) { // the encoder has escaped ASCII controls, so these are its own indentation
			b.WriteRune(r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			fmt.Fprintf(&b, `\u%04x`, unit)
		}
	}
	return b.String()
}

// escapeResponses is a gRPC interceptor that escapes every string in a node's responses, so that no command can forget
// a field.
func escapeResponses(ctx context.Context, method string, req, res any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	err := invoke(ctx, method, req, res, cc, opts...)
	escapeMessage(res.(proto.Message).ProtoReflect())
	return err
}

func escapeMessage(m protoreflect.Message) {
	m.Range(func(field protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case field.IsList():
			for i := range v.List().Len() {
				v.List().Set(i, escapeValue(v.List().Get(i)))
			}
		case field.IsMap():
			escaped := m.NewField(field)
			v.Map().Range(func(key protoreflect.MapKey, v protoreflect.Value) bool {
				escaped.Map().Set(escapeValue(key.Value()).MapKey(), escapeValue(v))
				return true
			})
			m.Set(field, escaped)
		default:
			m.Set(field, escapeValue(v))
		}
		return true
	})
}

func escapeValue(v protoreflect.Value) protoreflect.Value {
	switch x := v.Interface().(type) {
	case string:
		return protoreflect.ValueOfString(escape(x))
	case protoreflect.Message:
		escapeMessage(x)
	}
	return v
}
