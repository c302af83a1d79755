package results

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
)

// Path is the location of the published results, relative to the root of the repository.
const Path = "tools/bench/RESULTS.json"

// A generated section of a page lies between these two lines.
const (
	sectionBegin = "<!-- make bench writes the %s from here -->\n"
	sectionEnd   = "<!-- to here -->\n"
)

// Publish saves the results in the repository at root, and regenerates the pages and charts. The
// everyday workloads and the others are published separately, so r may lack either group.
func (r *Results) Publish(root string) error {
	if err := r.checkPublishable(); err != nil {
		return err
	}
	bulk, everyday := r.split()
	if err := bulk.publishAs(root, Path, bulk.render); err != nil {
		return err
	}
	return everyday.publishAs(root, EverydayPath, everyday.renderEveryday)
}

// publishAs writes the files that render returns, and saves the results at path. It does nothing if
// there are no workloads.
func (r *Results) publishAs(root, path string, render func(root string) (map[string]string, error)) error {
	if len(r.Workloads) == 0 {
		return nil
	}
	files, err := render(root)
	if err != nil {
		return err
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(root, name), []byte(content), 0o644); err != nil {
			return fmt.Errorf("publish results: %w", err)
		}
	}
	return r.Save(filepath.Join(root, path))
}

// render returns the content of every file that shows results, by its path relative to root.
func (r *Results) render(root string) (map[string]string, error) {
	all := view{Results: r}
	pages := map[string]map[string]string{
		"tools/bench/README.md": {
			"setup": all.setup(), "times": all.times(), "targets": all.targets(), "resources": all.resources(), "calls": all.nas(),
		},
	}
	charts := map[string]string{}
	for _, v := range []view{{r, false}, {r, true}} {
		docs := v.pick("docs/", "docs/zh/")
		charts[docs+"performance.svg"] = v.chart()
		pages[v.pick("README.md", "docs/zh/README.md")] = map[string]string{"headline": v.headline()}
		pages[docs+"performance.md"] = map[string]string{
			"summary": v.summary(), "conditions": v.conditions(), "cluster": v.cluster(), "sizing": v.sizing(),
		}
	}
	files, err := fillPages(root, pages)
	if err != nil {
		return nil, err
	}
	maps.Copy(files, charts)
	return files, nil
}

// fillPages returns each page with its named sections replaced, by its path relative to root.
func fillPages(root string, pages map[string]map[string]string) (map[string]string, error) {
	files := map[string]string{}
	for path, sections := range pages {
		page, err := fill(filepath.Join(root, path), sections)
		if err != nil {
			return nil, err
		}
		files[path] = page
	}
	return files, nil
}

// minRounds is the number of runs that each published figure needs.
const minRounds = 3

func (r *Results) checkPublishable() error {
	if r.Scale != 1 {
		return fmt.Errorf("results at scale %d cannot be published; run the benchmark at full size", r.Scale)
	}
	for _, w := range r.Workloads {
		for _, p := range w.Programs {
			if p.measured() && len(p.Runs) < minRounds {
				return fmt.Errorf("a published figure needs %d rounds, but %s has %d on %s; add them with -resume",
					minRounds, p.Name, len(p.Runs), w.ID)
			}
		}
	}
	return nil
}

// fill returns the page at path with the named sections replaced.
func fill(path string, sections map[string]string) (string, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("read page: %w", err)
	}
	page := string(text)
	for name, content := range sections {
		begin := fmt.Sprintf(sectionBegin, name)
		before, rest, _ := strings.Cut(page, begin)
		_, after, found := strings.Cut(rest, sectionEnd)
		if !found {
			return "", fmt.Errorf("%s has no section between %q and %q", path, begin, sectionEnd)
		}
		page = before + begin + content + sectionEnd + after
	}
	return page, nil
}
