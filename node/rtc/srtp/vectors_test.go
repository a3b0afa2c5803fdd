package srtp

import (
	"bytes"
	"crypto/aes"
	"encoding/hex"
	"strings"
	"testing"
)

func unhex(s string) []byte {
	b, err := hex.DecodeString(strings.Join(strings.Fields(s), ""))
	if err != nil {
		panic(err)
	}
	return b
}

func equal(t *testing.T, what string, got, want []byte) {
	t.Helper()
	if !bytes.Equal(got, want) {
		t.Errorf("%s:\ngot  %x\nwant %x", what, got, want)
	}
}

// RFC 3711, appendix B.3.
func TestKeyDerivation(t *testing.T) {
	master, err := aes.NewCipher(unhex("E1F97A0D3E018BE0D64FA32C06DE4139"))
	if err != nil {
		t.Fatal(err)
	}
	salt := unhex("0EC675AD498AFEEBB6960B3AABE6")
	equal(t, "key", derive(master, salt, labelKey, keyLen), unhex("C61E7A93744F39EE10734AFE3FF7A087"))
	equal(t, "salt", derive(master, salt, labelSalt, saltLenCM), unhex("30CBBC08863D8C85D49DB34A9AE1"))
	equal(t, "authentication key", derive(master, salt, labelAuth, 94), unhex(`
		CEBE321F6FF7716B6FD4AB49AF256A15 6D38BAA48F0A0ACF3C34E2359E6CDBCE
		E049646C43D9327AD175578EF7227098 6371C10C9A369AC2F94A8C5FBCDDDC25
		6D6E919A48B610EF17C2041E47403576 6B68642C59BBFC2F34DB60DBDFB2`))
}

// RFC 3711, appendix B.2.
func TestCounterModeKeystream(t *testing.T) {
	s, err := newSession(AES128CMSHA1_80, unhex("2B7E151628AED2A6ABF7158809CF4F3C"), make([]byte, authKeyLen),
		unhex("F0F1F2F3F4F5F6F7F8F9FAFBFCFD"))
	if err != nil {
		t.Fatal(err)
	}
	var iv [aes.BlockSize]byte
	s.iv(&iv, 0, 0)
	stream := make([]byte, 0xff02*aes.BlockSize)
	newCounterMode(s).xor(stream, stream, &iv)
	for block, want := range map[int]string{
		0x0000: "E03EAD0935C95E80E166B16DD92B4EB4",
		0x0001: "D23513162B02D0F72A43A2FE4A5F97AB",
		0x0002: "41E95B3BB0A2E8DD477901E4FCA894C0",
		0xfeff: "EC8CDF7398607CB0F2D21675EA9EA1E4",
		0xff00: "362B7C3C6773516318A077D7FC5073AE",
		0xff01: "6A2CC3787889374FBEB4C81B17BA6C44",
	} {
		equal(t, "keystream", stream[block*aes.BlockSize:][:aes.BlockSize], unhex(want))
	}
}

// gcmOfRFC returns the session from RFC 7714, section 16, whose examples specify session keys rather than master keys.
func gcmOfRFC(t *testing.T) *session {
	s, err := newSession(AEADAES128GCM, unhex("000102030405060708090a0b0c0d0e0f"), nil, unhex("517569642070726f2071756f"))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// RFC 7714, sections 16.1.1 and 16.1.2.
func TestGCMPacket(t *testing.T) {
	header := unhex("8040f17b 8041f8d3 5501a0b2")
	payload := []byte("Gallia est omnis divisa in partes tres")
	sealed := unhex(`8040f17b 8041f8d3 5501a0b2
		f24de3a3fb34de6cacba861c9d7e4bca be633bd50d294e6f42a5f47a51c7d19b 36de3adf8833
		899d7f27beb16a9152cf765ee4390cce`)
	s := &Sealer{rtp: gcmOfRFC(t)}
	equal(t, "sealed", s.RTP(header, 0, payload, new(Outgoing)), sealed)
	o := &Opener{rtp: s.rtp}
	opened, err := o.RTP(nil, sealed, len(header), new(Incoming))
	if err != nil {
		t.Fatal(err)
	}
	equal(t, "opened", opened, append(header, payload...))
}

// RFC 7714, section 17.1, with the plaintext corrected by erratum 7858.
func TestGCMRTCPPacket(t *testing.T) {
	plain := unhex(`81c8000d 4d617273 4e545031 4e545032 52545020 0000042a 0000e930 4c756e61
		deadbeef deadbeef deadbeef deadbeef deadbeef`)
	sealed := unhex(`81c8000d 4d617273
		63e94885dcdab67ca727d7662f6b7e99 7ff5c0f76c06f32dc676a5f1730d6fda 4ce09b4686303ded0bb9275b
		c84aa45896cf4d2fc5abf87245d9eade 800005d4`)
	s := &Sealer{rtcp: gcmOfRFC(t), next: 0x5d4}
	equal(t, "sealed", s.RTCP(nil, plain), sealed)
	o := &Opener{rtcp: s.rtcp}
	opened, err := o.RTCP(nil, sealed)
	if err != nil {
		t.Fatal(err)
	}
	equal(t, "opened", opened, plain)
}
