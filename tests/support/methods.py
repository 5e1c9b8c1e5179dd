"""A request for each RPC method, and the callers who may make that request."""

from calls import fields

from cluster import text64

ANYBODY, USERS, ROOT = {"stranger", "ann", "root"}, {"ann", "root"}, {"root"}
SECRET = text64("secret")
ENDLESS = ("/Watch", "/Observe")

# The access rule of each method, tested with a key that ann may not touch and a lease that has such a key. Then the method's paths
# in the gateway, and its request as JSON and as a protocol buffer.
KEY = ({"key": SECRET}, fields("secret"))
NAME = ({"name": SECRET}, fields("secret"))
QUEUE = ({"name": SECRET, "lease": 7}, fields("secret", 7))
LEADER = ({"leader": {"name": SECRET, "key": SECRET, "rev": 1}}, fields(fields("secret", "secret", 1)))
EMPTY: tuple[dict[str, object], bytes] = ({}, b"")
METHODS = {
    "etcdserverpb.KV/Range": (ROOT, "kv/range", *KEY),
    "etcdserverpb.KV/RangeStream": (ROOT, "", *KEY),
    "etcdserverpb.KV/Put": (ROOT, "kv/put", *KEY),
    "etcdserverpb.KV/DeleteRange": (ROOT, "kv/deleterange", *KEY),
    "etcdserverpb.KV/Txn": (ROOT, "kv/txn", {"compare": [{"key": SECRET}]}, fields(fields(0, 0, "secret"))),
    "etcdserverpb.KV/Compact": (ROOT, "kv/compaction", *EMPTY),
    "etcdserverpb.Watch/Watch": (ROOT, "watch", {"create_request": {"key": SECRET}}, fields(fields("secret"))),
    "etcdserverpb.Lease/LeaseGrant": (USERS, "lease/grant", {"TTL": 100}, fields(100)),
    "etcdserverpb.Lease/LeaseRevoke": (ROOT, "lease/revoke kv/lease/revoke", {"ID": 7}, fields(7)),
    "etcdserverpb.Lease/LeaseKeepAlive": (ROOT, "lease/keepalive", {"ID": 7}, fields(7)),
    "etcdserverpb.Lease/LeaseTimeToLive": (ROOT, "lease/timetolive kv/lease/timetolive", {"ID": 7, "keys": True},
                                           fields(7, 1)),
    "etcdserverpb.Lease/LeaseLeases": (ROOT, "lease/leases kv/lease/leases", *EMPTY),
    "etcdserverpb.Cluster/MemberAdd": (ROOT, "cluster/member/add", *EMPTY),
    "etcdserverpb.Cluster/MemberRemove": (ROOT, "cluster/member/remove", {"ID": 7}, fields(7)),
    "etcdserverpb.Cluster/MemberUpdate": (ROOT, "cluster/member/update", *EMPTY),
    "etcdserverpb.Cluster/MemberPromote": (ROOT, "cluster/member/promote", *EMPTY),
    "etcdserverpb.Cluster/MemberList": (USERS, "cluster/member/list", *EMPTY),
    "etcdserverpb.Maintenance/Alarm": (ROOT, "maintenance/alarm", {"action": "DEACTIVATE"}, fields(2)),
    "etcdserverpb.Maintenance/Status": (USERS, "maintenance/status", *EMPTY),
    "etcdserverpb.Maintenance/Defragment": (ROOT, "maintenance/defragment", *EMPTY),
    "etcdserverpb.Maintenance/Hash": (ROOT, "maintenance/hash", *EMPTY),
    "etcdserverpb.Maintenance/HashKV": (ROOT, "maintenance/hashkv", *EMPTY),
    "etcdserverpb.Maintenance/Snapshot": (ROOT, "maintenance/snapshot", *EMPTY),
    "etcdserverpb.Maintenance/MoveLeader": (ROOT, "maintenance/transfer-leadership", *EMPTY),
    "etcdserverpb.Maintenance/Downgrade": (ROOT, "maintenance/downgrade", *EMPTY),
    "etcdserverpb.Auth/Authenticate": (ANYBODY, "auth/authenticate", *EMPTY),
    "etcdserverpb.Auth/AuthStatus": (ANYBODY, "auth/status", *EMPTY),
    "etcdserverpb.Auth/AuthEnable": (ROOT, "auth/enable", *EMPTY),
    "etcdserverpb.Auth/AuthDisable": (ROOT, "auth/disable", *EMPTY),
    "etcdserverpb.Auth/UserAdd": (ROOT, "auth/user/add", {"name": "ann"}, fields("ann")),
    "etcdserverpb.Auth/UserGet": (ROOT, "auth/user/get", {"name": "root"}, fields("root")),
    "etcdserverpb.Auth/UserList": (ROOT, "auth/user/list", *EMPTY),
    "etcdserverpb.Auth/UserDelete": (ROOT, "auth/user/delete", *EMPTY),
    "etcdserverpb.Auth/UserChangePassword": (ROOT, "auth/user/changepw", *EMPTY),
    "etcdserverpb.Auth/UserGrantRole": (ROOT, "auth/user/grant", *EMPTY),
    "etcdserverpb.Auth/UserRevokeRole": (ROOT, "auth/user/revoke", *EMPTY),
    "etcdserverpb.Auth/RoleAdd": (ROOT, "auth/role/add", *EMPTY),
    "etcdserverpb.Auth/RoleGet": (ROOT, "auth/role/get", {"role": "root"}, fields("root")),
    "etcdserverpb.Auth/RoleList": (ROOT, "auth/role/list", *EMPTY),
    "etcdserverpb.Auth/RoleDelete": (ROOT, "auth/role/delete", *EMPTY),
    "etcdserverpb.Auth/RoleGrantPermission": (ROOT, "auth/role/grant", *EMPTY),
    "etcdserverpb.Auth/RoleRevokePermission": (ROOT, "auth/role/revoke", *EMPTY),
    "v3lockpb.Lock/Lock": (ROOT, "lock/lock", *QUEUE),
    "v3lockpb.Lock/Unlock": (ROOT, "lock/unlock", *KEY),
    "v3electionpb.Election/Campaign": (ROOT, "election/campaign", *QUEUE),
    "v3electionpb.Election/Proclaim": (ROOT, "election/proclaim", *LEADER),
    "v3electionpb.Election/Resign": (ROOT, "election/resign", *LEADER),
    "v3electionpb.Election/Leader": (ROOT, "election/leader", *NAME),
    "v3electionpb.Election/Observe": (ROOT, "election/observe", *NAME),
    "kvorumpb.History/Changes": (ROOT, "history/changes", *KEY),
    "kvorumpb.History/At": (USERS, "history/at", *EMPTY),
    "kvorumpb.History/Hold": (ROOT, "history/hold", *KEY),
    "kvorumpb.History/Log": (USERS, "history/log", *EMPTY),
    "kvorumpb.History/Deletions": (USERS, "history/deletions", *EMPTY),
    "kvorumpb.History/PlanUndo": (USERS, "history/planundo", *EMPTY),
    "kvorumpb.History/Archive": (ROOT, "", *EMPTY),
    "kvorumpb.Console/Session": (ANYBODY, "console/session", *EMPTY),
    "kvorumpb.Console/Logout": (USERS, "console/logout", *EMPTY),
    "kvorumpb.Console/Level": (USERS, "console/level", *EMPTY),
    "kvorumpb.Console/Search": (USERS, "console/search", {"text": SECRET}, fields("secret")),
    "kvorumpb.Console/Usage": (USERS, "console/usage", *EMPTY),
    "kvorumpb.Console/Recent": (USERS, "console/recent", *EMPTY),
    "kvorumpb.Console/Watchers": (ROOT, "console/watchers", *EMPTY),
    "kvorumpb.Console/Clients": (ROOT, "console/clients", *EMPTY),
    "kvorumpb.Console/Members": (USERS, "console/members", *EMPTY),
    "kvorumpb.Console/Pause": (ROOT, "console/pause", *EMPTY),
    "kvorumpb.Console/Settings": (ROOT, "console/settings", *EMPTY),
    "kvorumpb.Console/Quotas": (ROOT, "console/quotas", *EMPTY),
    "kvorumpb.Shadow/Evidence": (USERS, "shadow/evidence", *EMPTY),
    "grpc.health.v1.Health/Check": (ANYBODY, "", *EMPTY),
    "grpc.health.v1.Health/List": (ANYBODY, "", *EMPTY),
    "grpc.health.v1.Health/Watch": (ANYBODY, "", *EMPTY),
    "grpc.reflection.v1.ServerReflection/ServerReflectionInfo": (ANYBODY, "", *EMPTY),
    "grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo": (ANYBODY, "", *EMPTY),
}
