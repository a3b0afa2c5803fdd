package web

import (
	"embed"
	"encoding/json"
	"io/fs"
	"path"
	"strings"
	"sync"
)

//go:embed page/texts
var textFiles embed.FS

// texts holds the page's texts by language and key, except those with plural forms.
var texts = sync.OnceValue(func() map[string]map[string]string {
	all := make(map[string]map[string]string)
	names, _ := fs.Glob(textFiles, "page/texts/*.json") // the pattern is valid
	for _, name := range names {
		body, _ := textFiles.ReadFile(name) // embedded, so it cannot fail
		var sections map[string]map[string]any
		if err := json.Unmarshal(body, &sections); err != nil {
			panic(err) // cannot happen: the files are embedded, and tested
		}
		table := make(map[string]string)
		for _, section := range sections {
			for key, value := range section {
				if text, ok := value.(string); ok {
					table[key] = text
				}
			}
		}
		all[strings.TrimSuffix(path.Base(name), ".json")] = table
	}
	return all
})

// Language is one of the page's languages, as an ISO 639-1 code.
type Language string

// LanguageOf returns English for a language that the page lacks.
func LanguageOf(code string) Language {
	if texts()[code] == nil {
		return "en"
	}
	return Language(code)
}

// Text returns one of the page's texts. places has pairs of a placeholder, such as "{name}", and its value.
func (l Language) Text(key string, places ...string) string {
	return strings.NewReplacer(places...).Replace(texts()[string(l)][key])
}
