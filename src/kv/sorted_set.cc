#include "kv/sorted_set.h"

#include <algorithm>

namespace vlog::kv {
namespace {

constexpr size_t kBlock = 512;

}  // namespace

SortedSet::Spot SortedSet::Find(size_t rank) const {
  Spot spot{0, rank};
  while (spot.index >= blocks_[spot.block].size()) spot.index -= blocks_[spot.block++].size();
  return spot;
}

SortedSet::Spot SortedSet::FindSpot(const Element& element) const {
  auto less = [this](const Ref& ref, const Element& other) { return Less(ref, other); };
  auto ends_before = [this](const Block& block, const Element& other) {
    return Less(block.back(), other);
  };
  auto block = std::lower_bound(blocks_.begin(), blocks_.end(), element, ends_before);
  if (block == blocks_.end()) --block;
  auto ref = std::lower_bound(block->begin(), block->end(), element, less);
  return {static_cast<size_t>(block - blocks_.begin()), static_cast<size_t>(ref - block->begin())};
}

void SortedSet::Insert(const Element& element, uint32_t place) {
  if (blocks_.empty()) blocks_.emplace_back();
  Spot spot{0, 0};
  if (!blocks_.front().empty()) spot = FindSpot(element);
  Block& block = blocks_[spot.block];
  block.insert(block.begin() + static_cast<ptrdiff_t>(spot.index), Ref{element.score, place});
  if (block.size() <= kBlock) return;
  // Those who always add at one end fill whole blocks.
  size_t kept = spot.index + 1 == block.size() ? kBlock : kBlock / 2;
  Block upper(block.begin() + static_cast<ptrdiff_t>(kept), block.end());
  block.resize(kept);
  blocks_.insert(blocks_.begin() + static_cast<ptrdiff_t>(spot.block) + 1, std::move(upper));
}

void SortedSet::Remove(const Element& element) {
  Spot spot = FindSpot(element);
  Block& block = blocks_[spot.block];
  block.erase(block.begin() + static_cast<ptrdiff_t>(spot.index));
  if (block.empty()) blocks_.erase(blocks_.begin() + static_cast<ptrdiff_t>(spot.block));
}

bool SortedSet::Set(std::string_view name, double score) {
  size_t place = members_.Place(name);
  bool is_new = place == members_.kNowhere;
  if (is_new) {
    place = members_.size();
    members_.Set(name, score);
  } else {
    double old = members_.at(place).value;
    if (old == score) return false;
    Remove({name, old});
    members_.Replace(place, score);
  }
  Insert({members_.at(place).name, score}, static_cast<uint32_t>(place));
  return is_new;
}

bool SortedSet::Erase(std::string_view name) {
  size_t place = members_.Place(name);
  if (place == members_.kNowhere) return false;
  Remove({name, members_.at(place).value});
  // The last member moves to this place.
  size_t last = members_.size() - 1;
  if (place != last) {
    Spot moved = FindSpot({members_.at(last).name, members_.at(last).value});
    blocks_[moved.block][moved.index].place = static_cast<uint32_t>(place);
  }
  members_.EraseAt(place);
  return true;
}

size_t SortedSet::Rank(std::string_view name) const {
  Spot spot = FindSpot({name, *members_.Find(name)});
  size_t rank = spot.index;
  for (size_t i = 0; i < spot.block; ++i) rank += blocks_[i].size();
  return rank;
}

SortedSet::Element SortedSet::At(size_t rank) const {
  Spot spot = Find(rank);
  return Show(blocks_[spot.block][spot.index]);
}

}  // namespace vlog::kv
