package recordings

import (
	"bytes"
	"context"
	"io"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/document"
	"maille/node/files"
	"maille/node/meet/directory"
	"maille/node/meet/webapi"
	"maille/node/minutes/drafting"
	"maille/node/transcripts/transcript"
	filespb "maille/proto/files"
)

const (
	// documentLimit is how many documents a node holds in memory for hosts, and as many for readers. The largest takes
	// about 100 MB.
	documentLimit = 2
	// documentTimeout limits the wait for a turn and for the storage.
	documentTimeout = 30 * time.Second
)

// text is a stored transcript or set of minutes. One of the two is nil.
type text struct {
	file       *filespb.File // in JSON
	transcript *transcript.Document
	minutes    *drafting.Minutes
}

// draftOf describes the JSON file of an edition.
func draftOf(f *filespb.File, e files.Edition) files.Draft {
	return files.Draft{
		Room: f.Room, Group: e.Of(f.Group), Kind: f.Kind, Extension: "json", Regions: f.Regions,
		Started: time.Unix(0, f.StartedNs), Duration: time.Duration(f.DurationNs),
	}
}

// withText calls use with the document in a JSON file.
func (s *Routes) withText(ctx context.Context, f *filespb.File, who Readers,
	use func(context.Context, text) error,
) error {
	ctx, cancel := context.WithTimeout(ctx, documentTimeout)
	defer cancel()
	select {
	case s.documents[who] <- struct{}{}:
		defer func() { <-s.documents[who] }()
	case <-ctx.Done():
		return status.Error(codes.Unavailable, "too many documents are being prepared; retry later")
	}
	data, err := s.Files.ReadFile(ctx, f)
	if err != nil {
		return err
	}
	t := text{file: f}
	if f.Kind == filespb.Kind_MINUTES {
		t.minutes, err = drafting.Parse(data)
	} else {
		t.transcript, err = transcript.Parse(data)
	}
	if err != nil {
		return err
	}
	return use(ctx, t)
}

func (t text) layout(m document.Meeting) *document.Document {
	if t.minutes != nil {
		return t.minutes.Layout(m)
	}
	return t.transcript.Layout(m)
}

// store writes an edition. The JSON file comes last, because it marks the edition's version.
func (s *Routes) store(ctx context.Context, t text, d files.Draft) error {
	write := func(extension string, data []byte) error {
		d.Extension = extension
		_, _, err := s.Files.Write(ctx, d, data)
		return err
	}
	if err := write("md", t.layout(s.Describe(t.file.Room, time.Unix(0, t.file.StartedNs))).Markdown()); err != nil {
		return err
	}
	if t.minutes != nil {
		return write("json", t.minutes.JSON())
	}
	if err := write("vtt", t.transcript.WebVTT()); err != nil {
		return err
	}
	return write("json", t.transcript.JSON())
}

// Describe returns the title of a room's meeting, and a time in the zone of its invitation, or else in this node's.
func (s *Routes) Describe(room string, started time.Time) document.Meeting {
	id, ok := directory.MeetingID(room)
	if !ok {
		return document.Meeting{Title: room, Started: started.Local()}
	}
	m := s.API.Directory.Get(id)
	return document.Meeting{Title: m.GetTitle(), Started: inZone(started.Local(), m.GetSchedule().GetZone())}
}

// inZone leaves the time unchanged unless zone is an IANA name.
func inZone(t time.Time, zone string) time.Time {
	const zoneLimit = 64
	location, err := time.LoadLocation(zone[:min(len(zone), zoneLimit)])
	if err != nil || zone == "" {
		return t
	}
	return t.In(location)
}

// export sends an item as a word processor's document, in the time zone of the parameter "zone".
func (s *Routes) export(c *webapi.Call, item string, who Readers) error {
	f, err := s.Files.Get(c.Room, item+".json")
	if err != nil {
		return err
	}
	return s.Recordings.send(c, f, "odt", who, func() (io.ReadSeeker, error) {
		var odt []byte
		err := s.withText(c.Ctx, f, who, func(_ context.Context, t text) error {
			m := s.Describe(c.Room, time.Unix(0, f.StartedNs))
			m.Started = inZone(m.Started, c.R.URL.Query().Get("zone"))
			odt = t.layout(m).ODT()
			return nil
		})
		return bytes.NewReader(odt), err
	})
}
