package gossip

import (
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/memberlist"
)

// keyring returns nil if the configuration allows plaintext and has no keys.
func keyring(cfg Config) (*memberlist.Keyring, error) {
	if len(cfg.Keys) == 0 {
		if cfg.Plaintext {
			return nil, nil
		}
		return nil, ErrNoKey
	}
	ring, err := memberlist.NewKeyring(cfg.Keys, cfg.Keys[0])
	if err != nil {
		return nil, fmt.Errorf("gossip: %w", err)
	}
	return ring, nil
}

// SetKeys replaces the encryption keys. The first is used for encryption, and all are tried for decryption. To rotate a
// key without losing messages, append the new key on every node, then move it to the front on every node, then remove
// the old key.
func (g *Gossip) SetKeys(keys [][]byte) error {
	if g.keys == nil {
		return errors.New("gossip: started without keys")
	}
	if len(keys) == 0 {
		return ErrNoKey
	}
	for _, k := range keys {
		if err := memberlist.ValidateKey(k); err != nil {
			return fmt.Errorf("gossip: %w", err)
		}
	}
	if err := replaceKeys(g.keys, keys); err != nil {
		return fmt.Errorf("gossip: %w", err)
	}
	return nil
}

// replaceKeys makes keys the contents of the ring, with the first as its primary key.
//
// memberlist 0.6.0 decrypts with the slice that GetKeys returns, without holding a lock, and RemoveKey shifts the later
// keys within that slice. Only the last key can therefore be removed safely. A key that is still needed but follows
// an obsolete one is removed and added again, so a packet that arrives in between may be lost.
func replaceKeys(ring *memberlist.Keyring, keys [][]byte) error {
	if err := ring.AddKey(keys[0]); err != nil {
		return err
	}
	if err := ring.UseKey(keys[0]); err != nil {
		return err
	}
	obsolete := func(old []byte) bool {
		return !slices.ContainsFunc(keys, func(k []byte) bool { return slices.Equal(k, old) })
	}
	for installed := ring.GetKeys(); slices.ContainsFunc(installed, obsolete); installed = ring.GetKeys() {
		if err := ring.RemoveKey(installed[len(installed)-1]); err != nil {
			return err
		}
	}
	for _, k := range keys[1:] {
		if err := ring.AddKey(k); err != nil {
			return err
		}
	}
	return nil
}
