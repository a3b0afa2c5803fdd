package av

// CRC32 continues the checksum of NUT and MPEG-TS. It takes the most significant bit first and has no inversion, which
// hash/crc32 does not offer.
func CRC32(sum uint32, b []byte) uint32 {
	for _, c := range b {
		sum ^= uint32(c) << 24
		for range 8 {
			sum = sum<<1 ^ 0x04c11db7*(sum>>31)
		}
	}
	return sum
}
