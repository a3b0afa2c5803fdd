package transcribe

import (
	"time"

	"maille/node/store"
)

// progressKind holds the progress of the minutes that are being written, by job ID. Entries are shared, not committed.
var progressKind = store.Kind{
	Name: "minutes in progress", Prefix: "transcribe/progress/", MaxEntries: 10_000, MaxBytes: 2 << 20, Life: time.Minute,
}
