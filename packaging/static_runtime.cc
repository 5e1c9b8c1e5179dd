// Lets the static programs run on any distribution. They must not load the machine's shared libraries, which
// would bring a second C library into the process, and crash unless the versions match.

#include <nss.h>
#include <openssl/crypto.h>

#include <cstdlib>
#include <initializer_list>

/// The linker redirects dlopen here (cmake/Static.cmake). OpenSSL would load providers and engines with it.
extern "C" void* __wrap_dlopen(const char* /*path*/, int /*flags*/) {  // NOLINT: the linker's name
  return nullptr;
}

namespace {

[[gnu::constructor]] void UseOnlyBuiltInModules() {
  // Overrides /etc/nsswitch.conf. These two modules are part of the C library.
  __nss_configure_lookup("hosts", "files dns");
  for (const char* database : {"services", "protocols", "passwd", "group"}) {
    __nss_configure_lookup(database, "files");
  }
  // The machine's openssl.cnf is for the machine's OpenSSL, and may require providers that cannot be loaded.
  if (std::getenv("OPENSSL_CONF") == nullptr) OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, nullptr);
}

}  // namespace
