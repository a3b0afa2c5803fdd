package integration

import (
	"archive/zip"
	"bytes"
	"image"
	"io"
	"io/fs"
	"math"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"maille/node/egress/graphics"
	"maille/proto/livekit"
)

// This file searches what outlasts the meeting of TestClosedMeeting, and can reach anyone: the frames of its recording
// and of its live stream, its documents, and the nodes' disks.

// The composite has one small frame per second and long segments, because ffmpeg runs in real time.
const (
	frameWidth, frameHeight = 320, 180
	segmentSeconds          = 20
)

// Only tiles are brighter than backgroundLuma, and only letters are brighter than textLuma.
const backgroundLuma, textLuma = 30, 190

// stageNote says whom the model had on stage during an observation.
type stageNote struct {
	from, until time.Time
	names       []string // sorted
	paused      bool     // by a closed session
}

// shown returns the names in the frames of an egress that has a live output.
func (s stageNote) shown() []string {
	if s.paused {
		return nil
	}
	return s.names
}

// resumeTimeout is longer than a stream takes to continue after a pause.
const resumeTimeout = 8 * time.Second

func (j *jury) paused() bool {
	return slices.ContainsFunc(j.closings, func(cause string) bool { return !slices.Contains(j.consented, cause) })
}

// followClosedSession updates the model of the stream after a step. The owner continues a third of the pauses.
func (j *jury) followClosedSession() {
	wasPaused := j.paused()
	j.closings = nil
	causes := map[string]bool{"lock": j.locked, callerName: j.caller.out == "held"}
	for _, a := range j.people {
		causes[a.name] = a.out == "held"
	}
	for cause, applies := range causes {
		if applies {
			j.closings = append(j.closings, cause)
		}
	}
	j.consented = slices.DeleteFunc(j.consented, func(cause string) bool { return !causes[cause] })
	switch {
	case !j.captured:
	case j.paused() && wasPaused && j.choices.IntN(3) == 0:
		j.continueStream()
	case !j.paused() && wasPaused:
		time.Sleep(resumeTimeout)
	}
}

func (j *jury) continueStream() {
	j.t.Log("the stream continues")
	j.chair.act("stream/continue", nil)
	j.consented = slices.Clone(j.closings)
	time.Sleep(resumeTimeout)
}

func (j *jury) noteStage(from time.Time) {
	names := []string{j.chair.name}
	for _, a := range j.people {
		if j.onStage(&a.juror) {
			names = append(names, a.name)
		}
	}
	if j.caller.inside != nil && j.maySpeak(&j.caller) {
		names = append(names, callerName)
	}
	slices.Sort(names)
	j.stages = append(j.stages, stageNote{from, time.Now(), names, j.paused()})
}

func (j *jury) room() string { return j.chair.Join().Room.Name }

// startCapture leaves out the audio, whose live encoder would stop the virtual clock.
func (j *jury) startCapture() {
	if !j.captured {
		return
	}
	if j.paused() { // otherwise the files could stay empty
		j.continueStream()
	}
	j.noteStage(time.Now())
	started := new(livekit.EgressInfo)
	j.recorder("paris").do("Egress/StartRoomCompositeEgress", &livekit.RoomCompositeEgressRequest{
		RoomName: j.room(), VideoOnly: true,
		Options: &livekit.RoomCompositeEgressRequest_Advanced{Advanced: &livekit.EncodingOptions{
			Width: frameWidth, Height: frameHeight, Framerate: 1, KeyFrameInterval: segmentSeconds,
		}},
		FileOutputs: []*livekit.EncodedFileOutput{{Filepath: "{time}/recording.mp4"}},
		SegmentOutputs: []*livekit.SegmentedFileOutput{
			{FilenamePrefix: "{time}/live", PlaylistName: "{time}/live.m3u8", SegmentDuration: segmentSeconds},
		},
	}, started)
	j.egress = started.EgressId
	time.Sleep(propagation)
}

