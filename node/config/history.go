package config

// History configures the session history. A limit that a struct literal omits keeps its default.
type History struct {
	Enabled       OnByDefault `yaml:"enabled"`
	RetentionDays uint32      `yaml:"retention_days"`
	MaxSizeMB     uint32      `yaml:"max_size_mb"`
}

const (
	// MaxHistoryDays is the longest retention of the session history. The cluster remembers an erasure for that long.
	MaxHistoryDays = 365
	// minHistoryMB leaves each of the history's files room for several batches of writes.
	minHistoryMB = 64
)

var historyFields = []Field{
	{
		Key: "history.enabled", Example: "false", ptr: func(c *Config) any { return &c.History.Enabled },
		Doc: "Record each session's connection quality. With false, the node also deletes its stored\nhistory, and neither logs nor exports session summaries.",
	},
	{
		Key: "history.retention_days", Example: "7", ptr: func(c *Config) any { return &c.History.RetentionDays },
		Doc: "Days after which a session is deleted, at most 365.",
	},
	{
		Key: "history.max_size_mb", Example: "4096", ptr: func(c *Config) any { return &c.History.MaxSizeMB },
		Doc: "Disk space for this node's history in MiB, at least 64. The oldest sessions are deleted\nfirst.",
	},
}

func (v *validation) history() {
	h := v.c.History
	if h.RetentionDays > MaxHistoryDays || h.RetentionDays == 0 && v.c.origin["history.retention_days"] != "" {
		v.invalid("history.retention_days", "%d must be between 1 and %d; to keep nothing, set history.enabled to false", h.RetentionDays, MaxHistoryDays)
	}
	if h.MaxSizeMB < minHistoryMB && (h.MaxSizeMB != 0 || v.c.origin["history.max_size_mb"] != "") {
		v.invalid("history.max_size_mb", "%d must be at least %d; to keep nothing, set history.enabled to false", h.MaxSizeMB, minHistoryMB)
	}
}
