package doctor

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"maille/node/auth"
	"maille/node/egress/compose"
	"maille/relay/udp"
)

func (e *examination) clock(context.Context) {
	const fix = "enable NTP:  timedatectl set-ntp true"
	switch synchronised, err := e.Synchronised(); {
	case err != nil:
		e.report(Warning, "check that NTP is enabled", "cannot tell whether the clock is synchronised: %v", err)
	case !synchronised:
		e.report(Warning, fix, "the clock is not synchronised; tokens are rejected once it is off by %.0f s", auth.Leeway.Seconds())
	default:
		e.report(OK, "", "the clock is synchronised")
	}
}

func (e *examination) buffers(context.Context) {
	var small, settings []string
	for _, name := range []string{"rmem_max", "wmem_max"} {
		b, err := e.ReadFile("/proc/sys/net/core/" + name)
		size, notNumber := strconv.Atoi(strings.TrimSpace(string(b)))
		if err != nil || notNumber != nil { // not Linux, or a network namespace that hides them
			e.report(Warning, fmt.Sprintf("on the host, check that net.core.rmem_max and net.core.wmem_max are at least %d", udp.BufferSize), "cannot read the limits of UDP buffers")
			return
		}
		if size < udp.BufferSize {
			small = append(small, fmt.Sprintf("net.core.%s is %d", name, size))
			settings = append(settings, fmt.Sprintf("net.core.%s=%d", name, udp.BufferSize))
		}
	}
	if small == nil {
		e.report(OK, "", "UDP buffers can be %d MiB", udp.BufferSize>>20)
		return
	}
	e.report(Warning, "on the host, and in /etc/sysctl.d:  sysctl -w "+strings.Join(settings, " "), "%s, so packets are lost under load", strings.Join(small, " and "))
}

func (e *examination) ffmpeg(ctx context.Context) {
	if err := e.FFmpeg(ctx); err != nil {
		cause, _, _ := strings.Cut(err.Error(), ": install") // the advice is in the fix
		effect := "composite recordings, live streams and transcoding may fail"
		if errors.Is(err, compose.ErrNoAV1) {
			effect = "recorded meetings use codecs that need more bandwidth"
		}
		e.report(Warning, "install a full build (Debian:  apt-get install ffmpeg)", "%s, so %s", cause, effect)
		return
	}
	e.report(OK, "", "ffmpeg has the codecs, formats and filters for recordings and ingress")
}

func (e *examination) effects(context.Context) {
	switch {
	case !e.cfg.Meetings.On():
	case e.Effects:
		e.report(OK, "", "this build contains background blur and the noise filter")
	default:
		e.report(Warning, "install a package, or run in the source tree:  make effects build", "this build lacks background blur and the noise filter")
	}
}
