package meet

import (
	"path"
	"testing"

	"maille/node/files"
	"maille/node/meet/directory"
	filespb "maille/proto/files"
)

func TestSharedLink(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m, _ := f.hostMeeting()
		f.base += "/" + m.ID
		for _, kind := range []filespb.Kind{filespb.Kind_MINUTES, filespb.Kind_TRANSCRIPT} {
			if _, _, err := f.opts.Files.Write(t.Context(), files.Draft{Room: directory.RoomName(m.ID), Group: "a", Kind: kind, Extension: "json"}, []byte("{}")); err != nil {
				t.Fatal(err)
			}
		}
		const minutes = `{"items":["a-minutes"]}`
		share := func() (key string) {
			f.expect("", "user=host", "POST /shares", minutes)
			return path.Base(f.expect("", "user=host", "GET /files", "").Shares[0].Path)
		}
		f.expect("forbidden", "Bearer "+f.expect("", "", "POST /join", joinBody(m)).Pass, "POST /shares", minutes)
		f.expect("not_found", "user=host", "POST /shares", `{"items":["b-minutes"]}`)

		draft := files.Draft{Room: directory.RoomName(m.ID), Group: "c", Kind: filespb.Kind_MINUTES, Extension: "json"}
		if err := f.opts.Files.Mark(draft, filespb.State_PENDING); err != nil {
			t.Fatal(err)
		}
		f.expect("not_finished", "user=host", "POST /shares", `{"items":["c-minutes"]}`)
		key := share()
		f.expect("", "user=host", "POST /shares", `{"items":["a-minutes","c-minutes"]}`)
		if _, _, err := f.opts.Files.Write(t.Context(), draft, []byte("{}")); err != nil {
			t.Fatal(err)
		}
		f.expect("not_found", "", "GET /shared/"+key+"/c-minutes.json", "")
		if items := f.expect("", "", "GET /shared/"+key, "").Items; len(items) != 1 || share() != key {
			t.Errorf("shared %+v, or a retry has changed the link", items)
		}
		f.expect("", "", "GET /shared/"+key+"/a-minutes.json", "")
		f.expect("not_found", "", "GET /shared/"+key+"/a-transcript.json", "")
		f.expect("not_found", "", "GET /shared/"+path.Base(m.Path), "")
		f.expect("not_found", "", "POST /open", `{"link":"`+key+`"}`)

		f.expect("", "user=host", "DELETE /shares/a-minutes", "")
		share()
		f.expect("not_found", "", "GET /shared/"+key+"/a-minutes.json", "")
	})
}

func TestEachLinkHasItsChosenFiles(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m, _ := f.hostMeeting()
		f.base += "/" + m.ID
		for _, kind := range []filespb.Kind{filespb.Kind_MINUTES, filespb.Kind_TRANSCRIPT} {
			if _, _, err := f.opts.Files.Write(t.Context(), files.Draft{Room: directory.RoomName(m.ID), Group: "a", Kind: kind, Extension: "json"}, []byte("{}")); err != nil {
				t.Fatal(err)
			}
		}
		share := func(code, body string) { f.expect(code, "user=host", "POST /shares", body) }
		share("", `{"id":"council","files":["a-minutes","a-transcript"]}`)
		share("", `{"id":"public","files":["a-minutes"]}`)
		share("", `{"id":"public","files":["a-minutes"]}`) // a retry
		share("invalid", `{"id":"a/b","files":["a-minutes"]}`)
		links := f.expect("", "user=host", "GET /files", "").Shares
		council, public := "GET /shared/"+path.Base(links[0].Path), "GET /shared/"+path.Base(links[1].Path)
		f.expect("", "", council+"/a-transcript.json", "")
		f.expect("not_found", "", public+"/a-transcript.json", "")

		const both = `"seen":["a-minutes","a-transcript"]`
		share("", `{"id":"council","files":["a-minutes"],`+both+`}`)
		share("share_changed", `{"id":"council","files":["a-transcript"],`+both+`}`)
		f.expect("not_found", "", council+"/a-transcript.json", "")
		share("", `{"items":["council","a-minutes","a-transcript"]}`) // from the page of v1.4.0
		f.expect("", "", council+"/a-transcript.json", "")

		f.expect("", "user=host", "DELETE /shares/council", "")
		share("share_changed", `{"id":"council","files":["a-minutes"],`+both+`}`)
		f.expect("", "", public+"/a-minutes.json", "")
	})
}
