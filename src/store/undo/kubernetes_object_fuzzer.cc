#include <cstddef>
#include <cstdint>

#include "base/check.h"
#include "store/undo/kubernetes_object.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const auto object = kvorum::undo::ParseKubernetesObject({reinterpret_cast<const char*>(data), size});
  KVORUM_CHECK(!object || !object->uid.empty());
  return 0;
}
