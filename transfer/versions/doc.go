// Package versions reads version listings without trusting them, and shows a bucket as it was at a
// point in time.
//
// # Server faults
//
// Servers repeat entries, lose entries after a version ID marker, include the key of a key marker,
// send all delete markers before the versions, and misplace the null version. The package works
// around these faults where it can prove the result, and reports an error otherwise:
//
//   - A Scanner never continues in the middle of a key. It lists the last key of each page again.
//   - A history that is longer than a page is read in overlapping pages, and the null version is
//     never used as a marker.
//   - If a response may have grouped the delete markers, short listings reveal their position.
//   - A history must begin with the entry that the server reports as the latest.
//   - A key that the ordinary listing has, but the version listing omits, is listed by itself. If
//     it is a folder marker and still has no entry, it counts as a null version.
//
// No client can detect that a server omits the same older entry, or the same deleted key, from
// every response.
//
// # Memory
//
// A History holds its newest page. For each further page it holds only a marker and a digest, and
// lists the page again when it is needed.
package versions
