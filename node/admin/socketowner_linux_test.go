package admin

import (
	"net"
	"os"
	"testing"
)

// The kernel reports UID 0 for some closed sockets, so a client that sends a request and closes must have no owner.
func TestSocketOwner(t *testing.T) {
	for _, addr := range []string{"127.0.0.1:0", "[::1]:0"} {
		l, err := net.Listen("tcp", addr)
		if err != nil {
			t.Skip(err)
		}
		defer l.Close()
		for _, linger := range []int{-1, 0} { // close with FIN, and with RST
			client, err := net.Dial("tcp", l.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			server, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			defer server.Close()
			if uid, err := socketOwner(struct{ net.Conn }{server}); err != nil || int(uid) != os.Geteuid() {
				t.Errorf("%s: uid %d, %v", addr, uid, err)
			}
			_ = client.(*net.TCPConn).SetLinger(linger)
			_ = client.Close()
			_, _ = server.Read(make([]byte, 1)) // waits for the close
			if uid, err := socketOwner(server); err == nil {
				t.Errorf("%s, linger %d: a closed socket belongs to uid %d", addr, linger, uid)
			}
			if linger != 0 {
				continue
			}
			next, err := (&net.Dialer{LocalAddr: client.LocalAddr()}).Dial("tcp", l.Addr().String())
			if err != nil {
				continue // another process has taken the port
			}
			defer next.Close()
			if uid, err := socketOwner(server); err == nil {
				t.Errorf("%s: a reset connection belongs to uid %d, who reused its port", addr, uid)
			}
		}
	}
}
