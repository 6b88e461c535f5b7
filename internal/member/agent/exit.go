package agent

import (
	"errors"
	"strings"

	"github.com/quorate/quorate/guard/rejoin"
)

// Exit codes of quorate-guard. They are part of its interface.
const (
	ExitOK                 = 0
	ExitFailed             = 1
	ExitUsage              = 2
	ExitPermanentlyRemoved = 10
	ExitCheckFailed        = 11
	ExitOtherCluster       = 12
	ExitCopiedVolume       = 13
	ExitDiskLost           = 14
	ExitBeyondReplicas     = 15
	ExitVolume             = 16
	ExitOldEntries         = 17
	ExitOtherProtocol      = 18
	ExitWaited             = 20
)

// ErrWaited ends a wait that has lasted for too long. The next try goes on.
var ErrWaited = errors.New("timed out")

// Cause names a kind of failure. It begins the agent's line of reason, and is part of its interface.
type Cause string

// The causes.
const (
	CausePermanentlyRemoved Cause = "ErrMemberPermanentlyRemoved"
	CauseCheckFailed        Cause = "ErrMembershipCheckFailed"
	CauseOtherCluster       Cause = "ErrOtherCluster"
	CauseCopiedVolume       Cause = "ErrCopiedVolume"
	CauseDiskLost           Cause = "ErrDiskLost"
	CauseBeyondReplicas     Cause = "ErrBeyondReplicas"
	CauseOldEntries         Cause = "ErrOldEntries"
	CauseVolumeNotWritable  Cause = "ErrVolumeNotWritable"
	CauseOtherProtocol      Cause = "ErrOtherProtocol"
	CauseWaited             Cause = "ErrWaited"
	CauseConfig             Cause = "ErrConfig"
	CauseFailed             Cause = "ErrFailed"
)

// causes are the errors that have a Cause and an exit code of their own.
var causes = []struct {
	err  error
	name Cause
	code int
}{
	{rejoin.ErrMemberPermanentlyRemoved, CausePermanentlyRemoved, ExitPermanentlyRemoved},
	{rejoin.ErrMembershipCheckFailed, CauseCheckFailed, ExitCheckFailed},
	{rejoin.ErrOtherCluster, CauseOtherCluster, ExitOtherCluster},
	{rejoin.ErrCopiedVolume, CauseCopiedVolume, ExitCopiedVolume},
	{rejoin.ErrDiskLost, CauseDiskLost, ExitDiskLost},
	{rejoin.ErrBeyondReplicas, CauseBeyondReplicas, ExitBeyondReplicas},
	{rejoin.ErrOldEntries, CauseOldEntries, ExitOldEntries},
	{ErrVolume, CauseVolumeNotWritable, ExitVolume},
	{ErrOtherProtocol, CauseOtherProtocol, ExitOtherProtocol},
	{ErrWaited, CauseWaited, ExitWaited},
	{ErrConfig, CauseConfig, ExitUsage},
}

// Code is the exit code of an error.
func Code(err error) int {
	if err == nil {
		return ExitOK
	}
	for _, c := range causes {
		if errors.Is(err, c.err) {
			return c.code
		}
	}
	return ExitFailed
}

// Name is the error's name, such as ErrDiskLost; ErrFailed for any other.
func Name(err error) string {
	for _, c := range causes {
		if errors.Is(err, c.err) {
			return string(c.name)
		}
	}
	return string(CauseFailed)
}

// Reason is one line: the error's name and text.
func Reason(err error) string {
	line := Name(err) + ": " + strings.Join(strings.Fields(err.Error()), " ")
	return line[:min(len(line), maxMessage)]
}

// refusal is a verdict that ends the agent.
type refusal struct{ verdict rejoin.Verdict }

func (r refusal) Error() string { return r.verdict.Reason }
func (r refusal) Unwrap() error { return r.verdict.Err }
