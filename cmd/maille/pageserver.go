package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"

	"github.com/spf13/cobra"

	"maille/node/https/certificate"
	"maille/node/limits/intake"
	"maille/node/pageserver"
	"maille/node/signal"
)

type pageServerFlags struct {
	listen, cert, key, nodeCA string
	nodes, providers          []string
}

func pageServerCommand() *cobra.Command {
	var f pageServerFlags
	cmd := &cobra.Command{
		Use:   "page-server",
		Short: "Serve the meeting page from a machine that is not a node, for end-to-end encrypted meetings",
		Long: `Serve the meeting page from this binary, and forward its requests to the nodes. It needs no credential
of the cluster, and a node cannot make it serve a script. For the manual, run:  maille help encryption`,
		Example: "  maille page-server --cert fullchain.pem --key key.pem --node https://node1.example.org",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return servePage(cmd.Context(), f, slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), nil)))
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&f.listen, "listen", ":443", "the address to listen on")
	flags.StringVar(&f.cert, "cert", "", "PEM file of the certificate; without it, a proxy in front must add HTTPS")
	flags.StringVar(&f.key, "key", "", "PEM file of its private key; both are read again when they change")
	flags.StringSliceVar(&f.nodes, "node", nil, "URL of a node or of a load balancer; repeat it for failover")
	flags.StringVar(&f.nodeCA, "node-ca", "", "PEM file of the CA of the nodes' HTTPS certificates, if it is private")
	flags.StringSliceVar(&f.providers, "provider", nil, "URL of the identity provider, to which sign-in may redirect")
	return cmd
}

func (f pageServerFlags) options(log *slog.Logger) (o pageserver.Options, err error) {
	o.Log = log
	if len(f.nodes) == 0 {
		return o, errors.New("name at least one node, such as:  --node https://node1.example.org")
	}
	if o.Nodes, err = parseOrigins("--node", f.nodes); err != nil {
		return o, err
	}
	if o.Providers, err = parseOrigins("--provider", f.providers); err != nil || f.nodeCA == "" {
		return o, err
	}
	pem, err := os.ReadFile(f.nodeCA)
	if err != nil {
		return o, fmt.Errorf("--node-ca: %w", err)
	}
	o.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
	if ok := o.TLS.RootCAs.AppendCertsFromPEM(pem); !ok {
		return o, fmt.Errorf("--node-ca: %s contains no PEM certificate", f.nodeCA)
	}
	return o, nil
}

func parseOrigins(flag string, texts []string) (origins []*url.URL, _ error) {
	for _, text := range texts {
		u, err := url.Parse(text)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
			return nil, fmt.Errorf("%s %q must start with https:// or http://, and a host name", flag, text)
		}
		origins = append(origins, u)
	}
	return origins, nil
}

// servePage runs until ctx ends. Pages whose signalling it has forwarded then reconnect to the nodes.
func servePage(ctx context.Context, f pageServerFlags, log *slog.Logger) error {
	o, err := f.options(log)
	if err != nil {
		return err
	}
	pages := pageserver.New(o)
	defer pages.Close()
	server := &http.Server{
		Handler: pages, MaxHeaderBytes: signal.MaxHeaderBytes, ReadHeaderTimeout: signal.HeaderTimeout,
		IdleTimeout: signal.IdleTimeout, ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}
	guard, serve := intake.New(server, nil), server.Serve
	if f.cert != "" || f.key != "" {
		files, err := certificate.Load(f.cert, f.key, log)
		if err != nil {
			return fmt.Errorf("--cert and --key: %w", err)
		}
		server.TLSConfig = certificate.ServerConfig(files.Get)
		serve = func(ln net.Listener) error { return server.ServeTLS(ln, "", "") }
	}
	ln, err := net.Listen("tcp", f.listen)
	if err != nil {
		return fmt.Errorf("%w; choose another address with --listen", err)
	}
	log.Info("serving the meeting page", "address", ln.Addr().String(), "https", server.TLSConfig != nil)
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	if err := serve(guard.Listener(ln)); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
