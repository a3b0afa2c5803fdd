package config

import (
	"strings"
	"testing"
)

func TestS3(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	for text, want := range map[string]string{
		"bucket: meetings, access_key: a, secret: hunter2, endpoint: 'minio:9000', prefix: /a/": "",
		"bucket: meetings, role: true":   "",
		"bucket: meetings":               "record.s3 has no credentials",
		"role: true":                     "record.s3.bucket is empty",
		"bucket: 's3://meetings/a'":      "is not a bucket name",
		"bucket: meetings, prefix: ../a": "record.s3.prefix",
		"bucket: meetings, endpoint: 'https://a:hunter2@s3.example'": "record.s3.endpoint must be",
		"bucket: meetings, endpoint: 's3.example:99999'":             "record.s3.endpoint must be",
		"bucket: meetings, access_key: a":                            "MAILLE_RECORD_S3_SECRET",
		"bucket: meetings, secret: hunter2":                          "MAILLE_RECORD_S3_ACCESS_KEY",
		`bucket: meetings, access_key: a, secret: "hunter2\r"`:       "record.s3.secret contains a line break",
		"bucket: meetings, access_key: a, secret: b, role: true":     "cannot be combined",

		"bucket: meetings, role: true, encryption: sse-s3":                 "",
		"bucket: meetings, role: true, encryption: sse-kms, kms_key_id: k": "",
		"bucket: meetings, role: true, encryption: AES256":                 "must be sse-s3, sse-kms or empty",
		"bucket: meetings, role: true, encryption: sse-s3, kms_key_id: k":  "kms_key_id has no effect",
		"encryption: sse-s3": "record.s3.bucket is empty",
	} {
		c, err := Parse("maille.yaml", []byte(full+"record: {s3: {"+text+"}}"))
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(c.Warnings(), "\n"); !strings.Contains(got, want) || want == "" && got != "" || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
