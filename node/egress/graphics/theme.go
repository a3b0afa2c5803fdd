package graphics

import (
	"hash/fnv"
	"image/color"
)

// theme holds the colours of the dark or the light layouts.
type theme struct {
	background, tile, speaker, counter color.RGBA
	label                              labelColors // on a placeholder
}

type labelColors struct{ box, text, muted color.RGBA }

var (
	white = rgb(0xffffff)

	darkTheme = theme{
		background: rgb(0x101014), tile: rgb(0x2a2b31), speaker: rgb(0x8ab4f8), counter: rgb(0x4a4c55),
		label: labelColors{text: rgb(0xf0f0f2), muted: rgb(0xff8a80)},
	}
	lightTheme = theme{
		background: rgb(0xf0f0f2), tile: rgb(0xdadce2), speaker: rgb(0x5a78e6), counter: rgb(0x6b6e78),
		label: labelColors{text: rgb(0x202024), muted: rgb(0xb3403a)},
	}
	// videoLabel is readable on any video: on white, its box still gives a contrast of 5:1.
	videoLabel = labelColors{box: color.RGBA{A: 0x99}, text: white, muted: darkTheme.label.muted}

	// avatarColors all have a contrast of at least 4.5:1 with white initials.
	avatarColors = []color.RGBA{
		rgb(0x5c6bc0), rgb(0x00796b), rgb(0x8e54b0), rgb(0x924a1c), rgb(0x2a6f8f),
		rgb(0x557a2f), rgb(0x903f68), rgb(0x8d6a1f), rgb(0x546e7a), rgb(0x7a5548),
	}
)

func rgb(v uint32) color.RGBA { return color.RGBA{uint8(v >> 16), uint8(v >> 8), uint8(v), 0xff} }

func themeOf(light bool) *theme {
	if light {
		return &lightTheme
	}
	return &darkTheme
}

// Background returns the colour of the frame around the tiles.
func Background(light bool) color.RGBA { return themeOf(light).background }

// avatarColor returns a participant's colour, which is the same on every node and in every recording.
func avatarColor(identity string) color.RGBA {
	h := fnv.New32a()
	_, _ = h.Write([]byte(identity))
	return avatarColors[h.Sum32()%uint32(len(avatarColors))]
}
