package doctor

import (
	"context"
	"strings"

	"maille/node/egress/storage"
)

// diskEncryption never fails, because a hypervisor or a disk can encrypt without the kernel knowing.
func (e *examination) diskEncryption(context.Context) {
	var unknown []string
	for _, d := range []struct{ key, dir string }{
		{"data_dir", e.cfg.DataDir}, {"record.dir", storage.DefaultDir(e.cfg)}, {"audit.dir", e.cfg.Audit.Dir},
	} {
		if d.dir == "" {
			continue
		}
		switch how, err := e.Encrypted(d.dir); {
		case err != nil:
			unknown = append(unknown, d.key+" ("+err.Error()+")")
		case how == "":
			unknown = append(unknown, d.key+" ("+d.dir+")")
		default:
			e.report(OK, "", "%s is encrypted with %s", d.key, how)
		}
	}
	if unknown != nil {
		e.report(Warning, "use LUKS or fscrypt, unless your hypervisor, file system or storage encrypts the disk",
			"not known to be encrypted: %s", strings.Join(unknown, ", "))
	}
}

func (e *examination) bucketEncryption(ctx context.Context) {
	const fix = "set record.s3.encryption to sse-s3 or sse-kms"
	s3 := e.cfg.Record.S3
	if s3.Bucket == "" {
		return
	}
	if s3.Encryption != "" { // only a write would show whether the store supports it
		e.report(OK, "", "the node stores nothing in bucket %s unless the store confirms %s", s3.Bucket, s3.Encryption)
		return
	}
	switch enabled, err := e.bucketDefault(ctx); {
	case err != nil:
		e.report(Warning, fix, "bucket %s is not known to be encrypted: %v", s3.Bucket, err)
	case !enabled:
		e.report(Warning, fix, "bucket %s is not known to be encrypted: it has no default encryption", s3.Bucket)
	default:
		e.report(OK, "", "the store reports that bucket %s encrypts new objects by default", s3.Bucket)
	}
}

func (e *examination) bucketDefault(ctx context.Context) (enabled bool, err error) {
	err = e.withBucket(ctx, func(s *storage.S3, ctx context.Context) (err error) {
		enabled, err = s.DefaultEncryption(ctx)
		return err
	})
	return enabled, err
}
