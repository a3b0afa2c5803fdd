package config

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// perNodeKeys lists the settings that are specific to each node. A new node starts with their defaults.
var perNodeKeys = []string{
	"name", "region", "certs_dir", "bind", "signal_bind", "advertise", "advertise_extra", "advertise_stun", "public_url", "https.domain", "https.cert", "https.key",
	"turn.", "sip.tls_port", "sip.cert", "sip.key", "admin", "metrics", "dev", "seeds", "bootstrap_expect",
	"bandwidth_mbit", "capacity.memory_mb", "capacity.encoders", "capacity.calls", "audit.tls_cert", "audit.tls_key",
}

// meshKeys lists the settings that a new node takes from its join token and from the mesh, regardless of its
// configuration file.
var meshKeys = []string{
	"name", "region", "cluster", "seeds", "bootstrap_expect", "gossip_keys", "keys", "room_regions", "webhook.", "scopes", "unscoped_keys",
}

// identicalKeys lists the settings that must be identical on all nodes.
var identicalKeys = []string{
	"keys", "gossip_keys", "room_regions", "webhook.", "scopes", "unscoped_keys", "room.auto_create", "room.enabled_codecs", "room.room_configurations",
	"record.s3.bucket", "record.s3.prefix", "record.s3.endpoint", "record.s3.encryption", "cutover.url",
}

// containsKey reports whether list contains key or its section.
func containsKey(list []string, key string) bool {
	return slices.ContainsFunc(list, func(s string) bool { return key == s || strings.HasSuffix(s, ".") && strings.HasPrefix(key, s) })
}

// Complete merges the settings from a new node's existing configuration file (written) into c, the configuration that
// the node received from the mesh. ignored lists the file's settings that the mesh overrides. Default values in the
// file are skipped, because the sample file spells them all out.
func (c Config) Complete(written Config) (out Config, ignored []string) {
	d := Default()
	for _, f := range fields {
		switch {
		case equalIn(f, &written, &d) || equalIn(f, &written, &c):
		case containsKey(meshKeys, f.Key):
			ignored = append(ignored, f.Key)
		default:
			reflect.ValueOf(f.ptr(&c)).Elem().Set(reflect.ValueOf(f.ptr(&written)).Elem())
		}
	}
	return c, ignored
}

// Share returns the configuration for a new node in c's mesh, without the new node's addresses. Relative paths in c
// must still be unresolved, as Parse returns them. The new node joins the running mesh or, if first is set, takes part
// in bootstrapping it.
func (c Config) Share(name, region string, first bool) Config {
	out := Default()
	for _, f := range fields {
		if !containsKey(perNodeKeys, f.Key) {
			reflect.ValueOf(f.ptr(&out)).Elem().Set(reflect.ValueOf(f.ptr(&c)).Elem())
		}
	}
	out.Name, out.Region = name, region
	out.Seeds = slices.Clone(c.Seeds)
	if first {
		out.BootstrapExpect = c.BootstrapExpect
	}
	if at := c.AdvertiseAddr(c.Ports.Gossip); c.Advertise != "" && !slices.Contains(out.Seeds, at) {
		out.Seeds = append(out.Seeds, at)
	}
	return out
}

// Fingerprints returns a short hash of each setting that must be identical on all nodes, so that mismatches can be
// reported to the operator.
func (c Config) Fingerprints() map[string]string {
	out := make(map[string]string)
	for _, f := range fields {
		if containsKey(identicalKeys, f.Key) {
			sum := sha256.Sum256([]byte(inline(f.ptr(&c))))
			out[f.Key] = hex.EncodeToString(sum[:8])
		}
	}
	return out
}

// Unshared returns the keys that are set in c and omitted by Share, but that a new node may need.
func (c Config) Unshared() (keys []string) {
	d := Default()
	needed := []string{
		"public_url", "https.domain", "https.cert", "https.key", "turn.", "sip.tls_port", "sip.cert", "sip.key",
		"audit.tls_cert", "audit.tls_key",
	}
	for _, f := range fields {
		if containsKey(needed, f.Key) && !equalIn(f, &c, &d) {
			keys = append(keys, f.Key)
		}
	}
	return keys
}

func equalIn(f Field, a, b *Config) bool { return reflect.DeepEqual(f.ptr(a), f.ptr(b)) }

// Text encodes c as a file that Parse can read. It contains only the settings that differ from the defaults.
func (c Config) Text() []byte {
	var b bytes.Buffer
	d, previous := Default(), ""
	for _, f := range fields {
		if equalIn(f, &c, &d) {
			continue
		}
		for _, section := range newSections(previous, f.Key) {
			indent, name := indented(section)
			fmt.Fprintf(&b, "%s%s:\n", indent, name)
		}
		previous = f.Key
		indent, name := indented(f.Key)
		fmt.Fprintf(&b, "%s%s: %s\n", indent, name, inline(f.ptr(&c)))
	}
	return b.Bytes()
}

// bare matches words that need no quotes in YAML.
var bare = regexp.MustCompile(`^[a-zA-Z/][-_./a-zA-Z0-9]*$`)

// inline returns a value as JSON, which is YAML on one line.
func inline(p any) string {
	value := reflect.ValueOf(p).Elem().Interface()
	switch v := value.(type) {
	case ICEServers:
		var list []map[string]any
		for _, s := range v {
			entry := map[string]any{"urls": s.URLs, "username": s.Username, "credential": s.Credential}
			if s.Secret != "" {
				entry["secret"], entry["ttl_s"] = s.Secret, s.TTLS
			}
			list = append(list, entry)
		}
		value = list
	case SIPTrunks:
		var list []map[string]any
		for _, t := range v {
			entry := map[string]any{"name": t.Name, "username": t.Username, "password": t.Password}
			for key, values := range map[string][]string{"addresses": t.Addresses, "numbers": t.Numbers} {
				if values != nil { // Parse rejects null
					entry[key] = values
				}
			}
			if t.Register != nil {
				entry["register"] = t.Register
			}
			list = append(list, entry)
		}
		value = list
	case string:
		if bare.MatchString(v) && v != "null" {
			return v
		}
	}
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(value); err != nil {
		panic(err) // every setting type can be encoded as JSON
	}
	return strings.TrimSuffix(b.String(), "\n")
}
