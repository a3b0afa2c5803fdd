package files

import (
	"path"
	"testing"
	"time"
)

const secondFile = "2026-03-02T093000-abcdef23.mp4"

// record stores and reports a file of the recording EG_1, which has just ended.
func (f *fixture) record(node, name, content string, duration time.Duration, samples int64) {
	s, file := f.nodes[node], stored("room", "EG_1", "scope/meetings/room/"+name, int64(len(content)))
	f.must(s.withVolume(s.describe(Draft{}), func(v volume) error {
		_, err := v.Write(f.Context(), file.Info.Filename, []byte(content))
		return err
	}))
	file.Started, file.Ended, file.Samples = time.Now().Truncate(time.Hour), time.Now(), samples
	file.Info.StartedAt, file.Info.Duration = file.Started.UnixNano(), int64(duration)
	s.AddRecording(file)
	time.Sleep(time.Second)
}

func TestReportWithTheMostSamplesApplies(t *testing.T) {
	run(t, storages[:3], func(f *fixture) {
		f.record("paris", recordingFile, "a", 20*time.Second, 1000)
		f.record("lyon", recordingFile, "b", time.Minute, 3000)
		f.record("nice", recordingFile, "b", 55*time.Second, 3000) // the later of two equal ones
		f.record("lyon", recordingFile, "b", 70*time.Second, 2000)
		f.record("nice", recordingFile, "b", 80*time.Second, 2000)
		f.record("nice", secondFile, "c", 10*time.Second, 500) // the other side of a partition has the same start
		for _, node := range names {
			var durations time.Duration
			listed := f.nodes[node].List("room")
			for _, file := range listed {
				durations += Timeline(file).Recorded()
			}
			if len(listed) != 2 || durations != 65*time.Second {
				f.Errorf("%s lists %v", node, listed)
			}
		}
	})
}

func TestDeletedRecordingDoesNotReturn(t *testing.T) {
	run(t, storages[:3], func(f *fixture) {
		s := f.nodes["lyon"]
		f.record("paris", recordingFile, "a", time.Minute, 1)
		f.record("nice", secondFile, "b", time.Minute, 1)
		for i, file := range s.List("room") {
			f.must(s.Delete("room", Item(file)))
			s.DiscardRest(file)
			if s.Discarded("room", "EG_1") != (i == 1) {
				f.Errorf("after %d of 2 parts, the recording counts as deleted: %t", i+1, i != 1)
			}
			time.Sleep(time.Second)
			f.record("paris", path.Base(file.Path), "again", time.Hour, 2)
			f.stores((1 - i) * f.copies())
			if len(s.List("room")) != 1-i {
				f.Errorf("listed %v", s.List("room"))
			}
		}
		f.record("paris", "2026-03-02T094500-abcdef23.mp4", "late", time.Minute, 1)
		f.plant("room/2026-03-02T100000-abcdef23-2.mp4", "room/2026-03-02T100000-abcdef23.from-65s-3fa2bc.mp4")
		for range sweepInterval/time.Minute + 1 { // the next sweep begins and ends
			time.Sleep(time.Minute)
			if len(s.List("room")) > 0 {
				f.Fatalf("listed %v", s.List("room"))
			}
		}
		f.stores(0)
		if left := s.tombstones.Entries()[0].ExpiresMs; time.Until(time.UnixMilli(left)) < 9*24*time.Hour {
			f.Errorf("the deletion is forgotten at %v", time.UnixMilli(left))
		}
	})
}

func TestExpiryAndAMeetingsDeletionDiscardRecordings(t *testing.T) {
	run(t, storages[:1], func(f *fixture) {
		s := f.nodes["lyon"]
		f.record("paris", recordingFile, "a", time.Second, 1)
		f.must(s.DeleteAll("other"))
		if s.Discarded("room", "EG_1") || !s.Discarded("other", "EG_2") {
			f.Error("the deletion applies to the wrong room")
		}
		time.Sleep(retention + sweepInterval)
		if !s.Discarded("room", "EG_1") {
			f.Error("an expired recording can get another part")
		}
	})
}
