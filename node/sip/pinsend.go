package sip

import "maille/node/sip/dsp"

const (
	// bufferedDigits is how many digits LiveKit's SIP service keeps while it plays its prompt. It drops further ones, and
	// La Suite Meet's PINs have 10 digits before the #.
	bufferedDigits = 10
	// promptLevel separates a prompt from the noise of a codec, in -dBov.
	promptLevel = 50
	// promptEndFrames is the silence that ends a prompt (1 s). It exceeds a pause between sentences.
	promptEndFrames = 50
	// promptWaitFrames is when the PIN is sent although no prompt has started or ended (8 s).
	promptWaitFrames = 400
)

// pinSender decides when to send a PIN to another server's prompt. The start of the prompt shows that the server is
// listening for digits. It does no I/O.
type pinSender struct {
	digits   string // not sent yet
	detector dsp.Detector
	prompted bool
	frames   int // since the answer
	quiet    int // frames since the prompt was last audible
}

// next takes 20 ms of the server's audio, and returns the digits to send now.
func (e *pinSender) next(f *dsp.Frame) (digits string) {
	level, _ := e.detector.Measure(f)
	audible, n := level < promptLevel, 0
	e.frames++
	e.quiet++
	if audible {
		e.quiet = 0
	}
	switch {
	case e.frames >= promptWaitFrames, e.prompted && e.quiet >= promptEndFrames:
		n = len(e.digits)
	case audible && !e.prompted:
		e.prompted, n = true, min(len(e.digits), bufferedDigits)
	}
	digits, e.digits = e.digits[:n], e.digits[n:]
	return digits
}
