// Picture takes screenshots of the web UI in both languages, both themes and both widths. It fails
// if a page is too wide or splits a word. Run it through capture.sh, which starts the cluster that
// it expects.
package main

import (
	"bytes"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"github.com/bucketbrigade/brigade/test/browser"
)

const (
	desktopWidth, phoneWidth = 1180, 390
	height                   = 1060
	loadTimeout              = 2 * time.Minute
)

func main() {
	if len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "usage: picture LINK DIR PATTERN")
		os.Exit(2)
	}
	if err := run(os.Args[1], os.Args[2], os.Args[3]); err != nil {
		fmt.Fprintln(os.Stderr, "picture:", err)
		os.Exit(1)
	}
}

func run(link, out, pattern string) (err error) {
	selected, err := regexp.Compile(pattern)
	if err != nil {
		return err
	}
	at, err := url.Parse(link)
	if err != nil {
		return err
	}
	program, ok := browser.Find()
	if !ok {
		return errors.New("no browser found on PATH; on Debian, install chromium")
	}
	dir, err := os.MkdirTemp("", "brigade-picture-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	b, err := browser.Start(program, dir, "--hide-scrollbars")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.Close()) }()
	c := &camera{browser: b, origin: at.Scheme + "://" + at.Host, out: out}
	errs := []error{c.captureAll(scene{name: "sign-in", path: "/"})}
	if err := errors.Join(b.Go(link), c.waitFor("!!document.getElementById('live')")); err != nil {
		return err
	}
	for _, s := range scenes() {
		if !selected.MatchString(s.name) {
			continue
		}
		if err := c.captureAll(s); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", s.name, err))
		}
	}
	return errors.Join(errs...)
}

// camera writes screenshots of the pages at origin to the directory out.
type camera struct {
	browser     *browser.Browser
	origin, out string
}

// captureAll writes the eight variants of a scene.
func (c *camera) captureAll(s scene) error {
	var errs []error
	for _, lang := range []string{"en-GB", "zh-CN"} {
		if err := c.open(s, lang); err != nil {
			return err
		}
		if s.height > 0 {
			return errors.Join(c.browser.Like(desktopWidth, s.height, "light", lang), c.save(s.name, false))
		}
		for _, width := range []int{desktopWidth, phoneWidth} {
			for _, theme := range []string{"light", "dark"} {
				name := fmt.Sprintf("%s.%s.%s.%d", s.name, lang[:2], theme, width)
				errs = append(errs, c.browser.Like(width, height, theme, lang), c.save(name, true))
			}
			faults, err := c.browser.LayoutFaults()
			if len(faults) > 0 {
				err = fmt.Errorf("in %s at %d pixels: %q", lang, width, faults)
			}
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// open loads a scene's page and runs its steps.
func (c *camera) open(s scene, lang string) error {
	if err := c.browser.Like(desktopWidth, height, "light", lang); err != nil {
		return err
	}
	for _, step := range append([]string{fmt.Sprintf("location.assign(%q)", c.origin+s.path)}, s.steps...) {
		if err := c.browser.Run("window.previous = true; "+step, nil); err != nil {
			return err
		}
		if err := c.waitFor("!window.previous && document.readyState === 'complete'"); err != nil {
			return err
		}
	}
	if s.unfold {
		if err := c.browser.Run("document.querySelectorAll('details:not(.menu)').forEach((d) => d.open = true)", nil); err != nil {
			return err
		}
	}
	if s.shows == "" {
		return nil
	}
	return c.waitFor(fmt.Sprintf("!!document.querySelector(%q)", s.shows))
}

func (c *camera) save(name string, whole bool) error {
	var shot bytes.Buffer
	if err := c.browser.Picture(&shot, whole); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(c.out, name+".png"), shot.Bytes(), 0o644)
}

// waitFor waits until a JavaScript condition is true. It ignores errors, which occur while a page loads.
func (c *camera) waitFor(condition string) error {
	for end := time.Now().Add(loadTimeout); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		var holds bool
		if c.browser.Run(condition, &holds) == nil && holds {
			return nil
		}
	}
	return fmt.Errorf("timed out waiting for %s", condition)
}
