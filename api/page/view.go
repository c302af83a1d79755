package page

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"html/template"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// fragmentHeader is the request header with which the script asks for only the changing part of a
// page.
const fragmentHeader = "Brigade-Part"

// noteField is the query parameter that names the action that was just performed.
const noteField = "done"

// view describes one page: its template, how it reads its data from the API, and how it handles
// forms.
type view struct {
	name   string // template name
	title  func(r *http.Request) string
	read   func(p *Page, r *http.Request, who *visitor) (any, error)
	change func(p *Page, r *http.Request, who *visitor) (*notice, error)
}

func views() map[string]view {
	named := func(title string) func(*http.Request) string { return func(*http.Request) string { return title } }
	return map[string]view{
		"/{$}":       {"jobs.html", named("Overview"), readJobs, nil},
		"/jobs/{id}": {"job.html", func(r *http.Request) string { return r.PathValue("id") }, readJob, changeJob},
		"/machines":  {"machines.html", named("Nodes"), readMachines, nil},
		"/history":   {"history.html", named("History"), readHistory, nil},
		"/settings":  {"settings.html", named("Settings"), readSettingsView, testSavedMail},
	}
}

// fragment is the cached rendering of the changing part of a page.
type fragment struct {
	mu            sync.Mutex // held while rendering, so that concurrent requests share the result
	at            time.Time
	renderTime    time.Duration
	text, gzipped []byte
	etag          string
	event         string // the eventHeader of the request for which the text was rendered
}

// eventHeader holds the index of the event for which the script refreshes a job's page. The page is
// rendered once for all visitors who have received that event.
const (
	eventHeader   = "Brigade-Event"
	maxEventIndex = 20 // in bytes
)

// Limits of the page cache. Visitors with the same role and language share cached pages.
const (
	minCacheTTL = time.Second
	maxCacheTTL = 15 * time.Second
	// cacheTTLFactor is the ratio of a page's TTL to its render time. It limits rendering to about
	// 1% of a core, regardless of the number of visitors.
	cacheTTLFactor = 100
	maxCached      = 64
)

// fresh reports whether the cached fragment can still be served.
func (m *fragment) fresh(now time.Time) bool {
	age := now.Sub(m.at)
	return m.text != nil && age >= 0 && age < min(maxCacheTTL, max(minCacheTTL, cacheTTLFactor*m.renderTime))
}

// cache holds recently rendered pages.
type cache struct {
	mu    sync.Mutex
	byKey map[string]*fragment
	jobs  *cachedJobs
}

// allJobs returns the cache entry for the job list, creating it if necessary.
func (s *cache) allJobs() *cachedJobs {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.jobs == nil {
		s.jobs = &cachedJobs{}
	}
	return s.jobs
}

// entry returns the cache entry for key, creating it if necessary.
func (s *cache) entry(key string) *fragment {
	s.mu.Lock()
	defer s.mu.Unlock()
	if m := s.byKey[key]; m != nil {
		return m
	}
	if s.byKey == nil || len(s.byKey) >= maxCached {
		s.byKey = map[string]*fragment{}
	}
	s.byKey[key] = &fragment{}
	return s.byKey[key]
}

// clear empties the cache. It is called after every change.
func (s *cache) clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byKey, s.jobs = nil, nil
}

// fragment returns the changing part of a page, from the cache if possible.
func (p *Page) fragment(r *http.Request, who *visitor, v view) (*fragment, error) {
	lang := languageOf(r)
	query := r.URL.Query()
	query.Del(noteField)
	if r.Method == http.MethodPost {
		return p.renderFragment(r, who, v, lang) // not cached, because it includes the user's input
	}
	m := p.cache.entry(lang + " " + string(who.Role) + " " + r.URL.Path + "?" + query.Encode())
	m.mu.Lock()
	defer m.mu.Unlock()
	isOfJob, event := r.PathValue("id") != "", r.Header.Get(eventHeader)
	mayPredateEvent := isOfJob && event != "" && event != m.event
	if m.fresh(time.Now()) && !mayPredateEvent {
		return &fragment{text: m.text, gzipped: m.gzipped, etag: m.etag}, nil
	}
	began := time.Now()
	now, err := p.renderFragment(r, who, v, lang)
	if err != nil {
		return nil, err
	}
	m.text, m.gzipped, m.etag = now.text, now.gzipped, now.etag
	m.at, m.renderTime = time.Now(), time.Since(began)
	m.event = event[:min(len(event), maxEventIndex)]
	if isOfJob { // A job's verdict, such as "safe to switch", must be recent.
		m.renderTime = 0
	}
	return now, nil
}

