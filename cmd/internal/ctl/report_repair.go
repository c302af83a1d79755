package ctl

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/render"
)

// repairSuffix ends the ID that is advised for a repair.
const repairSuffix = "-repair"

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
	id := j.id[:min(len(j.id), maxPrefix)] + repairSuffix
	spec, err := fetchSpecHeader(ctx, j.cluster, j.id)
	if err != nil { // the report is still useful without the locations
		spec.Source.URL, spec.Destination.URL = "SRC", "DST"
	}
	if strings.HasPrefix(spec.Source.URL, "urllist:") { // a list of URLs cannot be combined with a list of keys
		r.Repair = []string{"add a copy job with --set compare=always and the URL list from " + r.Files.List}
		return
	}
	add := cmdline.New("ctl add", spec.Source.URL, spec.Destination.URL).With(j.node...).With("--id", id)
	if spec.At != "" {
		add = add.With("--at", spec.At)
	}
	for _, assignment := range preservedByMaker(ctx, j.cluster, &spec) {
		add = add.With("--set", assignment)
	}
	add = add.With("--set", "compare=always", "--set", "filter.keys_from="+id+".list", "--yes") // The destination has objects.
	r.Repair = []string{r.Files.List + " > " + id + ".list", add.String()}
}

// maxMakers is the number of jobs whose configuration preservedByMaker fetches.
const maxMakers = 200

// preservedByMaker returns the preserve keys, as KEY=VALUE, of a copy job between the locations of the verify job
// check. It omits default values, and locks, which need histories.
func preservedByMaker(ctx context.Context, c *client.Client, check *specHeader) (set []string) {
	list, err := c.Jobs(ctx)
	if err != nil { // The report is still useful without them.
		return nil
	}
	copies := slices.DeleteFunc(list.Jobs, func(j client.Job) bool { return j.Type != "" || strings.HasSuffix(j.ID, repairSuffix) })
	for _, j := range copies[:min(len(copies), maxMakers)] {
		made, err := fetchSpecHeader(ctx, c, j.ID)
		if err != nil || !samePlace(made.Source.URL, check.Source.URL) || !samePlace(made.Destination.URL, check.Destination.URL) {
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(made.Preserve)) {
			if value := fmt.Sprint(made.Preserve[name]); name != "object_lock" && value != defaultPreserved(name) {
				set = append(set, "preserve."+name+"="+value)
			}
		}
		return set
	}
	return nil
}

// defaultPreserved returns the default value of a key under preserve.
func defaultPreserved(name string) string {
	defaults := map[string]string{
		"metadata": "true", "content_type": "true", "storage_class": "keep", "mtime": "auto", "media_types": "brigade",
	}
	return cmp.Or(defaults[name], "false")
}

// samePlace reports whether two URLs differ at most in their options and a last slash.
func samePlace(a, b string) bool {
	a, _, _ = strings.Cut(a, "?")
	b, _, _ = strings.Cut(b, "?")
	return strings.TrimSuffix(a, "/") == strings.TrimSuffix(b, "/")
}
