package audit

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"maille/relay/fault"
)

func entries(t *testing.T, dir string) (out []Entry) {
	t.Helper()
	all, _ := lines(t, dir)
	for _, line := range all {
		var e Entry
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatal(err)
		}
		out = append(out, e)
	}
	return out
}

// A flood is counted exactly, and displaces neither other events nor other clients' refusals.
func TestRefusalFlood(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		l := start(t, dir, nil)
		const flood = 2 * maxQueue
		for range flood {
			l.WriteRefusal(Entry{Event: JoinRefused, Address: "192.0.2.1"})
		}
		l.WriteRefusal(Entry{Event: JoinRefused, Address: "198.51.100.1", Participant: "bob"})
		for i := range flood {
			l.WriteRefusal(Entry{Event: APICallRefused, Address: fmt.Sprintf("10.%d.%d.1", i/256%4, i%256)})
		}
		l.Write(Entry{Event: Join, Participant: "ann"})
		time.Sleep(summaryInterval + 2*flushInterval)
		got := make(map[string]uint64)
		for _, e := range entries(t, dir) {
			if e.Omitted > 0 {
				got[e.Event+" omitted"] += e.Omitted
			} else {
				got[e.Event+e.Participant]++
			}
		}
		want := map[string]uint64{
			Join + "ann": 1, JoinRefused + "bob": 1, JoinRefused: sourceBurst, JoinRefused + " omitted": flood - sourceBurst,
			APICallRefused: refusalBurst, APICallRefused + " omitted": flood - refusalBurst,
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("got  %v\nwant %v", got, want)
		}
		for range sourceBurst {
			l.WriteRefusal(Entry{Event: JoinRefused, Address: "192.0.2.1"})
		}
		l.Close()
		if all := entries(t, dir); all[len(all)-1].Omitted == 0 {
			t.Error("Close did not write the last count")
		}
		if r := verify(t, dir); r.Bad != nil || r.Lost > 0 {
			t.Errorf("%+v", r)
		}
	})
}

// poisoned is a file whose writes panic.
type poisoned struct{ file }

func (poisoned) Write([]byte) (int, error) { panic("poisoned") }

func TestPanicLosesOneBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, log, opened := t.TempDir(), slog.New(slog.DiscardHandler), 0
		faults := fault.NewMonitor(log)
		l, err := Open(Config{Dir: dir, Node: "paris-1", Now: time.Now, Log: log, Faults: faults, open: func(path string) (file, error) {
			f, err := openFile(path)
			if opened++; opened == 1 {
				f = poisoned{f}
			}
			return f, err
		}})
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			l.Write(Entry{Event: Join})
			time.Sleep(2 * flushInterval)
		}
		l.Close()
		if r := verify(t, dir); r.Bad != nil || !r.Begins || r.Lines != 1 || r.Lost != 1 || faults.Counts()["service"] != 1 {
			t.Errorf("%+v, panics: %v", r, faults.Counts())
		}
	})
}