// searchCapture stops the recording and the stream, and compares the names in each of their frames with the model.
func (j *jury) searchCapture() {
	if !j.captured {
		return
	}
	api := j.recorder("paris")
	file := api.finish(1, j.egress)[0]
	stream := api.recording(j.egress).SegmentResults[0]
	read := make(map[string][]string) // by frame; most frames repeat
	for _, location := range []string{file.Location, stream.PlaylistLocation} {
		frames, err := exec.Command("ffmpeg", "-v", "error", "-threads", "1", "-i", location,
			"-r", "1", "-f", "rawvideo", "-pix_fmt", "gray", "-").Output()
		check(j.t, err)
		at := time.Unix(0, file.StartedAt)
		for frame := range slices.Chunk(frames, frameWidth*frameHeight) {
			quantise(frame)
			if read[string(frame)] == nil {
				read[string(frame)] = j.namesIn(frame)
			}
			j.checkFrame(path.Base(location), at, read[string(frame)])
			at = at.Add(time.Second)
		}
		if missing := time.Unix(0, file.EndedAt).Sub(at); missing > 2*time.Second {
			j.t.Errorf("%s lacks its last %v", path.Base(location), missing)
		}
	}
}

// checkFrame takes the start of the second that a frame covers. During an observation, the frame must show the whole
// stage. Between two, it may show those of either.
func (j *jury) checkFrame(file string, at time.Time, names []string) {
	var allowed []string
	for _, s := range j.stages {
		if !s.from.After(at) {
			allowed = nil
		}
		allowed = append(allowed, s.shown()...)
		if s.until.Sub(at) < 3*time.Second/2 { // the compositor dates a change back by up to 500 ms
			continue
		}
		if !s.from.After(at) && !slices.Equal(names, s.shown()) {
			j.t.Errorf("%s shows %q at %s, want %q", file, names, at.Format(time.TimeOnly), s.shown())
		}
		break
	}
	for _, name := range names {
		if !slices.Contains(allowed, name) {
			j.t.Errorf("%s shows %s at %s", file, name, at.Format(time.TimeOnly))
		}
	}
}

// quantise removes the encoder's noise.
func quantise(frame []byte) {
	for i, luma := range frame {
		switch {
		case luma > textLuma:
			frame[i] = math.MaxUint8
		case luma > backgroundLuma:
			frame[i] = textLuma
		default:
			frame[i] = 0
		}
	}
}

// namesIn reads a greyscale frame: it gives each tile the name whose drawing differs least from it.
func (j *jury) namesIn(frame []byte) (names []string) {
	candidates := []string{j.chair.name, callerName}
	for _, a := range j.people {
		candidates = append(candidates, a.name)
	}
	painter := graphics.NewPainter(nil)
	for _, tile := range tilesIn(frame) {
		best, least := "", math.MaxInt
		for _, name := range candidates {
			for _, muted := range []bool{false, true} {
				drawn := painter.Placeholder(graphics.Tile{
					Width: tile.Dx(), Height: tile.Dy(), Name: name, Muted: muted,
				})
				differences := 0
				for i := range tile.Dx() * tile.Dy() {
					luma := frame[(tile.Min.Y+i/tile.Dx())*frameWidth+tile.Min.X+i%tile.Dx()]
					if (luma > textLuma) != (drawn.Pix[4*i+1] > textLuma) {
						differences++
					}
				}
				if differences < least {
					best, least = name, differences
				}
			}
		}
		names = append(names, best)
	}
	slices.Sort(names)
	return names
}

// tilesIn returns the rectangles that are brighter than the background. Their coordinates are even.
func tilesIn(frame []byte) (tiles []image.Rectangle) {
	bright := func(x, y int) bool { return frame[y*frameWidth+x] > backgroundLuma }
	for y := 0; y < frameHeight; y += 2 {
		for x := 0; x < frameWidth; x += 2 {
			if !bright(x, y) || slices.ContainsFunc(tiles, image.Pt(x, y).In) {
				continue
			}
			tile := image.Rect(x, y, x, y)
			for bright(tile.Max.X, y) {
				tile.Max.X += 2
			}
			for bright(x, tile.Max.Y) {
				tile.Max.Y += 2
			}
			tiles = append(tiles, tile)
		}
	}
	return tiles
}

