// vlog and vlogd with the type `single`.
#include <vlog/registry/programs.h>
#include <vlog/registry/registry.h>

#include <iostream>

#include "../single_host.h"
#include "../single_kind.h"
#include "../single_wire.h"

#ifndef MAIN  // CMakeLists.txt sets it for each program.
#define MAIN vlog::VlogdMain
#endif

int main(int argc, char** argv) {
  vlog::registry::LogletType type;
  type.name = "single";
  type.client = [](const vlog::registry::ClientContext& context) {
    return single::NewLogletKind(context.env, context.peers, context.nodes, context.in_service);
  };
  type.host = single::NewHostableKind;
  // For `when seal reaches 1` and for diagrams.
  type.messages = {{single::kHelloMethod, "hello"},   {single::kPrepareMethod, "prepare"},
                   {single::kAppendMethod, "append"}, {single::kTailMethod, "tail"},
                   {single::kReadMethod, "read"},     {single::kTrimMethod, "trim"},
                   {single::kSealMethod, "seal"}};
  if (const vlog::Status added = vlog::registry::RegisterType(type); !added.ok()) {
    std::cerr << added << '\n';
    return 2;
  }
  return MAIN(argc, argv);
}