// renderFragment renders the changing part of a page.
func (p *Page) renderFragment(r *http.Request, who *visitor, v view, lang string) (*fragment, error) {
	data, err := v.read(p, r, who)
	if err != nil {
		return nil, err
	}
	text, err := p.render(lang, v.name, data)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(text)
	return &fragment{text: text, gzipped: compress(text), etag: `"` + hex.EncodeToString(sum[:12]) + `"`}, nil
}

// show returns a handler that serves the view, or the sign-in form if the visitor is not signed in.
func (p *Page) show(v view) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		who, live := p.pageVisitor(w, r), r.Header.Get(fragmentHeader) != ""
		if who == nil {
			return
		}
		m, err := p.fragment(r, who, v)
		if err != nil {
			p.sendError(w, r, who, err)
			return
		}
		if live {
			w.Header().Set("Content-Type", "text/html; charset=utf-8")
			p.send(w, r, http.StatusOK, m.etag, m.text, m.gzipped)
			return
		}
		var note *notice
		if text := confirmations()[r.URL.Query().Get(noteField)]; text != "" {
			note = &notice{Text: translate(languageOf(r), text)}
		}
		p.sendView(w, r, http.StatusOK, who, v, m, note)
	}
}

// sendView sends a fragment wrapped in the page layout.
func (p *Page) sendView(w http.ResponseWriter, r *http.Request, status int, who *visitor, v view, m *fragment, note *notice) {
	lang := languageOf(r)
	l := &layoutData{
		Lang: lang, Title: translate(lang, v.title(r)), Here: r.URL.Path, Who: who, Notice: note,
		Main: template.HTML(m.text), // already escaped by html/template
	}
	l.Draft = draftOf(r.PostForm, nil)
	l.Others = p.otherNodeURLs(w, r, who)
	p.sendPage(w, r, status, l)
}

// confirmations returns the message shown after each action, keyed by the value of noteField.
func confirmations() map[string]string {
	return map[string]string{
		"pause": "Job paused.", "continue": "Job resumed.", "retry": "Retry requested.",
		"limits": "Limits updated.", "same": "No changes were made.",
	}
}

// change returns the handler for a view's forms. If the result is a simple confirmation, the
// handler redirects to the page, so that reloading does not repeat the action.
func (p *Page) change(v view) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !p.parseSameOriginForm(w, r) {
			return
		}
		who, restored := p.formVisitor(w, r, screen{})
		if who == nil {
			return
		}
		note, err := restored, error(nil)
		if restored == nil {
			note, err = v.change(p, r, who)
		}
		p.cache.clear()
		status := http.StatusOK
		if err != nil {
			if note = p.errorNotice(r, err); note == nil {
				p.sendError(w, r, who, err)
				return
			}
			if problem, ok := errors.AsType[*client.Problem](err); ok {
				status = problem.Status
			}
		}
		if err == nil && restored == nil && len(note.More) == 0 {
			http.Redirect(w, r, (&url.URL{Path: r.URL.Path, RawQuery: noteField + "=" + url.QueryEscape(cmp.Or(note.Text, "same"))}).String(), http.StatusSeeOther)
			return
		}
		m, err := p.fragment(r, who, v)
		if err != nil {
			p.sendError(w, r, who, err)
			return
		}
		p.sendView(w, r, status, who, v, m, note)
	}
}

// filePosition matches the file position in a job validation error, which is meaningless for a
// form.
var filePosition = lazyre.New(`^job:\d+:\d+: `)

// errorNotice converts an API problem to a message for the user. It returns nil for any other
// error.
func (p *Page) errorNotice(r *http.Request, err error) *notice {
	problem, ok := errors.AsType[*client.Problem](err)
	if !ok {
		return nil
	}
	lang := languageOf(r)
	if problem.Code() == client.CodeNoLeader {
		note := &notice{Bad: true, Text: translate(lang, "The cluster has no leader, so the change may not have been applied. Check again in a moment.")}
		if h := problem.Halt; h != nil {
			note.More = []string{escapeUnprintable(TranslateMessage(lang, h.Remedy, h.Message))}
		}
		return note
	}
	return &notice{Bad: true, Text: translate(lang, "The request was rejected."), More: []string{p.describe(lang, problem)}}
}

// describe returns the message of an API problem, escaped and translated. If only the problem's
// code has a translation, that precedes the English message.
func (p *Page) describe(lang string, problem *client.Problem) string {
	english := filePosition.ReplaceAllString(problem.Error(), "")
	text, heading := TranslateMessage(lang, english, problem.Message), catalog.Codes.Lookup("problem."+problem.Code())
	if lang == chinese && text == english && heading != "" {
		text = heading + "：" + text
	}
	return escapeUnprintable(text)
}
