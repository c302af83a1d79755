//go:build integration && linux

package deploy_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/busy"
)

var guideCommand = regexp.MustCompile(`(?m)^brigade .*`)

// followSection runs the commands under a heading of a guide on the first machine, in the site's
// directory. The machine has the site's key in ~/.ssh.
func (s *site) followSection(t *testing.T, page, heading string) {
	t.Helper()
	_, section, _ := strings.Cut(read(t, "../../docs/guides/"+page), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	lines := guideCommand.FindAllString(section, -1)
	if len(lines) == 0 {
		t.Fatalf("%s has no commands under %q", page, heading)
	}
	chinese := guideCommand.FindAllString(read(t, "../../docs/zh/guides/"+page), -1)
	first := s.machines[0]
	first.must(t, "cp", "-p", s.key, "/root/.ssh/id_ed25519")
	for _, line := range lines {
		if !slices.Contains(chinese, line) {
			t.Errorf("the Chinese %s lacks the command %q", page, line)
		}
		first.must(t, slices.Concat([]string{"env", "-C", s.dir, program}, strings.Fields(line)[1:])...)
	}
	eventually(t, "all nodes see each other", func() bool { return first.alive(t) == len(s.machines) })
}

func TestDeploySectionOfSetupGuide(t *testing.T) {
	busy.Parallel(t)
	s := newSite(t, 2)
	write(t, filepath.Join(s.dir, "hosts.txt"), read(t, s.list(t, s.machines...)))
	s.followSection(t, "cluster-setup.md", "Deploying over SSH")
	if _, err := os.Stat(filepath.Join(s.dir, "cluster.key")); err != nil {
		t.Errorf("the key is not next to the host list: %v", err)
	}
}

func TestOssimportGuide(t *testing.T) {
	busy.Parallel(t)
	s := newSite(t, 2)
	s.list(t, s.machines...)
	src, dst := t.TempDir(), t.TempDir()
	write(t, filepath.Join(src, "a.jpg"), "a")
	write(t, filepath.Join(s.dir, "conf", "job.cfg"),
		"jobName=photos\nsrcType=local\nsrcPrefix="+src+"/\ndestType=nas\ndestMountDir="+dst+"/\n")
	s.followSection(t, "from-ossimport-and-osstransfer.md", "Coming from ossimport")
	eventually(t, "the job copies the file", func() bool {
		got, err := os.ReadFile(filepath.Join(dst, "a.jpg"))
		return err == nil && string(got) == "a"
	})
}
