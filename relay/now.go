package relay

import "time"

var started = time.Now()

// Now returns the current time in nanoseconds on the clock used by Packet.Arrived and Clock.Arrived. The clock is
// monotonic and not comparable between nodes. Socket read loops call Now and pass the result down as an argument.
func Now() int64 { return origin + int64(time.Since(started)) }

// origin keeps the clock positive in synctest bubbles, where time starts in the year 2000, before the process started.
const origin = 1 << 60

// Never is a time that Now never reaches.
const Never = int64(1)<<62 - 1
