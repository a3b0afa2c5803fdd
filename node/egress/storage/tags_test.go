package storage

import (
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
)

func TestNearestTagsAreSent(t *testing.T) {
	const ten = "a=&b=&c=&d=&e=&f=&g=&h=&i=&j="
	for tagging, want := range map[string]string{
		"a=b+c&d=":                      "a=b+c&d=",
		"keep=30&r%C3%A9union=l'été":    "keep=30&reunion=l_ete",
		"e=1&é=2&=3":                    "e=1",
		"a=会%ff":                        "a=__",
		ten + "&k=":                     ten,
		"a=" + strings.Repeat("é", 300): "a=" + strings.Repeat("e", 256),
	} {
		tags, adjusted, err := ParseTags(tagging)
		if got := (minio.PutObjectOptions{UserTags: tags}).Header().Get("X-Amz-Tagging"); err != nil || got != want || adjusted != (want != tagging) {
			t.Errorf("%q: got %q, adjusted %v, %v", tagging, got, adjusted, err)
		}
	}
}
