package subtitles

import (
	"cmp"
	"time"

	"maille/node/config"
	"maille/node/models/installer"
	"maille/node/subtitles/engine"
	"maille/node/subtitles/speechqueue"
)

const (
	// engineName takes the place of a speech server's URL.
	engineName = "the speech engine"
	// The engine works on one request at a time, and a second one keeps it busy.
	engineConcurrency = 2
	// engineAllowance is for an engine that runs on a CPU, and finishes a preview before it starts on an utterance.
	engineAllowance = 4 * time.Second
	// enginePreviewSpacing leaves the engine time for the second pass on two cores.
	enginePreviewSpacing = 2 * time.Second
)

// Enabled reports whether a node has a speech server or the speech engine.
func Enabled(t config.Transcribe) bool { return t.Enabled() || hasEngine(t) }

func hasEngine(t config.Transcribe) bool { return installer.Installed(t.EngineDir) }

// withEngine makes the engine the speech server of the node's own region, unless there is another server.
func withEngine(c config.Config) config.Transcribe {
	t := c.Transcribe
	if !t.Enabled() && hasEngine(t) {
		t.Regions = map[string]string{c.Region: engineName}
	}
	return t
}

func (s *Service) reportMissingEngine() {
	if s.cfg.EngineDir != "" || s.parts.Minutes.Enabled() {
		s.deps.Log.Warn("subtitles and minutes are off, because no speech engine is installed",
			"dir", cmp.Or(s.cfg.EngineDir, engine.Product.DefaultDir()), "fix", engine.InstallCommand)
	}
}

// newEngineRecognizer does not merge requests for subtitles, because the engine's time grows with their audio.
func (s *Service) newEngineRecognizer() *recognizer {
	e := engine.Start(s.cfg.EngineDir, s.deps.Log)
	s.abilities = Abilities{Languages: engine.Languages(), RoomMicrophones: !e.Outdated()}
	server := speechqueue.Server{
		Concurrency: int(cmp.Or(s.cfg.Concurrency, engineConcurrency)), Previews: !s.cfg.WholeUtterances,
	}
	if e.Outdated() {
		s.deps.Log.Warn(engine.OutdatedNotice, "fix", engine.InstallCommand)
	} else {
		server.Allowance, server.PreviewSpacing = engineAllowance, enginePreviewSpacing
		server.MaxPassage = engine.MaxAudio
	}
	return &recognizer{
		service: s, name: engineName, client: e, engine: e, wake: make(chan struct{}, 1),
		queue: speechqueue.New(server), utterances: make(map[*speechqueue.Ticket]*utterance),
	}
}
