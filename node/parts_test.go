package node

import (
	"errors"
	"strings"
	"testing"
)

// recordedPart appends the calls that it receives to a log.
type recordedPart struct {
	name string
	log  *[]string
}

func (p recordedPart) Start() { *p.log = append(*p.log, "start "+p.name) }
func (p recordedPart) Leave() { *p.log = append(*p.log, "leave "+p.name) }

func (p recordedPart) Close() error {
	*p.log = append(*p.log, "close "+p.name)
	return errors.New(p.name)
}

// Leave is called on every part before any part is closed, and an error from one Close does not prevent the others.
func TestPartsOrder(t *testing.T) {
	var log []string
	all := parts{recordedPart{"a", &log}, onClose(func() { log = append(log, "close b") }), recordedPart{"c", &log}}
	all.start()
	err := all.close()
	if got, want := strings.Join(log, ", "), "start a, start c, leave c, leave a, close c, close b, close a"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if err == nil || err.Error() != "c\na" {
		t.Errorf("close returned %v", err)
	}
}
