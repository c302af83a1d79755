package ctl

import (
	"context"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/render"
)

// adviseVerify adds the advice for a verify job to its report: how to read all content, and how to
// repair the differences.
func (j *queriedJob) adviseVerify(ctx context.Context, r *render.Report) {
	if r.Type != fsm.TypeVerify {
		return
	}
	if r.Job.Buckets != nil {
		r.Repair = []string{"repair each bucket on its own; " + j.command("buckets") + " lists the buckets that differ"}
		return
	}
	if j.local != nil {
		r.Repair = []string{"run brigade check with the job's source, destination and options, and add --repair"}
		return
	}
	r.RereadFlag = "--set verify=reread"
	if r.Job.Objects.Failed == 0 {
		return
	}
	const maxPrefix = 50 // leaves room for the suffix in a job ID
	id := j.id[:min(len(j.id), maxPrefix)] + "-repair"
	spec, err := fetchSpecHeader(ctx, j.cluster, j.id)
	if err != nil { // the report is still useful without the locations
		spec.Source.URL, spec.Destination.URL = "SRC", "DST"
	}
	if strings.HasPrefix(spec.Source.URL, "urllist:") { // a list of URLs cannot be combined with a list of keys
		r.Repair = []string{"add a copy job with --set compare=always and a list of the URLs of the keys in " + r.Files.List}
		return
	}
	add := cmdline.New("ctl add", spec.Source.URL, spec.Destination.URL).With(j.node...).With("--id", id)
	if spec.At != "" {
		add = add.With("--at", spec.At)
	}
	add = add.With("--set", "compare=always", "--set", "filter.keys_from="+id+".list", "--yes") // The destination has objects.
	r.Repair = []string{r.Files.List + " > " + id + ".list", add.String()}
}
