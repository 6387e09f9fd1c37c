// One direction of a connection that goes through the wires.
#ifndef VLOG_TOOLS_VLOG_WIRES_PIPE_H_
#define VLOG_TOOLS_VLOG_WIRES_PIPE_H_

#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "async/event.h"
#include "env/env.h"

namespace vlog::cli {

// What the wires do to a piece of bytes.
class WireRules {
 public:
  virtual ~WireRules() = default;
  // Lowers `bytes` to one piece, and returns when the links of both hosts have carried it.
  virtual Instant Carry(uint64_t stream, size_t* bytes) = 0;
  // How long it travels.
  virtual Duration Delay(uint64_t stream) = 0;
  // Whether nothing passes now. Changes are told by `changed`.
  virtual bool Held(const std::string& from, const std::string& to) const = 0;
  virtual async::Event& changed() = 0;
  virtual void OnSent(uint64_t stream, const std::string& from, const std::string& to,
                      std::string_view bytes) = 0;
  virtual void OnArrived(uint64_t stream, size_t bytes) = 0;
};

// Thread rule: the Env's executor. Env and rules outlive it.
class Pipe : public std::enable_shared_from_this<Pipe> {
 public:
  struct Ends {
    std::shared_ptr<env::Connection> in;
    std::shared_ptr<env::Connection> out;
    std::string from;  // hosts
    std::string to;
  };
  Pipe(env::Env& env, WireRules& rules, uint64_t stream, Ends ends);

  // Both return when nothing passes any more, because either end is gone.
  static Task<void> Fill(std::shared_ptr<Pipe> self);
  static Task<void> Drain(std::shared_ptr<Pipe> self);

 private:
  struct Piece {
    Instant due;
    Bytes bytes;
  };
  // Until the first piece may pass. False: there is none, and comes none.
  Task<bool> AwaitPiece();

  env::Env& env_;
  WireRules& rules_;
  const uint64_t stream_;
  const Ends ends_;
  std::deque<Piece> pieces_;
  size_t bytes_ = 0;  // of them
  Instant last_due_;
  bool ended_ = false;  // nothing more comes in
  async::Event changed_;
};

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_WIRES_PIPE_H_
