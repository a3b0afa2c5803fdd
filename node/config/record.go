package config

import (
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// Record configures recordings.
type Record struct {
	Dir      string `yaml:"dir"`
	LongestS uint32 `yaml:"longest_s"`
	S3       S3     `yaml:"s3"`
}

// S3 configures the default storage of recordings. It is disabled if Bucket is empty.
type S3 struct {
	Bucket         string `yaml:"bucket"`
	Prefix         string `yaml:"prefix"`
	Endpoint       string `yaml:"endpoint"`
	Region         string `yaml:"region"`
	ForcePathStyle bool   `yaml:"force_path_style"`
	AccessKey      string `yaml:"access_key"`
	Secret         string `yaml:"secret"`
	Role           bool   `yaml:"role"`
	Encryption     string `yaml:"encryption"` // SSES3, SSEKMS or ""
	KMSKeyID       string `yaml:"kms_key_id"`
}

// Values of S3.Encryption.
const (
	SSES3  = "sse-s3"
	SSEKMS = "sse-kms"
)

var recordFields = []Field{
	{
		Key: "record.dir", Example: "/var/lib/maille/recordings", ptr: func(c *Config) any { return &c.Record.Dir },
		Doc: "Directory for recordings that are not uploaded to S3. Empty means the recordings\nsubdirectory of data_dir. A recording in progress needs twice its size in disk space.",
	},
	{
		Key: "record.longest_s", Example: "0", ptr: func(c *Config) any { return &c.Record.LongestS },
		Doc: "Maximum duration of a recording in seconds. It restarts if a failover starts a new file. 0\nmeans no limit.",
	},
	{
		Key: "record.s3.bucket", Example: "meetings", ptr: func(c *Config) any { return &c.Record.S3.Bucket },
		Doc: "Bucket for recordings whose request names no storage, or names this bucket without\ncredentials. Empty means that there is no default bucket.",
	},
	{
		Key: "record.s3.prefix", Example: "recordings", ptr: func(c *Config) any { return &c.Record.S3.Prefix },
		Doc: "Directory in the bucket. Requests cannot write outside it.",
	},
	{
		Key: "record.s3.endpoint", Example: "https://s3.example.org", ptr: func(c *Config) any { return &c.Record.S3.Endpoint },
		Doc: "URL of an S3-compatible service. Empty means Amazon S3.",
	},
	{
		Key: "record.s3.region", Example: "eu-west-3", ptr: func(c *Config) any { return &c.Record.S3.Region },
		Doc: "Region of the bucket. Empty means AWS_REGION or AWS_DEFAULT_REGION, and otherwise the\nregion that the service reports.",
	},
	{
		Key: "record.s3.force_path_style", Example: "true", ptr: func(c *Config) any { return &c.Record.S3.ForcePathStyle },
		Doc: "Put the bucket's name in the path of URLs, even if it has a host name of its own.",
	},
	{
		Key: "record.s3.access_key", Secret: true, Example: "the-access-key-id", ptr: func(c *Config) any { return &c.Record.S3.AccessKey },
		Doc: "Access key ID. Empty means AWS_ACCESS_KEY_ID, with AWS_SECRET_ACCESS_KEY and\nAWS_SESSION_TOKEN.",
	},
	{
		Key: "record.s3.secret", Secret: true, Example: "the-secret-access-key", ptr: func(c *Config) any { return &c.Record.S3.Secret },
		Doc: "Secret of the access key.",
	},
	{
		Key: "record.s3.role", Example: "true", ptr: func(c *Config) any { return &c.Record.S3.Role },
		Doc: "Use temporary credentials of an IAM role instead of an access key: from a web identity\ntoken, a container credentials endpoint or the instance metadata service.",
	},
	{
		Key: "record.s3.encryption", Example: "sse-s3", ptr: func(c *Config) any { return &c.Record.S3.Encryption },
		Doc: "Server-side encryption of every object that the node writes to the bucket: sse-s3 or\n" +
			"sse-kms. A write fails unless the store confirms it. Empty leaves encryption to the\n" +
			"bucket's own settings.",
	},
	{
		Key: "record.s3.kms_key_id", Example: "alias/meetings",
		ptr: func(c *Config) any { return &c.Record.S3.KMSKeyID },
		Doc: "ID, ARN or alias of the KMS key for sse-kms. Empty means the store's default key.",
	},
}

func (v *validation) s3() {
	s := v.c.Record.S3
	if s.Bucket == "" {
		if s != (S3{}) {
			v.invalid("record.s3.bucket", "is empty, so the other record.s3 settings would have no effect")
		}
		return
	}
	if err := s3utils.CheckValidBucketName(s.Bucket); err != nil {
		v.invalid("record.s3.bucket", "%q is not a bucket name; put a directory in record.s3.prefix, and a URL in record.s3.endpoint", s.Bucket)
	}
	if slices.Contains(strings.Split(s.Prefix, "/"), "..") || strings.ContainsFunc(s.Prefix, unicode.IsControl) {
		v.invalid("record.s3.prefix", "%q must not contain \"..\" or control characters", s.Prefix)
	}
	if s.Endpoint != "" && !validEndpoint(s.Endpoint) { // not quoted, because it may contain a password
		v.invalid("record.s3.endpoint", "must be an http:// or https:// URL without credentials or a query")
	}
	switch {
	case s.Encryption != "" && s.Encryption != SSES3 && s.Encryption != SSEKMS:
		v.invalid("record.s3.encryption", "%q must be sse-s3, sse-kms or empty", s.Encryption)
	case s.KMSKeyID != "" && s.Encryption != SSEKMS:
		v.invalid("record.s3.kms_key_id", "has no effect unless record.s3.encryption is sse-kms")
	}
	for _, f := range [][2]string{
		{"region", s.Region}, {"access_key", s.AccessKey}, {"secret", s.Secret}, {"kms_key_id", s.KMSKeyID},
	} {
		if strings.TrimSpace(f[1]) != f[1] || strings.ContainsFunc(f[1], unicode.IsControl) {
			v.invalid("record.s3."+f[0], "contains a line break, or starts or ends with a space")
		}
	}
	switch {
	case s.Role && s.AccessKey+s.Secret != "":
		v.invalid("record.s3.role", "cannot be combined with record.s3.access_key and record.s3.secret; remove one or the other")
	case s.AccessKey != "" && s.Secret == "":
		v.missing("record.s3.secret")
	case s.AccessKey == "" && s.Secret != "":
		v.missing("record.s3.access_key")
	}
}

// validEndpoint also accepts a host without a scheme, as requests do.
func validEndpoint(s string) bool {
	if !strings.Contains(s, "://") {
		s = "https://" + s
	}
	u, err := url.Parse(s)
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" || u.User != nil || u.RawQuery != "" {
		return false
	}
	port, err := strconv.ParseUint(u.Port(), 10, 16)
	return u.Port() == "" || err == nil && port > 0
}

// credentialsWarning is not an error, because `maille config check` may run without the environment of the service.
func (s S3) credentialsWarning() string {
	if s.Bucket == "" || s.AccessKey != "" || s.Role || os.Getenv("AWS_ACCESS_KEY_ID") != "" && os.Getenv("AWS_SECRET_ACCESS_KEY") != "" {
		return ""
	}
	return "record.s3 has no credentials, so recordings to its bucket are refused; set record.s3.access_key and record.s3.secret, " +
		"or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or record.s3.role"
}
