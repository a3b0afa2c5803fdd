package document

import (
	"archive/zip"
	"bytes"
	"encoding/xml"
	"io"
	"strings"
	"testing"
	"time"
)

func TestHeader(t *testing.T) {
	m := Meeting{"Budget", time.Date(2027, 3, 1, 9, 5, 0, 0, time.FixedZone("CET", 3600)), []string{"Odile", "Karim"}}
	for language, want := range map[string]string{
		"fr": "# Name – Budget\n\n1er mars 2027 à 09:05 (CET)\n\n**Participants :** Odile, Karim\n",
		"xx": "# Name – Budget\n\n1 March 2027, 09:05 (CET)\n\n**Participants:** Odile, Karim\n",
	} {
		if got := string(New(language, "Name", m).Markdown()); got != want {
			t.Errorf("%s: got %q", language, got)
		}
	}
}

func FuzzODTKeepsTextAsText(f *testing.F) {
	f.Add("</text:p><text:a href='x'>&amp;\x00\uffff%s")
	f.Fuzz(func(t *testing.T, text string) {
		elements := func(text string) (n int) {
			d := New(text, "Name", Meeting{Title: "x" + text, Participants: []string{"x" + text}})
			d.Add(Item, "x"+text)
			odt := d.ODT()
			archive, err := zip.NewReader(bytes.NewReader(odt), int64(len(odt)))
			if err != nil || !strings.HasPrefix(string(odt[30:]), "mimetype"+ODTType) {
				t.Fatalf("not an ODT file: %v", err)
			}
			for _, file := range archive.File[1:] {
				r, _ := file.Open()
				for decoder := xml.NewDecoder(r); ; {
					token, err := decoder.Token()
					if err == io.EOF {
						break
					} else if err != nil {
						t.Fatalf("%s: %v", file.Name, err)
					}
					if _, starts := token.(xml.StartElement); starts {
						n++
					}
				}
			}
			return n
		}
		if elements(text) != elements("") {
			t.Error("the text has become markup")
		}
	})
}
