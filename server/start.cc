// SPDX-License-Identifier: Apache-2.0
#include "server/start.h"

#include <spdlog/spdlog.h>

#include <string>

#include "base/entropy.h"
#include "metrics/http_endpoint.h"
#include "server/config/old_data.h"
#include "server/net/clocks.h"
#include "server/net/startup_loop.h"

namespace kvorum::server {
namespace {

// A line about the progress of a long start.
constexpr Micros kLoadingLogUs = 5'000'000;

// Answers probes from the first moment on: the process lives, and does not serve yet.
class Probes {
 public:
  Status Start(const Config& config, const TlsService& tls, const LoadingDoor& door) {
    tls.Protect(endpoint_);
    endpoint_.Handle("/livez", [] { return metrics::HttpReply{200, "ok\n"}; });
    endpoint_.Handle("/readyz", [&door] {
      const std::string what = door.waits_for();
      return metrics::HttpReply{503, what.empty() ? "starting\n" : "starting: " + what + "\n"};
    });
    return config.metrics_port == 0 ? Status::Ok()
                                    : endpoint_.Start(config.metrics_bind, config.metrics_port);
  }

 private:
  metrics::HttpEndpoint endpoint_;
};

}  // namespace

Result<Started> StartNode(disk::Files& files, Config& config, LoadingDoor& door,
                          const TlsService& tls) {
  if (const std::string note = IgnoredOldData(files, config); !note.empty())
    spdlog::warn("{}", note);
  if (Status status = door.Open(config); !status.ok()) return status;
  Probes probes;
  if (Status status = probes.Start(config, tls, door); !status.ok()) return status;
  Micros told_at = 0;
  std::string warning;
  Startup startup(files, config, Entropy, [&](const LoadProgress& progress) {
    if (warning.empty()) {
      warning = LoadWarning(progress, config.machine_memory);
      if (!warning.empty()) spdlog::warn("{}", warning);
    }
    if (told_at == 0) told_at = BootMicros();
    if (BootMicros() - told_at < kLoadingLogUs) return;
    told_at = BootMicros();
    spdlog::info("loading the data: {} MiB so far", progress.memory_bytes >> 20);
  });
  if (Status status = RunStartup(startup, {config, tls.certificates()}, door); !status.ok())
    return status;
  return startup.Take();
}

}  // namespace kvorum::server
