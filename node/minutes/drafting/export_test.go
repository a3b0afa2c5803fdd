package drafting

// WriteGuided is for the test that imports minutescheck, which imports this package.
var WriteGuided = writeGuided
