package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/spf13/pflag"

	"github.com/quorate/quorate/internal/member/agent"
)

// common are the flags of every command.
type common struct {
	config, name, release string
	listTimeout           time.Duration
}

func (c *common) register(flags *pflag.FlagSet) {
	flags.StringVar(&c.config, "config", "/etc/quorate/guard.yaml", "path of the configuration file")
	flags.StringVar(&c.name, "name", memberName(), "member name, ending in its ordinal; defaults to POD_NAME or the hostname")
	flags.StringVar(&c.release, "etcd-release", os.Getenv(agent.ReleaseVariable), "etcd version that will start, such as 3.7.3; defaults to "+agent.ReleaseVariable)
	flags.DurationVar(&c.listTimeout, "list-timeout", agent.DefaultListTimeout, "how long to wait for the member list")
}

func memberName() string {
	if name := os.Getenv("POD_NAME"); name != "" {
		return name
	}
	name, err := os.Hostname()
	if err != nil {
		return "" // the agent then asks for a name
	}
	return name
}

var errTimeout = errors.New("--list-timeout must be greater than 0")

// agent logs to stderr, so that stdout is for answers.
func (c *common) agent(stderr io.Writer) (*agent.Agent, error) {
	if c.listTimeout <= 0 {
		return nil, usage(errTimeout)
	}
	a := &agent.Agent{
		ConfigFile: c.config, Name: c.name, Release: c.release, Witnesses: newWitnesses(), ListTimeout: c.listTimeout,
		LoginDir: os.Getenv(agent.LoginVariable), Log: slog.New(slog.NewTextHandler(stderr, nil)),
	}
	if err := json.Unmarshal([]byte(cmp.Or(os.Getenv(agent.OptionsVariable), "null")), &a.Options); err != nil {
		return nil, usage(fmt.Errorf("read %s: %w", agent.OptionsVariable, err))
	}
	return a, nil
}
