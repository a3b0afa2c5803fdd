package migrate

import "strings"

// storageRules covers the default storage of LiveKit's egress. Older versions have the same keys outside the storage
// section.
var storageRules = []rule{
	{
		inStorage("prefix" + in("s3", "bucket endpoint region force_path_style? access_key secret")),
		Translated, "`record.s3.*`. Without an access key, set `record.s3.role` or the AWS variables.", (*translation).defaultStorage,
	},
	{inStorage("s3.session_token"), Unsupported, "pass temporary credentials in the AWS variables, or set `record.s3.role`", nil},
	{
		inStorage("s3.assume_role_arn s3.assume_role_external_id") + "s3_assume_role_key s3_assume_role_secret s3_assume_role_arn s3_assume_role_external_id s3_assume_role_endpoint " +
			"s3_allow_request_assume_role_arn? s3_allow_request_assume_role_external_id?",
		Unsupported, "the node assumes no further role; give the permissions to its own, and set `record.s3.role`", nil,
	},
	{inStorage(in("s3", "metadata[] tagging content_disposition")), Unsupported, "set these in each request", nil},
	{inStorage("s3.block_private_addresses?"), refused, "the node connects to any address of `record.s3.endpoint`", nil},
	{inStorage("s3.proxy_config[]"), Unsupported, "uploads use the node's `HTTPS_PROXY`", nil},
	{inStorage("generate_presigned_url?"), Unsupported, "locations are plain object URLs", nil},
	{inStorage("azure[] gcp[] alioss[] oci[]"), Unsupported, "use the provider's S3-compatible endpoint in `record.s3`, or else files are written to `record.dir`", nil},
	{inStorage(in("s3", "max_retries max_retry_delay min_retry_delay aws_log_level")), Unnecessary, tuningText, nil},
	{"disallow_local_storage?", Unnecessary, "with `record.s3.bucket`, files stay on disk only until they are uploaded; without a bucket, this key is refused", (*translation).localStorage},
}

func inStorage(keys string) string { return in("storage", keys) + keys + " " }

func (t *translation) defaultStorage() {
	section := "storage."
	if t.text("storage.s3.bucket") == "" {
		section = ""
	}
	if t.text(section+"s3.bucket") == "" {
		t.note(Unsupported, "without an S3 bucket, files are written to record.dir", "storage.prefix", "prefix")
		return
	}
	for _, key := range []string{"prefix", "s3.bucket", "s3.endpoint", "s3.region", "s3.access_key", "s3.secret"} {
		if value := t.text(section + key); value != "" {
			t.set("record.s3."+strings.TrimPrefix(key, "s3."), value, section+key)
		}
	}
	if key := section + "s3.force_path_style"; t.flag(key) {
		t.set("record.s3.force_path_style", true, key)
	}
	if t.Config.Record.S3.Prefix != "" {
		t.note(Attention, "does not apply to requests that bring their own storage credentials", section+"prefix")
	}
	if t.Config.Record.S3.AccessKey == "" {
		t.note(Attention, "there is no access key; give the node AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or set record.s3.role to use an IAM role", section+"s3.bucket")
	}
}

func (t *translation) localStorage() {
	if t.flag("disallow_local_storage") && t.Config.Record.S3.Bucket == "" {
		t.note(refused, "without a default S3 bucket, a request without storage is written to record.dir", "disallow_local_storage")
	}
}
