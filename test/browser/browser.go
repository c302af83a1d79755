// Package browser drives headless Chromium for tests of the web UI. It speaks the DevTools protocol
// over two pipes, and needs too few commands to justify a library.
package browser

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"
)

// Find looks for a browser on PATH.
func Find() (path string, ok bool) {
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome", "chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			return path, true
		}
	}
	return "", false
}

// Browser is a browser process with one open page.
type Browser struct {
	cmd     *exec.Cmd
	to      *os.File
	from    *os.File
	session string
	ended   chan struct{} // closed when the browser's output ends

	mu     sync.Mutex
	last   int
	waits  map[int]chan message
	errors []string
}

// message is a DevTools protocol message.
type message struct {
	ID      int             `json:"id,omitempty"`
	Session string          `json:"sessionId,omitempty"`
	Method  string          `json:"method,omitempty"`
	Params  json.RawMessage `json:"params,omitempty"`
	Result  json.RawMessage `json:"result,omitempty"`
	Error   *struct {
		Message string `json:"message"`
	} `json:"error,omitempty"`
}

// patience is the timeout for one command. Commands are slow only if the machine is overloaded.
const patience = 3 * time.Minute

// Start starts a browser with its profile in dir and any additional flags.
func Start(path, dir string, flags ...string) (b *Browser, err error) {
	theirIn, ourOut, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	ourIn, theirOut, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, theirIn.Close(), ourOut.Close())
	}
	b = &Browser{to: ourOut, from: ourIn, ended: make(chan struct{}), waits: map[int]chan message{}}
	b.cmd = exec.Command(path, append([]string{
		"--headless=new", "--remote-debugging-pipe", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--disable-sync", "--no-proxy-server", "--user-data-dir=" + dir,
		// Chromium contacts its vendor despite the flags above.
		"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost",
	}, flags...)...)
	b.cmd.Env = append(os.Environ(), "HOME="+dir)
	b.cmd.ExtraFiles = []*os.File{theirIn, theirOut} // file descriptors 3 and 4
	// The browser's children inherit this pipe, so Wait returns only when they have all exited.
	b.cmd.Stderr, b.cmd.WaitDelay = io.Discard, patience
	err = b.cmd.Start()
	_, _ = theirIn.Close(), theirOut.Close()
	if err != nil {
		return nil, errors.Join(err, ourIn.Close(), ourOut.Close())
	}
	go b.read()
	if err := b.attach(); err != nil {
		return nil, errors.Join(err, b.Close())
	}
	return b, nil
}

// attach opens a page and subscribes to its events.
func (b *Browser) attach() error {
	var made struct{ TargetID, SessionID string }
	if err := b.call("Target.createTarget", map[string]any{"url": "about:blank"}, &made); err != nil {
		return err
	}
	if err := b.call("Target.attachToTarget", map[string]any{"targetId": made.TargetID, "flatten": true}, &made); err != nil {
		return err
	}
	b.session = made.SessionID
	for _, domain := range []string{"Page", "Runtime", "Log"} {
		if err := b.call(domain+".enable", nil, nil); err != nil {
			return err
		}
	}
	return nil
}

// Close kills the browser, and waits for it and its child processes to exit. The profile can then
// be removed.
func (b *Browser) Close() error {
	err := b.cmd.Process.Kill()
	_ = b.cmd.Wait() // always fails after Kill
	_ = b.to.Close()
	<-b.ended
	return errors.Join(err, b.from.Close())
}

// read dispatches the browser's messages until it exits.
func (b *Browser) read() {
	defer close(b.ended)
	for in := bufio.NewReader(b.from); ; {
		text, err := in.ReadBytes(0)
		if err != nil {
			return
		}
		var m message
		if json.Unmarshal(text[:len(text)-1], &m) != nil {
			continue
		}
		b.mu.Lock()
		if wait := b.waits[m.ID]; wait != nil {
			delete(b.waits, m.ID)
			wait <- m
		}
		if said := complaint(&m); said != "" {
			b.errors = append(b.errors, said)
		}
		b.mu.Unlock()
	}
}

