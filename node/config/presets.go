package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"

	"maille/node/auth"
	"maille/proto/livekit"
)

// RoomPresets maps preset names to room settings. Tokens (roomPreset) and CreateRoom (room_preset) select a preset by
// name.
type RoomPresets map[string]*livekit.RoomConfiguration

// set parses a mapping. Its errors never include values, because egress settings may contain secrets.
func (r *RoomPresets) set(n ast.Node) error {
	*r = nil
	return pairs(n, func(name string, value ast.Node) error {
		preset := new(livekit.RoomConfiguration)
		fields, err := message(value, preset.ProtoReflect().Descriptor(), name)
		if err != nil {
			return err
		}
		b, err := json.Marshal(fields)
		if err == nil {
			err = protojson.Unmarshal(b, preset)
		}
		if err != nil {
			return fmt.Errorf("has an invalid value in %q", name)
		}
		if *r == nil {
			*r = make(RoomPresets)
		}
		(*r)[name] = preset
		return nil
	})
}

// MarshalJSON encodes the presets in the format that set parses.
func (r RoomPresets) MarshalJSON() ([]byte, error) {
	out := make(map[string]json.RawMessage)
	for name, preset := range r {
		b, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(preset)
		if err != nil {
			return nil, err
		}
		out[name] = b
	}
	return json.Marshal(out)
}

// message converts a YAML mapping to the JSON form of a protobuf message. at is the path of the mapping, for error
// messages.
func message(n ast.Node, d protoreflect.MessageDescriptor, at string) (map[string]any, error) {
	out := make(map[string]any)
	err := pairs(n, func(key string, value ast.Node) error {
		f, err := fieldOf(d, key)
		if err != nil || value.Type() == ast.NullType {
			return err
		}
		out[f.JSONName()], err = fieldValue(value, f, at+"."+string(f.Name()))
		return err
	})
	if err != nil && len(entries(n)) == 0 {
		err = fmt.Errorf("must have a map of settings in %q", at)
	}
	return out, err
}

// fieldOf looks up a field by its name in the API, in JSON, or in LiveKit's configuration file: empty_timeout,
// emptyTimeout or emptytimeout.
func fieldOf(d protoreflect.MessageDescriptor, key string) (protoreflect.FieldDescriptor, error) {
	plain := func(s string) string { return strings.ToLower(strings.ReplaceAll(s, "_", "")) }
	var names []string
	for i := range d.Fields().Len() {
		f := d.Fields().Get(i)
		if plain(string(f.Name())) == plain(key) {
			return f, nil
		}
		names = append(names, string(f.Name()))
	}
	return nil, fmt.Errorf("has an unknown key %q%s", key, didYouMean(key, names))
}

func fieldValue(n ast.Node, f protoreflect.FieldDescriptor, at string) (any, error) {
	switch {
	case f.IsMap():
		out := make(map[string]any)
		err := pairs(n, func(key string, value ast.Node) (err error) {
			out[key], err = single(value, f.MapValue(), at+"."+key)
			return err
		})
		return out, err
	case f.IsList():
		seq, ok := n.(*ast.SequenceNode)
		if !ok {
			return nil, fmt.Errorf("must have a list in %q", at)
		}
		var out []any
		for _, v := range seq.Values {
			one, err := single(v, f, at)
			if err != nil {
				return nil, err
			}
			out = append(out, one)
		}
		return out, nil
	}
	return single(n, f, at)
}

// single converts one value of a field to the form that protojson expects.
func single(n ast.Node, f protoreflect.FieldDescriptor, at string) (any, error) {
	if f.Message() != nil {
		return message(n, f.Message(), at)
	}
	s, err := scalar(n)
	if err != nil {
		return nil, fmt.Errorf("must have a single value in %q", at)
	}
	switch f.Kind() {
	case protoreflect.StringKind, protoreflect.BytesKind:
	case protoreflect.BoolKind:
		if s != "true" && s != "false" {
			return nil, fmt.Errorf("must have true or false in %q", at)
		}
		return s == "true", nil
	case protoreflect.EnumKind:
		if f.Enum().Values().ByName(protoreflect.Name(s)) == nil {
			return nil, fmt.Errorf("has an unknown enum value in %q", at)
		}
	default:
		if _, err := strconv.ParseFloat(s, 64); err != nil {
			return nil, fmt.Errorf("must have a number in %q", at)
		}
	}
	return s, nil
}

func (v *validation) presets() {
	const key = "room.room_configurations"
	for _, name := range slices.Sorted(maps.Keys(v.c.Room.Presets)) {
		p := v.c.Room.Presets[name]
		if name == "" {
			v.invalid(key, "has a preset without a name")
		}
		if err := checkPlayoutDelay(p.MinPlayoutDelay, p.MaxPlayoutDelay); err != nil {
			v.invalid(key, "preset %q has a playout delay that %v", name, err)
		}
		for _, region := range auth.Regions(p) {
			if !validRegion(region) {
				v.invalid(key, "preset %q contains region %q, which %s", name, region, regionRule)
			}
		}
	}
}

// checkPlayoutDelay validates the minimum and maximum playout delay, in milliseconds.
func checkPlayoutDelay(minMS, maxMS uint32) error {
	switch {
	case max(minMS, maxMS) > maxPlayoutMS:
		return fmt.Errorf("must be between 0 and %d", maxPlayoutMS)
	case maxMS > 0 && maxMS < minMS:
		return errors.New("has a maximum below its minimum")
	}
	return nil
}
