package soleserver

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
)

// This file speaks RESP2: https://redis.io/docs/latest/develop/reference/protocol-spec/

// maxInputSize limits what one connection reads, in bytes. Its replies take less than 200.
const maxInputSize = 4096

type connection struct {
	out io.Writer
	in  *bufio.Reader
}

// movedError is the address of the member of a Redis cluster that has the key.
type movedError string

func (e movedError) Error() string { return "Redis has moved the key to " + string(e) }

// exchange calls work on a new connection to the Redis server that has the key.
func (cfg Config) exchange(ctx context.Context, work func(*connection) error) (err error) {
	r := cfg.Redis
	for _, address := range r.Addresses {
		if r.SentinelMaster != "" {
			if address, err = cfg.master(ctx, address); err != nil {
				continue
			}
		}
		err = cfg.connect(ctx, address, r.Username, r.Password, r.DB, work)
		if moved, ok := errors.AsType[movedError](err); ok {
			err = cfg.connect(ctx, string(moved), r.Username, r.Password, r.DB, work)
		}
		if err == nil || errors.Is(err, ErrTaken) {
			break
		}
	}
	return err
}

func (cfg Config) master(ctx context.Context, sentinel string) (address string, err error) {
	err = cfg.connect(ctx, sentinel, cfg.Redis.SentinelUsername, cfg.Redis.SentinelPassword, 0, func(c *connection) error {
		reply, err := c.do("SENTINEL", "get-master-addr-by-name", cfg.Redis.SentinelMaster)
		if err == nil && len(reply) != 2 {
			err = errors.New("the sentinel does not know redis.sentinel_master_name")
		}
		if err == nil {
			address = net.JoinHostPort(reply[0], reply[1])
		}
		return err
	})
	return address, err
}

func (cfg Config) connect(ctx context.Context, address, user, password string, db int64, work func(*connection) error) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	socket, err := cfg.Dial(ctx, "tcp", address)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = socket.Close() })
	conn, err := cfg.secure(socket, address)
	if err != nil {
		return err
	}
	c := &connection{conn, bufio.NewReader(io.LimitReader(conn, maxInputSize))}
	switch {
	case password == "":
	case user == "":
		_, err = c.do("AUTH", password)
	default:
		_, err = c.do("AUTH", user, password)
	}
	if err == nil && db != 0 {
		_, err = c.do("SELECT", strconv.FormatInt(db, 10))
	}
	if err != nil {
		return err
	}
	return work(c)
}

func (cfg Config) secure(socket net.Conn, address string) (_ net.Conn, err error) {
	t := cfg.Redis.TLS
	if t == nil {
		return socket, nil
	}
	c := &tls.Config{ServerName: t.ServerName, InsecureSkipVerify: t.Insecure}
	if c.ServerName == "" {
		c.ServerName, _, _ = net.SplitHostPort(address) // it has been dialled
	}
	if t.CAFile != "" {
		text, err := os.ReadFile(t.CAFile)
		if err != nil {
			return nil, err
		}
		c.RootCAs = x509.NewCertPool()
		c.RootCAs.AppendCertsFromPEM(text) // without a certificate, the handshake fails
	}
	if t.CertFile != "" {
		c.Certificates = make([]tls.Certificate, 1)
		c.Certificates[0], err = tls.LoadX509KeyPair(t.CertFile, t.KeyFile)
	}
	return tls.Client(socket, c), err
}

// do sends a command, and returns the values in its reply. A null reply has none.
func (c *connection) do(command ...string) (values []string, err error) {
	request := fmt.Appendf(nil, "*%d\r\n", len(command))
	for _, word := range command {
		request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(word), word)
	}
	if _, err := c.out.Write(request); err != nil {
		return nil, err
	}
	for left := 1; left > 0; left-- {
		line, err := c.line()
		if err != nil {
			return nil, err
		}
		switch kind, text := line[:min(len(line), 1)], line[min(len(line), 1):]; {
		case kind == "-":
			return nil, replyError(command[0], text)
		case text == "-1" && kind != ":":
		case kind == "*":
			count, _ := strconv.ParseUint(text, 10, 8)
			left += int(count)
		case kind == "$": // none of our values contains a line break
			if text, err = c.line(); err != nil {
				return nil, err
			}
			fallthrough
		case kind == "+", kind == ":":
			values = append(values, text)
		default:
			return nil, errors.New("the server is not Redis")
		}
	}
	return values, nil
}

func (c *connection) line() (string, error) {
	line, err := c.in.ReadString('\n')
	return strings.TrimRight(line, "\r\n"), err
}

// replyError keeps only the code of an error, because its text can quote the command, and so a password.
func replyError(command, text string) error {
	words := append(strings.Fields(text), "")
	if words[0] == "MOVED" && len(words) == 4 {
		return movedError(words[2])
	}
	return fmt.Errorf("the server answered %s with %.20q", command, words[0])
}
