package manifestcheck

import (
	"fmt"
	"testing"
	"testing/fstest"

	"github.com/quorate/quorate/cel/suite"
)

func TestListedSubdirectoriesBelongToTheirFolder(t *testing.T) {
	files := fstest.MapFS{"a/policy.yaml": {Data: []byte("folders: [left, right]")}}
	for _, stem := range []string{"a/left/one", "a/right/two", "a/apart/three"} {
		files[stem+".yaml"], files[stem+"_test.yaml"] = &fstest.MapFile{}, &fstest.MapFile{}
	}
	for pattern, want := range map[string]string{
		"a/...":            "[{a []} {a/apart []}]",
		"a/left":           "[{a [a/left/one_test.yaml]}]",
		"a/left/...":       "[{a [a/left/one_test.yaml]}]",
		"a/right/two.yaml": "[{a [a/right/two_test.yaml]}]",
		"a/apart":          "[{a/apart []}]",
	} {
		if targets, err := suite.Find(files, []string{pattern}); err != nil || fmt.Sprint(targets) != want {
			t.Errorf("Find(%s): got %v and the error %v, want %s", pattern, targets, err, want)
		}
	}
	for pattern, want := range map[string]string{"a/...": "[a a/apart]", "a/left/": "[a]", "a/apart": "[a/apart]"} {
		if dirs, err := RuleDirectories(files, pattern); err != nil || fmt.Sprint(dirs) != want {
			t.Errorf("RuleDirectories(%s): got %v and the error %v, want %s", pattern, dirs, err, want)
		}
	}
}