// complaint returns the text of a console error, or "" if m is not one.
func complaint(m *message) string {
	var p struct {
		Type             string
		Entry            struct{ Level, Text, URL string }
		ExceptionDetails struct {
			Text      string
			Exception struct{ Description string }
		}
	}
	if json.Unmarshal(m.Params, &p) != nil {
		return ""
	}
	switch {
	case m.Method == "Runtime.exceptionThrown":
		return p.ExceptionDetails.Text + " " + p.ExceptionDetails.Exception.Description
	case m.Method == "Log.entryAdded" && p.Entry.Level == "error":
		return p.Entry.Text + " " + p.Entry.URL
	case m.Method == "Runtime.consoleAPICalled" && p.Type == "error":
		return string(m.Params)
	}
	return ""
}

// Errors returns the console errors logged so far.
func (b *Browser) Errors() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return append([]string{}, b.errors...)
}

// call sends a command and waits for the response.
func (b *Browser) call(method string, params any, into any) error {
	text, err := json.Marshal(params)
	if err != nil {
		return err
	}
	answer := make(chan message, 1)
	b.mu.Lock()
	b.last++
	m := message{ID: b.last, Session: b.session, Method: method}
	if params != nil {
		m.Params = text
	}
	b.waits[m.ID] = answer
	text, err = json.Marshal(m)
	if err == nil {
		_, err = b.to.Write(append(text, 0))
	}
	b.mu.Unlock()
	if err != nil {
		return fmt.Errorf("%s: %w", method, err)
	}
	select {
	case m = <-answer:
	case <-b.ended:
		return fmt.Errorf("%s: the browser exited", method)
	case <-time.After(patience):
		return fmt.Errorf("%s: no response within %s", method, patience)
	}
	if m.Error != nil {
		return fmt.Errorf("%s: %s", method, m.Error.Message)
	}
	if into == nil {
		return nil
	}
	return json.Unmarshal(m.Result, into)
}

// Go navigates to an address without waiting for the page to load.
func (b *Browser) Go(address string) error {
	var done struct{ ErrorText string }
	if err := b.call("Page.navigate", map[string]any{"url": address}, &done); err != nil {
		return err
	}
	if done.ErrorText != "" {
		return errors.New(done.ErrorText)
	}
	return nil
}

// Run evaluates a script in the page and decodes its value into into, unless into is nil. If the
// value is a promise, Run waits for it.
func (b *Browser) Run(script string, into any) error {
	var done struct {
		Result           struct{ Value json.RawMessage }
		ExceptionDetails *struct {
			Exception struct{ Description string }
		}
	}
	params := map[string]any{"expression": script, "returnByValue": true, "awaitPromise": true, "userGesture": true}
	if err := b.call("Runtime.evaluate", params, &done); err != nil {
		return err
	}
	if done.ExceptionDetails != nil {
		return fmt.Errorf("script: %s", done.ExceptionDetails.Exception.Description)
	}
	if into == nil || len(done.Result.Value) == 0 {
		return nil
	}
	return json.Unmarshal(done.Result.Value, into)
}

// SetTimeZone emulates a time zone, such as "Asia/Shanghai".
func (b *Browser) SetTimeZone(name string) error {
	return b.call("Emulation.setTimezoneOverride", map[string]any{"timezoneId": name}, nil)
}

// Like emulates a device with the given size in pixels, color scheme ("light" or "dark") and
// languages (such as "zh-CN").
func (b *Browser) Like(width, height int, scheme, languages string) error {
	err := b.call("Emulation.setDeviceMetricsOverride", map[string]any{"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 600}, nil)
	if err == nil {
		err = b.call("Emulation.setEmulatedMedia", map[string]any{"features": []any{map[string]any{"name": "prefers-color-scheme", "value": scheme}}}, nil)
	}
	if err != nil {
		return err
	}
	var agent struct{ UserAgent string }
	if err := b.call("Browser.getVersion", nil, &agent); err != nil {
		return err
	}
	return b.call("Emulation.setUserAgentOverride", map[string]any{"userAgent": strings.ReplaceAll(agent.UserAgent, "Headless", ""), "acceptLanguage": languages}, nil)
}

// Picture writes a PNG screenshot of the viewport or, if whole is set, of the entire page.
func (b *Browser) Picture(w io.Writer, whole bool) error {
	var shot struct{ Data string }
	if err := b.call("Page.captureScreenshot", map[string]any{"format": "png", "captureBeyondViewport": whole}, &shot); err != nil {
		return err
	}
	_, err := io.Copy(w, base64.NewDecoder(base64.StdEncoding, strings.NewReader(shot.Data)))
	return err
}
