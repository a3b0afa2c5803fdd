package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"maille/bench/load/client"
	"maille/node/sip/dsp"
	"maille/proto/livekit"
)

// audibleLevel defines where a sentence ends, in -dBov.
const audibleLevel = 45

// participant has an open microphone, and subscribes to no track.
type participant struct {
	*client.Client
	microphone *client.Stream
	seen       int // data packets
}

// join adds the i-th participant to a room. Consecutive ones are in different regions.
func join(ctx context.Context, room string, i int, attributes map[string]string) (p *participant, err error) {
	o := client.Options{URL: "ws://127.0.0.1:" + nodePorts[i%len(nodePorts)], NoAutoSubscribe: true, Single: true, Eager: true, Codecs: []string{"video/VP8"}}
	if o.Token, err = token(room, fmt.Sprint("participant-", i), attributes); err != nil {
		return nil, err
	}
	p = new(participant)
	if p.Client, err = client.Connect(ctx, o); err != nil {
		return nil, err
	}
	p.microphone, err = p.PublishStream(ctx, "audio/opus", &livekit.AddTrackRequest{Type: livekit.TrackType_AUDIO, Source: livekit.TrackSource_MICROPHONE})
	if err = errors.Join(err, p.OpenData(ctx)); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}

func (p *participant) send(next packet) error {
	if p.microphone.Advance(dsp.FrameSize); len(next.payload) == 0 {
		return nil
	}
	return errors.Join(p.microphone.SetLevel(next.level), p.microphone.Write(next.payload, false))
}

// newSubtitles returns the subtitles that have arrived since the previous call.
func (p *participant) newSubtitles() (texts []string) {
	for _, d := range p.Data()[p.seen:] {
		p.seen++
		for _, s := range d.GetTranscription().GetSegments() {
			texts = append(texts, s.Text)
		}
	}
	return texts
}

// pace calls frame every 20 ms, without skipping any, until it is done or fails.
func pace(ctx context.Context, frame func(i int) (done bool, err error)) error {
	for i, start := 0, time.Now(); ctx.Err() == nil; i++ {
		time.Sleep(time.Until(start.Add(time.Duration(i) * dsp.FrameTime)))
		if done, err := frame(i); done || err != nil {
			return err
		}
	}
	return ctx.Err()
}

// say plays a sentence, and then stays silent until the server is idle. It returns the listener's subtitles, and the time
// from the end of the sentence to the last of them, less the server's time.
func (r *rig) say(ctx context.Context, speaker, listener *participant, s sentence) (text string, added time.Duration, err error) {
	var ended, busy time.Time
	err = pace(ctx, func(i int) (bool, error) {
		now, next := time.Now(), packet{level: dsp.Silence}
		if i < len(s.packets) {
			next, busy = s.packets[i], now
		}
		if next.level <= audibleLevel {
			ended = now
		}
		subtitles, server := listener.newSubtitles(), r.meter.usage()
		for _, subtitle := range subtitles {
			text, added = text+" "+subtitle, now.Sub(ended)-server.serverTime
		}
		if server.pending > 0 {
			busy = now
		}
		return now.Sub(busy) > time.Second, speaker.send(next)
	})
	return text, added, err
}
