#pragma once

#include "net/admission/admission.h"
#include "proto/console.pb.h"

namespace kvorum::api_v3 {

/// The response of kvorumpb.Console/Clients, without its header and the member's name.
kvorumpb::ClientsResponse ReportClients(admission::Admission& admission);

}  // namespace kvorum::api_v3
