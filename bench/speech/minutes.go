package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"maille/node/files"
)

var minutesLayout = regexp.MustCompile(`(?s)^# Minutes – \S.*\*\*Participants:\*\* \S.*` +
	`\n\n> Machine-written.*## Summary\n\n\S.*## Decisions.*## Actions`)

// minutes holds a short meeting, and checks the layout of its minutes. The test model is too small to judge their content.
func (r *rig) minutes(ctx context.Context) error {
	sentences, err := loadSentences("en", 2)
	if err != nil {
		return err
	}
	room := fmt.Sprint("meeting-", time.Now().Unix()) // earlier runs leave their files
	p, err := join(ctx, room, 0, nil)
	if err != nil {
		return err
	}
	defer p.Close()
	id, err := p.transcribe(ctx, `{"language":"en","minutes":true}`)
	if err != nil {
		return err
	}
	for _, s := range sentences {
		if _, _, err := r.say(ctx, p, p, s); err != nil {
			return err
		}
	}
	if _, err := dispatch(ctx, "DeleteDispatch", map[string]string{"room": room, "dispatch_id": id}); err != nil {
		return err
	}
	var found []string
	if err := poll(ctx, "the minutes", func() bool {
		found, _ = filepath.Glob(filepath.Join(r.out, files.Dir(room), "*minutes*.md"))
		return len(found) > 0
	}); err != nil {
		return err
	}
	document, err := os.ReadFile(found[0])
	fmt.Printf("%s\n\n%s", found[0], document)
	if err == nil && !minutesLayout.Match(document) {
		err = errors.New("the minutes lack the title, the participants, the notice or a section")
	}
	return err
}
