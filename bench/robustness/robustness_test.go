package robustness

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"maille/bench/fasttest"
	"maille/bench/robustness/history"
	"maille/bench/robustness/schedule"
)

var (
	seeds     = flag.String("seeds", "1-12", "the seeds of TestSeeds, such as 7 or 1-100,250")
	schedules = flag.String("schedules", "testdata/*.txt", "the files of TestSchedules")
	repeat    = flag.Int("repeat", 1, "how often to run each schedule")
	shrinks   = flag.Int("shrink", 1, "how many failing schedules to shrink")
	out       = flag.String("out", "", "a directory that receives the log and the schedule of each failure")
)

// job is a schedule to run, and the arguments that select it.
type job struct {
	schedule.Schedule
	name, args string
}

func TestSeeds(t *testing.T) {
	var jobs []job
	for part := range strings.SplitSeq(*seeds, ",") {
		var first, last uint64
		if n, _ := fmt.Sscanf(part, "%d-%d", &first, &last); n == 0 {
			t.Fatalf("-seeds: %q is not a seed or a range", part)
		}
		for seed := first; seed <= max(first, last); seed++ {
			jobs = append(jobs, job{
				schedule.Generate(seed), fmt.Sprint("seed-", seed), fmt.Sprint("-run TestSeeds -seeds ", seed),
			})
		}
	}
	opensFiles := func(j job) bool { return j.OpensFiles() }
	runRecordingSeeds(t, slices.DeleteFunc(slices.Clone(jobs), func(j job) bool { return !opensFiles(j) }))
	jobs = slices.DeleteFunc(jobs, opensFiles)
	degraded := func(j job) bool { return j.Seed >= schedule.FirstDegradedSeed }
	runSeeds(t, slices.DeleteFunc(slices.Clone(jobs), func(j job) bool { return !degraded(j) }), exemptInSeeds,
		"connected: checked", "diagnosis: checked")
	jobs = slices.DeleteFunc(jobs, degraded)
	const takenOver = "sessions: taken over"
	resendsEarly := func(j job) bool { return j.ResendsEarly() }
	runSeeds(t, slices.DeleteFunc(slices.Clone(jobs), func(j job) bool { return !resendsEarly(j) }),
		exemptInEarlyResendSeeds, "acknowledged: checked", takenOver)
	jobs = slices.DeleteFunc(jobs, resendsEarly)
	holdsCouncil := func(j job) bool { return j.HoldsCouncil() }
	runSeeds(t, slices.DeleteFunc(slices.Clone(jobs), func(j job) bool { return !holdsCouncil(j) }),
		exemptInCouncilSeeds, "groups: checked", "ballots: checked")
	jobs = slices.DeleteFunc(jobs, holdsCouncil)
	usesService := func(j job) bool { return j.UsesService() }
	runSeeds(t, slices.DeleteFunc(slices.Clone(jobs), usesService), exemptInSeeds, "acknowledged: checked", takenOver)
	runSeeds(t, slices.DeleteFunc(jobs, func(j job) bool { return !usesService(j) }), exemptInServiceSeeds,
		"controls: checked", "files: checked", "chat history: checked", takenOver)
}

func runSeeds(t *testing.T, jobs []job, exempt shares, exercised ...string) {
	if len(jobs) == 0 {
		return
	}
	runs := runAll(t, jobs)
	representative := len(jobs) >= representativeSeeds || *seeds == flag.Lookup("seeds").DefValue
	for _, problem := range excessExemptions(runs, exempt, representative) {
		t.Error(problem)
	}
	counts := total(runs)
	for _, name := range append(exercised, "delivery: checked", "webhooks: checked", "playback: audio tracks",
		"playback: video tracks") {
		if len(jobs) >= 10 && counts[name] < len(jobs)/2 {
			t.Errorf("%d seeds exercised too little: %s is %d", len(jobs), name, counts[name])
		}
	}
}

// exercisedByRecordings holds the least count for every 100 seeds from FirstRecordingSeed, which is about half of the
// usual count.
var exercisedByRecordings = history.Counts{
	"preserved: checked": 3500, "timeline: checked": 3500, "gaps: checked": 6, "transcript: checked": 200,
	"line: checked": 10, "closing: checked": 100, "recordings: taken over": 50, "recordings: codec switches": 6,
	"recordings: record-participant": 25, "recordings: record-track": 20, "recordings: record-audio": 15,
	"faults: of a successor": 10, "faults: during an upload": 8, "faults: of a line holder": 5,
	"faults: around the last departure": 10, "faults: wiped disks": 3, "chat files: checked": 30, "new-cluster:": 10,
}

