// LCS: the longest common subsequence of two strings.
#include <algorithm>
#include <vector>

#include "kv/commands/all.h"

namespace vlog::kv {
namespace {

constexpr size_t kMaxCells = 64 << 20;

struct Options {
  bool length = false, places = false, with_lengths = false;
  int64_t shortest = 0;
};

struct Range {
  size_t first, last;
};
struct Match {
  Range a, b;
  size_t size() const { return a.last - a.first + 1; }
};

bool ReadOptions(Call& call, Options* options) {
  for (size_t i = 3; i < call.size(); ++i) {
    if (call.Is(i, "len")) {
      options->length = true;
    } else if (call.Is(i, "idx")) {
      options->places = true;
    } else if (call.Is(i, "withmatchlen")) {
      options->with_lengths = true;
    } else if (call.Is(i, "minmatchlen") && i + 1 < call.size()) {
      if (!call.Integer(call.arg(++i), &options->shortest)) return false;
    } else {
      call.reply.Error(kSyntax);
      return false;
    }
  }
  bool both = options->length && options->places;
  if (both) {
    call.reply.Error("ERR If you want both the length and indexes, please just use IDX.");
  }
  return !both;
}

// Lengths for all pairs of prefixes: row i, column j are those of a[0, i) and b[0, j).
struct Table {
  Table(std::string_view a, std::string_view b)
      : width(b.size() + 1), cells((a.size() + 1) * width) {
    for (size_t i = 1; i <= a.size(); ++i) {
      for (size_t j = 1; j <= b.size(); ++j) {
        uint32_t& cell = cells[i * width + j];
        cell = a[i - 1] == b[j - 1] ? at(i - 1, j - 1) + 1 : std::max(at(i - 1, j), at(i, j - 1));
      }
    }
  }
  uint32_t at(size_t i, size_t j) const { return cells[i * width + j]; }
  size_t width;
  std::vector<uint32_t> cells;
};

// From the end to the front.
std::vector<Match> Matches(const Table& table, std::string_view a, std::string_view b) {
  std::vector<Match> matches;
  size_t i = a.size(), j = b.size();
  while (i > 0 && j > 0) {
    if (a[i - 1] != b[j - 1]) {
      table.at(i - 1, j) > table.at(i, j - 1) ? --i : --j;
      continue;
    }
    --i;
    --j;
    bool goes_on =
        !matches.empty() && matches.back().a.first == i + 1 && matches.back().b.first == j + 1;
    if (goes_on) {
      matches.back().a.first = i;
      matches.back().b.first = j;
    } else {
      matches.push_back({{i, i}, {j, j}});
    }
  }
  return matches;
}

void TellRange(Reply& reply, const Range& range) {
  reply.Array(2);
  reply.Integer(static_cast<int64_t>(range.first));
  reply.Integer(static_cast<int64_t>(range.last));
}

void TellPlaces(Call& call, const Options& options, std::vector<Match> matches, uint32_t length) {
  auto too_short = [&](const Match& match) {
    return static_cast<int64_t>(match.size()) < options.shortest;
  };
  matches.erase(std::remove_if(matches.begin(), matches.end(), too_short), matches.end());
  call.reply.Map(2);
  call.reply.Bulk("matches");
  call.reply.Array(matches.size());
  for (const Match& match : matches) {
    call.reply.Array(options.with_lengths ? 3 : 2);
    TellRange(call.reply, match.a);
    TellRange(call.reply, match.b);
    if (options.with_lengths) call.reply.Integer(static_cast<int64_t>(match.size()));
  }
  call.reply.Bulk("len");
  call.reply.Integer(length);
}

}  // namespace

void Lcs(Call& call) {
  Options options;
  std::string *first = nullptr, *second = nullptr;
  if (!call.Look(call.arg(1), &first) || !call.Look(call.arg(2), &second)) return;
  if (!ReadOptions(call, &options)) return;
  std::string_view a = first == nullptr ? "" : std::string_view(*first);
  std::string_view b = second == nullptr ? "" : std::string_view(*second);
  if ((a.size() + 1) * (b.size() + 1) > kMaxCells) {
    return call.reply.Error("ERR Insufficient memory, transient memory for LCS exceeds the limit");
  }
  if (!call.Afford((a.size() + 1) * (b.size() + 1))) return;
  Table table(a, b);
  uint32_t length = table.at(a.size(), b.size());
  if (options.length) return call.reply.Integer(length);
  std::vector<Match> matches = Matches(table, a, b);
  if (options.places) return TellPlaces(call, options, std::move(matches), length);
  std::string common;
  for (size_t i = matches.size(); i-- > 0;) {
    common.append(a.substr(matches[i].a.first, matches[i].size()));
  }
  call.reply.Bulk(common);
}

}  // namespace vlog::kv
