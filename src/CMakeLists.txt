# One folder, one library, lower floors first.
foreach(folder
        base base/compression
        consensus/raft store/backend store/v2store store/identity store/settings net/admission net/http net/dns api/lock net/s3
        store/bbolt consensus/wal consensus/snap store/mvcc store/lease store/auth store/cluster net/grpc
        base/config net/discovery net/tracing node/health node/recovery consensus/replication store/apply store/reads node/member
        operations/maintenance operations/archive operations/bootstrap operations/repair node/peer operations/restore
        api/v2 api/v3 api/admin api/gateway api/console api/client
        api/proxy/tcp api/proxy/http api/proxy/grpc
        server/assembly server
        sim/check sim sim/scenarios sim/explorer
        cmd/cli cmd/chart cmd/kvorumutl cmd/kvorum cmd/kvorumctl cmd/manual cmd/kvorum_sim)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
