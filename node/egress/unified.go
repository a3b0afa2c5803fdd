package egress

import (
	"cmp"

	"maille/proto/livekit"
)

// parseUnified parses a StartEgressRequest, which newer clients use for every kind of recording.
func (p *plan) parseUnified(r *livekit.StartEgressRequest) error {
	switch s := r.Source.(type) {
	case *livekit.StartEgressRequest_Template:
		p.audioOnly, p.videoOnly, p.layout = s.Template.AudioOnly, s.Template.VideoOnly, s.Template.Layout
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
			if p.file {
				return invalid("a recording can have only one file output")
			}
			p.file, p.path, p.s3, p.noManifest, fileType = true, o.File.Filepath, to.GetS3(), o.File.DisableManifest, o.File.FileType
			err = checkStorage(p.s3, local, p.path)
		case *livekit.Output_Stream:
			err = p.live.addStream(o.Stream)
		case *livekit.Output_Segments:
			err = p.live.addSegments(o.Segments, cmp.Or(to.GetS3(), o.Segments.GetS3()), local && o.Segments.Output == nil)
		case *livekit.Output_Images:
			err = p.live.addImages(o.Images, cmp.Or(to.GetS3(), o.Images.GetS3()), local && o.Images.Output == nil)
		}
		if err != nil {
			return err
		}
	}
	return p.parseEncoding(fileType, r)
}
