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
func (j *job) nameTime() time.Time {
	if j.file == 0 && j.record.AskedNs > 0 {
		return time.Unix(0, j.record.AskedNs)
	}
	return time.Unix(0, j.record.OriginNs)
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
	j.record.FileName = j.store.Name(j.storedName(j.plan.FileName(j.info, j.roomState.firstTrack(), j.nameTime(), extension)))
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

// storedName returns the name under which the job's store saves a file.
func (j *job) storedName(name string) string {
	if dir := j.plan.Subdirectory; dir != "" && j.plan.S3 == nil {
		return dir + path.Clean("/"+name)
	}
	return name
}