// searchDocuments ends the transcription, and reads all transcripts and minutes in every format. They must have all
// that was spoken, no chat, and nobody who has never been on stage. The same holds for the language model's prompts.
func (j *jury) searchDocuments() {
	if !j.transcribed {
		return
	}
	j.chair.act("transcription", object{"on": false})
	time.Sleep(10 * time.Second)
	_, _, prompts := j.speech.received()
	texts := map[string]string{"the prompts": strings.Join(prompts, "\n")}
	for _, item := range j.chair.expect("", "GET files", nil).Items {
		var names []string
		for _, format := range item.Formats {
			names = append(names, path.Base(format.URL))
		}
		stem := strings.TrimSuffix(names[0], path.Ext(names[0]))
		for _, name := range append(names, stem+".odt") {
			status, body := j.download("lyon", name)
			if status != http.StatusOK {
				j.t.Errorf("%s: %d %s", name, status, body)
			}
			texts[path.Ext(name)] += j.unzip(body)
		}
	}
	if strings.Contains(texts["the prompts"], motion) || strings.Contains(texts[".md"], motion) == j.limited {
		j.t.Errorf("the vote must be in the minutes, but not in the prompts:\n%s", texts[".md"])
	}
	for format, text := range texts {
		if strings.Contains(text, groupMotion) {
			j.t.Errorf("%s has the vote of a group", format)
		}
		found := slices.Compact(slices.Sorted(slices.Values(markerPattern.FindAllString(text, -1))))
		wantLines(j.t, "the markers in "+format, found, slices.Sorted(slices.Values(j.spoken))...)
		for _, a := range j.people {
			appeared := slices.ContainsFunc(j.stages, func(s stageNote) bool {
				return slices.Contains(s.names, a.name)
			})
			if !appeared && strings.Contains(text, a.name) {
				j.t.Errorf("%s is named in %s", a.name, format)
			}
		}
	}
}

// download reads one of the meeting's files as its owner.
func (j *jury) download(node, name string) (status int, body []byte) {
	url := "http://" + j.Nodes[node].Host.IP().String() + ":7880/m/api/meetings/" + j.chair.id + "/files/" + name
	r, err := http.NewRequest(http.MethodGet, url, nil)
	check(j.t, err)
	r.Header.Set("Authorization", "Bearer "+j.chair.pass)
	res, err := j.httpTransport(node).RoundTrip(r)
	check(j.t, err)
	defer res.Body.Close()
	body, err = io.ReadAll(res.Body)
	check(j.t, err)
	return res.StatusCode, body
}

// unzip returns the text of a file, or of all files in it if it is an archive.
func (j *jury) unzip(data []byte) string {
	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return string(data)
	}
	var all []byte
	for _, f := range archive.File {
		content, err := fs.ReadFile(archive, f.Name)
		check(j.t, err)
		all = append(all, content...)
	}
	return string(all)
}

// searchDisks allows only a transcribed meeting's speech, and messages in the chat's directory, within the room's regions.
func (j *jury) searchDisks() {
	for name, m := range j.Nodes {
		var allowed []string
		inside := !j.limited || name != "brest"
		if j.transcribed && inside {
			allowed = j.spoken
		}
		_ = filepath.WalkDir(m.options.Config.DataDir, func(file string, _ fs.DirEntry, _ error) error {
			data, _ := os.ReadFile(file) // fails for directories
			isChat := inside && filepath.Dir(file) == filepath.Join(m.options.Config.DataDir, "chat")
			for _, marker := range markerPattern.FindAllString(string(data), -1) {
				if isChat && slices.Contains(j.spoken, marker) || !isChat && !slices.Contains(allowed, marker) {
					j.t.Errorf("%s has %s in %s", name, marker, filepath.Base(file))
				}
			}
			return nil
		})
	}
}
