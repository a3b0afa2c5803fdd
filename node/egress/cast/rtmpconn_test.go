package cast

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/bytecounter"
	"github.com/bluenviron/gortmplib/pkg/handshake"
	"github.com/bluenviron/gortmplib/pkg/message"

	"maille/bench/sim"
)

// The test server sends a command without arguments, as ffmpeg does. It rejects a wrong stream key and pings a client
// that has the right one.
func TestRTMPServer(t *testing.T) {
	for key, level := range map[string]string{"right": "status", "wrong": "error"} {
		synctest.Test(t, func(t *testing.T) {
			network := sim.New(1)
			defer network.Close()
			ln, err := network.Host("platform", "eu", "10.0.0.1").Listen("tcp", ":1935")
			if err != nil {
				t.Fatal(err)
			}
			defer ln.Close()
			pong := make(chan bool, 1)
			go func() {
				defer close(pong)
				conn, _ := ln.Accept()
				defer conn.Close()
				counted := bytecounter.NewReadWriter(conn)
				_, _, _ = handshake.DoServer(counted, false)
				server := message.NewReadWriter(counted, counted, false)
				say := func(name string, id int, arguments ...any) {
					_ = server.Write(&message.CommandAMF0{ChunkStreamID: 3, Name: name, CommandID: id, Arguments: arguments})
				}
				for m, err := server.Read(); err == nil; m, err = server.Read() {
					if _, ok := m.(*message.UserControlPingResponse); ok {
						pong <- true
					}
					switch c, ok := m.(*message.CommandAMF0); {
					case !ok:
					case c.Name == "FCPublish":
						say("onFCPublish", 0)
					case c.Name == "publish":
						say("onStatus", 0, nil, amf0.Object{{Key: "level", Value: level}, {Key: "code", Value: "BadName"}, {Key: "description", Value: key}})
						_ = server.Write(&message.UserControlPingRequest{})
					default:
						say("_result", c.CommandID, nil, 1.0)
					}
				}
			}()
			u, _ := parse("rtmp://10.0.0.1/live/" + key)
			c, err := dialRTMP(t.Context(), u, Config{Dial: network.Host("node", "eu", "10.0.0.2").DialContext})
			if answered := <-pong; answered != (key == "right") {
				t.Errorf("%s key: the ping was answered: %v; %v", key, answered, err)
			}
			if err == nil {
				r := &rtmp{conn: c}
				if err := r.start(unit{}); err != nil {
					t.Fatal(err)
				}
				timeout := time.AfterFunc(time.Second, c.close)
				if _ = r.w.Wait(); !timeout.Stop() {
					t.Error("the library reads from the connection too")
				}
				c.close()
			} else if text := err.Error(); !strings.Contains(text, "BadName") || strings.Contains(text, key) {
				t.Errorf("%s key: %v", key, err)
			}
		})
	}
}
