package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"maille/node/sip/dsp"
)

const (
	// The audio sent to the server, in seconds per second. Below the minimum, the speaker was not transcribed.
	minAudioRate, maxAudioRate = 0.6, 2
	crowdSentences             = 6
	// pauseFrames separate the speaker's sentences (700 ms).
	pauseFrames = 35
)

// backgrounds are ffmpeg sources for the other microphones: a quiet room, a fan, mains hum and typing.
var backgrounds = []string{
	"anoisesrc=c=pink:a=0.002:seed=1",
	"anoisesrc=c=brown:a=0.1:seed=1",
	"aevalsrc='0.03*sin(2*PI*100*t)+0.02*sin(2*PI*150*t)+0.004*(random(0)-0.5)'",
	typing,
}

const typing = "aevalsrc='0.4*(random(0)-0.5)*exp(-120*mod(t+0.04*sin(9*t),0.19))'"

// crowd measures how much audio reaches the server when one of many open microphones has a speaker.
func (r *rig) crowd(ctx context.Context, microphones int) error {
	sentences, err := loadSentences("en", crowdSentences)
	if err != nil || microphones == 0 {
		return err
	}
	var speech []packet
	for _, s := range sentences {
		speech = slices.Concat(speech, s.packets, make([]packet, pauseFrames))
	}
	noises := make([][]packet, len(backgrounds))
	for i, source := range backgrounds {
		if noises[i], err = encode("-f", "lavfi", "-i", source, "-t", "10"); err != nil {
			return err
		}
	}
	all := make([]*participant, microphones) // they stay until the nodes stop
	var joins errgroup.Group
	joins.SetLimit(len(nodePorts))
	for i := range all {
		joins.Go(func() (err error) {
			all[i], err = join(ctx, "crowd", i, nil)
			return err
		})
	}
	if err := joins.Wait(); err != nil {
		return err
	}
	// With a transcript, the nodes send all utterances even to a server that is too slow for subtitles.
	if _, err := all[0].transcribe(ctx, `{"language":"en","transcript":true}`); err != nil {
		return err
	}
	before := r.meter.usage()
	var busy time.Time
	err = pace(ctx, func(frame int) (bool, error) {
		if frame < len(speech) || r.meter.usage().pending > 0 {
			busy = time.Now()
		}
		if frame >= len(speech) {
			return time.Since(busy) > time.Second, nil
		}
		err := all[0].send(speech[frame])
		for i, p := range all[1:] {
			noise := noises[i%len(noises)]
			err = errors.Join(err, p.send(noise[(frame+3*i)%len(noise)]))
		}
		return false, err
	})
	if err != nil {
		return err
	}
	length := time.Duration(len(speech)) * dsp.FrameTime
	rate := float64(r.meter.usage().audio-before.audio) / float64(length)
	fmt.Printf("== %d open microphones for %v: %.2f s of audio sent per second and %.2f s in previews, %d subtitles for %d sentences\n",
		microphones, length, rate, float64(r.meter.usage().previews-before.previews)/float64(length), len(all[microphones-1].newSubtitles()), crowdSentences)
	if rate < minAudioRate || rate > maxAudioRate {
		return fmt.Errorf("the target is %v to %v s of audio per second", minAudioRate, maxAudioRate)
	}
	return nil
}
