package doctor

import "golang.org/x/sys/unix"

// ClockSynchronised reports whether an NTP client keeps the kernel's clock synchronised; see adjtimex(2).
func ClockSynchronised() (bool, error) {
	state, err := unix.Adjtimex(new(unix.Timex))
	return state != unix.TIME_ERROR, err
}
