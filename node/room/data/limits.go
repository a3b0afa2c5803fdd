package data

// Limits are the configured limits on blobs and data tracks. Sizes are in bytes. 0 means the built-in limit.
type Limits struct {
	BlobKey        uint32 // a generic key, or the name of a schema
	BlobBytes      uint32 // all blobs of one participant
	CustomEncoding uint32 // the name of a custom frame or schema encoding
	Tracks         uint32 // data tracks of one participant
}

const encodingTooLong = "encoding identifier exceeds the maximum length"

func exceeds(s string, limit uint32) bool { return limit > 0 && int64(len(s)) > int64(limit) }
