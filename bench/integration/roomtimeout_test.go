package integration

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// A participant who joins an empty room just before its departure timeout stays in that room. The joins are spread over
// the interval between two reports to the leader.
func TestJoinJustBeforeRoomTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 354, 20*time.Millisecond, "paris", "lyon", "brest")
		_, others := c.Leader()
		const (
			rooms   = 4
			spacing = 500 * time.Millisecond
			timeout = 20 * time.Second
		)
		var first, second [rooms]*Client
		for i := range rooms {
			first[i] = c.Join(others[0], fmt.Sprint("standup-", i), "ann")
		}
		time.Sleep(15 * time.Second) // the leader keeps a new room open for 30 s in any case
		start := time.Now()
		for i := range rooms {
			time.Sleep(time.Until(start.Add(time.Duration(i) * spacing)))
			check(t, first[i].Close())
		}
		for i := range rooms {
			time.Sleep(time.Until(start.Add(time.Duration(i)*spacing + timeout - 200*time.Millisecond)))
			second[i] = c.Join(others[0], fmt.Sprint("standup-", i), "bob")
		}
		time.Sleep(5 * time.Second)
		c.wantRooms(others[0], rooms)
		for i := range rooms {
			if got, want := second[i].Join().Room.Sid, first[i].Join().Room.Sid; got != want {
				t.Errorf("bob joined %s, want %s", got, want)
			}
		}
	})
}
