// Command embed is the example of docs/embed.md. It runs a node with the settings in node.yaml.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"os/signal"
	"syscall"

	"maille/node"
	"maille/node/config"
	"maille/node/standalone"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	cfg, err := config.Load("node.yaml")
	if err != nil {
		return err
	}
	if cfg, err = standalone.Complete(ctx, cfg); err != nil {
		return err
	}
	if cfg.Standalone() { // a single server issues its own certificate
		if _, err := standalone.Prepare(cfg); err != nil {
			return err
		}
	}
	id, cfg, err := standalone.LoadIdentity(cfg)
	if err != nil {
		return err
	}

	n, err := node.New(node.Options{Config: cfg, Identity: id, Context: ctx})
	if err != nil {
		return err
	}
	log.Printf("maille %s is serving %s", node.Version(), n.SignalURL())
	return errors.Join(n.Run(ctx), n.Close())
}
