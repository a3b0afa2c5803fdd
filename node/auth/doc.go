// Package auth signs and verifies LiveKit access tokens: HS256 JWTs whose issuer is an API key and whose "video" claim
// holds a participant's grants.
//
// Verifier checks a token's length before parsing it, accepts only HS256 regardless of the header, and requires an
// expiry. Each error has a Kind, which determines its user-facing message and its HTTP status. Revoked tracks the
// revoked tokens of removed participants.
package auth
