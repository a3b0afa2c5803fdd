package rtpio

import "testing"

// The jitter reported to a client is in units of the stream's RTP clock.
func TestJitter(t *testing.T) {
	for _, tt := range []struct {
		name             string
		rate, late, want int64 // clock rate in Hz; delay of every other packet in ms; jitter in RTP units
	}{
		{"audio, no jitter", 48000, 0, 0},
		{"audio, 5 ms", 48000, 5, 240},
		{"video, 5 ms", 90000, 5, 450},
		{"clock unknown", 0, 5, 0},
	} {
		r := reception{rate: tt.rate}
		const interval = 20 // ms
		for i := range int64(400) {
			now := (1000 + i*interval + i%2*tt.late) * 1e6
			r.record(uint16(i), uint32(i*interval*tt.rate/1000), now)
		}
		if got := r.jitter >> 4; got < tt.want-2 || got > tt.want+2 {
			t.Errorf("%s: %d, want %d", tt.name, got, tt.want)
		}
	}
}
