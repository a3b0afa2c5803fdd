package redact

import (
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

// urlPattern matches a URL in a message: up to the closing quote if it is quoted, and otherwise up to white space.
var urlPattern = regexp.MustCompile(`"[A-Za-z][A-Za-z0-9+.-]*://(\\.|[^"\\])*"|[A-Za-z][A-Za-z0-9+.-]*://\S*[^\s:,;.)]`)

// Error returns an error whose message has every URL redacted, or nil if err is nil. The result wraps err, so
// errors.Is and errors.As still apply; do not print what they extract.
func Error(err error) error {
	if err == nil {
		return nil
	}
	text := urlPattern.ReplaceAllStringFunc(replaceURLErrors(err.Error(), err), func(match string) string {
		if raw, err := strconv.Unquote(match); err == nil {
			return strconv.Quote(URL(raw))
		}
		return URL(match)
	})
	return &redactedError{text, err}
}

// replaceURLErrors redacts the part of text that each *url.Error in err's tree contributed. Their URLs may be too
// malformed for urlPattern.
func replaceURLErrors(text string, err error) string {
	switch e := err.(type) {
	case *url.Error:
		if e.Op == "parse" { // the cause quotes the offending part, which is often a password
			return strings.ReplaceAll(text, e.Error(), strconv.Quote(URL(e.URL))+" is not a valid URL")
		}
		return strings.ReplaceAll(replaceURLErrors(text, e.Err), strconv.Quote(e.URL), strconv.Quote(URL(e.URL)))
	case interface{ Unwrap() error }:
		return replaceURLErrors(text, e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, inner := range e.Unwrap() {
			text = replaceURLErrors(text, inner)
		}
	}
	return text
}

// redactedError is an error whose message is safe to show, unlike that of its cause.
type redactedError struct {
	text  string
	cause error
}

func (e *redactedError) Error() string { return e.text }
func (e *redactedError) Unwrap() error { return e.cause }
