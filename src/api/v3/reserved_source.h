#pragma once

#include <memory>
#include <string>

#include "net/admission/client.h"
#include "net/grpc/server.h"
#include "store/reads/deletion_body.h"

namespace kvorum::api_v3 {

/// Sends a large message in pieces, so that the message is not copied as a whole.
std::unique_ptr<grpc::MessageSource> SourceOf(std::string head, std::string body);
std::unique_ptr<grpc::MessageSource> SourceOf(reads::DeletionBody body);

/// Keeps `reservation` until `source` is sent. Fails if the client stops reading for long.
std::unique_ptr<grpc::MessageSource> WithReservation(std::unique_ptr<grpc::MessageSource> source,
                                                     admission::Reservation reservation,
                                                     admission::Client& client, const Clock& clock);

}  // namespace kvorum::api_v3
