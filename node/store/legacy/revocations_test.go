package legacy

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/auth/keys"
	"maille/node/cluster"
	"maille/node/config"
	"maille/node/limits/rejection"
	linkpb "maille/proto/link"
)

func TestRevocationsCrossReleases(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		revocation := func(identity string) *linkpb.Revocation {
			now := time.Now()
			return &linkpb.Revocation{Room: "room", Identity: identity, IssuedUntilMs: now.UnixMilli(), ExpiresUntilMs: now.Add(time.Hour).UnixMilli()}
		}
		a := f.open("a")
		list := keys.NewRevocations(keys.RevocationsConfig{
			Store: a.store, Scopes: new(config.Config), Node: "a", Now: time.Now, ShortLived: func(_, _ string) bool { return true },
			Refused: new(rejection.Counts), Log: slog.New(slog.DiscardHandler),
		})
		a.bridge.ShareRevocations(list)
		a.bridge.Start()
		a.Start()
		list.Add(revocation("before the link"))

		old, received := f.Add("old"), make(chan string, 10)
		channel := old.Cluster.OpenChannel(cluster.ChannelConfig{
			Name: "revoked",
			Encode: func(_, identity string) []byte {
				msg, _ := proto.Marshal(&linkpb.Revocations{Revocations: []*linkpb.Revocation{revocation(identity)}})
				return msg
			},
			Receive: func(_ string, msg []byte) {
				m := new(linkpb.Revocations)
				f.must(proto.Unmarshal(msg, m))
				for _, v := range m.Revocations {
					received <- v.Identity
				}
			},
		})
		old.Start()
		list.Add(revocation("after the link"))
		if got := []string{<-received, <-received}; !slices.Equal(got, []string{"before the link", "after the link"}) {
			t.Errorf("the old node received %q", got)
		}

		channel.Broadcast("on the old node")
		time.Sleep(time.Second)
		f.switchFormat("a")
		time.Sleep(5 * time.Second)
		if _, ok := list.Get("room", "on the old node"); !ok || len(slices.Collect(a.State().Entries())) != 3 {
			t.Errorf("in effect: %v; in Raft: %v", list.All(), slices.Collect(a.State().Entries()))
		}
	})
}
