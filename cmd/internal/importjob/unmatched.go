package importjob

// warnUnmatched warns about each pattern that matched no key, unless the user has just seen it in
// the text report.
func (a *app) warnUnmatched(f *importFlags, patterns []string) {
	reportOnStderr := f.isList() && !f.dryRun
	if !f.quiet && !f.json && (reportOnStderr || a.Terminals.Out && a.Terminals.Err) {
		return
	}
	for _, pattern := range patterns {
		a.Warnf("matched nothing: %s", pattern)
	}
}
