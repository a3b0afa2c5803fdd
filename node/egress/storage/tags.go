package storage

import (
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"

	"golang.org/x/text/unicode/norm"
)

// The limits of S3's object tags. Sizes are in characters.
const maxTags, maxTagKeySize, maxTagValueSize = 10, 128, 256

var (
	accents = regexp.MustCompile(`\p{Mn}`)
	// invalidInTag matches what minio-go rejects. It silently drops all tags if it rejects one.
	invalidInTag = regexp.MustCompile(`[^a-zA-Z0-9+\-._:/@ =]`)
)

// ParseTags returns the nearest tags to a request's s3.tagging that can be sent, and whether they differ from it.
func ParseTags(tagging string) (tags map[string]string, adjusted bool, err error) {
	values, err := url.ParseQuery(tagging)
	if err != nil {
		return nil, false, fmt.Errorf("s3.tagging %q is not of the form a=b&c=d", tagging)
	}
	tags = make(map[string]string)
	for _, asked := range slices.Sorted(maps.Keys(values)) {
		key, value := nearestTagText(asked, maxTagKeySize), nearestTagText(values.Get(asked), maxTagValueSize)
		if shadows := key != asked && values.Has(key); key != "" && !shadows && len(tags) < maxTags {
			tags[key] = value
		}
		adjusted = adjusted || key != asked || value != values.Get(asked)
	}
	return tags, adjusted || len(tags) < len(values), nil
}

func nearestTagText(text string, maxSize int) string {
	text = invalidInTag.ReplaceAllString(accents.ReplaceAllString(norm.NFD.String(text), ""), "_")
	return text[:min(len(text), maxSize)]
}
