//go:build linux

package realnode

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/test/harness/cluster"
)

// machine is a set of namespaces that live as long as their first process: a node, or
// the control plane with the switch that connects them.
type machine struct {
	name string
	dir  string // its disk: what is left when it has no power

	// confine, if set, changes how the first process starts.
	confine func(*syscall.SysProcAttr)

	cmd   *exec.Cmd
	ended chan struct{} // closed when the first process has ended
}

var errOff = errors.New("the machine is off")

// powerOn runs a script as the first process. It waits for the end of its input before
// it goes on, so that connect can lay a cable into its network before.
func (m *machine) powerOn(script string, env []string, connect func(pid int) error) error {
	log, err := os.OpenFile(filepath.Join(m.dir, "init.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("open the log of %s: %w", m.name, err)
	}
	defer func() { _ = log.Close() }() // only the machine writes to it
	cmd := exec.Command("/bin/bash", filepath.Join(m.dir, script))
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = m.dir, env, log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Setsid:       true,
		Cloneflags:   syscall.CLONE_NEWUTS | syscall.CLONE_NEWIPC | syscall.CLONE_NEWPID | syscall.CLONE_NEWNET,
		Unshareflags: syscall.CLONE_NEWNS, // which keeps the mounts to itself
	}
	if m.confine != nil {
		m.confine(cmd.SysProcAttr)
	}
	power, err := cmd.StdinPipe()
	if err != nil {
		return fmt.Errorf("power on %s: %w", m.name, err)
	}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("power on %s: %w", m.name, err)
	}
	ended := make(chan struct{})
	m.cmd, m.ended = cmd, ended
	go func() {
		_ = cmd.Wait() // it is killed, or its log says why it ended
		close(ended)
	}()
	err = os.WriteFile(m.dir+".pid", []byte(strconv.Itoa(cmd.Process.Pid)), 0o644)
	if err == nil {
		err = connect(cmd.Process.Pid)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("power on %s: %w", m.name, err), m.powerOff())
	}
	_ = power.Close()
	return nil
}

// powerOff ends everything on the machine at once.
func (m *machine) powerOff() error {
	if err := m.alive(); err != nil {
		return err
	}
	if err := m.cmd.Process.Kill(); err != nil {
		return fmt.Errorf("power off %s: %w", m.name, err)
	}
	<-m.ended
	return nil
}

// alive answers errOff if the machine does not run.
func (m *machine) alive() error {
	if m.cmd == nil {
		return fmt.Errorf("%s: %w", m.name, errOff)
	}
	select {
	case <-m.ended:
		return fmt.Errorf("%s: %w", m.name, errOff)
	default:
		return nil
	}
}

// run runs a command on the machine, and answers what it printed.
func (m *machine) run(ctx context.Context, args ...string) (string, error) {
	if err := m.alive(); err != nil {
		return "", err
	}
	enter := []string{"--target", strconv.Itoa(m.cmd.Process.Pid), "--mount", "--uts", "--ipc", "--net", "--pid", "--"}
	cmd := exec.CommandContext(ctx, "nsenter", append(enter, args...)...)
	cmd.Env = m.cmd.Env
	cmd.WaitDelay = 10 * time.Second // The command outlives a killed nsenter, and holds its output open.
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("%s on %s: %w: %s", strings.Join(args, " "), m.name, err, bytes.TrimSpace(stderr.Bytes()))
	}
	return stdout.String(), nil
}

// spawn starts a program in the machine's folder, with its output in NAME.log. The program ends with the machine.
func (m *machine) spawn(ctx context.Context, name string, args ...string) error {
	const script = `cd "$1" || exit; shift; "$@" >>"$0.log" 2>&1 &`
	_, err := m.run(ctx, append([]string{"/bin/sh", "-c", script, name, m.dir}, args...)...)
	return err
}

// waitRunning waits until the machine's script has created the file "running".
func (m *machine) waitRunning(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	err := cluster.Until(ctx, "the start of "+m.name, func(context.Context) error {
		_, err := os.Stat(filepath.Join(m.dir, "running"))
		return err
	})
	if err != nil {
		return fmt.Errorf("%w%s", err, lastLines(m.dir, 8, "*.log"))
	}
	return nil
}
