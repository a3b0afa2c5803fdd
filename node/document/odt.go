package document

import (
	"archive/zip"
	"bytes"
	_ "embed"
	"encoding/xml"
	"fmt"
	"hash/crc32"
	"strings"
)

// ODTType is the media type of OpenDocument text (ISO/IEC 26300), which LibreOffice and Word open.
const ODTType = "application/vnd.oasis.opendocument.text"

const (
	namespaces = `xmlns:office="urn:oasis:names:tc:opendocument:xmlns:office:1.0" ` +
		`xmlns:text="urn:oasis:names:tc:opendocument:xmlns:text:1.0" xmlns:dc="http://purl.org/dc/elements/1.1/" ` +
		`office:version="1.2"`
	manifest = `<manifest:manifest xmlns:manifest="urn:oasis:names:tc:opendocument:xmlns:manifest:1.0" ` +
		`manifest:version="1.2">` +
		`<manifest:file-entry manifest:full-path="/" manifest:media-type="` + ODTType + `"/>` +
		`<manifest:file-entry manifest:full-path="content.xml" manifest:media-type="text/xml"/>` +
		`<manifest:file-entry manifest:full-path="styles.xml" manifest:media-type="text/xml"/>` +
		`<manifest:file-entry manifest:full-path="meta.xml" manifest:media-type="text/xml"/></manifest:manifest>`
)

//go:embed styles.xml
var styles string

// ODT encodes the document.
func (d *Document) ODT() []byte {
	var b bytes.Buffer // writing to it cannot fail
	archive := zip.NewWriter(&b)
	// The type comes first, uncompressed and without a data descriptor (part 3, section 3.3).
	w, _ := archive.CreateRaw(&zip.FileHeader{
		Name: "mimetype", CRC32: crc32.ChecksumIEEE([]byte(ODTType)),
		CompressedSize64: uint64(len(ODTType)), UncompressedSize64: uint64(len(ODTType)),
	})
	_, _ = w.Write([]byte(ODTType))
	for _, file := range [][2]string{
		{"META-INF/manifest.xml", manifest},
		{"styles.xml", strings.Replace(styles, "LANGUAGE", d.Language, 1)},
		{"meta.xml", fmt.Sprintf(`<office:document-meta %s><office:meta><dc:title>%s</dc:title></office:meta>`+
			`</office:document-meta>`, namespaces, d.Paragraphs[0].xml())},
		{"content.xml", d.content()},
	} {
		w, _ = archive.Create(file[0])
		_, _ = w.Write([]byte(xml.Header + file[1]))
	}
	_ = archive.Close()
	return b.Bytes()
}

func (d *Document) content() string {
	var b strings.Builder
	b.WriteString(`<office:document-content ` + namespaces + `><office:body><office:text>`)
	isItem := func(i int) bool { return i >= 0 && i < len(d.Paragraphs) && d.Paragraphs[i].Kind == Item }
	for i, p := range d.Paragraphs {
		if isItem(i) && !isItem(i-1) {
			b.WriteString(`<text:list text:style-name="Bullets">`)
		}
		fmt.Fprintf(&b, [...]string{
			Body:       `<text:p text:style-name="Text_20_body">%s</text:p>`,
			Title:      `<text:p text:style-name="Title">%s</text:p>`,
			Heading:    `<text:h text:style-name="Heading_20_1" text:outline-level="1">%s</text:h>`,
			Subheading: `<text:h text:style-name="Heading_20_2" text:outline-level="2">%s</text:h>`,
			Notice:     `<text:p text:style-name="Notice">%s</text:p>`,
			Item:       `<text:list-item><text:p text:style-name="Text_20_body">%s</text:p></text:list-item>`,
		}[p.Kind], p.xml())
		if isItem(i) && !isItem(i+1) {
			b.WriteString(`</text:list>`)
		}
	}
	return b.String() + `</office:text></office:body></office:document-content>`
}

func (p Paragraph) xml() string {
	spans := make([]string, len(p.Spans))
	for i, s := range p.Spans {
		var text strings.Builder
		_ = xml.EscapeText(&text, []byte(s.Text))
		spans[i] = fmt.Sprintf([...]string{
			Plain:  "%s",
			Bold:   `<text:span text:style-name="Strong_20_Emphasis">%s</text:span>`,
			Italic: `<text:span text:style-name="Emphasis">%s</text:span>`,
		}[s.Style], text.String())
	}
	return strings.Join(spans, " ")
}
