package page

import (
	"cmp"
	"errors"
	"net/http"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// browseStep is one page of the store browser.
type browseStep struct {
	client.Directory
	Side   string
	Failed bool
}

// Field encodes a location for a form field.
func (*browseStep) Field(location string) string { return display.EncodeField(location) }

// side returns the side that is being browsed.
func (f *jobForm) side() string {
	if cmp.Or(f.form.Get("browse"), f.form.Get("side")) == "destination" {
		return "destination"
	}
	return "source"
}

// browse shows the entry that was opened, the next page, or at first the side's current location.
func (f *jobForm) browse() error {
	step := &browseStep{Side: f.side()}
	value := func(name string) string { return display.DecodeField(f.values[step.Side+"."+name]) }
	request := client.Browse{
		Location: display.DecodeField(cmp.Or(f.form.Get("open"), f.form.Get("location"), f.values[step.Side+".url"])),
		Continue: f.form.Get("continue"), AccessKey: value("access_key"), SecretKey: value("secret_key"), SessionToken: value("session_token"),
	}
	err := f.call(http.MethodPost, "/v1/browse", request, &step.Directory)
	if problem, ok := errors.AsType[*client.Problem](err); ok {
		f.status, f.notice = problem.Status, f.p.errorNotice(f.r, err)
		step.Failed, step.Location, step.Parent = true, maskURLs(request.Location), display.DecodeField(f.form.Get("location"))
	} else if err != nil {
		return err
	}
	hidden := f.hidden()
	hidden["side"] = step.Side
	if !step.Failed {
		hidden["location"] = step.Field(step.Location)
	}
	if step.Buckets {
		hidden["all"] = "true"
	}
	return f.showStep("jobbrowse.html", hidden, step)
}

// choose puts the browsed location into the form.
func (f *jobForm) choose() error {
	f.focus = f.side() + ".url"
	f.values[f.focus] = f.input("location")
	if f.side() == "source" {
		f.values["buckets.all"] = f.input("all")
		if _, _, ok := cutRemote(f.values[f.focus]); ok && f.id == "" {
			f.values["buckets.all"] = "" // jobValues implies it, so the user can still type a bucket.
		}
	}
	return f.showFields()
}
