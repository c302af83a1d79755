// Package properties defines what a copy has besides its content: headers, user metadata, tags,
// times, encryption and extended attributes.
//
// [Rules] says which of them a job preserves or requests. The code that writes a copy and the code that
// compares one with its source both use these rules, so that a new copy always counts as equal. A
// property that a copy should have but lacks is a loss (store.Loss), and is listed in the key's record.
package properties
