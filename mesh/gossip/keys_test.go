package gossip

import (
	"bytes"
	"slices"
	"testing"
)

// Each letter stands for one key.
func TestSetKeysInstallsExactlyTheGivenKeys(t *testing.T) {
	keysOf := func(letters string) (keys [][]byte) {
		for _, l := range []byte(letters) {
			keys = append(keys, bytes.Repeat([]byte{l}, 16))
		}
		return keys
	}
	for _, c := range [][2]string{{"abc", "d"}, {"abcd", "a"}, {"abc", "ac"}, {"ab", "bc"}, {"ab", "cb"}, {"ab", "ba"}, {"a", "ab"}} {
		ring, err := keyring(Config{Keys: keysOf(c[0])})
		if err != nil {
			t.Fatal(err)
		}
		// Like memberlist, the reader uses the ring's slice without a lock. The race detector reports any write to it.
		stop, stopped := make(chan struct{}), make(chan struct{})
		go func() {
			defer close(stopped)
			for {
				select {
				case <-stop:
					return
				default:
					_ = bytes.Join(ring.GetKeys(), nil)
				}
			}
		}()
		g := &Gossip{keys: ring}
		for i := range 200 {
			letters := c[(i+1)%2]
			if err := g.SetKeys(keysOf(letters)); err != nil {
				t.Error(err)
			}
			got, want := slices.Clone(ring.GetKeys()), keysOf(letters)
			slices.SortFunc(got[1:], bytes.Compare)
			if !slices.EqualFunc(got, want, bytes.Equal) {
				t.Errorf("from %s to %s: the ring holds %s", c[i%2], letters, got)
				break
			}
		}
		close(stop)
		<-stopped
	}
}
