package brand

import (
	"math"
	"testing"

	"maille/node/config"
)

func TestEveryColourBecomesReadable(t *testing.T) {
	if got := contrast(color{0x76, 0x76, 0x76}, white); math.Abs(got-4.54) > 0.01 {
		t.Errorf("the lightest readable grey has the contrast %v", got)
	}
	for i := range 64 {
		c := color{uint8(i & 3 * 85), uint8(i >> 2 & 3 * 85), uint8(i >> 4 * 85)}
		if contrast(c.readableOn(lightGround, black), lightGround) < 4.5 || contrast(c.readableOn(darkGround, white), darkGround) < 4.5 {
			t.Errorf("%v stays unreadable", c)
		}
	}
	if v := ViewOf(config.Brand{Color: "#000091"}); v.Light != "#000091" || v.Dark == v.Light {
		t.Errorf("a dark blue becomes %+v", v)
	}
}
