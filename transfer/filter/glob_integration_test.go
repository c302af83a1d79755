//go:build integration

package filter

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/needs"
)

// globTree creates files at three depths, and returns their keys.
func globTree(t *testing.T, root string) (keys []string) {
	for _, dir := range []string{"", "d/", "da/", "d/d/", "da/d/"} {
		for _, name := range []string{"a", "b", "ab", "aa", "a.b", "a,b", "dad", ".a"} {
			keys = append(keys, dir+name)
			path := filepath.Join(root, dir, name)
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, nil, 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	return keys
}

// drawGlob returns a pattern for files. If simple is set, no ** depends on the braces around it.
func drawGlob(r *rand.Rand, simple bool) string {
	parts := strings.Fields(`a b d . * * ? [a-b] [!a] \a {a,b} {,.b} {,a} {a*,d} {a,{b,d*}} {d/a,b} {,/**/*} {d/**/a,?}`)
	if !simple {
		parts = append(parts, "{*,a}", "{,*}", "{**/a,b}")
	}
	var pattern strings.Builder
	for range r.IntN(3) {
		pattern.WriteString(draw(r, 1, "d/ d*/ */ **/ d?/ {d,da}/ d*{,a}/ d[!b]/", ""))
	}
	for range 1 + r.IntN(4) {
		pattern.WriteString(parts[r.IntN(len(parts))])
	}
	return pattern.String()
}

// expandWithBash returns the files below root that each pattern selects, or nil for a pattern that the
// shell reads in its own way.
func expandWithBash(t *testing.T, root string, patterns []string) (files [][]string) {
	var script strings.Builder
	script.WriteString("shopt -s globstar dotglob nullglob || exit\n")
	for _, p := range patterns {
		fmt.Fprintf(&script, "set -f; printf '%%s ' %s; set +f; echo; for f in %s; do [[ -f $f ]] && printf '%%s ' \"$f\"; done; echo\n", p, p)
	}
	cmd := exec.Command(needs.Tool(t, "bash", "bash"))
	cmd.Dir, cmd.Env, cmd.Stdin = root, []string{"LC_ALL=C"}, strings.NewReader(script.String())
	out, err := cmd.Output()
	if err != nil {
		needs.Lacks(t, "bash 4 or later is needed: %v", err)
	}
	// A shell leaves the directory at "/", ".." and ".", and its trailing ** matches no file of that name.
	foreign := regexp.MustCompile(`(^| )/|//|(^|[ /])\.\.?[ /]|/\*\*/? |\*\*\*`)
	lines := bytes.Split(out, []byte("\n"))
	for i := range patterns {
		var found []string
		if !foreign.Match(lines[2*i]) {
			found = append([]string{}, strings.Fields(string(lines[2*i+1]))...)
		}
		files = append(files, found)
	}
	return files
}

func TestGlobMatchesLikeBash(t *testing.T) {
	r, root := seeded(t), t.TempDir()
	keys := globTree(t, root)
	var patterns []string
	for len(patterns) < 1500 {
		p := drawGlob(r, len(patterns)%2 == 0)
		// Do not let the shell walk the whole machine.
		if !slices.ContainsFunc(expandBraces(p), func(s string) bool { return strings.HasPrefix(s, "/") || strings.Contains(s, "..") }) {
			patterns = append(patterns, p)
		}
	}
	for i, files := range expandWithBash(t, root, patterns) {
		pattern := patterns[i]
		if files == nil {
			continue
		}
		include, large := &Filter{Include: []string{"/" + pattern}}, regexp.MustCompile(globExpr(pattern))
		for _, key := range keys {
			want := slices.Contains(files, key)
			if got := Matches("/"+pattern, key); got != want {
				t.Fatalf("Matches(%q, %q) = %v, but bash selects %q", "/"+pattern, key, got, files)
			}
			if want && strings.Contains(key, "/") && include.SkipsDirectory(filepath.Dir(key)) {
				t.Fatalf("--include %q skips the directory of %q", "/"+pattern, key)
			}
			// The expression for large patterns does not look through braces to find a whole ** element.
			splitsElement := strings.Contains(pattern, "}*") || strings.Contains(pattern, "**{")
			if i%2 == 0 && !splitsElement && large.MatchString(key) != want {
				t.Fatalf("globExpr(%q) = %s matches %q = %v, but bash selects %q", pattern, large, key, !want, files)
			}
		}
	}
}
