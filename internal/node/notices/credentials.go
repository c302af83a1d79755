package notices

import (
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/notify"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// rejectingSide returns the side whose error a notice reports, or "" if that is unknown.
func rejectingSide(n *fsm.Notice, j *fsm.Job) string {
	side := ""
	if j.Diagnosis != nil && j.Reason == n.Reason { // Otherwise the diagnosis is that of a later error.
		side = j.Diagnosis.Side
	}
	return reasoncode.SideOfError(side, n.Reason)
}

// keyEdits returns the command that replaces the keys of the rejecting side or, if that is "", the
// commands for both sides. destination may be nil.
func keyEdits(job, rejecting string, source, destination *fsm.Side) (edits []notify.KeyEdit) {
	const accessKey, secretKey = "env:ACCESS_KEY", "env:SECRET_KEY"
	add := func(role string, side *fsm.Side) {
		if side == nil || !takesKeys(side.URL) {
			return
		}
		if rejecting != "" && rejecting != role {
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

// deniedPath returns the path of the rejecting side, or "" if that side is unknown or not on a file
// system. destination may be nil.
func deniedPath(rejecting string, source, destination *fsm.Side) string {
	side := map[string]*fsm.Side{"source": source, "destination": destination}[rejecting]
	if side == nil {
		return ""
	}
	at, err := store.Parse(side.URL)
	if err != nil || at.Scheme != "file" {
		return ""
	}
	return at.Path
}

// takesKeys reports whether a location is in an object store.
func takesKeys(url string) bool {
	at, err := store.Parse(url)
	return err == nil && at.Scheme != "file" && at.Scheme != store.ListScheme
}
