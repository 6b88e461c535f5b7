package main

import (
	"cmp"
	"errors"
	"fmt"
	"html"
	"os"
	"runtime/debug"

	"github.com/pkg/browser"
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/internal/console"
	"github.com/quorate/quorate/internal/admission/doctor"
)

const consoleHelp = `Open a web console that shows the quorum, problems and backups of every cluster. You can
start a restore in the console, and follow it while the Kubernetes API is down.

The console runs on this machine, listens only on the loopback interface, and uses the
credentials in your kubeconfig. It shows all namespaces unless you pass -n.

Each line on standard output is a single-use login link for one browser or program. When
a link has been used, the next one is printed. Press Ctrl-C to stop the console. A
restore that is in progress continues without it.

The console accepts only the host names 127.0.0.1 and localhost, and rejects cross-site
requests. Over SSH, use the same port at both ends. Times are in UTC, and a backup is
overdue if a scheduled snapshot is not verified within 15 minutes. The plan of a Talos
restore must be confirmed within 15 minutes.

To compare two snapshots, you need permission to get the Secrets of the backup's store and
key, and this machine must reach the store. Both snapshots are decrypted into a private
directory under $TMPDIR, which is deleted afterwards. One comparison runs at a time, on at
most 32 GiB and for at most 30 minutes, and stops 10 seconds after you leave its page. It
shows no values, and names the first 200 deleted, changed and added keys. quorate backup
diff lists all of them.`

func newConsoleCommand() *cobra.Command {
	var (
		o         console.Options
		port      uint16
		noBrowser bool
	)
	flags := cli.NewConfigFlags()
	cmd := &cobra.Command{
		Use:   "console",
		Short: "View clusters, and start and follow restores, in a browser",
		Long:  consoleHelp,
		Example: `  quorate console
  ssh -L 8417:127.0.0.1:8417 -t bastion.example.com quorate console --port 8417 --no-browser`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if o.Config, err = cli.RESTConfig(flags); err != nil {
				return err
			}
			loader := flags.ToRawKubeConfigLoader()
			if o.DefaultNamespace, _, err = loader.Namespace(); err != nil {
				return fmt.Errorf("determine the namespace: %w", err)
			}
			raw, _ := loader.RawConfig() // The kubeconfig was loaded successfully above.
			o.Context, o.Namespace = cmp.Or(*flags.Context, raw.CurrentContext), *flags.Namespace
			links := &linkPrinter{cmd: cmd, opensBrowser: !noBrowser}
			defer links.removePage()
			o.Version, o.ShowLink = buildVersion(version, debug.ReadBuildInfo), links.print
			return console.Serve(cmd.Context(), int(port), o)
		},
	}
	cmd.Flags().Uint16Var(&port, "port", 0, "Port to listen on at 127.0.0.1. Defaults to a free port.")
	cmd.Flags().BoolVar(&noBrowser, "no-browser", false, "Print the login link without opening a browser.")
	cmd.Flags().StringVar(&o.Installation, "installation", doctor.DefaultNames().Namespace, "Namespace that Quorate is installed in.")
	flags.AddFlags(cmd.Flags())
	return cmd
}

// linkPrinter prints each login link, and may open the first one in a browser.
type linkPrinter struct {
	cmd          *cobra.Command
	opensBrowser bool
	hasPrinted   bool
	// page is the file that leads the browser to the first link.
	page string
}

func (p *linkPrinter) print(link string) {
	heading := "The console is running. Press Ctrl-C to stop it. Log in with this single-use link:"
	if p.hasPrinted {
		heading = "The link has been used. To log in from another browser, use this link:"
		p.removePage()
	}
	fmt.Fprintln(p.cmd.ErrOrStderr(), heading)
	fmt.Fprintln(p.cmd.OutOrStdout(), link)
	if p.opensBrowser && !p.hasPrinted {
		p.open(link)
	}
	p.hasPrinted = true
}

// open gives the browser a file that only this user can read, because every user of the machine can read a command line.
func (p *linkPrinter) open(link string) {
	report := func(err error) {
		if err != nil {
			fmt.Fprintf(p.cmd.ErrOrStderr(), "Could not open a browser (%v). Open the link manually.\n", err)
		}
	}
	file, err := os.CreateTemp("", "quorate-console-*.html")
	if err == nil {
		p.page = file.Name()
		_, err = fmt.Fprintf(file, `<!DOCTYPE html><meta http-equiv="refresh" content="0; url=%s">`, html.EscapeString(link))
		err = errors.Join(err, file.Close())
	}
	if report(err); err == nil {
		browser.Stdout, browser.Stderr = nil, nil
		go func() { report(browser.OpenFile(file.Name())) }() // On some systems, this blocks until the browser exits.
	}
}

func (p *linkPrinter) removePage() {
	if p.page != "" {
		_ = os.Remove(p.page) // Its link no longer works.
	}
}
