package page

import (
	"cmp"
	"errors"
	"html/template"
	"net/http"
	"net/url"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// screen is a page that is rendered for one visitor. Unlike a view it is never cached, so it may
// contain the visitor's input.
type screen struct {
	pattern string   // path pattern, without a method
	role    fsm.Role // minimum role; empty admits every visitor. The API checks each call as well.
	maxForm int64    // in bytes; zero means maxForm
	// get shows the page. After a session has expired and been renewed, it is called with the
	// unsent input in exchange.form.
	get func(*exchange) error
	// post handles the page's forms, and may be nil. If it returns a *client.Problem, get is called
	// to show the page again with the problem above it.
	post func(*exchange) error
	// secret reports whether a field must never be sent back to the browser, in addition to those
	// that match secretField. It may be nil.
	secret func(field string) bool
	// scrub removes secrets that are only part of a field from a draft. It may be nil.
	scrub func(draft url.Values)
}

func screens() []screen {
	return slices.Concat(
		remoteScreens(),
		jobFormScreens(),
		jobActionScreens(), deletionScreens(), verifyScreens(), cutoverScreens(),
		nodeScreens(), settingScreens(), tokenScreens(),
		[]screen{},
	)
}

// exchange is one request to a screen, and its response.
type exchange struct {
	p    *Page
	w    http.ResponseWriter
	r    *http.Request
	who  *visitor
	lang string
	form url.Values // the posted fields; nil for GET

	status int     // status that show sends; zero means 200
	notice *notice // message that show puts above the page
	live   bool    // the script keeps the page up to date
	files  bool    // t uses the terms for a directory; set by job
}

// t translates and formats text.
func (x *exchange) t(text string, args ...any) string {
	if x.files {
		return fileText(x.lang, text, args...)
	}
	return translate(x.lang, text, args...)
}

// get fetches an API document with the visitor's token.
func (x *exchange) get(path string, into any) error { return x.p.get(x.r, x.who, path, into) }

// call sends a request to the API with the visitor's token. body and into may be nil.
func (x *exchange) call(method, path string, body, into any) error {
	_, err := x.p.call(x.r, x.who, method, path, nil, body, into)
	return err
}

// show sends the named template inside the layout. It translates title.
func (x *exchange) show(name, title string, data any) error {
	text, err := x.p.render(x.lang, name, data)
	if err != nil {
		return err
	}
	status := cmp.Or(x.status, http.StatusOK)
	if x.r.Header.Get(fragmentHeader) != "" {
		x.w.Header().Set("Content-Type", "text/html; charset=utf-8")
		x.p.send(x.w, x.r, status, "", text, nil)
		return nil
	}
	l := &layoutData{
		Lang: x.lang, Title: translate(x.lang, title), Here: x.r.URL.Path, Who: x.who,
		Notice: x.notice, Static: !x.live,
		Main: template.HTML(text), // already escaped by html/template
	}
	l.Others = x.p.otherNodeURLs(x.w, x.r, x.who)
	x.p.sendPage(x.w, x.r, status, l)
	return nil
}

// redirect sends the browser to a local URL, where message is shown once. message is English text
// that has a translation, or empty.
func (x *exchange) redirect(to, message string) error {
	u, err := url.Parse(to)
	if err != nil {
		return err
	}
	if message != "" {
		query := u.Query()
		query.Set(noteField, message)
		u.RawQuery = query.Encode()
	}
	x.p.cache.clear()
	http.Redirect(x.w, x.r, u.String(), http.StatusSeeOther)
	return nil
}

// confirmation is a page that asks before an action. Its texts are already translated.
type confirmation struct {
	Title   string
	Subject string   // name of the job, node or other thing that is affected
	Lines   []string // paragraphs that describe what happens and what is lost
	Button  string
	Danger  bool              // the action cannot be undone
	Fields  map[string]string // hidden fields
	Back    string            // target of the link that declines
}

// confirm shows a confirmation, whose form is posted to the current URL.
func (x *exchange) confirm(c *confirmation) error { return x.show("confirm.html", c.Title, c) }

// serveScreen returns the handler for both GET and POST requests to a screen.
func (p *Page) serveScreen(s screen) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		x := &exchange{p: p, w: w, r: r, lang: languageOf(r)}
		if r.Method != http.MethodPost {
			x.who = p.pageVisitor(w, r)
		} else if p.parseForm(w, r, cmp.Or(s.maxForm, maxForm)) {
			x.who, x.notice = p.formVisitor(w, r, s)
			x.form = r.PostForm
		}
		if x.who == nil {
			return
		}
		if err := s.serve(x); err != nil {
			p.sendError(w, r, x.who, err)
		}
	}
}

// pageVisitor returns the visitor who requests a page. If there is none, it responds and returns nil.
func (p *Page) pageVisitor(w http.ResponseWriter, r *http.Request) *visitor {
	who, err := p.visitor(r)
	switch {
	case err == nil:
		return who
	case !errors.Is(err, errSignedOut):
		p.sendError(w, r, nil, err)
	case r.Header.Get(fragmentHeader) != "":
		http.Error(w, "signed out", http.StatusUnauthorized)
	default:
		p.signInForm(w, r, http.StatusOK, "")
	}
	return nil
}

func (s screen) serve(x *exchange) error {
	if s.role == fsm.Admin && !x.who.Rules() || s.role == fsm.Operator && !x.who.Operates() {
		return &client.Problem{Status: http.StatusForbidden, Title: x.t("This page requires the role %s.", x.t(string(s.role)))}
	}
	if x.r.Method != http.MethodPost || x.notice != nil { // a restored draft has a notice
		return s.get(x)
	}
	err := s.post(x)
	x.p.cache.clear()
	problem, ok := errors.AsType[*client.Problem](err)
	if !ok {
		return err
	}
	x.status, x.notice = problem.Status, x.p.errorNotice(x.r, err)
	return s.get(x)
}
