package disks

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/talos"
)

const (
	databaseName = "snap/db"
	// readPatience bounds the time without progress in the transfer of one file.
	readPatience = 2 * time.Minute
	// maxSegments is far more than etcd keeps, and bounds what a node can make this process download.
	maxSegments = 256
)

// Only files with these names are copied, so a node cannot choose where this process writes. The numbers have a fixed width.
var (
	segmentName      = regexp.MustCompile(`^wal/[0-9a-f]{16}-([0-9a-f]{16})\.wal$`)
	raftSnapshotName = regexp.MustCompile(`^snap/[0-9a-f]{16}-([0-9a-f]{16})\.snap$`)
	// receivedName is the database of a member that died while it took in the leader's snapshot.
	receivedName = regexp.MustCompile(`^snap/[0-9a-f]{16}\.snap\.db$`)
)

var (
	errChanged = errors.New("it changed while it was copied")
	// errLocal means that this machine is the cause, so that giving the disk up would be the wrong advice.
	errLocal = errors.New("store the copy on this machine (choose another directory with --scratch)")
)

// files are those of a member that a snapshot is made from.
type files struct{ databases, segments []talos.EtcdFile }

// neededOf selects from a sorted listing. etcd keeps hundreds of megabytes of log that its database has already, and Talos
// sends files in messages of 1 KiB, so it leaves out the segments before the last but one Raft snapshot. The last one may
// not have been applied. If an entry is missing nevertheless, the replay fails.
func neededOf(listed []talos.EtcdFile) (f files) {
	var applied, newest string
	for _, file := range listed {
		if index := raftSnapshotName.FindStringSubmatch(file.Name); index != nil {
			applied, newest = newest, index[1]
		}
		if file.Name == databaseName {
			f.databases = slices.Insert(f.databases, 0, file)
		} else if receivedName.MatchString(file.Name) {
			f.databases = append(f.databases, file)
		}
	}
	first := 0
	for _, file := range listed {
		if index := segmentName.FindStringSubmatch(file.Name); index != nil {
			if index[1] <= applied {
				first = len(f.segments)
			}
			f.segments = append(f.segments, file)
		}
	}
	f.segments = f.segments[min(first, max(0, len(f.segments)-2)):] // The last segment may have no entry yet.
	return f
}

func (f files) all() []talos.EtcdFile { return slices.Concat(f.databases, f.segments) }

func (f files) logSize() (size int64) {
	for _, s := range f.segments {
		size += s.Size
	}
	return size
}

// logStamp changes when etcd writes to its log.
func (f files) logStamp() string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, f.segments)))
}

// download copies the files into dir, and then reads all of them again. Neither the database nor the end of the log has
// a checksum. If every byte is the same both times, though, the copy is what the disk had between the two reads.
func (f files) download(ctx context.Context, from restore.NodeClient, node, dir string) error {
	switch {
	case len(f.databases) == 0:
		return errors.New("it has no database")
	case len(f.segments) == 0:
		return errors.New("it has no Raft log")
	case len(f.all()) > maxSegments:
		return fmt.Errorf("it has more than %d files", maxSegments)
	}
	sums := map[string][]byte{}
	for _, file := range f.all() {
		err := create(filepath.Join(dir, filepath.FromSlash(file.Name)), file.Size, func(to io.Writer) (err error) {
			sums[file.Name], err = read(ctx, from, file, "copying "+file.Name+" from "+node, to)
			return err
		})
		if err != nil {
			return err
		}
	}
	for _, file := range f.all() {
		sum, err := read(ctx, from, file, "verifying the copy of "+file.Name+" from "+node, io.Discard)
		if err != nil {
			return err
		}
		if !bytes.Equal(sum, sums[file.Name]) {
			return fmt.Errorf("%s: %w", file.Name, errChanged)
		}
	}
	listed, _, err := from.EtcdFiles(ctx)
	sameName := func(a, b talos.EtcdFile) bool { return a.Name == b.Name }
	now := neededOf(listed)
	if err == nil && (!slices.Equal(now.segments, f.segments) || !slices.EqualFunc(now.databases, f.databases, sameName)) {
		return fmt.Errorf("the list of files: %w", errChanged)
	}
	return err
}

// read returns the checksum of a file that has its listed size.
func read(ctx context.Context, from restore.NodeClient, file talos.EtcdFile, step string, to io.Writer) ([]byte, error) {
	ctx, cancel := progress.WithTimeout(ctx, readPatience)
	defer cancel()
	stream, err := from.ReadEtcdFile(ctx, file.Name)
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	sum := sha256.New()
	size, err := io.CopyN(io.MultiWriter(to, sum), progress.Reader(ctx, step, file.Size, stream), file.Size)
	if errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("%s ended after %d of %d bytes", file.Name, size, file.Size)
	}
	if err != nil {
		return nil, progress.Explain(ctx, err)
	}
	if more, err := io.CopyN(io.Discard, stream, 1); more > 0 {
		return nil, fmt.Errorf("%s: %w", file.Name, errChanged)
	} else if !errors.Is(err, io.EOF) {
		return nil, progress.Explain(ctx, err)
	}
	return sum.Sum(nil), nil
}

// create has fill write a file of a known size.
func create(path string, size int64, fill func(io.Writer) error) (err error) {
	if size < 0 || size > snapshot.MaxUnpacked {
		return fmt.Errorf("%s has %d bytes", filepath.Base(path), size)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return local(err)
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return local(err)
	}
	defer func() { err = errors.Join(err, local(file.Close())) }()
	sparing, err := disk.Sparing(file, size, size)
	if err != nil {
		return local(err)
	}
	to := bufio.NewWriterSize(sparing, 1<<20)
	err = fill(to)
	if failed := to.Flush(); failed != nil { // It also returns the error of an earlier write.
		return local(failed)
	}
	return err
}

func local(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", errLocal, err)
}

// withoutDir keeps the temporary directory out of a message about a node's files.
func withoutDir(err error, dir string) string {
	return strings.ReplaceAll(strings.ReplaceAll(err.Error(), dir+string(filepath.Separator), ""), "\n", "; ")
}
