// Package document lays out transcripts and minutes for reading, as Markdown or OpenDocument text. Whatever it is given
// stays text.
package document

import (
	"bytes"
	"strings"
)

// Kind is the role of a paragraph.
type Kind int

const (
	Body Kind = iota
	Title
	Heading
	Notice
	Item // of a list
	Subheading
)

// Style is the emphasis of a span.
type Style int

const (
	Plain Style = iota
	Bold
	Italic
)

// Span is part of a paragraph. A space separates it from the previous one.
type Span struct {
	Style Style
	Text  string
}

// Paragraph is one line of text, however long.
type Paragraph struct {
	Kind  Kind
	Spans []Span
}

// Document starts with its title.
type Document struct {
	Language   string // ISO 639 code
	Paragraphs []Paragraph
}

// Add appends a paragraph of plain spans.
func (d *Document) Add(kind Kind, texts ...string) {
	d.Paragraphs = append(d.Paragraphs, Paragraph{Kind: kind})
	for _, text := range texts {
		d.Continue(Plain, text)
	}
}

// Continue appends a span to the last paragraph, unless it is empty.
func (d *Document) Continue(style Style, text string) {
	if last := &d.Paragraphs[len(d.Paragraphs)-1]; Line(text, len(text)) != "" {
		last.Spans = append(last.Spans, Span{style, Line(text, len(text))})
	}
}

// Markdown encodes the document.
func (d *Document) Markdown() []byte {
	var b bytes.Buffer
	for i, p := range d.Paragraphs {
		if i > 0 && (p.Kind != Item || d.Paragraphs[i-1].Kind != Item) {
			b.WriteByte('\n')
		}
		var spans []string
		for _, s := range p.Spans {
			mark := [...]string{Bold: "**", Italic: "*"}[s.Style]
			spans = append(spans, mark+EscapeMarkdown(s.Text)+mark)
		}
		b.WriteString([...]string{Title: "# ", Heading: "## ", Subheading: "### ", Notice: "> ", Item: "- "}[p.Kind])
		b.WriteString(strings.Join(spans, " ") + "\n")
	}
	return b.Bytes()
}
