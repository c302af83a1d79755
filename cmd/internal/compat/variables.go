package compat

import (
	"fmt"
	"slices"
	"strings"
)

// This file handles the variables that stand for rclone's flags, such as RCLONE_DRY_RUN.

// setVariables returns the flags that affect what rclone writes or deletes, and whose variables are set.
func (l *line) setVariables() []string {
	names := strings.Fields("dry-run include exclude include-from exclude-from exclude-if-present filter filter-from files-from " +
		"min-age max-age min-size max-size update backup-dir checksum ignore-case")
	matters := func(s spelling) bool {
		return s.Tools&Rclone != 0 && s.Kind != Harmless && !s.shadows
	}
	for name, rows := range l.table {
		if !isReadByRemotes(name) && slices.ContainsFunc(rows, matters) {
			names = append(names, flagName(name))
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool {
		value := l.Getenv(variableOf(name))
		return value == "" || value == "false"
	})
}

// isReadByRemotes reports whether the definitions of remotes account for the variable of a flag.
func isReadByRemotes(flag string) bool {
	if slices.Contains([]string{"--gcs-storage-class", "--azureblob-access-tier"}, flag) || strings.HasPrefix(flag, "--s3-version") {
		return false
	}
	backend, _, _ := strings.Cut(flagName(flag), "-")
	return slices.Contains([]string{"config", "s3", "b2", "azureblob", "gcs"}, backend)
}

func variableOf(flag string) string {
	return "RCLONE_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// readVariables adds those flags to a line of rclone. It leaves a variable to checkVariables if rclone
// might split its value, or combine it with the same flag.
func (l *line) readVariables() error {
	if l.tool != Rclone {
		return nil
	}
	for _, name := range l.setVariables() {
		value := l.Getenv(variableOf(name))
		if _, given := l.own[name]; given || l.seen["--"+name] || strings.ContainsAny(value, `,"`) {
			continue
		}
		l.changed, l.variables = true, append(l.variables, name)
		if err := l.parse([]string{"--" + name + "=" + value}); err != nil {
			return fmt.Errorf("environment: %s: %w", variableOf(name), err)
		}
	}
	return nil
}

// checkVariables rejects a variable that has not been read, because rclone could write or delete less.
func (l *line) checkVariables() error {
	for _, name := range l.setVariables() {
		if !slices.Contains(l.variables, name) {
			return fmt.Errorf("environment: %s is set, but Brigade cannot apply it to this command; "+
				"unset it, and pass the flag instead", variableOf(name))
		}
	}
	return nil
}