func runRecordingSeeds(t *testing.T, jobs []job) {
	if len(jobs) == 0 {
		return
	}
	runs := runAll(t, jobs)
	for _, problem := range excessExemptions(runs, exemptInRecordingSeeds, len(jobs) >= representativeSeeds) {
		t.Error(problem)
	}
	counts := total(runs)
	for name, least := range exercisedByRecordings {
		if len(jobs) >= 100 && counts[name] < least*len(jobs)/100 {
			t.Errorf("%d seeds exercised too little: %s is %d", len(jobs), name, counts[name])
		}
	}
}

// The schedules that have failed in the past are stored as text, so that they do not depend on the generator.
func TestSchedules(t *testing.T) {
	all := *schedules == flag.Lookup("schedules").DefValue
	if all {
		fasttest.OnlyIfFull(t)
	}
	var jobs []job
	for _, file := range must(filepath.Glob(*schedules)) {
		s := must(schedule.Parse(string(must(os.ReadFile(file)))))
		jobs = append(jobs, job{s, strings.TrimSuffix(filepath.Base(file), ".txt"), "-run TestSchedules -schedules " + file})
	}
	if len(jobs) == 0 {
		t.Fatalf("no file matches %s", *schedules)
	}
	runs := runAll(t, jobs)
	if all {
		for _, problem := range excessExemptions(runs, exemptInSchedules, true) {
			t.Error(problem)
		}
	}
	counts := total(runs)
	if len(jobs) >= 10 && counts["faults: overload"] > 0 && counts["overload: sessions moved"] == 0 {
		t.Error("no overload moved a meeting")
	}
}

// runAll runs the jobs on all cores, and reports the failures and the totals. It returns the counts of each job.
func runAll(t *testing.T, jobs []job) []history.Counts {
	if testing.Short() {
		t.Skip("each schedule takes about half a second")
	}
	var (
		mu     sync.Mutex // guards runs and failed
		runs   = make([]history.Counts, len(jobs))
		failed int
		wg     sync.WaitGroup
	)
	cores := make(chan struct{}, runtime.GOMAXPROCS(0))
	for i, j := range slices.Repeat(jobs, *repeat) {
		cores <- struct{}{}
		wg.Go(func() {
			defer func() { <-cores }()
			report, log := execute(j.Schedule, *out != "")
			violations := slices.CompactFunc(report.Violations, func(a, b history.Violation) bool { return a.Invariant == b.Invariant })
			mu.Lock()
			counts := total([]history.Counts{runs[i%len(jobs)], report.Counts})
			runs[i%len(jobs)] = counts
			for _, v := range violations {
				counts["VIOLATED: "+string(v.Invariant)]++
			}
			failed += min(len(violations), 1)
			shrink := failed <= *shrinks
			mu.Unlock()
			if len(violations) > 0 {
				t.Error(explain(j, violations, log, shrink))
			}
		})
	}
	wg.Wait()
	counts := total(runs)
	t.Logf("%d of %d runs failed\n%v", failed, len(jobs)**repeat, counts)
	for _, e := range counts.Exemptions() {
		t.Log(e)
	}
	return runs
}

func total(runs []history.Counts) history.Counts {
	sum := make(history.Counts)
	for _, run := range runs {
		for name, n := range run {
			sum[name] += n
		}
	}
	return sum
}

// explain describes a failure, and saves it if -out is set.
func explain(j job, violations []history.Violation, log []byte, shrink bool) string {
	var b strings.Builder
	for _, v := range violations {
		fmt.Fprintf(&b, "\n%s: %v", j.name, v)
	}
	if shrink {
		j.Schedule = schedule.Shrink(j.Schedule, func(s schedule.Schedule) bool {
			report, shorterLog := execute(s, *out != "")
			fails := slices.ContainsFunc(report.Violations, func(v history.Violation) bool { return v.Invariant == violations[0].Invariant })
			if fails {
				log = shorterLog
			}
			return fails
		})
		fmt.Fprintf(&b, "\nshrunk schedule:\n%v", j.Schedule)
	}
	if *out != "" {
		base := filepath.Join(*out, j.name)
		check(os.MkdirAll(*out, 0o755))
		check(os.WriteFile(base+".log", log, 0o644))
		check(os.WriteFile(base+".txt", []byte(j.String()), 0o644))
	}
	fmt.Fprintf(&b, "\nreplay with logs: go test ./bench/robustness %s -repeat 5 -shrink 0 -out $PWD/bench/out/robustness", j.args)
	return b.String()
}
