package config

import (
	"cmp"
	"net/url"
	"regexp"
	"strings"
)

// Meetings configures the meeting service.
type Meetings struct {
	Enabled                bool     `yaml:"enabled"`
	URL                    string   `yaml:"url"`
	DialInNumber           string   `yaml:"dial_in_number"`
	PerUser                uint32   `yaml:"per_user"`
	ExpiryDays             uint32   `yaml:"expiry_days"`
	RecordingRetentionDays uint32   `yaml:"recording_retention_days"`
	StreamServers          []string `yaml:"stream_servers"`
	ChatFileMB             uint32   `yaml:"chat_file_mb"`
	OIDC                   OIDC     `yaml:"oidc"`
	Brand                  Brand    `yaml:"brand"`

	Accessibility Accessibility `yaml:"accessibility"`
	SecurityTxt   SecurityTxt   `yaml:"security_txt"`
}

// MeetingsURL returns the origin at which users reach the meeting service.
func (c Config) MeetingsURL() string {
	return strings.TrimSuffix(cmp.Or(c.Meetings.URL, "http"+strings.TrimPrefix(c.SignalURL(), "ws")), "/")
}

// On reports whether the node offers the meeting service.
func (m Meetings) On() bool { return m.Enabled || m.OIDC.Issuer != "" }

// ChatFileBytes returns the size limit of a file in a meeting's chat, or 0 if files are off.
func (c *Config) ChatFileBytes() int64 {
	mb := c.Meetings.ChatFileMB
	if _, isSet := c.origin["meetings.chat_file_mb"]; c.Dev && !isSet {
		mb = cmp.Or(mb, devChatFileMB)
	}
	return int64(mb) * 1_000_000
}

const (
	// maxChatFileMB is what a phone's browser can encrypt in memory.
	maxChatFileMB = 100
	devChatFileMB = 25
	// maxMeetingsPerUser keeps the store entry that holds a user's meetings small.
	maxMeetingsPerUser = 200
	// maxMeetingDays and maxSignInS catch a value in the wrong unit.
	maxMeetingDays = 3650
	maxSignInS     = 90 * 24 * 3600
)

var defaultMeetings = Meetings{
	PerUser: 50, ExpiryDays: 400, RecordingRetentionDays: 30, OIDC: OIDC{Profile: StandardOIDC, SessionS: 12 * 3600},
	Accessibility: Accessibility{Status: NotCompliant},
}

var meetingsFields = []Field{
	{
		Key: "meetings.enabled", Example: "true", ptr: func(c *Config) any { return &c.Meetings.Enabled },
		Doc: "Offer the meeting service at /m/. Setting oidc.issuer also enables it.",
	},
	{
		Key: "meetings.url", Example: "https://meet.example.org", ptr: func(c *Config) any { return &c.Meetings.URL },
		Doc: "Address at which users reach the service, for links and the redirect URI of sign-in.\nEmpty means the signalling URL of this node.",
	},
	{
		Key: "meetings.dial_in_number", Example: `"+33 1 99 00 12 34"`, ptr: func(c *Config) any { return &c.Meetings.DialInNumber },
		Doc: "Phone number of an inbound SIP trunk, in international format. Callers to this number join\na meeting with its PIN, unless it requires sign-in. Empty disables dial-in.",
	},
	{
		Key: "meetings.per_user", Example: "50", ptr: func(c *Config) any { return &c.Meetings.PerUser },
		Doc: "Number of meetings that one user can own, at most 200.",
	},
	{
		Key: "meetings.expiry_days", Example: "400", ptr: func(c *Config) any { return &c.Meetings.ExpiryDays },
		Doc: "Days without use after which a meeting and its links are deleted, with up to a day of\ngrace.",
	},
	{
		Key: "meetings.recording_retention_days", Example: "30", ptr: func(c *Config) any { return &c.Meetings.RecordingRetentionDays },
		Doc: "Days after which a meeting's recordings, transcripts and minutes are deleted.",
	},
	{
		Key: "meetings.stream_servers", Example: "rtmps://live.example.org/app",
		ptr: func(c *Config) any { return &c.Meetings.StreamServers },
		Doc: "RTMP servers to which hosts may stream their meeting, each as its URL without a stream key.\n" +
			"Empty disables streaming by hosts.",
	},
	{
		Key: "meetings.chat_file_mb", Example: "25", ptr: func(c *Config) any { return &c.Meetings.ChatFileMB },
		Doc: "Size limit of a file in the chat, in MB (1,000,000 bytes), at most 100. 0 disables files.\n" +
			"Nodes keep them encrypted in data_dir until the meeting ends. maille dev allows 25.",
	},
}

// internationalNumber matches an E.164 number, whose digits may be grouped.
var internationalNumber = regexp.MustCompile(`^\+([0-9][ .-]?){4,14}[0-9]$`)

func (v *validation) meetings() {
	m := v.c.Meetings
	if !m.On() {
		return
	}
	if u, err := url.Parse(m.URL); m.URL != "" && (err != nil || !secureURL(u) || strings.TrimSuffix(m.URL, "/") != u.Scheme+"://"+u.Host) {
		v.invalid("meetings.url", "must be an https:// URL without a path")
	}
	if m.DialInNumber != "" && !internationalNumber.MatchString(m.DialInNumber) {
		v.invalid("meetings.dial_in_number", "%q is not a phone number in international format", m.DialInNumber)
	}
	v.positiveUpTo("meetings.per_user", m.PerUser, maxMeetingsPerUser)
	v.positiveUpTo("meetings.expiry_days", m.ExpiryDays, maxMeetingDays)
	v.positiveUpTo("meetings.recording_retention_days", m.RecordingRetentionDays, maxMeetingDays)
	for i, server := range m.StreamServers {
		if !isStreamServer(server) { // the message omits the value, which may have a stream key
			v.invalid("meetings.stream_servers", "entry %d must have the form rtmps://HOST/APP or rtmp://HOST/APP", i+1)
		}
	}
	if m.ChatFileMB > maxChatFileMB {
		v.invalid("meetings.chat_file_mb", "%d must be at most %d", m.ChatFileMB, maxChatFileMB)
	}
	v.brand(m.Brand)
	v.accessibility(m.Accessibility, m.Brand.AccessibilityURL != "")
	v.securityTxt(m.SecurityTxt)
	if m.OIDC.Issuer != "" {
		v.oidc(m.OIDC)
	}
}

func isStreamServer(server string) bool {
	u, err := url.Parse(server)
	return err == nil && (u.Scheme == "rtmp" || u.Scheme == "rtmps") && u.Host != "" && u.User == nil &&
		strings.Trim(u.Path, "/") != "" && !strings.ContainsAny(server, "?#")
}

func (v *validation) positiveUpTo(key string, value, limit uint32) {
	if value == 0 || value > limit {
		v.invalid(key, "%d must be between 1 and %d", value, limit)
	}
}

// secureURL reports whether u has no credentials, and uses HTTPS or stays on this machine.
func secureURL(u *url.URL) bool {
	local := u.Hostname() == "localhost" || loopback(u.Hostname())
	return u.Host != "" && u.User == nil && (u.Scheme == "https" || u.Scheme == "http" && local)
}
