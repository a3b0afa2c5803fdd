package main

import (
	"cmp"
	"context"

	"maille/node/config"
	"maille/node/minutes/localmodel"
	"maille/node/subtitles/engine"
)

// modelDirs are the default directories in which the speech engine and the minutes model are installed, if they are.
// Only the commands look there, so that a program that embeds a node does not start a model by surprise.
type modelDirs struct{ speech, minutes string }

func findModels() modelDirs { return modelDirs{engine.Product.Find(), localmodel.Product.Find()} }

// fill sets the directories that are not configured.
func (d modelDirs) fill(t *config.Transcribe) {
	t.EngineDir, t.Minutes.ModelDir = cmp.Or(t.EngineDir, d.speech), cmp.Or(t.Minutes.ModelDir, d.minutes)
}

type loader = func(context.Context) (config.Config, error)

// withDefaultModels applies findModels, also to what load returns, so that a reload does not see a change. load may be
// nil.
func withDefaultModels(cfg config.Config, load loader) (config.Config, loader) {
	found := findModels()
	found.fill(&cfg.Transcribe)
	if load == nil {
		return cfg, nil
	}
	return cfg, func(ctx context.Context) (config.Config, error) {
		next, err := load(ctx)
		found.fill(&next.Transcribe)
		return next, err
	}
}
