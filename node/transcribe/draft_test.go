package transcribe

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	transcribepb "maille/proto/transcribe"
)

func open(t *testing.T, path string) *draftJournal {
	t.Helper()
	j, err := openJournal(path)
	check(t, err)
	return j
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func testBatch(id string, state transcribepb.Utterance_State, name string) *transcribepb.Batch {
	return &transcribepb.Batch{Header: &transcribepb.Header{Id: "TX_1"}, Utterances: []*transcribepb.Utterance{{Id: id, State: state, Name: name}}}
}

func TestLaterStateWins(t *testing.T) {
	j := open(t, filepath.Join(t.TempDir(), "TX_1"))
	j.Add(testBatch("a", transcribepb.Utterance_STARTED, ""))
	j.Add(testBatch("a", transcribepb.Utterance_TRANSCRIBED, ""))
	changed := j.Add(testBatch("a", transcribepb.Utterance_ENDED, "")) ||
		j.Add(testBatch("a", transcribepb.Utterance_TRANSCRIBED, ""))
	if all := j.Utterances(); changed || len(all) != 1 || all[0].State != transcribepb.Utterance_TRANSCRIBED {
		t.Errorf("changed %v: %v", changed, all)
	}
}

func TestContinuesAfterIncompleteRecord(t *testing.T) {
	path := filepath.Join(t.TempDir(), "new", "TX_1")
	save := func(id string) int64 {
		j := open(t, path)
		j.Add(testBatch(id, 0, "Ann"))
		check(t, j.Save())
		return j.savedBytes
	}
	save("a")
	check(t, os.Truncate(path, save("b")-2))
	save("c")
	if got := open(t, path).Page(0); got.Header.GetId() != "TX_1" || len(got.Utterances) != 2 || got.Utterances[1].Id != "c" {
		t.Errorf("got %v", got)
	}
}

func TestSizeLimits(t *testing.T) {
	j, name := open(t, filepath.Join(t.TempDir(), "TX_1")), strings.Repeat("x", journalPageSize/2)
	for i := range 1000 {
		j.Add(testBatch(strconv.Itoa(i), 0, name))
	}
	if n := len(j.Page(0).Utterances); !j.Full() || j.Len() != maxJournalSize/len(name) || n != 2 {
		t.Errorf("%d entries, %d in a page", j.Len(), n)
	}
	if !j.Add(testBatch("0", transcribepb.Utterance_TRANSCRIBED, "")) {
		t.Error("an utterance that had started did not get its text")
	}
}

func TestUnreadableFileIsMergedLater(t *testing.T) {
	path := filepath.Join(t.TempDir(), "TX_1")
	j := open(t, path+".away")
	j.Add(testBatch("a", transcribepb.Utterance_TRANSCRIBED, ""))
	check(t, j.Save())
	check(t, os.Mkdir(path, 0o700))
	j, err := openJournal(path)
	if err == nil {
		t.Fatal("read a directory")
	}
	j.Add(testBatch("b", transcribepb.Utterance_TRANSCRIBED, ""))
	check(t, os.Remove(path))
	check(t, os.Rename(path+".away", path))
	check(t, j.Save())
	if inMemory, onDisk := j.Len(), open(t, path).Len(); inMemory != 2 || onDisk != 2 {
		t.Errorf("%d utterances in memory and %d on disk, want 2", inMemory, onDisk)
	}
}

func TestProvisionalTextLastsUntilTheFinalOne(t *testing.T) {
	j, _ := openJournal(filepath.Join(t.TempDir(), "journal"))
	for _, step := range []struct {
		state      transcribepb.Utterance_State
		text, want string
	}{
		{transcribepb.Utterance_ENDED, "", ""},
		{transcribepb.Utterance_ENDED, "subtitle", "subtitle"},
		{transcribepb.Utterance_ENDED, "", "subtitle"},
		{transcribepb.Utterance_TRANSCRIBED, "final", "final"},
		{transcribepb.Utterance_ENDED, "subtitle", "final"},
	} {
		u := &transcribepb.Utterance{Id: "a", State: step.state}
		if step.text != "" {
			u.Turns = []*transcribepb.Turn{{Text: step.text}}
		}
		j.Add(&transcribepb.Batch{Utterances: []*transcribepb.Utterance{u}})
		var got string
		for _, turn := range j.Utterances()[0].Turns {
			got += turn.Text
		}
		if got != step.want {
			t.Errorf("after %v: got %q", step, got)
		}
	}
}
