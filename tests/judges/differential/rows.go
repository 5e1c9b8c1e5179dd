package main

import "fmt"

// row is a row of docs/reference/etcd-differences.md. A difference may be accepted or avoided only by naming its row.
type row struct{ firstCell string }

var rows []row

func documented(firstCell string) row {
	rows = append(rows, row{firstCell})
	return row{firstCell}
}

var (
	rowPasswordChange   = documented("A user's password is changed")
	rowOpenWatch        = documented("A user loses the permission for an open watch, or authentication is enabled while an anonymous watch is open")
	rowEmptyTxn         = documented("Transaction without operations, or with only nested transactions")
	rowNotRoot          = documented("A caller without the role `root` changes users or roles")
	rowEmptyPassword    = documented("Login with an empty password")
	rowNewUserHash      = documented("`hashedPassword` of a new user")
	rowReducePermission = documented("Reducing a permission whose range starts at the same key as another permission")
	rowPermissionOrder  = documented("Order of a role's permissions that start at the same key")
	rowEndBeforeKey     = documented("Permission for a range whose end is before its key")
	rowCommonName       = documented("Common name in a client certificate")

	rowSortWithoutOrder   = documented("Range with `sort_target` and `limit`, but no `sort_order`")
	rowStreamWithoutOrder = documented("RangeStream with `sort_target`, but no `sort_order`")
	rowStreamMessages     = documented("Size of the messages of RangeStream")
	rowTies               = documented("Keys that tie in a sorted range")
	rowKeysOnly           = documented("Range with `keys_only`")
	rowNegativeRevision   = documented("Range with a negative revision inside a transaction")
	rowKeptAfterDelete    = documented("One transaction deletes all keys from some key onwards, then puts one of them with `ignore_value` or `ignore_lease`")
	rowHeaders            = documented("Response headers")

	rowChangedTwice   = documented("Compaction at a revision that changed a key twice")
	rowWatchHeader    = documented("Header revision of a response with past events")
	rowWatchProgress  = documented("Progress request while a watch is catching up")
	rowWatchResponses = documented("Size of a response with past events")
	rowFragments      = documented("Fragments of a large revision")
)

func printRows() {
	for _, row := range rows {
		fmt.Println(row.firstCell)
	}
}

// counts is the summary of a run.
type counts map[string]int

// accept records that responses differed, or were not compared, as the row allows.
func (c counts) accept(difference row) { c["accepted: "+difference.firstCell]++ }

// avoid records that a request was changed or dropped because of the row.
func (c counts) avoid(difference row) { c["avoided: "+difference.firstCell]++ }
