// Package config loads a node's configuration from defaults, a YAML file, MAILLE_* environment variables and flags.
// Each source overrides the previous ones.
//
// The fields table lists every setting. The file keys, environment variables, flags, flag help, sample file and
// docs/config.md are all derived from it. Error messages name the file and line, quote the line, and give an example of
// a valid value. They never contain secrets.
package config
