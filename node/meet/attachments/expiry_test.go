package attachments

import (
	"testing"
	"time"

	meetpb "maille/proto/meet"
)

func TestOutlived(t *testing.T) {
	m, first := &meetpb.Meeting{Round: 1}, []string{"main", "group"}
	for name, tt := range map[string]struct {
		sentIn []string
		now    meetingState
		want   bool
	}{
		"running":                 {first, meetingState{m, first, true}, false},
		"only a group is left":    {first, meetingState{m, []string{"group"}, true}, false},
		"closed":                  {first, meetingState{m, nil, true}, true},
		"the next meeting":        {first, meetingState{m, []string{"later"}, true}, true},
		"ended":                   {first, meetingState{&meetpb.Meeting{Round: 2}, first, true}, true},
		"deleted":                 {first, meetingState{nil, first, true}, true},
		"opened without a quorum": {nil, meetingState{m, nil, false}, false},
		"recorded late":           {nil, meetingState{m, first, true}, false},
		"never recorded":          {nil, meetingState{m, nil, true}, true},
	} {
		if got := tt.now.outlived(&meetpb.Attachment{Round: 1, Rooms: tt.sentIn}); got != tt.want {
			t.Errorf("%s: outlived is %v", name, got)
		}
	}
}

func TestExpired(t *testing.T) {
	for name, tt := range map[string]struct {
		a         *meetpb.Attachment
		idle, age time.Duration
		want      bool
	}{
		"complete":  {&meetpb.Attachment{Size: 2, Stored: 2}, time.Hour, 12 * time.Hour, false},
		"too old":   {&meetpb.Attachment{Size: 2, Stored: 2}, 0, 12*time.Hour + 1, true},
		"slow":      {&meetpb.Attachment{Size: 2, Stored: 1}, 5 * time.Minute, time.Hour, false},
		"abandoned": {&meetpb.Attachment{Size: 2, Stored: 1}, 5*time.Minute + 1, time.Hour, true},
		"deleted":   {&meetpb.Attachment{Size: 2, Deleted: true}, time.Hour, time.Hour, false},
	} {
		if got := expired(tt.a, tt.idle, time.UnixMilli(0).Add(tt.age)); got != tt.want {
			t.Errorf("%s: expired is %v", name, got)
		}
	}
}
