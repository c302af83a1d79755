package page

import (
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"
)

const (
	// fileNameSuffix is added to the name of a file input to get the field with the file's name.
	fileNameSuffix = ".name"
	// maxDiscarded is the number of bytes of oversized files that are read and discarded, so that the
	// fields after them arrive, and the form can be shown again with an error.
	maxDiscarded = 256 << 20
	// partOverhead is the number of bytes that each part counts for, in addition to its name and content.
	partOverhead = 64
)

var errFormTooLarge = errors.New("the form is too large")

// readForm sets r.PostForm to at most limit bytes of fields. The content of an uploaded file is an
// ordinary field, and never reaches the disk. A file is cut off one byte after maxListSize.
func readForm(w http.ResponseWriter, r *http.Request, limit int64) error {
	body, total := r.Body, limit
	if limit > maxListSize { // No smaller form has a file.
		total += maxDiscarded
	}
	r.Body = http.MaxBytesReader(w, body, total)
	parts, err := r.MultipartReader()
	if err != nil {
		r.Body, r.MultipartForm = http.MaxBytesReader(w, body, limit), nil
		return r.ParseForm()
	}
	r.PostForm, err = readParts(parts, limit)
	return err
}

func readParts(parts *multipart.Reader, limit int64) (url.Values, error) {
	form := url.Values{}
	for {
		part, err := parts.NextPart()
		if err == io.EOF {
			return form, nil
		}
		if err != nil {
			return nil, err
		}
		name, file, kept := part.FormName(), part.FileName(), limit
		if file != "" {
			form.Add(name+fileNameSuffix, file)
			kept = min(limit, maxListSize)
		}
		content, err := io.ReadAll(io.LimitReader(part, kept+1))
		if err != nil {
			return nil, err
		}
		limit -= int64(partOverhead + len(name) + len(file) + len(content))
		if limit < 0 {
			return nil, errFormTooLarge
		}
		form.Add(name, string(content))
	}
}
