package page

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

const (
	// maxListSize is the maximum size of a pasted or uploaded URL list, in bytes.
	maxListSize = 4 << 20
	// maxListName is the number of bytes that are kept of a file's name.
	maxListName = 100

	listScheme = "urllist:"
	// pastedName is the file name that a job shows for a pasted list.
	pastedName = "pasted-urls.txt"

	listTextField = "list_text"
	listFileField = "list_file"
	heldListField = "held_list" // holds a sealed heldList
)

// URLLists reads the URL lists that visitors paste or upload.
type URLLists interface {
	// Upload converts a list with the options of source, and stores its segments by calling put. It
	// returns the value for the job key list.
	Upload(
		ctx context.Context, source string, content []byte, put func(context.Context, []byte) ([32]byte, error),
	) (reference string, warnings []string, err error)
	// HasSecrets reports whether the text of a list, or the location of one, must not be displayed.
	HasSecrets(text string) bool
}

// formList is a URL list that the visitor has pasted or uploaded. It travels in the form until the
// job is stored, because the cluster soon deletes a list that no job refers to.
type formList struct {
	file      string // the name of the uploaded file; "" for a pasted list
	content   string
	reference string // the value for the job key list; set by uploadList
}

// heldList is a formList that the page does not display.
type heldList struct {
	File    string
	Gzipped []byte
}

var unsafeInFileName = lazyre.New(`[^\pL\pN_.-]+`)

func (f *jobForm) hasListSource() bool {
	return strings.HasPrefix(f.value("source.url"), listScheme)
}

// readList sets f.list to the newest input: a chosen file, else pasted text, else the list that
// the form already had.
func (f *jobForm) readList() {
	switch file := f.form.Get(listFileField + fileNameSuffix); {
	case !f.hasListSource():
	case file != "":
		name := clip.Bytes(unsafeInFileName.ReplaceAllString(file, "_"), maxListName, "")
		f.list = &formList{file: name, content: f.form.Get(listFileField)}
	case f.input(listTextField) != "":
		f.list = &formList{content: strings.ReplaceAll(f.form.Get(listTextField), "\r\n", "\n")}
	default:
		f.list = f.openHeldList()
	}
	if f.list != nil && len(f.list.content) > maxListSize {
		f.list = nil
		f.errs[listTextField] = f.listTooLarge()
	}
}

func (f *jobForm) listTooLarge() string {
	return f.t("The list is larger than %d MiB. Compress the file with gzip, or enter the list's location instead.", maxListSize>>20)
}

func (f *jobForm) openHeldList() *formList {
	var held heldList
	if !f.openField(heldListField, &held) {
		return nil
	}
	r, err := gzip.NewReader(bytes.NewReader(held.Gzipped))
	if err != nil {
		return nil
	}
	content, _ := io.ReadAll(r) // The seal proves that holdList wrote it.
	return &formList{file: held.File, content: string(content)}
}

// holdList adds the list to a page's hidden fields. It seals a file, and text with secrets.
func (f *jobForm) holdList(hidden map[string]string) {
	switch {
	case f.list == nil:
	case f.list.file == "" && !f.p.cfg.Lists.HasSecrets(f.list.content):
		hidden[listTextField] = f.list.content
	default:
		hidden[heldListField] = f.sealField(heldListField, heldList{f.list.file, gzipped([]byte(f.list.content))})
	}
}

// listLocation splits the source into the list's path or URL, and the options with their "?".
func (f *jobForm) listLocation() (place, options string) {
	rest := strings.TrimPrefix(f.value("source.url"), listScheme)
	place, _, _ = strings.Cut(rest, "?")
	return place, rest[len(place):]
}

// nameList makes values describe a job that reads the form's list. The path is only a label.
func (f *jobForm) nameList(values map[string]string) {
	if f.list == nil || !f.hasListSource() {
		return
	}
	values["list"] = f.list.reference
	place, options := f.listLocation()
	keepsName := f.id != "" && place != "" // A job that has run cannot change its source.
	if !keepsName && !strings.Contains(place, "://") {
		values["source.url"] = display.EncodeField(listScheme + "/" + cmp.Or(f.list.file, pastedName) + options)
	}
}

