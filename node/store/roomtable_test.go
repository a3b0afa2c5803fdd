package store_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/store"
	"maille/node/store/storetest"
)

// byInitial has the scopes "a" and "b", whose rooms start with that letter.
type byInitial struct{}

func (byInitial) ScopeOfRoom(room string) string { return strings.Trim(room[:1], "z") }
func (byInitial) NumScopes() int                 { return 2 }
func (byInitial) OnReload(func())                {}

func TestRoomTableKeepsSpaceForOthers(t *testing.T) {
	for _, size := range []int{1, 900} { // these use up the entries, or the bytes
		synctest.Test(t, func(t *testing.T) {
			node := storetest.Network(t).Add("paris")
			s := storetest.Open(t, node, t.TempDir())
			defer s.Close()
			kind := store.Kind{Name: "notes", Prefix: "note/", MaxEntries: 600, MaxBytes: 120_000, Life: time.Minute}
			quota := store.RoomQuota{Limit: store.Amount{Entries: 100, Bytes: 20_000}, Reserve: store.Amount{Entries: 5, Bytes: 2000}}
			table := store.NewRoomTable(s, kind, quota, byInitial{}, func(id string, _ *wrapperspb.StringValue) string { return id[:4] })
			node.Start()
			write := func(room string, i, size int) bool {
				id, value := fmt.Sprint(room, i), wrapperspb.String(strings.Repeat("x", size))
				return table.Check(room, id, value) == nil && table.Share(id, value) == nil
			}
			flood := func(room string) (n int) {
				for write(room, n, size) {
					n++
				}
				return n
			}
			first := flood("a000")
			if first > quota.Limit.Entries || first*size > quota.Limit.Bytes || size > 1 && write("a000", 0, 5*size) || !write("a000", 0, size) {
				t.Errorf("one room has written %d entries of %d bytes, can enlarge one, or cannot renew one", first, size)
			}
			for room := 1; room < 10; room++ {
				flood(fmt.Sprintf("a%03d", room))
			}
			if !write("a999", 0, size) {
				t.Error("ten rooms have used up the space of their application")
			}
			for room := 10; flood(fmt.Sprintf("a%03d", room)) > 0; room++ {
			}
			if flood("b000") < 10 || flood("z000") < 10 {
				t.Error("an application has used up the space of the others")
			}
			time.Sleep(3 * time.Minute)
			if n := flood("a000"); n != first {
				t.Errorf("after all entries have expired, the room can write %d, want %d", n, first)
			}
		})
	}
}
