package webapi

import (
	"mime"
	"net/http"
	"strings"
)

// namePartLimit keeps a file name with a title within the 255 bytes that file systems allow.
const namePartLimit = 160

// NameFile says under which name a browser saves a response. disposition is "attachment" or "inline". Empty parts of
// the name are left out.
func NameFile(w http.ResponseWriter, disposition, extension string, parts ...string) {
	var kept []string
	for _, part := range parts {
		part = strings.Map(func(r rune) rune {
			if strings.ContainsRune(`/\:*?"<>|`, r) { // Windows forbids them
				return ' '
			}
			return r
		}, part)
		if part = strings.Trim(OneLine(part), ". "); part != "" {
			kept = append(kept, strings.ToValidUTF8(part[:min(len(part), namePartLimit)], ""))
		}
	}
	name := strings.Join(kept, " - ") + "." + extension
	w.Header().Set("Content-Disposition", mime.FormatMediaType(disposition, map[string]string{"filename": name}))
}
