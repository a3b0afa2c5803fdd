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
		if got := tt.now.outlived(file{Attachment: &meetpb.Attachment{Round: 1}, rooms: tt.sentIn}); got != tt.want {
			t.Errorf("%s: outlived is %v", name, got)
		}
	}
}

func TestExpired(t *testing.T) {
	for age, want := range map[time.Duration]bool{12 * time.Hour: false, 12*time.Hour + 1: true} {
		if got := expired(new(meetpb.Attachment), time.UnixMilli(0).Add(age)); got != want {
			t.Errorf("after %v, expired is %v", age, got)
		}
	}
}
