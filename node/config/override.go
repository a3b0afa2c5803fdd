package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/parser"
)

// FileEnv is the environment variable that holds the path of the configuration file.
const FileEnv = "MAILLE_CONFIG"

// JoinEnv is the environment variable that holds a new node's join token. It is not a setting.
const JoinEnv = "MAILLE_JOIN"

// AdminTokenEnv is the environment variable that holds the token for a node's admin port. It is not a setting.
const AdminTokenEnv = "MAILLE_ADMIN_TOKEN"

// benchSecretEnv is the environment variable that holds the secret of maille bench. It is not a setting.
const benchSecretEnv = "MAILLE_BENCH_SECRET"

// kubernetes matches the NAME=value entries that Kubernetes adds to a container's environment for each service whose
// name starts with maille. They are not settings.
var kubernetes = regexp.MustCompile(`^[A-Z0-9_]*(_SERVICE_(HOST|PORT)|_PORT_[0-9]+_(TCP|UDP)|_PORT=[a-z]+://)`)

// SetEnv applies the MAILLE_* variables in environ ("NAME=value") to c. Lists are comma-separated. Maps and lists of
// maps are written in YAML: MAILLE_KEYS="{key: secret}". An empty value counts as unset.
func (c *Config) SetEnv(environ []string) error {
	var errs []error
	for _, kv := range slices.Sorted(slices.Values(environ)) {
		name, value, _ := strings.Cut(kv, "=")
		notSetting := name == FileEnv || name == JoinEnv || name == AdminTokenEnv || name == benchSecretEnv || kubernetes.MatchString(kv)
		if !strings.HasPrefix(name, "MAILLE_") || notSetting || value == "" {
			continue
		}
		i := slices.IndexFunc(accepted, func(f Field) bool { return f.Env() == name })
		if i < 0 {
			var names []string
			for _, f := range fields {
				names = append(names, f.Env())
			}
			errs = append(errs, &Error{Origin: name, Text: "unknown variable" + didYouMean(name, names)})
			continue
		}
		errs = append(errs, c.set(accepted[i], name, value))
	}
	return errors.Join(errs...)
}

// SetFlag applies a flag to c. name has no leading dashes.
func (c *Config) SetFlag(name, value string) error {
	i := slices.IndexFunc(accepted, func(f Field) bool { return f.Flag() == name && name != "" })
	if i < 0 {
		return &Error{Origin: "--" + name, Text: "unknown flag"}
	}
	return c.set(accepted[i], "--"+name, value)
}

func (c *Config) set(f Field, origin, value string) error {
	p := f.ptr(c)
	var err error
	switch p.(type) {
	case *map[string]string, *Networks, *RoomRegions, *ValuePatterns, *RoomPresets, *ICEServers, *SIPTrunks, *Scopes:
		err = setYAML(p, []byte(value))
	default:
		err = setText(p, value)
	}
	if err != nil {
		what := f.Key
		if !f.Secret {
			what += fmt.Sprintf(": %q", value)
		}
		return &Error{Origin: origin, Text: what + " " + err.Error() + exampleHint(f)}
	}
	c.setOrigin(f.Key, origin)
	return nil
}

// Set changes the setting with the given key. value has the structure that the setting has in a file, and must be
// encodable as JSON. origin says where it comes from, for error messages.
func (c *Config) Set(key, origin string, value any) error {
	f, known := field(key)
	if !known {
		return &Error{Origin: origin, Text: fmt.Sprintf("unknown key %q", key)}
	}
	text, err := json.Marshal(value)
	if err != nil {
		return &Error{Origin: origin, Text: key + " must consist of maps, lists and single values" + exampleHint(f)}
	}
	if err := setYAML(f.ptr(c), text); err != nil {
		return &Error{Origin: origin, Text: key + " " + err.Error() + exampleHint(f)}
	}
	c.setOrigin(key, origin)
	return nil
}

func setYAML(p any, text []byte) error {
	file, err := parser.Parse(tokenize(string(text)), 0)
	if err != nil || len(file.Docs) != 1 || file.Docs[0].Body == nil {
		return errors.New("must be a YAML map or list, as in the configuration file")
	}
	return setNode(p, file.Docs[0].Body)
}

func (c *Config) setOrigin(key, origin string) {
	if c.origin == nil {
		c.origin = make(map[string]string)
	}
	c.origin[key] = origin
}
