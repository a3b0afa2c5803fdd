package result

// Window is the measurement of one period of a load that continues to run. People.Joined counts the participants that
// were connected at its end, and Tainted lists only what disturbed the machine as a whole.
type Window struct {
	Result
	// Behind lists the signs that the load generator could not keep up.
	Behind []string
	// Videos is the number of videos that the participants should display, all together.
	Videos int
	// Frames counts the video frames that they could decode, and Lines is the sum of the heights of those frames.
	Frames, Lines int64
}
