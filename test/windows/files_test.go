//go:build integration && nightly

package windows_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

func TestFormsOfPaths(t *testing.T) {
	m, files := newMachine(t), tree{"a.txt": "a"}
	m.write("src", files)
	slashed := func(name string) string { return strings.ReplaceAll(m.path(name), `\`, "/") }
	forms := map[string]string{
		"slashes":  slashed("slashes"),
		"url":      "file:///" + strings.TrimPrefix(slashed("url"), "/"),
		"relative": "relative",
	}
	if onWindows {
		forms["trailing"] = m.path("trailing") + `\`
		forms["dot/$x"] = `.\dot\$x`
		forms["long"] = `\\?\` + m.path("long")
	}
	if underWine {
		// Wine looks for shares in this directory.
		server := filepath.Join(shared.wine.dir, "dosdevices", "unc", "nas")
		must(t, os.RemoveAll(server))
		must(t, os.MkdirAll(server, 0o755))
		must(t, os.Symlink(m.dir, filepath.Join(server, "share")))
		forms["unc"] = `\\nas\share\unc`

		m.write(".", tree{"job.cfg": "srcType=local\nsrcPrefix=//nas/share/src/\ndestType=nas\ndestMountDir=//nas/share/cfg/\n"})
		m.job(0, counts{Copied: 1}, "import", "job.cfg")
		m.wantTree("cfg", files)
	}
	for dir, form := range forms {
		m.job(0, counts{Copied: 1}, "copy", m.path("src"), form)
		m.wantTree(dir, files)
	}
	m.run(exitcode.Usage, "copy", m.path("src"), m.path("SRC/inside"))
}

// TestLinkedDirectory uses a junction on Windows, and a symbolic link on macOS.
func TestLinkedDirectory(t *testing.T) {
	m := newMachine(t)
	m.write("src", tree{"a.txt": "a"})
	m.write("elsewhere", tree{"sub/b.txt": "b"})
	switch link := m.host("src/link"); {
	case underWine:
		// Wine reports a mount point as a junction. The program does not enter this one.
		must(t, os.Symlink("/dev/shm", link))
	case onWindows:
		must(t, exec.Command("cmd", "/c", "mklink", "/J", link, m.host("elsewhere")).Run())
	default:
		must(t, os.Symlink(m.host("elsewhere"), link))
	}
	if out := m.run(0, "copy", m.path("src"), m.path("dst")); !strings.Contains(out, "--links=follow") {
		t.Errorf("brigade copy printed %q, want advice on the skipped link", out)
	}
	m.wantTree("dst", tree{"a.txt": "a"})
	if underWine {
		return
	}
	m.job(0, counts{Copied: 2}, "copy", m.path("src"), m.path("followed"), "-L")
	m.wantTree("followed", tree{"a.txt": "a", "link/sub/b.txt": "b"})
	m.job(0, counts{Copied: 1}, "copy", m.path("src/link/sub"), m.path("through"))
}

func TestNames(t *testing.T) {
	m := newMachine(t)
	if !underWine {
		files := tree{strings.Repeat("照", 200): "600 bytes in UTF-8"}
		m.write("src", files)
		m.job(0, counts{Copied: 1}, "copy", m.path("src"), m.path("dst"))
		m.wantTree("dst", files)
		return
	}
	// Linux can create names that Windows cannot open. Each must fail rather than be left out.
	m.write("src", tree{"a": "1", "a.": "2", "space /f": "3", "dir./f": "4", "nul": "5"})
	m.job(exitcode.Failed, counts{Copied: 1, Failed: 4}, "copy", m.path("src"), m.path("dst"))
	m.wantTree("dst", tree{"a": "1"})
}
