package page

import (
	"bytes"
	"compress/gzip"
	"embed"
	"errors"
	"html/template"
	"log/slog"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
)

//go:embed site
var site embed.FS

// Config holds the dependencies of a Page. Report and Now may be nil.
type Config struct {
	API    http.Handler                               // this node's API handler for clients
	Redeem func(code string) (bearer string, ok bool) // exchanges a sign-in code for its token, once
	Sealer api.Sealer                                 // uses the cluster key, so a cookie is valid on every node
	Logger *slog.Logger
	Lists  URLLists // only the job form needs it
	// Report renders a signed statement as HTML. Without it or ReportIn, reports cannot be downloaded.
	Report func(*client.Proof) ([]byte, error)
	// ReportIn, if set, is called instead of Report with the language "en" or "zh".
	ReportIn func(proof *client.Proof, lang string) ([]byte, error)
	Now      func() time.Time // defaults to time.Now
}

// Page serves the web UI to browsers, and passes all other requests to the API.
type Page struct {
	cfg          Config
	mux          *http.ServeMux
	templates    map[string]*template.Template // by language
	files        map[string]file               // by path
	cache        cache
	machineCache machineCache
}

// file is a static asset, such as the script or the style sheet.
type file struct {
	media, etag string
	text        []byte
}

// New returns a Page. It fails only if the embedded templates or assets are invalid.
func New(cfg Config) (*Page, error) {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.ReportIn == nil && cfg.Report != nil {
		cfg.ReportIn = func(proof *client.Proof, _ string) ([]byte, error) { return cfg.Report(proof) }
	}
	p := &Page{cfg: cfg, mux: http.NewServeMux(), templates: map[string]*template.Template{}, files: map[string]file{}}
	var err error
	for _, lang := range languages() {
		if p.templates[lang], err = template.New("").Funcs(templateFuncs(lang)).ParseFS(site, "site/*.html"); err != nil {
			return nil, err
		}
		p.templates[lang+fileVariant], err = fileTemplates(lang, p.templates[lang])
		if err != nil {
			return nil, err
		}
	}
	for path, media := range map[string]string{"/page/style.css": "text/css; charset=utf-8",
		"/page/script.js": "text/javascript; charset=utf-8", "/page/icon.svg": "image/svg+xml"} {
		p.files[path], err = readAsset(strings.TrimPrefix(path, "/page/"), media)
		if err != nil {
			return nil, err
		}
		p.mux.HandleFunc("GET "+path, p.sendFile)
	}
	for pattern, v := range views() {
		p.mux.HandleFunc("GET "+pattern, p.show(v))
		if v.change != nil {
			p.mux.HandleFunc("POST "+pattern, p.change(v))
		}
	}
	for _, s := range screens() {
		p.mux.HandleFunc("GET "+s.pattern, p.serveScreen(s))
		if s.post != nil {
			p.mux.HandleFunc("POST "+s.pattern, p.serveScreen(s))
		}
	}
	p.mux.HandleFunc("GET /open", p.open)
	p.mux.HandleFunc("POST /session", p.signIn)
	p.mux.HandleFunc("GET /page/events", p.proxyEvents)
	p.mux.HandleFunc("GET /jobs/{id}/{file}", p.download)
	return p, nil
}

// ServeHTTP implements http.Handler. Requests that carry a token or do not ask for a page are
// passed to the API unchanged.
func (p *Page) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if _, pattern := p.mux.Handler(r); pattern == "" || !isBrowser(r) {
		p.cfg.API.ServeHTTP(w, r)
		return
	}
	h := w.Header()
	h.Set("Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "+
		"form-action 'self'; base-uri 'none'; frame-ancestors 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	// With a stricter policy, browsers omit the Origin header when they post a form.
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
	p.mux.ServeHTTP(w, r)
}

// isBrowser reports whether r comes from a browser rather than an API client. API clients send a
// token or do not accept HTML.
func isBrowser(r *http.Request) bool {
	if r.Header.Get("Authorization") != "" {
		return false
	}
	// Browsers do not ask for HTML when they follow a link with the download attribute.
	rest, ofJob := strings.CutPrefix(r.URL.Path, "/jobs/")
	if ofJob && strings.Contains(rest, "/") && len(r.CookiesNamed(cookieName)) > 0 {
		return true
	}
	return strings.HasPrefix(r.URL.Path, "/page/") || strings.Contains(r.Header.Get("Accept"), "text/html")
}

func (p *Page) sendFile(w http.ResponseWriter, r *http.Request) {
	f := p.files[r.URL.Path]
	w.Header().Set("Content-Type", f.media)
	w.Header().Set("Cache-Control", "no-cache") // browsers revalidate it with the ETag
	p.send(w, r, http.StatusOK, f.etag, f.text, nil)
}

