package gs

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// listPage is the response to objects.list
// (https://cloud.google.com/storage/docs/json_api/v1/objects/list).
type listPage struct {
	Token string     `json:"nextPageToken"`
	Items []resource `json:"items"`
}

// listQuery returns the query string for the page that token identifies or, if token is empty, for
// the page that starts at the given name.
func (s *Store) listQuery(token, from string, keys int) string {
	query := "fields=" + wire.EscapeQuery("nextPageToken,items("+listedFields+")") + "&maxResults=" + strconv.Itoa(keys)
	if s.Prefix != "" {
		query += "&prefix=" + wire.EscapeQuery(s.Prefix)
	}
	switch {
	case token != "":
		query += "&pageToken=" + wire.EscapeQuery(token)
	case from != "":
		query += "&startOffset=" + wire.EscapeQuery(from)
	}
	return query
}

// Prefixes of this package's continuation tokens, which hold either the server's page token or a
// name to start at.
const (
	tokenServer = "t:"
	tokenFrom   = "f:"
)

// fetchPage fetches one page. The server's startOffset is inclusive, so fetchPage requests one
// extra key and drops the start key itself. If that key no longer exists, the extra key becomes the
// start of the next page.
func (s *Store) fetchPage(ctx context.Context, token, after string, keys int) (*wire.Page, error) {
	from, asked := after, min(keys+1, pageSize)
	if after == "" {
		asked = keys
	}
	own, isOwn := strings.CutPrefix(token, tokenFrom)
	theirs, isTheirs := strings.CutPrefix(token, tokenServer)
	switch {
	case isOwn:
		from, after, asked = own, "", keys
	case isTheirs:
		from, after, asked = "", "", keys
	}
	if !isTheirs {
		theirs = ""
	}
	var doc listPage
	r := wire.Request{Op: "list", Method: http.MethodGet, Path: s.objectsPath(), Query: s.listQuery(theirs, from, asked)}
	if _, err := s.readJSON(ctx, r, &doc); err != nil {
		return nil, err
	}
	if from != "" && len(doc.Items) > 0 && doc.Items[0].Name < from {
		return nil, wire.Permanent("list", "", errors.New("the server ignored startOffset and returned earlier keys"))
	}
	return s.page(&doc, after, keys)
}

// withoutCacheControl spares a read the request that checks whether Cache-Control is stored.
var withoutCacheControl = &store.Listed{NoCacheControl: true}

// page converts a response to a page with at most the given number of entries.
func (s *Store) page(doc *listPage, after string, keys int) (*wire.Page, error) {
	items := doc.Items
	if after != "" && len(items) > 0 && items[0].Name == after {
		items = items[1:]
	}
	page := &wire.Page{Entries: make([]wire.Entry, 0, len(items))}
	if doc.Token != "" {
		page.Truncated, page.Token = "true", tokenServer+doc.Token
	}
	if len(items) > keys {
		page.Truncated, page.Token = "true", tokenFrom+items[keys].Name
		items = items[:keys]
	}
	objects := make([]store.Object, len(items)) // one allocation for the whole page
	for i := range items {
		o, err := s.describe(items[i].Name, &items[i])
		if err != nil {
			return nil, wire.Permanent("list", "", err)
		}
		if items[i].Cache == "" {
			o.Listed = withoutCacheControl
		}
		objects[i] = o
		page.Entries = append(page.Entries, wire.Entry{Key: items[i].Name, Known: &objects[i]})
	}
	return page, nil
}