// uploadList stores the form's list in the cluster, as ctl add does with a local file, and returns
// the warnings about it. It does nothing if the job has its list from elsewhere.
func (f *jobForm) uploadList() (warnings []string, err error) {
	if !f.hasListSource() {
		return nil, nil
	}
	place, _ := f.listLocation()
	isElsewhere := strings.Contains(place, "://")
	switch {
	case f.errs[listTextField] != "":
		return nil, f.refuseList(f.errs[listTextField])
	case f.list != nil && isElsewhere:
		return nil, f.refuseList(f.t("Give either the list or its location, not both."))
	case isElsewhere:
		return nil, nil
	case f.list == nil && f.keepsStoredList():
		return nil, nil
	case f.list == nil:
		return nil, f.refuseList(f.t("Paste a list, choose a file, or enter the URL of a list, such as %s.", "file:///shared/urls.txt"))
	}
	source := display.DecodeField(f.jobValues()["source.url"])
	f.list.reference, warnings, err = f.p.cfg.Lists.Upload(f.r.Context(), source, []byte(f.list.content), f.putSegment)
	if _, isOfAPI := errors.AsType[*client.Problem](err); err != nil && !isOfAPI {
		return nil, f.refuseList(err.Error())
	}
	return warnings, err
}

// keepsStoredList reports whether the job refers to a list that was uploaded earlier.
func (f *jobForm) keepsStoredList() bool {
	place, _ := f.listLocation()
	return f.values["list"] != "" && place != ""
}

func (f *jobForm) refuseList(reason string) error {
	f.errs[listTextField] = reason
	return &client.Problem{Status: http.StatusUnprocessableEntity}
}

func (f *jobForm) putSegment(_ context.Context, data []byte) (name [32]byte, err error) {
	var stored client.Stored
	header := map[string]string{"Content-Type": wire.MediaBytes}
	if _, err := f.p.call(f.r, f.who, http.MethodPut, "/v1/segments", header, data, &stored); err != nil {
		return name, err
	}
	_, err = hex.Decode(name[:], []byte(stored.Name))
	return name, err
}

// listPicker is the part of the source's field that takes a URL list.
type listPicker struct {
	Text, File *formField
	Held       *formField // the checkbox that keeps a list that is not displayed; may be nil
	MaxSize    int
	TooLarge   string // the error for a file above MaxSize
}

// listPicker returns the controls for a list, and removes their values from hidden.
func (f *jobForm) listPicker(hidden map[string]string) *listPicker {
	p := &listPicker{
		Text: &formField{
			Name: listTextField, Label: f.t("Paste the URLs"), Lines: true, Value: hidden[listTextField],
			Example: "https://www.example.com/photos/a.jpg", Error: f.explain(f.errs[listTextField]),
			Help: f.t("One URL per line, optionally followed by a tab and the name for its copy. A CSV or TSV table with a column of URLs works too."),
		},
		File: &formField{
			Name: listFileField, Label: f.t("Or upload a file"),
			Help: f.t("Up to %d MiB, as text or compressed with gzip. It replaces the pasted URLs.", maxListSize>>20),
		},
		MaxSize: maxListSize, TooLarge: f.listTooLarge(),
	}
	if sealed := hidden[heldListField]; sealed != "" {
		p.Held = &formField{
			Name: heldListField, Box: &checkbox{On: sealed, Checked: true},
			Label: f.t("Use the uploaded file %s", f.list.file), Help: f.t("To replace it, paste or upload another list."),
		}
		if f.list.file == "" {
			p.Held.Label = f.t("Use the pasted list, which is hidden because it may contain signatures or passwords")
		}
	}
	if f.list == nil && f.keepsStoredList() {
		p.Text.Help = f.t("The job keeps its uploaded list, unless you paste or upload another.") + " " + p.Text.Help
	}
	delete(hidden, listTextField)
	delete(hidden, heldListField)
	return p
}
