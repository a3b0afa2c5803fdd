// Package languages converts between language codes and the English names that speech and chat models use.
package languages

import (
	"regexp"
	"strings"
)

// names covers the languages that Whisper recognises well. The complete tables of golang.org/x/text would add megabytes
// to the binary.
var names = map[string]string{
	"af": "Afrikaans", "ar": "Arabic", "az": "Azerbaijani", "be": "Belarusian", "bg": "Bulgarian", "bn": "Bengali",
	"br": "Breton", "bs": "Bosnian", "ca": "Catalan", "cs": "Czech", "cy": "Welsh", "da": "Danish", "de": "German",
	"el": "Greek", "en": "English", "es": "Spanish", "et": "Estonian", "eu": "Basque", "fa": "Persian", "fi": "Finnish",
	"fr": "French", "gl": "Galician", "he": "Hebrew", "hi": "Hindi", "hr": "Croatian", "hu": "Hungarian", "hy": "Armenian",
	"id": "Indonesian", "is": "Icelandic", "it": "Italian", "ja": "Japanese", "kk": "Kazakh", "ko": "Korean",
	"lt": "Lithuanian", "lv": "Latvian", "mk": "Macedonian", "ms": "Malay", "mt": "Maltese", "nl": "Dutch",
	"no": "Norwegian", "pl": "Polish", "pt": "Portuguese", "ro": "Romanian", "ru": "Russian", "sk": "Slovak",
	"sl": "Slovenian", "sq": "Albanian", "sr": "Serbian", "sv": "Swedish", "sw": "Swahili", "ta": "Tamil", "th": "Thai",
	"tl": "Tagalog", "tr": "Turkish", "uk": "Ukrainian", "ur": "Urdu", "vi": "Vietnamese", "zh": "Chinese",
}

var primarySubtag = regexp.MustCompile(`^([a-zA-Z]{2,3})(?:$|[-_])`)

// Code returns the ISO 639 code for a BCP 47 tag such as "fr-CA" or a name such as "french", or "" if s is neither.
func Code(s string) string {
	if m := primarySubtag.FindStringSubmatch(s); m != nil {
		return strings.ToLower(m[1])
	}
	for code, name := range names {
		if strings.EqualFold(name, s) {
			return code
		}
	}
	return ""
}

// Known is like Code, but returns "" for a language that a speech server might refuse.
func Known(s string) string {
	if code := Code(s); names[code] != "" {
		return code
	}
	return ""
}

// Name returns an English phrase for the language with the given code.
func Name(code string) string {
	if name, ok := names[code]; ok {
		return name
	}
	return "the language with the ISO 639 code " + code
}
