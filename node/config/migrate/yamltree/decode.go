package yamltree

import (
	"cmp"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// spelled reports whether n is one of the words, in lower case, in upper case or capitalised.
func (n *Node) spelled(words ...string) bool {
	return n.Kind == Scalar && slices.ContainsFunc(words, func(w string) bool {
		return n.Text == w || n.Text == strings.ToUpper(w) || n.Text == strings.ToUpper(w[:1])+w[1:]
	})
}

// IsNull reports whether n stands for no value.
func (n *Node) IsNull() bool {
	return n.Kind == Scalar && !n.isString && (n.Text == "" || n.spelled("null", "~"))
}

// Entries returns the values of a mapping by key. Its own keys override merged ones (<<), and earlier merged mappings
// override later ones. It fails if n is not a mapping or repeats a key.
func (n *Node) Entries() (entries map[string]*Node, ok bool) {
	entries = make(map[string]*Node)
	return entries, n.addEntries(entries)
}

func (n *Node) addEntries(entries map[string]*Node) bool {
	var merged []*Node
	seen := make(map[string]bool)
	for i, key := range n.keys {
		switch value := n.Items[i]; {
		case key.Kind != Scalar || seen[key.Text]:
			return false
		case key.Text == "<<" && !key.isString:
			if merged = []*Node{value}; value.Kind == Sequence {
				merged = value.Items
			}
			if value.size == expansionLimit {
				return false
			}
		case entries[key.Text] == nil && !key.IsNull():
			entries[key.Text] = value
		}
		seen[key.Text] = true
	}
	return n.Kind == Mapping && !slices.ContainsFunc(merged, func(m *Node) bool { return !m.addEntries(entries) })
}

// Decode stores n in what out points to, and reports whether it fits. The key of a struct field is its yaml tag, or its
// name in lower case. Unknown keys and null values are skipped.
func (n *Node) Decode(out any) bool {
	return n.size < expansionLimit && n.decode(reflect.ValueOf(out).Elem())
}

func (n *Node) decode(out reflect.Value) bool {
	switch {
	case n.IsNull():
		return true
	case out.Kind() == reflect.Interface:
		v := reflect.New(reflect.TypeOf(n.natural())).Elem()
		ok := n.decode(v)
		out.Set(v)
		return ok
	case n.Kind == Sequence:
		return out.Kind() == reflect.Slice && n.decodeItems(out)
	case n.Kind == Mapping:
		return n.decodeEntries(out)
	}
	return n.decodeScalar(out)
}

// natural returns a value of the type that n has if no other is asked for.
func (n *Node) natural() any {
	switch {
	case n.Kind == Sequence:
		return []any(nil)
	case n.Kind == Mapping:
		return map[string]any(nil)
	case !n.isString && n.spelled("true", "false"):
		return false
	}
	return cmp.Or[any](n.number(), "")
}

func (n *Node) decodeItems(out reflect.Value) bool {
	out.Set(reflect.MakeSlice(out.Type(), 0, len(n.Items)))
	for _, item := range n.Items {
		v := reflect.New(out.Type().Elem()).Elem()
		if !item.decode(v) {
			return false
		}
		if !item.IsNull() || v.Kind() == reflect.Interface {
			out.Set(reflect.Append(out, v))
		}
	}
	return true
}

func (n *Node) decodeEntries(out reflect.Value) bool {
	entries, ok := n.Entries()
	switch out.Kind() {
	case reflect.Map:
		out.Set(reflect.MakeMap(out.Type()))
		for key, entry := range entries {
			if v := reflect.New(out.Type().Elem()).Elem(); entry.decode(v) {
				out.SetMapIndex(reflect.ValueOf(key), v)
			} else {
				ok = false
			}
		}
	case reflect.Struct:
		for _, f := range reflect.VisibleFields(out.Type()) {
			if entry := entries[cmp.Or(f.Tag.Get("yaml"), strings.ToLower(f.Name))]; entry != nil {
				ok = ok && entry.decode(out.FieldByIndex(f.Index))
			}
		}
	default:
		return false
	}
	return ok
}

func (n *Node) decodeScalar(out reflect.Value) bool {
	switch p := out.Addr().Interface().(type) {
	case *string:
		*p = n.Text
		return true
	case *bool:
		*p = n.spelled("true", "yes", "y", "on")
		return *p || n.spelled("false", "no", "n", "off")
	case *time.Duration:
		var err error
		*p, err = time.ParseDuration(n.Text)
		return err == nil
	}
	number := reflect.ValueOf(n.number())
	if !number.IsValid() || !number.CanConvert(out.Type()) {
		return false
	}
	out.Set(number.Convert(out.Type()))
	return out.CanFloat() || asFloat(out) == math.Trunc(asFloat(number)) // otherwise it has overflowed
}

func asFloat(v reflect.Value) float64 { return v.Convert(reflect.TypeFor[float64]()).Float() }

// number returns an int64, a uint64, a float64 or nil. As in YAML 1.1, 010 is octal and underscores are ignored.
func (n *Node) number() any {
	if n.isString || strings.IndexAny(n.Text, "+-.0123456789") != 0 {
		return nil
	}
	text := strings.ToLower(strings.ReplaceAll(n.Text, "_", ""))
	if i, err := strconv.ParseInt(text, 0, 64); err == nil {
		return i
	}
	if u, err := strconv.ParseUint(text, 0, 64); err == nil {
		return u
	}
	if strings.Trim(strings.TrimSuffix(text, ".inf"), "+-.0123456789e") != "" { // Go accepts further forms
		return nil
	}
	if f, err := strconv.ParseFloat(strings.Replace(text, ".inf", "inf", 1), 64); err == nil {
		return f
	}
	return nil
}
