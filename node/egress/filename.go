package egress

import (
	"cmp"
	"path"
	"path/filepath"
	"time"

	"maille/node/egress/file"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// nameTime returns the value of the time placeholders in the name of the job's file. For the first file it is the time of
// the request, so that the name is known from the start.
func (j *job) nameTime(rec *meshpb.Recording, originNs int64) time.Time {
	if j.file == 0 && rec.AskedNs > 0 {
		return time.Unix(0, rec.AskedNs)
	}
	return time.Unix(0, originNs)
}

// fileName returns the name to pass to the job's store for a file.
func (j *job) fileName(info *livekit.EgressInfo, at time.Time, extension string) string {
	name := j.plan.FileName(info, j.roomState.firstTrack(), at, extension)
	if dir := j.plan.Subdirectory; dir != "" && j.plan.S3 == nil {
		return dir + path.Clean("/"+name)
	}
	return name
}

// nameFile stores the expected name of the job's file in its record. The name follows the tracks that are published until
// the recording is announced as active.
func (j *job) nameFile() {
	announced := j.info.Status != livekit.EgressStatus_EGRESS_STARTING && !j.record.Unannounced
	if !j.plan.File || announced && j.record.FileName != "" || j.file > 0 && j.record.OriginNs == 0 {
		return
	}
	extension, tracks := j.plan.Format(), j.roomState.tracks()
	if _, converted := j.plan.Converts(tracks, checkFFmpeg); !converted {
		extension = string(file.KindFor(j.plan.Kind(), tracks))
	}
	j.record.FileName = j.output.Name(j.fileName(j.info, j.nameTime(j.record, j.record.OriginNs), extension))
}

// showFileName adds the expected name of the unfinished file to a copy of a recording's info. The stored info must not
// have it: every release takes a name there to mean that the file exists and its chunks can be deleted.
func showFileName(rec *meshpb.Recording, info *livekit.EgressInfo) {
	if rec.FileName == "" || ended(info) {
		return
	}
	if rec.OriginNs == 0 || len(info.FileResults) == 0 {
		info.FileResults = append(info.FileResults, new(livekit.FileInfo))
	}
	f := info.FileResults[len(info.FileResults)-1]
	f.Filename = cmp.Or(f.Filename, rec.FileName)
	if info.Result == nil && len(info.StreamResults)+len(info.SegmentResults)+len(info.ImageResults) == 0 {
		info.Result = &livekit.EgressInfo_File{File: f} // for legacy clients
	}
}

// directory returns the local directory for the job's segments and images.
func (j *job) directory() string { return filepath.Join(j.workspace.dir, j.plan.Subdirectory) }
