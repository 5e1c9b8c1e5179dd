# One folder, one library, lower floors first.
foreach(folder
        base compression
        raft backend v2store identity settings admission http dns lock s3
        bbolt wal snap mvcc lease auth cluster grpc
        config discovery tracing health recovery replication apply reads member maintenance archive bootstrap repair peer restore
        api/v2 api/v3 api/admin api/gateway console client
        proxy/tcp proxy/http proxy/grpc
        server/assembly server
        sim/check sim sim/scenarios sim/explorer
        cmd/cli cmd/chart cmd/kvorumutl cmd/kvorum cmd/kvorumctl cmd/manual cmd/kvorum_sim)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
