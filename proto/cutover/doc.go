// Package cutoverpb holds the stored entries, node reports and admin messages of package node/cutover.
package cutoverpb
