// Command hpkepeer is the other end of an HPKE exchange, with which tests check the page's implementation against Go's.
// It reads one request in JSON from its argument, and prints the response. Byte strings are in base64.
package main

import (
	"crypto/hpke"
	"encoding/json"
	"log"
	"os"
)

// request makes the command a sender if it has a public key, and a recipient if it has an encapsulation.
type request struct {
	KEM uint16
	// Seed derives the command's key pair.
	Seed, Info, Context, PublicKey, Encapsulation []byte
}

type response struct {
	PublicKey     []byte `json:"publicKey"`
	Encapsulation []byte `json:"encapsulation"`
	Secret        []byte `json:"secret"`
}

// secretSize is in bytes.
const secretSize = 32

func main() {
	var q request
	if len(os.Args) != 2 {
		log.Fatal("usage: hpkepeer REQUEST")
	}
	check(json.Unmarshal([]byte(os.Args[1]), &q))
	kem, err := hpke.NewKEM(q.KEM)
	check(err)
	private, err := kem.DeriveKeyPair(q.Seed)
	check(err)
	r := response{PublicKey: private.PublicKey().Bytes()}
	switch {
	case q.PublicKey != nil:
		public, err := kem.NewPublicKey(q.PublicKey)
		check(err)
		encapsulation, sender, err := hpke.NewSender(public, hpke.HKDFSHA256(), hpke.ExportOnly(), q.Info)
		check(err)
		r.Encapsulation = encapsulation
		r.Secret, err = sender.Export(string(q.Context), secretSize)
		check(err)
	case q.Encapsulation != nil:
		recipient, err := hpke.NewRecipient(q.Encapsulation, private, hpke.HKDFSHA256(), hpke.ExportOnly(), q.Info)
		check(err)
		r.Secret, err = recipient.Export(string(q.Context), secretSize)
		check(err)
	}
	check(json.NewEncoder(os.Stdout).Encode(r))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
