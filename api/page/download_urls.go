package page

import (
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/bucketbrigade/brigade/api/client"
)

const failedURLs = "failed-urls.txt"

// failedURLsWriter returns a function that writes a job's failed URLs as a URL list. It requests the
// first page at once, so that a visitor who is no admin gets an error and not an empty file.
func (p *Page) failedURLsWriter(r *http.Request, who *visitor) (func(*http.Request, *visitor, io.Writer) error, error) {
	read := func(from string) (*client.URLList, error) {
		page := &client.URLList{}
		return page, p.get(r, who, jobPath(r.PathValue("id"))+"/failed-urls?continue="+url.QueryEscape(from), page)
	}
	page, err := read("")
	if err != nil {
		return nil, err
	}
	page.Lines = append([]string{"# keys"}, page.Lines...)
	return func(_ *http.Request, _ *visitor, w io.Writer) error {
		for {
			if page.Missing != nil {
				page.Lines = append(page.Lines, fmt.Sprintf("# missing records: %d", page.Missing.Records))
			}
			for _, line := range page.Lines {
				if _, err := fmt.Fprintln(w, line); err != nil {
					return err
				}
			}
			if page.Continue == "" {
				return nil
			}
			page, err = read(page.Continue)
			if err != nil {
				return err
			}
		}
	}, nil
}
