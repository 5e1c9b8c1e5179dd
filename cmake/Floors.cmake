# Which folder of src/ may use which others: the whole list, written once. kvorum_library() refuses any other
# link, and tests/house checks the #include lines against the same list.
#
# A folder may use only what stands on a lower line of its column, so nothing points up.

set(KVORUM_USES_base "")
set(KVORUM_USES_base_testing "base")
set(KVORUM_USES_compression "base")

# floor 1, ground row: know nothing but base and compression
set(KVORUM_USES_raft "base")
set(KVORUM_USES_backend "base;compression")
set(KVORUM_USES_admission "base")
set(KVORUM_USES_identity "base")
set(KVORUM_USES_settings "base")
set(KVORUM_USES_v2store "base")
set(KVORUM_USES_config "base")
set(KVORUM_USES_lock "base")
set(KVORUM_USES_s3 "base")

# floor 1, upper row: each stands on one room of the ground row
set(KVORUM_USES_wal "base;compression;raft")
set(KVORUM_USES_snap "base;raft")
set(KVORUM_USES_mvcc "base;backend")
set(KVORUM_USES_lease "base;backend")
set(KVORUM_USES_auth "base;backend")
set(KVORUM_USES_cluster "base;settings;identity;backend;raft;v2store")
set(KVORUM_USES_http "base;admission")
set(KVORUM_USES_grpc "base;admission;http")
set(KVORUM_USES_bbolt "base;backend")
set(KVORUM_USES_dns "base")
set(KVORUM_USES_tracing "base;http;grpc")
set(KVORUM_USES_discovery "base;config;http;grpc;dns")

# floor 2
set(KVORUM_USES_health "base;settings;identity;cluster")
set(KVORUM_USES_recovery "base;identity;raft;cluster;health")
set(KVORUM_USES_replication "base;raft;wal")
set(KVORUM_USES_apply "base;settings;identity;raft;backend;mvcc;v2store;lease;auth;cluster")
set(KVORUM_USES_reads "base;backend;mvcc;auth;apply")
set(KVORUM_USES_member "base;compression;settings;identity;raft;replication;wal;snap;backend;mvcc;v2store;lease;auth;cluster;health;apply;reads;recovery")
set(KVORUM_USES_maintenance "base;settings;identity;raft;mvcc;cluster;health;apply;member;recovery")
set(KVORUM_USES_peer "base;compression;settings;identity;raft;backend;bbolt;snap;http;cluster;health;lease;mvcc;apply;member")
set(KVORUM_USES_bootstrap "base;settings;identity;raft;wal;snap;backend;bbolt;v2store;cluster;health;apply;replication;member;recovery")
set(KVORUM_USES_repair "base;settings;identity;raft;wal;snap;backend;mvcc;health;apply;replication;member;maintenance;bootstrap;recovery")
set(KVORUM_USES_archive "base;compression;s3;raft;wal;backend;mvcc;lease;auth;cluster;v2store;apply;member")

# floor 3
set(KVORUM_USES_restore "base;settings;identity;config;raft;wal;snap;backend;bbolt;mvcc;v2store;auth;cluster;apply;member;archive;bootstrap;recovery")
set(KVORUM_USES_api_v3 "base;settings;admission;config;lock;raft;backend;bbolt;mvcc;lease;auth;cluster;health;http;grpc;tracing;replication;apply;reads;member")
set(KVORUM_USES_api_admin "base;raft;backend;mvcc;cluster;health;http;grpc;apply;member")
set(KVORUM_USES_api_gateway "base;admission;http;grpc")
set(KVORUM_USES_console "base;backend;cluster;health;http;member")
set(KVORUM_USES_api_v2 "base;admission;config;auth;raft;cluster;v2store;http;apply;member")
set(KVORUM_USES_client "base;http;grpc;lock")
set(KVORUM_USES_proxy_tcp "base;http;dns")
set(KVORUM_USES_proxy_http "base;http;grpc;api_v2;api_admin;api_gateway")
set(KVORUM_USES_proxy_grpc "base;http;grpc;api_admin;api_gateway")

# floor 4
set(KVORUM_USES_server_assembly "base;settings;identity;raft;wal;snap;backend;health;apply;replication;member;maintenance;archive;bootstrap;repair;recovery")
set(KVORUM_USES_server
    "base;settings;admission;config;wal;snap;backend;auth;cluster;health;http;grpc;tracing;apply;member;maintenance;archive;bootstrap;peer;api_v2;api_v3;api_admin;api_gateway;console;dns;discovery;proxy_grpc;server_assembly;recovery")

# floor 5
set(KVORUM_USES_cmd_cli "base;config;http;grpc;dns;discovery;client")
set(KVORUM_USES_cmd_chart "base;http;cmd_cli")
set(KVORUM_USES_cmd_kvorum
    "base;config;wal;snap;backend;bbolt;cluster;health;http;grpc;apply;bootstrap;dns;discovery;api_admin;proxy_tcp;proxy_http;proxy_grpc;server;archive;restore;recovery")
set(KVORUM_USES_cmd_kvorumctl "base;settings;config;http;grpc;lock;cluster;health;client;cmd_cli;cmd_chart")
set(KVORUM_USES_cmd_kvorumutl "base;settings;config;cmd_cli;snap;backend;bbolt;mvcc;cluster;archive;bootstrap;restore")
set(KVORUM_USES_cmd_manual "base;config;cmd_cli;cmd_kvorumctl;cmd_kvorumutl")

# Beside the floors: whole clusters in one thread.
set(KVORUM_USES_sim_check "base;raft;mvcc;v2store;lease;cluster")
set(KVORUM_USES_sim "sim_check;base;compression;settings;identity;admission;base_testing;lock;raft;wal;snap;backend;mvcc;v2store;lease;auth;cluster;health;apply;reads;member;maintenance;archive;bootstrap;config;restore;http;grpc;peer;api_admin;api_v2;api_v3;server_assembly;recovery")
set(KVORUM_USES_sim_scenarios "sim;sim_check;base;identity;raft;backend;mvcc;lease;cluster;apply;member;archive;restore;base_testing")
set(KVORUM_USES_sim_explorer "base;identity;raft;cluster;health;member;bootstrap;recovery")
set(KVORUM_USES_cmd_kvorum_sim "base;sim;sim_check")
