package sizing

import "math"

// Sizes are in GB. Unless a comment names another source, they are from bench/RESULTS.md.
const (
	idleMemory, participantMemory = 0.054, 0.0016
	// recordingMemory is an allowance for ffmpeg. It has not been measured.
	recordingMemory = 0.5
	// The store of a year with 200,000 users peaked at 2.3 GiB during a restart, and took 0.4 GiB as a snapshot. These
	// allow for the tables that the simulation lacked, and for several snapshots.
	storeMemoryPerUser, storeDiskPerUser = 4.3 / 200_000, 2.1 / 200_000
	// The engines' figures are the requirements in docs/subtitles.md and docs/minutes.md. Their disk space is that of the
	// installation. The language model's mapped weights do not count towards a node's load.
	speechMemory, speechDisk                   = 2, 8.5
	minutesMemory, minutesWeights, minutesDisk = 1, 3.5, 16.4
	// usableMemory is the share at which a node starts to refuse recordings (docs/operate.md).
	usableMemory = 0.7
	// baseDisk is for the program, the Raft log, and the 1 GiB that a node keeps free.
	baseDisk = 2

	historyPerHour = 43e-6 // for one participant
	// historyDays and historyLimit are the defaults of history.retention_days and history.max_size_mb.
	historyDays, historyLimit = 7, 4.3
	// recordingPerHour is for a default composite: 3,000 kbit/s of video and 128 of audio.
	recordingPerHour = 3128e3 / 8 * 3600 / 1e9
	workingDays      = 5.0 / 7
)

// memory returns the GB that a node needs for its participants and recordings, rounded up to a power of two. users is
// the number in the whole cluster, because every node holds the whole store.
func (a *Assumptions) memory(users, participants, recordings int) int {
	counted := idleMemory + participantMemory*float64(participants) + recordingMemory*float64(recordings) + storeMemoryPerUser*float64(users)
	mapped := 0.0
	if a.SubtitlesPercent > 0 {
		counted += speechMemory
	}
	if a.Minutes {
		counted, mapped = counted+minutesMemory, minutesWeights
	}
	return 1 << ceil(math.Log2(max(counted/usableMemory, counted+mapped, 1)))
}

// disk returns the GB that a node needs, without the operating system and without recordings.
func (a *Assumptions) disk(users, participants int) int {
	history := historyPerHour * float64(participants) * a.BusyHours * historyDays * workingDays
	size := baseDisk + storeDiskPerUser*float64(users) + min(history, historyLimit)
	if a.SubtitlesPercent > 0 {
		size += speechDisk
	}
	if a.Minutes {
		size += minutesDisk
	}
	return ceil(size)
}

// recordingsDisk returns the GB of one copy of a region's recordings.
func (a *Assumptions) recordingsDisk(participants int) int {
	running := float64(participants) / a.MeetingSizes.mean() * a.RecordedPercent / 100
	return ceil(running * a.BusyHours * recordingPerHour * a.RetentionDays * workingDays)
}
