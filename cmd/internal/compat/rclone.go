package compat

import (
	"path"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// This file resolves the forms that are ambiguous in Brigade, but have one meaning in rclone.

// dropOverruled removes the flags that rclone ignores because of the rest of the line.
func (l *line) dropOverruled() {
	if l.compare != "" || l.seen["--size-only"] {
		l.drop("checksum")
	}
	if l.verb == "copy" && l.neverDeletes() {
		l.drop("delete-excluded")
	}
}

// twoRates matches UPLOAD:DOWNLOAD, but no timetable.
var twoRates = lazyre.New(`^([\w.]+):([\w.]+)$`)

// chooseRate keeps the half of --bwlimit that applies, if data crosses the network in one direction.
func (l *line) chooseRate() {
	rates := twoRates.FindStringSubmatch(l.own["bwlimit"])
	if rates == nil || len(l.places) != 2 || isLocal(l.places[0]) == isLocal(l.places[1]) {
		return
	}
	rate := rates[2]
	if isLocal(l.places[0]) && l.verb != "check" {
		rate = rates[1]
	}
	l.drop("bwlimit")
	l.add("--bwlimit=" + rate)
}

// renameFolder turns copyto and moveto into copy and move if the source is a folder. To save requests, it
// does not look up a name that has an extension.
func (l *line) renameFolder() error {
	verb, renames := strings.CutSuffix(l.verb, "to")
	if !renames || len(l.places) != 2 {
		return nil
	}
	src := l.places[0]
	if !isDirectory(src) {
		if location, _ := splitOptions(src); isLocal(src) || path.Ext(location) != "" {
			return nil
		}
		if isObject, err := l.Exists(src); isObject || err != nil {
			return err
		}
		if isFolder, err := l.Exists(asDirectory(src)); !isFolder {
			return err
		}
	}
	l.verb, l.changed = verb, true
	return nil
}
