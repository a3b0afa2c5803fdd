package config

import (
	"encoding/base64"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"
)

// Keyring is a list of keys. They are base64-encoded in the file.
type Keyring [][]byte

// gossipKeyLen is the key length of AES-256, in bytes.
const gossipKeyLen = 32

// Networks maps the names of regions or labels to networks.
type Networks map[string][]netip.Prefix

// Prefixes is a list of networks. In the file, an address stands for the network that contains only that address.
type Prefixes []netip.Prefix

// Contains reports whether one of the networks contains addr.
func (p Prefixes) Contains(addr netip.Addr) bool {
	addr = addr.Unmap().WithZone("")
	return slices.ContainsFunc(p, func(n netip.Prefix) bool { return n.Contains(addr) })
}

func (p *Prefixes) set(list []string) error {
	*p = nil
	for _, s := range list {
		n, err := netip.ParsePrefix(s)
		if addr, notAddr := netip.ParseAddr(s); notAddr == nil {
			n, err = addr.Prefix(addr.BitLen())
		}
		if err != nil {
			return fmt.Errorf("contains %q, which is not an IP address or a CIDR prefix", s)
		}
		if n.Addr().Is4In6() && n.Bits() >= 96 { // addresses are unmapped before they are matched
			n = netip.PrefixFrom(n.Addr().Unmap(), n.Bits()-96)
		}
		*p = append(*p, n.Masked())
	}
	return nil
}

// setText sets the field that p points to from the text of a YAML scalar, an environment variable or a flag. Lists are
// comma-separated.
func setText(p any, s string) error {
	switch p := p.(type) {
	case *string:
		*p = s
	case *int:
		n, err := strconv.Atoi(s)
		if err != nil {
			return fmt.Errorf("is not a number")
		}
		*p = n
	case *uint32:
		n, err := strconv.ParseUint(s, 10, 32)
		if err != nil {
			return fmt.Errorf("must be an integer between 0 and 4294967295")
		}
		*p = uint32(n)
	case *bool:
		if s = strings.ToLower(s); s != "true" && s != "false" { // YAML 1.2 also allows True and FALSE
			return fmt.Errorf("must be true or false")
		}
		*p = s == "true"
	case **bool:
		*p = new(bool)
		return setText(*p, s)
	case *OnByDefault:
		on := true
		err := setText(&on, s)
		p.Off = !on
		return err
	case *[]string:
		*p = split(s)
	case listSetter:
		return p.set(split(s))
	default:
		return fmt.Errorf("is not a map")
	}
	return nil
}

// listSetter is a setting that is written as a list of single values.
type listSetter interface{ set([]string) error }

func split(s string) []string {
	if strings.TrimSpace(s) == "" {
		return nil
	}
	list := strings.Split(s, ",")
	for i := range list {
		list[i] = strings.TrimSpace(list[i])
	}
	return list
}

// setNode sets the field that p points to from a YAML value.
func setNode(p any, n ast.Node) error {
	switch p := p.(type) {
	case *[]string:
		l, err := list(n)
		*p = l
		return err
	case listSetter:
		l, err := list(n)
		if err != nil {
			return err
		}
		return p.set(l)
	case *ICEServers:
		return p.set(n)
	case *SIPTrunks:
		return p.set(n)
	case *map[string]string:
		return mapping(n, p, scalar)
	case *Networks:
		return mapping(n, p, prefixes)
	case *RoomRegions:
		return mapping(n, p, list)
	case *ValuePatterns:
		return mapping(n, p, list)
	case *Scopes:
		return p.set(n)
	case *RoomPresets:
		return p.set(n)
	}
	s, err := scalar(n)
	if err != nil {
		return err
	}
	return setText(p, s)
}

// setFields reads a mapping with fixed keys. Each value of into is a pointer for setNode, or a nested map of the same
// kind. prefix is the path of the mapping, for errors.
func setFields(n ast.Node, prefix string, into map[string]any) error {
	return pairs(n, func(key string, value ast.Node) error {
		p, known := into[key]
		if !known {
			return fmt.Errorf("has an unknown key %q%s", prefix+key, didYouMean(key, slices.Sorted(maps.Keys(into))))
		}
		if isNull(value) {
			return nil
		}
		if nested, ok := p.(map[string]any); ok {
			return setFields(value, prefix+key+".", nested)
		}
		if err := setNode(p, value); err != nil {
			return fmt.Errorf("has an invalid %s: it %w", prefix+key, err)
		}
		return nil
	})
}

func (k *Keyring) set(list []string) error {
	*k = nil
	for i, s := range list {
		b, err := base64.StdEncoding.DecodeString(s)
		if err != nil || len(b) != gossipKeyLen {
			return fmt.Errorf("entry %d must be %d bytes encoded in base64", i+1, gossipKeyLen)
		}
		*k = append(*k, b)
	}
	return nil
}

func prefixes(n ast.Node) (out []netip.Prefix, err error) {
	texts, err := list(n)
	for _, s := range texts {
		p, err := netip.ParsePrefix(s)
		if err != nil {
			return nil, fmt.Errorf("contains %q, which is not a CIDR prefix", s)
		}
		out = append(out, p.Masked())
	}
	return out, err
}

// scalar returns the text of a single value. Numbers and booleans count as text.
func scalar(n ast.Node) (string, error) {
	switch n := n.(type) {
	case *ast.StringNode:
		return n.Value, nil
	case *ast.LiteralNode: // "|" keeps the trailing newline, which must be stripped
		return strings.TrimRight(n.Value.Value, "\r\n"), nil
	case *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode:
		return n.GetToken().Value, nil
	case *ast.MappingNode, *ast.MappingValueNode, *ast.SequenceNode:
		return "", fmt.Errorf("must be a single value")
	default:
		return "", fmt.Errorf("uses an unsupported YAML feature")
	}
}

// list reads a sequence of scalars. A single scalar is split at commas.
func list(n ast.Node) (out []string, err error) {
	seq, ok := n.(*ast.SequenceNode)
	if !ok {
		s, err := scalar(n)
		if err != nil {
			return nil, fmt.Errorf("must be a list")
		}
		return split(s), nil
	}
	for _, v := range seq.Values {
		s, err := scalar(v)
		if err != nil {
			return nil, fmt.Errorf("must be a list of single values")
		}
		out = append(out, s)
	}
	return out, nil
}

// mapping reads a mapping with values of one type.
func mapping[M ~map[string]V, V any](n ast.Node, out *M, read func(ast.Node) (V, error)) error {
	*out = nil
	return pairs(n, func(key string, value ast.Node) error {
		v, err := read(value)
		if err != nil {
			return err
		}
		if *out == nil {
			*out = make(M)
		}
		(*out)[key] = v
		return nil
	})
}

// pairs calls visit for each entry of a mapping.
func pairs(n ast.Node, visit func(key string, value ast.Node) error) error {
	for _, kv := range entries(n) {
		if err := visit(kv.Key.GetToken().Value, kv.Value); err != nil {
			return err
		}
	}
	if entries(n) == nil {
		if m, ok := n.(*ast.MappingNode); !ok || len(m.Values) > 0 {
			return fmt.Errorf("must be a map")
		}
	}
	return nil
}

// entries returns the entries of a mapping, and nil for other nodes. The parser has two node
// types for mappings.
func entries(n ast.Node) []*ast.MappingValueNode {
	switch n := n.(type) {
	case *ast.MappingNode:
		return n.Values
	case *ast.MappingValueNode:
		return []*ast.MappingValueNode{n}
	}
	return nil
}
