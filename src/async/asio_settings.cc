#include "async/asio_settings.h"

namespace vlog {

template <typename Setting, int kValue>
bool AsioSettingDiffers<Setting, kValue>::BuildVirtualLogWithTheSameSettingOrUseLibvlogSo() {
  return true;
}

template struct AsioSettingDiffers<asio_setting::Reactor::Name, asio_setting::Reactor::kIs>;
template struct AsioSettingDiffers<asio_setting::Interrupter::Name, asio_setting::Interrupter::kIs>;
template struct AsioSettingDiffers<asio_setting::Threads::Name, asio_setting::Threads::kIs>;
template struct AsioSettingDiffers<asio_setting::ThreadStorage::Name,
                                   asio_setting::ThreadStorage::kIs>;
template struct AsioSettingDiffers<asio_setting::Tracking::Name, asio_setting::Tracking::kIs>;
template struct AsioSettingDiffers<asio_setting::Buffers::Name, asio_setting::Buffers::kIs>;
template struct AsioSettingDiffers<asio_setting::Executors::Name, asio_setting::Executors::kIs>;
template struct AsioSettingDiffers<asio_setting::Recycling::Name, asio_setting::Recycling::kIs>;
template struct AsioSettingDiffers<asio_setting::Services::Name, asio_setting::Services::kIs>;
template struct AsioSettingDiffers<asio_setting::Cache::Name, asio_setting::Cache::kIs>;

}  // namespace vlog
