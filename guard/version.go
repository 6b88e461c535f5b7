package guard

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
)

// What a change of etcd's release can be refused for.
var (
	// ErrSkipsMinor: etcd goes up one minor at a time.
	ErrSkipsMinor = errors.New("etcd can only be upgraded one minor version at a time")
	// ErrGoesBack: no member starts with an older minor than the cluster version.
	ErrGoesBack = errors.New("etcd cannot start with an older minor version")
	// ErrBelowFloor: a member runs a patch from which the next minor is not safe.
	ErrBelowFloor = errors.New("a member's patch version is too old for the next minor version")
)

// Release is a release of etcd, such as 3.6.14. The zero value is one that is not known.
type Release struct{ Major, Minor, Patch int }

var (
	releaseForm = regexp.MustCompile(`^([0-9]{1,3})\.([0-9]{1,3})\.([0-9]{1,9})`)
	tagForm     = regexp.MustCompile(`:v?([0-9]+\.[0-9]+\.[0-9]+)`)
)

// ReleaseOf reads a release as etcd reports it; what follows the three numbers does not
// count.
func ReleaseOf(text string) Release {
	parts := releaseForm.FindStringSubmatch(text)
	if parts == nil {
		return Release{}
	}
	number := func(i int) int { n, _ := strconv.Atoi(parts[i]); return n } // a few digits
	return Release{number(1), number(2), number(3)}
}

// ReleaseInImage reads the release that an image's tag names, if it names one.
func ReleaseInImage(image string) Release {
	if tag := tagForm.FindStringSubmatch(image); tag != nil {
		return ReleaseOf(tag[1])
	}
	return Release{}
}

// Known tells whether it is a release at all.
func (r Release) Known() bool { return r != Release{} }

func (r Release) String() string {
	if !r.Known() {
		return ""
	}
	return fmt.Sprintf("%d.%d.%d", r.Major, r.Minor, r.Patch)
}

// Compare is below 0 if the release is older than another one, and above 0 if it is newer.
func (r Release) Compare(other Release) int {
	return cmp.Or(cmp.Compare(r.Major, other.Major), cmp.Compare(r.Minor, other.Minor), cmp.Compare(r.Patch, other.Patch))
}

// floors are the oldest patches from which the next minor is safe. Below 3.5.26 removed
// members come back and learners become voters (etcd 19557, 20793); 3.6.11 is what etcd's
// guide asks for.
var floors = []Release{{3, 5, 26}, {3, 6, 11}}

// Running is what the members of a cluster run.
type Running struct {
	// Cluster is etcd's own cluster version. It rises once every member runs the next minor.
	Cluster Release
	// Members are the releases that are known.
	Members []Release
}

// Allows says why the members must not be given a release now; nil if they may. What is not known
// forbids nothing.
func (r Running) Allows(next Release) error {
	if !r.Cluster.Known() || !next.Known() {
		return nil
	}
	switch {
	case next.Minor > r.Cluster.Minor+1:
		return fmt.Errorf("%w: upgrade from 3.%d to 3.%d before %s", ErrSkipsMinor, r.Cluster.Minor, r.Cluster.Minor+1, next)
	case next.Minor < r.Cluster.Minor:
		return fmt.Errorf("%w: the cluster version is 3.%d, which %s does not support", ErrGoesBack, r.Cluster.Minor, next)
	}
	for _, floor := range floors {
		for _, m := range r.Members {
			if next.Minor == floor.Minor+1 && m.Minor == floor.Minor && m.Compare(floor) < 0 {
				return fmt.Errorf("%w: it runs %s, and %s requires %s or a later 3.%d first", ErrBelowFloor, m, next, floor, floor.Minor)
			}
		}
	}
	return nil
}

// Downgrades reports whether a release takes etcd's own downgrade first.
func (r Running) Downgrades(next Release) bool {
	return next.Known() && next.Minor == r.Cluster.Minor-1
}

// Reaches is Allows with a downgrade first where that helps. It is what the rules
// version-skips-a-minor, version-goes-back and version-below-floor say of an edit.
func (r Running) Reaches(next Release) error {
	if r.Downgrades(next) {
		return nil
	}
	return r.Allows(next)
}
