module probe

// This release stays old on purpose. It shows that a user's module keeps the loop variables and the GODEBUG settings of
// its own release in virtual time.
go 1.20
