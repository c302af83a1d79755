package record

// ReasonNewestOnly is the Reason of a line in a task for changed keys whose events have changed no tag of an
// older version.
const ReasonNewestOnly = "newest only"
