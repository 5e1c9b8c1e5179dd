# shellcheck shell=sh
# The command line itself; programs that commands run.
run etcdctl gett a
run etcdctl xyz
run etcdctl compa 1
run etcdctl get a -w xml
run etcdctl -w json put --prev-kv a 1
run etcdctl put a=b -- -value
run etcdctl put -- -key -value
run etcdctl get -wfields -- -key
run env ETCDCTL_HEX=true etcdctl get a
run env ETCDCTL_WRITE_OUT=json etcdctl get a
run env ETCDCTL_DIAL_TIMEOUT=soon ETCDCTL_NAME=x etcdctl get a
run etcdctl get a --cert ''
run etcdctl get a --cacert /no/such
run etcdctl get a --cert /no/such
run etcdctl put key '{"json": [1, 2]}'
run etcdctl get key -w json
run sh -c 'printf "a\000b\377" | etcdctl put binary'
run etcdctl get binary -w fields
run etcdctl get binary -w json
run etcdctl get binary --hex
run etcdctl get a --print-value-only -w json
run etcdctl get --count-only a
run etcdctl get --count-only --prefix '' -w fields
run etcdctl get --stream --prefix '' -w json
run etcdctl get --limit 2 --from-key '' -w json
run etcdctl get --prefix '' --sort-by MODIFY --order descend --keys-only
run etcdctl get --prefix '' --min-mod-rev 3 --max-mod-rev 4
run etcdctl get --prefix '' --min-mod-rev 5 --max-mod-rev 4
# shellcheck disable=SC2016 # the command's own shell expands the variable
run etcdctl lock name -- sh -c 'echo "$ETCD_LOCK_REV"; exit 7'
run etcdctl lock name nosuchprogram
run etcdctl lock
run sh -c 'timeout -s INT 1 etcdctl lock held | cut -d/ -f1'
run sh -c 'timeout -s INT 1 etcdctl elect chief me | cut -d/ -f1'
run sh -c 'timeout -s INT 1 etcdctl elect -l chief; echo $?'
run etcdctl elect chief
run etcdctl elect -l chief me
run etcdctl get --prefix held
run etcdctl get --prefix chief
# The revision differs on purpose: etcdctl passes that of the response.
run etcdctl watch a --rev 2 -- sh -c 'env | grep ETCD_WATCH | grep -v REVISION | sort; exit 4'
run env ETCDCTL_WATCH_KEY=a etcdctl watch --rev 2 -- sh -c 'exit 1'
run env ETCDCTL_WATCH_KEY=a etcdctl watch b
run env ETCDCTL_WATCH_RANGE_END=a etcdctl watch b
run etcdctl watch
run etcdctl watch a --
run etcdctl watch a b --prefix
run sh -c 'echo "watch" | etcdctl watch -i'
run sh -c 'printf "foo\n\n" | etcdctl watch -i'
run etcdctl compaction 3
run etcdctl watch a --rev 1
run etcdctl watch a --rev 1 -w json
run etcdctl watch a --rev 1 -w fields
run etcdctl lease grant 100 -w fields
run etcdctl lease grant x
run etcdctl lease keep-alive --once 1234
run etcdctl lease keep-alive 1234
run etcdctl lease keep-alive xyz
run etcdctl lease revoke 1234
run etcdctl lease timetolive 1234 -w fields
run etcdctl make-mirror
run etcdctl make-mirror a --dest-prefix a --no-dest-prefix
run etcdctl completion tcsh
