package integration

import (
	"net/http"
	"os"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// This file has the faults of TestClosedMeeting. Those that need a quorum without lyon only occur with three nodes.

func (j *jury) fail() string {
	if len(j.Nodes) < 3 || j.random.IntN(3) == 0 {
		return j.restart()
	}
	return j.failOver()
}

func (j *jury) onLyon() (people []*attendee) {
	for _, a := range j.people {
		if a.inside != nil && a.servedBy == "lyon" {
			j.noteToken(a)
			people = append(people, a)
		}
	}
	return people
}

func (j *jury) startLyon() {
	j.Restart(j.Nodes["lyon"])
	j.ready(len(j.Nodes))
	time.Sleep(2 * propagation)
}

// restart is an outage for those on lyon, who then return.
func (j *jury) restart() string {
	affected := j.onLyon()
	j.Stop(j.Nodes["lyon"])
	for _, a := range affected {
		_ = a.Drop()
		a.exit(time.Now().Add(15 * time.Minute))
	}
	j.startLyon()
	for _, a := range affected {
		j.tryToEnter(a)
	}
	return "lyon restarts"
}

// failOver kills lyon. Its participants resume on paris, as those who are outside try to. Lyon then starts with what
// its disk held.
func (j *jury) failOver() string {
	affected, lyon, disk := j.onLyon(), j.Nodes["lyon"], j.t.TempDir()
	synctest.Wait()
	check(j.t, os.CopyFS(disk, os.DirFS(lyon.options.Config.DataDir)))
	j.Kill("lyon")
	time.Sleep(2 * time.Second) // until a client gives up on its node
	for _, a := range affected {
		o := client.Options{
			Token: a.Token(), SDK: livekit.ClientInfo_JS, BuiltInPage: a.usesPage, After: a.Client.Client,
		}
		resumed, err := j.Connect("paris", a.inbox.watching(o), "")
		check(j.t, err)
		a.Client, a.clients, a.servedBy = resumed, append(a.clients, resumed), "paris"
	}
	for _, a := range j.people {
		if a.out != "" && !a.organiser {
			j.sneakIn(a, "paris")
		}
	}
	j.Stop(lyon)
	lyon.options.Config.DataDir = disk
	lyon.killed.Store(false)
	j.Net.Revive("node-lyon")
	j.startLyon()
	return "lyon is killed"
}

// cutRegions leaves only a route through brest, which the room must not use. Its packets are encrypted, so the test
// checks that nothing of the room arrives on the other side. It comes last, because the nodes then move participants.
func (j *jury) cutRegions() {
	if !j.limited {
		return
	}
	fileCrosses := func() bool {
		fromParis, _ := j.download("paris", j.file)
		fromLyon, _ := j.download("lyon", j.file)
		return fromParis == http.StatusOK && fromLyon == http.StatusOK
	}
	if !fileCrosses() {
		j.t.Error("the file is not available in both regions")
	}
	j.Net.Cut("node-paris", "node-lyon")
	time.Sleep(8 * time.Second)
	if fileCrosses() {
		j.t.Error("a file was read through brest")
	}
	for identity, session := range j.recorded(j.room()) {
		if session.Node == "lyon" {
			j.t.Errorf("the history of %s was read through brest", identity)
		}
	}
}
