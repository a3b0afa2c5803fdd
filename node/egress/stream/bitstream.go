package stream

import "encoding/binary"

// superframe appends the index that lets decoders find the frames of several spatial layers in one VP9 sample (VP9
// bitstream specification, annex B). starts holds the offsets of the frames.
func superframe(data []byte, starts []int) []byte {
	const maxFrames = 8
	if len(starts) < 2 || len(starts) > maxFrames {
		return data
	}
	const sizeBytes = 4
	marker := byte(0b110<<5 | (sizeBytes-1)<<3 | (len(starts) - 1))
	end := len(data)
	data = append(data, marker)
	for i, start := range starts {
		next := end
		if i+1 < len(starts) {
			next = starts[i+1]
		}
		data = binary.LittleEndian.AppendUint32(data, uint32(next-start))
	}
	return append(data, marker)
}

// lengthPrefixed converts NAL units from start-code format (Annex B of H.264 and H.265) to length-prefixed format. The
// start codes must be 4 bytes long.
func lengthPrefixed(data []byte) []byte {
	last := -1
	close := func(end int) {
		if last >= 0 {
			binary.BigEndian.PutUint32(data[last:], uint32(end-last-4))
		}
	}
	for i := 0; i+4 <= len(data); i++ {
		if data[i] == 0 && data[i+1] == 0 && data[i+2] == 0 && data[i+3] == 1 {
			close(i)
			last = i
			i += 3
		}
	}
	close(len(data))
	return data
}