// layoutData is the input to the layout template that wraps every page.
type layoutData struct {
	Lang, Title, Here string
	Who               *visitor
	Main              template.HTML
	Notice            *notice
	Others            []string   // web UI addresses of other nodes
	Back              string     // where to redirect after signing in
	Link              bool       // the script reads a sign-in code from the URL
	Static            bool       // the script does not refresh the page
	Draft             url.Values // input that has not been saved, without secrets
	Renew             bool       // show the sign-in form that carries Draft
	Unrevoked         string     // the value of revokeField, if signing out has failed to revoke the token
}

// Under reports whether the page is at path or below it.
func (l *layoutData) Under(path string) bool { return strings.HasPrefix(l.Here+"/", path+"/") }

// notice is a message that shows the result of a user's action.
type notice struct {
	Bad  bool
	Text string
	More []string
}

// render executes the named template in the given language.
func (p *Page) render(lang, name string, data any) ([]byte, error) {
	var b bytes.Buffer
	err := p.templates[variantOf(lang, data)].ExecuteTemplate(&b, name, data)
	return b.Bytes(), err
}

// sendPage renders the layout template and sends the result.
func (p *Page) sendPage(w http.ResponseWriter, r *http.Request, status int, l *layoutData) {
	// Only known messages are shown, so that a link cannot put its own text on the page.
	if done := r.URL.Query().Get(noteField); l.Notice == nil && l.Who != nil && catalog.Page.Lookup(done) != "" {
		l.Notice = &notice{Text: translate(l.Lang, done)}
	}
	text, err := p.render(l.Lang, "page.html", l)
	if err != nil {
		p.cfg.Logger.Error("failed to render page", "path", r.URL.Path, "error", err)
		http.Error(w, "internal error; see the node's log for details", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Language", l.Lang)
	p.send(w, r, status, "", text, nil)
}

// sendError sends an error page, or plain text if the script requested a fragment.
func (p *Page) sendError(w http.ResponseWriter, r *http.Request, who *visitor, err error) {
	lang := languageOf(r)
	status, text := http.StatusInternalServerError, translate(lang, "The page could not be rendered. See the node's log for details.")
	var problem *client.Problem
	title, more := "Error", []string(nil)
	switch {
	case errors.As(err, &problem) && problem.Title == client.StateUnavailableTitle:
		status, title = problem.Status, "State unavailable"
		more = []string{escapeUnprintable(TranslateMessage(lang, problem.Error(), problem.Message))}
		text = translate(lang, "The cluster's state is unavailable on this node. The page will reload when it is available again.")
		w.Header().Set(unavailableHeader, "true")
		if r.Method == http.MethodGet {
			w.Header().Set("Refresh", "5")
		}
	case problem != nil:
		status, text = problem.Status, p.describe(lang, problem)
	default:
		p.cfg.Logger.Error("failed to render page", "path", r.URL.Path, "error", err)
	}
	if r.Header.Get(fragmentHeader) != "" {
		http.Error(w, strings.Join(append([]string{text}, more...), "\n"), status)
		return
	}
	p.sendPage(w, r, status, &layoutData{Lang: lang, Title: translate(lang, title), Who: who, Notice: &notice{Bad: true, Text: text, More: more}})
}

// unavailableHeader signals to the script that the node is running but has no state to show.
const unavailableHeader = "Brigade-State-Unavailable"

// minGzipSize is the size in bytes below which responses are not compressed.
const minGzipSize = 1 << 10

// compress returns text compressed with gzip, or nil if it is too small to be worth compressing.
func compress(text []byte) []byte {
	if len(text) < minGzipSize {
		return nil
	}
	return gzipped(text)
}

func gzipped(text []byte) []byte {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	_, _ = z.Write(text) // writes to a bytes.Buffer cannot fail
	_ = z.Close()
	return b.Bytes()
}

// send writes a response, with gzip if the client accepts it, or status 304 if the ETag matches.
// gzipped is an optional precompressed copy of text.
func (p *Page) send(w http.ResponseWriter, r *http.Request, status int, tag string, text, gzipped []byte) {
	h := w.Header()
	h.Add("Vary", "Accept-Encoding, Accept-Language, Cookie, "+fragmentHeader)
	if tag != "" {
		h.Set("Etag", tag)
		if r.Header.Get("If-None-Match") == tag {
			w.WriteHeader(http.StatusNotModified)
			return
		}
	}
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		if gzipped == nil {
			gzipped = compress(text)
		}
		if gzipped != nil {
			h.Set("Content-Encoding", "gzip")
			text = gzipped
		}
	}
	h.Set("Content-Length", strconv.Itoa(len(text)))
	w.WriteHeader(status)
	if _, err := w.Write(text); err != nil {
		p.cfg.Logger.Debug("failed to send page", "path", r.URL.Path, "error", err)
	}
}
