package config

import (
	"errors"
	"flag"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var write = flag.Bool("write", false, "regenerate deploy/maille.yaml and docs/config.md")

var ignoreOrigin = cmpopts.IgnoreUnexported(Config{})

func TestSampleIsDefault(t *testing.T) {
	c, err := Parse("maille.yaml", Sample())
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(Default(), c, ignoreOrigin, cmpopts.EquateComparable(netip.Prefix{})); diff != "" {
		t.Error(diff)
	}
}

func TestReleasedSampleIsDefault(t *testing.T) {
	text, err := os.ReadFile("testdata/sample-v1.4.0.yaml")
	if err != nil {
		t.Fatal(err)
	}
	c, err := Parse("maille.yaml", text)
	err = errors.Join(err, c.SetEnv([]string{"MAILLE_LINKS_MEDIA=quic"}), c.SetFlag("links-media", "quic"))
	if written := c.Text(); err != nil || len(written) > 0 || strings.Contains(string(Sample()), "links:") {
		t.Errorf("%v; it differs from the default in %q, or the sample has retired settings", err, written)
	}
}

func TestDeployedSample(t *testing.T) {
	const path = "../../deploy/maille.yaml"
	if *write {
		if err := os.WriteFile(path, Sample(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(Sample()), string(got)); diff != "" {
		t.Errorf("%s is not Sample(); go test ./node/config -write\n%s", path, diff)
	}
}

// Every Config field appears in the fields table, under the key given by its YAML tag.
func TestTableIsComplete(t *testing.T) {
	var c Config
	want := make(map[string]any)
	var walk func(prefix string, v reflect.Value)
	walk = func(prefix string, v reflect.Value) {
		for i := range v.NumField() {
			f := v.Type().Field(i)
			if !f.IsExported() {
				continue
			}
			if f.Anonymous {
				walk(prefix, v.Field(i))
				continue
			}
			key := prefix + f.Tag.Get("yaml")
			if _, section := sections[key]; section {
				walk(key+".", v.Field(i))
				continue
			}
			want[key] = v.Field(i).Addr().Interface()
		}
	}
	walk("", reflect.ValueOf(&c).Elem())
	for _, f := range Fields() {
		if want[f.Key] != f.ptr(&c) {
			t.Errorf("%s points to another field than its YAML tag", f.Key)
		}
		delete(want, f.Key)
		if f.Doc == "" || !strings.HasSuffix(f.Doc, ".") || f.Example == "" {
			t.Errorf("%s needs a sentence and an example", f.Key)
		}
	}
	if len(want) > 0 {
		t.Errorf("not in the table: %v", want)
	}
}

// The example values shown in error messages and in the sample file are valid.
func TestExamplesWork(t *testing.T) {
	for _, f := range Fields() {
		example := f.Example
		if f.Key == "gossip_keys" {
			continue // the example is a shell command
		}
		if !strings.Contains(example, "\n") {
			example = f.Key[strings.LastIndex(f.Key, ".")+1:] + ": " + example
		}
		path := strings.Split(f.Key, ".")
		for _, section := range slices.Backward(path[:len(path)-1]) {
			example = section + ":\n  " + strings.ReplaceAll(example, "\n", "\n  ")
		}
		if _, err := Parse("x", []byte(example)); err != nil {
			t.Errorf("%s: %v", f.Key, err)
		}
	}
}
