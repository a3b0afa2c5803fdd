package egress

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// infoOf decodes the EgressInfo of a record. It returns nil if rec is nil or malformed.
func infoOf(rec *meshpb.Recording) *livekit.EgressInfo {
	info := new(livekit.EgressInfo)
	if rec == nil || proto.Unmarshal(rec.Info, info) != nil {
		return nil
	}
	return info
}

func ended(info *livekit.EgressInfo) bool { return info.Status >= livekit.EgressStatus_EGRESS_COMPLETE }

// currentFile returns the index in info.FileResults of the file being recorded. The entry does not exist until the
// recording starts.
func currentFile(rec *meshpb.Recording, info *livekit.EgressInfo) int {
	if rec.OriginNs == 0 {
		return len(info.FileResults)
	}
	return max(len(info.FileResults)-1, 0)
}

// onlyOn returns the node whose disk holds the only copy of some of a file's chunks, or "" if there is no such node.
func onlyOn(rec *meshpb.Recording, file int) string {
	if file >= len(rec.GetOnlyOn()) {
		return ""
	}
	return rec.OnlyOn[file]
}

// inBucket reports whether a node has recorded that the bucket accepts a file's chunks.
func inBucket(rec *meshpb.Recording, file int) bool {
	return file < len(rec.GetOnlyOn()) && rec.OnlyOn[file] == ""
}

// missingFile reports whether a recording lacks a file that some node may still produce.
func missingFile(info *livekit.EgressInfo) bool {
	return slices.ContainsFunc(info.FileResults, func(f *livekit.FileInfo) bool { return f.Filename == "" })
}
