//go:build integration

package rclone_test

import (
	"encoding/json"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// This file generates the lines that do not copy one location to another.

// otherForms holds their verbs, operands and flags. DIR is a folder with contents, OBJECT is an object in it,
// NAME is an object that may exist, and PLACE is a bucket or directory that may exist.
var otherForms = map[string]string{
	"rclone": "3×rcat NAME|rcat NAME --s3-storage-class=REDUCED_REDUNDANCY|rcat NAME --size=20 --bwlimit=10M|" +
		"rcat NAME --header-upload=Cache-Control:no-cache --s3-chunk-size=8M|rcat NAME --dry-run|3×mkdir PLACE|2×purge DIR|purge DIR --dry-run|" +
		"lsf DIR|lsf DIR -R --files-only|lsf DIR --dirs-only|lsf DIR --files-only --format=sp --include=*.txt|" +
		"lsf DIR -R --max-depth=2|lsf OBJECT|lsd DIR|lsd SERVER|lsl DIR|lsjson DIR --files-only",
	"aws": "2×cp - NAME|cp - NAME --cache-control=no-cache --expected-size=100|cp - NAME --metadata=team=red|" +
		"cp OBJECT -|mb BUCKET|2×ls DIR|ls DIR --recursive|" +
		"ls DIR --recursive --human-readable --summarize|ls NAME|rm NAME|ls",
	"mc": "3×pipe NAME|pipe NAME --attr=team=red|pipe NAME --part-size=8MiB --concurrent=2|" +
		"mb BUCKET|2×mb BUCKET -p|mb BUCKET --ignore-existing --region=us-east-1|" +
		"2×ls DIR|ls DIR -r|ls OBJECT|ls SERVER|2×cp OBJECT SECOND TARGET|rm OBJECT SECOND",
}

// standardInput is the input of every generated line.
const standardInput = "the text of a stream"

func (g *generator) generateOther() {
	words := strings.Fields(g.pick(otherForms[g.tool]))
	g.verb, g.src = words[0], "nas/one/data"
	g.contents = map[string]version{"nas/one/": {}, "nas/two/": {}, "far/one/": {}}
	g.addTree(g.src, "same|longer", "2|9")
	delete(g.contents, g.src) // MinIO does not list a folder that is also an object.
	delete(g.contents, g.src+"/sub")
	g.contents[g.src+"/a.txt"] = version{"a single object", day}
	g.contents[g.src+"/b.log"] = version{strings.Repeat("long", 400), day}
	operands := map[string]string{
		"DIR": g.src, "OBJECT": g.src + "/a.txt", "SECOND": g.src + "/b.log", "NAME": g.src + g.pick("/a.txt|/new/夏 +%41.txt"),
		"PLACE": "nas/one|nas/new|far/new/x|disk/dst/x", "BUCKET": "nas/one|3×nas/new", "TARGET": "nas/two/x/", "SERVER": "nas",
	}
	for i, word := range words {
		if choices := operands[word]; choices != "" {
			words[i] = g.spell(g.pick(choices), word == "DIR" && g.chance(70))
		}
	}
	g.args = slices.Concat(words, g.remoteFlags)
	if g.tool == "aws" {
		g.args = slices.Concat([]string{"--endpoint-url=$URL", "s3"}, words)
	}
}

// printsResult reports whether scripts read the line's standard output.
func (s *sample) printsResult() bool {
	return strings.HasPrefix(s.verb, "ls") || s.args[len(s.args)-1] == "-"
}

// folderColumns matches the values that the tools make up for a folder: mc's time, and rclone's size and time.
var folderColumns = regexp.MustCompile(`^\[.*\]( +0B \S+/)$|^ +(?:0|-1) \S+ \S+( +-1 .*)$`)

// resultLines returns the sorted lines of a listing.
func resultLines(out string) (lines []string) {
	var entries []struct {
		Path, Name string
		Size       int64
		IsDir      bool
	}
	if json.Unmarshal([]byte(out), &entries) == nil {
		return []string{fmt.Sprint(entries)}
	}
	for line := range strings.SplitSeq(out, "\n") {
		if !ownMarker.MatchString(line) {
			lines = append(lines, folderColumns.ReplaceAllString(line, "$1$2"))
		}
	}
	slices.Sort(lines)
	return lines
}

// ownMarker matches the line of aws-cli or mc for the marker of the listed folder, which Brigade omits.
var ownMarker = regexp.MustCompile(` 0( Bytes)? (data/)?$| 0B (STANDARD )?/$`)

// addWildcard makes Brigade's source a pattern. The tools have no wildcards, so theirs stays the folder,
// with the filter that selects the same objects.
func (g *generator) addWildcard(source string) {
	hasMatch := g.contents[path.Join(g.src, "a.txt")] != version{}
	if !hasMatch || within(g.dst, g.src) || slices.ContainsFunc(g.args, filterFlag.MatchString) {
		return
	}
	g.ownArgs = slices.Clone(g.args)
	g.ownArgs[slices.Index(g.args, source)] = strings.TrimSuffix(source, "/") + "/*.txt"
	g.args = append(g.args, "--include=/*.txt")
}
