package asr

import (
	"io"
	"net/http"
	"slices"
	"testing"
)

func TestJoinedUtterancesGetTheirOwnWords(t *testing.T) {
	for name, c := range map[string]struct {
		response string
		want     []string
	}{
		"by timestamps": {
			`{"text":"un deux trois quatre cinq six sept","segments":[
			{"start":0,"end":1,"text":"un deux trois quatre cinq"},
			{"start":4.3,"end":5.2,"text":"six sept"}]}`,
			[]string{"un deux trois quatre cinq", "", "six sept"},
		},
		"by sentences": {
			`{"text":"Oui, bien sûr. Le budget de l'année est voté. Merci à tous."}`,
			[]string{"Oui, bien sûr.", "Le budget de l'année est voté.", "Merci à tous."},
		},
		"nothing": {`{"text":""}`, []string{"", "", ""}},
	} {
		j := Join([][]int16{make([]int16, whisperRate), make([]int16, 2*whisperRate), make([]int16, whisperRate)},
			whisperRate)
		client := connect(t, Options{}, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, c.response) })
		result, err := client.Transcribe(t.Context(), Request{Audio: Whole(j.PCM)})
		var got []string
		for _, part := range j.Split(result) {
			got = append(got, part.Text())
		}
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}
