package main

import (
	"cmp"
	"fmt"
	"runtime/debug"

	"github.com/pkg/browser"
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/console"
	"github.com/quorate/quorate/internal/doctor"
)

const consoleHelp = `Show all clusters in the browser: are they quorate, what needs you, their backups.
Order a restore there, and watch it while the Kubernetes API is away.

The console runs on this machine, answers on loopback alone, and does everything with
your kubeconfig. It lists all namespaces unless you give -n.

Each line on standard output is a link that lets one browser or program in. Once it is
used, the next one is printed. Ctrl-C ends the console; a restore goes on without it.`

func newConsoleCommand() *cobra.Command {
	var (
		o         console.Options
		port      uint16
		noBrowser bool
	)
	flags := cli.NewConfigFlags()
	cmd := &cobra.Command{
		Use:   "console",
		Short: "See the clusters, order a restore and watch it, in the browser",
		Long:  consoleHelp,
		Example: `  quorate console
  ssh -L 8417:127.0.0.1:8417 -t bastion.example.com quorate console --port 8417 --no-browser`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if o.Config, err = cli.RESTConfig(flags); err != nil {
				return err
			}
			loader := flags.ToRawKubeConfigLoader()
			if o.Home, _, err = loader.Namespace(); err != nil {
				return fmt.Errorf("find the namespace: %w", err)
			}
			raw, _ := loader.RawConfig() // it was read just now
			o.Context, o.Namespace = cmp.Or(*flags.Context, raw.CurrentContext), *flags.Namespace
			o.Version, o.Invite = buildVersion(version, debug.ReadBuildInfo), inviter(cmd, !noBrowser)
			return console.Serve(cmd.Context(), int(port), o)
		},
	}
	cmd.Flags().Uint16Var(&port, "port", 0, "port on 127.0.0.1; default: any free one")
	cmd.Flags().BoolVar(&noBrowser, "no-browser", false, "print the link, and open no browser")
	cmd.Flags().StringVar(&o.Installation, "installation", doctor.DefaultNames().Namespace, "namespace that Quorate is installed in")
	flags.AddFlags(cmd.Flags())
	return cmd
}

// inviter prints each link to the console, and may open the first one.
func inviter(cmd *cobra.Command, open bool) func(link string) {
	says := "The console runs until Ctrl-C. This link lets one browser in:"
	return func(link string) {
		fmt.Fprintln(cmd.ErrOrStderr(), says)
		fmt.Fprintln(cmd.OutOrStdout(), link)
		if open {
			browser.Stdout, browser.Stderr = nil, nil
			go func() { // some openers end only with the browser
				if err := browser.OpenURL(link); err != nil {
					fmt.Fprintf(cmd.ErrOrStderr(), "No browser could be opened (%v). Open the link yourself.\n", err)
				}
			}()
		}
		says, open = "That link is used. This one lets another browser in:", false
	}
}
