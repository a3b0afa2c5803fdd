package upgrade

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

const (
	// handoverPhase is how long a recording runs before and after its node is replaced: two chunks and part of a third.
	handoverPhase = 12 * time.Second
	// edgeSlack allows for the subscription at the start of a recording, and for the last packets before its end.
	edgeSlack = 2 * time.Second
	// takeoverSlack allows the other nodes to detect a crash and to take over, on a busy machine.
	takeoverSlack = 15 * time.Second
)

// A node of one release starts a recording to S3 and one to its disk. Only nodes of the other release are left to
// finish them: a peer takes both over, and the restarted node builds the file from the chunks on its disk.
func TestAnotherReleaseFinishesARecording(t *testing.T) {
	if *olderBinary == "" || *newerBinary == "" {
		t.Skip("needs -older and -newer; run make upgrade-test")
	}
	env := []string{"MAILLE_LOG_LEVEL=info"} // for tookOver
	older, newer := release{"older", *olderBinary, env}, release{"newer", *newerBinary, env}
	for name, releases := range map[string][2]release{"upgrade": {older, newer}, "rollback": {newer, older}} {
		for how, crash := range map[string]bool{"stop": false, "crash": true} {
			t.Run(name+" after a "+how, func(t *testing.T) {
				t.Parallel()
				checkHandover(t, releases[0], releases[1], crash)
			})
		}
	}
}

func checkHandover(t *testing.T, from, to release, crash bool) {
	webhooks := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(webhooks.Close)
	b, nodes := newBucket(t), newNodes(t, from, webhooks.URL)
	first, peers := nodes[0], nodes[1:]
	first.start(from)
	for _, n := range peers {
		n.start(to)
	}
	for _, n := range nodes {
		eventually(t, n.restartSafe)
	}
	speaker := startSpeaker(t, peers)
	listener, err := client.Connect(t.Context(), client.Options{ // only a node that serves the room records it
		URL: "ws://" + first.signalAddr(), Token: mint(apiKey, apiSecret, joinClaims("bob")),
		SDK: livekit.ClientInfo_JS,
	})
	must(t, err)
	t.Cleanup(func() { _ = listener.Close() })

	// The node with the fewest recordings gets the next one, and the called node wins a tie.
	start := func(on *node, output *livekit.EncodedFileOutput) *recording {
		r := startRecording(t, on, output)
		for _, n := range nodes {
			eventually(t, func() error {
				_, err := r.check(n)
				return err
			})
		}
		return r
	}
	onS3 := start(first, &livekit.EncodedFileOutput{
		Filepath: "s3", Output: &livekit.EncodedFileOutput_S3{S3: b.upload},
	})
	start(peers[0], &livekit.EncodedFileOutput{Filepath: "ballast"})
	onDisk := start(first, &livekit.EncodedFileOutput{Filepath: "disk"})
	time.Sleep(time.Until(onDisk.started.Add(handoverPhase)))
	recordings := []*recording{onS3, onDisk}

	loss := maxRecordingGap
	if crash {
		loss += takeoverSlack
		first.kill()
	} else {
		_ = listener.Close() // it does not follow a drain
		stop(t, first)
	}
	for _, r := range recordings {
		eventually(t, func() error {
			if !tookOver(peers, r) {
				return fmt.Errorf("no node has taken over recording %s", r.id)
			}
			return nil
		})
	}
	first.start(to)
	time.Sleep(handoverPhase)
	eventually(t, first.restartSafe)

	for _, r := range recordings {
		r.stop(t, first)
	}
	checkFrames(t, speaker, onS3, loss, b.download(onS3.awaitFiles(t, first, 1)[0].Filename))
	files := onDisk.awaitFiles(t, first, 2)
	if !strings.HasPrefix(files[0].Location, first.dir) {
		t.Errorf("the first file is %s, want it on %v", files[0].Location, first)
	}
	checkFrames(t, speaker, onDisk, loss, files[0].Location, files[1].Location)
	eventually(t, b.checkNoChunks)
}

func tookOver(nodes []*node, r *recording) bool {
	for _, n := range nodes {
		for line := range strings.Lines(n.process.Output()) {
			if strings.Contains(line, "took over recording") && strings.Contains(line, r.id) {
				return true
			}
		}
	}
	return false
}

// awaitFiles waits until a recording is complete, and lists the given number of stored files.
func (r *recording) awaitFiles(t *testing.T, via *node, want int) (files []*livekit.FileInfo) {
	t.Helper()
	eventually(t, func() error {
		info, err := r.check(via)
		if err != nil {
			return err
		}
		stored := 0
		for _, f := range info.FileResults {
			if f.Size > 0 {
				stored++
			}
		}
		files = info.FileResults
		if stored != want || len(files) != want {
			return fmt.Errorf("recording %s has the files %v, want %d", r.id, files, want)
		}
		return nil
	})
	return files
}

// checkFrames checks that the files hold the speaker's frames from the start of a recording to its end, in order, and
// that they play for as long as those frames took to send. At most loss may be missing, after the first two chunks.
func checkFrames(t *testing.T, s *speaker, r *recording, loss time.Duration, files ...string) {
	t.Helper()
	sentAt := func(frame uint32) time.Duration { // since the start of the recording
		return s.started.Add(time.Duration(frame) * frameDuration).Sub(r.started)
	}
	var start, end, missing time.Duration
	for i, file := range files {
		frames := framesIn(t, file)
		if len(frames) == 0 {
			t.Fatalf("%s has no audio", file)
		}
		if i == 0 {
			start = sentAt(frames[0])
			end = start
		}
		for _, frame := range frames {
			gap := sentAt(frame) - end
			// A successor starts before a draining node stops, so two files can overlap.
			if gap < 0 && frame != frames[0] || gap > edgeSlack && end < 2*maxRecordingGap-edgeSlack {
				t.Fatalf("%s continues from %v at %v", file, end, sentAt(frame))
			}
			missing, end = missing+max(gap, 0), sentAt(frame)+frameDuration
		}
		if length, want := playingTime(t, file), end-sentAt(frames[0]); (length - want).Abs() > edgeSlack {
			t.Errorf("%s plays for %v, and its frames span %v", file, length, want)
		}
	}
	report, ran := t.Logf, r.stopped.Sub(r.started)
	if start > edgeSlack || end < ran-edgeSlack || missing > loss {
		report = t.Errorf
	}
	report("%s ran for %.1f s, and has the audio from %.1f s to %.1f s except %.1f s",
		path.Base(files[0]), ran.Seconds(), start.Seconds(), end.Seconds(), missing.Seconds())
}
