package config

import (
	"cmp"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Transcribe configures subtitles and transcripts. Its ModelServer is the speech server.
type Transcribe struct {
	ModelServer `yaml:",inline"`
	Language    string  `yaml:"language"`
	Diarize     bool    `yaml:"diarize"`
	Concurrency uint32  `yaml:"concurrency"`
	AgentName   string  `yaml:"agent_name"`
	Minutes     Minutes `yaml:"minutes"`

	WholeUtterances bool     `yaml:"whole_utterances"`
	Vocabulary      []string `yaml:"vocabulary"`
	EngineDir       string   `yaml:"engine_dir"`
}

// Minutes configures the chat completion server that summarises transcripts.
type Minutes struct {
	ModelServer   `yaml:",inline"`
	ContextTokens uint32 `yaml:"context_tokens"`
	ModelDir      string `yaml:"model_dir"`
	Guided        bool   `yaml:"guided"`
}

// ModelServer says where a speech or language model runs.
type ModelServer struct {
	URL     string            `yaml:"url"`
	Regions map[string]string `yaml:"regions"` // URLs by region
	Key     string            `yaml:"key"`
	Model   string            `yaml:"model"`
}

// Enabled reports whether any server is configured.
func (m ModelServer) Enabled() bool { return m.URL != "" || len(m.Regions) > 0 }

// URLFor returns the server that a node in a region uses for a room, or "". allowed is the room's region limit, if it
// has one. Such a room never uses URL, whose location is unknown.
func (m ModelServer) URLFor(region string, allowed []string) string {
	if len(allowed) == 0 {
		if u := cmp.Or(m.Regions[region], m.URL); u != "" {
			return u
		}
	}
	for _, r := range append([]string{region}, slices.Sorted(maps.Keys(m.Regions))...) {
		if m.Regions[r] != "" && (len(allowed) == 0 || slices.Contains(allowed, r)) {
			return m.Regions[r]
		}
	}
	return ""
}

// Agent returns the agent name that starts a transcription. The default is the one that La Suite Meet dispatches.
func (t Transcribe) Agent() string { return cmp.Or(t.AgentName, "multi-user-transcriber") }

var languageTag = regexp.MustCompile(`^[a-zA-Z]{2,3}(-[a-zA-Z0-9]{2,8}){0,3}$`)

// ValidLanguage reports whether s has the form of a BCP 47 tag, such as fr or fr-CA.
func ValidLanguage(s string) bool { return languageTag.MatchString(s) }

// minContextTokens leaves room for the instructions, a part of the transcript and the answer.
const minContextTokens = 2048

// maxVocabularySize leaves a third of a prompt for names, in bytes.
const maxVocabularySize = 400

var transcribeFields = []Field{
	{
		Key: "transcribe.url", Example: "http://127.0.0.1:8080/v1", ptr: func(c *Config) any { return &c.Transcribe.URL },
		Doc: "Speech server: the http(s) base URL of an OpenAI-compatible API, or the ws(s) URL of\n" +
			"Kyutai's server or of vLLM's /v1/realtime. Not needed with the installed speech engine.",
	},
	{
		Key: "transcribe.regions", Example: `{paris: "http://10.1.0.9:8080/v1"}`, ptr: func(c *Config) any { return &c.Transcribe.Regions },
		Doc: "Speech servers by the region that they are in. A node prefers its own region's. A room\nwith a region limit only uses the servers of its regions, and never transcribe.url.",
	},
	{
		Key: "transcribe.key", Secret: true, Example: "the-speech-api-key", ptr: func(c *Config) any { return &c.Transcribe.Key },
		Doc: "API key of the speech servers.",
	},
	{
		Key: "transcribe.model", Example: "openai/whisper-large-v3", ptr: func(c *Config) any { return &c.Transcribe.Model },
		Doc: "Model name, for speech servers that require one.",
	},
	{
		Key: "transcribe.language", Example: "fr", ptr: func(c *Config) any { return &c.Transcribe.Language },
		Doc: "Language of meetings that do not set one. Empty means that the speech server detects it.",
	},
	{
		Key: "transcribe.vocabulary", Example: "[DINUM, ProConnect]",
		ptr: func(c *Config) any { return &c.Transcribe.Vocabulary },
		Doc: "Words that a speech server should spell this way, up to 400 bytes in all. They are sent\n" +
			"as the prompt, with the participants' names.",
	},
	{
		Key: "transcribe.engine_dir", Example: "/opt/maille-speech",
		ptr: func(c *Config) any { return &c.Transcribe.EngineDir },
		Doc: "Directory of the engine from `maille speech install`, which runs if no speech server is\n" +
			"set. Empty means that command's default directory, or no engine for an embedded node.",
	},
	{
		Key: "transcribe.diarize", Example: "true", ptr: func(c *Config) any { return &c.Transcribe.Diarize },
		Doc: "Label the speakers of every microphone in transcripts. Without it, the speech engine only\n" +
			"does so for microphones that are marked as a room's. A speech server must support\n" +
			"diarized_json, and the node keeps 2.5 s of each voice in memory until the transcription ends.",
	},
	{
		Key: "transcribe.whole_utterances", Example: "true", ptr: func(c *Config) any { return &c.Transcribe.WholeUtterances },
		Doc: "Send an http(s) speech server each utterance only once, after it has ended. This takes\nfar fewer requests, but subtitles of fluent speech are up to 15 s late.",
	},
	{
		Key: "transcribe.concurrency", Example: "16", ptr: func(c *Config) any { return &c.Transcribe.Concurrency },
		Doc: "Maximum number of concurrent requests from this node to a speech server.\n" +
			"0 means 16, or 2 for the installed speech engine.",
	},
	{
		Key: "transcribe.agent_name", Example: "subtitles", ptr: func(c *Config) any { return &c.Transcribe.AgentName },
		Doc: "Agent name whose dispatches start a transcription, instead of going to a worker, if a\nspeech server is set. The default is the one that La Suite Meet dispatches. Empty means\n\"multi-user-transcriber\".",
	},
	{
		Key: "transcribe.minutes.url", Example: "http://127.0.0.1:8081/v1", ptr: func(c *Config) any { return &c.Transcribe.Minutes.URL },
		Doc: "Base URL of the OpenAI-compatible chat API that writes minutes. Not needed with the\n" +
			"installed minutes model.",
	},
	{
		Key: "transcribe.minutes.regions", Example: `{paris: "http://10.1.0.9:8081/v1"}`, ptr: func(c *Config) any { return &c.Transcribe.Minutes.Regions },
		Doc: "Chat servers by region, with the same rules as transcribe.regions.",
	},
	{
		Key: "transcribe.minutes.key", Secret: true, Example: "the-chat-api-key", ptr: func(c *Config) any { return &c.Transcribe.Minutes.Key },
		Doc: "API key of the chat servers.",
	},
	{
		Key: "transcribe.minutes.model", Example: "mistral-small", ptr: func(c *Config) any { return &c.Transcribe.Minutes.Model },
		Doc: "Model name, for chat servers that require one.",
	},
	{
		Key: "transcribe.minutes.context_tokens", Example: "4096", ptr: func(c *Config) any { return &c.Transcribe.Minutes.ContextTokens },
		Doc: "Context size of a chat server, at least 2048. Longer transcripts are summarised in parts.\n0 means 4096.",
	},
	{
		Key: "transcribe.minutes.guided", Example: "true",
		ptr: func(c *Config) any { return &c.Transcribe.Minutes.Guided },
		Doc: "For a chat server with a model of a few billion parameters: find decisions and tasks by\n" +
			"their French or English wording, as for the installed model, and only ask what they are about.",
	},
	{
		Key: "transcribe.minutes.model_dir", Example: "/opt/maille-minutes",
		ptr: func(c *Config) any { return &c.Transcribe.Minutes.ModelDir },
		Doc: "Directory of the model from `maille minutes install`, which runs if no chat server is\n" +
			"set. Empty means that command's default directory, or no model for an embedded node.",
	},
}

func (v *validation) transcribe() {
	t := v.c.Transcribe
	v.modelServer("transcribe", t.ModelServer, "http", "https", "ws", "wss")
	v.modelServer("transcribe.minutes", t.Minutes.ModelServer, "http", "https")
	if size := len(strings.Join(t.Vocabulary, ", ")); size > maxVocabularySize {
		v.invalid("transcribe.vocabulary", "has %d bytes, but a prompt has room for %d", size, maxVocabularySize)
	}
	if t.Language != "" && !ValidLanguage(t.Language) {
		v.invalid("transcribe.language", "%q is not a language code", t.Language)
	}
	if n := t.Minutes.ContextTokens; n != 0 && n < minContextTokens {
		v.invalid("transcribe.minutes.context_tokens", "%d must be at least %d", n, minContextTokens)
	}
}

func (v *validation) modelServer(section string, m ModelServer, schemes ...string) {
	checkURL := func(key, s string) { // s is not quoted, because it may contain a password
		if u, err := url.Parse(s); err != nil || u.Hostname() == "" || u.User != nil || !slices.Contains(schemes, u.Scheme) {
			v.invalid(key, "needs a URL without credentials, and with one of the schemes %s", strings.Join(schemes, ", "))
		}
	}
	if m.URL != "" {
		checkURL(section+".url", m.URL)
	}
	for _, region := range slices.Sorted(maps.Keys(m.Regions)) {
		if !validRegion(region) {
			v.invalid(section+".regions", "contains region %q, which %s", region, regionRule)
		}
		checkURL(section+".regions", m.Regions[region])
	}
	if strings.ContainsFunc(m.Key, unicode.IsControl) {
		v.invalid(section+".key", "contains a line break or another control character")
	}
}
