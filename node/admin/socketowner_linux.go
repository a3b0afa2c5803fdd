package admin

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"golang.org/x/sys/unix"
)

// socketID is struct inet_diag_sockid of sock_diag(7). Ports and addresses are in network byte order.
type socketID struct {
	SrcPort, DstPort [2]byte
	Src, Dst         [16]byte
	Interface        uint32
	Cookie           [2]uint32
}

// diagRequest is a netlink header followed by struct inet_diag_req_v2.
type diagRequest struct {
	Header                 unix.NlMsghdr
	Family, Protocol, _, _ uint8
	States                 uint32
	ID                     socketID
}

// diagResponse is a netlink header followed by struct inet_diag_msg.
type diagResponse struct {
	Header         unix.NlMsghdr
	_, State, _, _ uint8
	ID             socketID
	_, _, _        uint32
	UID, Inode     uint32
}

var errNotConnected = errors.New("the client's socket is closed, or is not on this machine")

// socketOwner returns the user who created the socket at the other end of a TCP connection within this machine.
// conn can be a wrapper, as in maille dev.
func socketOwner(conn net.Conn) (uid uint32, err error) {
	remote, remoteOK := conn.RemoteAddr().(*net.TCPAddr)
	local, localOK := conn.LocalAddr().(*net.TCPAddr)
	if !remoteOK || !localOK {
		return 0, errNotConnected
	}
	peer, err := lookupSocket(remote.AddrPort(), local.AddrPort())
	if err != nil {
		return 0, err
	}
	// A socket that its process has closed has no inode and can report UID 0. If there is no connected socket, the
	// kernel returns one that listens on the same port.
	if peer.State != unix.BPF_TCP_ESTABLISHED || peer.Inode == 0 {
		return 0, errNotConnected
	}
	// Another user's connection can reuse the addresses only after this one was reset, which makes an empty write fail.
	if _, err := conn.Write(nil); err != nil {
		return 0, errNotConnected
	}
	return peer.UID, nil
}

// lookupSocket asks the kernel for one TCP socket. Reading /proc/net/tcp instead would list every client of the node.
func lookupSocket(src, dst netip.AddrPort) (res diagResponse, err error) {
	req := diagRequest{Family: unix.AF_INET6, Protocol: unix.IPPROTO_TCP, States: 1 << unix.BPF_TCP_ESTABLISHED}
	req.Header = unix.NlMsghdr{Len: uint32(binary.Size(req)), Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST}
	if src.Addr().Unmap().Is4() {
		req.Family = unix.AF_INET
	}
	binary.BigEndian.PutUint16(req.ID.SrcPort[:], src.Port())
	binary.BigEndian.PutUint16(req.ID.DstPort[:], dst.Port())
	copy(req.ID.Src[:], src.Addr().Unmap().AsSlice())
	copy(req.ID.Dst[:], dst.Addr().Unmap().AsSlice())
	req.ID.Cookie = [2]uint32{^uint32(0), ^uint32(0)} // INET_DIAG_NOCOOKIE
	b, err := binary.Append(nil, binary.NativeEndian, req)
	if err != nil {
		return res, err
	}

	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return res, fmt.Errorf("sock_diag: %w", err)
	}
	defer unix.Close(fd)
	if err := unix.Sendto(fd, b, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return res, fmt.Errorf("sock_diag: %w", err)
	}
	b = make([]byte, binary.Size(res))   // the attributes that follow are discarded
	n, _, err := unix.Recvfrom(fd, b, 0) // the kernel queues its answer before Sendto returns
	if err != nil {
		return res, fmt.Errorf("sock_diag: %w", err)
	}
	if _, err := binary.Decode(b[:n], binary.NativeEndian, &res); err != nil || res.Header.Type != unix.SOCK_DIAG_BY_FAMILY {
		return res, errNotConnected
	}
	return res, nil
}
