# One folder builds one library or program. README.md says which group may use which.
foreach(folder base net consensus store node operations api server/assembly server sim/check sim sim/scenarios sim/fuzz sim/explorer
        cmd/cli cmd/chart cmd/setup cmd/kvorumutl cmd/kvorum cmd/kvorumctl cmd/manual cmd/kvorum_sim)
  add_subdirectory(${folder})
endforeach()
