# shellcheck shell=sh
# Users and roles.
run etcdctl auth status
run etcdctl auth enable
run etcdctl user add root:secret
run etcdctl user add alice --new-user-password pass -w fields
run sh -c 'echo word | etcdctl user add bob --interactive=false -w json'
run etcdctl user add carl --no-password
run etcdctl user add :x
run etcdctl user add alice:again
run etcdctl user add
run etcdctl user list
run etcdctl user list -w json
run etcdctl user list -w fields
run etcdctl role add reader
run etcdctl role add reader
run etcdctl role grant-permission reader read a/ --prefix
run etcdctl role grant-permission reader write b c
run etcdctl role grant-permission reader readwrite k -w json
run etcdctl role grant-permission reader READ z --from-key
run etcdctl role grant-permission reader owner z
run etcdctl role grant-permission reader read
run etcdctl role grant-permission reader read a b --prefix
run etcdctl role grant-permission reader read '' --prefix
run etcdctl role get reader
run etcdctl role get reader -w fields
run etcdctl role get reader -w json
run etcdctl role get reader -w table
run etcdctl role get nobody
run etcdctl role get root
run etcdctl role list -w fields
run etcdctl role revoke-permission reader b c
run etcdctl role revoke-permission reader k
run etcdctl role revoke-permission reader z --from-key
run etcdctl role revoke-permission reader nokey
run etcdctl user grant-role alice reader
run etcdctl user grant-role alice
run etcdctl user grant-role nobody reader
run etcdctl user get alice
run etcdctl user get bob
run etcdctl user get alice --detail
run etcdctl user get alice -w json
run etcdctl auth enable
run etcdctl auth status
run etcdctl user get root --user root:secret
run etcdctl get a/1
run etcdctl --user alice:pass get a/1
run etcdctl --user alice:pass put a/1 x
run etcdctl --user alice --password pass put b x
run etcdctl --user alice:pass member list -w json
run etcdctl --user alice:wrong get a/1
run etcdctl --user alice:pass endpoint health
run etcdctl --user root:secret auth status -w json
run etcdctl --user root:secret role list
run sh -c 'echo new | etcdctl --user root:secret user passwd alice --interactive=false'
run etcdctl --user alice:new get a/1
run etcdctl --user root:secret user revoke-role alice reader
run etcdctl --user alice:new watch k --rev 1
run etcdctl --user root:secret user revoke-role alice reader
run etcdctl --user root:secret user delete bob
run etcdctl --user root:secret role delete reader
run etcdctl --user root:secret role delete reader
run etcdctl auth disable
run etcdctl --user root:secret auth disable
run etcdctl --user root:secret get a/1
run etcdctl user delete root -w fields
