// Lets the static programs run on any distribution. They must not load the machine's shared libraries, which
// would bring a second C library into the process, and crash unless the versions match.

#include <nss.h>
#include <openssl/crypto.h>
#include <unistd.h>

#include <cstdlib>
#include <initializer_list>

#include "base/ca_bundles.h"

/// The linker redirects dlopen here (cmake/Static.cmake). OpenSSL would load providers and engines with it.
extern "C" void* __wrap_dlopen(const char* /*path*/, int /*flags*/) {  // NOLINT: the linker's name
  return nullptr;
}

extern "C" const char* __real_X509_get_default_cert_file();  // NOLINT: the linker's name

/// The file with the system's CAs, unless SSL_CERT_FILE names another.
extern "C" const char* __wrap_X509_get_default_cert_file() {  // NOLINT: the linker's name
  const char* const of_debian = __real_X509_get_default_cert_file();
  if (access(of_debian, F_OK) == 0) return of_debian;
  for (const char* path : kvorum::kCaBundles) {
    if (access(path, F_OK) == 0) return path;
  }
  return of_debian;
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
