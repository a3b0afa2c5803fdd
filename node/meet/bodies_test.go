package meet

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"maille/bench/fasttest"
)

func liveHeap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// work returns the bytes that the process has allocated so far, and its CPU time.
func work() (allocated uint64, cpu time.Duration) {
	var m runtime.MemStats
	var u syscall.Rusage
	runtime.ReadMemStats(&m)
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return m.TotalAlloc, time.Duration(u.Utime.Nano())
}

// fieldNames returns the JSON name of every struct field in the service's source.
func fieldNames(t *testing.T) []string {
	names := make(map[string]bool)
	err := filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		for node := range ast.Preorder(file) {
			f, ok := node.(*ast.Field)
			if !ok || len(f.Names) == 0 || !f.Names[0].IsExported() {
				continue
			}
			if f.Tag != nil {
				name, _, _ := strings.Cut(reflect.StructTag(strings.Trim(f.Tag.Value, "`")).Get("json"), ",")
				names[name] = true
			}
			for _, name := range f.Names {
				names[strings.ToLower(name.Name)] = true
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return slices.Sorted(maps.Keys(names))
}

// slot is a place in a route's body. Its text has "_" where the value goes.
type slot struct {
	text    string
	isArray bool
}

var (
	mistyped  = regexp.MustCompile(`(\w+)(?:\.\d+)* must be (.*), not this bool`)
	sizeError = regexp.MustCompile(`longer than (\d+) bytes`)
)

// slotsOf finds the strings and the arrays at or below a place, from the errors that a value of the wrong type causes.
func slotsOf(place string, names []string, refusal func(body string) string) (slots []slot) {
	wanted := func(value string) (field, kind string) {
		if m := mistyped.FindStringSubmatch(refusal(strings.Replace(place, "_", value, 1))); m != nil {
			return m[1], m[2]
		}
		return "", ""
	}
	switch _, kind := wanted("true"); {
	case kind == "a string":
		return []slot{{place, false}}
	case kind == "an array":
		return append(slotsOf(strings.Replace(place, "_", "[_]", 1), names, refusal), slot{place, true})
	case kind != "an object" && place != "_":
		return nil
	}
	for rest := slices.Clone(names); ; {
		field, _ := wanted(`{"` + strings.Join(rest, `":true,"`) + `":true}`)
		i := slices.Index(rest, field)
		if field == "" || i < 0 {
			return slots
		}
		rest = slices.Delete(rest, i, i+1)
		escaped := strings.ReplaceAll(field, "_", `\u005f`)
		slots = append(slots, slotsOf(strings.Replace(place, "_", `{"`+escaped+`":_}`, 1), names, refusal)...)
	}
}

// The units that fill a string or an array, as JSON. A # becomes a counter.
var (
	stringUnits = []string{
		`Ann Roux (#)\n`, `<a\n`, `a`, `a\n`, `a;`, `a b,`, `a#@b.fr `, `\"a\n`, `\ta\tb\n`, `é\u0301`, `a@`, `(`, ` `,
	}
	arrayUnits = []string{`{},`, `[],`, `"",`, `#,`, `"guest-#",`, `{"name":"a","list":"a#@b.fr"},`}
)

func fill(s slot, unit string, size int) string {
	var value strings.Builder
	for i := 0; value.Len() < size-len(s.text)-100; i++ {
		value.WriteString(strings.ReplaceAll(unit, "#", strconv.Itoa(i)))
	}
	if s.isArray {
		return strings.Replace(s.text, "_", "["+strings.TrimSuffix(value.String(), ",")+"]", 1)
	}
	// A group's list is only read if the group has a name.
	return strings.Replace(strings.Replace(s.text, `{"list":_}]`, `{"name":"a","list":_}]`, 1), "_", `"`+value.String()+`"`, 1)
}

// Each string and each array that a route reads is filled up to the route's limit. Allocations reveal most quadratic
// work, whatever the machine. The cap on CPU time is for the rest, and is far above any linear work.
func TestNoBodyCostsMoreThanItsSize(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	const allocationFactor, cpuLimit = 400, 2 * time.Second
	names := fieldNames(t)
	runSurvey(t, func(t *testing.T, s *survey) {
		var found []string
		for _, route := range s.api.Routes() {
			needsTranscriber := strings.HasSuffix(route, "/subtitles") || strings.HasSuffix(route, "/transcription")
			if strings.HasPrefix(route, "GET ") || needsTranscriber {
				continue
			}
			s.renew()
			credential := s.mostEntitled(route)
			refusal := func(body string) string {
				time.Sleep(50 * time.Millisecond) // the rate of actions
				return s.send(route, credential, strings.NewReader(body), len(body)).Message
			}
			m := sizeError.FindStringSubmatch(s.send(route, credential, &upload{size: 2 << 20}, 2<<20).Message)
			if m == nil {
				continue
			}
			limit, _ := strconv.Atoi(m[1])
			for _, slot := range slotsOf("_", names, refusal) {
				found = append(found, fmt.Sprint(route[strings.LastIndex(route, "/"):], " ", slot.text))
				units := stringUnits
				if slot.isArray {
					units = arrayUnits
				}
				for _, unit := range fasttest.Sample(2, units) {
					body := fill(slot, unit, limit)
					allocated, cpu := work()
					refusal(body)
					if a, c := work(); a-allocated > uint64(allocationFactor*limit) || c-cpu > cpuLimit {
						t.Errorf("%s with %s of %s takes %d MiB and %v", route, slot.text, unit, (a-allocated)>>20, c-cpu)
					}
				}
			}
		}
		for _, known := range []string{`/members {"list":_}`, `/plan {"groups":[{"list":_}]}`, `/admit {"ids":_}`} {
			if !slices.Contains(found, known) {
				t.Errorf("%s is missing from %q", known, found)
			}
		}
	})
}
