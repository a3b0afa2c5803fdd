package plan

import (
	"cmp"

	"maille/proto/livekit"
)

// parseUnified parses a StartEgressRequest, which newer clients use for every kind of recording.
func (p *Plan) parseUnified(r *livekit.StartEgressRequest) error {
	switch s := r.Source.(type) {
	case *livekit.StartEgressRequest_Template:
		p.AudioOnly, p.VideoOnly, p.layout = s.Template.AudioOnly, s.Template.VideoOnly, s.Template.Layout
	case *livekit.StartEgressRequest_Media:
		if err := p.parseMedia(s.Media); err != nil {
			return err
		}
	default:
		return invalid("template or media is missing")
	}
	var fileType livekit.EncodedFileType
	for _, out := range r.Outputs {
		to := out.Storage
		if to == nil {
			to = r.Storage
		}
		local := to.GetProvider() == nil
		var err error
		switch o := out.Config.(type) {
		case *livekit.Output_File:
			if p.File {
				return invalid("a recording can have only one file output")
			}
			p.File, p.Path, p.S3, p.NoManifest, fileType = true, o.File.Filepath, to.GetS3(), o.File.DisableManifest, o.File.FileType
			err = checkStorage(p.S3, local, p.Path)
		case *livekit.Output_Stream:
			err = p.Live.addStream(o.Stream)
		case *livekit.Output_Segments:
			err = p.Live.addSegments(o.Segments, cmp.Or(to.GetS3(), o.Segments.GetS3()), local && o.Segments.Output == nil)
		case *livekit.Output_Images:
			err = p.Live.addImages(o.Images, cmp.Or(to.GetS3(), o.Images.GetS3()), local && o.Images.Output == nil)
		}
		if err != nil {
			return err
		}
	}
	return p.parseEncoding(fileType, r)
}
