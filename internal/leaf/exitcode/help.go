package exitcode

// Help documents one exit code. The manual's reference is generated from these.
type Help struct {
	Code            int
	Meaning, Remedy string
}

// Helps documents every exit code.
func Helps() []Help {
	return []Help{
		{OK, "The command succeeded. For a job, every object is accounted for.", ""},
		{Fatal, "The command could not continue, or the job was paused. Typical causes are rejected credentials, a " +
			"missing bucket, an unreachable store, a wrong clock, a full disk and a locked state directory.",
			"Fix the reported problem and run the command again. Progress is kept."},
		{Usage, "The command line, the job file or a URL is invalid.", "Correct it."},
		{Failed, "The job finished, but some objects failed.", "Read the report, fix the cause and run the job again."},
		{Differs, "Verification found differences, or a cutover found conflicts.", "Read the report, and repair the objects that it lists."},
		{NoTransfer, "The job succeeded but copied nothing, and the command line asked to treat that as an error.", ""},
		{Interrupted, "The command was interrupted.", "Run it again to resume."},
	}
}
