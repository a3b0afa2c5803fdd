package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// acceptedLicences maps the SPDX identifiers of the licences that maille may include to phrases of their texts, as
// normalise returns them. A text must contain all phrases. Before you add a licence, check that shipping the notices file
// meets its conditions.
var acceptedLicences = map[string][]string{
	"Apache-2.0":   {"apache license version 2 0", "without warranties or conditions of any kind"},
	"BSD-2-Clause": {bsdGrant, bsdBinaryClause},
	"BSD-3-Clause": {bsdGrant, bsdBinaryClause, "to endorse or promote products derived from this software"},
	"CC0-1.0":      {"cc0 1 0 universal", "statement of purpose"},
	"ISC":          {"distribute this software for any purpose with or without fee is hereby granted"},
	"MIT":          {"permission is hereby granted free of charge", "to deal in the software without restriction"},
	"MPL-2.0":      {"mozilla public license version 2 0", "distribution of executable form"},
	"OFL-1.1":      {"sil open font license version 1 1"},
}

const (
	bsdGrant        = "redistribution and use in source and binary forms with or without modification are permitted"
	bsdBinaryClause = "redistributions in binary form must reproduce the above copyright notice"
)

// restrictions are phrases of terms that can share a file with an accepted licence, and would otherwise pass with it.
var restrictions = []string{
	"free software foundation", "under the terms of the gnu", "business source license", "server side public license",
	"elastic license", "commons clause", "all advertising materials", "good not evil", "noncommercial", "non commercial use",
}

// normalise reduces a text to lower-case words, so that line breaks and markup do not matter.
func normalise(text []byte) string {
	separator := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	return strings.Join(strings.FieldsFunc(strings.ToLower(string(text)), separator), " ")
}

// identify returns the sorted SPDX identifiers of the licences in a text, or an error if it is not an accepted licence.
func identify(text []byte) (ids []string, err error) {
	words := normalise(text)
	for _, phrase := range restrictions {
		if strings.Contains(words, phrase) {
			return nil, fmt.Errorf("unknown licence, which contains %q", phrase)
		}
	}
	for id, phrases := range acceptedLicences {
		if !slices.ContainsFunc(phrases, func(p string) bool { return !strings.Contains(words, p) }) {
			ids = append(ids, id)
		}
	}
	if len(ids) == 0 {
		return nil, errors.New("unknown licence")
	}
	if slices.Contains(ids, "BSD-3-Clause") { // its text contains the other's
		ids = slices.DeleteFunc(ids, func(id string) bool { return id == "BSD-2-Clause" })
	}
	slices.Sort(ids)
	return ids, nil
}
