package cast

import (
	"context"
	"fmt"
	"strings"
	"time"

	"maille/node/egress/compose"
	"maille/proto/livekit"
)

// Images configures an output that periodically stores a video frame as a JPEG image.
type Images struct {
	Files         Files
	Prefix        string // file name prefix
	Interval      time.Duration
	Width, Height int
	Suffix        livekit.ImageFileSuffix
	// Before is the number of images that other nodes have already written.
	Before int
}

// images captures still images from a program.
type images struct {
	Images
	clock func(time.Duration) time.Time
	store *fileQueue
	next  time.Duration
	count int
	tag   string // ends the names of the images; "" or a takeoverTag

	// The fields below are owned by the store goroutine.
	info     livekit.ImagesInfo
	onUpdate func(*livekit.ImagesInfo)
	stored   []StoredImage
}

// StoredImage describes an image that the storage has accepted.
type StoredImage struct {
	Name, Location string
	Taken          time.Time
}

// maxListedImages limits the memory for the list of an output's images to about 20 MB. At the default interval it lasts
// for 11 days. Later images are stored, but not listed.
const maxListedImages = 100_000

// StoredImages returns the images that this node has stored. It must be called after Close.
func (c *Cast) StoredImages() (out []StoredImage) {
	for _, i := range c.images {
		out = append(out, i.stored...)
	}
	return out
}

// list adds an image to the stored ones. An image that overwrites the previous one replaces its entry.
func (i *images) list(image StoredImage) {
	if n := len(i.stored); n > 0 && i.stored[n-1].Name == image.Name {
		i.stored[n-1] = image
	} else if n < maxListedImages {
		i.stored = append(i.stored, image)
	}
}

func (i *images) nextName() string {
	suffix := fmt.Sprintf("%05d", i.Before+i.count)
	switch i.Suffix {
	case livekit.ImageFileSuffix_IMAGE_SUFFIX_NONE_OVERWRITE:
		return i.Prefix + ".jpeg"
	case livekit.ImageFileSuffix_IMAGE_SUFFIX_TIMESTAMP:
		suffix = strings.ReplaceAll(i.clock(i.next).UTC().Format("20060102150405.000"), ".", "")
	}
	return i.Prefix + "_" + suffix + i.tag + ".jpeg"
}

// capture extracts the images that are due during a clip, which has the given number of frames.
func (i *images) capture(ctx context.Context, path string, from, length time.Duration, frames int) error {
	for ; i.next < from+length; i.next += i.Interval {
		frame := min(int(((i.next-from)*time.Duration(frames)+length/2)/length), frames-1)
		data, err := compose.Still(ctx, path, frame, i.Width, i.Height)
		if err != nil {
			return err
		}
		name := i.nextName()
		i.count++
		taken := i.clock(i.next).UnixNano()
		if err := i.store.put(name, data, func(_ context.Context, location string) error {
			i.list(StoredImage{name, location, time.Unix(0, taken)})
			if i.info.FilenamePrefix, i.info.EndedAt = i.Prefix, taken; i.info.StartedAt == 0 {
				i.info.StartedAt = taken
			}
			i.info.ImageCount = int64(max(int(i.info.ImageCount), i.Before) + 1)
			i.onUpdate(&i.info)
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}
