package conf

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// ReplacedDir is the default backup_dir of a move. A destination object may be the only copy of an
// earlier source object with the same name.
const ReplacedDir = ".brigade-replaced/"

// Defaults and limits of the move keys.
const (
	defaultMoveAge = 10 * time.Second
	maxMoveAge     = 10 * time.Minute // A task waits for this long.
)

func moveKeys() []key {
	return []key{
		{path: "move"},
		fieldKey("move.enabled", func(j *Job) *bool { return &j.Move.Enabled }, value.boolean),
		markHarmless(fieldKey("move.min_age", func(j *Job) *string { return &j.Move.MinAge }, value.moveAge)),
		fieldKey("move.accept_loss", func(j *Job) *[]string { return &j.Move.AcceptLoss }, value.lossKinds),
		fieldKey("move.overwrite", func(j *Job) *bool { return &j.Move.Overwrite }, value.boolean),
		fieldKey("move.prune_dirs", func(j *Job) *bool { return &j.Move.PruneDirs }, value.boolean),
		fieldKey("move.empty_dirs", func(j *Job) *string { return &j.Move.EmptyDirs }, value.emptyDirs),
		fieldKey("move.handoff", func(j *Job) *bool { return &j.Move.Handoff }, value.boolean),
		markIdentity(fieldKey("rename_to", func(j *Job) *string { return &j.RenameTo }, value.objectName)),
	}
}

// objectName validates rename_to.
func (v value) objectName() (string, *problem) {
	return parseScalar(v, "a name without a slash; put the directory in destination.url", func(text string) (string, error) {
		if strings.ContainsAny(text, "/\x00"+string(filepath.Separator)) || text == "." || text == ".." {
			return "", fmt.Errorf("%.100q is not the name of an object", text)
		}
		return text, nil
	})
}

// emptyDirs validates move.empty_dirs. It returns "" for the default.
func (v value) emptyDirs() (string, *problem) {
	word, bad := v.oneOf([]string{"default", "keep", "delete"})
	return strings.TrimPrefix(word, "default"), bad
}

// moveAge validates move.min_age. It returns "" for the default.
func (v value) moveAge() (string, *problem) {
	const allowed = "a duration from 0s to 10m; to leave younger objects for a later run, use filter.min_age"
	return parseScalar(v, allowed, func(text string) (string, error) {
		d, err := time.ParseDuration(text)
		switch {
		case err != nil || d < 0 || d > maxMoveAge:
			return "", fmt.Errorf("%.100q is not a valid duration", text)
		case d == defaultMoveAge:
			return "", nil
		}
		return d.String(), nil
	})
}

// MoveAge returns how long an object must be unchanged before a move deletes it.
func MoveAge(m fsm.MoveSpec) time.Duration {
	d, err := time.ParseDuration(m.MinAge)
	if err != nil {
		return defaultMoveAge
	}
	return d
}

// knownLosses holds the values of move.accept_loss: "all", and the kinds that record.LossKind can return
// for an object.
var knownLosses = []string{
	"all", "access", "annotation", "directory xattrs", "encryption", "event hold", "hard link",
	"hard link not restored", "header", "legal hold", "lock", "marker content", "metadata", "more", "mtime",
	"older versions", "owner", "permissions", "retention", "storage class", "tag", "unreadable header",
	"website redirect", "xattr", "xattrs",
}

// lossKinds parses move.accept_loss.
func (v value) lossKinds() (kinds []string, bad *problem) {
	allowed := "any of: " + strings.Join(knownLosses, ", ")
	if v.kind == scalar && strings.TrimSpace(v.text) == "" {
		return nil, nil
	}
	entries, bad := v.entries(allowed)
	for _, e := range entries {
		for kind := range strings.SplitSeq(e.text, ",") {
			kind = strings.ToLower(strings.TrimSpace(kind))
			if !slices.Contains(knownLosses, kind) {
				return nil, &problem{fmt.Sprintf("%.100q is not a kind of property", kind), allowed}
			}
			kinds = append(kinds, kind)
		}
	}
	slices.Sort(kinds)
	return slices.Compact(kinds), bad
}

// checkMove rejects the keys with which a move could lose data, and gives it a backup directory.
func (j *Job) checkMove() error {
	m := j.Move
	if !m.Enabled {
		if j.Written("move.enabled") {
			return nil
		}
		const alone = "it requires move.enabled"
		return j.reject("a job that does not move",
			conflict{"move.min_age", m.MinAge != "", alone}, conflict{"move.accept_loss", m.AcceptLoss != nil, alone},
			conflict{"move.overwrite", m.Overwrite, alone}, conflict{"move.prune_dirs", m.PruneDirs, alone},
			conflict{"move.empty_dirs", m.EmptyDirs != "", alone}, conflict{"move.handoff", m.Handoff, alone})
	}
	const late = "it is applied at the end of a pass, when the source objects are gone; copy instead"
	err := j.reject("move",
		conflict{"type", j.Type != fsm.TypeCopy, "only a job of type copy can move objects"},
		conflict{"preset", j.Preset != "", "a migration keeps its source"},
		conflict{"delete.mode", j.Delete.Mode != "", "every moved object exists only at the destination, and would be deleted"},
		conflict{"versions", j.Versions == fsm.VersionsAll, "Brigade never deletes a version"},
		conflict{"at", j.At != 0, "the current objects may differ from those that are copied"},
		conflict{"source.url", strings.HasPrefix(j.Source.URL, "urllist:"), "the objects in a URL list cannot be deleted"},
		conflict{"verify", j.Verify != "checksum", "only a copy whose content is verified may replace its source"},
		conflict{"preserve.hard_links", j.Preserve.HardLinks, late},
		conflict{"preserve.dir_times", j.Preserve.DirTimes, late},
		conflict{"move.prune_dirs", m.PruneDirs && j.Preserve.Xattrs,
			"preserve.xattrs reads the source's directories at the end of a pass"},
		conflict{"move.empty_dirs", m.EmptyDirs == "keep" && m.PruneDirs, "move.prune_dirs removes directories"})
	if err == nil && !m.Overwrite && j.BackupDir == "" {
		j.BackupDir = ReplacedDir
	}
	return err
}
