package notices

import (
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/notify"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// keyEdits returns the commands that replace the keys of a job's sides. destination may be nil.
func keyEdits(job string, source, destination *fsm.Side) (edits []notify.KeyEdit) {
	const accessKey, secretKey = "env:ACCESS_KEY", "env:SECRET_KEY"
	add := func(role string, side *fsm.Side) {
		if side == nil || !takesKeys(side.URL) {
			return
		}
		edit := cmdline.New("ctl edit", job).With("--set", role+".access_key="+accessKey, "--set", role+".secret_key="+secretKey)
		if side.RemoteSealed != nil { // The keys belong to a remote of the cluster, and the job cannot have its own.
			edit = cmdline.New("ctl remote edit", side.Remote).With("--access-key", accessKey, "--secret-key", secretKey)
		}
		edits = append(edits, notify.KeyEdit{Side: role, Command: edit.String()})
	}
	add("source", source)
	add("destination", destination)
	return edits
}

// takesKeys reports whether a location is in an object store.
func takesKeys(url string) bool {
	at, err := store.Parse(url)
	return err == nil && at.Scheme != "file" && at.Scheme != store.ListScheme
}
