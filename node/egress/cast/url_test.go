package cast

import (
	"errors"
	"slices"
	"testing"
)

func TestRemove(t *testing.T) {
	const long, one, two, a, b = "rtmp://h/app/abcdefghijkl", "rtmp://h/app/stream1", "rtmp://h/app/stream2", "srt://h:1?streamid=a", "srt://h:1?streamid=b"
	const either = "srt://h:1?streamid={...}"
	for _, tc := range []struct {
		removed, want []string
		err           error
	}{
		{[]string{long, b}, []string{one, two, a}, nil},
		{[]string{"rtmp://h/app/{abc...jkl}", "rtmp://h/app/{s...2}"}, []string{one, a, b}, nil},
		{[]string{"rtmp://h/app/{st...m2}"}, []string{long, one, a, b}, nil},
		{[]string{either, either}, []string{long, one, two}, nil},
		{[]string{either}, nil, ErrAmbiguous},
		{[]string{"srt://h:1?streamid=c"}, nil, ErrNoStream},
	} {
		got, err := Remove([]string{long, one, two, a, b}, tc.removed)
		if !slices.Equal(got, tc.want) || !errors.Is(err, tc.err) {
			t.Errorf("without %q: %q, %v", tc.removed, got, err)
		}
	}
}
