package main

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"
)

// roomExists is the VideoRoom error that all but the first participant get when they create the room.
const roomExists = 427

type object = map[string]any

// event is a message from Janus.
type event struct {
	Janus      string
	Data       struct{ ID uint64 }
	Error      struct{ Reason string }
	Jsep       struct{ Type, SDP string }
	Plugindata struct {
		Data struct {
			Error      string
			ErrorCode  int `json:"error_code"`
			Started    string
			Publishers []struct {
				ID      string
				Streams []struct{ Type, Mid string }
			}
		}
	}
}

// session is a Janus session. It ends with its WebSocket.
type session struct {
	ws *websocket.Conn
	id uint64
}

func (s *session) send(ctx context.Context, handle uint64, request object) error {
	request["transaction"] = "bench"
	if s.id != 0 {
		request["session_id"] = s.id
	}
	if handle != 0 {
		request["handle_id"] = handle
	}
	b, err := json.Marshal(request) // Janus rejects the newline that wsjson appends
	if err != nil {
		return err
	}
	return s.ws.Write(ctx, websocket.MessageText, b)
}

// message sends a request to the plugin. jsep may be nil.
func (s *session) message(ctx context.Context, handle uint64, body, jsep object) error {
	request := object{"janus": "message", "body": body}
	if jsep != nil {
		request["jsep"] = jsep
	}
	return s.send(ctx, handle, request)
}

func (s *session) read(ctx context.Context) (e event, err error) {
	err = wsjson.Read(ctx, s.ws, &e)
	if plugin := e.Plugindata.Data; e.Janus == "error" || plugin.ErrorCode != 0 && plugin.ErrorCode != roomExists {
		err = fmt.Errorf("janus: %s%s", e.Error.Reason, plugin.Error)
	}
	return e, err
}

// call sends a request, and returns the ID that Janus has assigned. It takes the next message for the response, so it
// must run before Janus starts to send events.
func (s *session) call(ctx context.Context, handle uint64, request object) (uint64, error) {
	if err := s.send(ctx, handle, request); err != nil {
		return 0, err
	}
	e, err := s.read(ctx)
	return e.Data.ID, err
}
