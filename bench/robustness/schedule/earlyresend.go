package schedule

// FirstEarlyResendSeed is the first seed whose pages run livekit-client 2.26.3 instead of 2.25.
const FirstEarlyResendSeed = 5_001

// ResendsEarly reports whether the pages finish a resume as soon as ICE has restarted, instead of after 2 s.
func (s Schedule) ResendsEarly() bool {
	return s.Seed >= FirstEarlyResendSeed && s.Seed < FirstOverloadSeed
}
