package agent

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/guard/rejoin"
)

// Result is why the agent did not let a member start. The controller decides by its fields, so
// the wording of Text can change freely. The zero Result means that the agent has not failed.
type Result struct {
	Cause Cause
	// Text is the reason for people. It begins with the Cause.
	Text string
	// Disk is empty if the message has no fields, as when the agent failed before it had read the disk.
	Disk rejoin.DiskState
	// DiskClusterID is the cluster that the disk's WAL belongs to, or 0.
	DiskClusterID rejoin.ID
	// LostMemberID is the listed member whose disk is lost. It is 0 for an initial member that
	// noticed the loss without a member list.
	LostMemberID rejoin.ID
	// Protocols are those of the disk's members. They are set only with CauseOtherProtocol.
	Protocols *Protocols
}

// judgedError is a failure that follows from a verdict.
type judgedError struct {
	error
	Judgement
}

func (e judgedError) Unwrap() error { return e.error }

// failure returns the error for a verdict that refuses or waits.
func (j Judgement) failure() error {
	if j.Action == rejoin.Wait {
		return judgedError{fmt.Errorf("%w: %s", errNotYet, j.Reason), j}
	}
	return judgedError{j.Refusal(), j}
}

// maxMessage is the most that a kubelet keeps of a termination message.
const maxMessage = 4096

const fieldsFormat = " [disk=%q cluster=%s member=%s]"

var fieldsPattern = regexp.MustCompile(` \[disk="([^"]+)" cluster=([0-9a-f]+) member=([0-9a-f]+)\]$`)

// TerminationMessage returns the Reason of an error, followed on the same line by the fields of a Result.
func TerminationMessage(err error) string {
	fields := "\n"
	if j, ok := errors.AsType[judgedError](err); ok {
		var lost rejoin.ID
		if i := slices.IndexFunc(j.Facts.Live.Members, j.Facts.Mine); i >= 0 && errors.Is(j.Err, rejoin.ErrDiskLost) && j.By == rejoin.ByList {
			lost = j.Facts.Live.Members[i].ID
		}
		fields = fmt.Sprintf(fieldsFormat, reportedState(j.Facts.Disk), j.Facts.Disk.ClusterID, lost) + fields
	}
	text := Reason(err)
	return text[:min(len(text), maxMessage-len(fields))] + fields
}

// ParseResult reads an agent's termination message.
func ParseResult(message string) Result {
	r := Result{Text: strings.TrimSpace(message)}
	name, _, _ := strings.Cut(r.Text, ":")
	r.Cause = Cause(name)
	r.Protocols = parseProtocols(r)
	fields := fieldsPattern.FindStringSubmatch(r.Text)
	if fields == nil {
		return r
	}
	r.Text = strings.TrimSuffix(r.Text, fields[0])
	r.Disk, r.DiskClusterID, r.LostMemberID = rejoin.DiskState(fields[1]), idOrZero(fields[2]), idOrZero(fields[3])
	return r
}

func idOrZero(text string) (id rejoin.ID) {
	if err := id.UnmarshalText([]byte(text)); err != nil {
		return 0
	}
	return id
}
